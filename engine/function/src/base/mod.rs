//! Functions and operators of the types in [`quorate_types::named::base`]. An operator is a function under another name.

pub(crate) mod bit;
pub(crate) mod inet;
pub(crate) mod lsn;
pub(crate) mod macaddr;
pub(crate) mod money;
pub(crate) mod range;
pub(crate) mod timetz;

use crate::{Builtin, Signature, signatures};

/// Symbols, each with the name of a function that it calls. The other signatures of that function's row serve it too.
static OPERATORS: &[&[(&str, &str)]] = &[
    inet::OPERATORS,
    bit::OPERATORS,
    timetz::OPERATORS,
    range::OPERATORS,
    money::OPERATORS,
    macaddr::OPERATORS,
    lsn::OPERATORS,
    crate::search::OPERATORS,
    crate::extension::trigram::OPERATORS,
    crate::extension::hstore::OPERATORS,
    crate::extension::ltree::OPERATORS,
    crate::extension::vector::OPERATORS,
];

/// The signatures of the functions behind an operator.
pub fn operator_signatures(symbol: &str) -> impl Iterator<Item = &'static Signature> {
    let rows = OPERATORS.iter().copied().flatten().filter(move |(known, _)| *known == symbol);
    let names = rows.flat_map(|(_, name)| {
        let row = signatures(name).and_then(<[_]>::first).map(|signature| signature.function);
        std::iter::once(*name).chain(row.into_iter().flat_map(Builtin::names).filter(move |other| other != name))
    });
    names.filter_map(signatures).flatten()
}
