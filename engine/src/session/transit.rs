//! Charges for the data that a session exchanges with its client.

use super::Session;
use crate::error::Error;
use quorate_exec::{SessionMemory, TransitCharge, TransitSize};
use std::sync::Arc;

impl Session {
    /// The session's account, for the memory that the listener holds on its behalf.
    pub(crate) fn memory(&self) -> &Arc<SessionMemory> {
        &self.memory
    }

    /// Waits for the memory of a long message, unless its statement is cancelled or takes too long.
    pub(crate) async fn wait_for_message_memory(&self, size: TransitSize) -> Result<TransitCharge, Error> {
        let has_transaction = self.block.as_ref().is_some_and(|block| block.txn.is_some());
        let may_hold_locks = has_transaction || self.state.keeper.locked_name_count() > 0;
        let mut charge = self.memory.reserve_transit("a message of the client");
        self.run_stoppable(charge.wait_for(size, may_hold_locks, &self.gateway.runtime)).await?;
        Ok(charge)
    }
}
