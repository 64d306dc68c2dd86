//! Locks that their holders reclaim from a later leader.
//!
//! Two transactions lock up to two keys, and write elsewhere under them, so no version shows that they were there. A third writes the keys
//! without a lock. There are three leaders, each of which may begin below the cluster version of the feature. A deposed one runs on: it
//! grants and frees locks at will, but logs nothing and confirms nothing. A grant is named by its leader's term.

use stateright::{Model, Property};

const TERMS: usize = 3;
const KEYS: [Keys; 2] = [0b01, 0b10];

/// A set of keys, one bit each.
type Keys = u8;
/// The term of the leader that has issued a grant.
type Grant = usize;

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A leader frees a holder's locks before the log says so.
    RevocationUnlogged,
    /// A leader leaves the grants of its predecessor in the log.
    AnyEarlierLeader,
    /// The new leader does not note the keys that it locks.
    LocksUnnoted,
    /// The new leader does not note the keys that it writes.
    WritesUnnoted,
    /// A reclaimed lock is no use of its key.
    ClaimsUnnoted,
    /// A leader that began below the cluster version states its grants once it learns of that.
    StatedInMidTerm,
    /// A leader that begins below the cluster version leaves the grants of its predecessor in the log.
    KeptByOlderVersion,
    /// Reclaimed locks keep their grant.
    GrantKept,
    /// A deposed leader accepts a claim, as the check of a commit.
    ClaimUnconfirmed,
    /// A hand-over passes the predecessor's grants on without the uses.
    UsesLeftBehind,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct ReclaimModel(pub Option<Mutant>);

/// For each transaction, the grant that the log states as live.
type Live = [Option<Grant>; 2];

/// The entry of a leader: its own grants are live unless they are revoked, and so are those that it has taken over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Stated {
    own: Live,
    taken_over: Live,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Evidence {
    stated: Stated,
    /// For each transaction, the keys that others have used.
    contested: [Keys; 2],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Leader {
    is_running: bool,
    logs_revocations: bool,
    table: [Option<(Grant, Keys)>; 2],
    evidence: Option<Evidence>,
}

impl Leader {
    fn is_free(&self, txn: usize, keys: Keys) -> bool {
        self.table[1 - txn].is_none_or(|(_, held)| held & keys == 0)
    }

    fn grant_of(&self, txn: usize) -> Option<Grant> {
        self.table[txn].map(|(grant, _)| grant)
    }

    /// Notes that keys were used by another transaction than `txn`.
    fn contest(&mut self, txn: usize, keys: Keys) {
        if let Some(evidence) = &mut self.evidence {
            evidence.contested[txn] |= keys;
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Txn {
    grant: Option<Grant>,
    keys: Keys,
    /// A rival has committed under one of its keys since it has locked that.
    is_overtaken: bool,
    has_reclaimed: bool,
    is_committed: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    term: usize,
    leaders: [Leader; TERMS],
    log: Option<Stated>,
    txns: [Txn; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Lock {
        txn: usize,
        key: Keys,
        at: usize,
    },
    Revoke {
        txn: usize,
        at: usize,
    },
    Reclaim {
        txn: usize,
    },
    /// Checks the locks, reclaiming them if need be, and commits elsewhere.
    Commit {
        txn: usize,
        at: usize,
    },
    Write(Keys),
    /// The next leader begins, with the feature or without.
    Elect(bool),
    HandOver,
    LearnVersion,
}

impl ReclaimModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }

    fn lock(&self, state: &mut State, txn: usize, key: Keys, at: usize) -> Option<()> {
        let (leader, own) = (&mut state.leaders[at], &mut state.txns[txn]);
        if own.keys & key != 0 || own.grant != leader.grant_of(txn) || !leader.is_free(txn, key) {
            return None;
        }
        leader.table[txn].get_or_insert((at, 0)).1 |= key;
        (own.grant, own.keys) = (leader.grant_of(txn), own.keys | key);
        if !self.lacks(Mutant::LocksUnnoted) {
            leader.contest(1 - txn, key);
        }
        Some(())
    }

    fn revoke(&self, state: &mut State, txn: usize, at: usize) -> Option<()> {
        state.leaders[at].table[txn].take()?;
        let is_logged = at == state.term && state.leaders[at].logs_revocations;
        if let Some(stated) = state.log.as_mut().filter(|_| is_logged && !self.lacks(Mutant::RevocationUnlogged)) {
            (stated.own[txn], stated.taken_over[txn]) = (None, None);
        }
        Some(())
    }

    fn reclaim(&self, state: &mut State, txn: usize, at: usize) -> Option<()> {
        let (leader, own) = (&mut state.leaders[at], &mut state.txns[txn]);
        let (Evidence { stated, contested }, grant) = (leader.evidence?, own.grant?);
        let is_live = [stated.own[txn], stated.taken_over[txn]].contains(&own.grant);
        if leader.table[txn].is_some() || !is_live || contested[txn] & own.keys != 0 || !leader.is_free(txn, own.keys) {
            return None;
        }
        leader.table[txn] = Some((if self.lacks(Mutant::GrantKept) { grant } else { at }, own.keys));
        (own.grant, own.has_reclaimed) = (leader.grant_of(txn), true);
        if !self.lacks(Mutant::ClaimsUnnoted) {
            leader.contest(1 - txn, own.keys);
        }
        Some(())
    }

    fn commit(&self, state: &mut State, txn: usize, at: usize) -> Option<()> {
        let is_known = state.leaders[at].grant_of(txn) == Some(state.txns[txn].grant?);
        if at != state.term && (is_known || !self.lacks(Mutant::ClaimUnconfirmed)) {
            return None;
        }
        if !is_known {
            self.reclaim(state, txn, at)?;
        }
        state.leaders[at].table[txn] = None;
        state.txns[txn].is_committed = true;
        state.overtake(1 - txn, state.txns[txn].keys);
        Some(())
    }

    fn write(&self, state: &mut State, key: Keys) -> Option<()> {
        (0..2).all(|txn| state.leaders[state.term].is_free(txn, key)).then_some(())?;
        for txn in 0..2 {
            state.overtake(txn, key);
            if !self.lacks(Mutant::WritesUnnoted) {
                state.leaders[state.term].contest(txn, key);
            }
        }
        Some(())
    }

    /// Starts the next leader, whose first entry replaces the grants in the log.
    fn succeed(&self, state: &mut State, leader: Leader) -> Option<()> {
        state.term += 1;
        *state.leaders.get_mut(state.term)? = Leader { is_running: true, ..leader };
        let rule = if leader.logs_revocations { Mutant::AnyEarlierLeader } else { Mutant::KeptByOlderVersion };
        if state.log.is_none() || !self.lacks(rule) {
            state.log = leader.logs_revocations.then(|| state.stated());
        }
        Some(())
    }

    fn hand_over(&self, state: &mut State) -> Option<()> {
        let mut leader = std::mem::take(&mut state.leaders[state.term]);
        if let Some(evidence) = leader.evidence.as_mut().filter(|_| self.lacks(Mutant::UsesLeftBehind)) {
            evidence.contested = [0; 2];
        }
        self.succeed(state, leader)
    }
}

impl State {
    /// The first entry of the present leader.
    fn stated(&self) -> Stated {
        Stated { own: [Some(self.term); 2], taken_over: [0, 1].map(|txn| self.leaders[self.term].grant_of(txn)) }
    }

    fn overtake(&mut self, txn: usize, keys: Keys) {
        let txn = &mut self.txns[txn];
        txn.is_overtaken |= !txn.is_committed && txn.keys & keys != 0;
    }
}

impl Model for ReclaimModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let first = |logs_revocations| {
            let mut state = State::default();
            state.leaders[0] = Leader { is_running: true, logs_revocations, ..Leader::default() };
            State { log: logs_revocations.then(|| state.stated()), ..state }
        };
        [true, false].map(first).into()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for txn in (0..2).filter(|txn| !state.txns[*txn].is_committed) {
            for at in (0..TERMS).filter(|at| state.leaders[*at].is_running) {
                actions.extend(KEYS.map(|key| Action::Lock { txn, key, at }));
                actions.extend([Action::Revoke { txn, at }, Action::Commit { txn, at }]);
            }
            actions.push(Action::Reclaim { txn });
        }
        actions.extend(KEYS.map(Action::Write));
        actions.extend([Action::Elect(true), Action::Elect(false), Action::HandOver, Action::LearnVersion]);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        match action {
            Action::Lock { txn, key, at } => self.lock(&mut state, txn, key, at),
            Action::Revoke { txn, at } => self.revoke(&mut state, txn, at),
            Action::Reclaim { txn } => self.reclaim(&mut state, txn, before.term),
            Action::Commit { txn, at } => self.commit(&mut state, txn, at),
            Action::Write(key) => self.write(&mut state, key),
            Action::Elect(logs_revocations) => {
                let evidence = before.log.map(|stated| Evidence { stated, contested: [0; 2] });
                self.succeed(&mut state, Leader { logs_revocations, evidence, ..Leader::default() })
            }
            Action::HandOver => self.hand_over(&mut state),
            Action::LearnVersion if self.lacks(Mutant::StatedInMidTerm) && before.log.is_none() => {
                (state.log, state.leaders[before.term].logs_revocations) = (Some(before.stated()), true);
                Some(())
            }
            Action::LearnVersion => None,
        }?;
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("no rival comes between a lock and its commit", |_, state: &State| {
                state.txns.iter().all(|txn| !(txn.is_committed && txn.is_overtaken))
            }),
            Property::sometimes("both reclaim and commit", |_, state: &State| {
                state.txns.iter().all(|txn| txn.is_committed && txn.has_reclaimed)
            }),
            Property::sometimes("a claim follows a hand-over", |_, state: &State| {
                let [first, second, third] = state.leaders;
                first.grant_of(0) == Some(0) && !second.is_running && third.grant_of(0) == Some(2)
            }),
            Property::sometimes("a deposed leader grants a key that was reclaimed", |_, state: &State| {
                let [holder, rival] = state.txns;
                holder.has_reclaimed && !holder.is_committed && holder.keys & rival.keys != 0 && rival.grant == Some(0)
            }),
        ]
    }
}
