//! What a commit writes: new versions in place, with guards on the replaced ones that move them to History.

use super::version;
use crate::TxnId;
use bytes::Bytes;
use quorate_storage::{Error, Expect, Guard, Keyspace, Op};

/// Guards and writes of one Raft entry under construction.
#[derive(Debug, Default)]
pub struct Batch {
    /// Conditions at apply.
    pub guards: Vec<Guard>,
    pub ops: Vec<Op>,
}

impl Batch {
    /// An empty batch with room for the versions of `keys` keys.
    pub fn with_capacity(keys: usize) -> Batch {
        Batch { guards: Vec::with_capacity(keys + 1), ops: Vec::with_capacity(2 * keys + 1) }
    }

    /// Adds a condition.
    pub fn guard(&mut self, keyspace: Keyspace, key: Vec<u8>, expect: Expect) {
        self.guards.push(Guard { keyspace, key, expect });
    }

    /// Adds a write.
    pub fn put(&mut self, keyspace: Keyspace, key: Vec<u8>, value: Vec<u8>) {
        self.ops.push(Op::Put { keyspace, key, value });
    }

    /// Adds a removal.
    pub fn delete(&mut self, keyspace: Keyspace, key: Vec<u8>) {
        self.ops.push(Op::Delete { keyspace, key });
    }

    /// The Data values that it writes, by key.
    pub fn newest(&self) -> Vec<(Vec<u8>, Bytes)> {
        let newest = |op: &Op| match op {
            Op::Put { keyspace: Keyspace::Data, key, value } => Some((key.clone(), Bytes::copy_from_slice(value))),
            _ => None,
        };
        self.ops.iter().filter_map(newest).collect()
    }

    /// Makes `value` the newest version of `key` at `id`; `stored` is the Data value that it replaces, as read under
    /// the latch. Deleting a key that never existed writes nothing.
    pub fn version(
        &mut self,
        key: Vec<u8>,
        id: TxnId,
        value: Option<&[u8]>,
        stored: Option<&Bytes>,
    ) -> Result<(), Error> {
        let Some(stored) = stored else {
            self.guard(Keyspace::Data, key.clone(), Expect::Absent);
            if value.is_some() {
                self.put(Keyspace::Data, key, version::encode_newest(id, value));
            }
            return Ok(());
        };
        let old = version::newest_id(stored)?;
        if old >= id {
            return Err(Error::Damaged(format!("commit at {id} below a version at {old}")));
        }
        let (prefix, moved) = (old.0.to_be_bytes().to_vec(), version::history_key(&key, old));
        self.guard(Keyspace::Data, key.clone(), Expect::Moves { prefix, keyspace: Keyspace::History, key: moved });
        self.put(Keyspace::Data, key, version::encode_newest(id, value));
        Ok(())
    }
}
