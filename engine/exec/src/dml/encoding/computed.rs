//! The values that the predicates and expressions of indexes compute from a row.

use crate::Row;
use crate::eval::Env;
use crate::layout::TableLayout;
use quorate_planner::plan::{BoundIndex, Expr, WriteRules};
use quorate_types::error::{Error, Result};
use quorate_types::{Value, row};

impl TableLayout {
    /// Appends to a row the values of the predicates and expressions of the indexes. All keys are made of such rows.
    pub fn compute_index_values(&self, env: &mut Env, indexes: &[BoundIndex], row: &mut Row) -> Result<()> {
        self.append_computed(env, indexes, row, false)
    }

    /// Like [`TableLayout::compute_index_values`], for a row that is being written. Keys that may be new need EXECUTE.
    pub(crate) fn compute_new_index_values(&self, env: &mut Env, rules: &WriteRules, row: &mut Row) -> Result<()> {
        self.append_computed(env, &rules.indexes, row, rules.has_new_keys)
    }

    fn append_computed(&self, env: &mut Env, indexes: &[BoundIndex], row: &mut Row, is_new: bool) -> Result<()> {
        if self.computed == 0 {
            return Ok(());
        }
        // An entry is located by recomputing it, possibly in a session with other output settings.
        let style = std::mem::take(&mut env.types.style);
        let done = env
            .with_execute_check_if_new(is_new, || indexes.iter().try_for_each(|index| append_values(env, index, row)));
        env.types.style = style;
        done?;
        let is_whole = row.len() == self.table.columns.len() + self.computed;
        if is_whole { Ok(()) } else { Err(Error::internal("the expressions of an index are not bound")) }
    }
}

/// If the predicate excludes a row, its keys are NULL and are not evaluated, since the predicate may guard against
/// errors.
fn append_values(env: &Env, index: &BoundIndex, row: &mut Row) -> Result<()> {
    let is_unread = &mut |part: &Expr| matches!(part, Expr::Column { slot, .. } if row::is_unread(&row[*slot]));
    if row.iter().any(row::is_unread) && index.predicate.iter().chain(&index.keys).any(|expr| expr.any(is_unread)) {
        // The statement leaves this index as it is, so the old row and the new one only have to agree.
        row.extend(index.predicate.iter().chain(&index.keys).map(|_| Value::Null));
        return Ok(());
    }
    let has_entry = index.predicate.as_ref().map(|predicate| env.holds(predicate, row)).transpose()?;
    row.extend(has_entry.map(Value::Bool));
    for key in &index.keys {
        let value = if has_entry == Some(false) { Value::Null } else { env.eval(key, row)? };
        row.push(value);
    }
    Ok(())
}
