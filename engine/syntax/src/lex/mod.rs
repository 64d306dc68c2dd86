//! Tokens.

pub(crate) mod depth;
pub(crate) mod fingerprint;
pub(crate) mod lexer;
pub(crate) mod outline;
pub(crate) mod place;
pub(crate) mod shape;
mod strings;
pub(crate) mod token_cursor;
pub(crate) mod tokens;
pub(crate) mod weight;
