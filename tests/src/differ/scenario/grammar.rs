//! The rules that stories are made from, and the expansion of their templates. The head of `rules/story.txt` has the
//! notation.

use rand::RngExt;
use rand::rngs::StdRng;
use std::collections::BTreeMap;
use std::path::Path;

/// Rules inside each other; an expansion that goes deeper fails.
const MAX_DEPTH: usize = 16;

/// Maximum rules that one part of a story may try. Where a recursive rule finds no objects, the tries double with each
/// level.
const MAX_TRIES: u32 = 100_000;

/// Templates with their weights, by the name of their rule.
pub(super) type Rules = BTreeMap<String, Vec<(u32, String)>>;

/// Values of variables, by name.
pub(super) type Variables = BTreeMap<String, String>;

/// The rules that are written down, and the query that makes more of them from PostgreSQL's catalog.
#[derive(Clone, Debug)]
pub struct Grammar {
    pub(super) rules: Rules,
    pub(super) facts: String,
    /// The lines of `refusals.txt`, by their reasons.
    pub(super) refusals: Rules,
}

impl Default for Grammar {
    fn default() -> Grammar {
        let rules = [
            include_str!("rules/story.txt"),
            include_str!("rules/objects.txt"),
            include_str!("rules/changes.txt"),
            include_str!("rules/rows.txt"),
        ];
        let (facts, refusals) = (include_str!("rules/facts.sql").to_owned(), parse(include_str!("rules/refusals.txt")));
        Grammar { rules: parse(&rules.concat()), facts, refusals }
    }
}

impl Grammar {
    /// Adds the rules that make most tables partitions in groups.
    #[must_use]
    pub fn with_groups(mut self) -> Grammar {
        for (name, templates) in parse(include_str!("rules/groups.txt")) {
            self.rules.entry(name).or_default().extend(templates);
        }
        self
    }

    /// Reads a folder like `rules/`.
    ///
    /// # Errors
    /// One of its files cannot be read.
    pub fn read(folder: &Path) -> std::io::Result<Grammar> {
        let read = |name: &str| std::fs::read_to_string(folder.join(name));
        let rules = [read("story.txt")?, read("objects.txt")?, read("changes.txt")?, read("rows.txt")?];
        Ok(Grammar {
            rules: parse(&rules.concat()),
            facts: read("facts.sql")?,
            refusals: parse(&read("refusals.txt")?),
        })
    }
}

pub(super) fn parse(text: &str) -> Rules {
    let mut rules = Rules::new();
    let mut name = "";
    let text = text.replace("\n      ", " ");
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let Some(template) = line.strip_prefix("  ") else {
            name = line.trim_end_matches(':');
            continue;
        };
        let weighted = template.split_once("* ").and_then(|(weight, rest)| Some((weight.parse().ok()?, rest)));
        let (weight, template) = weighted.unwrap_or((1, template));
        rules.entry(name.to_owned()).or_default().push((weight, template.to_owned()));
    }
    rules
}

/// Expands templates with the choices of one seed.
pub(super) struct Expander {
    pub rules: Rules,
    pub facts: Rules,
    pub rng: StdRng,
    /// The last number that `{#}` gave.
    pub counter: u32,
    /// The rules that were tried for the current part.
    pub tries: u32,
}

impl Expander {
    /// The templates of a rule in a random order, in which the heavier ones tend to come first.
    pub fn shuffled(&mut self, name: &str) -> Vec<String> {
        let templates = self.rules.get(name).or_else(|| self.facts.get(name)).into_iter().flatten();
        let mut left: Vec<&(u32, String)> = templates.collect();
        let mut order = Vec::new();
        while !left.is_empty() {
            let mut lot = self.rng.random_range(0..left.iter().map(|it| it.0).sum::<u32>());
            let at = left.iter().position(|it| lot.checked_sub(it.0).map(|rest| lot = rest).is_none());
            order.push(left.swap_remove(at.unwrap_or(0)).1.clone());
        }
        order
    }

    /// The text of a template; `None` if it needs an object that does not exist.
    pub fn expand(&mut self, template: &str, variables: &mut Variables, depth: usize) -> Option<String> {
        let (mut text, mut rest) = (String::new(), template);
        while let Some((before, after)) = rest.split_once('{') {
            let end = outermost(after, '}').next()?;
            text.push_str(before);
            text.push_str(&self.placeholder(&after[..end], variables, depth)?);
            rest = &after[end + 1..];
        }
        Some(text + rest)
    }

    fn placeholder(&mut self, inner: &str, variables: &mut Variables, depth: usize) -> Option<String> {
        if let Some((name, is_silent, template)) = binding(inner) {
            let value = self.expand(template, variables, depth)?;
            variables.insert(name.to_owned(), value.clone());
            return Some(if is_silent { String::new() } else { value });
        }
        let choices = choices(inner);
        if choices.len() > 1 {
            let first = self.rng.random_range(0..choices.len());
            let mut in_turn = choices[first..].iter().chain(&choices[..first]);
            return in_turn.find_map(|choice| self.expand(choice, variables, depth));
        }
        let name = self.expand(inner, variables, depth)?;
        if name == "#" {
            self.counter += 1;
            return Some(self.counter.to_string());
        }
        self.number(&name).map(|number| number.to_string()).or_else(|| self.named(&name, variables, depth))
    }

    /// A number from `low..high`, which includes both.
    pub fn number(&mut self, range: &str) -> Option<u32> {
        let (low, high) = range.split_once("..")?;
        Some(self.rng.random_range(low.parse().ok()?..=high.parse().ok()?))
    }

    fn named(&mut self, name: &str, variables: &Variables, depth: usize) -> Option<String> {
        if let Some(value) = variables.get(name) {
            return Some(value.clone());
        }
        let (name, other_than) = name.split_once(" but ").map_or((name, None), |(name, other)| (name, Some(other)));
        self.tries += 1;
        let templates = if depth < MAX_DEPTH && self.tries < MAX_TRIES { self.shuffled(name) } else { Vec::new() };
        let mut texts = templates.iter().filter_map(|it| self.expand(it, &mut variables.clone(), depth + 1));
        texts.find(|text| Some(text.as_str()) != other_than)
    }
}

/// The places of a character outside of braces.
fn outermost(text: &str, wanted: char) -> impl Iterator<Item = usize> {
    let mut depth = 0;
    text.char_indices().filter_map(move |(at, c)| {
        let is_found = depth == 0 && c == wanted;
        depth += i32::from(c == '{') - i32::from(c == '}');
        is_found.then_some(at)
    })
}

/// The parts of `a|b|c`. Two bars in a row are SQL's operator.
fn choices(text: &str) -> Vec<&str> {
    let is_single = |at: &usize| !text[..*at].ends_with('|') && !text[at + 1..].starts_with('|');
    let mut start = 0;
    let ends = outermost(text, '|').filter(is_single).chain([text.len()]);
    ends.map(|end| &text[std::mem::replace(&mut start, end + 1)..end]).collect()
}

/// Parses `X=template` or `X:=template` into the name, whether the binding is silent (`:=`), and the template.
fn binding(text: &str) -> Option<(&str, bool, &str)> {
    let (left, template) = text.split_once('=')?;
    let name = left.trim_end_matches(':');
    (name.len() == 1 && name.bytes().all(|byte| byte.is_ascii_uppercase())).then_some((name, name != left, template))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;

    #[test]
    fn a_template_takes_the_choices_that_exist() {
        let rules = "table:\n  t\ncolumn of t:\n  9* id\n  a\nkey:\n  9* {index of {T}}\n  {column of {T} but id}\n";
        let rules = parse(rules);
        let mut expander = Expander { rules, facts: Rules::new(), rng: StdRng::seed_from_u64(0), counter: 0, tries: 0 };
        let mut expand = |template| expander.expand(template, &mut Variables::new(), 0);
        assert_eq!(expand("{T={table}}.{key} {{view}|x || y} {3..3} n{#}").as_deref(), Some("t.a x || y 3 n1"));
        assert_eq!(expand("{T:={table}}{index of {T}}"), None);
    }

    #[test]
    fn a_rule_that_never_ends_is_given_up() {
        let rules = parse("deep:\n  a{deep}\n  b{deep}\n  c{deep}\n  d{deep}\n");
        let mut expander = Expander { rules, facts: Rules::new(), rng: StdRng::seed_from_u64(0), counter: 0, tries: 0 };
        assert_eq!(expander.expand("{deep}", &mut Variables::new(), 0), None);
    }

    /// A misspelled name would count as an object that never exists.
    #[test]
    fn every_name_is_a_rule_or_a_fact() {
        let grammar = Grammar::default();
        for (_, template) in grammar.rules.values().flatten() {
            let names = template.split(['{', '>']).skip(1).zip(template.matches(['{', '>']));
            for (rest, opener) in names.filter(|(rest, _)| rest.starts_with(char::is_lowercase)) {
                let end = rest.find(|c: char| !c.is_lowercase() && c != ' ').unwrap_or(rest.len());
                let name = rest[..end].split(" but ").next().unwrap().trim().trim_end_matches(" all");
                let is_reference = opener == ">" || rest[end..].starts_with('}') || name.ends_with(" of");
                let is_known = grammar.rules.contains_key(name) || grammar.facts.contains(&format!("'{name}"));
                assert!(!is_reference || is_known, "{name:?} in {template}");
            }
        }
    }
}
