//! Tokens, and what is read from them without a parser.

use quorate_syntax::{Lexer, TokenOutline, parse, parse_expr, stack_allowance_for, truncate_long_names};
use quorate_types::stack::StackAllowance;
use sqlparser::ast::{Expr, Value};

#[test]
fn tokens_end_where_postgresql_ends_them() {
    for (sql, expected) in [
        ("a>-1<>+-2", "a > - 1 <> + - 2"),
        ("a>--it's\r1*/* /* */ */2", "a > 1 * 2"),
        ("a#-b<<=c", "a #- b <<= c"),
        ("a!=-1^-2", "a != - 1 ^ - 2"),
        ("'a' -- ' \n 'b'''  'c'", "'a' -- ' \n 'b''' 'c'"),
        ("$a$ $$ $a$$1", "$a$ $$ $a$ $1"),
    ] {
        assert_eq!(Vec::from_iter(Lexer::new(sql).map(|it| &sql[it.start..it.end])).join(" "), expected);
    }
    for (sql, expected) in [
        ("a#-b<<=c", "a #- b <<= c"),
        ("a!=-1^-2", "a <> -1 ^ -2"),
        ("'a' -- ' \n 'b'''", "[ab']"),
        (r"E'\xc3\xa9\ud83d\ude00\101\''", "[é😀A']"),
        ("E'a'\n'\\''", "[a']"),
        ("U&'d!0061t' UESCAPE '!'", "[dat]"),
        (r#"U&"\+000061""#, "\"a\""),
        ("$a$ $$ $a$", "$a$ $$ $a$"),
        ("1and 1.e2", "1 AND 1.e2"),
    ] {
        let shown = match parse_expr(sql).unwrap() {
            Expr::Value(literal) => match literal.value {
                Value::SingleQuotedString(text) | Value::EscapedStringLiteral(text) => format!("[{text}]"),
                other => other.to_string(),
            },
            other => other.to_string(),
        };
        assert_eq!(shown, expected, "{sql}");
    }
    for (sql, expected) in [
        ("3days", "42601"),
        ("$1x", "42601"),
        (r"E'\xff'", "22021"),
        (r"E'\ud83d'", "42601"),
        (r"E'\", "42601"),
        ("1 /* /* */", "42601"),
    ] {
        assert_eq!(parse(&format!("SELECT {sql}")).unwrap_err().sqlstate().unwrap().as_str(), expected, "{sql}");
    }
}

#[track_caller]
fn check(sql: &str, nested: usize, linked: usize) {
    assert_eq!(stack_allowance_for(sql), StackAllowance::new(nested, linked), "{sql}");
}

#[test]
fn what_stands_inside_counts_and_what_stands_beside_does_not() {
    check("select f(g((a)))", 3, 1);
    check("select a + b - c * d", 0, 4);
    check("select a + 1, b + 1, (c), (d)", 1, 2);
    check("select (a + b) + c", 1, 3);
    check("select a + b = c and d = e or f", 0, 5);
    check("select case when a then (b) when c then (d) end", 2, 1);
    // Without optimization, each join gets the stack of three more links.
    check("select 1 from a join b on (x = y) join c on (y = z), d", 1, if cfg!(debug_assertions) { 11 } else { 5 });
    check("select a is distinct from b is distinct from c", 0, 5);
    check("select (select 1 as end) + (2)", 1, 3);
    check("insert into t values (1, 2), (3, 4), (5, 6)", 1, 1);
}

#[test]
fn only_names_are_cut_and_between_characters() {
    let (long, wide) = ("a".repeat(64), "é".repeat(33));
    let sql = format!("SELECT '{long}', {long}.\"{wide}\", b{long} -- {long}");
    let (text, names) = truncate_long_names(&sql, |name| name.starts_with('b'));
    assert_eq!(text, format!("SELECT '{long}', {} .\"{}\"    , b{long} -- {long}", &long[1..], &wide[4..]));
    assert_eq!(names, [long, wide]);
}

#[test]
fn select_lists_are_cut_into_items() {
    let text = "SELECT DISTINCT ON (a, b) f(a, ','), /* , */ a IS DISTINCT FROM $x$,$x$ AS from, t.for -- '\nFROM t";
    let outline = TokenOutline::of(text);
    let items: Vec<&str> = outline.select_item_ranges(0).into_iter().map(|item| &text[outline.bytes(item)]).collect();
    assert_eq!(items, ["f(a, ',')", "a IS DISTINCT FROM $x$,$x$ AS from", "t.for"]);
}
