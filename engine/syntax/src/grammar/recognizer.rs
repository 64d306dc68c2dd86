//! Matches tokens against the grammar, and traces one way through it.
//!
//! The recognizer builds no tree: it follows all alternatives at once, as sets of positions, and remembers where each
//! rule can end. It enters only the parts that can begin with the token at hand.
//!
//! Invariant: the steps are bounded in proportion to the tokens. They can be cancelled, and their memory is charged.

use super::classes::{ClassifiedToken, TokenClass};
use super::rules::{GRAMMAR, NodeKind, RuleNode};
use quorate_types::meter;
use quorate_types::stack::with_enough_stack;
use std::collections::{BTreeMap, BTreeSet};

/// Limit on attempts to match a part of a rule: so many for any statement, and so many more for each of its tokens. A
/// token of a long statement takes a few hundred.
const MAX_BASE_STEPS: usize = 4_000_000;
const MAX_STEPS_PER_TOKEN: usize = 4_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TokenRole {
    Name,
    Noise,
    /// TABLE at the start of a query, which sqlparser takes for an alias in INSERT.
    Table,
}

/// One way through the grammar. Positions count the significant tokens.
#[derive(Default)]
pub(super) struct Derivation {
    pub(super) roles: BTreeMap<usize, TokenRole>,
    /// Words to add, each list with the position that it stands before. The trace goes backwards, so the first comes
    /// last.
    pub(super) added: Vec<(usize, &'static [&'static str])>,
    /// The position and the key of the first form that is refused.
    pub(super) newer: Option<(usize, &'static str)>,
    /// The position of `<rest>`, in a statement of a kind that Quorate lacks.
    pub(super) rest: Option<usize>,
    /// The statement ends with a `<tail>`, which may be invalid.
    pub(super) has_tail: bool,
}

/// The statement takes more steps than its length allows.
pub(super) struct TooManySteps;

/// Derives a statement; `None` if the grammar does not allow it.
pub(super) fn derive(tokens: &[ClassifiedToken]) -> Result<Option<Derivation>, TooManySteps> {
    meter::count_bytes(tokens.len() * size_of::<RuleEnds>());
    let mut recognizer = Recognizer {
        tokens,
        ends: vec![Vec::new(); tokens.len()],
        steps_left: MAX_BASE_STEPS + MAX_STEPS_PER_TOKEN * tokens.len(),
        derivation: Derivation::default(),
    };
    let is_valid = recognizer.matches_range(GRAMMAR.statement(), 0, tokens.len())
        && recognizer.trace(GRAMMAR.statement(), 0, tokens.len()).is_some();
    if recognizer.steps_left == 0 { Err(TooManySteps) } else { Ok(is_valid.then_some(recognizer.derivation)) }
}

/// The rules that have been tried at one position, each with the positions at which it can end.
type RuleEnds = Vec<(usize, Vec<usize>)>;

struct Recognizer<'a> {
    tokens: &'a [ClassifiedToken],
    ends: Vec<RuleEnds>,
    /// Once none are left, nothing matches.
    steps_left: usize,
    derivation: Derivation,
}

impl Recognizer<'_> {
    fn spend(&mut self, steps: usize) {
        meter::spend_or_unwind(steps);
        self.steps_left = self.steps_left.saturating_sub(steps);
    }

    fn matches_range(&mut self, node: &RuleNode, start: usize, end: usize) -> bool {
        if start == end {
            return node.first().is_nullable;
        }
        self.match_ends(node, &[start]).binary_search(&end).is_ok()
    }

    /// All positions, in order, at which `node` can end when it begins at one of `starts`, which are in order too.
    fn match_ends(&mut self, node: &RuleNode, starts: &[usize]) -> Vec<usize> {
        self.spend(starts.len());
        if self.steps_left == 0 {
            return Vec::new();
        }
        let first = node.first();
        let mut entries = Vec::new();
        for &start in starts {
            if start < self.tokens.len() && first.contains(self.tokens[start]) {
                entries.push(start);
            }
        }
        if entries.is_empty() {
            return if first.is_nullable { starts.to_vec() } else { Vec::new() };
        }
        let mut ends = self.enter(node, entries);
        if first.is_nullable {
            ends.extend_from_slice(starts);
        }
        if ends.len() > 1 {
            ends.sort_unstable();
            ends.dedup();
        }
        ends
    }

    /// The ends of `node`, in any order, for positions whose tokens it can begin with.
    fn enter(&mut self, node: &RuleNode, mut starts: Vec<usize>) -> Vec<usize> {
        match &node.kind {
            NodeKind::Class(TokenClass::Rest | TokenClass::Tail) => vec![self.tokens.len()],
            NodeKind::Word(_) | NodeKind::Class(_) => {
                starts.iter_mut().for_each(|start| *start += 1);
                starts
            }
            NodeKind::Added(_) | NodeKind::Newer(_) => starts,
            NodeKind::Noise(node) => self.match_ends(node, &starts),
            NodeKind::Rule(number) => {
                let mut ends = Vec::new();
                starts.into_iter().for_each(|start| self.add_rule_ends(*number, start, &mut ends));
                ends
            }
            NodeKind::Sequence(nodes) => {
                for node in nodes {
                    starts = self.match_ends(node, &starts);
                    if starts.is_empty() {
                        break;
                    }
                }
                starts
            }
            NodeKind::Choice(nodes) => {
                let mut ends = Vec::new();
                for node in nodes {
                    ends.append(&mut self.match_ends(node, &starts));
                }
                ends
            }
            NodeKind::Repeated(item) => {
                let mut all: BTreeSet<usize> = starts.iter().copied().collect();
                while !starts.is_empty() {
                    starts = self.match_ends(item, &starts);
                    starts.retain(|end| all.insert(*end));
                }
                all.into_iter().collect()
            }
        }
    }

    fn add_rule_ends(&mut self, number: usize, start: usize, ends: &mut Vec<usize>) {
        let known = self.ends[start].iter().position(|(rule, _)| *rule == number);
        let place = known.unwrap_or_else(|| {
            let found = with_enough_stack(|| self.match_ends(GRAMMAR.rule(number), &[start]));
            // The list of a position grows by doubling.
            meter::count_bytes(2 * size_of::<(usize, Vec<usize>)>() + found.capacity() * size_of::<usize>());
            self.ends[start].push((number, found));
            self.ends[start].len() - 1
        });
        ends.extend_from_slice(&self.ends[start][place].1);
        self.spend(self.ends[start][place].1.len());
    }

    /// Notes the roles of the tokens on one way in which `node` spans them. Earlier alternatives win.
    fn trace(&mut self, node: &'static RuleNode, start: usize, mut end: usize) -> Option<()> {
        let derivation = &mut self.derivation;
        match &node.kind {
            NodeKind::Class(TokenClass::Name | TokenClass::Label | TokenClass::Bare) => {
                derivation.roles.insert(start, TokenRole::Name);
            }
            NodeKind::Class(TokenClass::Table) => {
                derivation.roles.insert(start, TokenRole::Table);
            }
            NodeKind::Class(TokenClass::Rest) => derivation.rest = Some(start),
            NodeKind::Class(TokenClass::Tail) => derivation.has_tail = true,
            NodeKind::Noise(_) => derivation.roles.extend((start..end).map(|at| (at, TokenRole::Noise))),
            NodeKind::Added(words) => derivation.added.push((start, words.as_slice())),
            NodeKind::Newer(key) => derivation.newer = Some((start, *key)),
            NodeKind::Word(_) | NodeKind::Class(_) => {}
            NodeKind::Rule(number) => with_enough_stack(|| self.trace(GRAMMAR.rule(*number), start, end))?,
            NodeKind::Choice(nodes) => {
                let taken = nodes.iter().find(|node| self.matches_range(node, start, end))?;
                self.trace(taken, start, end)?;
            }
            NodeKind::Sequence(nodes) => {
                let mut starts = vec![vec![start]];
                for node in &nodes[..nodes.len().saturating_sub(1)] {
                    starts.push(self.match_ends(node, starts.last()?));
                }
                for (node, starts) in nodes.iter().zip(&starts).rev() {
                    end = self.trace_from_last_start(node, &starts[..starts.partition_point(|at| *at <= end)], end)?;
                }
            }
            NodeKind::Repeated(_) if start == end => {}
            NodeKind::Repeated(item) => {
                let starts = self.match_ends(node, &[start]);
                while end > start {
                    end = self.trace_from_last_start(item, &starts[..starts.partition_point(|at| *at < end)], end)?;
                }
            }
        }
        Some(())
    }

    /// Traces `node` from the last of `starts` that leads to `end`, and returns that start. One of them does.
    fn trace_from_last_start(&mut self, node: &'static RuleNode, starts: &[usize], end: usize) -> Option<usize> {
        let (first, later) = starts.split_first()?;
        let start = *later.iter().rfind(|start| self.matches_range(node, **start, end)).unwrap_or(first);
        if self.steps_left == 0 {
            return None;
        }
        self.trace(node, start, end).map(|()| start)
    }
}
