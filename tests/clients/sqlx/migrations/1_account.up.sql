CREATE TYPE plan AS ENUM ('free', 'paid');
CREATE TABLE account (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    name text NOT NULL UNIQUE,
    plan plan NOT NULL DEFAULT 'free',
    tags text[] NOT NULL DEFAULT '{}'
);
