DROP TABLE account;
DROP TYPE plan;
