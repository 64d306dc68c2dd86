//! The shell: takes statements and meta-commands, runs them, shows what comes back.
//!
//! ```text
//!   interactive: editor ─► complete buffer ─┐                        ┌─► meta      \d \x \timing ...
//!   files, pipes, -e:      Script ──────────┴─► Shell::run_item ────────┤
//!                                                                    └─► statement ─► client ─► Printer ─► output
//! ```
//!
//! | files | job |
//! |---|---|
//! | `source`, `script`, `split`, `lex`, `variables` | bytes to lines, lines to statements |
//! | `foreign`, `csv` | files of other kinds; CSV that COPY would misread |
//! | `interactive`, `editor`, `prompt`, `highlight`, `complete`, `schema`, `history` | the prompt |
//! | `shell`, `run`, `copy`, `safety`, `keyboard`, `waiting` | the state of the shell, and a statement while it runs |
//! | `printer`, `output`, `programs` | where results go; pager, editor and `\!` |
//! | `meta`, `demo`, `qualify` | meta-commands, and the names in their queries |
//!
//! Invariant: a script stops at its first error, unless asked to go on, and never prompts for a confirmation.
//! Invariant: the terminal is in its normal state while a statement runs, so that ^C reaches it.

mod complete;
mod copy;
mod csv;
mod data;
mod demo;
mod editor;
mod footer;
mod foreign;
mod highlight;
mod hints;
mod history;
mod interactive;
mod keyboard;
mod lex;
mod meta;
mod output;
mod printer;
mod programs;
mod prompt;
mod qualify;
mod run;
mod safety;
mod schema;
mod script;
mod settings;
mod shell;
mod source;
mod split;
mod variables;
mod waiting;

pub(crate) use data::DataTarget;
pub use demo::{DemoControl, DemoReply};
pub use editor::history_file;
pub use foreign::detect_binary_file;
pub use interactive::interact;
pub use lex::literal;
pub(crate) use lex::{Token, TokenKind, tokenize, top_level_tokens};
pub use qualify::qualify_with_pg_catalog;
pub use run::StopReason;
pub use script::Script;
pub use shell::{Shell, ShellOptions};
pub use source::ENCODINGS_HINT;
pub(crate) use split::{dumped_statements, up_to_first_string};
