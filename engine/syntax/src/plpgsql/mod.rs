//! The bodies of routines, read into flat code. A body in SQL is the special case without control flow.
//!
//! ```text
//!   WHILE n > 1 LOOP           0  JumpUnless (n > 1) to 3
//!       n := n / 2;            1  Assign n, (n / 2)
//!   END LOOP;                  2  Jump to 0
//! ```
//! `code` has the result and `reader` the tokens. `block` reads blocks and declarations, `control` conditions and loops, `query`
//! the statements that run SQL, `report` RAISE and its like, and `sql_body` a body in SQL.
//!
//! Invariant: embedded SQL stays text. It is bound when it first runs, so it may name tables that earlier statements make.

mod block;
mod code;
mod control;
mod query;
mod reader;
mod report;
mod sql_body;

pub use block::parse;
pub use code::{
    AssignmentTarget, DiagnosticItem, EmbeddedSql, EmbeddedSqlId, EmbeddedSqlKind, ExceptionHandler, Instruction,
    LoopIteration, Op, Raise, RaiseLevel, RoutineCode, RoutineSignature, RowSource, RowUsage, TRIGGER_VARIABLES,
    Variable, VariableConflict, VariableScope, VariableType,
};
pub use report::sqlstate_of_condition;
pub use sql_body::parse_sql;
