//! The rules of `postgres.ebnf` as a user writes their statements: the words that the parser drops count, and those that it adds do not.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::Peekable;
use std::sync::LazyLock;

const GRAMMAR: &str = include_str!("../../../../../engine/syntax/src/grammar/postgres.ebnf");
const NEWER_FORMS: &str = include_str!("../../../../../engine/syntax/src/grammar/newer.txt");

/// A part of a rule.
#[derive(Clone, Debug)]
pub(super) enum RuleNode {
    Keyword(&'static str),
    Symbol(&'static str),
    /// `<name>` and its like, without the brackets.
    Class(&'static str),
    Rule(&'static str),
    Sequence(Vec<RuleNode>),
    Choice(Vec<RuleNode>),
    /// Any number of times, or never.
    Repeated(Box<RuleNode>),
    /// Matches no token; it marks a form that is refused, by its key in `newer.txt`.
    Newer(&'static str),
}

/// All rules by name.
pub(super) static RULES: LazyLock<BTreeMap<&'static str, RuleNode>> = LazyLock::new(|| {
    let lines = GRAMMAR.lines().filter(|line| !line.starts_with('#'));
    let mut words = lines.flat_map(split_rule_words).peekable();
    let mut rules = BTreeMap::new();
    while let (Some(name), Some("=")) = (words.next(), words.next()) {
        rules.insert(name, parse_alternatives(&mut words));
        words.next();
    }
    rules
});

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

fn parse_alternatives(words: &mut Peekable<impl Iterator<Item = &'static str>>) -> RuleNode {
    let mut alternatives = Vec::new();
    loop {
        let mut items = Vec::new();
        while let Some(word) = words.next_if(|word| !["|", ")", ";"].contains(word)) {
            items.push(parse_rule_item(word, words));
        }
        alternatives.push(if items.len() == 1 { items.remove(0) } else { RuleNode::Sequence(items) });
        if words.next_if_eq(&"|").is_none() {
            return if alternatives.len() == 1 { alternatives.remove(0) } else { RuleNode::Choice(alternatives) };
        }
    }
}

fn parse_rule_item(word: &'static str, words: &mut Peekable<impl Iterator<Item = &'static str>>) -> RuleNode {
    let mut node = match word.as_bytes()[0] {
        b'~' => return parse_rule_item(words.next().unwrap(), words),
        b'!' => return RuleNode::Newer(words.next().unwrap()),
        b'{' => {
            words.find(|word| *word == "}");
            RuleNode::Sequence(Vec::new())
        }
        b'(' => {
            let inner = parse_alternatives(words);
            words.next();
            inner
        }
        b'\'' => RuleNode::Symbol(&word[1..word.len() - 1]),
        b'<' => RuleNode::Class(&word[1..word.len() - 1]),
        b'A'..=b'Z' => RuleNode::Keyword(word),
        _ => RuleNode::Rule(word),
    };
    let repeated = |node| RuleNode::Repeated(Box::new(node));
    while let Some(suffix) = words.next_if(|word| ["?", "*", "+", "%"].contains(word)) {
        node = match suffix {
            "?" => RuleNode::Choice(vec![node, RuleNode::Sequence(Vec::new())]),
            "*" => repeated(node),
            "+" => RuleNode::Sequence(vec![node.clone(), repeated(node)]),
            _ => {
                RuleNode::Sequence(vec![node.clone(), repeated(RuleNode::Sequence(vec![RuleNode::Symbol(","), node]))])
            }
        };
    }
    node
}

fn add_named(node: &RuleNode, named: &mut BTreeSet<&'static str>) {
    match node {
        RuleNode::Rule(name) => drop(named.insert(name)),
        RuleNode::Sequence(nodes) | RuleNode::Choice(nodes) => nodes.iter().for_each(|node| add_named(node, named)),
        RuleNode::Repeated(node) => add_named(node, named),
        RuleNode::Keyword(_) | RuleNode::Symbol(_) | RuleNode::Class(_) => {}
        RuleNode::Newer(key) => {
            let mut lines = NEWER_FORMS.lines().map(|line| Vec::from_iter(line.split(" | ")));
            assert!(lines.any(|fields| fields.len() >= 3 && fields[0] == *key), "{key}");
        }
    }
}

#[test]
fn the_rules_that_are_named_are_those_that_are_defined() {
    let mut named = BTreeSet::from(["statement"]);
    RULES.values().for_each(|node| add_named(node, &mut named));
    assert_eq!(named, RULES.keys().copied().collect());
}
