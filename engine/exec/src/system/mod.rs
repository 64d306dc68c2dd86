//! Rows of system tables, made from the catalog when they are read; those of the schema `quorate` come from the cluster.
//!
//! ```text
//!   query.rs        which tables, sequences and columns a query asks for: the others are not made
//!   classes.rs      pg_class, pg_attribute, pg_attrdef            indexes.rs   pg_index, pg_constraint
//!   depend.rs       pg_depend                                     types.rs     pg_type
//!   user_types.rs   enums, domains and composite types in pg_type, pg_enum and pg_constraint
//!   views.rs        pg_tables, pg_indexes, pg_sequences, ...      objects.rs   pg_namespace, pg_database, pg_settings, ...
//!   statistics.rs   pg_stats                                      routines.rs  pg_proc, pg_trigger, pg_language
//!   user_views.rs   pg_views, pg_matviews, pg_rewrite, information_schema.views
//!   information/    information_schema                         rights.rs    pg_authid, pg_auth_members, pg_default_acl, ...
//!   monitor/        pg_stat_*, pg_locks, quorate.events, ...: from all nodes
//!   partitions.rs   pg_partitioned_table, pg_inherits             policies.rs  pg_policy, pg_policies
//!   comments.rs     pg_description, pg_shdescription              session.rs   pg_cursors, pg_prepared_statements
//!   extensions.rs   extensions, operator classes                  zones.rs     pg_timezone_names, pg_timezone_abbrevs
//!   collations.rs   pg_collation                                  publications.rs   pg_publication, ...
//!   statistics_objects.rs   pg_statistic_ext                      jobs.rs      quorate.jobs
//!   cluster_tables.rs   quorate.nodes, quorate.ranges, ...        functions.rs the functions that show the catalog
//!   holds.rs        quorate.holds                                 hba.rs       pg_hba_file_rules
//!   subscriptions.rs   pg_subscription, pg_stat_subscription, quorate.subscriptions, ...
//! ```
//! Built-in functions, operators, types and the like are facts (`catalog::system::facts`). Tables of things that do not
//! exist here (foreign tables, rules, ...) are empty, as they would be in a fresh PostgreSQL database.
//!
//! Invariant: OIDs are consistent between the tables, so that the joins that tools make find what they expect.

mod classes;
mod cluster_tables;
mod collations;
mod comments;
mod depend;
mod describe;
mod extensions;
pub(crate) mod functions;
mod hba;
mod holds;
mod indexes;
mod information;
mod jobs;
mod monitor;
mod objects;
mod partitions;
mod policies;
mod publications;
mod query;
mod rights;
mod routines;
mod session;
mod statistics;
mod statistics_objects;
mod subscriptions;
mod types;
mod user_types;
pub mod user_views;
mod views;
mod zones;

use crate::Row;
use crate::cluster;
use crate::eval::{Context, Env};
use crate::function::acl_value;
use crate::sequence;
use crate::state::sequences::SequenceState;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{Index, POSTGRES_ROLE, SchemaId, SequenceId, Table, system};
use quorate_types::error::Result;
use quorate_types::{Text, Type, Value};
use std::collections::BTreeMap;

pub use describe::ObjectDescriber;
pub use information::type_attribute_value;
pub use query::{ColumnFilter, SystemTableQuery};
pub use user_types::domain_constraint;

/// A builder of rows. Columns are set by name, and are NULL otherwise.
pub struct SystemRows<'a> {
    asked: &'a SystemTableQuery<'a>,
    env: &'a Env,
    /// For each column of the table, its position in the query's rows.
    places: Vec<Option<usize>>,
    /// For each position in a call of `push`, the column that it named last time.
    guesses: Vec<usize>,
    /// States of sequences, where the query wants them.
    sequences: BTreeMap<SequenceId, SequenceState>,
    /// The ID at which the query reads, for [`SystemRows::frozen_xid`].
    read_id: u64,
    rows: Vec<Row>,
}

/// The low 32 bits of an ID as an `xid`, of which PostgreSQL reserves the first three.
fn xid_value(id: u64) -> Value {
    oid((id as u32).max(3))
}

/// The wanted columns of the rows of a system table. Rows that no key asks for may be missing.
pub async fn rows(asked: &SystemTableQuery<'_>, context: &mut Context<'_>) -> Result<Vec<Row>> {
    statistics::load(asked, context).await?;
    if let Some(rows) = monitor::rows(asked, context).await? {
        return Ok(rows);
    }
    if subscriptions::is_subscription_view(asked) {
        return Box::pin(subscriptions::rows(asked, context)).await;
    }
    let table = asked.table;
    let facts = context.env.facts.clone();
    let whole = if table.schema == system::QUORATE_SCHEMA_ID && table.name == "jobs" {
        Box::pin(jobs::rows(context.client, &facts)).await?
    } else if table.schema == system::QUORATE_SCHEMA_ID && table.name == "backups" {
        Box::pin(crate::backup::records::backup_rows(context.client, &facts)).await?
    } else if table.schema == system::QUORATE_SCHEMA_ID && table.name == "backup_stores" {
        Box::pin(crate::backup::records::store_rows(context.client)).await?
    } else if table.schema == system::QUORATE_SCHEMA_ID && table.name == "holds" {
        Box::pin(holds::rows(asked, context)).await?
    } else if table.schema == system::QUORATE_SCHEMA_ID {
        Box::pin(cluster_tables::rows(table.name, context.env)).await?
    } else if table.name == "pg_replication_slots" {
        Box::pin(crate::history::slot_rows(context)).await?
    } else if table.name == "pg_stat_replication_slots" {
        // The traffic of a slot is not counted.
        let slots = Box::pin(crate::history::slot_rows(context)).await?;
        let named = |slot: Row| {
            slot.into_iter().take(1).chain(std::iter::repeat(Value::Null)).take(table.columns.len()).collect()
        };
        slots.into_iter().map(named).collect()
    } else if table.name == "pg_stat_progress_basebackup" {
        let jobs = Box::pin(crate::backup::records::jobs(context.client)).await?;
        let mut rows = SystemRows::new(asked, context.env, BTreeMap::new());
        for (job, heartbeat) in
            jobs.iter().filter(|(job, _)| matches!(job.work, crate::backup::records::JobState::Backup(_)))
        {
            monitor::progress::add_backup_progress_row(
                &mut rows,
                &job.user,
                heartbeat.session,
                heartbeat.stage.as_ref().map(|it| (it.0, it.1)),
            );
        }
        return Ok(rows.rows);
    } else if table.name == "pg_hba_file_rules" {
        Box::pin(hba::rows(context.client, &facts, table.oid)).await?
    } else if table.name == "pg_prepared_xacts" {
        cluster::prepared_rows(facts.cluster.as_ref()).await?
    } else {
        let sequences = sequence_states(asked, context).await?;
        let mut rows =
            SystemRows { read_id: context.txn.read_id().0, ..SystemRows::new(asked, context.env, sequences) };
        rows.fill();
        return Ok(rows.rows);
    };
    let pick = |row: Row| asked.columns.iter().map(|place| row[*place].clone()).collect();
    Ok(whole.into_iter().map(pick).collect())
}

/// The states of the sequences that the query asks for, if it reads their values.
async fn sequence_states(
    asked: &SystemTableQuery<'_>,
    context: &mut Context<'_>,
) -> Result<BTreeMap<SequenceId, SequenceState>> {
    if !asked.reads_column("last_value") && !asked.reads_column("is_called") {
        return Ok(BTreeMap::new());
    }
    let sequences = match asked.table.sequence() {
        Some(id) => context.env.facts.catalog.sequence(id).cloned().into_iter().collect(),
        None => asked.relations(context.env).sequences,
    };
    let ids = sequences.iter().map(|sequence| sequence.id).collect();
    Box::pin(sequence::last_states(context.client, &context.env.facts, ids)).await
}

impl<'a> SystemRows<'a> {
    fn new(
        asked: &'a SystemTableQuery<'a>,
        env: &'a Env,
        sequences: BTreeMap<SequenceId, SequenceState>,
    ) -> SystemRows<'a> {
        let place = |column| asked.columns.iter().position(|wanted| *wanted == column);
        let places = (0..asked.table.columns.len()).map(place).collect();
        SystemRows { asked, env, places, guesses: Vec::new(), sequences, read_id: 0, rows: Vec::new() }
    }

    fn fill(&mut self) {
        if self.asked.table.sequence().is_some() {
            return views::fill_sequence_relation(self);
        }
        if session::fill(self)
            || statistics::fill(self)
            || statistics_objects::fill(self)
            || policies::fill(self)
            || partitions::fill(self)
            || publications::fill(self)
        {
            return;
        }
        self.fill_built_in_rows();
        extensions::fill(self);
        routines::fill(self);
        user_types::fill(self);
        if user_views::fill(self) {
            return;
        }
        if self.asked.table.schema == system::INFORMATION_SCHEMA_ID {
            information::fill(self);
        } else if !classes::fill(self) && !indexes::fill(self) && !views::fill(self) && !rights::fill(self) {
            objects::fill(self);
        }
    }

    /// The rows that every database has, with the changed rights on built-in functions and types: their lists are in the
    /// last column.
    fn fill_built_in_rows(&mut self) {
        let class = match self.name() {
            "pg_proc" => Some(ObjectClass::Function),
            "pg_type" => Some(ObjectClass::Type),
            _ => None,
        };
        let view = &self.env.facts.catalog;
        let changed: BTreeMap<u32, Value> = class
            .into_iter()
            .flat_map(|class| view.changed_system_objects(class))
            .filter_map(|(id, known)| Some((id, acl_value(view, known.acl.as_ref()?))))
            .collect();
        for row in system::fixed_rows(self.name()) {
            let acl = row.first().and_then(Value::as_i64).and_then(|id| changed.get(&u32::try_from(id).ok()?));
            match acl {
                Some(acl) => {
                    let mut row = row.clone();
                    row.pop();
                    row.push(acl.clone());
                    self.push_full_row(&row);
                }
                None => self.push_full_row(row),
            }
        }
    }

    /// `datfrozenxid` and `relfrozenxid`. Rows never need freezing, so this is the present, and its age is 0.
    fn frozen_xid(&self) -> Value {
        xid_value(self.read_id)
    }

    /// Name of the table.
    pub fn name(&self) -> &'static str {
        self.asked.table.name
    }

    /// Whether the query reads this column.
    pub fn reads_column(&self, column: &str) -> bool {
        self.asked.reads_column(column)
    }

    /// The value of a column that is only made if the query reads it.
    pub fn if_wanted(&self, column: &str, value: impl FnOnce() -> Value) -> Value {
        if self.reads_column(column) { value() } else { Value::Null }
    }

    /// Appends a row of these columns, unless the query asks for others.
    pub fn push<const N: usize>(&mut self, mut values: [(&str, Value); N]) {
        self.push_named(&mut values);
    }

    /// The body of [`SystemRows::push`], which is compiled once for rows of all widths.
    fn push_named(&mut self, values: &mut [(&str, Value)]) {
        self.guesses.resize(self.guesses.len().max(values.len()), 0);
        let columns = &self.asked.table.columns;
        let mut row = vec![Value::Null; self.asked.columns.len()];
        for (at, (name, value)) in values.iter_mut().map(std::mem::take).enumerate() {
            if columns[self.guesses[at]].0 != name {
                let place = columns.iter().position(|(column, _)| *column == name);
                assert!(place.is_some(), "{}.{name} is a column that the catalog defines", self.asked.table.name);
                self.guesses[at] = place.unwrap_or_default();
            }
            let place = self.guesses[at];
            if !self.asked.may_match(place, &value) {
                return;
            }
            if let Some(out) = self.places[place] {
                row[out] = value;
            }
        }
        self.rows.push(row);
    }

    /// Appends a row of columns whose number varies.
    pub fn push_variable_columns(&mut self, values: &[(&str, Value)]) {
        let columns = &self.asked.table.columns;
        let value = |(name, _): &(&str, Type)| {
            values.iter().find(|(column, _)| column == name).map_or(Value::Null, |(_, value)| value.clone())
        };
        let row: Row = columns.iter().map(value).collect();
        self.push_full_row(&row);
    }

    /// Appends a row of all columns of the table in order, unless the query asks for others.
    fn push_full_row(&mut self, values: &[Value]) {
        if self.asked.keys.iter().all(|key| values.get(key.column).is_none_or(|value| key.may_match(value))) {
            let value = |place: &usize| values.get(*place).cloned().unwrap_or_default();
            self.rows.push(self.asked.columns.iter().map(value).collect());
        }
    }
}

/// The name of a schema.
pub fn schema_name(env: &Env, id: SchemaId) -> &str {
    env.facts.catalog.schema_name(id).unwrap_or_default()
}

/// The indexes of a table that have names of their own.
pub fn named_indexes(table: &Table) -> impl Iterator<Item = &Index> {
    table.all_indexes().skip(usize::from(!table.has_primary_key()))
}

/// A text or name.
pub fn text(text: impl AsRef<str>) -> Value {
    Value::Text(Text::new(text.as_ref()))
}

/// An OID.
pub fn oid(oid: u32) -> Value {
    Value::Oid(oid)
}

/// A one-letter code.
pub fn char_value(letter: char) -> Value {
    Value::Text(Text::from(letter.to_string()))
}

/// A small number.
pub fn int2(number: usize) -> Value {
    Value::Int2(i16::try_from(number).unwrap_or(i16::MAX))
}

/// `YES` or `NO`, as information_schema has it.
pub fn yes_no(yes: bool) -> Value {
    text(if yes { "YES" } else { "NO" })
}

/// The owner of the built-in objects.
pub const BUILT_IN_OWNER_OID: u32 = POSTGRES_ROLE.0;
/// The access method of tables, as in PostgreSQL.
pub const HEAP_AM: u32 = 2;
/// The ID that the first multixact would get. None is ever made.
const FIRST_MULTIXACT: u32 = 1;
