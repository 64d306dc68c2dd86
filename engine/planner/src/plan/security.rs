//! Row security in a plan: the checks of written rows, and the policies that the plan was made with.

use super::changes::rules::ViewCondition;
use crate::catalog::{ActingRole, CatalogView, TableId};
use quorate_types::error::{Error, SqlState};

/// A condition of the policies that a row must meet, or the statement fails.
#[derive(Clone, Debug)]
pub struct PolicyCheck {
    pub event: PolicyEvent,
    /// The name of a restrictive policy; `None` for the permissive ones together.
    pub policy: Option<String>,
    pub condition: ViewCondition,
}

/// The rows that a [`PolicyCheck`] is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyEvent {
    /// Rows that are inserted.
    Insert,
    /// The new versions of updated rows.
    Update,
    /// The existing row of ON CONFLICT DO UPDATE.
    Conflict,
    /// The old versions of the rows that MERGE updates.
    MergeUpdate,
    /// The rows that MERGE deletes.
    MergeDelete,
}

impl PolicyEvent {
    /// Whether WITH CHECK decides, rather than USING.
    pub fn is_about_new_row(self) -> bool {
        matches!(self, PolicyEvent::Insert | PolicyEvent::Update)
    }
}

/// A table with row security that a plan reads or writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecuredTable {
    pub table: TableId,
    /// The view whose owner reads the table; `None`: the current role does.
    pub reader: Option<TableId>,
    /// The ids of the policies that apply to the reader; `None` if it bypasses row security.
    pub policies: Option<Vec<u32>>,
}

impl SecuredTable {
    /// Whether the same policies apply to the reader when `actor` runs the plan.
    pub(super) fn policies_match_role(&self, catalog: &CatalogView, actor: &ActingRole) -> bool {
        let Some(table) = catalog.table(self.table) else { return false };
        let owner = self.reader.map(|view| catalog.owner_of_relation(view));
        match (catalog.policies_for(owner.as_ref().unwrap_or(actor), table), &self.policies) {
            (Some(now), Some(planned)) => now.iter().map(|policy| policy.id).eq(planned.iter().copied()),
            (now, planned) => now.is_none() && planned.is_none(),
        }
    }

    /// The error of a statement that policies affect while `row_security` is off.
    pub(super) fn row_security_off_error(&self, catalog: &CatalogView) -> Error {
        let name = catalog.table(self.table).map_or("", |table| &table.name);
        let message = format!("query would be affected by row-level security policy for table \"{name}\"");
        Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
    }
}
