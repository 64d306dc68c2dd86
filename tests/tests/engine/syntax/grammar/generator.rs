//! Statements derived from the grammar, without the forms in `left_out.txt`, for the test that all of them are read.
//!
//! Each statement aims at one node of the grammar. It gets there by a random chain of rules, so that the node appears in many
//! surroundings, and beside that chain it mostly takes the shortest way.

use super::rules::{RULES, RuleNode};
use std::collections::{BTreeMap, BTreeSet};

type GrammarRules = BTreeMap<&'static str, RuleNode>;

/// The number of words after which a statement takes only the shortest ways.
const LONG_STATEMENT_WORDS: usize = 40;

/// One statement for each node of the grammar. `names` are the words that stand for `<name>`.
pub(super) fn generate_statements(seed: u64, names: &[&str]) -> Vec<String> {
    let rules = supported_grammar();
    let (mut depths, mut places) = (BTreeMap::from([("statement", 0)]), Vec::new());
    let mut uses: BTreeMap<&str, Vec<(&str, &RuleNode)>> = BTreeMap::new();
    let mut open = std::collections::VecDeque::from(["statement"]);
    while let Some(rule) = open.pop_front() {
        let depth = depths[rule] + 1;
        walk(&rules[rule], &mut |node| {
            places.push((rule, node));
            let RuleNode::Rule(used) = node else { return };
            uses.entry(*used).or_default().push((rule, node));
            if !depths.contains_key(used) {
                depths.insert(*used, depth);
                open.push_back(*used);
            }
        });
    }
    let mut generator =
        StatementGenerator { rules: &rules, lengths: BTreeMap::new(), names, state: seed, words: Vec::new() };
    loop {
        let lengths = rules.iter().map(|(name, node)| (*name, generator.shortest_length(node))).collect();
        if std::mem::replace(&mut generator.lengths, lengths) == generator.lengths {
            break;
        }
    }
    let derive = |(mut rule, node)| {
        let mut chain = vec![node];
        while rule != "statement" {
            let may_stray = chain.len() < 12 && generator.random_below(2) == 0;
            let users: Vec<_> =
                uses[rule].iter().filter(|(user, _)| may_stray || depths[user] < depths[rule]).collect();
            let (user, node) = *users[generator.random_below(users.len())];
            rule = user;
            chain.push(node);
        }
        generator.derive(&rules["statement"], &chain);
        std::mem::take(&mut generator.words).join(" ")
    };
    places.iter().copied().filter(|(_, node)| !matches!(node, RuleNode::Choice(_))).map(derive).collect()
}

/// The grammar without the forms that are left out.
fn supported_grammar() -> GrammarRules {
    let lines = include_str!("left_out.txt").lines().filter(|line| !line.starts_with('#'));
    let lines = lines.filter_map(|line| line.split_once(':'));
    let left_out: BTreeSet<_> =
        lines.flat_map(|(rule, words)| words.split_whitespace().map(move |it| (rule, it))).collect();
    let mut unused = left_out.clone();
    let mut pruned = |(rule, node): (&&'static str, &RuleNode)| {
        let mut is_left_out = |word| {
            unused.remove(&(*rule, word));
            left_out.contains(&(*rule, word))
        };
        Some((*rule, prune_alternatives(node, &mut is_left_out)?))
    };
    let rules = RULES.iter().filter_map(&mut pruned).collect();
    assert!(unused.is_empty(), "the grammar does not have {unused:?}");
    rules
}

/// A node without the ways that lead through some words; `None` if it has no other.
fn prune_alternatives(node: &RuleNode, is_left_out: &mut dyn FnMut(&'static str) -> bool) -> Option<RuleNode> {
    let mut each =
        |nodes: &[RuleNode]| nodes.iter().map(|node| prune_alternatives(node, is_left_out)).collect::<Vec<_>>();
    match node {
        RuleNode::Keyword(word) | RuleNode::Symbol(word) | RuleNode::Class(word) | RuleNode::Rule(word) => {
            (!is_left_out(word)).then(|| node.clone())
        }
        RuleNode::Sequence(nodes) => each(nodes).into_iter().collect::<Option<_>>().map(RuleNode::Sequence),
        RuleNode::Choice(nodes) => Some(each(nodes).into_iter().flatten().collect::<Vec<_>>())
            .filter(|it| !it.is_empty())
            .map(RuleNode::Choice),
        RuleNode::Repeated(item) => Some(
            prune_alternatives(item, is_left_out)
                .map_or(RuleNode::Sequence(Vec::new()), |it| RuleNode::Repeated(Box::new(it))),
        ),
        RuleNode::Newer(_) => None,
    }
}

fn child_nodes(node: &RuleNode) -> &[RuleNode] {
    match node {
        RuleNode::Sequence(nodes) | RuleNode::Choice(nodes) => nodes,
        RuleNode::Repeated(item) => std::slice::from_ref(item),
        _ => &[],
    }
}

fn walk<'n>(node: &'n RuleNode, visit: &mut dyn FnMut(&'n RuleNode)) {
    visit(node);
    child_nodes(node).iter().for_each(|part| walk(part, visit));
}

fn contains_node(node: &RuleNode, wanted: &RuleNode) -> bool {
    std::ptr::eq(node, wanted) || child_nodes(node).iter().any(|part| contains_node(part, wanted))
}

struct StatementGenerator<'g> {
    rules: &'g GrammarRules,
    /// The fewest words of each rule.
    lengths: BTreeMap<&'static str, usize>,
    names: &'g [&'g str],
    state: u64,
    words: Vec<&'g str>,
}

impl<'g> StatementGenerator<'g> {
    /// A random number, by Knuth's linear congruence.
    fn random_below(&mut self, bound: usize) -> usize {
        self.state = self.state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.state >> 33) as usize % bound
    }

    fn shortest_length(&self, node: &RuleNode) -> usize {
        match node {
            RuleNode::Rule(name) => self.lengths.get(name).copied().unwrap_or(LONG_STATEMENT_WORDS),
            RuleNode::Sequence(nodes) => nodes.iter().map(|node| self.shortest_length(node)).sum(),
            RuleNode::Choice(nodes) => nodes.iter().map(|node| self.shortest_length(node)).min().unwrap_or_default(),
            RuleNode::Repeated(_) => 0,
            _ => 1,
        }
    }

    fn should_take_random_branch(&mut self) -> bool {
        self.words.len() < LONG_STATEMENT_WORDS && self.random_below(8) == 0
    }

    /// Appends the words of a node, passing through those of `chain`, the last one first.
    fn derive(&mut self, node: &'g RuleNode, chain: &[&RuleNode]) {
        let chain = match chain {
            [rest @ .., next] if std::ptr::eq(*next, node) => rest,
            [.., next] if contains_node(node, next) => chain,
            _ => &[],
        };
        let leads_on = |part: &&RuleNode| chain.last().is_some_and(|next| contains_node(part, next));
        match node {
            RuleNode::Keyword(word) | RuleNode::Symbol(word) => self.words.push(word),
            RuleNode::Class(class) => {
                let word = self.pick_word(class);
                self.words.push(word);
            }
            RuleNode::Rule(name) => self.derive(&self.rules[name], chain),
            RuleNode::Sequence(nodes) => nodes.iter().for_each(|node| self.derive(node, chain)),
            RuleNode::Choice(nodes) => {
                let least = if self.should_take_random_branch() { usize::MAX } else { self.shortest_length(node) };
                let short: Vec<&RuleNode> = nodes.iter().filter(|node| self.shortest_length(node) <= least).collect();
                let other = short[self.random_below(short.len())];
                self.derive(nodes.iter().find(leads_on).unwrap_or(other), chain);
            }
            RuleNode::Repeated(item) => {
                if leads_on(&&**item) {
                    self.derive(item, chain);
                }
                while self.should_take_random_branch() {
                    self.derive(item, &[]);
                }
            }
            RuleNode::Newer(_) => {}
        }
    }

    fn pick_word(&mut self, class: &str) -> &'g str {
        let words: &[&str] = match class {
            "name" | "label" => self.names,
            "string" => &["'s'", "E's'", "$$s$$"],
            "number" => &["1", "2"],
            "parameter" => &["$1"],
            "operator" => &["@>", "||", "~", "<->", "&", "#"],
            "table" => &["TABLE"],
            "default_space" => &["pg_default"],
            _ => &["w"],
        };
        words[self.random_below(words.len())]
    }
}
