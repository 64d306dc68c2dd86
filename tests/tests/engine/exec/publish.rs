//! The options of the plugin `pgoutput`.

use quorate_exec::publish::StreamOptions;
use quorate_types::error::SqlState;

#[test]
fn names_are_identifiers() {
    let parse = |list: &str| {
        let given = [("proto_version", "1"), ("publication_names", list)];
        StreamOptions::parse(&given.map(|(name, value)| (name.to_owned(), Some(value.to_owned()))))
    };
    let options = format!("{:?}", parse(r#" One , "T""w,o",x"#).unwrap());
    assert!(options.contains(&format!("{:?}", ["one", "T\"w,o", "x"])), "{options}");
    for list in ["a,", ",a", "a b", "\"a", "\"a\"b", "\"\""] {
        assert!(parse(list).unwrap_err().is(SqlState::INVALID_NAME), "{list}");
    }
}
