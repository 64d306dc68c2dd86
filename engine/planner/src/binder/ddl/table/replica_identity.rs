//! ALTER TABLE ... REPLICA IDENTITY.

use crate::binder::Binder;
use crate::binder::scope::ident;
use crate::catalog::{Index, ReplicaIdentity, Table};
use crate::plan::changes::ddl::AlterAction;
use quorate_types::error::{Result, SqlState};
use sqlparser::ast;

impl Binder<'_> {
    pub(in crate::binder::ddl) fn replica_identity(
        &self,
        table: &Table,
        written: &ast::ReplicaIdentity,
    ) -> Result<AlterAction> {
        let (identity, index) = match written {
            ast::ReplicaIdentity::Default => (ReplicaIdentity::Default, None),
            ast::ReplicaIdentity::Full => (ReplicaIdentity::Full, None),
            ast::ReplicaIdentity::Nothing => (ReplicaIdentity::Nothing, None),
            ast::ReplicaIdentity::Index(name) => (ReplicaIdentity::Index, Some(self.identity_index(table, name)?)),
        };
        Ok(AlterAction::SetReplicaIdentity { identity, index })
    }

    /// The name of an index that tells all rows of the table apart.
    fn identity_index(&self, table: &Table, name: &ast::Ident) -> Result<String> {
        let wanted = ident(name);
        let mut named = table.all_indexes().skip(usize::from(!table.has_primary_key()));
        let refusal = match named.find(|index| index.name == wanted) {
            Some(index) => unusable_identity_reason(table, index),
            None if self.context.catalog.relation_in(table.schema, &wanted).is_some() => Some((
                SqlState::WRONG_OBJECT_TYPE,
                format!("\"{wanted}\" is not an index for table \"{}\"", table.name),
            )),
            None => {
                let message = format!("index \"{wanted}\" for table \"{}\" does not exist", table.name);
                Some((SqlState::UNDEFINED_OBJECT, message))
            }
        };
        refusal.map_or(Ok(wanted), |(state, message)| self.fail(state, message, name.span))
    }
}

/// The error for an index that cannot be an identity.
fn unusable_identity_reason(table: &Table, index: &Index) -> Option<(SqlState, String)> {
    let name = &index.name;
    let kinds = [
        (!index.unique, "non-unique", SqlState::WRONG_OBJECT_TYPE),
        (index.deferral.is_deferrable(), "non-immediate", SqlState::FEATURE_NOT_SUPPORTED),
        (!index.expressions.is_empty(), "expression", SqlState::FEATURE_NOT_SUPPORTED),
        (index.predicate.is_some(), "partial", SqlState::FEATURE_NOT_SUPPORTED),
    ];
    if let Some((_, kind, state)) = kinds.into_iter().find(|(applies, ..)| *applies) {
        return Some((state, format!("cannot use {kind} index \"{name}\" as replica identity")));
    }
    let column = &index.columns.iter().filter_map(|key| table.column(key.column)).find(|it| it.nullable)?.name;
    let message =
        format!("index \"{name}\" cannot be used as replica identity because column \"{column}\" is nullable");
    Some((SqlState::WRONG_OBJECT_TYPE, message))
}
