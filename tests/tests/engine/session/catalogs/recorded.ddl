CREATE TABLE customers (id serial PRIMARY KEY, name varchar(20) NOT NULL, email text UNIQUE,
    bal numeric(10,2) DEFAULT 0 CHECK (bal >= 0), created timestamptz DEFAULT now());
CREATE TABLE knex_migrations_lock (index serial PRIMARY KEY, is_locked int);
CREATE TABLE knex_migrations (id serial PRIMARY KEY, name varchar(255), batch int, migration_time timestamptz);
CREATE TABLE orders (id int PRIMARY KEY, customer_id int REFERENCES customers (id), total numeric);
CREATE INDEX orders_customer ON orders (customer_id);
CREATE SEQUENCE s1;
CREATE TABLE kn (id serial PRIMARY KEY, n text);
CREATE TABLE squsers (id serial PRIMARY KEY, name varchar(255), d timestamptz, "createdAt" timestamptz NOT NULL, "updatedAt" timestamptz NOT NULL);
CREATE TABLE tuser (id serial PRIMARY KEY, name text);
CREATE TABLE pgbench_accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
CREATE TABLE pgbench_branches (bid int PRIMARY KEY, bbalance int, filler char(88));
CREATE TABLE pgbench_tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
CREATE TABLE pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22));
