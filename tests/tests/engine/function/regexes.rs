//! Patterns as PostgreSQL matches them.

use quorate_function::regexes::{RegexCache, RegexFlags};

/// The groups of the first match (the whole if there are none), as PostgreSQL 15 gives them.
fn found(pattern: &str, letters: &str, text: &str) -> String {
    let regexes = RegexCache::default();
    let flags = RegexFlags::parse(letters).unwrap();
    let found = match regexes.get(pattern, flags).and_then(|pattern| pattern.find_at(text, 0)) {
        Ok(found) => found,
        Err(error) => return error.message().to_owned(),
    };
    let Some(found) = found else { return "no".to_owned() };
    let skip = usize::from(found.len() > 1);
    let groups: Vec<&str> =
        found.iter().skip(skip).map(|group| group.map_or("-", |(start, end)| &text[start..end])).collect();
    groups.join(",")
}

#[test]
fn matches_are_those_of_postgres() {
    let cases = [
        ("foo|foobar", "", "foobar", "foobar"),
        (r"(?:(.*?)(\d+)(.*)){1,1}", "", "abc01234xyz", "abc,01234,xyz"),
        ("(a|ab)(c|bcd)(d*)", "", "abcd", "ab,c,d"),
        ("Y*([0-9]{1,3})", "", "XY1234Z", "123"),
        ("Y*?([0-9]{1,3})", "", "XY1234Z", "1"),
        ("(?:ab|a)(.*)", "", "abcd", "cd"),
        ("\"(.*?)\"", "", "foo \"bar\" \"baz\"", "bar"),
        (r"([a-z]+|\d+)+", "", "foo123", "123"),
        (r"(a)\1", "", "baa", "a"),
        (r"^(\d)\1{3}$", "", "7777", "7"),
        (r"^(\d)\1{3}$", "", "77", "no"),
        (r"((.)\2+)", "", "soooo0", "oooo,o"),
        (r"^(a*)\1*b", "", "b", ""),
        ("a(?!b).", "", "abac", "ac"),
        ("^two", "n", "one\ntwo", "two"),
        ("^two", "", "one\ntwo", "no"),
        ("a.b", "", "a\nb", "a\nb"),
        ("a.b", "p", "a\nb", "no"),
        (r"\mb\M", "", "ab b", "b"),
        (r"a\ b #x", "x", "a b", "a b"),
        ("a.b", "q", "axb a.b", "a.b"),
        (r"[[:digit:]\-]+", "", "x1-2", "1-2"),
        ("[]a]+", "", "x]a", "]a"),
        ("a**", "", "a", "invalid regular expression: quantifier operand invalid"),
        ("(a", "", "a", "invalid regular expression: parentheses () not balanced"),
        ("[b-a]", "", "a", "invalid regular expression: invalid character range"),
        (r"\q", "", "a", "invalid regular expression: invalid escape \\ sequence"),
        (r"(a)\2", "", "a", "invalid regular expression: invalid backreference number"),
        ("a{256}", "", "a", "invalid regular expression: invalid repetition count(s)"),
    ];
    for (pattern, flags, text, expected) in cases {
        assert_eq!(found(pattern, flags, text), expected, "{pattern} {flags}");
    }
}
