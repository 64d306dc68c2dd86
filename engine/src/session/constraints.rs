//! SET CONSTRAINTS, and the checks of deferred constraints before a commit.

use super::cancel::unless_stopped;
use super::{CommandTag, ExecuteMode, Session};
use crate::error::{Error, SqlState};
use quorate_exec::Deferred;
use quorate_planner::catalog::{CatalogView, Deferral, SchemaId, SearchPath};
use quorate_types::error::wants_restart;

/// The name of a constraint, with its schema if that is given.
type ConstraintName = (Option<String>, String);

impl Session {
    /// SET CONSTRAINTS; no names stand for ALL.
    #[crate::boxed]
    pub(super) async fn set_constraints(
        &mut self,
        names: &[ConstraintName],
        deferred: bool,
        mode: ExecuteMode,
    ) -> Result<CommandTag, Error> {
        self.end_left_statement().await?;
        self.warn_outside_of_blocks("SET CONSTRAINTS", mode);
        let shared = self.shares_transaction(mode);
        let unbegun = self.block.as_ref().filter(|block| block.txn.is_none()).map(|block| block.start);
        let result = self.switch_constraints(names, deferred).await;
        match &result {
            Err(error) => self.statement_failed(self.mark(), error).await,
            Ok(()) if !shared => self.abandon().await,
            // The transaction was needed for the catalog only: SET TRANSACTION may still follow.
            Ok(()) if unbegun.is_some() => {
                self.drop_attempt().await;
                self.block.iter_mut().for_each(|block| block.start = unbegun.flatten());
            }
            Ok(()) => {}
        }
        result.map(|()| CommandTag::new("SET CONSTRAINTS"))
    }

    async fn switch_constraints(&mut self, names: &[ConstraintName], deferred: bool) -> Result<(), Error> {
        self.ensure_transaction().await?;
        let env = self.env(Vec::new())?;
        let mut ids = Vec::new();
        for name in names {
            ids.extend(deferrable_named(&env.facts.catalog, &self.path, name, deferred)?);
        }
        let constraints = (!names.is_empty()).then_some(ids);
        if !deferred && self.deferred.has_checks() {
            self.check_deferred(constraints.as_deref()).await?;
        }
        Deferred::set(&env, constraints, deferred)
    }

    /// Runs the checks that wait, of some constraints or of all. At READ COMMITTED they see what is committed by now.
    #[crate::boxed]
    pub(super) async fn check_deferred(&mut self, constraints: Option<&[u32]>) -> Result<(), Error> {
        let (cancel, runtime) = (self.cancel.clone(), self.gateway.runtime.clone());
        loop {
            self.ensure_transaction().await?;
            let mut env = self.env(Vec::new())?;
            let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
            let txn = txn.ok_or_else(|| Error::internal("no transaction is open"))?;
            let (mark, mut no_limit) = (txn.mark(), None);
            let result = {
                let work = std::pin::pin!(Deferred::verify(txn, &mut env, constraints));
                unless_stopped(&cancel, &runtime, &mut no_limit, work).await
            };
            match result {
                Ok(()) => {
                    self.take_effects_of(&mut env);
                    return Ok(());
                }
                Err(error) if wants_restart(&error) => txn.rollback_to(mark),
                Err(error) => {
                    self.take_effects_of(&mut env);
                    return Err(self.as_told(error).await);
                }
            }
        }
    }
}

/// The ids of the deferrable constraints of a name, in the first schema that has any constraint of it.
fn deferrable_named(
    catalog: &CatalogView,
    path: &SearchPath,
    (schema, name): &ConstraintName,
    deferred: bool,
) -> Result<Vec<u32>, Error> {
    let schemas =
        match schema {
            None => catalog.path_schemas(path, true),
            Some(schema) => vec![catalog.schema_named(path.database, schema).ok_or_else(|| {
                Error::new(SqlState::INVALID_SCHEMA_NAME, format!("schema \"{schema}\" does not exist"))
            })?],
        };
    let mut found = schemas.into_iter().map(|schema| constraints_named(catalog, schema, name));
    let Some(found) = found.find(|found| !found.is_empty()) else {
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("constraint \"{name}\" does not exist")));
    };
    if deferred && !found.iter().all(|(_, deferral)| deferral.is_deferrable()) {
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("constraint \"{name}\" is not deferrable")));
    }
    Ok(found.into_iter().map(|(id, _)| id).collect())
}

fn constraints_named(catalog: &CatalogView, schema: SchemaId, name: &str) -> Vec<(u32, Deferral)> {
    let mut found = Vec::new();
    for table in catalog.tables().filter(|table| table.schema == schema) {
        let keys = table.all_indexes().filter(|it| it.constraint).map(|it| (&it.name, it.id.0, it.deferral));
        let references = table.foreign_keys.iter().map(|it| (&it.name, it.id, it.deferral));
        let checks = table.checks.iter().map(|it| (&it.name, it.id, Deferral::Never));
        let triggers = table.triggers.iter().filter_map(|it| Some((&it.name, it.id, it.deferral?)));
        let named = keys.chain(references).chain(checks).chain(triggers).filter(|(known, ..)| *known == name);
        found.extend(named.map(|(_, id, deferral)| (id, deferral)));
    }
    found
}
