//! CREATE, ALTER and DROP SUBSCRIPTION in their client's session.
//!
//! A statement reads the subscription, talks to the source if it has to, and then stores an [`SubscriptionEdit`]. As in PostgreSQL, the
//! forms that make or drop a slot, or list tables anew, refuse a transaction block; the others are part of it.

use super::edit::{SubscriptionEdit, TableListing, duplicate_subscription_error, local_table_for};
use super::source::{SourceConnection, parse_connection_string};
use crate::error::{Error, Result, SqlState};
use crate::session::cancel::{StopHandle, run_with_cancel_and_timeout};
use crate::session::{CommandTag, ExecuteMode, Notice, Session};
use futures::future::BoxFuture;
use quorate_exec::catalog::store::allocate_ids;
use quorate_exec::records::begin_read_only;
use quorate_exec::subscription::{Subscription, SubscriptionPosition};
use quorate_net::Runtime;
use quorate_pgclient::replication::Lsn;
use quorate_pgclient::without_password;
use quorate_planner::catalog::{CatalogView, RoleId};
use quorate_planner::parser::RoleSpec;
use quorate_planner::parser::maintenance::Secret;
use quorate_planner::parser::subscription::{
    AlterSubscription, CreateSubscription, PublicationListAction, SubscriptionAction, SubscriptionOptions,
    SubscriptionStatement,
};
use quorate_storage::Feature;
use std::sync::Arc;
use std::time::Duration;

/// Attempts at a statement that commits by itself.
const MAX_ATTEMPTS: u32 = 16;
/// How long a statement that has failed tries to drop the slot that it has made.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of publications of a subscription.
const MAX_PUBLICATIONS: usize = 10_000;

/// The circumstances of one statement.
struct SubscriptionCallContext {
    /// Whether no transaction was open before it.
    is_first: bool,
    mode: ExecuteMode,
    stop: StopHandle,
    runtime: Runtime,
}

impl SubscriptionCallContext {
    /// Makes the statement commit by itself, or fails if it is part of a transaction.
    fn require_standalone(&mut self, what: &str) -> Result<()> {
        if !self.is_first || self.mode == ExecuteMode::Text {
            let message = format!("{what} cannot run inside a transaction block");
            return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
        }
        self.mode = ExecuteMode::Autocommit;
        Ok(())
    }

    fn commits_by_itself(&self) -> bool {
        self.is_first && self.mode == ExecuteMode::Autocommit
    }

    /// Runs work unless the statement is cancelled or takes too long.
    async fn run_cancellable<T>(&mut self, work: BoxFuture<'_, Result<T>>) -> Result<T> {
        run_with_cancel_and_timeout(&self.stop.cancel, &self.runtime, &mut self.stop.left, std::pin::pin!(work)).await
    }
}

impl Session {
    #[crate::boxed]
    pub(crate) async fn run_subscription_statement(
        &mut self,
        statement: &SubscriptionStatement,
        mode: ExecuteMode,
    ) -> Result<CommandTag> {
        self.commit_abandoned_statement().await?;
        let stop = StopHandle { cancel: self.cancel.clone(), left: self.time_left() };
        let mut call = SubscriptionCallContext {
            is_first: self.block.is_none(),
            mode,
            stop,
            runtime: self.gateway.runtime.clone(),
        };
        let (mut attempt, told) = (0, self.notices.len());
        loop {
            attempt += 1;
            let Err(error) = self.attempt_subscription_statement(statement, &mut call).await else {
                return Ok(CommandTag::new(statement.tag()));
            };
            if call.is_first {
                self.roll_back_if_open().await;
            }
            if !(call.is_first && error.is(SqlState::SERIALIZATION_FAILURE) && attempt < MAX_ATTEMPTS) {
                return Err(self.gateway.client_facing_error(error));
            }
            self.notices.truncate(told);
        }
    }

    async fn attempt_subscription_statement(
        &mut self,
        statement: &SubscriptionStatement,
        call: &mut SubscriptionCallContext,
    ) -> Result<()> {
        let (tag, name) = (statement.tag(), &statement.name);
        if self.is_read_only() {
            let message = format!("cannot execute {tag} in a read-only transaction");
            return Err(Error::new(SqlState::READ_ONLY_SQL_TRANSACTION, message));
        }
        let (found, view) = call.run_cancellable(Box::pin(self.find_subscription(name))).await?;
        let (is_superuser, role) = (self.identity.actor.superuser, self.identity.actor.role);
        if call.is_first {
            self.roll_back_if_open().await;
        }
        let denied = |message: String| Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        let missing = format!("subscription \"{name}\" does not exist");
        match (&statement.action, found) {
            (SubscriptionAction::Create(create), found) => {
                if create.create_slot {
                    call.require_standalone("CREATE SUBSCRIPTION ... WITH (create_slot = true)")?;
                }
                match found {
                    _ if !is_superuser => denied("must be superuser to create subscriptions".to_owned()),
                    Some(_) => Err(duplicate_subscription_error(name)),
                    None => self.create_subscription(name, create, &view, call).await,
                }
            }
            (SubscriptionAction::Drop { if_exists: true }, None) => {
                self.notices.push(Notice::new(format!("{missing}, skipping")));
                Ok(())
            }
            (_, None) => Err(Error::new(SqlState::UNDEFINED_OBJECT, missing)),
            (_, Some(found)) if !is_superuser && found.owner == role => {
                denied(format!("must be superuser to run {tag}"))
            }
            (_, Some(_)) if !is_superuser => denied(format!("must be owner of subscription {name}")),
            (SubscriptionAction::Alter(alter), Some(found)) => self.alter_subscription(found, alter, &view, call).await,
            (SubscriptionAction::Drop { .. }, Some(found)) => self.drop_subscription(found, call).await,
        }
    }

    async fn find_subscription(&mut self, name: &str) -> Result<(Option<Subscription>, Arc<CatalogView>)> {
        let database = self.database_id();
        self.join_transaction().await?;
        let (txn, view) = self.open_transaction()?;
        Ok((Subscription::get(txn, database, name).await?, view))
    }

    async fn create_subscription(
        &mut self,
        name: &str,
        create: &CreateSubscription,
        view: &CatalogView,
        call: &mut SubscriptionCallContext,
    ) -> Result<()> {
        self.await_feature(Feature::Replication, "CREATE SUBSCRIPTION").await?;
        let (gateway, shown_connection) = (self.gateway.clone(), redacted_connection_string(&create.connection)?);
        let mut new = Subscription {
            id: allocate_ids(&gateway.client, 1).await?,
            database: self.database_id(),
            name: name.to_owned(),
            owner: self.identity.actor.role,
            connection: create.connection.clone(),
            shown_connection,
            slot: Some(name.to_owned()),
            publications: create.publications.clone(),
            synchronous_commit: "off".to_owned(),
            disable_on_error: true,
            job: None,
            failure: None,
            skip: None,
            refreshed: 0,
        };
        set(&mut new, &create.settings);
        let mut edit = SubscriptionEdit {
            before: None,
            after: Some(new.clone()),
            enabled: create.enabled,
            start: None,
            listing: None,
        };
        if !create.connect {
            let message = "tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to \
                           subscribe the tables";
            self.notices.push(Notice::warning(SqlState::WARNING, message));
            return self.store_edit(&edit, call).await;
        }
        let mut start = SubscriptionPosition { subscription: new.id, ..SubscriptionPosition::default() };
        let (mut source, listing) =
            call.run_cancellable(Box::pin(self.list_tables(&new, &mut start, create.copy_data))).await?;
        listing.tables.values().try_for_each(|published| local_table_for(view, new.database, published).map(drop))?;
        let slot = new.slot.as_deref().filter(|_| create.create_slot);
        if let Some(slot) = slot {
            start.applied = call.run_cancellable(Box::pin(source.create_slot(slot))).await?.0;
        }
        (edit.start, edit.listing) = (Some(start), Some(listing));
        let stored = self.store_edit(&edit, call).await;
        match (&stored, slot) {
            (Ok(()), Some(slot)) => {
                self.notices.push(Notice::new(format!("created replication slot \"{slot}\" on publisher")))
            }
            (Err(error), Some(slot)) => {
                let drops = !error.is_ambiguous();
                if !drops
                    || !matches!(gateway.runtime.timeout(CLEANUP_TIMEOUT, source.drop_slot(slot)).await, Some(Ok(_)))
                {
                    let message = format!(
                        "replication slot \"{slot}\" remains at the source; drop it unless the subscription exists"
                    );
                    self.notices.push(Notice::warning(SqlState::WARNING, message));
                }
            }
            (_, None) => {}
        }
        source.close().await;
        stored
    }

    /// Connects to the source, checks that it is that of the `position` or notes it there, and lists its tables.
    async fn list_tables(
        &mut self,
        of: &Subscription,
        position: &mut SubscriptionPosition,
        copy_data: bool,
    ) -> Result<(SourceConnection, TableListing)> {
        let mut source = SourceConnection::connect(&self.gateway, of, None).await?;
        let system = source.identify_system().await?;
        system.check(position)?;
        for name in source.missing_publications(&of.publications).await? {
            let message = format!("publication \"{name}\" does not exist on the publisher");
            self.notices.push(Notice::warning(SqlState::UNDEFINED_OBJECT, message));
        }
        let listing = TableListing {
            position: system.newest.0,
            tables: source.published_tables(&of.publications).await?,
            copy_data,
        };
        position.system = Some(system.id);
        Ok((source, listing))
    }

    /// The position of a subscription. It is read in a transaction of its own, since the job keeps changing it.
    async fn position_of(&self, subscription: &Subscription) -> Result<SubscriptionPosition> {
        subscription.position(&mut begin_read_only(&self.gateway.client).await?).await
    }

    async fn alter_subscription(
        &mut self,
        before: Subscription,
        alter: &AlterSubscription,
        view: &CatalogView,
        call: &mut SubscriptionCallContext,
    ) -> Result<()> {
        let (mut after, mut enabled, mut refresh) = (before.clone(), before.job.is_some(), None);
        match alter {
            AlterSubscription::Enable(true) if after.slot.is_none() => {
                return Err(prerequisite_state_error("cannot enable subscription that does not have a slot name"));
            }
            AlterSubscription::Enable(enable) => (enabled, after.failure) = (*enable, None),
            AlterSubscription::Connection(connection) => {
                (after.shown_connection, after.connection) =
                    (redacted_connection_string(connection)?, connection.clone())
            }
            AlterSubscription::Publications { verb, names, refresh: refreshes, copy_data } => {
                after.publications = updated_publication_list(&before, *verb, names)?;
                refresh = refreshes.then_some(("ALTER SUBSCRIPTION with refresh", *copy_data));
            }
            AlterSubscription::Refresh { copy_data } => refresh = Some(("ALTER SUBSCRIPTION ... REFRESH", *copy_data)),
            AlterSubscription::Set(SubscriptionOptions { slot_name: Some(None), .. }) if enabled => {
                return Err(prerequisite_state_error("cannot set slot_name = NONE for enabled subscription"));
            }
            AlterSubscription::Set(settings) => set(&mut after, settings),
            AlterSubscription::Skip(None) => after.skip = None,
            AlterSubscription::Skip(Some(text)) => {
                after.skip = Some(parse_skip_lsn(text, Lsn(self.position_of(&before).await?.applied))?)
            }
            AlterSubscription::Rename(name) if *name == before.name => return Err(duplicate_subscription_error(name)),
            AlterSubscription::Rename(name) => after.name = name.clone(),
            AlterSubscription::Owner(spec) => after.owner = self.new_owner(&before, spec, view)?,
        }
        let mut listing = None;
        if let Some((what, copy_data)) = refresh {
            // A subscription that an unknown table has stopped goes on once it knows the table.
            enabled |= after.failure.take().is_some() && after.slot.is_some();
            if !enabled {
                return Err(prerequisite_state_error(&format!("{what} is not allowed for disabled subscriptions"))
                    .with_hint("Enable it first. A list of publications can be changed WITH (refresh = false)."));
            }
            call.require_standalone(what)?;
            let mut position = self.position_of(&before).await?;
            let (source, listed) =
                call.run_cancellable(Box::pin(self.list_tables(&after, &mut position, copy_data))).await?;
            source.close().await;
            listing = Some(listed);
        } else if after == before && enabled == before.job.is_some() {
            // A new job would begin the copy of a table again.
            return Ok(());
        }
        self.store_edit(
            &SubscriptionEdit { before: Some(before), after: Some(after), enabled, start: None, listing },
            call,
        )
        .await
    }

    fn new_owner(&self, of: &Subscription, spec: &RoleSpec, view: &CatalogView) -> Result<RoleId> {
        let name: &str = match spec {
            RoleSpec::Named(name) => name,
            RoleSpec::CurrentUser => &self.identity.actor.name,
            RoleSpec::SessionUser => &self.identity.session_user,
            RoleSpec::Public => "public",
        };
        match view.role_named(name) {
            Some(role) => of.check_eligible_owner(role).map(|()| role.id),
            None => Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"))),
        }
    }

    /// Drops the slot before the subscription, so that an interrupted statement can be repeated and no slot is forgotten.
    async fn drop_subscription(&mut self, mut found: Subscription, call: &mut SubscriptionCallContext) -> Result<()> {
        let edit = |before: &Subscription, after| SubscriptionEdit {
            before: Some(before.clone()),
            after,
            enabled: false,
            start: None,
            listing: None,
        };
        if let Some(slot) = found.slot.clone() {
            call.require_standalone("DROP SUBSCRIPTION")?;
            let hint = "Use ALTER SUBSCRIPTION ... DISABLE to disable the subscription, and then use ALTER SUBSCRIPTION ... SET \
                        (slot_name = NONE) to disassociate it from the slot.";
            let mut source = call
                .run_cancellable(Box::pin(self.connect_to_source(&found)))
                .await
                .map_err(|error| error.with_hint(hint))?;
            if found.job.is_some() {
                self.store_edit(&edit(&found, Some(found.clone())), call).await?;
                found.job = None;
            }
            self.notices.push(Notice::new(match call.run_cancellable(Box::pin(source.drop_slot(&slot))).await? {
                true => format!("dropped replication slot \"{slot}\" on publisher"),
                false => format!("replication slot \"{slot}\" does not exist on publisher, skipping"),
            }));
            source.close().await;
        }
        self.store_edit(&edit(&found, None), call).await
    }

    /// Connects to the source, unless another system has taken its place.
    async fn connect_to_source(&self, of: &Subscription) -> Result<SourceConnection> {
        let mut source = SourceConnection::connect(&self.gateway, of, None).await?;
        let system = source.identify_system().await?;
        system.check(&self.position_of(of).await?).map(|()| source)
    }

    async fn store_edit(&mut self, edit: &SubscriptionEdit, call: &mut SubscriptionCallContext) -> Result<()> {
        let (node, now) = (self.gateway.cluster.node_id(), self.gateway.runtime.wall_clock_micros());
        call.run_cancellable(Box::pin(async {
            self.join_transaction().await?;
            let (txn, view) = self.open_transaction()?;
            edit.apply(txn, &view, node, now).await?;
            if let (Some(before), Some(after)) = (&edit.before, &edit.after)
                && let Some(owner) = view.role(after.owner).filter(|owner| owner.id != before.owner)
            {
                let [name, owner] = [&after.name, &owner.name].map(|name| quorate_planner::catalog::quote_ident(name));
                self.audit_change("ALTER SUBSCRIPTION", &format!("ALTER SUBSCRIPTION {name} OWNER TO {owner}"))?;
            }
            self.announce_subscriptions().await;
            Ok(())
        }))
        .await?;
        // The commit runs outside of the watch: a cancel must not hide that it took place.
        if call.commits_by_itself() { self.commit_block().await } else { Ok(()) }
    }
}

/// Checks a connection string, and returns it without its passwords.
fn redacted_connection_string(connection: &Secret) -> Result<String> {
    parse_connection_string(connection).map(|_| without_password(&connection.0))
}

fn set(subscription: &mut Subscription, settings: &SubscriptionOptions) {
    let SubscriptionOptions { slot_name, synchronous_commit, disable_on_error } = settings.clone();
    subscription.slot = slot_name.unwrap_or(subscription.slot.take());
    subscription.synchronous_commit =
        synchronous_commit.unwrap_or(std::mem::take(&mut subscription.synchronous_commit));
    subscription.disable_on_error = disable_on_error.unwrap_or(subscription.disable_on_error);
}

fn updated_publication_list(
    subscription: &Subscription,
    verb: PublicationListAction,
    names: &[String],
) -> Result<Vec<String>> {
    let Subscription { name: own, publications: known, .. } = subscription;
    let after = match verb {
        PublicationListAction::Set => names.to_vec(),
        PublicationListAction::Add if let Some(name) = names.iter().find(|name| known.contains(name)) => {
            let message = format!("publication \"{name}\" is already in subscription \"{own}\"");
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
        }
        PublicationListAction::Add => [known.as_slice(), names].concat(),
        PublicationListAction::Drop if let Some(name) = names.iter().find(|name| !known.contains(name)) => {
            let message = format!("publication \"{name}\" is not in subscription \"{own}\"");
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message));
        }
        PublicationListAction::Drop => known.iter().filter(|name| !names.contains(name)).cloned().collect(),
    };
    match after.len() {
        0 => {
            Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "cannot drop all the publications from a subscription"))
        }
        1..=MAX_PUBLICATIONS => Ok(after),
        _ => {
            let message = format!("a subscription can have at most {MAX_PUBLICATIONS} publications");
            Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message))
        }
    }
}

/// The position that SKIP names.
fn parse_skip_lsn(text: &str, applied: Lsn) -> Result<u64> {
    let invalid = |message: String| Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    match text.parse::<Lsn>() {
        Ok(Lsn(0)) => invalid(format!("invalid WAL location (LSN): {text}")),
        Ok(commit) if commit < applied => {
            invalid(format!("skip WAL location (LSN {commit}) must be greater than origin LSN {applied}"))
        }
        Ok(commit) => Ok(commit.0),
        Err(_) => {
            let message = format!("invalid input syntax for type pg_lsn: \"{text}\"");
            Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message))
        }
    }
}

fn prerequisite_state_error(message: &str) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message.to_owned())
}
