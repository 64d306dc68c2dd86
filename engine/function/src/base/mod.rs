//! Functions and operators of the types in [`quorate_types::named::base`]. An operator is a function under another name.

pub(crate) mod bit;
pub(crate) mod inet;
pub(crate) mod timetz;

use crate::{Signature, signatures};

/// Symbols, each with the name of a function that it calls.
static OPERATORS: &[&[(&str, &str)]] = &[
    inet::OPERATORS,
    bit::OPERATORS,
    timetz::OPERATORS,
    crate::search::OPERATORS,
    crate::extension::trigram::OPERATORS,
];

/// The signatures of the functions behind an operator.
pub fn operator_signatures(symbol: &str) -> impl Iterator<Item = &'static Signature> {
    let rows = OPERATORS.iter().copied().flatten().filter(move |(known, _)| *known == symbol);
    rows.filter_map(|(_, name)| signatures(name)).flatten()
}
