create table note (id bigint primary key, words tsvector not null, facts jsonb not null, name text not null);
create extension pg_trgm;
