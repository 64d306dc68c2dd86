//! Follows the commits of the cluster in rounds, and sends those that change published tables.
//!
//! A round costs a fixed number of requests, however many commits it covers. The published tables and their encoders are kept
//! until a commit changes the catalog.

use super::access::StreamPrivileges;
use super::commit::CatalogDelta;
use super::edits::CommitCatalogEdits;
use super::encoder::{TableEncoder, ValueFormat};
use super::pages::PageBuilder;
use super::reader::CommitReader;
use super::selection::{PublishedTables, RequestedPublications};
use super::{MessagePage, SlotProgress, StreamOptions};
use crate::catalog::CatalogCache;
use crate::clock::wall_to_pg;
use crate::dml::record::format::RecordedEntry;
use crate::eval::{Env, recompute_derived_state};
use crate::history::slots::{self, SlotSession, commit_before};
use crate::history::{begin_latest_read, descriptors_span, object_of};
use quorate_pgclient::replication::Lsn;
use quorate_planner::catalog::{CatalogView, DatabaseId, Descriptor, TableId};
use quorate_storage::Span;
use quorate_txn::history::{ChangeInterval, KeyChange};
use quorate_txn::{Client, TxnId};
use quorate_types::Encoding;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;

/// The pause between two rounds. A round ends at the ID from before the pause, so that it seldom makes a writer get a new one.
const ROUND_PAUSE: Duration = Duration::from_millis(50);
/// The precision of the times of commits.
const COMMIT_TIME_PRECISION: Duration = Duration::from_millis(1);
/// Versions of the catalog in one round.
const MAX_CATALOG_VERSIONS_PER_ROUND: usize = 16;

/// The changes of some publications from one position on.
pub struct PublicationStream {
    pub(super) client: Client,
    /// The environment of filters and values, with the catalog of `selection` and the newest rights.
    pub(super) env: Env,
    slot: String,
    options: StreamOptions,
    pub(super) wanted: RequestedPublications,
    /// All commits up to this one are in pages.
    pub(super) position: TxnId,
    /// Reads the versions of the catalog that the stream passes.
    versions: CatalogCache,
    pub(super) selection: Arc<PublishedTables>,
    /// Made when a table first changes.
    encoders: BTreeMap<u32, Arc<TableEncoder>>,
    pub(super) access: StreamPrivileges,
    pub(super) format: ValueFormat,
    pub(super) pages: PageBuilder,
}

/// The surroundings of a running stream.
#[derive(Clone, Copy)]
pub(super) struct StreamSink<'a> {
    /// The node's catalog.
    newest: &'a CatalogCache,
    pages: &'a mpsc::Sender<MessagePage>,
}

impl PublicationStream {
    /// Locks a slot, and prepares the stream of the commits that end behind both its position and `start`. `env` has the newest
    /// catalog.
    #[crate::boxed]
    pub async fn open(
        env: Env,
        slot: &str,
        start: Lsn,
        options: StreamOptions,
    ) -> Result<(PublicationStream, SlotProgress)> {
        let client = env.facts.state.client.clone();
        let (user, newest) = (SlotSession::of(&env.facts)?, slots::newest_position(&client).await?);
        if commit_before(start) > commit_before(newest) {
            let message = format!("requested starting point {start} is ahead of this cluster's position {newest}");
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        let (locked, first) = user.acquire(slot).await?;
        let position = first.max(commit_before(start));
        let progress = SlotProgress::new(locked, first, position);
        match PublicationStream::starting_at(env, slot, position, options).await {
            Ok(stream) => Ok((stream, progress)),
            Err(error) => {
                progress.finish().await;
                Err(slot_read_error(error, slot))
            }
        }
    }

    async fn starting_at(env: Env, slot: &str, position: TxnId, options: StreamOptions) -> Result<PublicationStream> {
        let (client, versions) = (env.facts.state.client.clone(), CatalogCache::new());
        let wanted = RequestedPublications::new(&env.facts.rights, env.facts.database_id, &options.publications)?;
        let selection =
            Arc::new(wanted.published_tables(versions.catalog_for(&client.begin_as_of(position).await?).await?)?);
        let encoding = Encoding::named(env.settings.get("client_encoding").unwrap_or_default());
        let mut stream = PublicationStream {
            client,
            env,
            slot: slot.to_owned(),
            format: ValueFormat::new(options.is_binary, encoding),
            options,
            wanted,
            position,
            versions,
            selection: selection.clone(),
            encoders: BTreeMap::new(),
            access: StreamPrivileges::default(),
            pages: PageBuilder::default(),
        };
        stream.switch_catalog_version(selection).await?;
        Ok(stream)
    }

    /// Sends pages until it fails. `newest` is the node's catalog.
    #[crate::boxed]
    pub async fn run(mut self, newest: &CatalogCache, pages: mpsc::Sender<MessagePage>) -> Error {
        let (outlet, mut has_caught_up) = (StreamSink { newest, pages: &pages }, false);
        loop {
            if let Err(error) = self.run_round(outlet, &mut has_caught_up).await {
                return slot_read_error(error, &self.slot);
            }
        }
    }

    async fn run_round(&mut self, outlet: StreamSink<'_>, has_caught_up: &mut bool) -> Result<()> {
        let (newest, last_change) = self.refresh_privileges(outlet).await?;
        self.client.router().runtime().sleep(ROUND_PAUSE).await;
        let before = self.position;
        if newest > before {
            self.send_up_to(newest, last_change > before, outlet).await?;
        }
        let is_newest = self.position >= newest;
        if self.position > before || is_newest && !*has_caught_up {
            *has_caught_up |= is_newest;
            self.flush_page(is_newest, outlet).await?;
        }
        Ok(())
    }

    /// Takes over the rights of the newest catalog. Returns the newest ID, and that of the last change of the catalog.
    async fn refresh_privileges(&mut self, outlet: StreamSink<'_>) -> Result<(TxnId, TxnId)> {
        let txn = begin_latest_read(&self.client).await?;
        if txn.catalog_id().0 != self.env.facts.rights.version() {
            let (newest, database) = (outlet.newest.catalog_for(&txn).await?, self.env.facts.database_id);
            newest.database(database).ok_or_else(slots::database_dropped_error)?;
            slots::require_replication_right(&newest, self.env.facts.actor.role)?;
            RequestedPublications::new(&newest, database, &self.options.publications)?;
            Arc::make_mut(&mut self.env.facts).rights = newest;
            recompute_derived_state(&mut self.env, None);
            let members = Vec::from_iter(self.selection.members.values());
            self.access.check(&self.client, &self.env.facts, &members, self.position).await?;
        }
        Ok((txn.read_id(), txn.catalog_id()))
    }

    /// Switches to another version of the catalog.
    pub(super) async fn switch_catalog_version(&mut self, selection: Arc<PublishedTables>) -> Result<()> {
        Arc::make_mut(&mut self.env.facts).catalog = selection.catalog.clone();
        recompute_derived_state(&mut self.env, None);
        let members = Vec::from_iter(selection.members.values());
        self.access.check(&self.client, &self.env.facts, &members, self.position).await?;
        self.pages.retain_tables(|table| selection.catalog.table(TableId(table)).is_some());
        self.encoders.clear();
        self.selection = selection;
        Ok(())
    }

    /// Sends the commits up to `newest`, or up to the first that is not decided.
    async fn send_up_to(&mut self, newest: TxnId, has_new_catalog: bool, outlet: StreamSink<'_>) -> Result<()> {
        let (client, after) = (self.client.clone(), self.position);
        let mut spans: BTreeSet<Span> = self.selection.spans().collect();
        let watched: Vec<Span> = spans.iter().cloned().chain(has_new_catalog.then(descriptors_span)).collect();
        let (mut upto, mut versions) = (client.frontier(&watched, newest).await?.reached, VecDeque::new());
        if upto <= after {
            return Ok(());
        }
        if has_new_catalog {
            upto = self.read_catalog_versions(upto, &mut versions).await?;
            spans.extend(versions.iter().flat_map(|version| version.after.spans().chain(version.edits.spans())));
        }
        let interval = ChangeInterval { spans: spans.into_iter().collect(), after, upto, old_values: true };
        let (mut commits, mut marks) = (CommitReader::new(&client, interval), None);
        while let Some(id) = commits.peek().await?.into_iter().chain(versions.front().map(|it| it.id)).min() {
            if marks.is_none() {
                marks = Some(client.time_marks(after, upto, COMMIT_TIME_PRECISION).await?);
            }
            let (now, time) = (self.env.clock_micros(), marks.as_ref().and_then(|marks| marks.time_of(id)));
            self.position = TxnId(id.0 - 1);
            self.pages.begin(id, time.map_or(now, wall_to_pg), now);
            self.send_commit(id, versions.pop_front_if(|version| version.id == id), &mut commits, outlet).await?;
            self.pages.commit();
        }
        self.position = upto;
        Ok(())
    }

    /// Reads the catalogs of the commits up to `upto` that may concern the stream. Returns the ID up to which the list is whole.
    async fn read_catalog_versions(&mut self, upto: TxnId, versions: &mut VecDeque<CatalogDelta>) -> Result<TxnId> {
        let interval =
            ChangeInterval { spans: vec![descriptors_span()], after: self.position, upto, old_values: false };
        let (mut commits, database) = (CommitReader::new(&self.client, interval), self.env.facts.database_id);
        while let Some(id) = commits.peek().await? {
            let known = versions.back().map_or(&self.selection, |version| &version.after);
            let (mut entries, mut matters) = (Vec::new(), false);
            while let Some(change) = commits.next_change_of_commit(id).await? {
                entries.extend(RecordedEntry::decode_all(change.entries().unwrap_or_default())?);
                matters =
                    matters || !entries.is_empty() || !is_irrelevant_table_change(&change, &known.catalog, database)?;
            }
            if !matters {
                continue;
            }
            if versions.len() == MAX_CATALOG_VERSIONS_PER_ROUND {
                return Ok(TxnId(id.0 - 1));
            }
            let catalog = self.versions.catalog_for(&self.client.begin_as_of(id).await?).await?;
            let edits = CommitCatalogEdits::of(entries, &catalog, &self.wanted).await;
            match edits.and_then(|edits| {
                Ok(CatalogDelta { id, after: Arc::new(self.wanted.published_tables(catalog)?), edits })
            }) {
                Ok(version) => versions.push_back(version),
                // The commits before it are sent first.
                Err(_) if id.0 - 1 > self.position.0 => return Ok(TxnId(id.0 - 1)),
                Err(error) => return Err(error),
            }
        }
        Ok(upto)
    }

    /// `None` for a table that is not published at the position.
    pub(super) fn encoder(&mut self, table: u32) -> Result<Option<Arc<TableEncoder>>> {
        if let Some(known) = self.encoders.get(&table) {
            return Ok(Some(known.clone()));
        }
        let Some(member) = self.selection.members.get(&table) else { return Ok(None) };
        let encoder = Arc::new(TableEncoder::new(member, &self.format, false)?);
        self.encoders.insert(table, encoder.clone());
        Ok(Some(encoder))
    }

    /// Hands a full page over. A round may take long, so the rights are read again.
    pub(super) async fn flush_page_if_full(&mut self, outlet: StreamSink<'_>) -> Result<()> {
        if self.pages.is_full() {
            Box::pin(self.refresh_privileges(outlet)).await?;
            self.flush_page(false, outlet).await?;
        }
        Ok(())
    }

    async fn flush_page(&mut self, is_newest: bool, outlet: StreamSink<'_>) -> Result<()> {
        let sent = outlet.pages.send(self.pages.take(self.position, is_newest)).await;
        sent.map_err(|_| Error::new(SqlState::CONNECTION_FAILURE, "connection to client lost"))
    }
}

/// Whether a changed descriptor is that of a temporary table, or of a table of another database. `catalog` is from before.
fn is_irrelevant_table_change(change: &KeyChange, catalog: &CatalogView, database: DatabaseId) -> Result<bool> {
    let is_other = |schema| {
        catalog.schema(schema).is_some()
            && (catalog.is_temporary(schema) || !catalog.is_schema_in_database(schema, database))
    };
    Ok(match change.value.as_deref().map(Descriptor::from_bytes).transpose()? {
        Some(Descriptor::Table(table)) => is_other(table.schema),
        Some(_) => false,
        // Commits that are apart do not enter `catalog`, so it may never have had the object.
        None => catalog.descriptor(object_of(change)).is_none_or(|gone| gone.schema().is_some_and(is_other)),
    })
}

/// Rewords the error of a read below the horizon.
fn slot_read_error(error: Error, slot: &str) -> Error {
    if error.is(SqlState::SNAPSHOT_TOO_OLD) { slots::slot_lost_error(slot) } else { error }
}
