//! Applies the changes that a subscription receives to one table.
//!
//! ```text
//!   a slice of changes ─► values ─► the stored rows that they name (find.rs) ─► net effect per row (rows.rs) ─► TableWriter
//! ```
//! So a slice costs a few requests, however many transactions of the source it has and however often they change a row.
//! The plan is that of a COPY with the rules of all three kinds of writes: its fields are the columns that are sent.
//!
//! Invariant: the result is that of applying the changes one by one. A change whose row is missing is an error.
//! Invariant: unless the source's identity is the whole row, a change is applied only if its key tells its row from all others.

mod find;
mod rows;

use super::{Row, TableWriter, finish_statement, layout};
use crate::change::RowChange;
use crate::eval::{Context, Env};
use crate::layout::TableLayout;
use crate::program::ProgramOp;
use quorate_pgclient::replication as stream;
use quorate_pgclient::replication::{Datum, Lsn, Relation, ReplicaIdentity, Tuple};
use quorate_planner::catalog::Table;
use quorate_planner::plan::{CopyFrom, Expr, PlanBody};
use quorate_txn::transaction::MAX_WRITE_BYTES;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::quote_ident;
use quorate_types::{Encoding, Type, Value, interrupt};
use rows::ReplicatedRows;

/// The changes in a table's first slice, and the most in any. A change says nothing about the size of its stored row, so
/// slices grow only while the rows are small.
const FIRST_AND_MAX_SLICE_CHANGES: (usize, usize) = (16, 4_096);
/// The bytes of stored rows that a slice aims at.
const TARGET_SLICE_BYTES: usize = 8 << 20;
/// Characters of a value that an error shows.
const MAX_ERROR_VALUE_CHARS: usize = 64;

/// A change with the position of its commit at the source.
#[derive(Clone, Debug)]
pub struct StreamedChange {
    /// The position, for errors.
    pub commit: Lsn,
    /// The change.
    pub change: stream::Change,
}

/// A table of the source, and the size of its next slice.
#[derive(Debug)]
pub struct ReplicatedTable {
    /// The source's description.
    pub relation: Relation,
    /// The columns of the source's key that its changes lack.
    unsent_key: Vec<String>,
    slice: usize,
}

/// The local table, and how the columns that are sent relate to it.
struct ApplyTarget<'t> {
    relation: &'t Relation,
    unsent_key: &'t [String],
    plan: &'t CopyFrom,
    layout: &'t TableLayout,
    /// The value of each column of a new row, over the fields as parameters.
    values: &'t [Expr],
    /// The position in the table of each field.
    places: Vec<usize>,
    /// The fields by which a row is found, and their positions in the table.
    key_fields: Vec<usize>,
    key_places: Vec<usize>,
    /// Whether rows may be equal in those.
    has_twins: bool,
}

impl ReplicatedTable {
    /// A table of which nothing has been applied yet.
    pub fn new(relation: Relation, unsent_key: Vec<String>) -> ReplicatedTable {
        ReplicatedTable { relation, unsent_key, slice: FIRST_AND_MAX_SLICE_CHANGES.0 }
    }

    /// Applies inserts, updates and deletes as one statement, whose plan is the context's.
    #[crate::boxed]
    pub async fn apply(&mut self, context: &mut Context<'_>, mut changes: &[&StreamedChange]) -> Result<()> {
        let (program, layout) = (context.program, layout(context)?);
        let (PlanBody::CopyFrom(plan), Some(ProgramOp::Values(values))) =
            (&program.plan.body, program.source.as_ref().map(|source| &source.step))
        else {
            return Err(Error::internal("changes are applied without their plan"));
        };
        let target = ApplyTarget::new(&self.relation, &self.unsent_key, plan, &layout, &values[0]);
        while let Some(slice) = changes.split_off(..self.slice.min(changes.len())).filter(|slice| !slice.is_empty()) {
            let mut blamed = None;
            let written = async {
                let (mut net, origins, bytes) = target.net_effect(context, slice, &mut blamed).await?;
                let mut writer = TableWriter::new(layout.clone(), &plan.insert.rules);
                let written = writer.apply(context, &mut net).await;
                blamed = origins.get(writer.place).copied();
                written.and(Ok(bytes))
            };
            let bytes = written.await.map_err(|error| target.add_error_context(error, blamed.map(|at| slice[at])))?;
            let fitting = TARGET_SLICE_BYTES.saturating_mul(slice.len()) / bytes.max(1);
            self.slice = fitting.clamp(1, self.slice.max(4 * slice.len()).min(FIRST_AND_MAX_SLICE_CHANGES.1));
        }
        finish_statement(context).await.map_err(|error| target.add_error_context(error, None))
    }
}

impl<'t> ApplyTarget<'t> {
    /// A row is found by a unique key among the columns of the source's identity, or else by all of these.
    fn new(
        relation: &'t Relation,
        unsent_key: &'t [String],
        plan: &'t CopyFrom,
        layout: &'t TableLayout,
        values: &'t [Expr],
    ) -> ApplyTarget<'t> {
        let table = &layout.table;
        let place = |name: &String| table.visible_columns().find(|(_, column)| column.name == *name);
        let places: Vec<usize> = plan.names.iter().filter_map(place).map(|(place, _)| place).collect();
        let identity = places.iter().zip(&relation.columns).filter(|(_, column)| column.is_key);
        let identity: Vec<usize> = identity.map(|(place, _)| *place).collect();
        let unique = unique_key_within(table, &identity);
        let (has_twins, key_places) = (unique.is_none(), unique.unwrap_or(identity));
        let key_fields = key_places.iter().filter_map(|key| places.iter().position(|place| place == key)).collect();
        ApplyTarget { relation, unsent_key, plan, layout, values, places, key_fields, key_places, has_twins }
    }

    /// Whether several rows may have a key that names one row at the source.
    fn is_key_ambiguous(&self) -> bool {
        self.has_twins && self.relation.identity != ReplicaIdentity::Full
    }

    /// The error for a key that does not name one row.
    fn ambiguous_key_error(&self) -> Error {
        let table = &self.layout.table;
        let keys = table.all_indexes().filter(|index| index.identifies_rows()).map(|index| table.key_positions(index));
        let lacking =
            keys.min_by_key(|key| !self.key_places.iter().all(|place| key.contains(place))).unwrap_or_default();
        let lacking = lacking.into_iter().filter(|place| !self.key_places.contains(place)).map(|at| &table.columns[at]);
        let mut names = Vec::from_iter(self.unsent_key.iter().map(|name| format!("\"{name}\"")));
        if names.is_empty() {
            names.extend(lacking.filter(|column| !column.hidden).map(|column| format!("\"{}\"", column.name)));
        }
        let name = &self.relation.name;
        let message = match names.as_slice() {
            [] if self.key_fields.is_empty() => format!("the source sends no key of table \"{name}\""),
            [] => format!("several rows of table \"{name}\" have the key that the source has sent"),
            [one] => format!("the source does not send column {one} of the key of table \"{name}\""),
            all => format!("the source does not send the columns {} of the key of table \"{name}\"", all.join(", ")),
        };
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).with_hint(
            "Give the source's table a replica identity that is sent whole and is unique here, or REPLICA IDENTITY FULL. \
             Then make this transaction's changes here yourself, and SKIP it.",
        )
    }

    /// The writes of a slice, for each the position of its last change, and the bytes of the stored rows. On an error,
    /// `blamed` is the position of the change that caused it, if one did.
    async fn net_effect(
        &self,
        context: &mut Context<'_>,
        slice: &[&StreamedChange],
        blamed: &mut Option<usize>,
    ) -> Result<(Vec<RowChange>, Vec<usize>, usize)> {
        let (mut rows, mut keys) =
            (ReplicatedRows::new(self, context.new_memory_charge("the rows of a subscription")), Vec::new());
        for (at, streamed) in slice.iter().enumerate() {
            *blamed = Some(at);
            interrupt::spend_and_yield(8).await?;
            let key = old_tuple(&streamed.change).map(|old| self.key(context.env, old)).transpose()?;
            key.iter().for_each(|key| rows.add_wanted_key(key));
            keys.push(key);
        }
        *blamed = None;
        find::load_stored_rows(context, self, &mut rows).await?;
        let bytes = rows.bytes();
        for (at, (streamed, key)) in slice.iter().zip(keys).enumerate() {
            *blamed = Some(at);
            interrupt::spend_and_yield(16).await?;
            let (origin, old) = key.map(|key| self.take(&mut rows, &key)).transpose()?.unzip();
            let new = match &streamed.change {
                stream::Change::Insert { new, .. } | stream::Change::Update { new, .. } => {
                    Some(self.new_row(context, old, new).await?)
                }
                _ => None,
            };
            new.as_deref().map_or(Ok(()), |new| self.check_size(new))?;
            rows.put(origin, new, at);
        }
        let (changes, origins) = rows.into_changes();
        Ok((changes, origins, bytes))
    }

    fn take(&self, rows: &mut ReplicatedRows<'_>, key: &Row) -> Result<(usize, Row)> {
        let taken = rows.take(key).ok_or_else(missing_row_error)?;
        if self.is_key_ambiguous() && rows.has_row_with_key(key) { Err(self.ambiguous_key_error()) } else { Ok(taken) }
    }

    /// The values by which the row of an update or delete is found.
    fn key(&self, env: &Env, old: &Tuple) -> Result<Row> {
        self.check_width(old)?;
        if self.is_key_ambiguous() && (self.key_fields.is_empty() || !self.unsent_key.is_empty()) {
            return Err(self.ambiguous_key_error());
        }
        self.key_fields
            .iter()
            .map(|field| self.value(env, *field, &old[*field])?.ok_or_else(unsent_value_error))
            .collect()
    }

    /// Columns that are not sent keep their value in an update, and get their default in an insert.
    async fn new_row(&self, context: &mut Context<'_>, old: Option<Row>, new: &Tuple) -> Result<Row> {
        self.check_width(new)?;
        let mut fields = Vec::with_capacity(new.len());
        for (field, (datum, place)) in new.iter().zip(&self.places).enumerate() {
            let kept = || old.as_ref().map(|old| old[*place].clone());
            fields.push(self.value(context.env, field, datum)?.or_else(kept).ok_or_else(unsent_value_error)?);
        }
        context.env.set_params(fields);
        let Some(mut row) = old else { return context.evaluate(self.values, &[]).await };
        for place in &self.places {
            row[*place] = context.value(&self.values[*place], &[]).await?;
        }
        Ok(row)
    }

    /// The commit would refuse the row too, but could not say which one it is.
    fn check_size(&self, row: &[Value]) -> Result<()> {
        let limit = MAX_WRITE_BYTES;
        if row.iter().map(Value::size).sum::<usize>() < limit / 4 {
            return Ok(());
        }
        let (key, value) = self.layout.row_pair(row);
        let size = key.len() + value.len();
        if size > limit { Err(quorate_txn::Error::TooLarge { what: "a row", size, limit }.into()) } else { Ok(()) }
    }

    fn check_width(&self, tuple: &Tuple) -> Result<()> {
        if tuple.len() == self.places.len() {
            return Ok(());
        }
        let message = format!("the source sent {} values for {} columns", tuple.len(), self.places.len());
        Err(Error::new(SqlState::PROTOCOL_VIOLATION, message))
    }

    /// `None` if the value is unchanged.
    fn value(&self, env: &Env, field: usize, datum: &Datum) -> Result<Option<Value>> {
        let ty: &Type = &self.plan.fields[field];
        let value = match datum {
            Datum::Unchanged => return Ok(None),
            Datum::Null => Ok(Value::Null),
            Datum::Text(text) => {
                Encoding::Utf8.text(text.to_vec()).and_then(|text| Value::parse(&text, ty, &env.types))
            }
            Datum::Binary(_) => Err(Error::new(SqlState::PROTOCOL_VIOLATION, "the source sent a binary value unasked")),
        };
        value.map(Some).map_err(|error| error.with_context(format!("column {}", quote_ident(&self.plan.names[field]))))
    }

    /// Adds the table, the key and the position to an error that another attempt would meet again.
    fn add_error_context(&self, error: Error, streamed: Option<&StreamedChange>) -> Error {
        if error.is_retryable() {
            return error;
        }
        let table = format!("{}.{}", quote_ident(&self.relation.schema), quote_ident(&self.relation.name));
        let place = match streamed {
            Some(StreamedChange { commit, change }) => {
                let (kind, tuple) = match change {
                    stream::Change::Insert { new, .. } => ("INSERT into", Some(new)),
                    stream::Change::Update { .. } => ("UPDATE of", old_tuple(change)),
                    _ => ("DELETE from", old_tuple(change)),
                };
                let key = tuple.map(|tuple| self.key_text(tuple)).unwrap_or_default();
                format!("The {kind} {table} has the key {key}, and was committed at {commit}.")
            }
            None => format!("The changes are those of {table}."),
        };
        let detail = error.detail().map(|detail| format!("{detail}\n")).unwrap_or_default() + &place;
        error.with_detail(detail)
    }

    /// The source's own text, since the error may be that it cannot be read. A table without an identity shows all columns.
    fn key_text(&self, tuple: &Tuple) -> String {
        let is_shown = |field: &usize| self.key_fields.is_empty() || self.key_fields.contains(field);
        let shown = |datum: &Datum| match datum {
            Datum::Null => "null".to_owned(),
            Datum::Text(text) => String::from_utf8_lossy(text).chars().take(MAX_ERROR_VALUE_CHARS).collect(),
            Datum::Unchanged | Datum::Binary(_) => "?".to_owned(),
        };
        let fields = self.plan.names.iter().zip(tuple).enumerate().filter(|(field, _)| is_shown(field));
        let (names, values): (Vec<_>, Vec<_>) =
            fields.map(|(_, (name, datum))| (quote_ident(name), shown(datum))).unzip();
        format!("({})=({})", names.join(", "), values.join(", "))
    }
}

/// The positions of the columns of a key that no two rows share, if one lies within these.
fn unique_key_within(table: &Table, places: &[usize]) -> Option<Vec<usize>> {
    let keys = table.all_indexes().filter(|index| index.ready && index.identifies_rows());
    let is_within = |place: &usize| places.contains(place) && !table.columns[*place].nullable;
    keys.map(|index| table.key_positions(index)).find(|key| key.iter().all(is_within))
}

/// The values that name the row of an update or a delete.
fn old_tuple(change: &stream::Change) -> Option<&Tuple> {
    match change {
        stream::Change::Update { old: Some(old), .. } | stream::Change::Delete { old, .. } => Some(old.tuple()),
        stream::Change::Update { old: None, new, .. } => Some(new),
        stream::Change::Insert { .. } | stream::Change::Truncate { .. } => None,
    }
}

fn missing_row_error() -> Error {
    Error::new(SqlState::NO_DATA_FOUND, "a row that the source has changed does not exist here")
        .with_hint("Insert the row as it was before the change.")
}

fn unsent_value_error() -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, "the source has left out a large value that is needed here")
        .with_hint("Give the table REPLICA IDENTITY FULL at the source, and copy it again.")
}
