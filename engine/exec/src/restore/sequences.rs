//! The states at which sequences resume after a restore.
//!
//! A row can commit at a lower ID than the allocation of the block of values that it used, and applications may have
//! seen later values. So a sequence resumes at its furthest known state, not at its state in the image.

use super::CatalogRestore;
use crate::backup::image::{CatalogImage, progress};
use crate::backup::records::begin_read_only;
use crate::catalog::store::sequence_key;
use crate::sequence;
use crate::state::sequences::SequenceState;
use quorate_planner::catalog::{CatalogView, Sequence, SharedDescriptor};
use quorate_storage::Span;
use quorate_txn::Client;
use quorate_txn::history::{ChangeInterval, ChangeScan};
use quorate_types::error::Result;
use std::sync::Arc;

/// The furthest state of a sequence of the image. `last` has the latest definitions of this cluster's objects.
pub async fn furthest_sequence_state(
    client: &Client,
    image: &CatalogImage,
    last: &CatalogView,
    old: &Sequence,
) -> Result<SequenceState> {
    let mut states = vec![image.state_of(old)];
    if let Some(after) = image.past {
        let mut txn = begin_read_only(client).await?;
        // DROP and RESTART delete a counter.
        let renewed = last.sequence(old.id).map(|later| later.counter_id()).filter(|later| *later != old.counter_id());
        for key in [old.counter_id()].into_iter().chain(renewed).map(sequence_key) {
            let mut stored = txn.get(&key, None).await?;
            if stored.is_none() {
                let interval =
                    ChangeInterval { spans: vec![Span::point(&key)], after, upto: txn.read_id(), old_values: true };
                let newest_first = ChangeScan::new(interval).next(client).await?.unwrap_or_default();
                stored = newest_first.into_iter().find_map(|change| change.old);
            }
            states.extend(stored.map(|bytes| SequenceState::from_bytes(&bytes)).transpose()?);
        }
    }
    let is_possible = |state: &SequenceState| (old.options.min..=old.options.max).contains(&state.last);
    Ok(states.into_iter().filter(is_possible).max_by_key(|state| progress(old, *state)).unwrap_or(image.state_of(old)))
}

impl CatalogRestore {
    /// Advances an existing sequence past the values that the restored rows took from `old`.
    pub(super) async fn advance_existing_sequence(
        &mut self,
        client: &Client,
        (image, target): (&CatalogImage, &CatalogView),
        old: &Sequence,
        new: &Arc<Sequence>,
    ) -> Result<()> {
        let then = furthest_sequence_state(client, image, target, old).await?;
        let now = sequence::read_sequence_state(&mut begin_read_only(client).await?, new).await?;
        if progress(new, then) > progress(new, now) && (new.options.min..=new.options.max).contains(&then.last) {
            self.advanced.push((Sequence::clone(new), then));
            self.relied.push(SharedDescriptor::Sequence(new.clone()));
        }
        Ok(())
    }
}
