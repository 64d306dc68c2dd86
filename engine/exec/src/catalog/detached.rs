//! Prepared transactions as SQL names them: by their gid, with their owner and database.
//!
//! ```text
//!   03 'b' gid     quorate_txn::detached::DetachedRecord; its `about` is a `PreparedAttributes`
//! ```
//! They sort before the descriptors, like all keys that change without a catalog change (see `store`).

use bincode::{Decode, Encode};
use quorate_net::codec;
use quorate_storage::Span;
use quorate_txn::detached::{DetachedRecord, DetachedStage};
use quorate_txn::history::holds::PREPARED_TXN_PREFIX;
use quorate_txn::{Attempt, TxnId};
use quorate_types::error::{Error, Result, SqlState};

/// Maximum length of a gid in bytes, as in PostgreSQL.
const MAX_GID_BYTES: usize = 199;
/// Maximum size of an encoded `PreparedAttributes`, in bytes.
const MAX_ATTRIBUTES_BYTES: usize = 4 << 10;

/// The SQL-level attributes of a prepared transaction.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PreparedAttributes {
    /// When it was prepared, in microseconds since 2000.
    pub prepared: i64,
    /// The role that prepared it.
    pub owner: String,
    /// The database in which it was prepared.
    pub database: String,
}

/// A row of `pg_prepared_xacts`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreparedTransaction {
    /// The name given in PREPARE TRANSACTION.
    pub gid: String,
    /// The commit attempt that is prepared.
    pub attempt: Attempt,
    /// The ID at which it will commit, unless it is rolled back.
    pub commit_id: TxnId,
    /// The owner, time and database.
    pub about: PreparedAttributes,
}

impl PreparedAttributes {
    /// Encodes the attributes for the transaction's record.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Decodes the attributes from a transaction's record.
    ///
    /// # Errors
    /// XX001 when it is damaged.
    pub fn of(detached: &DetachedRecord) -> Result<PreparedAttributes> {
        codec::decode(&detached.about, MAX_ATTRIBUTES_BYTES).map_err(|error| {
            Error::new(
                SqlState::DATA_CORRUPTED,
                format!("the record of a prepared transaction cannot be read: {error}"),
            )
        })
    }
}

/// The key of a prepared transaction.
pub fn detached_key(gid: &str) -> Vec<u8> {
    [&PREPARED_TXN_PREFIX, gid.as_bytes()].concat()
}

/// The keys of all prepared transactions.
pub fn detached_span() -> Span {
    Span::prefix(&PREPARED_TXN_PREFIX)
}

/// Whether a gid may be used.
///
/// # Errors
/// 22023 when it is too long.
pub fn check_gid(gid: &str) -> Result<()> {
    if gid.len() <= MAX_GID_BYTES {
        return Ok(());
    }
    let message = format!("transaction identifier \"{gid}\" is too long");
    Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).with_hint(format!("Use {MAX_GID_BYTES} bytes at most.")))
}

/// Selects the records of transactions that are prepared and wait for their client.
///
/// # Errors
/// XX001 when a record is damaged.
pub fn prepared_transactions(all: &[(Vec<u8>, DetachedRecord)]) -> Result<Vec<PreparedTransaction>> {
    let mut prepared = Vec::new();
    for (key, detached) in all {
        let (DetachedStage::Prepared(commit_id), Some(gid)) = (detached.stage, key.get(2..)) else { continue };
        let (gid, about) = (String::from_utf8_lossy(gid).into_owned(), PreparedAttributes::of(detached)?);
        prepared.push(PreparedTransaction { gid, attempt: detached.attempt, commit_id, about });
    }
    Ok(prepared)
}
