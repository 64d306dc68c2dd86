//! EXPLAIN (FORMAT JSON): the operators as nested objects, laid out as PostgreSQL does. Drivers read `Output`, `Join Type`
//! and `Plans` from it to learn which columns may be null.

use super::Entry;
use quorate_types::write_json_string;
use std::fmt::Write;

/// Facts that are lists.
const LISTS: [&str; 3] = ["Output", "Sort Key", "Group Key"];

/// The JSON of a plan, the operators of which come in the order of the text.
pub(super) fn write(entries: &[Entry], measured: &[(&'static str, String)]) -> String {
    let mut out = "[\n  {\n    \"Plan\": ".to_owned();
    match entries.split_first() {
        Some((top, below)) => write_node(top, below, 2, &mut out),
        None => out.push_str("{}"),
    }
    for (name, value) in measured {
        begin_field(name, 2, &mut out);
        let number = value.strip_suffix(" ms").unwrap_or(value);
        match number.parse::<f64>() {
            Ok(_) => out.push_str(number),
            Err(_) => write_json_string(value, &mut out),
        }
    }
    out.push_str("\n  }\n]");
    out
}

/// Writes an operator and its descendants: the entries of `below` up to the first that is not deeper.
fn write_node(entry: &Entry, below: &[Entry], level: usize, out: &mut String) {
    out.push('{');
    for (place, (name, value)) in entry.parts.iter().enumerate() {
        if place > 0 {
            out.push(',');
        }
        let written = write!(out, "\n{}\"{name}\": ", "  ".repeat(level + 1));
        assert!(written.is_ok(), "writing to a String never fails");
        write_json_string(value, out);
    }
    if let Some(rows) = entry.rows {
        begin_field("Plan Rows", level + 1, out);
        out.push_str(&format!("{rows:.0}"));
    }
    if let Some(actual) = &entry.actual {
        for (name, number) in actual.fields() {
            begin_field(name, level + 1, out);
            out.push_str(&number);
        }
        for (name, text) in &actual.remarks {
            begin_field(name, level + 1, out);
            write_json_string(text, out);
        }
    }
    for (name, texts) in &entry.facts {
        begin_field(name, level + 1, out);
        let is_list = LISTS.contains(name);
        out.push_str(if is_list { "[" } else { "" });
        for (place, text) in texts.iter().enumerate() {
            out.push_str(if place > 0 { ", " } else { "" });
            write_json_string(text, out);
        }
        out.push_str(if is_list { "]" } else { "" });
    }
    let length = below.iter().take_while(|other| other.depth > entry.depth).count();
    if length > 0 {
        begin_field("Plans", level + 1, out);
        write_children(&below[..length], level + 2, out);
    }
    out.push_str(&format!("\n{}}}", "  ".repeat(level)));
}

fn write_children(mut below: &[Entry], level: usize, out: &mut String) {
    out.push('[');
    let mut first = true;
    while let Some((child, rest)) = below.split_first() {
        out.push_str(if std::mem::take(&mut first) { "\n" } else { ",\n" });
        out.push_str(&"  ".repeat(level));
        write_node(child, rest, level, out);
        let own = rest.iter().take_while(|other| other.depth > child.depth).count();
        below = &rest[own..];
    }
    out.push_str(&format!("\n{}]", "  ".repeat(level - 1)));
}

/// `,` and the name of a field on a line of its own.
fn begin_field(name: &str, level: usize, out: &mut String) {
    out.push_str(&format!(",\n{}\"{name}\": ", "  ".repeat(level)));
}
