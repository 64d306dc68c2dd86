//! The wait-for graph: its cycles, and the victims that break them.

use crate::Attempt;
use crate::lock::{LockOwner, WaitTicket};
use bincode::{Decode, Encode};
use quorate_storage::RangeId;
use std::collections::{BTreeMap, BTreeSet};

/// A request for a lock that waits for another transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WaitEdge {
    /// The range of the key.
    pub range: RangeId,
    /// The request, in that range.
    pub ticket: WaitTicket,
    pub waiter: LockOwner,
    /// The attempt that holds the lock, or precedes the waiter in the queue.
    pub holder: Attempt,
}

/// One victim per cycle, with the cycle: the victim first, each transaction followed by the one that it waits for.
/// Removing the victims leaves no cycle.
pub(super) fn find_victims(waits: &[WaitEdge]) -> Vec<Vec<LockOwner>> {
    let mut graph = Graph::new(waits);
    let mut victims = Vec::new();
    while let Some(mut circle) = graph.find_cycle() {
        let youngest = (0..circle.len()).max_by_key(|at| circle[*at].start).unwrap_or_default();
        circle.rotate_left(youngest);
        graph.remove(circle[0].attempt);
        victims.push(circle);
    }
    victims
}

/// The wait-for graph, reduced to transactions that wait for other waiting ones.
struct Graph {
    /// By waiter: itself, and the attempts that it waits for.
    waiters: BTreeMap<Attempt, (LockOwner, BTreeSet<Attempt>)>,
    /// By holder: its waiters.
    waited_for: BTreeMap<Attempt, BTreeSet<Attempt>>,
}

impl Graph {
    fn new(waits: &[WaitEdge]) -> Graph {
        let mut graph = Graph { waiters: BTreeMap::new(), waited_for: BTreeMap::new() };
        for wait in waits.iter().filter(|wait| wait.waiter.attempt != wait.holder) {
            let attempt = wait.waiter.attempt;
            graph.waiters.entry(attempt).or_insert_with(|| (wait.waiter, BTreeSet::new())).1.insert(wait.holder);
            graph.waited_for.entry(wait.holder).or_default().insert(attempt);
        }
        let holders: Vec<Attempt> = graph.waited_for.keys().copied().collect();
        for holder in holders.into_iter().filter(|holder| !graph.waiters.contains_key(holder)).collect::<Vec<_>>() {
            graph.remove(holder);
        }
        graph
    }

    /// Removes a transaction, and those that wait only for removed ones: they are not deadlocked.
    fn remove(&mut self, attempt: Attempt) {
        let mut gone = vec![attempt];
        while let Some(attempt) = gone.pop() {
            self.waiters.remove(&attempt);
            for waiter in self.waited_for.remove(&attempt).unwrap_or_default() {
                if let Some((_, holders)) = self.waiters.get_mut(&waiter) {
                    holders.remove(&attempt);
                    if holders.is_empty() {
                        gone.push(waiter);
                    }
                }
            }
        }
    }

    /// Finds a cycle. Every remaining transaction waits for a remaining one, so every path leads into one.
    fn find_cycle(&self) -> Option<Vec<LockOwner>> {
        let mut at = *self.waiters.keys().next()?;
        let mut way: Vec<LockOwner> = Vec::new();
        let mut places: BTreeMap<Attempt, usize> = BTreeMap::new();
        loop {
            if let Some(place) = places.get(&at) {
                return Some(way.split_off(*place));
            }
            let (owner, holders) = self.waiters.get(&at)?;
            places.insert(at, way.len());
            way.push(*owner);
            at = *holders.first()?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{TxnAge, TxnId};
    use proptest::prelude::*;

    /// The transaction of this age (smaller is older).
    fn txn(age: u64) -> LockOwner {
        let attempt = Attempt { gateway: 1, incarnation: 1, counter: age, birth: TxnId(1) };
        LockOwner { attempt, start: TxnAge { read_id: TxnId(age), first: attempt } }
    }

    fn waits(pairs: &[(u64, u64)]) -> Vec<WaitEdge> {
        let wait = |(waiter, holder): &(u64, u64)| WaitEdge {
            range: RangeId(4),
            ticket: WaitTicket(*waiter),
            waiter: txn(*waiter),
            holder: txn(*holder).attempt,
        };
        pairs.iter().map(wait).collect()
    }

    /// The cycles that are broken, each as a list of ages.
    fn opened(pairs: &[(u64, u64)]) -> Vec<Vec<u64>> {
        let ages = |circle: Vec<LockOwner>| circle.iter().map(|owner| owner.start.read_id.0).collect();
        find_victims(&waits(pairs)).into_iter().map(ages).collect()
    }

    #[test]
    fn the_youngest_of_a_circle_is_refused() {
        assert_eq!(opened(&[(1, 2), (2, 1)]), [[2, 1]]);
        assert_eq!(opened(&[(3, 1), (1, 2), (2, 3)]), [[3, 1, 2]]);
        assert_eq!(opened(&[(1, 2), (2, 3), (4, 3)]), Vec::<Vec<u64>>::new(), "3 goes on");
        assert_eq!(opened(&[(9, 1), (1, 2), (2, 1)]), [[2, 1]], "9 waits for a circle, but is none of it");
        assert_eq!(opened(&[(1, 2), (2, 1), (2, 9), (9, 3), (3, 4), (4, 3)]), [vec![2, 1], vec![4, 3]]);
        assert_eq!(opened(&[(5, 5)]), Vec::<Vec<u64>>::new(), "nobody waits for itself");
    }

    /// Whether `to` is reached from `from` by at least one wait.
    fn reaches(pairs: &[(u64, u64)], from: u64, to: u64) -> bool {
        let mut reached = BTreeSet::from([from]);
        loop {
            let next: BTreeSet<u64> =
                pairs.iter().filter(|pair| pair.0 != pair.1 && reached.contains(&pair.0)).map(|pair| pair.1).collect();
            if next.contains(&to) {
                return true;
            }
            let before = reached.len();
            reached.extend(next);
            if reached.len() == before {
                return false;
            }
        }
    }

    proptest! {
        #[test]
        fn circles_are_opened_and_nothing_else(pairs in prop::collection::vec((0u64..12, 0u64..12), 0..40)) {
            let mut left = pairs.clone();
            for circle in opened(&pairs) {
                for (at, waiter) in circle.iter().enumerate() {
                    let next = circle[(at + 1) % circle.len()];
                    prop_assert!(left.contains(&(*waiter, next)), "{waiter} does not wait for {next}");
                }
                prop_assert_eq!(circle.iter().max(), Some(&circle[0]));
                left.retain(|pair| pair.0 != circle[0]);
            }
            for age in 0..12 {
                prop_assert!(!reaches(&left, age, age), "{age} still waits for itself");
            }
        }
    }
}
