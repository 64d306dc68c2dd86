//! The parser against PostgreSQL's grammar.

mod combinations;
mod generator;
mod rules;

use generator::generate_statements;
use quorate_syntax::parse;

fn outcome(sql: &str) -> String {
    parse(sql).map_or_else(|error| format!("{} {}", error.sqlstate().unwrap(), error.message()), |_| "read".into())
}

#[test]
fn keywords_that_postgresql_does_not_reserve_are_names() {
    for sql in [
        "SELECT 1 top, 2 view, 3 end FROM t format",
        "SELECT exists, trim, struct FROM t settings JOIN u output ON true",
        "TABLE ONLY t FOR READ ONLY",
    ] {
        assert_eq!(outcome(sql), "read", "{sql}");
    }
}

#[test]
fn valid_statements_that_cannot_be_read_are_not_supported() {
    assert_eq!(
        outcome("create or replace transform for int language sql ()"),
        "0A000 CREATE TRANSFORM is not supported"
    );
    assert_eq!(outcome("SELECT xmlelement(name a)"), "0A000 the syntax at or near \"a\" is not supported");
    assert_eq!(
        outcome("INSERT INTO t (a[(SELECT 1 FROM u FOR KEY SHARE)]) VALUES (1)"),
        "0A000 the syntax at or near \"[\" is not supported"
    );
}

/// Each seed gives a statement for every node of the grammar. `GRAMMAR_SEEDS=100..200` runs other seeds.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn what_the_grammar_derives_is_read() {
    const NAMES: [&[&str]; 3] = [&["a", "b"], &["a", "interval", "top", "trim", "format", "anti"], &["a", "\"B\""]];
    let seeds = std::env::var("GRAMMAR_SEEDS").unwrap_or_else(|_| "0..3".to_owned());
    let [first, end] = <[&str; 2]>::from(seeds.split_once("..").unwrap()).map(|it| it.parse::<usize>().unwrap());
    let statements = (first..end).flat_map(|seed| generate_statements(seed as u64, NAMES[seed % 3]));
    // PostgreSQL refuses an option of a sequence that is given twice.
    let options = ["CACHE", "CYCLE", "INCREMENT", "MAXVALUE", "MINVALUE", "OWNED", "START"];
    let statements = statements.filter(|sql| options.iter().all(|option| sql.matches(option).count() < 2));
    let statements = statements.filter(|sql| !sql.contains("SEQUENCE") || sql.matches(" AS ").count() < 2);
    let is_unread = |(_, outcome): &(String, String)| {
        outcome.starts_with("42601 syntax error") || outcome.starts_with("0A000 the syntax")
    };
    let unread: Vec<_> = statements.map(|sql| (sql.clone(), outcome(&sql))).filter(is_unread).collect();
    assert!(unread.is_empty(), "{unread:#?}");
}

#[test]
fn invalid_statements_stay_syntax_errors() {
    for sql in ["SELECT 1 +", "SELECT (1", "CREATE RULE", "INSERT INTO t VALUES 1", "SELECT a FROM t WHERE a b"] {
        assert!(outcome(sql).starts_with("42601 syntax error at"), "{sql}");
    }
}

#[test]
fn joins_that_nest_without_parentheses_have_enough_stack() {
    for count in [30, 300] {
        let sql = format!("SELECT 1 FROM t{}{}", " LEFT JOIN t".repeat(count), " ON true".repeat(count));
        assert_eq!(outcome(&sql), "read");
    }
}
