//! Statements derived from the grammar, without the forms in `left_out.txt`, for the test that all of them are read.
//!
//! Each statement aims at one node of the grammar. It gets there by a random chain of rules, so that the node appears in many
//! surroundings, and beside that chain it mostly takes the shortest way.

use super::rules::{Node, RULES};
use std::collections::{BTreeMap, BTreeSet};

type Rules = BTreeMap<&'static str, Node>;

/// The number of words after which a statement takes only the shortest ways.
const LONG: usize = 40;

/// One statement for each node of the grammar. `names` are the words that stand for `<name>`.
pub(super) fn statements(seed: u64, names: &[&str]) -> Vec<String> {
    let rules = claimed();
    let (mut depths, mut places) = (BTreeMap::from([("statement", 0)]), Vec::new());
    let mut uses: BTreeMap<&str, Vec<(&str, &Node)>> = BTreeMap::new();
    let mut open = std::collections::VecDeque::from(["statement"]);
    while let Some(rule) = open.pop_front() {
        let depth = depths[rule] + 1;
        walk(&rules[rule], &mut |node| {
            places.push((rule, node));
            let Node::Rule(used) = node else { return };
            uses.entry(*used).or_default().push((rule, node));
            if !depths.contains_key(used) {
                depths.insert(*used, depth);
                open.push_back(*used);
            }
        });
    }
    let mut generator = Generator { rules: &rules, lengths: BTreeMap::new(), names, state: seed, words: Vec::new() };
    loop {
        let lengths = rules.iter().map(|(name, node)| (*name, generator.length(node))).collect();
        if std::mem::replace(&mut generator.lengths, lengths) == generator.lengths {
            break;
        }
    }
    let derive = |(mut rule, node)| {
        let mut chain = vec![node];
        while rule != "statement" {
            let may_stray = chain.len() < 12 && generator.below(2) == 0;
            let users: Vec<_> =
                uses[rule].iter().filter(|(user, _)| may_stray || depths[user] < depths[rule]).collect();
            let (user, node) = *users[generator.below(users.len())];
            rule = user;
            chain.push(node);
        }
        generator.derive(&rules["statement"], &chain);
        std::mem::take(&mut generator.words).join(" ")
    };
    places.iter().copied().filter(|(_, node)| !matches!(node, Node::Choice(_))).map(derive).collect()
}

/// The grammar without the forms that are left out.
fn claimed() -> Rules {
    let lines = include_str!("left_out.txt").lines().filter(|line| !line.starts_with('#'));
    let lines = lines.filter_map(|line| line.split_once(':'));
    let left_out: BTreeSet<_> =
        lines.flat_map(|(rule, words)| words.split_whitespace().map(move |it| (rule, it))).collect();
    let mut unused = left_out.clone();
    let mut pruned = |(rule, node): (&&'static str, &Node)| {
        let mut is_left_out = |word| {
            unused.remove(&(*rule, word));
            left_out.contains(&(*rule, word))
        };
        Some((*rule, without(node, &mut is_left_out)?))
    };
    let rules = RULES.iter().filter_map(&mut pruned).collect();
    assert!(unused.is_empty(), "the grammar does not have {unused:?}");
    rules
}

/// A node without the ways that lead through some words; `None` if it has no other.
fn without(node: &Node, is_left_out: &mut dyn FnMut(&'static str) -> bool) -> Option<Node> {
    let mut each = |nodes: &[Node]| nodes.iter().map(|node| without(node, is_left_out)).collect::<Vec<_>>();
    match node {
        Node::Keyword(word) | Node::Symbol(word) | Node::Class(word) | Node::Rule(word) => {
            (!is_left_out(word)).then(|| node.clone())
        }
        Node::Sequence(nodes) => each(nodes).into_iter().collect::<Option<_>>().map(Node::Sequence),
        Node::Choice(nodes) => {
            Some(each(nodes).into_iter().flatten().collect::<Vec<_>>()).filter(|it| !it.is_empty()).map(Node::Choice)
        }
        Node::Repeated(item) => {
            Some(without(item, is_left_out).map_or(Node::Sequence(Vec::new()), |it| Node::Repeated(Box::new(it))))
        }
        Node::Noise(item) => without(item, is_left_out),
        Node::Added(_) => Some(Node::Sequence(Vec::new())),
        Node::Newer(_) => None,
    }
}

fn parts(node: &Node) -> &[Node] {
    match node {
        Node::Sequence(nodes) | Node::Choice(nodes) => nodes,
        Node::Repeated(item) => std::slice::from_ref(item),
        _ => &[],
    }
}

fn walk<'n>(node: &'n Node, visit: &mut dyn FnMut(&'n Node)) {
    visit(node);
    parts(node).iter().for_each(|part| walk(part, visit));
}

fn holds(node: &Node, wanted: &Node) -> bool {
    std::ptr::eq(node, wanted) || parts(node).iter().any(|part| holds(part, wanted))
}

struct Generator<'g> {
    rules: &'g Rules,
    /// The fewest words of each rule.
    lengths: BTreeMap<&'static str, usize>,
    names: &'g [&'g str],
    state: u64,
    words: Vec<&'g str>,
}

impl<'g> Generator<'g> {
    /// A random number, by Knuth's linear congruence.
    fn below(&mut self, bound: usize) -> usize {
        self.state = self.state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.state >> 33) as usize % bound
    }

    fn length(&self, node: &Node) -> usize {
        match node {
            Node::Rule(name) => self.lengths.get(name).copied().unwrap_or(LONG),
            Node::Sequence(nodes) => nodes.iter().map(|node| self.length(node)).sum(),
            Node::Choice(nodes) => nodes.iter().map(|node| self.length(node)).min().unwrap_or_default(),
            Node::Repeated(_) => 0,
            _ => 1,
        }
    }

    fn strays(&mut self) -> bool {
        self.words.len() < LONG && self.below(8) == 0
    }

    /// Appends the words of a node, passing through those of `chain`, the last one first.
    fn derive(&mut self, node: &'g Node, chain: &[&Node]) {
        let chain = match chain {
            [rest @ .., next] if std::ptr::eq(*next, node) => rest,
            [.., next] if holds(node, next) => chain,
            _ => &[],
        };
        let leads_on = |part: &&Node| chain.last().is_some_and(|next| holds(part, next));
        match node {
            Node::Keyword(word) | Node::Symbol(word) => self.words.push(word),
            Node::Class(class) => {
                let word = self.word(class);
                self.words.push(word);
            }
            Node::Rule(name) => self.derive(&self.rules[name], chain),
            Node::Sequence(nodes) => nodes.iter().for_each(|node| self.derive(node, chain)),
            Node::Choice(nodes) => {
                let least = if self.strays() { usize::MAX } else { self.length(node) };
                let short: Vec<&Node> = nodes.iter().filter(|node| self.length(node) <= least).collect();
                let other = short[self.below(short.len())];
                self.derive(nodes.iter().find(leads_on).unwrap_or(other), chain);
            }
            Node::Repeated(item) => {
                if leads_on(&&**item) {
                    self.derive(item, chain);
                }
                while self.strays() {
                    self.derive(item, &[]);
                }
            }
            Node::Noise(_) | Node::Added(_) | Node::Newer(_) => {}
        }
    }

    fn word(&mut self, class: &str) -> &'g str {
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
        words[self.below(words.len())]
    }
}
