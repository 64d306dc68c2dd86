//! The notation of `postgres.ebnf`, read into a tree for each rule, and the tokens with which each part of a rule can
//! begin.

use super::classes::{ClassifiedToken, TokenClass};
use std::collections::BTreeMap;
use std::iter::Peekable;
use std::sync::{LazyLock, OnceLock};

/// The rules of `postgres.ebnf`.
pub(super) static GRAMMAR: LazyLock<Grammar> = LazyLock::new(|| {
    let lines = include_str!("postgres.ebnf").lines().filter(|line| !line.starts_with('#'));
    let text = lines.flat_map(split_rule_words).collect::<Vec<_>>().into_iter().peekable();
    GrammarReader { text, rule_numbers: BTreeMap::new(), word_numbers: BTreeMap::new() }.read()
});

/// Rules, keywords and symbols are numbered in the order in which the text first names them.
pub(super) struct Grammar {
    rules: Vec<RuleNode>,
    word_numbers: BTreeMap<&'static str, usize>,
}

impl Grammar {
    /// The first rule, that of a whole statement.
    pub(super) fn statement(&self) -> &RuleNode {
        self.rule(0)
    }

    pub(super) fn rule(&self, number: usize) -> &RuleNode {
        &self.rules[number]
    }

    /// The number of a symbol, or of a keyword in upper case.
    pub(super) fn word_number(&self, word: &str) -> Option<usize> {
        self.word_numbers.get(word).copied()
    }
}

/// A part of a rule.
#[derive(Clone, Debug)]
pub(super) struct RuleNode {
    pub(super) kind: NodeKind,
    first: OnceLock<FirstSet>,
}

#[derive(Clone, Debug)]
pub(super) enum NodeKind {
    /// A keyword or a symbol.
    Word(usize),
    Class(TokenClass),
    Rule(usize),
    Sequence(Vec<RuleNode>),
    Choice(Vec<RuleNode>),
    /// Any number of times, or never.
    Repeated(Box<RuleNode>),
    /// Tokens that have no effect in Quorate, and are dropped before the second attempt.
    Noise(Box<RuleNode>),
    /// Matches no token; these words are put in its place before the second attempt.
    Added(Vec<&'static str>),
    /// Matches no token; it marks a form that is refused, by its key in `newer.txt`.
    Newer(&'static str),
}

/// The tokens with which a part of a rule can begin.
#[derive(Clone, Debug, Default)]
pub(super) struct FirstSet {
    /// One bit for each keyword and symbol, by its number.
    words: Vec<u64>,
    classes: u16,
    /// The part also matches no token at all.
    pub(super) is_nullable: bool,
}

impl FirstSet {
    pub(super) fn contains(&self, token: ClassifiedToken) -> bool {
        let has_word = |word: usize| self.words.get(word / 64).is_some_and(|bits| bits & (1 << (word % 64)) != 0);
        self.classes & token.classes != 0 || token.word.is_some_and(has_word)
    }

    fn add_tokens_of(&mut self, other: &FirstSet) {
        self.words.resize(self.words.len().max(other.words.len()), 0);
        self.words.iter_mut().zip(&other.words).for_each(|(own, more)| *own |= more);
        self.classes |= other.classes;
    }
}

impl RuleNode {
    fn new(kind: NodeKind) -> RuleNode {
        RuleNode { kind, first: OnceLock::new() }
    }

    /// The set is computed when it is first needed. That ends, because no rule begins with itself.
    pub(super) fn first(&self) -> &FirstSet {
        self.first.get_or_init(|| self.compute_first())
    }

    fn compute_first(&self) -> FirstSet {
        let mut first = FirstSet::default();
        match &self.kind {
            NodeKind::Word(word) => {
                first.words = vec![0; word / 64];
                first.words.push(1 << (word % 64));
            }
            NodeKind::Class(class) => first.classes = class.bit(),
            NodeKind::Rule(number) => first.clone_from(GRAMMAR.rule(*number).first()),
            NodeKind::Noise(node) => first.clone_from(node.first()),
            NodeKind::Repeated(item) => first = FirstSet { is_nullable: true, ..item.first().clone() },
            NodeKind::Added(_) | NodeKind::Newer(_) => first.is_nullable = true,
            NodeKind::Choice(nodes) => {
                nodes.iter().for_each(|node| first.add_tokens_of(node.first()));
                first.is_nullable = nodes.iter().any(|node| node.first().is_nullable);
            }
            NodeKind::Sequence(nodes) => {
                let nullable = nodes.iter().take_while(|node| node.first().is_nullable).count();
                nodes.iter().take(nullable + 1).for_each(|node| first.add_tokens_of(node.first()));
                first.is_nullable = nullable == nodes.len();
            }
        }
        first
    }
}

fn split_rule_words(mut line: &'static str) -> impl Iterator<Item = &'static str> {
    std::iter::from_fn(move || {
        line = line.trim_start();
        let length = match line.chars().next()? {
            '\'' => line[1..].find('\'')? + 2,
            '<' => line.find('>')? + 1,
            '$' => line[1..].find(|c: char| !c.is_ascii_alphabetic() && c != '_')? + 1,
            _ => line.find(|c: char| !c.is_ascii_alphabetic() && c != '_').unwrap_or(line.len()).max(1),
        };
        let word;
        (word, line) = line.split_at(length);
        Some(word)
    })
}

/// The number of a name, which gets the next one if it is new.
fn number_of(numbers: &mut BTreeMap<&'static str, usize>, name: &'static str) -> usize {
    let next = numbers.len();
    *numbers.entry(name).or_insert(next)
}

struct GrammarReader {
    text: Peekable<std::vec::IntoIter<&'static str>>,
    rule_numbers: BTreeMap<&'static str, usize>,
    word_numbers: BTreeMap<&'static str, usize>,
}

impl GrammarReader {
    fn read(mut self) -> Grammar {
        let mut rules = BTreeMap::new();
        while let (Some(name), Some("=")) = (self.text.next(), self.text.next()) {
            let number = number_of(&mut self.rule_numbers, name);
            rules.insert(number, self.read_alternatives());
            self.text.next();
        }
        assert_eq!(rules.len(), self.rule_numbers.len(), "the grammar defines each rule that it names");
        Grammar { rules: rules.into_values().collect(), word_numbers: self.word_numbers }
    }

    fn read_alternatives(&mut self) -> RuleNode {
        let joined = |mut nodes: Vec<RuleNode>, kind: fn(Vec<RuleNode>) -> NodeKind| {
            if nodes.len() == 1 { nodes.remove(0) } else { RuleNode::new(kind(nodes)) }
        };
        let mut alternatives = Vec::new();
        loop {
            let mut items = Vec::new();
            while let Some(word) = self.text.next_if(|word| !["|", ")", ";"].contains(word)) {
                items.push(self.read_item(word));
            }
            alternatives.push(joined(items, NodeKind::Sequence));
            if self.text.next_if_eq(&"|").is_none() {
                return joined(alternatives, NodeKind::Choice);
            }
        }
    }

    fn read_item(&mut self, word: &'static str) -> RuleNode {
        let inside = || &word[1..word.len() - 1];
        let kind = match word.as_bytes()[0] {
            b'~' => {
                let next = self.text.next().unwrap_or(word);
                return RuleNode::new(NodeKind::Noise(Box::new(self.read_item(next))));
            }
            b'!' => return RuleNode::new(NodeKind::Newer(self.text.next().unwrap_or(word))),
            b'{' => NodeKind::Added(self.text.by_ref().take_while(|word| *word != "}").collect()),
            b'(' => {
                let inner = self.read_alternatives();
                self.text.next();
                inner.kind
            }
            b'\'' => NodeKind::Word(number_of(&mut self.word_numbers, inside())),
            b'<' => TokenClass::named(inside()).map_or(NodeKind::Choice(Vec::new()), NodeKind::Class),
            b'A'..=b'Z' => NodeKind::Word(number_of(&mut self.word_numbers, word)),
            _ => NodeKind::Rule(number_of(&mut self.rule_numbers, word)),
        };
        let mut node = RuleNode::new(kind);
        while let Some(suffix) = self.text.next_if(|word| ["?", "*", "+", "%"].contains(word)) {
            node = self.with_suffix(node, suffix);
        }
        node
    }

    fn with_suffix(&mut self, node: RuleNode, suffix: &str) -> RuleNode {
        let repeated = |node| RuleNode::new(NodeKind::Repeated(Box::new(node)));
        let sequence = |nodes| RuleNode::new(NodeKind::Sequence(nodes));
        match suffix {
            "?" => RuleNode::new(NodeKind::Choice(vec![node, sequence(Vec::new())])),
            "*" => repeated(node),
            "+" => sequence(vec![node.clone(), repeated(node)]),
            _ => {
                let comma = RuleNode::new(NodeKind::Word(number_of(&mut self.word_numbers, ",")));
                sequence(vec![node.clone(), repeated(sequence(vec![comma, node]))])
            }
        }
    }
}
