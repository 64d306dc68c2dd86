//! Types that are detected from the whole file, and lose nothing.

use super::with_named_files;

/// Checks each case: the values of a column with `|` between them, and its type with the values that it then has.
#[track_caller]
fn assert_detects(delimiter: char, cases: &[(&str, &str)]) -> String {
    let file = |values: &str| {
        values.split('|').fold(format!("k{delimiter}v\n"), |file, it| format!("{file}1{delimiter}{it}\n"))
    };
    let files: Vec<_> = cases.iter().enumerate().map(|(at, case)| (at.to_string(), file(case.0))).collect();
    let query =
        |at| format!("select min(pg_typeof(v)::text) || ' ' || string_agg(coalesce(v::text, '~'), '|') from '{at}';");
    let named: Vec<_> = files.iter().map(|(name, text)| (name.as_str(), text.as_bytes())).collect();
    let ran = with_named_files(&named, &(0..cases.len()).map(query).collect::<String>());
    let expected =
        cases.iter().map(|(values, it)| if *it == "text" { format!("text {values}") } else { (*it).to_owned() });
    assert_eq!(Vec::from_iter(ran.out.lines()), Vec::from_iter(expected), "{}", ran.err);
    ran.err
}

#[test]
fn numbers_keep_their_digits() {
    let late = format!("{}n/a", "1|".repeat(3000));
    let warnings = assert_detects(
        ',',
        &[
            ("99| 120 ||NA|-9223372036854775808", "bigint 99|120|~|~|-9223372036854775808"),
            ("1.50|2|.5|1e-05|0.12345678901234567890123", "numeric 1.50|2|0.5|0.00001|0.12345678901234567890123"),
            ("true|FALSE", "boolean true|false"),
            ("1|007", "text"),
            ("1|1234567890123456789012345", "text"),
            ("1|9223372036854775808", "text"),
            ("1|+491701234567", "text"),
            ("1|1e5", "text"),
            ("1|-0", "text"),
            ("1.5|1.2.3", "text"),
            ("1|true", "text"),
            ("NA|NA", "text"),
            (&late, "text"),
        ],
    );
    assert!(warnings.contains("column \"v\" is text: \"n/a\" in line 3002 is no plain number"), "{warnings}");
}

#[test]
fn decimal_marks_are_not_guessed() {
    let warnings = assert_detects(
        ';',
        &[
            ("1,5|1,250|3", "numeric 1.5|1.250|3"),
            ("1.5|1.250", "numeric 1.5|1.250"),
            ("1,250|3", "text"),
            ("1.250|999", "text"),
            ("1,5|1.5", "text"),
        ],
    );
    assert_eq!(warnings.matches("WARNING").count(), 3, "{warnings}");
    assert_detects('\t', &[("1.500|99", "text"), ("1.500|2.250", "numeric 1.500|2.250")]);
}

#[test]
fn dates_need_a_clear_order_and_keep_their_zone() {
    let warnings = assert_detects(
        ',',
        &[
            ("2024-02-29|2024/3/4", "date 2024-02-29|2024-03-04"),
            ("04.03.2024|13.03.2024", "date 2024-03-04|2024-03-13"),
            ("4/3/2024 9:05|4/13/2024", "timestamp without time zone 2024-04-03 09:05:00|2024-04-13 00:00:00"),
            ("2024-03-04T10:00:00.5Z", "timestamp with time zone 2024-03-04 10:00:00.5+00"),
            ("01/02/2024", "text"),
            ("13/02/2024|02/13/2024", "text"),
            ("2023-02-29", "text"),
            ("2024-03-04 10:00:00+02:00", "text"),
            ("2024-03-04 10:00:00Z|2024-03-04 10:00:00", "text"),
            ("2024-03-04 10:00:00.123456789", "text"),
        ],
    );
    assert!(warnings.contains("\"01/02/2024\" in line 2 may begin with the day or the month"), "{warnings}");
    let commands =
        "table 'd'; set datestyle = dmy; table 'd'; reset datestyle;\n.import --types --dates mdy d t\ntable t";
    assert_eq!(with_named_files(&[("d", b"day\n01/02/2024\n")], commands).out, "01/02/2024\n2024-02-01\n2024-01-02\n");
}

#[test]
fn import_makes_text_columns_unless_it_is_asked_for_types() {
    let commands = "\\set QUIET off\n.import f a\n.import --types f b\nselect max(qty) from a; select max(qty) from b";
    let ran = with_named_files(&[("f", b"qty\n99\n120\n")], commands);
    assert_eq!(ran.out, "99\n120\n");
    assert_eq!(
        ran.err,
        "NOTICE:  the table is new: CREATE TABLE a (qty text);\n\
         HINT:  Its columns are text. With --types, .import detects numbers and dates.\n\
         NOTICE:  the table is new: CREATE TABLE b (qty bigint);\n"
    );
}
