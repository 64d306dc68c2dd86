//! The lexer, and everything that works on tokens without a grammar.
//!
//! ```text
//!   lexer         finds the bounds of tokens        tokens, strings   decode them for sqlparser
//!   place         spans as byte offsets             token_cursor      the reader that our own parsers use
//!   depth         bounds the nesting of trees       weight            charges their memory in advance
//!   fingerprint   the key of the plan cache         shape             the key of statement statistics
//!   outline       tokens of stored SQL, for edits that keep the rest of the text
//!   long_names    cuts names to 63 bytes
//! ```

pub(crate) mod depth;
pub(crate) mod fingerprint;
pub(crate) mod lexer;
pub(crate) mod long_names;
pub(crate) mod memory_charge;
pub(crate) mod outline;
pub(crate) mod position;
pub(crate) mod shape;
pub(crate) mod strings;
pub(crate) mod token_cursor;
pub(crate) mod tokens;
