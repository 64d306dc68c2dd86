//! Tokens.

pub(super) mod depth;
pub(crate) mod fingerprint;
pub(super) mod lexer;
pub(super) mod outline;
pub(super) mod place;
pub(super) mod shape;
mod strings;
pub(super) mod token_cursor;
pub(super) mod tokens;
pub(super) mod weight;
