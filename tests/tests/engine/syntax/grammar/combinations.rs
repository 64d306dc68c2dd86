//! The ways around sqlparser, two at a time and in long statements. `combinations.txt` has the forms.

use super::outcome;
use quorate_syntax::{AsOf, parse};
use std::collections::BTreeMap;

const KINDS: [&str; 3] = ["expression", "query", "element"];

type Sections = BTreeMap<&'static str, Vec<&'static str>>;

fn sections() -> Sections {
    let section = |text: &'static str| {
        let (name, lines) = text.split_once("]\n").unwrap();
        (name, lines.lines().filter(|line| !line.is_empty()).collect())
    };
    include_str!("combinations.txt").split("\n[").skip(1).map(section).collect()
}

/// Fills the first hole with the form at `first`, and each further one with that at `others`. Both count round in their
/// section.
fn fill(sections: &Sections, text: &str, first: usize, others: usize) -> String {
    let Some((head, tail)) = text.split_once('@') else { return text.to_owned() };
    let kind = KINDS.into_iter().find(|kind| tail.starts_with(kind)).unwrap();
    let form = sections[kind][first % sections[kind].len()];
    head.to_owned() + &fill(sections, &(form.to_owned() + &tail[kind.len()..]), others, others)
}

fn assert_read(statements: impl Iterator<Item = String>) {
    let outcomes = statements.map(|sql| (outcome(&sql), sql.chars().take(300).collect::<String>()));
    let unread: Vec<_> = outcomes.filter(|(outcome, _)| outcome != "read").collect();
    assert!(unread.is_empty(), "{unread:#?}");
}

fn assert_pairs_are_read(distances: std::ops::Range<usize>) {
    let sections = &sections();
    let pairs = |sql: &'static str| {
        let forms = 0..sections["expression"].len();
        let pairs = distances.clone().flat_map(move |distance| forms.clone().map(move |at| (at, at + distance)));
        pairs.map(move |(first, others)| fill(sections, sql, first, others))
    };
    assert_read(sections["statement"].iter().copied().flat_map(pairs));
}

#[test]
fn each_form_is_read_in_each_statement() {
    assert_pairs_are_read(1..2);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn each_form_is_read_beside_each_other() {
    assert_pairs_are_read(0..sections()["expression"].len());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn each_form_is_read_in_a_long_statement() {
    let sections = &sections();
    let hosts = [
        ("SELECT 1", ", @expression", ""),
        ("SELECT 1", ", EXISTS (@query)", ""),
        ("CREATE TABLE t (id int", ", @element", ") PARTITION BY HASH (id) PARTITIONS 4"),
    ];
    let long = |(head, item, tail): (&'static str, &'static str, &'static str)| {
        let kind = KINDS.into_iter().find(|kind| item.contains(kind)).unwrap();
        let items = (0..sections[kind].len()).map(move |at| fill(sections, item, at, 0));
        // Each ROWS FROM counts for hundreds of joins in the limit on the depth of a statement.
        items.map(move |item| [head, &item.repeat(if item.contains("ROWS FROM") { 40 } else { 1_000 }), tail].concat())
    };
    assert_read(hosts.into_iter().flat_map(long));
    let list = ", 1".repeat(150_000);
    assert_read([format!("SELECT a FROM t WHERE a IN (0{list}) ORDER BY a FETCH FIRST ROW WITH TIES")].into_iter());
    assert_eq!(outcome(&format!("SELECT a FROM t WHERE a IN (0{list}) b")), "42601 syntax error at or near \"b\"");
}

#[test]
fn the_second_attempt_keeps_as_of_and_the_extent() {
    let sql = "TABLE ONLY t FOR READ ONLY AS OF SYSTEM TIME 7";
    let statement = parse(sql).unwrap().remove(0);
    assert!(matches!(statement.as_of, Some(AsOf::Id(7))));
    assert_eq!((statement.start, statement.end), (0, sql.len()));
}

#[test]
fn a_mistake_behind_the_parameters_of_a_routine_stays_a_syntax_error() {
    let sql = "CREATE FUNCTION f(a NCHAR) RETURNS int LANGUAGE sql IMUTABLE AS 'SELECT 1'";
    assert_eq!(outcome(sql), "42601 syntax error at or near \"IMUTABLE\"");
}
