//! The types that tables and expressions have, with constants of each.
//!
//! Constants are few, so that rows meet each other in joins; one in `EXTREMES_ONE_IN` is from the edges of its type.

use rand::RngExt;
use rand::rngs::StdRng;

/// One constant in so many is an extreme one.
const EXTREMES_ONE_IN: u32 = 60;

/// A type with what the generator needs to know of it.
#[derive(Debug)]
pub struct Type {
    /// Its SQL name, without modifiers; templates of the grammar use it.
    pub name: &'static str,
    /// Names and declared types of the columns that have it. A name has one type in all tables, so that NATURAL JOIN
    /// fits.
    pub columns: &'static [(&'static str, &'static str)],
    /// The classes that it belongs to, as the grammar names them.
    pub classes: &'static str,
    /// Constants, the simplest first.
    pub values: &'static [&'static str],
    /// Constants from the edges.
    pub extremes: &'static [&'static str],
}

const fn define(
    name: &'static str,
    columns: &'static [(&'static str, &'static str)],
    classes: &'static str,
    values: &'static [&'static str],
    extremes: &'static [&'static str],
) -> Type {
    Type { name, columns, classes, values, extremes }
}

/// All types. Classes: `A` any, `T` ordered, `M` with min and max, `N` number.
#[rustfmt::skip]
pub const TYPES: &[Type] = &[
    define("bool", &[("p", "bool")], "AT", &["t", "f"], &["t"]),
    define("int2", &[("h", "int2")], "ATMN", &["0", "1", "2", "3", "-1"], &["32767", "-32768"]),
    define("int4", &[("i", "int4"), ("j", "int4")], "ATMN", &["0", "1", "2", "3", "-1", "7"], &["2147483647", "-2147483648"]),
    define("int8", &[("b", "int8")], "ATMN", &["0", "1", "2", "3", "-1", "5000000000"], &["9223372036854775807", "-9223372036854775808"]),
    define("float4", &[("r", "float4")], "ATMN", &["0", "1", "2", "-1.5", "0.1"], &["NaN", "Infinity", "-0", "3.4e38"]),
    define("float8", &[("f", "float8")], "ATMN", &["0", "1", "2", "-1.5", "0.1"], &["NaN", "-Infinity", "-0", "1e308", "1e-300"]),
    define("numeric", &[("n", "numeric(8,2)"), ("m", "numeric")], "ATMN", &["0", "1", "2", "2.50", "-3.25", "1.0"], &["NaN", "999999.99"]),
    define("text", &[("s", "text"), ("t", "text")], "ATM", &["", "a", "b", "ab", "B", "a b", "1"], &["%_", "\u{e4}\u{df}", "a\\b", "'"]),
    define("varchar", &[("v", "varchar(6)")], "AT", &["", "a", "b", "ab", "a "], &["\u{e4}\u{f6}\u{fc}xyz"]),
    define("bpchar", &[("c", "char(4)")], "ATM", &["", "a", "b", "ab"], &["abcd"]),
    define("bytea", &[("x", "bytea")], "AT", &["\\x", "\\x61", "\\x00ff"], &["\\xffffffff"]),
    define("date", &[("d", "date")], "ATM", &["2024-02-29", "2000-01-01", "1999-12-31", "2024-03-01"], &["infinity", "-infinity", "0001-01-01 BC"]),
    define("time", &[("e", "time")], "ATM", &["00:00:00", "12:30:00", "23:59:59.999999"], &["24:00:00"]),
    define("timestamp", &[("ts", "timestamp")], "ATM", &["2024-02-29 12:00:00", "2000-01-01 00:00:00", "2024-02-29 00:00:00"], &["infinity", "1999-12-31 23:59:59.999999"]),
    define("timestamptz", &[("tz", "timestamptz")], "ATM", &["2024-02-29 12:00:00+00", "2000-01-01 00:00:00+00"], &["-infinity", "2024-02-29 12:00:00+05:30"]),
    define("interval", &[("iv", "interval")], "ATM", &["0", "1 day", "2 mons", "-02:00:00"], &["1 year 2 mons -3 days 04:05:06.789"]),
    define("uuid", &[("u", "uuid")], "AT", &["00000000-0000-0000-0000-000000000001", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"], &["ffffffff-ffff-ffff-ffff-ffffffffffff"]),
    define("jsonb", &[("jb", "jsonb")], "AT", &["1", "null", "\"a\"", "[1, 2]", "{\"a\": 1}"], &["{\"b\": {\"c\": [null, true]}, \"a\": 1.50}"]),
    define("json", &[("js", "json")], "A", &["1", "null", "[1, 2]", "{\"a\": 1}"], &["{\"a\":1, \"a\":2}"]),
    define("int4[]", &[("ia", "int4[]")], "AT", &["{}", "{1}", "{1,2}", "{2,NULL}"], &["{{1,2},{3,4}}"]),
    define("text[]", &[("ta", "text[]")], "AT", &["{}", "{a}", "{a,b}"], &["{NULL,\"\"}"]),
];

/// The type of this name, which must be one of [`TYPES`].
pub fn known(name: &str) -> &'static Type {
    TYPES.iter().find(|ty| ty.name == name).unwrap_or(&TYPES[0])
}

/// A constant of a type; `None` is NULL.
pub fn constant(ty: &Type, rng: &mut StdRng) -> Option<&'static str> {
    let values = if rng.random_ratio(1, EXTREMES_ONE_IN) { ty.extremes } else { ty.values };
    if rng.random_ratio(1, 12) { None } else { Some(pick(rng, values)) }
}

/// Picks a random element. Panics if `of` is empty.
pub fn pick<T: Copy>(rng: &mut StdRng, of: &[T]) -> T {
    of[rng.random_range(0..of.len())]
}

/// A type of a class: those that rows are mostly joined by come up most.
pub fn of_class(class: char, rng: &mut StdRng) -> &'static str {
    if rng.random_ratio(1, 2) {
        return pick(rng, if class == 'N' { &["int4", "numeric"] } else { &["int4", "text"] });
    }
    let fitting: Vec<&'static str> = TYPES.iter().filter(|ty| ty.classes.contains(class)).map(|ty| ty.name).collect();
    pick(rng, &fitting)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_name_has_one_type() {
        let mut names: Vec<&str> = TYPES.iter().flat_map(|ty| ty.columns).map(|(name, _)| *name).collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
    }
}
