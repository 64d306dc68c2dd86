//! Chooses the commit path: the cheapest that is safe and likely to end soon.
//!
//! ```text
//!   ONE    all writes lie in one range and fit into one proposal
//!   FAST   2 to 16 ranges, each with at most 1,024 keys and 256 KiB, and none of the reasons below
//!   3PC    otherwise
//! ```
//! One-round commit has one weakness: if its coordinator dies, every participant must be asked before the outcome is known.
//! [`crate::FallbackReason`] lists the cases where that is likely to matter, or where one round is impossible. Two cases are
//! left out on purpose: reads in unreachable ranges make either path fail, and the refresh follows ranges that move.

use crate::TxnId;
use crate::router::AvailabilityRisk;
use crate::trace::FallbackReason;
use crate::transaction::options::CommitProtocol;
use quorate_storage::RangeId;
use quorate_storage::mutation::planted;

/// Maximum number of ranges on path FAST.
const MAX_FAST_PATH_RANGES: usize = 16;
/// Maximum keys per participant on path FAST.
const MAX_FAST_KEYS: usize = 1024;
/// Maximum bytes of writes per participant on path FAST.
const MAX_FAST_BYTES: usize = 256 << 10;
/// A range's writes beyond this many bytes are sent in chunks before the votes.
pub(in crate::transaction) const MAX_UNCHUNKED_WRITE_BYTES: usize = 1 << 20;
/// After this many refusals of its commit ID, a commit locks its keys before it chooses the ID.
const MAX_COMMIT_ID_PUSHES: usize = 2;

/// The size of a commit's writes in one range.
#[derive(Clone, Copy, Debug)]
pub(in crate::transaction) struct WriteSize {
    pub range: RangeId,
    pub keys: usize,
    pub bytes: usize,
}

/// The history of a commit's earlier attempts.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::transaction) struct EarlierAttempts {
    /// The number of attempts that were refused for their commit ID.
    pub pushes: usize,
    /// Whether one met a range that had been split or moved.
    pub moved: bool,
    /// Whether one was too large for a single entry.
    pub large: bool,
    /// The next commit ID must be above it.
    pub above: TxnId,
}

impl EarlierAttempts {
    /// Notes an attempt that was refused for IDs up to `above`; `for_good` if it had already tried several IDs.
    pub fn record_push(&mut self, for_good: bool, above: TxnId) {
        self.above = self.above.max(above);
        self.pushes += if for_good { MAX_COMMIT_ID_PUSHES } else { 1 };
    }
}

/// A commit path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::transaction) enum PathChoice {
    One,
    Fast,
    ThreePhase(FallbackReason),
}

/// Chooses the path for a commit with these loads, one per range. `suspicion` is called only if it matters.
pub(super) fn choose(
    loads: &[WriteSize],
    past: EarlierAttempts,
    protocol: CommitProtocol,
    changes_catalog: bool,
    suspicion: impl Fn(usize) -> Option<AvailabilityRisk>,
) -> PathChoice {
    let several = loads.len() > 1;
    let large = past.large || loads.iter().any(|load| load.bytes > MAX_UNCHUNKED_WRITE_BYTES);
    let pushed = past.pushes >= MAX_COMMIT_ID_PUSHES;
    // The protocol is a choice among several ranges. In one, readers could push the commit for ever if nothing made them wait.
    if !several && !large {
        let falls_back = pushed && !planted("pushed-for-ever");
        return if falls_back { PathChoice::ThreePhase(FallbackReason::Pushed) } else { PathChoice::One };
    }
    if several && protocol == CommitProtocol::ThreePhase {
        return PathChoice::ThreePhase(FallbackReason::Requested);
    }
    if changes_catalog && several {
        return PathChoice::ThreePhase(FallbackReason::Catalog);
    }
    let fits = |load: &WriteSize| load.keys <= MAX_FAST_KEYS && load.bytes <= MAX_FAST_BYTES;
    if large || loads.len() > MAX_FAST_PATH_RANGES || (several && !loads.iter().all(fits)) {
        return PathChoice::ThreePhase(FallbackReason::Size);
    }
    if protocol == CommitProtocol::OneRound {
        return PathChoice::Fast;
    }
    if pushed {
        return PathChoice::ThreePhase(FallbackReason::Pushed);
    }
    if past.moved {
        return PathChoice::ThreePhase(FallbackReason::Moved);
    }
    let suspicious =
        loads.iter().enumerate().find_map(|(at, load)| Some(FallbackReason::Suspicious(load.range, suspicion(at)?)));
    suspicious.map_or(PathChoice::Fast, PathChoice::ThreePhase)
}

#[cfg(test)]
mod tests {
    use super::*;
    use CommitProtocol::{Auto, OneRound, ThreePhase};

    const SMALL: WriteSize = WriteSize { range: RangeId(4), keys: 3, bytes: 300 };

    fn way(loads: &[WriteSize], past: EarlierAttempts, protocol: CommitProtocol) -> PathChoice {
        choose(loads, past, protocol, false, |_| None)
    }

    #[test]
    fn the_cheapest_way_that_fits() {
        let fresh = EarlierAttempts::default();
        assert_eq!(way(&[SMALL], fresh, Auto), PathChoice::One);
        assert_eq!(way(&[SMALL; 2], fresh, Auto), PathChoice::Fast);
        assert_eq!(way(&[SMALL; 16], fresh, Auto), PathChoice::Fast);
        assert_eq!(way(&[SMALL; 17], fresh, Auto), PathChoice::ThreePhase(FallbackReason::Size));
        let keys = WriteSize { keys: MAX_FAST_KEYS + 1, ..SMALL };
        let bytes = WriteSize { bytes: MAX_FAST_BYTES + 1, ..SMALL };
        let chunks = WriteSize { bytes: MAX_UNCHUNKED_WRITE_BYTES + 1, ..SMALL };
        for large in [keys, bytes, chunks] {
            assert_eq!(way(&[SMALL, large], fresh, Auto), PathChoice::ThreePhase(FallbackReason::Size));
        }
        assert_eq!(way(&[bytes], fresh, Auto), PathChoice::One, "it fits into a proposal");
        assert_eq!(way(&[chunks], fresh, Auto), PathChoice::ThreePhase(FallbackReason::Size));
        let large = EarlierAttempts { large: true, ..fresh };
        assert_eq!(way(&[SMALL], large, OneRound), PathChoice::ThreePhase(FallbackReason::Size));
    }

    #[test]
    fn reasons_for_three_phases() {
        let pushed = EarlierAttempts { pushes: 2, ..EarlierAttempts::default() };
        let moved = EarlierAttempts { pushes: 1, moved: true, ..EarlierAttempts::default() };
        assert_eq!(
            way(&[SMALL; 2], EarlierAttempts { pushes: 1, ..EarlierAttempts::default() }, Auto),
            PathChoice::Fast
        );
        assert_eq!(way(&[SMALL; 2], pushed, Auto), PathChoice::ThreePhase(FallbackReason::Pushed));
        assert_eq!(way(&[SMALL], pushed, Auto), PathChoice::ThreePhase(FallbackReason::Pushed));
        assert_eq!(way(&[SMALL; 2], moved, Auto), PathChoice::ThreePhase(FallbackReason::Moved));
        assert_eq!(way(&[SMALL], moved, Auto), PathChoice::One);
        assert_eq!(
            way(&[SMALL; 2], EarlierAttempts::default(), ThreePhase),
            PathChoice::ThreePhase(FallbackReason::Requested)
        );
        assert_eq!(
            way(&[SMALL], EarlierAttempts::default(), ThreePhase),
            PathChoice::One,
            "one group decides it anyway"
        );
        let catalog = choose(&[SMALL; 2], EarlierAttempts::default(), OneRound, true, |_| None);
        assert_eq!(catalog, PathChoice::ThreePhase(FallbackReason::Catalog));
        let suspect = |at| (at == 1).then_some(AvailabilityRisk::Far);
        let other = WriteSize { range: RangeId(9), ..SMALL };
        let far = choose(&[SMALL, other], EarlierAttempts::default(), Auto, false, suspect);
        assert_eq!(far, PathChoice::ThreePhase(FallbackReason::Suspicious(RangeId(9), AvailabilityRisk::Far)));
    }

    #[test]
    fn one_round_yields_only_to_what_cannot_be() {
        let past = EarlierAttempts { pushes: 9, moved: true, ..EarlierAttempts::default() };
        assert_eq!(choose(&[SMALL; 2], past, OneRound, false, |_| Some(AvailabilityRisk::Far)), PathChoice::Fast);
        assert_eq!(way(&[SMALL], past, OneRound), PathChoice::ThreePhase(FallbackReason::Pushed));
        assert_eq!(way(&[SMALL; 17], past, OneRound), PathChoice::ThreePhase(FallbackReason::Size));
    }
}
