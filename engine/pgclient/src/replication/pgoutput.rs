//! The messages of the output plugin `pgoutput`.
//!
//! ```text
//!   Begin  Origin?  ( Type* Relation | Change | Logical )*  Commit
//! ```
//! A change names its table by an OID of the sender. The last [`Relation`] with that OID describes it.

use super::reader::ReadFields;
use super::{Lsn, MalformedMessage};
use bytes::{Buf, BufMut, Bytes};

/// One message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// A transaction begins.
    Begin {
        /// The position of its commit.
        commit: Lsn,
        /// The time of its commit.
        time: i64,
        /// The transaction's ID at the sender.
        xid: u32,
    },
    /// A transaction ends.
    Commit {
        /// The position of the commit.
        commit: Lsn,
        /// The position behind the commit, from which a consumer goes on.
        end: Lsn,
        /// The time of the commit.
        time: i64,
    },
    /// The sender has got this transaction by replication itself.
    Origin {
        /// The position of the commit at the origin.
        commit: Lsn,
        /// The name of the origin.
        name: String,
    },
    /// Describes a table, before its first change and after each change of its definition.
    Relation(Relation),
    /// Names a type that is not built in.
    Type {
        /// The type's OID at the sender.
        id: u32,
        /// The type's schema.
        schema: String,
        /// The type's name.
        name: String,
    },
    /// Changes rows.
    Change(Change),
    /// A message of `pg_logical_emit_message`.
    Logical {
        /// Whether it is part of a transaction.
        is_transactional: bool,
        /// The message's position in the stream.
        position: Lsn,
        /// The name under which its author tells it from those of others.
        prefix: String,
        /// The bytes that its author gave.
        content: Bytes,
    },
}

/// A change of rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A new row.
    Insert {
        /// The table.
        relation: u32,
        /// The row.
        new: Tuple,
    },
    /// A changed row.
    Update {
        /// The table.
        relation: u32,
        /// The row before; `None` if the new one has its identity.
        old: Option<OldRow>,
        /// The row afterwards.
        new: Tuple,
    },
    /// A deleted row.
    Delete {
        /// The table.
        relation: u32,
        /// The row.
        old: OldRow,
    },
    /// Emptied tables.
    Truncate {
        /// The tables.
        relations: Vec<u32>,
        /// Whether the statement had CASCADE.
        cascades: bool,
        /// Whether the statement had RESTART IDENTITY.
        restarts_identity: bool,
    },
}

/// A row before its change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OldRow {
    /// The columns of its identity; the others are NULL.
    Key(Tuple),
    /// All columns.
    Whole(Tuple),
}

/// One value for each column of the [`Relation`].
pub type Tuple = Vec<Datum>;

/// The value of a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Datum {
    /// No value.
    Null,
    /// A large value that an update has left as it was, and that is not sent.
    Unchanged,
    /// A value in its text form.
    Text(Bytes),
    /// A value in its binary form.
    Binary(Bytes),
}

/// A table, as far as it is published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relation {
    /// The table's OID at the sender, by which changes name it.
    pub id: u32,
    /// The table's schema.
    pub schema: String,
    /// The table's name.
    pub name: String,
    /// The table's replica identity.
    pub identity: ReplicaIdentity,
    /// The published columns, in the order of the values of a tuple.
    pub columns: Vec<Column>,
}

/// The means by which updates and deletes name their row, with the letters of `pg_class.relreplident`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum ReplicaIdentity {
    /// The primary key.
    Default = b'd',
    /// No columns; updates and deletes cannot be sent.
    Nothing = b'n',
    /// All columns; several rows may be equal in them.
    Full = b'f',
    /// The columns of a unique index.
    Index = b'i',
}

/// A column of a [`Relation`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// Whether it is part of the replica identity.
    pub is_key: bool,
    /// The column's name.
    pub name: String,
    /// The OID of its type.
    pub type_id: u32,
    /// The modifier of its type, or -1.
    pub modifier: i32,
}

impl Message {
    /// Appends the message.
    pub fn encode(&self, out: &mut impl BufMut) {
        match self {
            Message::Begin { commit, time, xid } => {
                out.put_u8(b'B');
                out.put_u64(commit.0);
                out.put_i64(*time);
                out.put_u32(*xid);
            }
            Message::Commit { commit, end, time } => {
                out.put_slice(b"C\0");
                out.put_u64(commit.0);
                out.put_u64(end.0);
                out.put_i64(*time);
            }
            Message::Origin { commit, name } => {
                out.put_u8(b'O');
                out.put_u64(commit.0);
                put_names(out, &[name]);
            }
            Message::Relation(relation) => relation.encode(out),
            Message::Type { id, schema, name } => {
                out.put_u8(b'Y');
                out.put_u32(*id);
                put_names(out, &[schema, name]);
            }
            Message::Change(change) => change.encode(out),
            Message::Logical { is_transactional, position, prefix, content } => {
                out.put_slice(&[b'M', u8::from(*is_transactional)]);
                out.put_u64(position.0);
                put_names(out, &[prefix]);
                put_length_prefixed(out, content);
            }
        }
    }

    /// Reads the body of one XLogData.
    pub fn decode(mut bytes: Bytes) -> Result<Message, MalformedMessage> {
        let body = &mut bytes;
        let message = match body.try_get_u8()? {
            b'B' => Message::Begin { commit: body.lsn()?, time: body.try_get_i64()?, xid: body.try_get_u32()? },
            b'C' => {
                let _flags = body.try_get_u8()?;
                Message::Commit { commit: body.lsn()?, end: body.lsn()?, time: body.try_get_i64()? }
            }
            b'O' => Message::Origin { commit: body.lsn()?, name: body.name()? },
            b'R' => Message::Relation(Relation::decode(body)?),
            b'Y' => Message::Type { id: body.try_get_u32()?, schema: read_schema_name(body)?, name: body.name()? },
            b'M' => Message::Logical {
                is_transactional: body.try_get_u8()? & 1 != 0,
                position: body.lsn()?,
                prefix: body.name()?,
                content: body.counted()?,
            },
            kind => Message::Change(Change::decode(kind, body)?),
        };
        if bytes.is_empty() { Ok(message) } else { Err(MalformedMessage("a message goes on behind its end")) }
    }
}

impl Change {
    /// The tables that it changes.
    pub fn relations(&self) -> &[u32] {
        match self {
            Change::Insert { relation, .. } | Change::Update { relation, .. } | Change::Delete { relation, .. } => {
                std::slice::from_ref(relation)
            }
            Change::Truncate { relations, .. } => relations,
        }
    }

    fn encode(&self, out: &mut impl BufMut) {
        let (kind, relation, old, new) = match self {
            Change::Insert { relation, new } => (b'I', relation, None, Some(new)),
            Change::Update { relation, old, new } => (b'U', relation, old.as_ref(), Some(new)),
            Change::Delete { relation, old } => (b'D', relation, Some(old), None),
            Change::Truncate { relations, cascades, restarts_identity } => {
                out.put_u8(b'T');
                out.put_u32(relations.len() as u32);
                out.put_u8(u8::from(*cascades) | u8::from(*restarts_identity) << 1);
                relations.iter().for_each(|relation| out.put_u32(*relation));
                return;
            }
        };
        out.put_u8(kind);
        out.put_u32(*relation);
        match old {
            Some(OldRow::Key(old)) => put_tuple(out, b'K', old),
            Some(OldRow::Whole(old)) => put_tuple(out, b'O', old),
            None => {}
        }
        if let Some(new) = new {
            put_tuple(out, b'N', new);
        }
    }

    fn decode(kind: u8, body: &mut Bytes) -> Result<Change, MalformedMessage> {
        Ok(match kind {
            b'I' => Change::Insert { relation: body.try_get_u32()?, new: read_new_row(body)? },
            b'U' => {
                Change::Update { relation: body.try_get_u32()?, old: read_old_row(body)?, new: read_new_row(body)? }
            }
            b'D' => Change::Delete {
                relation: body.try_get_u32()?,
                old: read_old_row(body)?.ok_or(MalformedMessage("a delete lacks its row"))?,
            },
            b'T' => {
                let (count, options) = (body.try_get_u32()?, body.try_get_u8()?);
                let relations = (0..count).map(|_| body.try_get_u32()).collect::<Result<_, _>>()?;
                Change::Truncate { relations, cascades: options & 1 != 0, restarts_identity: options & 2 != 0 }
            }
            _ => return Err(MalformedMessage("a message of pgoutput is of an unknown kind")),
        })
    }
}

impl OldRow {
    /// The values of the old row, of either kind.
    pub fn tuple(&self) -> &Tuple {
        let (OldRow::Key(tuple) | OldRow::Whole(tuple)) = self;
        tuple
    }
}

impl Relation {
    fn encode(&self, out: &mut impl BufMut) {
        out.put_u8(b'R');
        out.put_u32(self.id);
        put_names(out, &[&self.schema, &self.name]);
        out.put_u8(self.identity as u8);
        out.put_u16(self.columns.len() as u16);
        for column in &self.columns {
            out.put_u8(u8::from(column.is_key));
            put_names(out, &[&column.name]);
            out.put_u32(column.type_id);
            out.put_i32(column.modifier);
        }
    }

    fn decode(body: &mut Bytes) -> Result<Relation, MalformedMessage> {
        let (id, schema, name, letter) =
            (body.try_get_u32()?, read_schema_name(body)?, body.name()?, body.try_get_u8()?);
        let identities =
            [ReplicaIdentity::Default, ReplicaIdentity::Nothing, ReplicaIdentity::Full, ReplicaIdentity::Index];
        let identity = identities.into_iter().find(|identity| *identity as u8 == letter);
        let identity = identity.ok_or(MalformedMessage("a replica identity is of an unknown kind"))?;
        let mut columns = Vec::new();
        for _ in 0..body.try_get_u16()? {
            columns.push(Column {
                is_key: body.try_get_u8()? & 1 != 0,
                name: body.name()?,
                type_id: body.try_get_u32()?,
                modifier: body.try_get_i32()?,
            });
        }
        Ok(Relation { id, schema, name, identity, columns })
    }
}

/// PostgreSQL sends an empty name for its own schema.
fn read_schema_name(body: &mut Bytes) -> Result<String, MalformedMessage> {
    body.name().map(|name| if name.is_empty() { "pg_catalog".to_owned() } else { name })
}

fn read_old_row(body: &mut Bytes) -> Result<Option<OldRow>, MalformedMessage> {
    let kind = match body.first() {
        Some(b'K') => OldRow::Key,
        Some(b'O') => OldRow::Whole,
        _ => return Ok(None),
    };
    body.advance(1);
    read_tuple(body).map(kind).map(Some)
}

fn read_new_row(body: &mut Bytes) -> Result<Tuple, MalformedMessage> {
    if body.try_get_u8()? == b'N' { read_tuple(body) } else { Err(MalformedMessage("a change lacks its new row")) }
}

fn read_tuple(body: &mut Bytes) -> Result<Tuple, MalformedMessage> {
    let count = usize::from(body.try_get_u16()?);
    let mut tuple = Vec::with_capacity(count.min(body.len()));
    for _ in 0..count {
        tuple.push(match body.try_get_u8()? {
            b'n' => Datum::Null,
            b'u' => Datum::Unchanged,
            b't' => Datum::Text(body.counted()?),
            b'b' => Datum::Binary(body.counted()?),
            _ => return Err(MalformedMessage("a value is of an unknown kind")),
        });
    }
    Ok(tuple)
}

fn put_tuple(out: &mut impl BufMut, kind: u8, tuple: &Tuple) {
    out.put_u8(kind);
    out.put_u16(tuple.len() as u16);
    for datum in tuple {
        let (kind, value) = match datum {
            Datum::Null => (b'n', None),
            Datum::Unchanged => (b'u', None),
            Datum::Text(value) => (b't', Some(value)),
            Datum::Binary(value) => (b'b', Some(value)),
        };
        out.put_u8(kind);
        if let Some(value) = value {
            put_length_prefixed(out, value);
        }
    }
}

fn put_length_prefixed(out: &mut impl BufMut, bytes: &[u8]) {
    out.put_u32(bytes.len() as u32);
    out.put_slice(bytes);
}

fn put_names(out: &mut impl BufMut, names: &[&str]) {
    for name in names {
        out.put_slice(name.as_bytes());
        out.put_u8(0);
    }
}
