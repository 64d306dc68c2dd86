//! The rows of one published table as messages.

use super::replay::{ReplayedOperation as RowOperation, UpdatePhase};
use super::selection::PublishedTableInfo;
use crate::Row;
use crate::dml::record::format::corrupt_record_error;
use crate::dml::record::{cast_row_to_version, is_converted};
use crate::eval::Env;
use crate::layout::TableLayout;
use crate::spill::put_value;
use bytes::{Bytes, BytesMut};
use quorate_pgclient::replication::{Change, Column, Datum, Message, OldRow, Relation, ReplicaIdentity, Tuple};
use quorate_planner::binder::bind_condition;
use quorate_planner::catalog::CatalogView;
use quorate_planner::catalog::publication::PublishedOperation;
use quorate_planner::plan::Expr;
use quorate_types::error::{Error, Result};
use quorate_types::{Encoding, Type, Value, row};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Types from this OID on are announced by name, as in PostgreSQL.
const FIRST_ANNOUNCED_TYPE_OID: u32 = 10_000;

/// The form of values that a consumer has asked for, with buffers to write them.
pub(super) struct ValueFormat {
    is_binary: bool,
    encoding: Encoding,
    text: String,
    bytes: Vec<u8>,
    /// Holds the values of a message, so that each needs no allocation.
    arena: BytesMut,
}

/// One table, in one version of the catalog.
pub(super) struct TableEncoder {
    pub layout: TableLayout,
    /// The OID under which its rows are sent.
    pub relation: u32,
    /// The messages that precede its first change: Type and Relation.
    pub description: Vec<Bytes>,
    /// The position in the row of each column that is sent, and whether it is part of the identity.
    columns: Vec<(usize, bool)>,
    is_full: bool,
    inserts: PublishedRowFilter,
    updates: PublishedRowFilter,
    deletes: PublishedRowFilter,
    constraints: Vec<IndexConstraint>,
}

/// The conditions of which one must hold, unless there are none; `None` if the operation is not published.
struct PublishedRowFilter(Option<Vec<Expr>>);

/// A secondary index that keeps rows out.
enum IndexConstraint {
    /// By its position among the indexes.
    Unique(usize),
    /// One with expressions, a predicate or operators, of which only the positions of its columns are known.
    Opaque(u32, Vec<usize>),
}

/// The hashes of the key that an update gives up in one index, and of the key that it takes. Those of an opaque constraint
/// are all equal.
pub(super) type UniqueKeyChange = (Option<u64>, Option<u64>);

/// The message of a net change.
pub(super) enum EncodedChange {
    Plain(Change),
    /// An update of unique values: it may have to be sent as the delete and the insert that follow it here.
    Moving([Change; 3], Vec<UniqueKeyChange>),
}

impl ValueFormat {
    pub fn new(is_binary: bool, encoding: Encoding) -> ValueFormat {
        ValueFormat { is_binary, encoding, text: String::new(), bytes: Vec::new(), arena: BytesMut::new() }
    }

    fn datum(&mut self, value: &Value, ty: &Type, env: &Env) -> Result<Datum> {
        if value.is_null() {
            return Ok(Datum::Null);
        }
        self.bytes.clear();
        if self.is_binary {
            self.encoding.encode_binary(value, ty, &mut self.bytes)?;
            // The length comes first.
            self.arena.extend_from_slice(self.bytes.get(4..).unwrap_or_default());
            return Ok(Datum::Binary(self.arena.split().freeze()));
        }
        self.text.clear();
        value.write_text(ty, &env.types, &mut self.text);
        if self.encoding == Encoding::Utf8 {
            self.arena.extend_from_slice(self.text.as_bytes());
        } else {
            self.encoding.encode(&self.text, &mut self.bytes)?;
            self.arena.extend_from_slice(&self.bytes);
        }
        Ok(Datum::Text(self.arena.split().freeze()))
    }
}

impl PublishedRowFilter {
    fn passes(&self, env: &Env, row: &[Value]) -> Result<bool> {
        let Some(conditions) = &self.0 else { return Ok(false) };
        for condition in conditions {
            if env.holds(condition, row)? {
                return Ok(true);
            }
        }
        Ok(conditions.is_empty())
    }
}

impl TableEncoder {
    /// `must_identify` describes a table that has no identity with all its columns as one, so that its rows can be deleted.
    pub fn new(member: &PublishedTableInfo, format: &ValueFormat, must_identify: bool) -> Result<TableEncoder> {
        let PublishedTableInfo { catalog, table, published } = member;
        let has_key = published.columns.iter().any(|column| column.is_key);
        let identity = match published.identity {
            _ if must_identify && !has_key => ReplicaIdentity::Full,
            'f' => ReplicaIdentity::Full,
            'i' => ReplicaIdentity::Index,
            'n' => ReplicaIdentity::Nothing,
            _ => ReplicaIdentity::Default,
        };
        let is_full = identity == ReplicaIdentity::Full;
        let filter = |operation| -> Result<PublishedRowFilter> {
            let bound = published.filters(operation).iter().map(|filter| bind_condition(catalog, table, filter));
            Ok(PublishedRowFilter(published.publishes(operation).then(|| bound.collect::<Result<_>>()).transpose()?))
        };
        let constraints =
            table.indexes.iter().enumerate().filter(|(_, it)| it.is_unique_or_exclusion()).map(|(place, index)| {
                if index.is_computed() || !index.exclusion.is_empty() {
                    let places = index.used_columns().into_iter().filter_map(|column| table.column_position(column));
                    IndexConstraint::Opaque(index.id.0, places.collect())
                } else {
                    IndexConstraint::Unique(place)
                }
            });
        Ok(TableEncoder {
            layout: TableLayout::new(table.clone()),
            relation: member.published_as_id(),
            description: describe_relation(catalog, member, identity, format.encoding)?,
            columns: published.columns.iter().map(|column| (column.place, column.is_key || is_full)).collect(),
            is_full,
            inserts: filter(PublishedOperation::Insert)?,
            updates: filter(PublishedOperation::Update)?,
            deletes: filter(PublishedOperation::Delete)?,
            constraints: constraints.collect(),
        })
    }

    /// The message for a row with these stored values before and after a commit, if the change is published.
    pub fn encode_net_change(
        &self,
        (old, new): (Option<&[u8]>, Option<&[u8]>),
        format: &mut ValueFormat,
        env: &Env,
    ) -> Result<Option<EncodedChange>> {
        let rows = self.apply_row_filter([self.decode(old)?, self.decode(new)?], env)?;
        let moves = match &rows {
            [Some(old), Some(new)] if self.can_split_update() => self.unique_key_changes(old, new),
            _ => Vec::new(),
        };
        let mut message = |phase| self.encode_message(&rows, phase, format, env);
        let whole = message(UpdatePhase::Whole)?;
        if moves.is_empty() {
            return Ok(whole.map(EncodedChange::Plain));
        }
        let halves = message(UpdatePhase::Early)?.zip(message(UpdatePhase::Late)?);
        Ok(whole.zip(halves).map(|(update, (delete, insert))| EncodedChange::Moving([update, delete, insert], moves)))
    }

    /// The message of an operation, if it is published.
    pub fn encode_operation(
        &self,
        operation: &RowOperation,
        format: &mut ValueFormat,
        env: &Env,
    ) -> Result<Option<Change>> {
        let rows = [self.decode(operation.old.as_deref())?, self.decode(operation.new.as_deref())?];
        self.encode_message(&self.apply_row_filter(rows, env)?, operation.phase, format, env)
    }

    /// Like [`TableEncoder::encode_operation`], for an update by a schema change whose rows have these layouts. `None` unless the consumer would
    /// notice it.
    pub fn encode_conversion(
        &self,
        operation: &RowOperation,
        [from, to]: &[TableLayout; 2],
        format: &mut ValueFormat,
        env: &Env,
    ) -> Result<Option<Change>> {
        let (Some(old), Some(new)) = (&operation.old, &operation.new) else { return Err(corrupt_record_error()) };
        let (old, new, table) = (from.decode(old)?, to.decode(new)?, &self.layout.table);
        let stored = [(&*from.table, &old[..]), (&*to.table, &new[..])];
        let is_sent = self.columns.iter().any(|(place, _)| is_converted(table.columns[*place].id, stored, &env.types));
        let mut empty = Vec::new();
        row::encode_row([], &mut empty);
        let new = cast_row_to_version(stored[1], table, &self.layout.decode(&empty)?, &env.types);
        let rows =
            self.apply_row_filter([Some(cast_row_to_version(stored[0], table, &new, &env.types)), Some(new)], env)?;
        if !is_sent && rows.iter().all(Option::is_some) {
            return Ok(None);
        }
        self.encode_message(&rows, operation.phase, format, env)
    }

    fn decode(&self, value: Option<&[u8]>) -> Result<Option<Row>> {
        value.map(|value| self.layout.decode(value)).transpose()
    }

    /// Those of the old and the new row of a change that pass the filter for its kind.
    fn apply_row_filter(&self, rows: [Option<Row>; 2], env: &Env) -> Result<[Option<Row>; 2]> {
        let filter = match &rows {
            [Some(_), Some(_)] => &self.updates,
            [None, _] => &self.inserts,
            [_, None] => &self.deletes,
        };
        let [old, new] = rows.map(|row| -> Result<Option<Row>> {
            let Some(row) = row else { return Ok(None) };
            Ok(filter.passes(env, &row)?.then_some(row))
        });
        Ok([old?, new?])
    }

    /// Whether an update can be sent as a delete and an insert.
    fn can_split_update(&self) -> bool {
        self.inserts.0.is_some() && self.deletes.0.is_some()
    }

    /// The message of filtered rows. So an update that takes a row into the filter or out of it becomes an insert or a delete.
    fn encode_message(
        &self,
        [old, new]: &[Option<Row>; 2],
        phase: UpdatePhase,
        format: &mut ValueFormat,
        env: &Env,
    ) -> Result<Option<Change>> {
        let rows = match phase {
            UpdatePhase::Early if self.can_split_update() => (old.as_ref(), None),
            UpdatePhase::Late if self.can_split_update() => (None, new.as_ref()),
            UpdatePhase::Early => (None, None),
            UpdatePhase::Whole | UpdatePhase::Late => (old.as_ref(), new.as_ref()),
        };
        match rows {
            (None, None) => Ok(None),
            (None, Some(new)) => self.insert(new, format, env).map(Some),
            (Some(old), None) => self.delete(old, format, env).map(Some),
            (Some(old), Some(new)) => self.update(old, new, format, env).map(Some),
        }
    }

    /// The insert of a stored row, if that is published.
    pub fn encode_insert(&self, value: &[u8], format: &mut ValueFormat, env: &Env) -> Result<Option<Change>> {
        let row = self.layout.decode(value)?;
        self.inserts.passes(env, &row)?.then(|| self.insert(&row, format, env)).transpose()
    }

    /// The delete of a stored row, if the consumer may have it.
    pub fn encode_delete(&self, value: &[u8], format: &mut ValueFormat, env: &Env) -> Result<Option<Change>> {
        let row = self.layout.decode(value)?;
        let was_sent = self.inserts.0.is_none() || self.inserts.passes(env, &row)? || self.updates.passes(env, &row)?;
        was_sent.then(|| self.delete(&row, format, env)).transpose()
    }

    fn insert(&self, new: &[Value], format: &mut ValueFormat, env: &Env) -> Result<Change> {
        Ok(Change::Insert { relation: self.relation, new: self.tuple(new, false, format, env)? })
    }

    fn delete(&self, old: &[Value], format: &mut ValueFormat, env: &Env) -> Result<Change> {
        Ok(Change::Delete { relation: self.relation, old: self.old_row(old, format, env)? })
    }

    fn update(&self, old: &[Value], new: &[Value], format: &mut ValueFormat, env: &Env) -> Result<Change> {
        let (old, new) = (self.old_row(old, format, env)?, self.tuple(new, false, format, env)?);
        let mut values = self.columns.iter().zip(old.tuple().iter().zip(&new));
        let needs_old = self.is_full || values.any(|((_, is_key), (old, new))| *is_key && old != new);
        Ok(Change::Update { relation: self.relation, old: needs_old.then_some(old), new })
    }

    fn old_row(&self, row: &[Value], format: &mut ValueFormat, env: &Env) -> Result<OldRow> {
        let tuple = self.tuple(row, true, format, env)?;
        Ok(if self.is_full { OldRow::Whole(tuple) } else { OldRow::Key(tuple) })
    }

    fn tuple(&self, row: &[Value], only_identity: bool, format: &mut ValueFormat, env: &Env) -> Result<Tuple> {
        let mut tuple = Vec::with_capacity(self.columns.len());
        for &(place, is_key) in &self.columns {
            let ty = self.layout.table.columns[place].ty.base();
            tuple.push(if only_identity && !is_key { Datum::Null } else { format.datum(&row[place], ty, env)? });
        }
        Ok(tuple)
    }

    fn unique_key_changes(&self, old: &[Value], new: &[Value]) -> Vec<UniqueKeyChange> {
        let moved = |constraint: &IndexConstraint| match constraint {
            IndexConstraint::Unique(place) => {
                let [old, new] = [old, new].map(|row| self.layout.secondary[*place].unique_key(row).map(|it| it.key));
                (old != new).then(|| (old.map(hash), new.map(hash)))
            }
            IndexConstraint::Opaque(index, places) => {
                let [old, new] = [old, new].map(|row| {
                    let mut bytes = Vec::new();
                    places.iter().for_each(|place| put_value(&row[*place], &mut bytes));
                    bytes
                });
                (old != new).then(|| (Some(hash(index)), Some(hash(index))))
            }
        };
        self.constraints.iter().filter_map(moved).collect()
    }
}

/// A hash that is the same on every node.
fn hash(key: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

fn describe_relation(
    catalog: &CatalogView,
    member: &PublishedTableInfo,
    identity: ReplicaIdentity,
    encoding: Encoding,
) -> Result<Vec<Bytes>> {
    let (target, mut messages, mut columns) = (&member.published.table, Vec::new(), Vec::new());
    let database = catalog.schema(target.schema).map(|schema| schema.database).unwrap_or_default();
    let name = |name: &str| {
        if encoding == Encoding::Utf8 || name.is_ascii() {
            return Ok(name.to_owned());
        }
        let message = format!("the name \"{name}\" cannot be replicated in the encoding {}", encoding.name());
        Err(Error::unsupported(message, "Connect with client_encoding=UTF8."))
    };
    // PostgreSQL sends an empty name for its own schema.
    let schema_name = |id| name(catalog.schema_name(id).filter(|name| *name != "pg_catalog").unwrap_or_default());
    for sent in &member.published.columns {
        let (ty, is_key) = (&sent.column.ty, sent.is_key || identity == ReplicaIdentity::Full);
        columns.push(Column { is_key, name: name(&sent.column.name)?, type_id: ty.oid(), modifier: ty.typmod() });
        if ty.oid() >= FIRST_ANNOUNCED_TYPE_OID {
            let base = ty.base();
            let extension = base.extension().and_then(|name| catalog.extension(database, name));
            let schema = schema_name(extension.map_or_else(|| catalog.schema_of_type(base), |it| it.schema))?;
            messages.push(Message::Type { id: ty.oid(), schema, name: name(&base.internal_name())? });
        }
    }
    let (id, schema) = (target.id.0, schema_name(target.schema)?);
    messages.push(Message::Relation(Relation { id, schema, name: name(&target.name)?, identity, columns }));
    let encode = |message: &Message| {
        let mut bytes = Vec::new();
        message.encode(&mut bytes);
        Bytes::from(bytes)
    };
    Ok(messages.iter().map(encode).collect())
}
