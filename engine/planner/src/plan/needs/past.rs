//! The rights for a plan that was made with an older catalog: that of AS OF, or of a transaction that is still open.
//!
//! | since then | the statement needs |
//! |---|---|
//! | anything | the current rights; for a dropped object, its last ones |
//! | a column was dropped, a view was redefined | also the rights of that time |
//! | a view became `security_invoker` or `security_barrier`, or was replaced under an open transaction | also the reader's own rights below it |
//! | the reader's policies, or their functions and views, have changed | a later state |

use super::{RequiredPrivilege, RequiredPrivileges, effective_role};
use crate::catalog::routine::Routine;
use crate::catalog::stored::UsedObject;
use crate::catalog::{ActingRole, CatalogView, StoredSql, Table, TableId, View};
use crate::parser::TokenOutline;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;

/// The catalog whose rights count, the one that a plan was made with, and the role that runs it.
struct HistoricalRightsCheck<'c> {
    now: &'c CatalogView,
    then: &'c CatalogView,
    actor: &'c ActingRole,
}

impl RequiredPrivileges {
    /// Like [`RequiredPrivileges::check`], for a plan that was made with `then`. The catalog `now` has the dropped objects of `then`
    /// with their last rights. `is_as_of`: the statement has asked for the past.
    ///
    /// # Errors
    /// 42501, or 40001 if a new transaction would be planned with a view that the role may read.
    pub fn check_for_older_catalog(
        &self,
        now: &CatalogView,
        then: &CatalogView,
        actor: &ActingRole,
        is_as_of: bool,
    ) -> Result<()> {
        self.check_secured_tables(then, actor)?;
        self.check_rights(now, actor)?;
        if std::ptr::eq(now, then) {
            return Ok(());
        }
        let versions = HistoricalRightsCheck { now, then, actor };
        for (view, need) in self.iter_with_view() {
            let RequiredPrivilege::Rows { relation, columns, .. } = need else { continue };
            let Some((old, new)) = versions.table_in_both_versions(*relation) else { continue };
            versions.check_policies((old, view), (new, view))?;
            let is_redefined = old.non_materialized_view() != new.non_materialized_view();
            if is_redefined || columns.iter().any(|(_, column)| new.column(*column).is_none()) {
                versions.check_in_old_catalog(old, view, need)?;
            }
            if is_redefined {
                let mut below = self.in_views.iter().filter(|(view, _)| *view == Some(old.id));
                below.try_for_each(|(_, need)| versions.check_redefined_view((old, new), need, is_as_of))?;
            }
        }
        Ok(())
    }
}

impl HistoricalRightsCheck<'_> {
    fn table_in_both_versions(&self, id: u32) -> Option<(&Table, &Table)> {
        Some((self.then.table(TableId(id))?, self.now.table(TableId(id))?))
    }

    /// Checks a need that arises from `table`, against the roles and rights of that time.
    fn check_in_old_catalog(&self, table: &Table, view: Option<TableId>, need: &RequiredPrivilege) -> Result<()> {
        let database = self.then.schema(table.schema).map(|schema| schema.database).unwrap_or_default();
        let actor = ActingRole::new(self.then, database, self.actor.role);
        let actor = if self.actor.superuser { self.actor } else { &actor };
        need.check_for(self.then, &effective_role(self.then, view, actor))
    }

    /// Checks a need of the old query of a view that has been redefined.
    fn check_redefined_view(
        &self,
        (old, new): (&Table, &Table),
        need: &RequiredPrivilege,
        is_as_of: bool,
    ) -> Result<()> {
        // The current owner has not agreed to that query.
        self.check_in_old_catalog(old, Some(old.id), need)?;
        let (Some(before), Some(after)) = (old.non_materialized_view(), new.non_materialized_view()) else {
            return Ok(());
        };
        let has_gained = |option| after.is_on(option) && !before.is_on(option);
        if has_gained(View::SECURITY_INVOKER) {
            return self.check_as_current_role(old.id, need);
        }
        let is_narrowed = has_gained(View::SECURITY_BARRIER) || !is_as_of && before.query != after.query;
        if !is_narrowed || self.check_as_current_role(old.id, need).is_ok() {
            return Ok(());
        }
        let state = if is_as_of { SqlState::INSUFFICIENT_PRIVILEGE } else { SqlState::SERIALIZATION_FAILURE };
        Err(outdated_plan_error(state, format!("view \"{}\"", new.name)))
    }

    /// Fails unless the role could do by itself what the plan does as the owner of `view`.
    fn check_as_current_role(&self, view: TableId, need: &RequiredPrivilege) -> Result<()> {
        need.check_for(self.now, self.actor)?;
        let RequiredPrivilege::Rows { relation, .. } = need else { return Ok(()) };
        self.table_in_both_versions(*relation)
            .map_or(Ok(()), |(old, new)| self.check_policies((old, Some(view)), (new, None)))
    }

    /// Fails if the plan has other policies than those that apply to the reader now. Each table comes with the view
    /// whose owner reads it.
    fn check_policies(&self, old: (&Table, Option<TableId>), new: (&Table, Option<TableId>)) -> Result<()> {
        let Some(policies) = self.now.policies_for(&effective_role(self.now, new.1, self.actor), new.0) else {
            return Ok(());
        };
        let used = policies.iter().flat_map(|policy| policy.condition_texts()).flat_map(referenced_ids);
        let planned = self.then.policies_for(&effective_role(self.then, old.1, self.actor), old.0);
        if planned.as_ref() == Some(&policies) && !self.has_changed(used.collect()) {
            return Ok(());
        }
        Err(outdated_plan_error(
            SqlState::INSUFFICIENT_PRIVILEGE,
            format!("row-level security of table \"{}\"", new.0.name),
        ))
    }

    /// Whether a routine or view with one of these ids has changed, or one that it uses.
    fn has_changed(&self, mut waiting: Vec<u32>) -> bool {
        let mut seen = BTreeSet::new();
        while let Some(id) = waiting.pop() {
            if !seen.insert(id) {
                continue;
            }
            if let Some(old) = query_of(self.then, id) {
                if query_of(self.now, id) != Some(old) {
                    return true;
                }
                waiting.extend(referenced_ids(old));
            } else if let Some(old) = self.then.routine(id) {
                if !self
                    .now
                    .routine(id)
                    .is_some_and(|new| old.has_same_behavior(new) && old.parameters == new.parameters)
                {
                    return true;
                }
                let defaults = old.parameters.iter().filter_map(|parameter| parameter.default.as_ref());
                waiting.extend(old.statements.iter().chain(defaults).flat_map(referenced_ids));
                if old.statements.is_empty() {
                    waiting.extend(self.objects_named_in_body(old));
                }
            }
        }
        false
    }

    /// A body in a string uses all routines and views of its database that it has the name of.
    fn objects_named_in_body(&self, routine: &Routine) -> Vec<u32> {
        let Some(database) = self.then.schema(routine.schema).map(|it| it.database) else { return Vec::new() };
        let outline = TokenOutline::of(&routine.body);
        let places = 0..outline.pieces.len();
        let words: BTreeSet<String> = places.clone().filter_map(|at| outline.name(at)).collect();
        let calls: BTreeSet<String> =
            places.filter(|at| outline.is_word_at(at + 1, "(")).filter_map(|at| outline.name(at)).collect();
        let routines = self.then.all::<Routine>().filter(|it| calls.contains(&it.name)).map(|it| (it.schema, it.id));
        let views = self.then.tables().filter(|it| it.view.is_some() && words.contains(&it.name));
        let named = routines.chain(views.map(|it| (it.schema, it.id.0)));
        named.filter(|(schema, _)| self.then.is_schema_in_database(*schema, database)).map(|(_, id)| id).collect()
    }
}

fn query_of(catalog: &CatalogView, view: u32) -> Option<&StoredSql> {
    Some(&catalog.table(TableId(view))?.non_materialized_view()?.query)
}

fn referenced_ids(text: &StoredSql) -> impl Iterator<Item = u32> {
    text.uses().into_iter().map(UsedObject::id)
}

fn outdated_plan_error(state: SqlState, subject: String) -> Error {
    Error::new(state, format!("{subject} has changed since the state that is read"))
        .with_hint("Read a later state, in a new transaction.")
}
