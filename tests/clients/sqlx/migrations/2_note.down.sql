DROP TABLE note;
ALTER TABLE account DROP COLUMN balance;
