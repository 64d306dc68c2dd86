//! The meaning of one change of the catalog for a reader that keeps copies of tables under their names.
//!
//! Invariant: when a step gives a table a name, no other table has it.

use super::timeline::QualifiedTable;
use quorate_planner::catalog::Table;
use quorate_types::Type;
use std::collections::BTreeMap;

/// A table before and after a commit; `None` where it is not shown.
pub(super) type TableTransition = (Option<QualifiedTable>, Option<QualifiedTable>);

/// Drops first, then changes, then new tables. Of tables that exchange their names, one is dropped and recreated.
pub(super) fn order_transitions(steps: impl Iterator<Item = TableTransition>) -> Vec<TableTransition> {
    let name = |placed: &QualifiedTable| (placed.schema.clone(), placed.table.name.clone());
    let (mut ordered, mut created, mut names, mut waiting) = (Vec::new(), Vec::new(), Vec::new(), BTreeMap::new());
    for step in steps {
        match step {
            (None, None) => {}
            (Some(_), None) => ordered.push(step),
            (None, Some(_)) => created.push(step),
            (Some(before), Some(after)) => {
                names.push(name(&before));
                waiting.insert(name(&before), (before, after));
            }
        }
    }
    for first in names {
        // Each table waits for the one whose name it takes.
        let (mut chain, mut next) = (Vec::new(), first.clone());
        while let Some((before, after)) = waiting.remove(&next) {
            next = name(&after);
            chain.push((Some(before), Some(after)));
        }
        if chain.len() > 1 && next == first {
            let (before, after) = chain.remove(0);
            ordered.push((before, None));
            created.push((None, after));
        }
        ordered.extend(chain.into_iter().rev());
    }
    ordered.extend(created);
    ordered
}

/// Whether the rows of a table have been replaced or now read differently, although no row was written.
pub(super) fn is_rewritten(before: &Table, after: &Table) -> bool {
    let mut types = after.columns.iter().filter_map(|column| Some((&column.ty, &before.column(column.id)?.ty)));
    before.primary.id != after.primary.id || types.any(|(new, old)| new != old && !decodes_identically(new, old))
}

/// Whether stored values have the same labels and the same fields under both types.
fn decodes_identically(new: &Type, old: &Type) -> bool {
    match (new.base(), old.base(), new.labels().zip(old.labels())) {
        (Type::Array(new), Type::Array(old), _) => decodes_identically(new, old),
        (Type::Row(new), Type::Row(old), _) => {
            new.fields.len() == old.fields.len()
                && new
                    .fields
                    .iter()
                    .zip(&old.fields)
                    .all(|(new, old)| new.0 == old.0 && decodes_identically(&new.1, &old.1))
        }
        (.., Some((new, old))) => old
            .all()
            .iter()
            .all(|label| new.position(&label.value()).is_some_and(|at| new.all()[at].text == label.text)),
        _ => true,
    }
}
