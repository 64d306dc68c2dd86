//! Reads of [large values](quorate_storage::large_value). They never change, so they need no admission and are not recorded.

use super::read::MAX_READ_REPLY_BYTES;
use crate::TxnId;
use crate::api::{Blob, ReadResult, Reply};
use crate::participant::service::{EarlyReply, Participant};
use crate::record::Intent;
use bytes::Bytes;
use quorate_storage::large_value::{LargeRow, LargeValueRef};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Engine, Error, Keyspace};
use std::sync::Arc;

/// A large value of the row with this key, if the engine has it.
pub(in crate::participant) fn find(
    engine: &dyn Engine,
    row_key: &[u8],
    reference: LargeValueRef,
) -> Result<Option<Bytes>, Error> {
    let key = reference.key(row_key);
    if let Some(value) = engine.get(Keyspace::Values, &key)? {
        return Ok(Some(value));
    }
    // A committed intent stands for its version before it is resolved.
    if let Some(stored) = engine.get(Keyspace::Lock, row_key)?.filter(|_| !planted("intent-value-unseen"))
        && let Some(row) = Intent::decode(&stored)?.value
        && let Some((_, value)) = LargeRow::parse(&row).and_then(|it| it.attached().find(|(own, _)| *own == reference))
    {
        return Ok(Some(row.slice_ref(value)));
    }
    // The intent may have been resolved between the two reads.
    engine.get(Keyspace::Values, &key)
}

impl Participant {
    /// Handles a [`crate::api::Request::LargeValues`].
    pub(in crate::participant) async fn large_values(
        self: &Arc<Self>,
        view: &ReplicaView,
        read_id: TxnId,
        wanted: Vec<(Vec<u8>, LargeValueRef)>,
    ) -> Result<Reply, EarlyReply> {
        let mut results = Vec::new();
        let mut bytes = 0;
        for (key, reference) in wanted {
            let value = find(self.engine.as_ref(), &key, reference).map_err(|error| self.on_engine_error(error))?;
            bytes += value.as_ref().map_or(0, Bytes::len);
            results.push(ReadResult::Value(value.map(Blob)));
            if bytes >= MAX_READ_REPLY_BYTES {
                break;
            }
        }
        // A missing value is damage, unless it was collected, or was written under a newer leader.
        if results.contains(&ReadResult::Value(None)) {
            self.check_not_collected(read_id)?;
            self.confirm_leadership().await?;
            self.current_view(view.descriptor.generation)?;
        }
        Ok(Reply::Rows { results, newest: None, drawn: None, speculated: None })
    }
}
