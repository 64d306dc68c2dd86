CREATE TABLE book (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    author_id bigint NOT NULL REFERENCES author ON DELETE CASCADE,
    title varchar(200) NOT NULL,
    pages int,
    rating double precision NOT NULL DEFAULT 0,
    in_print boolean NOT NULL DEFAULT true,
    tags text[] NOT NULL DEFAULT '{}',
    cover bytea,
    published date,
    added timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX ON book (author_id);
