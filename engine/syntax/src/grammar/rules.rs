//! The notation of `postgres.ebnf`, read into a tree for each rule.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::sync::LazyLock;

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
    /// Tokens that have no effect in Quorate, and are dropped before the second attempt.
    Noise(Box<RuleNode>),
    /// Matches no token; these words are put in its place before the second attempt.
    Added(Vec<&'static str>),
    /// Matches no token; it marks a form that is refused, by its key in `newer.txt`.
    Newer(&'static str),
}

/// All rules by name.
pub(super) static RULES: LazyLock<BTreeMap<&'static str, RuleNode>> = LazyLock::new(|| {
    let lines = include_str!("postgres.ebnf").lines().filter(|line| !line.starts_with('#'));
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
        b'~' => return RuleNode::Noise(Box::new(parse_rule_item(words.next().unwrap_or(word), words))),
        b'!' => return RuleNode::Newer(words.next().unwrap_or(word)),
        b'{' => RuleNode::Added(words.by_ref().take_while(|word| *word != "}").collect()),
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
