//! The formats text and CSV of COPY.

use proptest::prelude::*;
use quorate_exec::copy::{CopyDecoder, Layout, encode_line};
use quorate_types::error::Error;

fn decode(layout: Layout, pieces: &[&str]) -> Vec<Vec<Option<String>>> {
    let mut lines = Vec::new();
    let mut decoder = of_columns(layout, pieces.concat().lines().next().map_or(1, fields_in));
    for piece in pieces {
        decoder.feed(piece.as_bytes(), &mut lines).unwrap();
    }
    decoder.finish(&mut lines).unwrap();
    lines.into_iter().map(|line| line.fields.to_vec()).collect()
}

fn fields_in(line: &str) -> usize {
    1 + line.matches(['\t', ',']).count()
}

fn of_columns(layout: Layout, count: usize) -> CopyDecoder {
    let names: Vec<String> = (0..count).map(|at| char::from(b'a' + at as u8).to_string()).collect();
    CopyDecoder::new(layout, "t", &names)
}

proptest! {
    /// The result does not depend on how the input is chunked, and no input causes a panic.
    #[test]
    fn any_bytes_are_fields_or_an_error(data in data(), cut: prop::sample::Index, csv: bool) {
        let read = |pieces: &[&[u8]]| {
            let mut decoder = of_columns(if csv { Layout::csv() } else { Layout::text() }, 2);
            let mut rows = Vec::new();
            for piece in pieces {
                decoder.feed(piece, &mut rows)?;
            }
            decoder.finish(&mut rows)?;
            Ok::<_, Error>(rows)
        };
        let (head, tail) = data.split_at(cut.index(data.len() + 1));
        match (read(&[&data]), read(&[head, tail])) {
            (Ok(whole), Ok(pieces)) => prop_assert_eq!(whole, pieces),
            (whole, pieces) => prop_assert!(whole.is_err() && pieces.is_err()),
        }
    }
}

fn data() -> impl Strategy<Value = Vec<u8>> {
    let byte = prop_oneof![prop::sample::select(b"\t\n\r\\\"',.Nx1a".to_vec()), any::<u8>()];
    prop::collection::vec(byte, 0..40)
}

fn some(text: &str) -> Option<String> {
    Some(text.to_owned())
}

#[test]
fn text_lines_may_be_cut_anywhere() {
    let rows = decode(Layout::text(), &["1\ta\\", "tb\t\\N\n2\t", "\\x41\\101\\\\\t", "x"]);
    assert_eq!(rows, [vec![some("1"), some("a\tb"), None], vec![some("2"), some("AA\\"), some("x")]]);
    assert_eq!(decode(Layout::text(), &["1\n\\.\n2\n"]), [vec![some("1")]]);
}

#[test]
fn csv_quotes_hold_newlines_and_delimiters() {
    let mut layout = Layout::csv();
    layout.header = true;
    let rows = decode(layout, &["a,b\n1,\"x,\n\"", "\"y\"\n2,\n3,\"\"\n"]);
    assert_eq!(rows, [vec![some("1"), some("x,\n\"y")], vec![some("2"), None], vec![some("3"), some("")]]);
}

#[test]
fn what_is_written_is_read_back() {
    for layout in [Layout::text(), Layout::csv()] {
        let fields = vec![some("a\tb\n\\,\"c\""), None, some(""), some("\\N"), some("plain")];
        let mut out = Vec::new();
        encode_line(&layout, &fields, &[], &mut out).unwrap();
        let mut lines = Vec::new();
        of_columns(layout.clone(), 5).feed(&out, &mut lines).unwrap();
        assert_eq!(Vec::from_iter(lines.iter().map(|line| (line.number, line.fields.to_vec()))), [(1, fields)]);
    }
}

#[test]
fn bad_bytes_are_refused() {
    let mut decoder = of_columns(Layout::text(), 1);
    let error = decoder.feed(b"\xff\n", &mut Vec::new()).unwrap_err();
    assert_eq!(error.message(), "invalid byte sequence for encoding \"UTF8\": 0xff");
    // Two halves of a character, in two fields.
    assert!(of_columns(Layout::csv(), 2).feed(b"\xc3,\xa9\n", &mut Vec::new()).is_err());
    let mut decoder = of_columns(Layout::csv(), 1);
    decoder.feed(b"\"a\n", &mut Vec::new()).unwrap();
    assert_eq!(decoder.finish(&mut Vec::new()).unwrap_err().message(), "unterminated CSV quoted field");
}

#[test]
fn lines_end_in_one_way() {
    let read = |data: &str, csv: bool| {
        let mut lines = Vec::new();
        let mut decoder = of_columns(if csv { Layout::csv() } else { Layout::text() }, 1);
        let fed = data.as_bytes().iter().try_for_each(|byte| decoder.feed(&[*byte], &mut lines));
        match fed.and_then(|()| decoder.finish(&mut lines)) {
            Ok(()) => lines
                .iter()
                .map(|line| line.fields.to_vec().remove(0).unwrap_or_default())
                .collect::<Vec<_>>()
                .join("|"),
            Err(error) => format!("{}; {}", error.message(), error.context().unwrap_or_default()),
        }
    };
    assert_eq!(read("a\r\nb\r\n", true), "a|b");
    assert_eq!(read("a\rb\r", false), "a|b");
    assert_eq!(read("a\\\nb\nc", false), "a\nb|c");
    assert_eq!(read("\"a\r\nb\"\nc\n", true), "a\r\nb|c");
    assert_eq!(read("a\r\nb\n", true), "unquoted newline found in data; COPY t, line 2");
    assert_eq!(read("a\nb\r\n", false), "literal carriage return found in data; COPY t, line 2");
    assert_eq!(read("a\nb,c\n", true), "extra data after last expected column; COPY t, line 2: \"b,c\"");
    assert_eq!(read("\"\\.\n\\.\n\"\n\\.\nx\n", true), "\\.\n\\.\n");
}

#[test]
fn options_change_what_null_is() {
    let layout = Layout { force_null: vec!["a".into()], force_not_null: vec!["b".into()], ..Layout::csv() };
    assert_eq!(decode(layout, &["\"\",\n"]), [vec![None, some("")]]);
    let layout = Layout { quote: b'\'', escape: b'\\', ..Layout::csv() };
    assert_eq!(decode(layout, &["'it\\'s','one'\n'x\\'','two'\n"])[1], [some("x'"), some("two")]);
    let layout = Layout { header: true, header_must_match: true, ..Layout::csv() };
    let error = of_columns(layout, 2).feed(b"b,a\n", &mut Vec::new()).unwrap_err();
    assert_eq!(error.message(), "column name mismatch in header line field 1: got \"b\", expected \"a\"");
}
