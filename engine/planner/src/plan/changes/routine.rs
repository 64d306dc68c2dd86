//! Calls of routines, the triggers that a statement fires, and changes of both in the catalog.

use crate::catalog::routine::{Language, Routine, TRIGGER_OID};
use crate::catalog::table::trigger::{Events, Timing, Trigger};
use crate::catalog::{Table, TableId};
use crate::parser::plpgsql::{self, RoutineCode, RoutineSignature, TRIGGER_VARIABLES};
use crate::plan::{Expr, Volatility};
use quorate_types::Type;
use quorate_types::error::Result;
use std::sync::Arc;

/// A routine with the types that it has in one call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoutineCall {
    pub routine: Arc<Routine>,
    /// The types of all its parameters.
    pub parameters: Vec<Type>,
    /// The type of its result or of each of its rows; of a trigger function, the row of the table.
    pub result: Type,
    /// The names of the transition tables that it sees.
    pub tables: Vec<String>,
    /// Whether it is declared immutable although its body names a table.
    pub names_table: bool,
    /// Whether an aggregate makes the call. The right to make it is then that of the aggregate's owner.
    pub of_aggregate: bool,
}

impl RoutineCall {
    /// Parses the body. The catalog tells which long names are cut.
    pub fn code(&self, catalog: &crate::catalog::CatalogView) -> Result<RoutineCode> {
        let routine = &*self.routine;
        let is_sql = routine.language == Language::Sql;
        let parameters = routine.parameters.iter().filter(|parameter| !is_sql || parameter.mode.is_input());
        let mut given: Vec<&str> = parameters.map(|parameter| parameter.name.as_str()).collect();
        let positional = given.len();
        if routine.result == TRIGGER_OID {
            given.extend(TRIGGER_VARIABLES);
        }
        let heading = RoutineSignature {
            name: &routine.name,
            given,
            positional,
            is_procedure: routine.is_procedure,
            has_outputs: routine.outputs().next().is_some(),
            returns_set: routine.returns_set,
            returns_void: routine.result == Type::Void.oid(),
        };
        let body = catalog.text_with_truncated_names(routine, &routine.body);
        if !is_sql {
            return plpgsql::parse(&body, &heading);
        }
        let mut code = plpgsql::parse_sql(&body, routine.is_standard, &heading)?;
        code.sql
            .iter_mut()
            .zip(&routine.statements)
            .for_each(|(sql, kept)| kept.original_text().clone_into(&mut sql.text));
        Ok(code)
    }

    /// The types of the variables that the call fills.
    pub fn given_types(&self) -> Vec<Type> {
        if self.routine.result == TRIGGER_OID {
            use Type::{Int4, Name, Oid, Text};
            let (row, list) = (self.result.clone(), Type::array_of(Text));
            return vec![row.clone(), row, Name, Text, Text, Text, Oid, Name, Name, Name, Int4, list];
        }
        let all = self.routine.parameters.iter().zip(&self.parameters);
        let given = all.filter(|(parameter, _)| self.routine.language != Language::Sql || parameter.mode.is_input());
        given.map(|(_, ty)| ty.clone()).collect()
    }

    /// Whether two calls with equal arguments must both be made. A stable function counts, so that no step of a plan that
    /// cannot wait evaluates it.
    pub fn is_volatile(&self) -> bool {
        self.routine.volatility != Volatility::Immutable || self.names_table
    }
}

impl Expr {
    /// Whether it must be evaluated even if its value is not read. Unlike [`Expr::is_volatile`], this leaves out stable routines.
    pub fn has_effects(&self) -> bool {
        self.is_volatile() && self.volatility() == Volatility::Volatile
    }

    /// Whether any part, or a domain that it checks, calls a routine, which may have to wait. Subqueries are not entered.
    pub fn calls_routine(&self) -> bool {
        self.any(&mut |part| match part {
            Expr::Checked { rules, .. } => rules.iter().any(crate::plan::DomainValueRule::calls_routine),
            part => matches!(part, Expr::Routine { .. }),
        })
    }
}

/// The way from one state of a user's aggregate to the next. The optimizer does not look inside.
#[derive(Debug, PartialEq)]
pub struct AggregateTransition {
    /// The name of the aggregate.
    pub name: String,
    /// The state before any row.
    pub initial: Expr,
    /// The next state, over a row of the state and the arguments.
    pub next: Expr,
    /// A row with a NULL argument is left out, and a state that is NULL stays so.
    pub is_strict: bool,
    /// The first argument of the first row becomes the state.
    pub takes_first: bool,
}

/// The triggers of one table that a statement may fire.
#[derive(Debug, quorate_derive::SendSync)]
pub struct TableTriggers {
    pub table: Arc<Table>,
    /// The kinds of changes that the statement names.
    pub events: Events,
    /// By name, which is the order in which they fire.
    pub list: Vec<BoundTrigger>,
}

#[derive(Debug)]
pub struct BoundTrigger {
    /// Its events are those for which this statement fires it.
    pub trigger: Trigger,
    pub call: Arc<RoutineCall>,
    /// WHEN, over the visible columns of the old row followed by those of the new one.
    pub condition: Option<Expr>,
}

impl TableTriggers {
    /// Whether code runs before each row is written, or in place of that.
    pub fn has_before_row_triggers(&self) -> bool {
        self.list.iter().any(|bound| bound.trigger.for_each_row && bound.trigger.timing != Timing::After)
    }
}

/// A change of routines or triggers.
#[derive(Clone, Debug)]
pub enum RoutineChange {
    /// CREATE or ALTER of a routine.
    Put {
        routine: Box<Routine>,
        /// Settings that it gets, each with its values; `None` is the session's.
        settings: Vec<(String, Option<Vec<String>>)>,
        /// A call by which its body is checked.
        check: Option<RoutineCall>,
    },
    /// All the triggers that a table has from now on.
    Triggers {
        table: TableId,
        triggers: Vec<Trigger>,
        /// The one that OR REPLACE defines anew, and so enables in all partitions.
        replaced: Option<u32>,
    },
}
