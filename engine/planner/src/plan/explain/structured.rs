//! EXPLAIN as JSON, XML or YAML: the operators as nested objects, laid out as PostgreSQL does. Drivers read `OutputColumns`, `Join Type`
//! and `Plans` from it to learn which columns may be null.

use super::{ExplainEntry, SETTINGS};
use crate::parser::ExplainFormat;
use quorate_types::stack::descend;
use quorate_types::write_json_string;

/// Facts that are lists.
const LISTS: [&str; 4] = ["Output", "Sort Key", "Group Key", "Conflict Arbiter Indexes"];

/// The document of a plan, the operators of which come in the order of the text.
pub(super) fn write(format: ExplainFormat, entries: &[ExplainEntry], measured: &[(&'static str, String)]) -> String {
    let mut out = Document { format, text: String::new(), level: 0, is_first: true, dashes: 0 };
    out.group(Key::Element("explain"), Shape::Array, |out| {
        out.group(Key::Element("Query"), Shape::Object, |out| {
            out.group(Key::Field("Plan"), Shape::Object, |out| write_node(entries, out));
            let (settings, others): (Vec<_>, Vec<_>) = measured.iter().partition(|(name, _)| *name == SETTINGS);
            if !settings.is_empty() {
                out.group(Key::Field(SETTINGS), Shape::Object, |out| {
                    for (name, value) in settings.iter().filter_map(|(_, setting)| setting.split_once(" = '")) {
                        out.string(Key::Field(name), value.strip_suffix('\'').unwrap_or(value));
                    }
                });
            }
            for (name, value) in others {
                let number = value.strip_suffix(" ms").unwrap_or(value);
                match number.parse::<f64>() {
                    Ok(_) => out.plain(Key::Field(name), number),
                    Err(_) => out.string(Key::Field(name), value),
                }
            }
        });
    });
    out.text
}

/// Writes the fields of the first operator, with its descendants: the entries up to the first that is not deeper.
fn write_node(entries: &[ExplainEntry], out: &mut Document) {
    let Some((entry, mut below)) = entries.split_first() else { return };
    entry.parts.iter().for_each(|(name, value)| out.string(Key::Field(name), value));
    let figures =
        entry.estimate.iter().flat_map(|it| it.fields()).chain(entry.actual.iter().flat_map(|it| it.fields()));
    figures.for_each(|(name, number)| out.plain(Key::Field(name), &number));
    entry.actual.iter().flat_map(|it| &it.remarks).for_each(|(name, text)| out.string(Key::Field(name), text));
    for (name, texts) in &entry.facts {
        match LISTS.contains(name) {
            true => out.list(name, texts),
            false => out.string(Key::Field(name), &texts.join(", ")),
        }
    }
    let deeper = |entries: &[ExplainEntry], depth| entries.iter().take_while(|other| other.depth > depth).count();
    below = &below[..deeper(below, entry.depth)];
    if below.is_empty() {
        return;
    }
    out.group(Key::Field("Plans"), Shape::Array, |out| {
        while let Some((child, rest)) = below.split_first() {
            descend(|| out.group(Key::Element("Plan"), Shape::Object, |out| write_node(below, out)));
            below = &rest[deeper(rest, child.depth)..];
        }
    });
}

/// The place of a value in its group.
#[derive(Clone, Copy)]
enum Key<'k> {
    Field(&'k str),
    /// An element of an array; only XML shows the name.
    Element(&'k str),
}

impl Key<'_> {
    fn tag(self) -> String {
        let (Key::Field(name) | Key::Element(name)) = self;
        name.replace(' ', "-")
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Object,
    Array,
}

struct Document {
    format: ExplainFormat,
    text: String,
    /// The number of open groups.
    level: usize,
    /// Whether the innermost group is still empty.
    is_first: bool,
    /// In YAML, the elements that have begun, and whose dashes the next line takes.
    dashes: usize,
}

impl Document {
    fn line(&mut self, indent: usize) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.extend(std::iter::repeat_n("  ", indent));
    }

    /// Writes what stands before a value.
    fn begin(&mut self, key: Key<'_>) {
        if self.format == ExplainFormat::Yaml {
            let dashes = std::mem::take(&mut self.dashes);
            self.line(self.level.saturating_sub(1 + dashes));
            self.text.extend(std::iter::repeat_n("- ", dashes));
        } else {
            self.text.push_str(if self.is_first || self.format == ExplainFormat::Xml { "" } else { "," });
            self.line(self.level);
        }
        self.is_first = false;
        self.text.push_str(&match (self.format, key) {
            (ExplainFormat::Xml, _) if self.level == 0 => {
                format!("<{} xmlns=\"http://www.postgresql.org/2009/explain\">", key.tag())
            }
            (ExplainFormat::Xml, _) => format!("<{}>", key.tag()),
            (ExplainFormat::Yaml, Key::Field(name)) => format!("{name}: "),
            (ExplainFormat::Yaml, Key::Element(_)) => "- ".to_owned(),
            (_, Key::Field(name)) => format!("\"{name}\": "),
            (_, Key::Element(_)) => String::new(),
        });
    }

    fn group(&mut self, key: Key<'_>, shape: Shape, fill: impl FnOnce(&mut Document)) {
        match (self.format, key) {
            (ExplainFormat::Yaml, Key::Element(_)) => self.dashes += usize::from(self.level > 0),
            _ => self.begin(key),
        }
        let [open, close] = match self.format {
            ExplainFormat::Xml => [String::new(), format!("</{}>", key.tag())],
            ExplainFormat::Yaml => Default::default(),
            _ => if shape == Shape::Object { ["{", "}"] } else { ["[", "]"] }.map(str::to_owned),
        };
        self.text.push_str(&open);
        (self.level, self.is_first) = (self.level + 1, true);
        fill(self);
        (self.level, self.is_first) = (self.level - 1, false);
        if !close.is_empty() {
            self.line(self.level);
            self.text.push_str(&close);
        }
    }

    /// Writes a value that needs no quotes or escapes.
    fn plain(&mut self, key: Key<'_>, value: &str) {
        self.begin(key);
        self.text.push_str(value);
        if self.format == ExplainFormat::Xml {
            self.text.push_str(&format!("</{}>", key.tag()));
        }
    }

    fn string(&mut self, key: Key<'_>, value: &str) {
        self.plain(key, &self.escaped(value));
    }

    fn list(&mut self, name: &str, values: &[String]) {
        if self.format == ExplainFormat::Json {
            let values: Vec<String> = values.iter().map(|value| self.escaped(value)).collect();
            return self.plain(Key::Field(name), &format!("[{}]", values.join(", ")));
        }
        self.group(Key::Field(name), Shape::Array, |out| {
            values.iter().for_each(|it| out.string(Key::Element("Item"), it))
        });
    }

    fn escaped(&self, value: &str) -> String {
        if self.format == ExplainFormat::Xml {
            return value.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        }
        let mut quoted = String::new();
        write_json_string(value, &mut quoted);
        quoted
    }
}
