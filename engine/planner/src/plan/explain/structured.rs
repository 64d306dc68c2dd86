//! EXPLAIN as JSON, XML or YAML: the operators as nested objects, laid out as PostgreSQL does. Drivers read `OutputColumns`, `Join Type`
//! and `Plans` from it to learn which columns may be null.

use super::{ExplainEntry, SETTINGS_LABEL};
use crate::parser::ExplainFormat;
use quorate_types::stack::recurse_metered;
use quorate_types::write_json_string;

/// Facts that are lists.
const LIST_PROPERTIES: [&str; 5] = ["Output", "Sort Key", "Presorted Key", "Group Key", "Conflict Arbiter Indexes"];

/// The document of a plan, the operators of which come in the order of the text.
pub(super) fn write(format: ExplainFormat, entries: &[ExplainEntry], measured: &[(&'static str, String)]) -> String {
    let mut out = StructuredWriter { format, text: String::new(), level: 0, is_first: true, dashes: 0 };
    out.write_group(ValueLabel::Element("explain"), ContainerKind::Array, |out| {
        out.write_group(ValueLabel::Element("Query"), ContainerKind::Object, |out| {
            out.write_group(ValueLabel::Field("Plan"), ContainerKind::Object, |out| write_node(entries, out));
            let (settings, others): (Vec<_>, Vec<_>) = measured.iter().partition(|(name, _)| *name == SETTINGS_LABEL);
            if !settings.is_empty() {
                out.write_group(ValueLabel::Field(SETTINGS_LABEL), ContainerKind::Object, |out| {
                    for (name, value) in settings.iter().filter_map(|(_, setting)| setting.split_once(" = '")) {
                        out.write_string(ValueLabel::Field(name), value.strip_suffix('\'').unwrap_or(value));
                    }
                });
            }
            for (name, value) in others {
                let number = value.strip_suffix(" ms").unwrap_or(value);
                match number.parse::<f64>() {
                    Ok(_) => out.write_unquoted(ValueLabel::Field(name), number),
                    Err(_) => out.write_string(ValueLabel::Field(name), value),
                }
            }
        });
    });
    out.text
}

/// Writes the fields of the first operator, with its descendants: the entries up to the first that is not deeper.
fn write_node(entries: &[ExplainEntry], out: &mut StructuredWriter) {
    let Some((entry, mut below)) = entries.split_first() else { return };
    entry.parts.iter().for_each(|(name, value)| out.write_string(ValueLabel::Field(name), value));
    let figures = entry
        .estimate
        .iter()
        .flat_map(|it| it.json_fields())
        .chain(entry.actual.iter().flat_map(|it| it.json_fields()));
    figures.for_each(|(name, number)| out.write_unquoted(ValueLabel::Field(name), &number));
    entry
        .actual
        .iter()
        .flat_map(|it| &it.remarks)
        .for_each(|(name, text)| out.write_string(ValueLabel::Field(name), text));
    for (name, texts) in &entry.facts {
        match LIST_PROPERTIES.contains(name) {
            true => out.write_list(name, texts),
            false => out.write_string(ValueLabel::Field(name), &texts.join(", ")),
        }
    }
    let deeper = |entries: &[ExplainEntry], depth| entries.iter().take_while(|other| other.depth > depth).count();
    below = &below[..deeper(below, entry.depth)];
    if below.is_empty() {
        return;
    }
    out.write_group(ValueLabel::Field("Plans"), ContainerKind::Array, |out| {
        while let Some((child, rest)) = below.split_first() {
            recurse_metered(|| {
                out.write_group(ValueLabel::Element("Plan"), ContainerKind::Object, |out| write_node(below, out))
            });
            below = &rest[deeper(rest, child.depth)..];
        }
    });
}

/// The place of a value in its group.
#[derive(Clone, Copy)]
enum ValueLabel<'k> {
    Field(&'k str),
    /// An element of an array; only XML shows the name.
    Element(&'k str),
}

impl ValueLabel<'_> {
    fn tag(self) -> String {
        let (ValueLabel::Field(name) | ValueLabel::Element(name)) = self;
        name.replace(' ', "-")
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ContainerKind {
    Object,
    Array,
}

struct StructuredWriter {
    format: ExplainFormat,
    text: String,
    /// The number of open groups.
    level: usize,
    /// Whether the innermost group is still empty.
    is_first: bool,
    /// In YAML, the elements that have begun, and whose dashes the next line takes.
    dashes: usize,
}

impl StructuredWriter {
    fn start_line(&mut self, indent: usize) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.extend(std::iter::repeat_n("  ", indent));
    }

    /// Writes what stands before a value.
    fn begin_value(&mut self, key: ValueLabel<'_>) {
        if self.format == ExplainFormat::Yaml {
            let dashes = std::mem::take(&mut self.dashes);
            self.start_line(self.level.saturating_sub(1 + dashes));
            self.text.extend(std::iter::repeat_n("- ", dashes));
        } else {
            self.text.push_str(if self.is_first || self.format == ExplainFormat::Xml { "" } else { "," });
            self.start_line(self.level);
        }
        self.is_first = false;
        self.text.push_str(&match (self.format, key) {
            (ExplainFormat::Xml, _) if self.level == 0 => {
                format!("<{} xmlns=\"http://www.postgresql.org/2009/explain\">", key.tag())
            }
            (ExplainFormat::Xml, _) => format!("<{}>", key.tag()),
            (ExplainFormat::Yaml, ValueLabel::Field(name)) => format!("{name}: "),
            (ExplainFormat::Yaml, ValueLabel::Element(_)) => "- ".to_owned(),
            (_, ValueLabel::Field(name)) => format!("\"{name}\": "),
            (_, ValueLabel::Element(_)) => String::new(),
        });
    }

    fn write_group(&mut self, key: ValueLabel<'_>, shape: ContainerKind, fill: impl FnOnce(&mut StructuredWriter)) {
        match (self.format, key) {
            (ExplainFormat::Yaml, ValueLabel::Element(_)) => self.dashes += usize::from(self.level > 0),
            _ => self.begin_value(key),
        }
        let [open, close] = match self.format {
            ExplainFormat::Xml => [String::new(), format!("</{}>", key.tag())],
            ExplainFormat::Yaml => Default::default(),
            _ => if shape == ContainerKind::Object { ["{", "}"] } else { ["[", "]"] }.map(str::to_owned),
        };
        self.text.push_str(&open);
        (self.level, self.is_first) = (self.level + 1, true);
        fill(self);
        (self.level, self.is_first) = (self.level - 1, false);
        if !close.is_empty() {
            self.start_line(self.level);
            self.text.push_str(&close);
        }
    }

    /// Writes a value that needs no quotes or escapes.
    fn write_unquoted(&mut self, key: ValueLabel<'_>, value: &str) {
        self.begin_value(key);
        self.text.push_str(value);
        if self.format == ExplainFormat::Xml {
            self.text.push_str(&format!("</{}>", key.tag()));
        }
    }

    fn write_string(&mut self, key: ValueLabel<'_>, value: &str) {
        self.write_unquoted(key, &self.escaped(value));
    }

    fn write_list(&mut self, name: &str, values: &[String]) {
        if self.format == ExplainFormat::Json {
            let values: Vec<String> = values.iter().map(|value| self.escaped(value)).collect();
            return self.write_unquoted(ValueLabel::Field(name), &format!("[{}]", values.join(", ")));
        }
        self.write_group(ValueLabel::Field(name), ContainerKind::Array, |out| {
            values.iter().for_each(|it| out.write_string(ValueLabel::Element("Item"), it))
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
