//! Follows the commits of the cluster in rounds, and sends those that change published tables.
//!
//! A round costs a fixed number of requests, however many commits it covers. The published tables and their encoders are kept
//! until a commit changes the catalog.

use super::access::StreamAccess;
use super::commit::CatalogDelta;
use super::edits::CommitEdits;
use super::encoder::{TableEncoder, ValueFormat};
use super::pages::PageBuilder;
use super::reader::CommitReader;
use super::selection::{PublishedTables, RequestedPublications};
use super::{MessagePage, SlotProgress, StreamOptions};
use crate::catalog::CatalogCache;
use crate::clock::wall_to_pg;
use crate::dml::record::format::RecordedEntry;
use crate::eval::{Env, derive};
use crate::history::slots::{self, SlotUser, commit_before};
use crate::history::{descriptors, newest_state, object_of};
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
const TIME_STEP: Duration = Duration::from_millis(1);
/// Versions of the catalog in one round.
const MAX_VERSIONS: usize = 16;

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
    pub(super) access: StreamAccess,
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
        let (user, newest) = (SlotUser::of(&env.facts)?, slots::newest_position(&client).await?);
        if commit_before(start) > commit_before(newest) {
            let message = format!("requested starting point {start} is ahead of this cluster's position {newest}");
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        let (locked, first) = user.acquire(slot).await?;
        let position = first.max(commit_before(start));
        let progress = SlotProgress::new(locked, first, position);
        match PublicationStream::at(env, slot, position, options).await {
            Ok(stream) => Ok((stream, progress)),
            Err(error) => {
                progress.finish().await;
                Err(of_slot(error, slot))
            }
        }
    }

    async fn at(env: Env, slot: &str, position: TxnId, options: StreamOptions) -> Result<PublicationStream> {
        let (client, versions) = (env.facts.state.client.clone(), CatalogCache::new());
        let wanted = RequestedPublications::new(&env.facts.rights, env.facts.database_id, &options.publications)?;
        let selection = Arc::new(wanted.select(versions.at(&client.begin_as_of(position).await?).await?)?);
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
            access: StreamAccess::default(),
            pages: PageBuilder::default(),
        };
        stream.enter(selection).await?;
        Ok(stream)
    }

    /// Sends pages until it fails. `newest` is the node's catalog.
    #[crate::boxed]
    pub async fn run(mut self, newest: &CatalogCache, pages: mpsc::Sender<MessagePage>) -> Error {
        let (outlet, mut has_caught_up) = (StreamSink { newest, pages: &pages }, false);
        loop {
            if let Err(error) = self.round(outlet, &mut has_caught_up).await {
                return of_slot(error, &self.slot);
            }
        }
    }

    async fn round(&mut self, outlet: StreamSink<'_>, has_caught_up: &mut bool) -> Result<()> {
        let (newest, last_change) = self.follow_rights(outlet).await?;
        self.client.router().runtime().sleep(ROUND_PAUSE).await;
        let before = self.position;
        if newest > before {
            self.send_up_to(newest, last_change > before, outlet).await?;
        }
        let is_newest = self.position >= newest;
        if self.position > before || is_newest && !*has_caught_up {
            *has_caught_up |= is_newest;
            self.hand_over(is_newest, outlet).await?;
        }
        Ok(())
    }

    /// Takes over the rights of the newest catalog. Returns the newest ID, and that of the last change of the catalog.
    async fn follow_rights(&mut self, outlet: StreamSink<'_>) -> Result<(TxnId, TxnId)> {
        let txn = newest_state(&self.client).await?;
        if txn.catalog_id().0 != self.env.facts.rights.version() {
            let (newest, database) = (outlet.newest.at(&txn).await?, self.env.facts.database_id);
            newest.database(database).ok_or_else(slots::database_gone)?;
            slots::permit(&newest, self.env.facts.actor.role)?;
            RequestedPublications::new(&newest, database, &self.options.publications)?;
            Arc::make_mut(&mut self.env.facts).rights = newest;
            derive(&mut self.env, None);
            let members = Vec::from_iter(self.selection.members.values());
            self.access.check(&self.client, &self.env.facts, &members, self.position).await?;
        }
        Ok((txn.read_id(), txn.catalog_id()))
    }

    /// Switches to another version of the catalog.
    pub(super) async fn enter(&mut self, selection: Arc<PublishedTables>) -> Result<()> {
        Arc::make_mut(&mut self.env.facts).catalog = selection.catalog.clone();
        derive(&mut self.env, None);
        let members = Vec::from_iter(selection.members.values());
        self.access.check(&self.client, &self.env.facts, &members, self.position).await?;
        self.pages.retain(|table| selection.catalog.table(TableId(table)).is_some());
        self.encoders.clear();
        self.selection = selection;
        Ok(())
    }

    /// Sends the commits up to `newest`, or up to the first that is not decided.
    async fn send_up_to(&mut self, newest: TxnId, has_new_catalog: bool, outlet: StreamSink<'_>) -> Result<()> {
        let (client, after) = (self.client.clone(), self.position);
        let mut spans: BTreeSet<Span> = self.selection.spans().collect();
        let watched: Vec<Span> = spans.iter().cloned().chain(has_new_catalog.then(descriptors)).collect();
        let (mut upto, mut versions) = (client.frontier(&watched, newest).await?.reached, VecDeque::new());
        if upto <= after {
            return Ok(());
        }
        if has_new_catalog {
            upto = self.read_versions(upto, &mut versions).await?;
            spans.extend(versions.iter().flat_map(|version| version.after.spans().chain(version.edits.spans())));
        }
        let interval = ChangeInterval { spans: spans.into_iter().collect(), after, upto, old_values: true };
        let (mut commits, mut marks) = (CommitReader::new(&client, interval), None);
        while let Some(id) = commits.peek().await?.into_iter().chain(versions.front().map(|it| it.id)).min() {
            if marks.is_none() {
                marks = Some(client.time_marks(after, upto, TIME_STEP).await?);
            }
            let (now, time) = (self.env.clock(), marks.as_ref().and_then(|marks| marks.time_of(id)));
            self.position = TxnId(id.0 - 1);
            self.pages.begin(id, time.map_or(now, wall_to_pg), now);
            self.send_commit(id, versions.pop_front_if(|version| version.id == id), &mut commits, outlet).await?;
            self.pages.commit();
        }
        self.position = upto;
        Ok(())
    }

    /// Reads the catalogs of the commits up to `upto` that may concern the stream. Returns the ID up to which the list is whole.
    async fn read_versions(&mut self, upto: TxnId, versions: &mut VecDeque<CatalogDelta>) -> Result<TxnId> {
        let interval = ChangeInterval { spans: vec![descriptors()], after: self.position, upto, old_values: false };
        let (mut commits, database) = (CommitReader::new(&self.client, interval), self.env.facts.database_id);
        while let Some(id) = commits.peek().await? {
            let known = versions.back().map_or(&self.selection, |version| &version.after);
            let (mut entries, mut matters) = (Vec::new(), false);
            while let Some(change) = commits.next_of(id).await? {
                entries.extend(RecordedEntry::all(change.entries().unwrap_or_default())?);
                matters = matters || !entries.is_empty() || !is_apart(&change, &known.catalog, database)?;
            }
            if !matters {
                continue;
            }
            if versions.len() == MAX_VERSIONS {
                return Ok(TxnId(id.0 - 1));
            }
            let catalog = self.versions.at(&self.client.begin_as_of(id).await?).await?;
            let edits = CommitEdits::of(entries, &catalog, &self.wanted).await;
            match edits.and_then(|edits| Ok(CatalogDelta { id, after: Arc::new(self.wanted.select(catalog)?), edits }))
            {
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
    pub(super) async fn relieve(&mut self, outlet: StreamSink<'_>) -> Result<()> {
        if self.pages.is_full() {
            Box::pin(self.follow_rights(outlet)).await?;
            self.hand_over(false, outlet).await?;
        }
        Ok(())
    }

    async fn hand_over(&mut self, is_newest: bool, outlet: StreamSink<'_>) -> Result<()> {
        let sent = outlet.pages.send(self.pages.take(self.position, is_newest)).await;
        sent.map_err(|_| Error::new(SqlState::CONNECTION_FAILURE, "connection to client lost"))
    }
}

/// Whether a changed descriptor is that of a temporary table, or of a table of another database. `catalog` is from before.
fn is_apart(change: &KeyChange, catalog: &CatalogView, database: DatabaseId) -> Result<bool> {
    let is_other =
        |schema| catalog.schema(schema).is_some() && (catalog.is_temporary(schema) || !catalog.is_in(schema, database));
    Ok(match change.value.as_deref().map(Descriptor::from_bytes).transpose()? {
        Some(Descriptor::Table(table)) => is_other(table.schema),
        Some(_) => false,
        // Commits that are apart do not enter `catalog`, so it may never have had the object.
        None => catalog.descriptor(object_of(change)).is_none_or(|gone| gone.schema().is_some_and(is_other)),
    })
}

/// Rewords the error of a read below the horizon.
fn of_slot(error: Error, slot: &str) -> Error {
    if error.is(SqlState::SNAPSHOT_TOO_OLD) { slots::lost(slot) } else { error }
}
