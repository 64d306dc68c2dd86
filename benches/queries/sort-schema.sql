create table big (id bigint primary key, k bigint not null, name text not null);
