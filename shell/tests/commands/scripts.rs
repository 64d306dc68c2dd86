//! `\if`, `\ir`, `\cd` and the other commands that steer a script.

use super::{raw, raw_in};
use crate::support::{pipe, run};

#[test]
fn conditionals_choose_their_branches() {
    let script = r"
        \set yes on
        \if :{?nothing}
          \echo 1
        \elif :yes -- a comment
          \if F
            \echo 2
          \else
            \echo 3
          \endif
        \elif :nothing
          \echo 4
        \else
          \if :nothing
          \else
            \echo 5
          \endif
        \endif
        select :{?yes} as ok, :{?no} as other \gset \if :ok \echo 6 \echo 7 \else \echo 8 \endif
        \if :other \\ select 9; \else \\ select 10; \endif
        \if 1 \echo a\b \q \endif
        \echo 11";
    let ran = raw(script);
    assert_eq!((ran.code, ran.out.as_str(), ran.err.as_str()), (0, "3\n6\n7\n10\na\\b\n", ""));
}

#[test]
fn a_skipped_branch_runs_nothing() {
    let script = r"
        create table t as select 1 as a;
        \if off
          drop table t;
          select 'a string hides
          \endif
          ';
          delete from t \g
          delete from t \gexec
          copy t from stdin;
it's
\.
          \copy t from stdin
it's
\.
          .print it's
          \set a 1
          \! echo ran
          \crosstabview
          \restrict key
          exit
          delete from t
        \endif
        ;
        \echo :{?a}
        \p
        table t;";
    let ran = raw(script);
    assert_eq!((ran.out.as_str(), ran.err.as_str()), ("FALSE\ncreate table t as select 1 as a;\n1\n", ""));
}

#[test]
fn a_statement_goes_on_across_branches() {
    let ran = raw("select 1 -- one\n\\if no\n, 2;\nselect 3\n\\elif no\n, 4\n\\else\n, 5\n\\endif\n, 6;");
    assert_eq!((ran.out.as_str(), ran.err.as_str()), ("1|5|6\n", ""));
    let ran = raw("select 1\n\\if no\n, 2\n, 3\n\\endif\n, nope;\nnope;");
    assert!(ran.err.starts_with("<stdin>:6: ERROR:  42703") && ran.err.contains("<stdin>:7: ERROR:  42601"), "{ran:?}");
}

#[test]
fn faulty_conditionals_fail() {
    for (script, cause) in [
        ("\\if maybe\nselect 1;\n\\endif", "needs true or false, not \"maybe\""),
        ("\\if o\nselect 1;\n\\endif", "needs true or false"),
        ("\\if :unset\nselect 1;\n\\endif", ":{?unset}"),
        ("\\else", "has no \\if"),
        ("\\endif", "has no \\if"),
        ("\\if 1\n\\else\n\\elif 1\nselect 1;\n\\endif", "cannot follow \\else"),
        ("\\if 1\n\\else if 0\n\\endif", "takes no argument"),
        ("\\if 0\n\\elsif 1\nselect 1;\n\\endif", "there is no command \\elsif"),
        ("\\if 1\nselect 1", "ends before the \\endif"),
        ("select 1\n\\if 0\n", "ends before the \\endif"),
        ("select 1\n\\if maybe\nwhere false\n\\endif\n;", "42601"),
    ] {
        let ran = raw(script);
        assert!(ran.code == 1 && ran.out.is_empty() && ran.err.contains(cause), "{script}: {ran:?}");
    }
}

#[test]
fn files_are_found_beside_their_script_and_have_their_own_blocks() {
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(home.path().join("a/b")).unwrap();
    for (name, text) in [
        ("a/first.sql", "\\cd a/b\n\\ir b/second.sql\n\\i third.sql"),
        ("a/b/second.sql", "\\ir third.sql\n\\endif"),
        ("a/b/third.sql", "select 3;"),
    ] {
        std::fs::write(home.path().join(name), text).unwrap();
    }
    let ran = raw_in(home.path(), &[], "\\if on\n\\ir a/first.sql\n\\endif\n.cd nowhere");
    assert_eq!((ran.out.as_str(), ran.err.lines().count()), ("3\n3\n", 2), "{ran:?}");
    assert!(ran.err.contains("second.sql:2: ERROR:  \\endif has no") && ran.err.contains("cannot enter nowhere"));
}

#[test]
fn a_database_stays_where_it_is_after_cd() {
    let home = tempfile::tempdir().unwrap();
    let elsewhere = home.path().join("elsewhere");
    std::fs::create_dir(&elsewhere).unwrap();
    let script = "\\cd elsewhere\ncreate table t as select repeat('x', 1000) from generate_series(1, 3000);\n\
                  .backup ../saved\n.open ../other\n\\cd ..\ncreate table u as select 7;";
    let ran = raw_in(home.path(), &["bank"], script);
    assert_eq!((ran.code, ran.err.as_str()), (0, ""));
    assert_eq!(raw_in(home.path(), &["bank"], "select count(*) from t;\n.open other\ntable u").out, "3000\n7\n");
    assert_eq!(std::fs::read_dir(elsewhere).unwrap().count(), 0);
}

#[test]
fn values_come_from_the_environment_and_from_standard_input() {
    let script = "\\getenv place XDG_STATE_HOME\n\\getenv none NO_SUCH_NAME\n\\prompt 'Who? ' who\n\
                  \\qecho :place :{?none} :who\n.print \"a  b\" c\n\\warn careful";
    let ran = pipe(["sql", "-e", script], "Ann Lee\n");
    assert_eq!((ran.out.as_str(), ran.err.as_str()), ("/nonexistent FALSE Ann Lee\na  b c\n", "careful\n"));
    assert!(run(["sql", "-e", "\\prompt who"]).err.contains("the input ended"));
    assert!(raw("\\prompt who\nselect 1;").err.contains("holds the statements"));
}

#[test]
fn bail_chooses_whether_errors_end_a_script() {
    let ran = raw(".bail off\nnope;\nselect 1;\n.bail on\nnope;\nselect 2;");
    assert_eq!((ran.code, ran.out.as_str()), (1, "1\n"));
}

#[test]
fn restrict_refuses_every_command() {
    let home = tempfile::tempdir().unwrap();
    let commands =
        ["select 1 \\g made", "select 1 \\g |touch made", "\\w made", ".once made", "\\if off", "\\cd /", "\\p"];
    let script = format!("\\restrict key\n{}\n\\unrestrict key\nselect 2;", commands.join("\n"));
    let ran = raw_in(home.path(), &[], &script);
    assert_eq!((ran.out.as_str(), ran.err.matches("the only meta-command").count()), ("2\n", commands.len()));
    assert_eq!(std::fs::read_dir(home.path()).unwrap().count(), 0);
}
