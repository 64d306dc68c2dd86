//! Where the requests for a range come from: one node and one number, however many nodes there are.
//!
//! A request of the node that is noted adds a vote, one of another takes three away, and with none left the other is noted.
//! So votes gather only where more than three of four requests come from one node, and a range that two share alike favours
//! neither. (A weighted form of the majority vote of Boyer and Moore, 1981.)

use quorate_storage::NodeId;

/// More votes say nothing more, and a node that comes later has to overcome them.
const MOST_VOTES: u32 = 4096;
/// What a request of another node takes away.
const AGAINST: u32 = 3;

/// The node that most requests to a range come from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The node that most requests came from.
    pub node: NodeId,
    /// How clear that is; zero before any request.
    pub votes: u32,
    /// All requests so far, of any node.
    pub requests: u64,
}

impl Usage {
    /// Counts a request, and returns its number.
    pub(crate) fn count(&mut self, from: NodeId) -> u64 {
        self.requests += 1;
        if self.node == from {
            self.votes = MOST_VOTES.min(self.votes + 1);
        } else if self.votes >= AGAINST {
            self.votes -= AGAINST;
        } else {
            (self.node, self.votes) = (from, 1);
        }
        self.requests
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(requests: impl IntoIterator<Item = u64>) -> Usage {
        let mut usage = Usage::default();
        for node in requests {
            usage.count(NodeId(node));
        }
        usage
    }

    #[test]
    fn votes_gather_only_for_a_clear_majority() {
        let of_ten = |others: u64| (0..10_000).map(move |n| if n % 10 < others { 2 } else { 1 });
        assert_eq!(after(of_ten(0)), Usage { node: NodeId(1), votes: MOST_VOTES, requests: 10_000 });
        assert!(after(of_ten(1)).votes > MOST_VOTES - 10);
        assert!(after(of_ten(4)).votes < 20, "six of ten");
        assert!(after((0..9000).map(|n| n / 30 % 3)).votes <= 30, "three nodes in turn");
        let moved = after(of_ten(0).chain(std::iter::repeat_n(3, 2400)));
        assert_eq!(moved.node, NodeId(3));
        assert!(moved.votes > 1000);
    }
}
