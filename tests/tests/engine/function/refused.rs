//! The signatures of the functions that Quorate lacks.

use quorate_function::{Param, unsupported_signatures};
use quorate_types::Type;

#[test]
fn every_type_is_known() {
    let names = include_str!("../../../../engine/function/src/postgres/signatures.txt")
        .lines()
        .filter_map(|line| Some(line.split_once('(')?.0));
    let signatures = Vec::from_iter(names.flat_map(unsupported_signatures));
    assert!(signatures.iter().any(|signature| signature.name == "pg_read_file"));
    for signature in signatures {
        let columns = signature.columns.iter().map(|(_, ty)| ty);
        let mut all = signature.params.iter().chain(columns).chain([&signature.result]);
        assert!(all.all(|param| *param != Param::Fixed(Type::Unknown)), "{}", signature.text);
    }
}
