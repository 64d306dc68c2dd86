ALTER TABLE account ADD COLUMN balance int NOT NULL DEFAULT 0 CHECK (balance >= 0);
CREATE TABLE note (id serial PRIMARY KEY, account bigint NOT NULL REFERENCES account ON DELETE CASCADE, body text);
CREATE INDEX note_account ON note (account);
