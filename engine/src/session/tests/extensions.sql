SELECT similarity('a', 'b')
----

CREATE EXTENSION postgis
----

CREATE SCHEMA tools; CREATE EXTENSION pg_trgm SCHEMA tools; CREATE EXTENSION citext; CREATE EXTENSION "uuid-ossp"; CREATE EXTENSION unaccent; CREATE EXTENSION pgcrypto; CREATE EXTENSION IF NOT EXISTS plpgsql
----

CREATE EXTENSION citext
----

SELECT extname, extversion, extnamespace::regnamespace FROM pg_extension ORDER BY 1
----

SELECT name FROM pg_available_extensions WHERE installed_version IS NULL
----

SELECT tools.similarity('word', 'two words'), tools.word_similarity('word', 'two words'), 'word' OPERATOR(tools.%) 'words', tools.show_trgm('Cat')
----

SELECT unaccent('Hôtel Æß'), digest('a', 'sha1'), hmac('a', 'k', 'md5'), length(gen_random_bytes(5)), uuid_generate_v5(uuid_ns_url(), 'x')
----

CREATE TABLE person (mail citext PRIMARY KEY); INSERT INTO person VALUES ('Ann@X.org'), ('bob@x.org'), ('Zed')
----

INSERT INTO person VALUES ('ANN@x.ORG')
----

SELECT mail, mail = 'ann@x.org', mail LIKE '%@X%', replace(mail, 'x', 'y'), length(mail), to_json(mail) FROM person ORDER BY mail
----

DROP EXTENSION citext
----

CREATE ROLE guest; SET ROLE guest; CREATE EXTENSION btree_gin
----

