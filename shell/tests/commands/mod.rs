//! Meta-commands.

mod lists;
mod scripts;
mod statement;
#[cfg(target_os = "linux")]
mod typed;

use crate::support::{Ran, pipe, quorate, run};
use std::io::{Seek as _, Write as _};
use std::path::Path;

/// Runs a script to its end, with values only as its output.
fn raw(script: &str) -> Ran {
    pipe(["sql", "--keep-going", "--format", "raw"], script)
}

/// As [`raw`], in a directory and with more arguments.
fn raw_in(directory: &Path, args: &[&str], script: &str) -> Ran {
    let mut input = tempfile::tempfile().unwrap();
    input.write_all(script.as_bytes()).and_then(|()| input.rewind()).unwrap();
    let mut command = quorate();
    command.args(["sql", "--keep-going", "--format", "raw"]).args(args);
    command.current_dir(directory).stdin(input).output().unwrap().into()
}

#[test]
fn variables_steer_a_script() {
    let script = r#"
        \set table 'a "b'
        select format('create table %I (v text)', :'table'), null \gexec
        insert into :"table" values (:'who') returning v as name, null as who \gset
        \echo :name :who
        \! echo outside
        select count(*) from :"table" \watch 0 c=2
        exit
        select 'not reached';"#;
    let ran = pipe(["sql", "--format", "raw", "--set", "who=O'Hara; \\q"], script);
    assert_eq!((ran.code, ran.out.as_str(), ran.err.as_str()), (0, "O'Hara; \\q :who\noutside\n1\n1\n", ""));
}

#[test]
fn a_command_that_fails_ends_the_script() {
    for (script, cause) in [
        ("\\! exit 3", "exit status: 3"),
        ("select '\\! echo ran' \\gexec", "LINE 1: \\! echo ran"),
        ("\\restrict key\n\\! echo ran", "the only meta-command is \\unrestrict"),
        ("values (1), (2) \\gset", "needs one row"),
        ("select 1 \\watch -1", "\\watch [SECONDS]"),
        ("\\set AUTOCOMMIT off", "not supported"),
        ("\\copy t", "from|to FILE"),
        ("\\e", "at the prompt only"),
        ("select\u{a0}1;", "invisible character U+00A0"),
        (".dump nope", "no table or sequence matches nope"),
    ] {
        let ran = pipe(["sql"], &format!("{script}\nselect 1;"));
        assert!(ran.code == 1 && ran.out.is_empty() && ran.err.contains(cause), "{script}: {ran:?}");
    }
}

#[test]
fn inserts_name_their_table() {
    let script = "create table \"T\" as select 1 as a; table \"T\"; select 2 as a;\n.mode insert u\ntable \"T\"";
    assert_eq!(
        run(["sql", "--format", "insert", "-e", script]).out,
        "INSERT INTO \"T\" (a) VALUES (1);\nINSERT INTO result (a) VALUES (2);\nINSERT INTO u (a) VALUES (1);\n"
    );
}

#[test]
fn a_dump_loads_as_the_same_database() {
    const FACTS: &str = r#"table a; table "S 1"."select"; select count(*) from nothing;
        select * from information_schema.columns where table_name = 'select' order by ordinal_position;
        select * from information_schema.sequences order by sequence_name;
        select indexdef from pg_indexes where schemaname <> 'pg_catalog' order by 1;
        select conname, pg_get_constraintdef(oid), obj_description(oid) from pg_constraint order by 1;
        select col_description('a'::regclass, 1), pg_get_serial_sequence('a', 'id'), nextval('a_id_seq') > 2;"#;
    let build = include_str!("awkward.sql");
    let odd = "begin; set local datestyle = german; set local extra_float_digits = -5; set local search_path = 'S 1'";
    let script =
        format!("{build}{odd};\n.dump\n\\echo ==\n.dump select\n\\echo ==\nshow extra_float_digits; commit;\n{FACTS}");
    let first = pipe(["sql", "--format", "raw"], &script);
    let [dump, part, facts] = first.out.split("==\n").collect::<Vec<_>>()[..] else { panic!("{first:?}") };
    assert!(part.contains("CREATE SEQUENCE down") && !part.contains("CREATE TABLE a"), "{part}");

    let second = pipe(["sql", "--format", "raw"], &format!("{dump}\\echo ==\n.dump\n\\echo ==\n\\echo -5\n{FACTS}"));
    assert_eq!((first.err.as_str(), second.err.as_str()), ("", ""), "{dump}");
    assert_eq!(second.out.split("==\n").skip(1).collect::<Vec<_>>(), [dump, facts]);
}

#[test]
fn commands_call_no_function_of_another_role() {
    let body = "returns text language plpgsql as $$ begin raise 'decoy ran'; end $$";
    let better_fits = ["quote_ident(name)", "quote_literal(name)", "format(text, name, text)", "strpos(name, text)"];
    let same =
        ["format_type(oid, int)", "pg_get_indexdef(oid)", "pg_get_function_result(oid)", "pg_get_partkeydef(oid)"];
    let decoys: String = better_fits.iter().chain(&same).map(|it| format!("create function {it} {body};\n")).collect();
    let script = format!(
        "create type mood as enum ('sad'); create table t (id serial primary key, m mood) partition by hash (id);
        create policy own on t using (id > 0); {decoys}
        create view pg_inherits as select public.format_type(0, 0) as inhrelid; create domain oid as int check (false);
        set search_path = public, pg_catalog;\n.dump\n.schema t\n\\d\n\\d t\n\\di\n\\df\n\\dn\n\\du\n\\dp\n\\l\n\\sf strpos(name, text)\n\
        \\d+\n\\d+ t\n\\di+\n\\l+\n\\dv\n\\dT+\n\\dD+\n\\dx\n\\sv public.pg_inherits\ntable t \\gdesc\n"
    );
    let ran = pipe(["sql"], &script);
    assert!(ran.code == 0 && ran.out.contains("CREATE TABLE t (") && ran.out.contains("Partition key:"), "{ran:?}");
}
