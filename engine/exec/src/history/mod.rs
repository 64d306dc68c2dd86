//! The past of tables: their changes as rows, cursors and replication slots. `undo.rs` and `space.rs` build on it.
//!
//! All of it reads changes through [`quorate_txn::history`], and decodes them with the catalog of each commit.
//!
//! | file | what it does |
//! |---|---|
//! | `timeline.rs` | the tables as they were at each ID of an interval |
//! | `stored.rs` | the changed rows of an interval as they are stored |
//! | `rows.rs`, `transitions.rs`, `json.rs` | `quorate.changes` |
//! | `cursors.rs` | named cursors, waiting for changes |
//! | `slots.rs`, `slot_calls.rs` | replication slots; their functions and their view |
//!
//! Invariant: applying the changes of `(a, b]` to the tables as of `a` gives the tables as of `b`.
//! Invariant: the changes of a table are shown only to a role that may read all of it.

mod cursors;
mod json;
mod rows;
mod slot_calls;
pub mod slots;
mod stored;
pub(crate) mod timeline;
mod transitions;

pub(crate) use rows::ChangeRows;
pub(crate) use slot_calls::slot_rows;
pub use timeline::catalog_with_dropped_objects;
pub(crate) use timeline::{
    CatalogTimeline, direct_table_rights, object_of, require_select_rights, table_and_ancestors,
};

use crate::catalog::store::descriptor_key;
use crate::upgrade::cluster_version_error;
use quorate_storage::{Feature, Span};
use quorate_txn::{Client, Transaction, TxnId, TxnOptions};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};

/// The keys of all descriptors.
pub(crate) fn descriptors_span() -> Span {
    Span::new(descriptor_key(0), Span::point(&descriptor_key(u32::MAX)).end)
}

/// Fails while nodes of an earlier release may be in the cluster.
pub(crate) fn require_changes_feature(client: &Client, what: &str) -> Result<()> {
    require_feature(client, Feature::Changes, what)
}

fn require_feature(client: &Client, feature: Feature, what: &str) -> Result<()> {
    if client.version().has(feature) {
        return Ok(());
    }
    let message = format!("{what} needs cluster version {}", feature.min_version());
    Err(cluster_version_error(message))
}

/// Begins a transaction that reads the newest state.
pub(crate) async fn begin_latest_read(client: &Client) -> Result<Transaction> {
    Ok(client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?)
}

/// A transaction ID that a statement gives; `None` for NULL.
pub(crate) fn id_of(value: &Value) -> Result<Option<TxnId>> {
    let negative = |id| Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{id} is not a transaction ID"));
    value.as_i64().map(|id| u64::try_from(id).map(TxnId).map_err(|_| negative(id))).transpose()
}

fn id_value(id: TxnId) -> Value {
    Value::Int8(i64::try_from(id.0).unwrap_or(i64::MAX))
}

/// Rewords an error of a history read for the SQL user.
pub(crate) fn history_read_error(error: quorate_txn::Error) -> Error {
    let quorate_txn::Error::TooOld { read_id, floor } = error else { return error.into() };
    Error::new(SqlState::SNAPSHOT_TOO_OLD, format!("the changes after transaction {read_id} are no longer kept"))
        .with_detail(format!("The history that is kept begins at {floor}."))
        .with_hint("The cluster setting retention says how long it is kept; a cursor keeps it up to hold_limit.")
}
