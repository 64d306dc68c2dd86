//! The crate `quorate-syntax`.

mod as_of;
mod bulk_rows;
mod definitions;
mod expression_texts;
mod fingerprint;
mod grammar;
mod script;
mod statements;
mod tokens;
