//! Input and output of values.
//!
//! ```text
//!   as text    parse.rs   format.rs   float.rs   bytea.rs   uuid.rs   encoding.rs (of clients and files)
//!   in binary  binary.rs   binary_text.rs
//! ```

pub mod binary;
pub(super) mod binary_text;
pub mod bytea;
pub(super) mod encoding;
pub(super) mod float;
pub(super) mod format;
pub(super) mod parse;
pub(super) mod uuid;

pub use parse::{reject_nul_chars, reject_nul_in_value};
