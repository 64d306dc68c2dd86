//! CREATE DATABASE ... TEMPLATE: a restore from the snapshot of the statement's own transaction, which publishes it.
//!
//! It needs no hold: the horizon does not pass an open transaction, so the template's rows stay readable and the copied ones are
//! not freed. If the node falls silent and the horizon passes, the transaction cannot commit, like that of an index build.
//! The rows of a copy that failed are freed like those of a dropped table.

use super::{CatalogRestore, RowSource, StorageAndIndexId};
use crate::backup::image::CatalogImage;
use crate::catalog::store::NameKind;
use crate::ddl::writer::{CatalogWriter, name_taken_error};
use crate::ddl::{CatalogChange, DdlContext, limits, object};
use crate::eval::SessionInfo;
use crate::sequence;
use crate::state::sequences::SequenceState;
use async_trait::async_trait;
use bytes::Bytes;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{CatalogView, Database, Descriptor, Locale, Ownership, RoleId};
use quorate_planner::parser::maintenance::RestoreSelection;
use quorate_planner::plan::changes::ddl::NewDatabase;
use quorate_storage::Span;
use quorate_txn::{Client, Scan, Transaction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::row::TableKeyPrefix;
use std::collections::BTreeMap;

/// Makes a database with the objects and rows of `template`.
#[crate::boxed]
pub async fn copy_database(ddl: &mut DdlContext<'_>, new: &NewDatabase, template: &Database) -> Result<CatalogChange> {
    if ddl.in_block {
        let message = "CREATE DATABASE with a TEMPLATE cannot run inside a transaction block";
        return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
    }
    let (facts, context) = (ddl.context.env.facts.clone(), &mut ddl.context);
    let catalog = &facts.catalog;
    let template =
        catalog.database(template.id).ok_or_else(|| Error::internal("a plan names a database that is gone"))?;
    let owner = object::owner_of(&CatalogWriter::new(context, catalog.clone(), false), new.owner.as_ref())?;
    let owner = owner.unwrap_or(facts.actor.role);
    if !template.is_template && !facts.actor.owns(catalog, ObjectClass::Database, template.id.0) {
        let message = format!("permission denied to copy database \"{}\"", template.name);
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
    }
    if catalog.database_named(&new.name).is_some() {
        return Err(name_taken_error(NameKind::Database, &new.name));
    }
    check_same_locale(&new.locale, &template.locale)?;
    let mut rows =
        TemplateRowSource { txn: context.client.begin_as_of(context.txn.read_id()).await?, spans: Vec::new() };
    let image = CatalogImage::of_catalog(
        catalog.clone(),
        sequence_states(context.client, &facts, &mut rows.txn, template).await?,
    );
    let selection = RestoreSelection::Database { name: template.name.clone(), rename: Some(new.name.clone()) };
    // The build of indexes leaves the environment with the catalog and the search path of their tables.
    let (settings, types) = (context.env.settings.clone(), context.env.types.clone());
    let loaded = CatalogRestore::load(context, &image, &selection, &[], &mut rows).await;
    (context.env.facts, context.env.settings, context.env.types) = (facts.clone(), settings, types);
    let mut restoration = loaded.inspect_err(|_| crate::eval::undo_call_effects(context.env))?;
    restoration.reset_database_attributes(catalog, owner, new.is_template);
    let change = restoration.write_descriptors(context).await?;
    if let Some(after) = &change.view {
        limits::check_permanent_objects(&facts, after)?;
    }
    Ok(change)
}

/// The indexes of the template are ordered by its locale.
fn check_same_locale(wanted: &Locale, kept: &Locale) -> Result<()> {
    let ([collate, ctype], plain) = (kept.names(), |name: &str| name.to_lowercase().replace('-', ""));
    let pairs = [(&wanted.collate, collate), (&wanted.ctype, ctype), (&wanted.icu, kept.icu.as_str())];
    let Some((wanted, kept)) = pairs.into_iter().find(|(new, old)| !new.is_empty() && plain(new) != plain(old)) else {
        return Ok(());
    };
    let message = format!("locale \"{wanted}\" differs from \"{kept}\" of the template");
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint("Leave the locale out, or use template0."))
}

/// The states of the template's sequences, by their counters. They are those of now, since a row can commit at a lower ID
/// than the allocation of the block of values that it used.
async fn sequence_states(
    client: &Client,
    facts: &SessionInfo,
    snapshot: &mut Transaction,
    template: &Database,
) -> Result<BTreeMap<u32, Vec<SequenceState>>> {
    let sequences = Vec::from_iter(facts.catalog.sequences_of(template.id));
    let now = sequence::last_states(client, facts, sequences.iter().map(|it| it.id).collect()).await?;
    let mut counters = BTreeMap::new();
    for own in sequences {
        let state = match now.get(&own.id) {
            Some(state) => *state,
            // It has been dropped or restarted since.
            None => sequence::read_sequence_state(snapshot, own).await?,
        };
        counters.insert(own.counter_id().0, vec![state]);
    }
    Ok(counters)
}

impl CatalogRestore {
    /// Leaves out the owner, rights, comment and settings of the database itself, which a copy does not inherit.
    fn reset_database_attributes(&mut self, catalog: &CatalogView, owner: RoleId, is_template: bool) {
        let mut databases = self.descriptors.iter_mut().filter_map(|descriptor| match descriptor {
            Descriptor::Database(database) => Some(database),
            _ => None,
        });
        let Some(database) = databases.next() else { return };
        database.is_template = is_template;
        let id = database.id;
        self.ownerships.retain(|(class, ..)| *class != ObjectClass::Database);
        self.ownerships.push((ObjectClass::Database, id.0, Ownership::of(owner)));
        self.comments.retain(|(object, ..)| *object != id.0);
        self.descriptors.retain_mut(|descriptor| {
            let Descriptor::Role(role) = descriptor else { return true };
            role.record.settings.retain(|(database, _)| *database != Some(id));
            catalog.role(role.id).is_none_or(|here| here.record != role.record)
        });
    }
}

/// The rows of the template.
struct TemplateRowSource {
    txn: Transaction,
    /// The remaining spans, with the next one last.
    spans: Vec<Span>,
}

#[async_trait]
impl RowSource for TemplateRowSource {
    fn want(&mut self, indexes: &[StorageAndIndexId]) {
        self.spans = indexes.iter().rev().map(|(storage, index)| TableKeyPrefix::span(*storage, *index)).collect();
    }

    async fn next(&mut self) -> Result<Option<Vec<(Bytes, Option<Bytes>)>>> {
        let Some(span) = self.spans.pop() else { return Ok(None) };
        let page = self.txn.scan(Scan::all(span)).await?;
        self.spans.extend(page.resume);
        Ok(Some(page.pairs.into_iter().map(|(key, value)| (key, Some(value))).collect()))
    }

    fn has_only_rows(&self) -> bool {
        true
    }

    fn indexed(&mut self, _done: usize, _total: usize) {}
}
