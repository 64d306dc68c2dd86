//! Routines and triggers.
//!
//! ```text
//!   define     CREATE, ALTER and DROP of routines        trigger     the DDL of triggers, and those that fire
//!   choose     the overload that a call means            call        calls in expressions and FROM; CALL and DO
//!   variables  the SQL inside a body                     inline      a simple function as the expression that it returns
//!   body       the statements of a standard body         aggregate   calls of aggregates; their DDL is in define_aggregate
//!   inline_set a function that returns rows as its query  native      calls of functions written in Rust
//!   sorted_argument   an ORDER BY in the call of a function that is no aggregate
//! ```

mod aggregate;
mod body;
mod call;
mod choose;
mod define;
mod define_aggregate;
mod inline;
mod inline_set;
mod native;
pub(super) mod sorted_argument;
mod trigger;
mod variables;

pub(super) use aggregate::AggregateFinalizer;
pub(super) use body::resolve_on_home_path;
pub use body::{body_text, resolve_body};
pub use trigger::bind_triggers;
pub use variables::{VisibleVariables, bind_in_routine, domain_rules_of_type, variable_types};
