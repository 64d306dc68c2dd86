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

pub use adapter::conflict::conflict_key;
pub use adapter::dialect::prefix_operator_name;
pub use adapter::elements::LikeClause;
pub use adapter::extent::ExpressionTexts;
pub use adapter::marks::{ClauseMark, SampledTable};
pub use adapter::rows::{BulkRows, RowConstant};
pub use adapter::spellings::{MAX_ROWS_FROM, ROWS_FROM, TARGET, WEAK};
pub use adapter::table::{DeleteSets, KeyOptions};
pub use adapter::targets::parse_steps;
pub use front::room_of;
pub use front::script::Script;
pub use front::{no_parameter, parse, parse_expr};
pub use lex::depth::max_room;
pub use lex::fingerprint::{Fingerprint, Literal, LiteralKind, fingerprint};
pub use lex::lexer::{Lexeme, Lexer, RareToken, Token as LexemeKind};
pub use lex::long_names::cut_long_names;
pub use lex::outline::{Outline, PieceKind};
pub use lex::place::{SourceText, bytes_of};
pub use lex::shape::shape;
pub use statement::access::{
    AccessStatement, GrantClauses, GrantedItems, GrantedOn, MembershipOptions, RoleOption, RoleSpec, SettingChange,
};
pub use statement::ddl::absent::{AbsentObject, DropAbsent};
pub use statement::ddl::aggregate::{AggregateOptions, CreateAggregate};
pub use statement::ddl::collation::CollationStatement;
pub use statement::ddl::definition::{CommentTarget, DdlStatement, ObjectChange, TableAction};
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
    IsolationLevel, Statement, StatementKind, TableLock, TransactionModes,
};
