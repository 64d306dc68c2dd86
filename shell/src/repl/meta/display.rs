//! How results are shown: `\x`, `\timing`, `\pset`, `\encoding`, `\o`.

use super::super::output::Output;
use super::super::shell::Shell;
use crate::client::SqlError;
use crate::render::Format;
use crate::repl::ENCODINGS_HINT;
use clap::ValueEnum as _;
use quorate::sql::catalog::closest_name;
use quorate::sql::types::Encoding;

/// `\x [on|off|auto]`
pub(super) fn expanded(shell: &mut Shell, value: Option<&str>) -> Result<(), SqlError> {
    shell.settings.expanded = match value {
        Some("auto") => None,
        other => Some(parse_toggle(other, shell.settings.expanded == Some(true))?),
    };
    let told = match shell.settings.expanded {
        None => "Expanded display is used automatically.",
        Some(true) => "Expanded display is on.",
        Some(false) => "Expanded display is off.",
    };
    acknowledge(shell, told)
}

/// `\timing [on|off]`
pub(super) fn timing(shell: &mut Shell, value: Option<&str>) -> Result<(), SqlError> {
    shell.settings.timing = parse_toggle(value, shell.settings.timing)?;
    let told = if shell.settings.timing { "Timing is on." } else { "Timing is off." };
    acknowledge(shell, told)
}

/// `\pset NAME VALUE`
pub(super) fn set(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    match args {
        ["format", "insert", table] => {
            set(shell, &["format", "insert"])?;
            shell.settings.insert_table = Some(super::words::table_name(table)?);
            Ok(())
        }
        ["pager"] | ["pager", _] => {
            shell.settings.pager = parse_toggle(args.get(1).copied(), shell.settings.pager)?;
            acknowledge(shell, if shell.settings.pager { "The pager is on." } else { "The pager is off." })
        }
        ["format", name] => {
            shell.settings.insert_table = None;
            shell.settings.format = Format::by_name(name).ok_or_else(|| unknown_format_error(name))?;
            acknowledge(shell, &format!("Output format is {name}."))
        }
        ["rows", "all" | "0"] => {
            shell.settings.max_rows = None;
            acknowledge(shell, "All rows are shown.")
        }
        ["rows", number] => {
            let most =
                number.parse().map_err(|_| SqlError::usage_error(format!("\"{number}\" is no number of rows")))?;
            shell.settings.max_rows = Some(most);
            acknowledge(shell, &format!("{most} rows are shown at most."))
        }
        ["expanded" | "x", value] => expanded(shell, Some(value)),
        ["safe", value] => {
            shell.settings.safe = parse_toggle(Some(value), false)?;
            acknowledge(shell, if shell.settings.safe { "Safe mode is on." } else { "Safe mode is off." })
        }
        [] => show(shell),
        [name, ..] => Err(SqlError::usage_error(format!("there is no setting \"{name}\""))
            .with_hint("\\pset format NAME, \\pset rows N|all, \\pset pager on|off, \\set safe on|off")),
    }
}

/// `\encoding [NAME]`
pub(super) fn encoding(shell: &mut Shell, name: Option<&str>) -> Result<(), SqlError> {
    let Some(name) = name else { return shell.print_output(shell.encoding.name()) };
    let unknown = || SqlError::usage_error(format!("there is no encoding \"{name}\"")).with_hint(ENCODINGS_HINT);
    shell.encoding = Encoding::parse(name).ok_or_else(unknown)?;
    Ok(())
}

/// `\o [FILE]`
pub(super) fn output(shell: &mut Shell, file: Option<&str>) -> Result<(), SqlError> {
    shell.flush();
    shell.output = match file {
        None => Output::stdout(),
        Some(file) => Output::file(&super::words::path(file))
            .map_err(|error| SqlError::usage_error(format!("cannot write to {file}: {error}")))?,
    };
    Ok(())
}

fn show(shell: &mut Shell) -> Result<(), SqlError> {
    let settings = &shell.settings;
    let on = |value: bool| if value { "on" } else { "off" };
    let text = format!(
        "format    {}\nexpanded  {}\ntiming    {}\nsafe      {}\npager     {}\nrows      {}",
        settings.format.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default(),
        settings.expanded.map_or("auto", on),
        on(settings.timing),
        on(settings.safe),
        on(settings.pager),
        settings.max_rows.map_or("all".to_owned(), |rows| rows.to_string()),
    );
    shell.print_output(&text)
}

fn unknown_format_error(name: &str) -> SqlError {
    let names: Vec<String> = Format::value_variants()
        .iter()
        .filter_map(|format| format.to_possible_value())
        .map(|value| value.get_name().to_owned())
        .collect();
    let error = SqlError::usage_error(format!("there is no format \"{name}\""));
    match closest_name(name, names.iter().map(String::as_str)) {
        Some(near) => error.with_hint(format!("Did you mean \"{near}\"?")),
        None => error.with_hint(format!("Formats: {}.", names.join(", "))),
    }
}

pub(super) fn parse_toggle(value: Option<&str>, now: bool) -> Result<bool, SqlError> {
    match value.map(str::to_lowercase).as_deref() {
        None => Ok(!now),
        Some("on" | "true" | "1") => Ok(true),
        Some("off" | "false" | "0") => Ok(false),
        Some(other) => Err(SqlError::usage_error(format!("\"{other}\" is neither on nor off"))),
    }
}

fn acknowledge(shell: &mut Shell, told: &str) -> Result<(), SqlError> {
    if shell.options.quiet || !shell.options.interactive { Ok(()) } else { shell.print_output(told) }
}
