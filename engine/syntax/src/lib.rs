//! SQL text to statements.
//!
//! ```text
//!  text ─► lex ─┬► tokens ─► front: split at semicolons ─┬► statement/: our parsers, for session statements and most DDL
//!               │                                        ├► adapter/ and sqlparser: queries, DML, expressions, types
//!               │                                        └► grammar/, after a syntax error: is it valid in PostgreSQL?
//!               ├► adapter/rows: the many rows of a bulk INSERT, kept beside sqlparser's tree
//!               └► lex/fingerprint: the tokens with literals lifted out, the key of the plan cache
//! ```
//! `plpgsql` reads the bodies of routines, and leaves the SQL in them to this parser.
//!
//! sqlparser's errors are strings, so `error` takes the position of a syntax error from the tokens. `words` suggests
//! keywords.
//!
//! Invariant: nothing in here knows a catalog, and no other crate calls sqlparser's parser or tokenizer.
//! Invariant: nesting is bounded, and so are chains of operators; every walk of a tree has enough stack.
//! Invariant: a statement that is read here is carried out or refused; no clause is dropped on the way.

mod adapter;
mod error;
mod front;
mod grammar;
mod lex;
pub mod plpgsql;
mod statement;
mod words;

pub use adapter::conflict::unpack_conflict_key;
pub use adapter::dialect::prefix_operator_name;
pub use adapter::elements::LikeClause;
pub use adapter::extent::ExpressionTexts;
pub use adapter::marks::{ClausePlaceholder, SampledTable};
pub use adapter::rows::{BulkRows, RowConstant};
pub use adapter::table::{KeyStorageOptions, OnDeleteSetColumns};
pub use adapter::targets::parse_indirection;
pub use adapter::token_rewrites::{
    ASSIGNMENT_TARGET_MARKER, MAX_ROWS_FROM_FUNCTIONS, ROWS_FROM_MARKER, WEAK_LOCK_MARKER,
};
pub use front::script::Script;
pub use front::stack_allowance_for;
pub use front::{parse, parse_expr, unbound_parameter_error};
pub use lex::depth::max_stack_allowance;
pub use lex::fingerprint::{Fingerprint, Literal, LiteralKind, fingerprint};
pub use lex::lexer::{Lexeme, Lexer, RareToken, Token as LexemeKind};
pub use lex::long_names::truncate_long_names;
pub use lex::outline::{OutlineTokenKind, TokenOutline};
pub use lex::position::{SourceText, byte_range_of};
pub use lex::shape::statement_shape;
pub use statement::access::{
    AccessStatement, GrantClauses, GrantTarget, GrantedItems, MembershipOptions, RoleOption, RoleSpec, SettingChange,
};
pub use statement::ddl::aggregate::{AggregateOptions, CreateAggregate};
pub use statement::ddl::collation::CollationStatement;
pub use statement::ddl::definition::{CommentTarget, DdlStatement, ObjectChange, TableAction};
pub use statement::ddl::drop_unsupported::{DropUnsupportedKind, UnsupportedDropTarget};
pub use statement::ddl::extension::ExtensionStatement;
pub use statement::ddl::partition::{BoundSpec, CreatePartitioned, PartitionStatement, PartitionStrategy};
pub use statement::ddl::policy::{PolicyAction, PolicyClauses, PolicyCommand, PolicyStatement};
pub use statement::ddl::publication::{PublicationAction, PublicationStatement, PublishedObject, PublishedTable};
pub use statement::ddl::reindex::ReindexScope;
pub use statement::ddl::routine::{
    CreateRoutine, ParameterClause, ParameterMode, RoutineName, RoutineOption, RoutineStatement, TypeClause,
};
pub use statement::ddl::sequence::SequenceClauses;
pub use statement::ddl::statistics::{CreateStatistics, StatisticsStatement};
pub use statement::ddl::subscription;
pub use statement::ddl::trigger::{CreateTrigger, TriggerEvents, TriggerTiming};
pub use statement::ddl::user_type::{Attribute, AttributeAction, DomainClause, TypeAction, TypeStatement};
pub use statement::ddl::view::{CreateView, RefreshView, ViewOptions};
pub use statement::maintenance;
pub use statement::{
    AsOf, CopyFormat, CopySource, CopyStatement, DiscardTarget, ExplainFormat, ExplainOptions, FetchDirection,
    IsolationLevel, Statement, StatementKind, TableLockMode, TransactionModes,
};
