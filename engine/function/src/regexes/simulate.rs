//! A search that can be cancelled: all paths through the pattern's automaton are followed side by side, byte by byte.
//!
//! The library's searches are faster, but cannot be interrupted and know neither look-around nor back references. The translator
//! writes those two as empty named groups, and a path that comes to such a [`AssertionMarker`] is tested here.
//!
//! Invariant: paths are listed by priority, which puts earlier starts first. Of two equivalent paths, the first is
//! kept.

use super::translate::{AssertionMarker, TranslatedPattern};
use super::{MAX_COMPILED_PATTERN_BYTES, RegexMatch, too_complex_error};
use quorate_types::budget::ValueBudget;
use quorate_types::error::Result;
use quorate_types::interrupt;
use regex_automata::PatternID;
use regex_automata::nfa::thompson::{NFA, State};
use regex_automata::util::primitives::StateID;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The offset of a group that has taken no part.
const UNSET_OFFSET: usize = usize::MAX;

/// A compiled pattern.
#[derive(Debug)]
pub(super) struct Automaton {
    nfa: NFA,
    /// By the automaton's numbers of groups.
    groups: Vec<RegexGroupKind>,
    /// The groups that back references read.
    referenced: Vec<usize>,
    prefers_shortest: bool,
    folds: bool,
}

#[derive(Debug)]
enum RegexGroupKind {
    Captured,
    /// The text of the group with this number of the automaton must follow.
    Repeats(usize),
    Ahead {
        automaton: Automaton,
        negated: bool,
    },
    /// `reach` bounds the bytes of a match.
    Behind {
        automaton: Automaton,
        negated: bool,
        reach: usize,
    },
}

#[derive(Clone)]
struct NfaThread {
    state: StateID,
    /// The offset at which the path goes on; later than the others while it passes the text of a back reference.
    resumes: usize,
    /// The start and end of each group.
    slots: Rc<[usize]>,
}

/// The paths at one offset.
struct NfaThreadSet {
    waiting: Vec<NfaThread>,
    /// For each state, the last offset at which a path came to it.
    visited: Vec<usize>,
    /// With back references, paths in one state differ by where they resume and by the groups that they will read.
    seen: BTreeSet<(StateID, usize, Vec<usize>)>,
    stack: Vec<NfaThread>,
    budget: ValueBudget,
}

impl Automaton {
    pub(super) fn new(source: &TranslatedPattern) -> Result<Automaton> {
        let mut room = MAX_COMPILED_PATTERN_BYTES;
        Automaton::compile(&source.text, source, &mut room)
    }

    /// `room` is the memory that is left for all automata of the pattern.
    fn compile(text: &str, source: &TranslatedPattern, room: &mut usize) -> Result<Automaton> {
        interrupt::spend(text.len())?;
        let nfa = NFA::compiler().configure(NFA::config().nfa_size_limit(Some(*room))).build(text);
        let nfa = nfa.map_err(|_| too_complex_error())?;
        *room = room.saturating_sub(nfa.memory_usage());
        let markers = nfa.group_info().pattern_names(PatternID::ZERO).map(|name| source.marker(name?));
        let markers: Vec<Option<&AssertionMarker>> = markers.collect();
        let captured: Vec<usize> = (0..markers.len()).filter(|group| markers[*group].is_none()).collect();
        let mut group = |marker: &Option<&AssertionMarker>| {
            Ok(match marker {
                None => RegexGroupKind::Captured,
                Some(AssertionMarker::Reference(number)) => {
                    RegexGroupKind::Repeats(*captured.get(*number).ok_or_else(too_complex_error)?)
                }
                Some(AssertionMarker::Look { text, behind, negated, length }) => {
                    let (automaton, negated) =
                        (Automaton::compile(&source.with_options(text), source, room)?, *negated);
                    let reach = length.map_or(usize::MAX, |characters| characters.saturating_mul(4));
                    if *behind {
                        RegexGroupKind::Behind { automaton, negated, reach }
                    } else {
                        RegexGroupKind::Ahead { automaton, negated }
                    }
                }
            })
        };
        let groups: Vec<RegexGroupKind> = markers.iter().map(&mut group).collect::<Result<_>>()?;
        let referenced =
            groups.iter().filter_map(|group| if let RegexGroupKind::Repeats(of) = group { Some(*of) } else { None });
        Ok(Automaton {
            referenced: referenced.collect(),
            nfa,
            groups,
            prefers_shortest: source.prefers_shortest,
            folds: source.options.contains('i'),
        })
    }

    pub(super) fn is_match(&self, text: &str) -> Result<bool> {
        self.has_match(text, 0..=text.len(), None)
    }

    /// The leftmost match from `start` on, and of those the longest or the shortest.
    pub(super) fn find_at(&self, text: &str, start: usize) -> Result<Option<RegexMatch>> {
        let mut best: Option<Rc<[usize]>> = None;
        let (mut paths, mut current) = (self.new_thread_set()?, Vec::new());
        for at in start..=text.len() {
            self.advance(&mut paths, &mut current, text, at, best.is_none())?;
            if let Some(path) = paths.waiting.iter().find(|path| self.has_ended(path, at)) {
                best = Some(path.slots.clone());
            }
            if let Some(best) = &best {
                paths.waiting.retain(|path| path.slots[0] < best[0] + usize::from(!self.prefers_shortest));
                if paths.waiting.is_empty() {
                    break;
                }
            }
        }
        Ok(best.map(|slots| {
            let captured =
                slots.chunks(2).zip(&self.groups).filter(|(_, group)| matches!(group, RegexGroupKind::Captured));
            captured.map(|(ends, _)| (ends[1] != UNSET_OFFSET).then_some((ends[0], ends[1]))).collect()
        }))
    }

    /// Whether a match begins within `starts`, and ends at `end` if that is given.
    fn has_match(&self, text: &str, starts: std::ops::RangeInclusive<usize>, end: Option<usize>) -> Result<bool> {
        let (mut paths, mut current) = (self.new_thread_set()?, Vec::new());
        for at in *starts.start()..=end.unwrap_or(text.len()) {
            self.advance(&mut paths, &mut current, text, at, starts.contains(&at))?;
            if end.is_none_or(|end| at == end) && paths.waiting.iter().any(|path| self.has_ended(path, at)) {
                return Ok(true);
            }
            if paths.waiting.is_empty() && at >= *starts.end() {
                break;
            }
        }
        Ok(false)
    }

    fn new_thread_set(&self) -> Result<NfaThreadSet> {
        let (visited, budget) = (vec![UNSET_OFFSET; self.nfa.states().len()], ValueBudget::default());
        interrupt::spend(visited.len() / 8)?;
        Ok(NfaThreadSet { waiting: Vec::new(), visited, seen: BTreeSet::new(), stack: Vec::new(), budget })
    }

    fn has_ended(&self, path: &NfaThread, at: usize) -> bool {
        path.resumes == at && matches!(self.nfa.state(path.state), State::Match { .. })
    }

    /// Moves all paths over the byte before `at`, and lets a new one begin there if `begins`. `current` is scratch space.
    fn advance(
        &self,
        paths: &mut NfaThreadSet,
        current: &mut Vec<NfaThread>,
        text: &str,
        at: usize,
        begins: bool,
    ) -> Result<()> {
        std::mem::swap(current, &mut paths.waiting);
        paths.seen.clear();
        for path in current.drain(..) {
            let byte = text.as_bytes()[at - 1];
            let next = match self.nfa.state(path.state) {
                _ if path.resumes >= at => Some(path.state),
                State::ByteRange { trans } => trans.matches_byte(byte).then_some(trans.next),
                State::Sparse(transitions) => transitions.matches_byte(byte),
                State::Dense(transitions) => transitions.matches_byte(byte),
                _ => None,
            };
            if let Some(state) = next {
                self.follow_epsilon_edges(
                    NfaThread { state, resumes: path.resumes.max(at), slots: path.slots },
                    paths,
                    text,
                    at,
                )?;
            }
        }
        if begins && text.is_char_boundary(at) {
            let slots = vec![UNSET_OFFSET; 2 * self.groups.len()].into();
            self.follow_epsilon_edges(
                NfaThread { state: self.nfa.start_anchored(), resumes: at, slots },
                paths,
                text,
                at,
            )?;
        }
        Ok(())
    }

    /// Follows a path through the states that read no byte.
    fn follow_epsilon_edges(&self, path: NfaThread, paths: &mut NfaThreadSet, text: &str, at: usize) -> Result<()> {
        paths.stack.push(path);
        while let Some(path) = paths.stack.pop() {
            let held = paths.waiting.len() + paths.seen.len();
            paths.budget.reach(held * (2 * size_of::<NfaThread>() + size_of_val(&*path.slots)))?;
            if !self.is_new(&path, paths, at) {
                continue;
            }
            let to = |state: &StateID| NfaThread { state: *state, ..path.clone() };
            match self.nfa.state(path.state) {
                _ if path.resumes > at => paths.waiting.push(path),
                State::Look { look, next } => {
                    paths.stack.extend(self.nfa.look_matcher().matches(*look, text.as_bytes(), at).then(|| to(next)));
                }
                State::Union { alternates } => paths.stack.extend(alternates.iter().rev().map(to)),
                State::BinaryUnion { alt1, alt2 } => paths.stack.extend([to(alt2), to(alt1)]),
                State::Capture { next, slot, .. } => {
                    paths.stack.extend(self.cross_group_boundary(to(next), slot.as_usize(), text, at)?)
                }
                State::Fail => {}
                _ => paths.waiting.push(path),
            }
        }
        Ok(())
    }

    fn is_new(&self, path: &NfaThread, paths: &mut NfaThreadSet, at: usize) -> bool {
        if self.referenced.is_empty() {
            return std::mem::replace(&mut paths.visited[path.state.as_usize()], at) != at;
        }
        let read = self.referenced.iter().flat_map(|group| &path.slots[2 * group..2 * group + 2]);
        paths.seen.insert((path.state, path.resumes, read.copied().collect()))
    }

    /// The path after the start or end of a group, unless a marker stops it.
    fn cross_group_boundary(
        &self,
        mut path: NfaThread,
        slot: usize,
        text: &str,
        at: usize,
    ) -> Result<Option<NfaThread>> {
        let holds = match &self.groups[slot / 2] {
            RegexGroupKind::Captured => {
                interrupt::spend(path.slots.len() / 4)?;
                Rc::make_mut(&mut path.slots)[slot] = at;
                true
            }
            _ if slot % 2 == 1 => true,
            RegexGroupKind::Ahead { automaton, negated } => automaton.has_match(text, at..=at, None)? != *negated,
            RegexGroupKind::Behind { automaton, negated, reach } => {
                automaton.has_match(text, at.saturating_sub(*reach)..=at, Some(at))? != *negated
            }
            RegexGroupKind::Repeats(group) => {
                let Some(earlier) = text.get(path.slots[2 * group]..path.slots[2 * group + 1]) else { return Ok(None) };
                interrupt::spend(earlier.len() / 16)?;
                path.resumes = at + earlier.len();
                text.get(at..path.resumes).is_some_and(|again| self.back_reference_matches(earlier, again))
            }
        };
        Ok(holds.then_some(path))
    }

    fn back_reference_matches(&self, earlier: &str, again: &str) -> bool {
        earlier == again || self.folds && earlier.to_lowercase() == again.to_lowercase()
    }
}
