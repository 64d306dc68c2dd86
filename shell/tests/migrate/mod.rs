//! `quorate migrate` from a real PostgreSQL that wants TLS and SCRAM. `tests/clients/migrate` has the long cases.

use crate::nodes::WatchedNode;
use crate::support::{Ran, quorate, run};
use quorate_tests::postgres::{PostgresDirectory, PostgresServer, programs_or_skip};
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

const PASSWORD: &str = "it's a s3cret";

const SCHEMA: &str = "
    CREATE ROLE mover LOGIN REPLICATION PASSWORD 'it''s a s3cret';
    GRANT CREATE ON DATABASE postgres TO mover;
    GRANT CREATE ON SCHEMA public TO mover;
    SET ROLE mover;
    CREATE TABLE item (id serial PRIMARY KEY, name text);
    CREATE TABLE log (line text);
    CREATE TABLE shape (id int PRIMARY KEY, outline polygon);
    INSERT INTO item (name) SELECT 'item ' || i FROM generate_series(1, 100) i;
    ALTER TABLE item ADD CONSTRAINT renamed CHECK (name <> 'item 1') NOT VALID;
    COMMENT ON CONSTRAINT renamed ON item IS 'old rows break it';
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN INSERT INTO public.log VALUES (NEW.name); RETURN NEW; END';
    CREATE TRIGGER note AFTER INSERT ON item FOR EACH ROW EXECUTE FUNCTION note();
    ALTER TABLE item ENABLE ALWAYS TRIGGER note;
    CREATE TRIGGER paused AFTER DELETE ON item FOR EACH ROW EXECUTE FUNCTION note();
    ALTER TABLE item DISABLE TRIGGER paused;
    REVOKE UPDATE, DELETE, TRUNCATE ON log FROM mover;";

struct Move {
    programs: PathBuf,
    postgres: PostgresServer,
    folder: tempfile::TempDir,
}

impl Move {
    fn new(programs: PathBuf) -> Move {
        let (directory, folder) = (PostgresDirectory::create(&programs, "C").unwrap(), tempfile::tempdir().unwrap());
        let signed = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        std::fs::write(folder.path().join("root.crt"), signed.cert.pem()).unwrap();
        directory.write("server.crt", &signed.cert.pem()).unwrap();
        directory.write("server.key", &signed.signing_key.serialize_pem()).unwrap();
        let access = "host all postgres 127.0.0.1/32 trust\nhostssl all mover 127.0.0.1/32 scram-sha-256\n";
        directory.write("pg_hba.conf", access).unwrap();
        Move { programs, postgres: directory.start(&["ssl=on", "wal_level=logical"]).unwrap(), folder }
    }

    fn node(&self) -> PathBuf {
        self.folder.path().join("n1")
    }

    fn psql(&self) -> Command {
        let mut psql = Command::new(self.programs.join("psql"));
        psql.args(["-XqAt", "-v", "ON_ERROR_STOP=1", &self.postgres.address()]);
        psql
    }

    fn source(&self, sql: &str) -> String {
        let ran = Ran::from(self.psql().args(["-c", sql]).output().unwrap());
        assert_eq!(ran.code, 0, "{sql}: {ran:?}");
        ran.out.trim().to_owned()
    }

    fn target(&self, sql: &str) -> String {
        let ran = run(["sql", self.node().to_str().unwrap(), "-q", "--format", "raw", "-e", sql]);
        assert_eq!(ran.code, 0, "{sql}: {ran:?}");
        ran.out.trim().to_owned()
    }

    /// A transaction at the source that has inserted a row, and waits for [`commit`].
    fn writer(&self) -> Child {
        let mut psql = self.psql().stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        writeln!(psql.stdin.as_ref().unwrap(), "BEGIN; INSERT INTO item (name) VALUES ('late') RETURNING id;").unwrap();
        BufReader::new(psql.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
        psql
    }

    fn command(&self, flags: &[&str]) -> Command {
        let source = format!(
            "host=localhost hostaddr=127.0.0.1 port={} user=mover dbname=postgres \
             sslmode=verify-full sslrootcert=root.crt channel_binding=require",
            self.postgres.port()
        );
        let mut command = quorate();
        command.args(["migrate", &source]).arg(self.node()).args(flags).current_dir(self.folder.path());
        command.env("PGPASSWORD", PASSWORD).env("PATH", &self.programs).stdin(Stdio::null());
        command
    }

    /// Runs the command, which must end with `code` and say all of `expected`.
    #[track_caller]
    fn migrate(&self, flags: &[&str], code: i32, expected: &[&str]) {
        let ran = Ran::from(self.command(flags).output().unwrap());
        let said = format!("{}{}", ran.out, ran.err);
        assert!(ran.code == code && expected.iter().all(|text| said.contains(text)), "{}: {said}", ran.code);
        assert!(!said.contains("s3cret"), "{said}");
    }
}

fn commit(mut writer: Child) {
    writeln!(writer.stdin.take().unwrap(), "SET LOCAL synchronous_commit = off; COMMIT;").unwrap();
    assert!(writer.wait().unwrap().success());
}

#[test]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
fn a_move_survives_a_kill_and_ends_only_when_both_sides_are_equal() {
    let Some(programs) = programs_or_skip() else { return };
    let it = Move::new(programs);
    let mut server = WatchedNode::start(&it.node(), None);
    server.token();
    it.source(SCHEMA);
    let made = "SELECT (SELECT count(*) FROM pg_publication) + (SELECT count(*) FROM pg_replication_slots)";

    let remedy = "ALTER TABLE public.log REPLICA IDENTITY FULL;";
    it.source("SET ROLE mover; CREATE TABLE twice (a int, b int GENERATED ALWAYS AS (a * 2) STORED PRIMARY KEY)");
    it.source(
        "CREATE ROLE other; CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id);
         CREATE TABLE part PARTITION OF whole DEFAULT; ALTER TABLE whole OWNER TO other; ALTER TABLE part OWNER TO mover;
         GRANT SELECT ON whole TO mover",
    );
    let blockers = [remedy, "\n    public.twice", "one owner\n    public.part", "switch\n    public.log", "4 blockers"];
    it.migrate(&["--accept-losses"], 4, &blockers);
    it.source(&format!("{remedy} DROP TABLE twice, whole; GRANT UPDATE ON log TO mover"));
    it.migrate(&[], 4, &["0 blockers", "CREATE TABLE public.shape", "--accept-losses"]);
    it.migrate(&["--check", "--accept-losses"], 0, &["their rows do not move\n    public.shape"]);
    assert_eq!((&*it.source(made), &*it.target("SELECT count(*) FROM pg_roles WHERE rolname = 'mover'")), ("0", "0"));

    // The open transaction holds up the slot, so the command is killed in the middle.
    let writer = it.writer();
    let mut first = it.command(&["--accept-losses"]).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(first.stderr.take().unwrap()).lines();
    assert!(said.any(|line| line.unwrap().starts_with("Subscribing")));
    first.kill().unwrap();
    first.wait().unwrap();
    commit(writer);
    it.migrate(&[], 0, &["The target follows the source"]);
    assert_eq!(it.target("SELECT count(*) FROM item"), "101");
    assert!(!it.target("SELECT subconninfo FROM pg_subscription").contains("s3cret"));

    let writer = it.writer();
    it.migrate(&["--finish"], 4, &["writers are still active", "on public.item"]);
    commit(writer);
    it.source("CREATE INDEX by_name ON item (name); ALTER TABLE item ENABLE TRIGGER paused; ALTER ROLE mover CREATEDB");
    it.migrate(&["--finish"], 4, &["CREATE INDEX by_name", "NOCREATEROLE CREATEDB", "--accept-ddl"]);

    // The target's table of this name has the rows of the dropped one.
    let log = "DROP TABLE log; CREATE TABLE log (line text); ALTER TABLE log REPLICA IDENTITY FULL";
    it.source(&format!("SET ROLE mover; {log}; INSERT INTO log VALUES ('anew')"));
    it.migrate(&[], 4, &["has replaced these tables"]);
    it.target(&format!("{log}; INSERT INTO log VALUES ('anew')"));
    it.migrate(&[], 4, &["empty them at the target\n    public.log"]);
    it.target("DELETE FROM log");
    it.migrate(&[], 0, &["The target follows the source"]);

    it.source("SET ROLE mover; CREATE SEQUENCE late; CREATE UNLOGGED TABLE cache (); SELECT lo_create(0)");
    let left = "these\n    large objects\n    sequence public.late\n    unlogged table public.cache\n";
    it.migrate(&["--finish", "--accept-ddl"], 4, &[left]);

    it.target("UPDATE item SET name = 'other' WHERE id = 7");
    let differs = "public.item: 102 rows on both sides, with other values";
    it.migrate(&["--finish", "--accept-ddl", "--accept-losses"], 4, &["Writers may start on the target now", differs]);
    assert_eq!(it.source(made), "2");
    assert_eq!(it.target("INSERT INTO item (name) VALUES ('new') RETURNING id"), "103");
    it.migrate(&[], 1, &["no more rows move"]);

    // The next run neither sees the new row nor sets the sequence back.
    it.source("UPDATE item SET name = 'other' WHERE id = 7");
    it.migrate(
        &["--finish"],
        0,
        &["Compared 2 tables with 103 rows: all are equal.", "table public.shape", "The move is finished."],
    );
    let late = "SELECT obj_description(c.oid, 'pg_constraint') || ' ' || tgenabled::text FROM pg_constraint c, pg_trigger \
                WHERE conname = 'renamed' AND tgname = 'note'";
    assert_eq!(it.target(late), "old rows break it A");
    assert_eq!(it.target("SELECT tgenabled FROM pg_trigger WHERE tgname = 'paused'"), "O");
    assert_eq!(it.target("SELECT nextval('item_id_seq') > 103"), "t");
    assert_eq!((&*it.source(made), &*it.target("SELECT count(*) FROM pg_subscription")), ("0", "0"));
    it.migrate(&["--accept-losses"], 4, &["is not empty"]);
}

#[test]
#[ignore = "needs PostgreSQL: .ci/run runs it"]
fn the_report_tries_rows_and_names_and_fits_a_screen() {
    let Some(programs) = programs_or_skip() else { return };
    let it = Move::new(programs);
    it.source(
        "CREATE ROLE mover LOGIN SUPERUSER PASSWORD 'it''s a s3cret'; CREATE ROLE root;
         CREATE TABLE doc (id int PRIMARY KEY, body jsonb); ALTER TABLE doc OWNER TO root;
         INSERT INTO doc SELECT i, '1' FROM generate_series(1, 500) i;
         INSERT INTO doc VALUES (501, (repeat('[', 300) || repeat(']', 300))::jsonb);
         CREATE TABLE shape (outline polygon);
         DO $$ BEGIN FOR i IN 1..40 LOOP EXECUTE format('CREATE VIEW v%s AS TABLE shape', i); END LOOP; END $$",
    );
    let found = ["stop the copy", "\n    public.doc: ", "root becomes root_moved", "40 further statements", "--all"];
    it.migrate(&["--check", "--accept-losses"], 4, &found);
    let lines = |flags| Ran::from(it.command(flags).output().unwrap()).out.lines().count();
    assert!(lines(&["--check"]) < 35 && lines(&["--check", "--all"]) > 45);
}
