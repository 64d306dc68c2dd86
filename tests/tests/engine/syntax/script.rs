//! Long texts, which are parsed piece by piece.

use quorate_syntax::{Script, parse};

/// Bytes of text after which a piece ends.
const PIECE_BYTES: usize = 4 << 10;

#[test]
fn pieces_have_the_statements_and_errors_of_the_whole_text() {
    let routine = "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 'é;'; SELECT CASE WHEN true THEN 1 END; END;";
    let sql = format!("{routine} /* ; */ ; SELECT $$;$$;").repeat(99) + &";".repeat(3 * PIECE_BYTES) + "COMMIT";
    let mut script = Script::new(&sql).unwrap();
    for expected in parse(&sql).unwrap() {
        script.parse_more(&sql).unwrap();
        assert!(script.parsed_statements().len() < 99);
        let statement = script.pop_parsed().unwrap();
        assert_eq!((statement.start, statement.end), (expected.start, expected.end));
    }
    assert_eq!(script.remaining(), 0);
    for wrong in ["; SELECT 1 +", "; SELECT )", "; SELECT 'open"].map(|tail| format!("{sql}{tail}")) {
        assert_eq!(format!("{:?}", Script::new(&wrong).unwrap_err()), format!("{:?}", parse(&wrong).unwrap_err()));
    }
}
