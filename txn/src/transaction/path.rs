//! Chooses the commit path: the cheapest that is safe and likely to end soon.
//!
//! ```text
//!   ONE    all writes lie in one range and fit into one proposal
//!   FAST   2 to 16 ranges, each with at most 1,024 keys and 256 KiB, and none of the reasons below
//!   3PC    otherwise
//! ```
//! One-round commit has one weakness: if its coordinator dies, every participant must be asked before the outcome is known.
//! [`crate::Reason`] lists the cases where that is likely to matter, or where one round is impossible. Two cases are
//! left out on purpose: reads in unreachable ranges make either path fail, and the refresh follows ranges that move.

use super::options::CommitProtocol;
use crate::TxnId;
use crate::router::Suspicion;
use crate::trace::Reason;
use quorate_storage::RangeId;

/// Maximum number of ranges on path FAST.
const MOST_FAST: usize = 16;
/// Maximum keys per participant on path FAST.
const MOST_FAST_KEYS: usize = 1024;
/// Maximum bytes of writes per participant on path FAST.
const MOST_FAST_BYTES: usize = 256 << 10;
/// A range's writes beyond this many bytes are sent in chunks before the votes.
pub(super) const PROPOSAL_BYTES: usize = 1 << 20;
/// After this many refusals of its commit ID, a commit locks its keys before it chooses the ID.
const MOST_PUSHES: usize = 2;

/// The size of a commit's writes in one range.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub range: RangeId,
    pub keys: usize,
    pub bytes: usize,
}

/// The history of a commit's earlier attempts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Past {
    /// The number of attempts that were refused for their commit ID.
    pub pushes: usize,
    /// Whether one met a range that had been split or moved.
    pub moved: bool,
    /// Whether one was too large for a single entry.
    pub large: bool,
    /// The next commit ID must be above it.
    pub above: TxnId,
}

impl Past {
    /// Notes an attempt that was refused for IDs up to `above`; `for_good` if it had already tried several IDs.
    pub fn pushed(&mut self, for_good: bool, above: TxnId) {
        self.above = self.above.max(above);
        self.pushes += if for_good { MOST_PUSHES } else { 1 };
    }
}

/// A commit path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    One,
    Fast,
    ThreePhase(Reason),
}

/// Chooses the path for a commit with these loads, one per range. `suspicion` is called only if it matters.
pub(super) fn choose(
    loads: &[Load],
    past: Past,
    protocol: CommitProtocol,
    changes_catalog: bool,
    suspicion: impl Fn(usize) -> Option<Suspicion>,
) -> Way {
    let several = loads.len() > 1;
    let large = past.large || loads.iter().any(|load| load.bytes > PROPOSAL_BYTES);
    let pushed = past.pushes >= MOST_PUSHES;
    if !several && !large && (!pushed || protocol == CommitProtocol::OneRound) {
        return Way::One;
    }
    if several && protocol == CommitProtocol::ThreePhase {
        return Way::ThreePhase(Reason::Requested);
    }
    if changes_catalog && several {
        return Way::ThreePhase(Reason::Catalog);
    }
    let fits = |load: &Load| load.keys <= MOST_FAST_KEYS && load.bytes <= MOST_FAST_BYTES;
    if large || loads.len() > MOST_FAST || (several && !loads.iter().all(fits)) {
        return Way::ThreePhase(Reason::Size);
    }
    if protocol == CommitProtocol::OneRound {
        return Way::Fast;
    }
    if pushed {
        return Way::ThreePhase(Reason::Pushed);
    }
    if past.moved {
        return Way::ThreePhase(Reason::Moved);
    }
    let suspicious =
        loads.iter().enumerate().find_map(|(at, load)| Some(Reason::Suspicious(load.range, suspicion(at)?)));
    suspicious.map_or(Way::Fast, Way::ThreePhase)
}

#[cfg(test)]
mod tests {
    use super::*;
    use CommitProtocol::{Auto, OneRound, ThreePhase};

    const SMALL: Load = Load { range: RangeId(4), keys: 3, bytes: 300 };

    fn way(loads: &[Load], past: Past, protocol: CommitProtocol) -> Way {
        choose(loads, past, protocol, false, |_| None)
    }

    #[test]
    fn the_cheapest_way_that_fits() {
        let fresh = Past::default();
        assert_eq!(way(&[SMALL], fresh, Auto), Way::One);
        assert_eq!(way(&[SMALL; 2], fresh, Auto), Way::Fast);
        assert_eq!(way(&[SMALL; 16], fresh, Auto), Way::Fast);
        assert_eq!(way(&[SMALL; 17], fresh, Auto), Way::ThreePhase(Reason::Size));
        let keys = Load { keys: MOST_FAST_KEYS + 1, ..SMALL };
        let bytes = Load { bytes: MOST_FAST_BYTES + 1, ..SMALL };
        let chunks = Load { bytes: PROPOSAL_BYTES + 1, ..SMALL };
        for large in [keys, bytes, chunks] {
            assert_eq!(way(&[SMALL, large], fresh, Auto), Way::ThreePhase(Reason::Size));
        }
        assert_eq!(way(&[bytes], fresh, Auto), Way::One, "it fits into a proposal");
        assert_eq!(way(&[chunks], fresh, Auto), Way::ThreePhase(Reason::Size));
        let large = Past { large: true, ..fresh };
        assert_eq!(way(&[SMALL], large, OneRound), Way::ThreePhase(Reason::Size));
    }

    #[test]
    fn reasons_for_three_phases() {
        let pushed = Past { pushes: 2, ..Past::default() };
        let moved = Past { pushes: 1, moved: true, ..Past::default() };
        assert_eq!(way(&[SMALL; 2], Past { pushes: 1, ..Past::default() }, Auto), Way::Fast);
        assert_eq!(way(&[SMALL; 2], pushed, Auto), Way::ThreePhase(Reason::Pushed));
        assert_eq!(way(&[SMALL], pushed, Auto), Way::ThreePhase(Reason::Pushed));
        assert_eq!(way(&[SMALL; 2], moved, Auto), Way::ThreePhase(Reason::Moved));
        assert_eq!(way(&[SMALL], moved, Auto), Way::One);
        assert_eq!(way(&[SMALL; 2], Past::default(), ThreePhase), Way::ThreePhase(Reason::Requested));
        assert_eq!(way(&[SMALL], Past::default(), ThreePhase), Way::One, "one group decides it anyway");
        let catalog = choose(&[SMALL; 2], Past::default(), OneRound, true, |_| None);
        assert_eq!(catalog, Way::ThreePhase(Reason::Catalog));
        let suspect = |at| (at == 1).then_some(Suspicion::Far);
        let other = Load { range: RangeId(9), ..SMALL };
        let far = choose(&[SMALL, other], Past::default(), Auto, false, suspect);
        assert_eq!(far, Way::ThreePhase(Reason::Suspicious(RangeId(9), Suspicion::Far)));
    }

    #[test]
    fn one_round_yields_only_to_what_cannot_be() {
        let past = Past { pushes: 9, moved: true, ..Past::default() };
        assert_eq!(choose(&[SMALL; 2], past, OneRound, false, |_| Some(Suspicion::Far)), Way::Fast);
        assert_eq!(way(&[SMALL], past, OneRound), Way::One);
        assert_eq!(way(&[SMALL; 17], past, OneRound), Way::ThreePhase(Reason::Size));
    }
}
