//! Lists of the catalog, definitions, and the answers to missing commands.

use super::raw;

const OBJECTS: &str = r#"
    create table t as select generate_series(1, 1000) as a;
    comment on table t is 'numbers'; comment on column t.a is 'a number';
    create table p (a int) partition by hash (a);
    create table p0 partition of p for values with (modulus 1, remainder 0); insert into p table t;
    create schema s; create view s."V" with (security_barrier) as select a from t where a > 1 with check option;
    create view v as select 1 as one; create materialized view m as table t;
    create type mood as enum ('sad', 'ok'); create type pair as (a int, b text);
    create domain positive as int not null check (value > 0); create extension pg_trgm;
"#;

/// The answers to commands, one for each.
fn answers<const N: usize>(commands: [&str; N]) -> [String; N] {
    let ran = raw(&format!("{OBJECTS}{}", commands.join("\n\\echo ==\n")));
    assert_eq!(ran.err, "");
    Vec::from_iter(ran.out.split("==\n").map(str::to_owned)).try_into().unwrap()
}

#[test]
fn objects_are_listed() {
    let cases = [
        ("\\dv", "public|v|view|root\ns|V|view|root\n"),
        ("\\dv s.\"V\"", "s|V|view|root\n"),
        ("\\dvS pg_views", "pg_catalog|pg_views|view|postgres\n"),
        ("\\dm", "public|m|materialized view|root\n"),
        ("\\dT", "public|mood|enum|sad, ok\npublic|pair|composite|a integer, b text\npublic|positive|domain|integer\n"),
        ("\\dD", "public|positive|integer|NOT NULL CHECK (VALUE > 0)\n"),
        ("\\dx plp*", "plpgsql|1.0|pg_catalog|PL/pgSQL procedural language\n"),
        ("\\dt t", "public|t|table|root\n"),
        ("\\d t", "Table \"public.t\"\na|integer||\n"),
        ("\\d+ t", "Table \"public.t\"\na|integer|||a number\n"),
    ];
    assert_eq!(answers(cases.map(|(command, _)| command)), cases.map(|(_, expected)| expected));
}

#[test]
fn sizes_are_real_and_need_no_rights() {
    let size = |of: &str| format!("select pg_size_pretty(pg_table_size('{of}'));");
    let few_rights =
        "create database closed; revoke connect on database closed from public; create role ann; set role ann;";
    let [table, partition, _, tables, all, databases] =
        answers([&size("t"), &size("p0"), few_rights, "\\dt+", "\\d+", "\\l+"]);
    let (table, partition) = (table.trim(), partition.trim());
    assert!(table.ends_with(" kB") && partition.ends_with(" kB"), "{table} {partition}");
    let expected = format!(
        "public|p|table|root|{partition}|\npublic|p0|table|root|{partition}|\npublic|t|table|root|{table}|numbers\n"
    );
    assert_eq!(tables, expected);
    assert_eq!(all, expected + "public|v|view|root||\ns|V|view|root||\n");
    assert!(databases.starts_with("closed|root|no access|\npostgres|") && databases.ends_with(" kB|\n"), "{databases}");
}

#[test]
fn the_definition_of_a_view_replaces_it_unchanged() {
    let [definition] = answers(["\\sv s.\"V\""]);
    assert!(definition.contains("security_barrier=true, check_option=cascaded"), "{definition}");
    assert_eq!(answers([&format!("{definition};\n\\sv s.\"V\"")]), [definition]);
    let wrong = raw("create table t ();\n\\sv t\n\\sv nope");
    assert!(wrong.err.contains("t is not a view") && wrong.err.contains("there is no view nope"), "{wrong:?}");
}

/// The commands that `\?` of psql 15 and `.help -all` of sqlite3 3.40 list.
const THEIR_COMMANDS: &str = r"
    \copyright \crosstabview \errverbose \g \gdesc \gexec \gset \gx \q \restrict \unrestrict \watch \? \h \e \ef \ev
    \p \r \s \w \copy \echo \i \ir \o \qecho \warn \if \elif \else \endif \d \da \dA \dAc \dAf \dAo \dAp \db \dc
    \dconfig \dC \dd \dD \ddp \dE \des \det \deu \dew \df \dF \dFd \dFp \dFt \dg \di \dl \dL \dm \dn \do \dO \dp \dP
    \drds \dRp \dRs \ds \dt \dT \du \dv \dx \dX \dy \l \sf \sv \z \lo_export \lo_import \lo_list \lo_unlink \a \C \f
    \H \pset \t \T \x \c \conninfo \encoding \password \cd \getenv \setenv \timing \! \prompt \set \unset .archive
    .auth .backup .bail .binary .cd .changes .check .clone .connection .databases .dbconfig .dbinfo .dump .echo .eqp
    .excel .exit .expert .explain .filectrl .fullschema .headers .help .import .imposter .indexes .limit .lint .load
    .log .mode .nonce .nullvalue .once .open .output .parameter .print .progress .prompt .quit .read .recover
    .restore .save .scanstats .schema .selftest .separator .session .sha3sum .shell .show .stats .system .tables
    .testcase .testctrl .timeout .timer .trace .vfsinfo .vfslist .vfsname .width";

#[test]
fn no_command_of_psql_or_sqlite3_is_unknown() {
    // A skipped branch runs nothing, but reports unknown names.
    let names =
        THEIR_COMMANDS.split_whitespace().filter(|name| !["\\if", "\\elif", "\\else", "\\endif"].contains(name));
    let ran = raw(&format!("\\if off\n{}\n\\nope\n\\endif", Vec::from_iter(names).join("\n")));
    assert!(ran.err.matches("ERROR").count() == 1 && ran.err.contains("no command \\nope"), "{ran:?}");
}

#[test]
fn missing_commands_have_hints_that_work() {
    let table = include_str!("../../src/repl/meta/missing.txt");
    let groups: Vec<(&str, &str)> = table.lines().map(|line| line.split_once(" = ").unwrap()).collect();
    let names: Vec<&str> = groups.iter().flat_map(|(names, _)| names.split(' ')).collect();
    let refused = raw(&names.join("\n"));
    assert_eq!(refused.err.matches("is missing from this shell\nHINT:  ").count(), names.len(), "{refused:?}");
    let examples: Vec<&str> = groups.iter().filter_map(|(_, hint)| Some(hint.split_once("Try: ")?.1)).collect();
    let tried = raw(&examples.join("\n"));
    assert_eq!((tried.code, tried.err.as_str()), (0, ""));
}
