//! Headers and titles, JSON, and gzip.

use super::{gzip, saved, with_named_files};

/// Checks each case: a file, its rows as JSON without quotes, and a part of its messages.
#[track_caller]
fn assert_reads(extension: &str, cases: &[(&str, &str, &str)]) {
    let names: Vec<String> = (0..cases.len()).map(|at| format!("{at}.{extension}")).collect();
    let files: Vec<_> = names.iter().zip(cases).map(|(name, case)| (name.as_str(), case.0.as_bytes())).collect();
    let commands: String = names.iter().map(|name| format!("table '{name}';\n\\echo @\n\\! echo @ >&2\n")).collect();
    let ran = with_named_files(&files, &format!(".mode jsonl\n{commands}"));
    assert_eq!(ran.out.matches("@\n").count(), cases.len());
    for (((file, rows, message), out), err) in cases.iter().zip(ran.out.split("@\n")).zip(ran.err.split("@\n")) {
        assert_eq!(out.replace(['"', '\n'], ""), *rows, "{file:.200}: {err}");
        assert!(err.contains(message) && err.is_empty() == message.is_empty(), "{file:.200}: {err}");
    }
}

#[test]
fn headers_and_titles_are_detected() {
    let long = "n".repeat(70);
    let cut = format!("{{order:1,{}:2,{}_2:3}}", &long[..63], &long[..61]);
    assert_reads(
        "csv",
        &[
            ("a,b\n", "", ""),
            ("", "", "no lines"),
            (&format!("Order,{long},{long}\n1,2,3\n"), &cut, ""),
            ("1,x\n2,y\n", "{column1:1,column2:x}{column1:2,column2:y}", "was taken for a row"),
            ("land,2019,2020\nx,1,2\n", "{land:x,2019:1,2020:2}", "was taken for the header"),
            ("Prices of 2025\n\nid;price\n1;1,50\n", "{id:1,price:1.50}", "line 3 was taken for the header"),
            ("Report,,\na,b,c\n1,2,3\n", "{a:1,b:2,c:3}", "line 2 was taken for the header"),
            ("tags\na;b\nc;d\n", "{tags:a;b}{tags:c;d}", "loaded as one column"),
            ("name;post code\nAnn;Ulm, Mitte\n", "{name:Ann,post code:Ulm, Mitte}", ""),
            ("# from a, b and c\n# today\nx\ty\n1\t2\n", "{x:1,y:2}", "line 3 was taken for the header"),
            ("[id],[n]\n1,2\n", "{[id]:1,[n]:2}", ""),
            ("a,b\n1,2\n3\n", "", "line 3 has 1 field instead of 2"),
            (&"a,".repeat(40_000), "", "at most 32767 columns"),
        ],
    );
}

#[test]
fn import_doubts_a_title_and_takes_its_own_export() {
    let ran = with_named_files(
        &[("p", b"Prices of 2025-01-06\nid;shop;price\n1;North;1.50\n"), ("n", b"a,b\n")],
        ".import p p\n.import --no-header n n\ntable n;
         create table l (id int primary key, total int generated always as (qty * 5) stored, qty int);
         insert into l (id, qty) values (1, 2);
         .mode csv\n.output l.csv\ntable l;\n.mode json\n.output l.json\ntable l;\n.output\n.mode raw
         truncate l;\n.import l.csv l\ntable l; truncate l;\n.import l.json l\ntable l",
    );
    assert_eq!(ran.out, "a|b\n1|10|2\n1|10|2\n", "{ran:?}");
    assert!(ran.err.contains("although ';' divides line 2 into fields"), "{ran:?}");
    assert_eq!(ran.err.matches("column \"total\" is generated").count(), 2, "{ran:?}");
}

#[test]
fn json_keeps_every_key_and_digit() {
    let keys: String = (0..2000).map(|key| format!("{{\"{key}\":1}}")).collect();
    assert_reads(
        "json",
        &[
            (r#"[{"a": 1}, {"b": "x", "a": null}, {}]"#, "{a:1,b:null}{a:null,b:x}{a:null,b:null}", ""),
            ("{\"a\":1}\r\n\n{\"a\":2}", "{a:1}{a:2}", ""),
            (r#"[{"a":1}] [{"a":2}]"#, "{a:1}{a:2}", ""),
            (r#"{"a": 1, "A": 2, "a": 3}"#, "{a:1,a_2:2,a_3:3}", ""),
            (r#"{"a": 0.10000000000000000000001, "b": 1e2}"#, "{a:0.10000000000000000000001,b:100}", ""),
            (r#"{"a": "\u00e9\ud83d\ude00\t\\N", "b": ""}"#, r"{a:é😀\t\\N,b:}", ""),
            ("[1, 2]", "{value:1}{value:2}", ""),
            ("[]", "", ""),
            ("", "", "the file is empty"),
            ("[1, 2]\n[3, 4]", "", "line 2: invalid JSON: expected an object"),
            ("[{\"a\": 1},\n{\"a\": 2}", "", "line 2: invalid JSON: expected a comma or ], but found the end"),
            (r#"{"a": 007}"#, "", "expected a value"),
            (r#"{"a": "\ud83d"}"#, "", "half of a character"),
            (&"[".repeat(100_000), "", "500 levels"),
            (&keys, "", "more than 1600 different keys"),
        ],
    );
    let file =
        br#"{"n": 1234567890123456789012345, "s": "1", "d": "2024-03-04", "j": [1], "r": {"k": 1, "k": 2}, "m": 1}
                   {"j": "x", "m": "one"}"#;
    let ran = with_named_files(&[("f", file)], "\\d f\ntable 'f'");
    assert_eq!(
        ran.out,
        "n|text\ns|text\nd|date\nj|jsonb\nr|json\nm|text\n\
         1234567890123456789012345|1|2024-03-04|[1]|{\"k\": 1, \"k\": 2}|1\n|||\"x\"||one\n"
    );
}

#[test]
fn json_records_may_be_cut_anywhere_by_the_buffer() {
    // The buffer has 64 KiB. Each file moves the record over its end by one more byte.
    let record = r#"{"a":-12.5e+1,"b":"\"é\u00e9","c":[false]},{"a":1}]"#;
    let texts: Vec<_> = (0..record.len())
        .map(|shift| (shift.to_string(), format!("[{}{record}", " ".repeat(65_535 - shift))))
        .collect();
    let files: Vec<_> = texts.iter().map(|(name, text)| (name.as_str(), text.as_bytes())).collect();
    let load: String = texts.iter().map(|(name, _)| format!(".import --json --types {name} t\n")).collect();
    let ran = with_named_files(&files, &format!("{load}select distinct * from t order by 1"));
    assert_eq!((ran.out.as_str(), ran.err.as_str()), ("-125|\"éé|[false]\n1||\n", ""));
}

#[test]
fn json_goes_into_existing_tables_by_its_keys() {
    let ran = with_named_files(
        &[("f", br#"{"Unit Price": "1,5", "doc": "s"} {"doc": {"k": 1}}"#), ("bad", br#"{"id": 1} {"id": "x"}"#)],
        "create table t (id serial, doc jsonb, unit_price numeric); create table w (doc jsonb); create table u (a int, b int);
         .import f t\n.import f w\n.import f u\n.import bad t\ntable t; select doc->'doc' from w",
    );
    assert_eq!(ran.out, "1|\"s\"|1.5\n2|{\"k\": 1}|\n\"s\"\n{\"k\": 1}\n", "{ran:?}");
    assert!(
        ran.err.contains("no column for the key \"Unit Price\"") && ran.err.contains("COPY t, record 2,"),
        "{ran:?}"
    );
}

#[test]
fn every_format_may_be_gzipped_or_in_utf_16() {
    let mut forms = saved("[\n{\"a\": \"é😀\"}\n]\n");
    forms.extend([[gzip("a\n"), gzip("é😀\n")].concat(), gzip("{\"a\": \"é😀\"}")]);
    let names: Vec<String> = (0..forms.len()).map(|at| at.to_string()).collect();
    let files: Vec<_> = names.iter().zip(&forms).map(|(name, form)| (name.as_str(), form.as_slice())).collect();
    let ran =
        with_named_files(&files, &names.iter().map(|name| format!("select a from '{name}';")).collect::<String>());
    assert_eq!((ran.out, ran.err), ("é😀\n".repeat(forms.len()), String::new()));

    let packed = gzip("a\n1\n2\n");
    let ran = with_named_files(&[("cut", &packed[..packed.len() - 3])], "table 'cut';\n.import cut t\ntable t");
    assert_eq!((ran.out.as_str(), ran.err.matches("cannot read cut").count()), ("", 2), "{ran:?}");
}
