//! The ID-order witness: every transaction of a run, replayed in the order of the IDs.
//!
//! The final state still holds every version, so nothing has to be simulated: the state at an ID is a lookup.
//!
//! ```text
//!   writes      the versions with ID C are exactly what the transaction that was committed at C wanted to write
//!   outcome     told committed: there, at that C.  told aborted: nowhere.  told nothing: what its record says
//!   reads       each answer is the state at its S; at SERIALIZABLE all answers are the state just below C
//!               the answer of a reduced scan is what its program makes of the state at its S, and stands for that state
//!   real time   T1 told before T2 began: T2 reads at or above C1 and S1, and commits above C1
//!               only the reads are excused if T2 took its S under a lease that had outlived a stopped clock
//! ```
//! This is linear in the history, so every run checks every transaction; but it trusts our IDs, so that it is always
//! paired with a checker that does not know them.

use crate::simulation::{ClusterState, CollectedTransaction};
use bytes::Bytes;
use quorate::sql::exec::SqlPushdownEvaluator;
use quorate::sql::row::ColumnComparator;
use quorate_storage::large_value::{self, LargeRow};
use quorate_txn::reduce::Reducer;
use quorate_txn::transaction::{Isolation, ObservedRead, TransactionEnd};
use quorate_txn::{Attempt, TxnId, UsedColumns, ValueComparator};
use std::collections::BTreeMap;

/// Maximum number of findings of one kind.
const MAX_FINDINGS: usize = 20;

/// Describes each violation of the rules above.
#[must_use]
pub fn check(transactions: &[CollectedTransaction], state: &ClusterState) -> Vec<String> {
    let mut checker =
        Checker { state, by_id: state.by_id(), large_values: large_values(transactions), findings: Vec::new() };
    let ends: Vec<Option<TransactionEnd>> = transactions.iter().map(|witness| checker.resolve(witness)).collect();
    checker.writes(transactions, &ends);
    for (witness, end) in transactions.iter().zip(&ends) {
        checker.reads(witness, *end);
    }
    checker.real_time(transactions, &ends);
    checker.findings
}

struct Checker<'a> {
    state: &'a ClusterState,
    by_id: BTreeMap<TxnId, BTreeMap<&'a [u8], Option<&'a Bytes>>>,
    large_values: BTreeMap<Vec<u8>, &'a [u8]>,
    findings: Vec<String>,
}

/// All large values that any transaction has written, by their keys.
fn large_values(transactions: &[CollectedTransaction]) -> BTreeMap<Vec<u8>, &[u8]> {
    let mut values = BTreeMap::new();
    for (key, row) in transactions.iter().flat_map(|witness| &witness.seen.writes) {
        let attached = row.as_deref().and_then(LargeRow::parse).into_iter().flat_map(LargeRow::attached);
        values.extend(attached.map(|(reference, value)| (reference.key(key), value)));
    }
    values
}

/// Whether a version is the one that a write leaves.
fn is_version_of(stored: Option<&Bytes>, written: Option<&Bytes>) -> bool {
    stored.map(|row| &row[..]) == written.map(|row| large_value::head(row))
}

fn name(witness: &CollectedTransaction) -> String {
    match witness.seen.attempts.last() {
        Some(attempt) => format!("transaction {attempt}"),
        None => format!("the reader that began at {}", witness.seen.began),
    }
}

impl Checker<'_> {
    fn found(&mut self, finding: String) {
        if self.findings.len() < MAX_FINDINGS {
            self.findings.push(finding);
        }
    }

    /// How a transaction really ended; `None` if no trace of it is left.
    fn resolve(&mut self, witness: &CollectedTransaction) -> Option<TransactionEnd> {
        let mut committed: Vec<(Attempt, TxnId)> = Vec::new();
        for attempt in &witness.seen.attempts {
            let decisions = self.state.decisions(*attempt);
            if decisions.len() > 1 {
                self.found(format!("attempt {attempt} has several outcomes: {decisions:?}"));
            }
            committed.extend(decisions.iter().filter_map(|decision| Some((*attempt, (*decision)?))));
        }
        if committed.len() > 1 {
            self.found(format!("{} was committed more than once: {committed:?}", name(witness)));
        }
        let really = committed.first().map(|(_, id)| *id);
        match (witness.seen.end, really) {
            (TransactionEnd::Committed(Some(told)), Some(id)) if told != id => {
                self.found(format!("{} was told that it was committed at {told}, but it was at {id}", name(witness)));
            }
            (TransactionEnd::Committed(Some(told)), None) => {
                self.found(format!("{} was told that it was committed at {told}, but it was not", name(witness)));
            }
            (TransactionEnd::Aborted, Some(id)) => {
                self.found(format!("{} was told that it was aborted, but it was committed at {id}", name(witness)));
            }
            _ => {}
        }
        match (witness.seen.end, really) {
            (_, Some(id)) => Some(TransactionEnd::Committed(Some(id))),
            (TransactionEnd::Unknown, None) => Some(TransactionEnd::Aborted),
            (end, None) => Some(end),
        }
    }

    /// Every version belongs to a transaction, and every committed transaction left all its versions.
    fn writes(&mut self, transactions: &[CollectedTransaction], ends: &[Option<TransactionEnd>]) {
        let mut explained: BTreeMap<TxnId, usize> = BTreeMap::new();
        for (at, (witness, end)) in transactions.iter().zip(ends).enumerate() {
            let Some(TransactionEnd::Committed(Some(id))) = end else { continue };
            if let Some(other) = explained.insert(*id, at) {
                let (one, two) = (name(&transactions[other]), name(witness));
                self.found(format!("{one} and {two} were both committed at {id}"));
            }
            let wanted: BTreeMap<&[u8], Option<&Bytes>> =
                witness.seen.writes.iter().map(|(key, value)| (key.as_slice(), value.as_ref())).collect();
            let there = self.by_id.get(id).cloned().unwrap_or_default();
            for (key, value) in &wanted {
                match there.get(key) {
                    Some(found) if is_version_of(*found, *value) => {}
                    // Deleting a missing key leaves no version.
                    None if value.is_none() => {}
                    found => {
                        let key = key.escape_ascii();
                        self.found(format!("{} at {id} wrote {value:?} to {key}; there is {found:?}", name(witness)));
                    }
                }
            }
            for key in there.keys().filter(|key| !wanted.contains_key(*key)) {
                self.found(format!("{} at {id} did not write {}", name(witness), key.escape_ascii()));
            }
        }
        let strays = self.by_id.keys().copied().filter(|id| !explained.contains_key(id));
        let strays: Vec<TxnId> = strays.filter(|id| !self.may_be_of_unknown(*id, transactions)).collect();
        for id in strays {
            let keys: Vec<String> = self.by_id[&id].keys().map(|key| key.escape_ascii().to_string()).collect();
            self.found(format!("versions at {id} belong to no committed transaction: {keys:?}"));
        }
    }

    /// Whether the version at `id` may be the write of a transaction whose outcome neither its client nor any record
    /// knows. That happens if its coordinator was away until the records were collected.
    fn may_be_of_unknown(&self, id: TxnId, transactions: &[CollectedTransaction]) -> bool {
        let there = &self.by_id[&id];
        transactions.iter().filter(|witness| witness.seen.end == TransactionEnd::Unknown).any(|witness| {
            let writes = &witness.seen.writes;
            writes.len() == there.len()
                && writes
                    .iter()
                    .all(|(key, value)| there.get(key.as_slice()).is_some_and(|it| is_version_of(*it, value.as_ref())))
                && witness.seen.attempts.iter().all(|attempt| self.state.decisions(*attempt).is_empty())
        })
    }

    fn reads(&mut self, witness: &CollectedTransaction, end: Option<TransactionEnd>) {
        let reads: Vec<ObservedRead> = witness.seen.reads.iter().map(|read| self.with_pairs(witness, read)).collect();
        for read in &reads {
            self.read(witness, read, read.read_id, None);
        }
        if witness.seen.isolation != Isolation::Serializable {
            return;
        }
        let at = match end {
            Some(TransactionEnd::Committed(Some(id))) => Some(TxnId(id.0 - 1)),
            Some(TransactionEnd::Committed(None)) => reads.iter().map(|read| read.read_id).max(),
            _ => None,
        };
        if let Some(at) = at {
            for read in reads.iter().filter(|read| read.read_id != at) {
                self.read(witness, read, at, Some(&read.columns));
            }
        }
    }

    /// Checks the output of a reduced scan, and gives it the pairs that a plain scan would have returned.
    fn with_pairs(&mut self, witness: &CollectedTransaction, read: &ObservedRead) -> ObservedRead {
        let Some((program, output)) = &read.reduced else { return read.clone() };
        let pairs = self.state.at(&read.span, read.read_id).map(|(key, value)| (key.to_vec(), value.clone()));
        let pairs: Vec<(Vec<u8>, Bytes)> = pairs.collect();
        let should = SqlPushdownEvaluator.begin(program).and_then(|mut reduction| {
            for (key, value) in &pairs {
                let attach = |row: LargeRow<'_>| {
                    row.with_values(|it| self.large_values.get(&it.key(key)).filter(|_| reduction.needs(it.column)))
                };
                let attached = LargeRow::parse(value).map(attach);
                reduction.add(key, attached.as_deref().unwrap_or(value))?;
            }
            reduction.finish().map(Bytes::from)
        });
        if !should.as_ref().is_some_and(|should| SqlPushdownEvaluator::has_same_rows(program, should, output)) {
            let (start, end, at) = (read.span.start.escape_ascii(), read.span.end.escape_ascii(), read.read_id);
            self.found(format!("{} reduced {start}..{end} at {at} to {output:?}, not to {should:?}", name(witness)));
        }
        ObservedRead { pairs, ..read.clone() }
    }

    /// Checks that a read matches the state at `at`: completely at its S, and in the used columns at its commit.
    fn read(&mut self, witness: &CollectedTransaction, read: &ObservedRead, at: TxnId, used: Option<&UsedColumns>) {
        let when = if used.is_some() { "its commit" } else { "S" };
        let columns = used.and_then(Option::as_deref);
        let equal = |one: (&[u8], &Bytes), other: (&[u8], &Bytes)| {
            one.0 == other.0
                && (one.1 == other.1 || columns.is_some_and(|columns| ColumnComparator.same(one.1, other.1, columns)))
        };
        let should: Vec<(&[u8], &Bytes)> = self.state.at(&read.span, at).collect();
        let is = || read.pairs.iter().map(|(key, value)| (key.as_slice(), value));
        // A reverse scan gives the same pairs in the opposite order.
        let same = should.len() == read.pairs.len()
            && (should.iter().copied().zip(is()).all(|(one, other)| equal(one, other))
                || should.iter().rev().copied().zip(is()).all(|(one, other)| equal(one, other)));
        if !same {
            let (start, end) = (read.span.start.escape_ascii(), read.span.end.escape_ascii());
            let pairs: Vec<(&[u8], &Bytes)> = read.pairs.iter().map(|(key, value)| (key.as_slice(), value)).collect();
            let difference = difference(&pairs, &should);
            self.found(format!(
                "{} read {start}..{end} at {}: not the state at {when} ({at}): {difference}",
                name(witness),
                read.read_id
            ));
        }
    }

    fn real_time(&mut self, transactions: &[CollectedTransaction], ends: &[Option<TransactionEnd>]) {
        // (moment, whether it ends, transaction)
        let mut moments: Vec<(u64, bool, usize)> = Vec::with_capacity(transactions.len() * 2);
        for (at, witness) in transactions.iter().enumerate() {
            moments.push((witness.seen.began, false, at));
            moments.push((witness.ended, true, at));
        }
        moments.sort_unstable();
        let mut newest = (TxnId(0), String::new());
        let mut floors: BTreeMap<usize, (TxnId, String)> = BTreeMap::new();
        for (_, ends_now, at) in moments {
            let witness = &transactions[at];
            if witness.seen.in_past {
                floors.remove(&at);
                continue;
            }
            let first = witness.seen.reads.first().map(|read| read.read_id);
            if !ends_now {
                floors.insert(at, newest.clone());
                continue;
            }
            let Some((floor, of)) = floors.remove(&at) else { continue };
            let commit = match ends[at] {
                Some(TransactionEnd::Committed(id)) => id,
                _ => None,
            };
            if let Some(read_id) = first.filter(|read_id| *read_id < floor && !witness.is_stale) {
                self.found(format!("{} read at {read_id}, below {floor} of {of}, which had ended", name(witness)));
            }
            if let Some(id) = commit.filter(|id| *id <= floor) {
                self.found(format!(
                    "{} was committed at {id}, not above {floor} of {of}, which had ended",
                    name(witness)
                ));
            }
            // An acknowledged ID is a lower bound for all transactions that begin later.
            let told = match witness.seen.end {
                TransactionEnd::Committed(id) => id.max(witness.seen.reads.iter().map(|read| read.read_id).max()),
                TransactionEnd::Aborted | TransactionEnd::Unknown => None,
            };
            if let Some(told) = told.filter(|told| *told > newest.0) {
                newest = (told, name(witness));
            }
        }
    }
}

fn difference(is: &[(&[u8], &Bytes)], should: &[(&[u8], &Bytes)]) -> String {
    let show = |pair: &(&[u8], &Bytes)| format!("{}={}", pair.0.escape_ascii(), pair.1.escape_ascii());
    let extra: Vec<String> = is.iter().filter(|pair| !should.contains(pair)).take(3).map(show).collect();
    let missing: Vec<String> = should.iter().filter(|pair| !is.contains(pair)).take(3).map(show).collect();
    format!("it has {extra:?}, and should have {missing:?}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_storage::Span;
    use quorate_txn::transaction::ObservedTransaction;

    fn attempt(counter: u64) -> Attempt {
        Attempt { gateway: 1, incarnation: 1, counter, birth: TxnId(1) }
    }

    fn bytes(text: &str) -> Bytes {
        Bytes::copy_from_slice(text.as_bytes())
    }

    /// A transaction between two moments, with one attempt that has `counter`.
    fn transaction(counter: u64, [began, ended]: [u64; 2], end: TransactionEnd) -> CollectedTransaction {
        let seen = ObservedTransaction {
            began,
            isolation: Isolation::Serializable,
            in_past: false,
            attempts: vec![attempt(counter)],
            reads: Vec::new(),
            writes: Vec::new(),
            end,
        };
        CollectedTransaction { seen, ended, is_stale: false }
    }

    fn committed(id: u64) -> TransactionEnd {
        TransactionEnd::Committed(Some(TxnId(id)))
    }

    impl CollectedTransaction {
        fn writes(mut self, key: &str, value: Option<&str>) -> CollectedTransaction {
            self.seen.writes.push((key.as_bytes().to_vec(), value.map(bytes)));
            self
        }

        /// Reads everything from `a` to `z` at an ID.
        fn reads(mut self, at: u64, pairs: &[(&str, &str)]) -> CollectedTransaction {
            let pairs = pairs.iter().map(|(key, value)| (key.as_bytes().to_vec(), bytes(value))).collect();
            self.seen.reads.push(ObservedRead {
                read_id: TxnId(at),
                span: Span::new("a", "z"),
                pairs,
                reduced: None,
                columns: None,
            });
            self
        }

        fn isolated(mut self, isolation: Isolation) -> CollectedTransaction {
            self.seen.isolation = isolation;
            self
        }
    }

    /// `x` is 1 at 10, 2 at 20, gone at 30; attempts 1, 2 and 3 did it.
    fn state() -> ClusterState {
        ClusterState::by_hand(
            &[("x", 10, Some("1")), ("x", 20, Some("2")), ("x", 30, None)],
            &[(attempt(1), Some(10)), (attempt(2), Some(20)), (attempt(3), Some(30)), (attempt(4), None)],
        )
    }

    fn writers() -> Vec<CollectedTransaction> {
        vec![
            transaction(1, [1, 2], committed(10)).writes("x", Some("1")),
            transaction(2, [3, 4], committed(20)).reads(10, &[("x", "1")]).writes("x", Some("2")),
            transaction(3, [5, 6], committed(30)).writes("x", None),
        ]
    }

    /// The findings when `more` runs beside the writers.
    fn with(more: CollectedTransaction) -> Vec<String> {
        let mut transactions = writers();
        transactions.push(more);
        check(&transactions, &state())
    }

    #[track_caller]
    fn finds(found: &[String], what: &str) {
        assert!(found.iter().any(|finding| finding.contains(what)), "not {what:?}: {found:#?}");
    }

    #[test]
    fn a_good_history_passes() {
        assert_eq!(check(&writers(), &state()), Vec::<String>::new());
        let none = Vec::<String>::new();
        let reader = |at, pairs| transaction(9, [7, 8], TransactionEnd::Committed(None)).reads(at, pairs);
        assert_eq!(with(reader(30, &[])), none);
        assert_eq!(with(transaction(4, [7, 8], TransactionEnd::Aborted).writes("x", Some("9"))), none);
        assert_eq!(
            with(transaction(9, [7, 8], TransactionEnd::Unknown).writes("x", Some("9"))),
            none,
            "it was not committed"
        );
        let early = transaction(9, [3, 8], TransactionEnd::Committed(None)).reads(10, &[("x", "1")]);
        assert_eq!(with(early), none, "it may read the past of its own time");
    }

    #[test]
    fn an_unknown_outcome_is_resolved() {
        let mut transactions = writers();
        transactions[1].seen.end = TransactionEnd::Unknown;
        assert_eq!(check(&transactions, &state()), Vec::<String>::new());
        transactions[1].seen.writes.clear();
        finds(&check(&transactions, &state()), "did not write x");
    }

    #[test]
    fn wrong_reads_are_found() {
        let reader = |at, pairs| transaction(9, [1, 8], TransactionEnd::Committed(None)).reads(at, pairs);
        finds(&with(reader(10, &[("x", "2")])), "not the state at S");
        finds(&with(reader(20, &[])), "should have [\"x=2\"]");
        finds(&with(reader(30, &[("x", "2")])), "it has [\"x=2\"]");
        let torn = reader(10, &[("x", "1")]).reads(20, &[("x", "2")]);
        finds(&with(torn.clone()), "not the state at its commit");
        assert_eq!(with(torn.isolated(Isolation::ReadCommitted)), Vec::<String>::new());
    }

    #[test]
    fn a_read_that_was_not_valid_at_commit_is_found() {
        let mut transactions = writers();
        transactions[2] = transaction(3, [3, 6], committed(30)).reads(10, &[("x", "1")]).writes("x", None);
        finds(&check(&transactions, &state()), "not the state at its commit");
    }

    #[test]
    fn wrong_outcomes_are_found() {
        let told = |counter, end| with(transaction(counter, [7, 8], end));
        finds(&told(9, committed(40)), "but it was not");
        finds(&told(2, committed(40)), "but it was at");
        finds(&told(2, TransactionEnd::Aborted), "was told that it was aborted");
        let state = ClusterState::by_hand(&[], &[(attempt(1), Some(10)), (attempt(1), None)]);
        finds(&check(&[transaction(1, [1, 2], committed(10))], &state), "several outcomes");
        let state = ClusterState::by_hand(&[], &[(attempt(1), Some(10)), (attempt(2), Some(10))]);
        let both = [transaction(1, [1, 9], committed(10)), transaction(2, [1, 9], committed(10))];
        finds(&check(&both, &state), "were both committed at");
    }

    #[test]
    fn lost_and_stray_writes_are_found() {
        let mut transactions = writers();
        let lost = transactions.pop();
        finds(&check(&transactions, &state()), "belong to no committed transaction");
        transactions.extend(lost.map(|lost| lost.writes("y", Some("1"))));
        finds(&check(&transactions, &state()), "wrote Some");
    }

    #[test]
    fn what_nobody_remembers_may_have_been_committed() {
        let told_nothing = |counter, value| {
            let mut transactions = writers();
            transactions[0] = transaction(counter, [1, 2], TransactionEnd::Unknown).writes("x", Some(value));
            check(&transactions, &state())
        };
        assert_eq!(told_nothing(9, "1"), Vec::<String>::new());
        finds(&told_nothing(9, "9"), "belong to no committed transaction");
        finds(&told_nothing(4, "1"), "belong to no committed transaction");
    }

    #[test]
    fn real_time_is_kept() {
        let stale = transaction(9, [7, 8], TransactionEnd::Committed(None)).reads(10, &[("x", "1")]);
        finds(&with(stale), "which had ended");
        let mut transactions = writers();
        transactions[0] = transaction(1, [7, 8], committed(10)).writes("x", Some("1"));
        finds(&check(&transactions, &state()), "not above");
    }
}
