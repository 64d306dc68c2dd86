//! Files in the statements of a session.

use super::{folder, with_named_files};
use crate::support::{Ran, pipe, quorate};

const FILES: [(&str, &[u8]); 3] = [
    ("sales.csv", b"id,qty\n1,99\n2,120\n"),
    ("Order Lines.json", br#"[{"id": 1, "name": "nail"}, {"id": 2, "name": "hose"}]"#),
    ("x", b"wrong\nfile\n"),
];

#[track_caller]
fn assert_prints(commands: &str, lines: &str) {
    let ran = with_named_files(&FILES, commands);
    assert_eq!((ran.out.lines().collect::<Vec<_>>().join(" ").as_str(), ran.err.as_str()), (lines, ""));
}

#[test]
fn a_file_stands_wherever_a_query_names_a_table() {
    assert_prints(
        "select max(sales.qty) from 'sales.csv';
         select name from 'sales.csv' s join 'Order Lines.json' using (id) where order_lines.id = 2;
         select count(*) from 'sales.csv', 'sales.csv' as b(x, y), ('sales.csv' c cross join 'sales.csv' \"D\");
         select count(*) from 'sales.csv' a join 'sales.csv' b on a.id = any(array[b.id, '0']), 'sales.csv' c;
         with q as (select * from'sales.csv'where id = 1) select (select min(id) from /* ' */ 'sales.csv'), qty from q;
         create table t as table 'sales.csv';
         insert into t select * from 'sales.csv' on conflict do nothing;
         update t set qty = t.qty + sales.qty from 'sales.csv' where sales.id = t.id;
         prepare u as update t set qty = 0 from 'sales.csv' s where s.id < 0; execute u;
         delete from t using 'Order Lines.json' o where o.id = t.id and name = 'nail';
         merge into t using 'sales.csv' s on s.id = t.id when not matched then insert values (s.id, s.qty);
         select sum(qty) from t;
         \\copy (select qty from 'sales.csv' order by 1 limit 1) to stdout
         select count(*) as n from 'sales.csv' \\gset
         \\echo :n
         \\d sales.csv",
        "120 hose 16 4 1|99 579 99 2 id|bigint qty|bigint",
    );
    assert!(with_named_files(&FILES, "explain select * from 'sales.csv'").out.contains("'sales.csv'"));
}

#[test]
fn other_strings_keep_their_meaning() {
    assert_prints(
        "select substring('box' from 'x'), trim(both 'x' from 'x'), 'x' is distinct from 'x', 'x' is not distinct from 'x';
         select 1 as from, 'x' from (values (1), ('2')) v where 'x' in ('y', 'x') order by 1, 'x'::text limit 1;
         select * from (select 'y', 'x') s join (select 1) u on 'x' is distinct from 'x' or true group by 1, 2, 3, 'x'::text;
         create function f() returns text language sql as $$ select 'from ''x''' $$; select f();
         create table p (update text); select substring(update from 'a.b') from p;
         create policy p on p for delete using ('a.b' = update);
         with x as (select 'query') select * from 'x';
         create table x as select 'table' as a; select * from 'x'; select * from 'public'.'x';
         create table \"sales.csv\" as select 'table'; select * from 'sales.csv'; delete from 'x';",
        "x||f|t 1|x y|x|1 from 'x' query table table table",
    );
    let ran = with_named_files(&FILES, "create table t (a text); copy t from 'x'; delete from 'x'; table t");
    assert_eq!((ran.out.as_str(), ran.err.matches("ERROR").count()), ("", 2), "{ran:?}");
}

#[test]
fn a_table_is_used_again_until_its_file_changes() {
    let (count, grow) = ("select count(*) from 'sales.csv';", "\n\\! echo 3,1 >> sales.csv\n");
    let oid = "select 'pg_temp.\"''sales.csv''\"'::regclass::oid";
    assert_prints(
        &format!(
            "begin; {count} rollback; {count} {oid} as old \\gset\n{count} {oid} = :old;
             begin; {grow} {count} rollback; {count}\n\\c\n{count} discard all; {count}"
        ),
        "2 2 2 t 3 3 3 3",
    );
}

#[test]
fn errors_point_into_the_typed_statement() {
    let ran = with_named_files(
        &FILES,
        "select * from 'sales.csv' where nope;\nselect * from 'none.csv';\ncreate view v as select * from 'sales.csv';",
    );
    for expected in [
        "LINE 1: select * from 'sales.csv' where nope;\n                                        ^^^^\n",
        "cannot open none.csv: No such file or directory (os error 2)\nLINE 1: select * from 'none.csv';\n                      ^^^^^^^^^^\n",
        "a view or another stored query cannot read a file",
    ] {
        assert!(ran.err.contains(expected), "{}", ran.err);
    }
}

#[test]
fn a_restricted_dump_reads_no_file() {
    let ran = with_named_files(&FILES, "\\restrict k\nselect * from 'sales.csv';\n\\unrestrict k\ntable 'x'");
    assert!(ran.out == "file\n" && ran.err.contains("relation \"sales.csv\" does not exist"), "{ran:?}");
}

#[test]
fn reading_a_file_needs_a_temporary_table_but_is_no_write() {
    let place = folder(&FILES);
    let commands = "table 'x'; create table t (a int); begin; table 'sales.csv'";
    let args = ["sql", "-q", "--read-only", "--keep-going", "--format", "raw", "-e", commands];
    let ran: Ran = quorate().args(args).current_dir(place.path()).output().unwrap().into();
    assert_eq!((ran.out.as_str(), ran.err.matches("25006").count()), ("file\n", 2), "{ran:?}");
    assert!(ran.err.contains("before the transaction begins"), "{ran:?}");
    let commands = "create role r; revoke temp on database postgres from public; set role r; table 'x'";
    assert!(with_named_files(&FILES, commands).err.contains("the privilege TEMPORARY"));
}

#[test]
fn a_pipe_can_be_named_again() {
    let commands = "select sum(a) from '/dev/stdin';\n\\c\nselect max(stdin.a) from '/dev/stdin'";
    assert_eq!(pipe(["sql", "--format", "raw", "-e", commands], "a\n9\n10\n").out, "19\n10\n");
    assert!(pipe(["sql"], "table '/dev/stdin';\n").err.contains("standard input holds the statements"));
}

#[test]
fn undo_passes_over_the_loads_of_files() {
    assert_prints(
        "create table t as select 7 as a;
         delete from t;
         select count(*) from 'sales.csv';
         select count(*) from 'Order Lines.json';
         undo last transaction;
         table t;
         undo last transaction;
         select count(*) from t;",
        "2 2 7 0",
    );
}

#[test]
fn a_statement_from_the_database_reads_no_file() {
    let ran = with_named_files(&FILES, "select $$table 'sales.csv'$$ \\gexec");
    assert!(ran.out.is_empty() && ran.err.contains("relation \"sales.csv\" does not exist"), "{ran:?}");
}

#[test]
fn a_block_that_has_loaded_a_file_can_be_undone() {
    let block = "create table t as select 1 as id, 7 as qty;
                 begin; update t set qty = s.qty from 'sales.csv' s where s.id = t.id;";
    assert_prints(&format!("{block} commit; table t; undo last transaction; table t;"), "1|99 1|7");
    let ran = with_named_files(&FILES, &format!("{block} grant select on t to public; commit; undo last transaction;"));
    assert!(ran.err.contains("changed the catalog"), "{ran:?}");
}

#[test]
fn a_file_follows_every_table_keyword_of_a_query_and_every_role() {
    assert_prints(
        "with q as (select 1) table 'sales.csv' limit 1;
         create table t (id int, qty int); insert into t table 'sales.csv';
         create role low; set role low; select count(*) from 'sales.csv'; reset role;
         begin; declare c cursor for table 'sales.csv'; fetch 1 from c; commit;
         \\dt",
        "1|99 2 1|99 public|t|table|root",
    );
}
