//! The names of meta-commands, and their arguments. The placeholders in the table of commands say what each one is.

use super::catalog::{Kind, objects, schema_prefixes};
use super::files::paths_as_arguments;
use super::keywords::VERBS;
use super::{Candidate, Choice, words};
use crate::repl::meta::{command_names, display, find_command};
use crate::repl::schema::Schema;

/// The start of the last argument of a command. Quotes group, and need not be closed yet.
pub(super) fn last_argument_start(command: &str) -> usize {
    let (mut start, mut quote) = (0, None);
    for (at, c) in command.char_indices() {
        match quote {
            None if c == '\'' || c == '"' => quote = Some(c),
            None if c.is_whitespace() => start = at + c.len_utf8(),
            Some(open) if open == c => quote = None,
            _ => {}
        }
    }
    start
}

/// The placeholder or the alternatives for the argument that follows the text `before`. `None` for the command's name.
pub(super) fn placeholder(before: &str) -> Option<&'static str> {
    let (mut typed, mut rest) = (Vec::new(), before.trim());
    while !rest.is_empty() {
        let start = last_argument_start(rest);
        typed.insert(0, &rest[start..]);
        rest = rest[..start].trim_end();
    }
    let (name, arguments) = typed.split_first()?;
    let Some(command) = find_command(name) else { return Some("") };
    let setting = |name: &str| display::SETTINGS.iter().find(|known| known.0 == name).map_or("", |known| known.1);
    Some(match (command.name, arguments) {
        ("\\pset", [name]) => setting(name),
        ("\\!", _) => "FILE",
        _ => match nth_placeholder(command.args, arguments) {
            "NAME" | "PATTERN" => kind_of_name(command.name),
            other => other,
        },
    })
}

/// The placeholder in `args` that comes after the typed arguments. Options and their values do not count.
fn nth_placeholder(args: &'static str, typed: &[&str]) -> &'static str {
    let is_value = |at: usize| at > 0 && VALUED_OPTIONS.contains(&typed[at - 1]);
    let position = (0..typed.len()).filter(|at| !typed[*at].starts_with("--") && !is_value(*at)).count();
    let all: Vec<&str> = args.split(' ').filter(|word| !word.contains("OPTIONS") && *word != "...").collect();
    let word = all.get(position).or(all.last().filter(|last| last.contains("..."))).copied().unwrap_or_default();
    word.trim_start_matches('[').split(['[', ']', '.']).next().unwrap_or_default()
}

/// The options of `.import` that take a value.
const VALUED_OPTIONS: [&str; 5] = ["--skip", "--delimiter", "--quotes", "--null", "--dates"];

/// The placeholder that NAME or PATTERN stands for in a command.
fn kind_of_name(command: &str) -> &'static str {
    match command {
        "\\di" => "INDEX",
        "\\ds" => "SEQUENCE",
        "\\dv" | "\\dm" => "VIEW",
        "\\df" => "FUNCTION",
        "\\dT" | "\\dD" => "TYPE",
        "\\encoding" => "utf8|win1252|latin1",
        "\\d" | "\\dt" | "\\dp" | ".schema" | ".dump" => "TABLE",
        _ => "",
    }
}

/// Offers the candidates for a placeholder, or else the names of commands. `schema` qualifies the name of an object.
pub(super) fn offer(choice: &mut Choice<'_>, placeholder: Option<&str>, schema: Option<&str>, catalog: &Schema) {
    let Some(placeholder) = placeholder else {
        let names = |typed: &str| {
            command_names()
                .filter(|name| name.starts_with(typed))
                .map(|name| Candidate::word(name, "command"))
                .collect()
        };
        return choice.offer(&names);
    };
    let is_quoted = choice.typed.starts_with('\'');
    choice.offer(&|typed| {
        placeholder.split('|').flat_map(|one| candidates(one, typed, is_quoted, schema, catalog)).collect()
    });
    if schema.is_none() && is_in_schema(placeholder) {
        choice.offer(&|typed| schema_prefixes(catalog, typed));
    }
}

/// Whether a placeholder stands for an object that a schema may qualify.
pub(super) fn is_in_schema(placeholder: &str) -> bool {
    matches!(placeholder, "TABLE" | "VIEW" | "INDEX" | "SEQUENCE" | "FUNCTION" | "TYPE")
}

fn candidates(
    placeholder: &str,
    typed: &str,
    is_quoted: bool,
    schema: Option<&str>,
    catalog: &Schema,
) -> Vec<Candidate> {
    match placeholder {
        "FILE" | "DIR" | "TARGET" => paths_as_arguments(typed, is_quoted, placeholder != "FILE"),
        "VARIABLE" => words(&catalog.variables.join(" "), "variable"),
        "STATEMENT" => words(VERBS, "keyword"),
        "FORMAT" => words(&display::format_names().join(" "), "format"),
        "SETTING" => display::SETTINGS.iter().map(|(name, _)| Candidate::word(name, "setting")).collect(),
        value if value.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit()) => words(value, "value"),
        other => match Kind::named(other) {
            // `\c` takes a name as it is, not as SQL.
            Some(Kind::Database) => {
                let plain = |database: Candidate| match database.name.contains([' ', '\'', '"', ':']) {
                    true => Candidate { text: crate::repl::literal(&database.name), ..database },
                    false => Candidate::word(&database.name, database.label),
                };
                objects(catalog, Kind::Database, None, typed).into_iter().map(plain).collect()
            }
            Some(kind) => objects(catalog, kind, schema, typed),
            None => Vec::new(),
        },
    }
}
