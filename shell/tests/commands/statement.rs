//! Commands that work on a statement, the outputs that they choose, and `ON_ERROR_ROLLBACK`.

use super::{raw, raw_in};
use crate::nodes::WatchedNode;
use crate::support::pipe;

#[test]
fn an_unfinished_statement_is_shown_written_and_discarded() {
    let script = "\\p\n\\set a 2\nselect 1,\n:a \\p\\g\nselect 3 \\w |tr 3 4\n\\r\n;\n\\p\nselect 5 \\r \\\\ select 6;";
    let ran = raw(script);
    let expected = "Query buffer is empty.\nselect 1,\n2\n1|2\nselect 4\nselect 1,\n2\n6\n";
    assert_eq!((ran.out.as_str(), ran.err.as_str()), (expected, ""));
}

#[test]
fn one_result_goes_to_a_file_or_a_command() {
    let home = tempfile::tempdir().unwrap();
    let script = r"
        select 1 as a, null as b \g (format=csv null='(no)') table.csv
        \gx 'with space'
        \g |tr 1 2
        select generate_series(1, 100000) \g |head -1
        create table t (a int); select 3 \g select 4;
        copy t from stdin \g nothing
5
\.
        copy t to stdout \g copied
        .once schema
        .nullvalue -
        .schema
        \o |tr 6 7
        select 6;
        \o
        \timing on
        .once timed
        select 8, null;";
    let ran = raw_in(home.path(), &[], script);
    assert!(ran.err.is_empty() && ran.out.starts_with("2|\n1\n3\n4\n7\n(") && ran.out.ends_with("s)\n"), "{ran:?}");
    let read = |name| std::fs::read_to_string(home.path().join(name)).unwrap();
    assert_eq!(["table.csv", "copied", "timed"].map(read), ["a,b\n1,(no)\n", "5\n", "8|-\n"]);
    assert!(read("with space").contains("a | 1\n") && read("schema").starts_with("CREATE TABLE t ("));
}

#[test]
fn a_failure_leaves_files_and_tables_as_they_are() {
    let home = tempfile::tempdir().unwrap();
    let script = r"
        create table t as select 1 as a;
        table t \g kept
        select nope \g kept
        select nope \g |cat > kept
        .once kept
        select nope;
        delete from t returning a \g no/such/folder
        delete from t returning a \g two words
        delete from t returning a \g (format=nope) kept
        table t \g |exit 3
        table t \g emptied
        select from t where false \g emptied
        table t;";
    let ran = raw_in(home.path(), &[], script);
    assert_eq!((ran.out.as_str(), ran.err.matches("ERROR").count()), ("1\n", 7), "{ran:?}");
    let read = |name| std::fs::read_to_string(home.path().join(name)).unwrap();
    assert_eq!(["kept", "emptied"].map(read), ["1\n", ""]);
}

/// Runs a check in this process and over the wire.
fn on_both_targets(check: impl Fn(&str)) {
    let directory = tempfile::tempdir().unwrap();
    let mut server = WatchedNode::start(directory.path(), None);
    server.token();
    check("");
    check(directory.path().to_str().unwrap());
}

#[test]
fn gdesc_runs_nothing() {
    let script = r#"
        create table t (a serial, "it's" varchar(3));
        insert into t default values returning *, $1::numeric(5, 2)[] as n \gdesc
        drop table t \gdesc
        select nope \gdesc
        select count(*), nextval('t_a_seq') from t;"#;
    let expected = "a|integer\nit's|character varying(3)\nn|numeric(5,2)[]\n\
                    The command has no result, or the result has no columns.\n0|1\n";
    on_both_targets(|target| {
        let ran = pipe(["sql", target, "--keep-going", "--format", "raw"], script);
        assert!(ran.out == expected && ran.err.contains("LINE 1: select nope"), "{ran:?}");
        let mood = "create type mood as enum ('sad'); select 'sad'::mood as m \\gdesc";
        assert_eq!(pipe(["sql", target, "--format", "raw"], mood).out, "m|mood\n");
    });
}

#[test]
fn an_error_undoes_only_its_statement() {
    let script = r"
        create table t (a int primary key, b int unique deferrable initially deferred);
        \set ON_ERROR_ROLLBACK on
        begin;
        set transaction isolation level repeatable read;
        insert into t values (1);
        insert into t values (2), (1);
        savepoint mine;
        insert into t values (3);
        rollback to nope;
        rollback to mine;
        insert into t values (4);
        release mine;
        copy t (a) from stdin;
5
x
\.
        select nope \gdesc
        show transaction_isolation;
        commit and chain;
        insert into t values (6, 0), (7, 0);
        commit;
        begin;
        set transaction read only;
        insert into t values (8);
        select a from t order by a;
        commit;";
    on_both_targets(|target| {
        let ran = pipe(["sql", target, "--keep-going", "--format", "raw"], script);
        let codes: Vec<&str> = ran.err.split("ERROR:  ").skip(1).map(|error| &error[..5]).collect();
        assert_eq!(codes, ["23505", "3B001", "22P02", "42703", "23505", "25006"], "{ran:?}");
        assert_eq!(ran.out, "repeatable read\n1\n4\n");
    });
}

#[test]
fn a_rollback_never_reaches_behind_its_statement() {
    let script = r"
        \set ON_ERROR_ROLLBACK on
        create table t (a int);
        begin;
        select 'select 1; savepoint mine' \gexec
        insert into t values (1);
        select 'release mine; select 1 / 0' \gexec
        table t;";
    let ran = raw(script);
    assert!(ran.out == "1\n" && ran.err.contains("22012") && ran.err.contains("25P02"), "{ran:?}");
}

#[test]
fn a_script_has_savepoints_only_if_it_asks() {
    for setting in ["\\set ON_ERROR_ROLLBACK interactive", "\\set ON_ERROR_ROLLBACK off", "\\unset ON_ERROR_ROLLBACK"] {
        let ran = raw(&format!("\\set ON_ERROR_ROLLBACK on\n{setting}\nbegin; nope; select 1;"));
        assert!(ran.out.is_empty() && ran.err.contains("25P02"), "{setting}: {ran:?}");
    }
    assert!(raw("\\set ON_ERROR_ROLLBACK maybe").err.contains("on, off or interactive"));
}

#[test]
fn no_copy_is_saved_that_would_end_before_a_prepared_transaction() {
    let place = tempfile::tempdir().unwrap();
    let copy = place.path().join("copy");
    let script = format!(
        "create table t (n int); begin; insert into t values (1); prepare transaction 'g';\n.save {}",
        copy.display()
    );
    let ran = pipe(["sql"], &script);
    assert!(ran.code != 0 && ran.err.contains("'g' is prepared") && !copy.exists(), "{ran:?}");
}

#[test]
fn the_name_of_a_file_chooses_the_format_of_one_result() {
    let place = tempfile::tempdir().unwrap();
    let script = format!(
        "\\cd {}\nselect array[1, 2] as a \\g a.csv\n\\g a.jsonl\n.mode tsv\n\\g b.csv\n\\! cat a.csv a.jsonl b.csv",
        place.path().display()
    );
    assert_eq!(pipe(["sql"], &script).out, "a\n\"{1,2}\"\n{\"a\":[1,2]}\na\n{1,2}\n");
}
