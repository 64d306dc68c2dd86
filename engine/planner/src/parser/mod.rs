//! From text to statements.
//!
//! ```text
//!  text ─► lexer ─┬► tokens ─► cut at semicolons ─► front: session statements, COPY, EXPLAIN, most DDL
//!                 │                               ├► sqlparser, with our dialect: queries, DML, expressions, types
//!                 │                               └► grammar, after a syntax error: is it valid in PostgreSQL?
//!                 ├► rows: the many rows of a bulk INSERT, put into sqlparser's tree
//!                 └► fingerprint: the token stream with literals lifted out, key of the plan cache
//! ```
//! `plpgsql` reads the bodies of routines, and leaves the SQL in them to this parser.
//!
//! sqlparser's errors are strings; the place of a syntax error and the word that is to blame come from the tokens.
//!
//! Invariant: nesting is bounded, and so are chains of operators; every walk of a tree has enough stack.
//! Invariant: a statement that is read here is carried out or refused; no clause is dropped on the way.

mod access;
mod as_of;
mod constraint;
mod copy;
mod cursor;
mod cursor_statement;
mod definition;
mod depth;
mod dialect;
mod elements;
mod error;
mod extension;
mod extent;
mod fingerprint;
mod front;
mod grammar;
mod history;
mod lexer;
mod listings;
pub mod maintenance;
mod merge;
mod notify;
mod outline;
mod partition;
mod place;
pub mod plpgsql;
mod policy;
mod routine;
mod rows;
mod sequence;
mod settings;
mod shape;
mod spellings;
mod statement;
mod strings;
mod table;
mod targets;
mod tokens;
mod transaction;
mod trigger;
mod user_type;
mod vacuum;
mod view;
mod weight;
mod words;

pub use access::{Access, Grant, Granted, GrantedOn, RoleOption, RoleSpec, SettingChange};
pub use constraint::conflict_key;
pub use definition::{Change, Commented, Definition, TableAction};
pub use depth::most_room;
pub use elements::Like;
pub use extension::ExtensionStatement;
pub use extent::ExpressionTexts;
pub use fingerprint::{Fingerprint, Literal, LiteralKind, fingerprint};
pub use front::room_of;
pub use front::{no_parameter, parse, parse_expr};
pub use outline::{Outline, PieceKind};
pub use partition::{BoundSpec, CreatePartitioned, PartitionStatement, PartitionStrategy};
pub use place::{Places, bytes_of};
pub use policy::{PolicyAction, PolicyClauses, PolicyCommand, PolicyStatement};
pub use routine::{CreateRoutine, ParameterClause, ParameterMode, RoutineName, RoutineStatement, Trait, TypeClause};
pub use sequence::SequenceClauses;
pub use shape::shape;
pub use spellings::{MAX_ROWS_FROM, ROWS_FROM, TARGET, WEAK};
pub use statement::{
    AsOf, Copy, CopyFormat, CopySource, Direction, Discard, ExplainOptions, IsolationLevel, Statement, StatementKind,
    TableLock, TransactionModes,
};
pub use table::DeleteSets;
pub use targets::parse_steps;
pub use trigger::{CreateTrigger, TriggerEvents, TriggerTiming};
pub use user_type::{Attribute, AttributeAction, DomainClause, TypeAction, TypeStatement};
pub use view::{CreateView, Options, Refresh};
