//! How results are shown: `\x`, `\timing`, `\pset`, `\encoding`.

use super::super::settings::{ShellSettings, aligned_format};
use super::super::shell::Shell;
use crate::client::SqlError;
use crate::render::{Fit, Format, sanitize_message};
use crate::repl::ENCODINGS_HINT;
use clap::ValueEnum as _;
use quorate::sql::catalog::closest_name;
use quorate::sql::types::Encoding;

/// The settings of `\pset` and their values. Upper case marks a placeholder.
pub(in crate::repl) const SETTINGS: &[(&str, &str)] = &[
    ("format", "FORMAT"),
    ("expanded", "on|off|auto"),
    ("fit", "cut|wrap|off"),
    ("rows", "N|all"),
    ("pager", "on|off"),
    ("null", "TEXT"),
    ("headers", "on|off"),
    ("footer", "on|off"),
    ("tuples_only", "on|off"),
    ("aligned", "on|off"),
    ("fieldsep", "TEXT"),
    ("json_arrays", "on|off"),
    ("keys", "emacs|vi"),
    ("safe", "on|off"),
];

/// The values of `\pset fit`, and what each does to wide results.
const FITS: [(&str, Fit, &str); 3] =
    [("cut", Fit::Cut, "cut"), ("wrap", Fit::Wrap, "wrapped"), ("off", Fit::Off, "left as they are")];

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

/// `\pset [NAME [VALUE]]`
pub(super) fn set(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    let (settings, value) = (&mut shell.settings, args.get(1).copied());
    let told = match args {
        [] => return show(shell),
        ["expanded" | "x"] | ["expanded" | "x", _] => return expanded(shell, value),
        ["format", "insert", table] => {
            let table = super::words::table_name(table)?;
            set_format(settings, Format::Insert);
            settings.insert_table = Some(table);
            "Output format is insert.".to_owned()
        }
        ["format", name] => {
            set_format(settings, Format::by_name(name).ok_or_else(|| unknown_format_error(name))?);
            format!("Output format is {name}.")
        }
        ["aligned"] | ["aligned", _] => {
            let is_aligned = parse_toggle(value, matches!(settings.format, Format::Box | Format::Table))?;
            set_format(settings, if is_aligned { aligned_format(shell.terminal) } else { Format::Raw });
            settings.unaligned = !is_aligned;
            format!("Output format is {}.", if is_aligned { "aligned" } else { "unaligned" })
        }
        ["rows", "all" | "0"] => {
            settings.max_rows = None;
            "All rows are shown.".to_owned()
        }
        ["rows", number] => {
            let most =
                number.parse().map_err(|_| SqlError::usage_error(format!("\"{number}\" is no number of rows")))?;
            settings.max_rows = Some(most);
            format!("{most} rows are shown at most.")
        }
        ["fit", name] => {
            let known = FITS.iter().find(|(known, ..)| known == name).ok_or_else(|| setting_error("fit"))?;
            settings.render.fit = known.1;
            // `\x auto` is another answer to the same question.
            settings.expanded.get_or_insert(false);
            format!("Wide results are {}.", known.2)
        }
        ["null", text] => {
            settings.render.null = Some(sanitize_message(text));
            format!("Null display is \"{text}\".")
        }
        ["fieldsep", text] => {
            settings.render.field_separator = Some(text.replace("\\t", "\t"));
            format!("Field separator is \"{text}\".")
        }
        ["headers", _] => {
            let is_on = parse_toggle(value, false)?;
            settings.render.headers = Some(is_on);
            format!("Headers are {}.", on_or_off(is_on))
        }
        ["keys", keys @ ("vi" | "emacs")] => {
            settings.vi_keys = *keys == "vi";
            format!("The keys are those of {keys}.")
        }
        [name] | [name, _] => toggle(settings, name, value)?,
        [name, ..] => return Err(setting_error(name)),
    };
    acknowledge(shell, &told)
}

fn set_format(settings: &mut ShellSettings, format: Format) {
    settings.format = format;
    settings.insert_table = None;
    settings.unaligned = false;
}

/// Changes a setting that is on or off, and returns the acknowledgement.
fn toggle(settings: &mut ShellSettings, name: &str, value: Option<&str>) -> Result<String, SqlError> {
    let (setting, subject) = match name {
        "pager" => (&mut settings.pager, "The pager is"),
        "footer" => (&mut settings.footer, "The footer is"),
        "tuples_only" | "t" => (&mut settings.tuples_only, "Tuples only is"),
        "json_arrays" => (&mut settings.render.json_arrays, "JSON arrays are"),
        "safe" if value.is_some() => (&mut settings.safe, "Safe mode is"),
        _ => return Err(setting_error(name)),
    };
    *setting = parse_toggle(value, *setting)?;
    Ok(format!("{subject} {}.", on_or_off(*setting)))
}

/// The error for an unknown setting, or for a known one without a fitting value.
fn setting_error(name: &str) -> SqlError {
    if let Some((_, values)) = SETTINGS.iter().find(|(known, _)| *known == name) {
        return SqlError::usage_error(format!("\\pset {name} needs: {values}"));
    }
    let names: Vec<&str> = SETTINGS.iter().map(|(name, _)| *name).collect();
    SqlError::usage_error(format!("there is no setting \"{name}\""))
        .with_hint(format!("Settings: {}.", names.join(", ")))
}

/// `\encoding [NAME]`
pub(super) fn encoding(shell: &mut Shell, name: Option<&str>) -> Result<(), SqlError> {
    let Some(name) = name else { return shell.print_output(shell.encoding.name()) };
    let unknown = || SqlError::usage_error(format!("there is no encoding \"{name}\"")).with_hint(ENCODINGS_HINT);
    shell.encoding = Encoding::parse(name).ok_or_else(unknown)?;
    Ok(())
}

/// Lists the settings. Scripts may read the list, so they get all but the first six only once these are changed.
fn show(shell: &mut Shell) -> Result<(), SqlError> {
    let defaults = setting_lines(&ShellSettings::new(&shell.options, shell.terminal));
    let is_listed = |(at, line): &(usize, String)| *at < 6 || shell.screen_width().is_some() || *line != defaults[*at];
    let lines: Vec<String> =
        setting_lines(&shell.settings).into_iter().enumerate().filter(is_listed).map(|(_, line)| line).collect();
    shell.print_output(&lines.join("\n"))
}

fn setting_lines(settings: &ShellSettings) -> Vec<String> {
    let render = &settings.render;
    let quoted = |text: &Option<String>| text.as_ref().map_or("default".to_owned(), |text| format!("'{text}'"));
    let format = settings.format.to_possible_value().unwrap_or_default();
    let rows = settings.max_rows.map_or("all".to_owned(), |rows| rows.to_string());
    let values = [
        ("format", format.get_name()),
        ("expanded", settings.expanded.map_or("auto", on_or_off)),
        ("timing", on_or_off(settings.timing)),
        ("safe", on_or_off(settings.safe)),
        ("pager", on_or_off(settings.pager)),
        ("rows", &rows),
        ("fit", FITS.iter().find(|known| known.1 == render.fit).map_or("", |known| known.0)),
        ("null", &quoted(&render.null)),
        ("headers", render.headers.map_or("default", on_or_off)),
        ("footer", on_or_off(settings.footer)),
        ("fieldsep", &quoted(&render.field_separator)),
        ("keys", if settings.vi_keys { "vi" } else { "emacs" }),
        ("tuples_only", on_or_off(settings.tuples_only)),
        ("json_arrays", on_or_off(render.json_arrays)),
    ];
    values.iter().map(|(name, value)| format!("{name:9} {value}")).collect()
}

fn on_or_off(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}

/// The names of the formats.
pub(in crate::repl) fn format_names() -> Vec<String> {
    let values = Format::value_variants().iter().filter_map(|format| format.to_possible_value());
    values.map(|value| value.get_name().to_owned()).collect()
}

fn unknown_format_error(name: &str) -> SqlError {
    let names = format_names();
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
