//! Meta-commands: psql's backslash set, and sqlite's dot commands.
//!
//! | file | commands |
//! |---|---|
//! | `commands` | the table of all, and of those that are missing |
//! | `describe`, `relation`, `routines` | `\d` and its relatives |
//! | `source` | `\sv`, `\sf`, `\ev`, `\ef` |
//! | `display`, `set` | `\x`, `\pset`, `\encoding`; `\set`, `\unset`, `\getenv` |
//! | `redirect` | `\o`, `.once`, `\w` |
//! | `last` | `\g`, `\gdesc`, `\gexec`, `\gset`, `\watch`, `\p` |
//! | `ask` | `\password`, `\prompt` |
//! | `copy`, `import` | `\copy`; `.import` |
//! | `dump`, `definitions` | `.dump`, `.schema` |
//! | `target` | `.open`, `.save`, `.backup` |
//! | `help`, `syntax`, `codes` | `\?`, `\h`, `\err` |
//! | `words` | the arguments of all of them |

mod ask;
mod codes;
mod commands;
mod copy;
mod definitions;
mod dependencies;
mod describe;
pub(super) mod display;
mod dump;
mod help;
mod import;
mod last;
mod partitions;
mod publications;
mod redirect;
mod relation;
mod routines;
mod set;
mod source;
mod syntax;
pub(super) mod target;
mod words;

use super::lex::literal;
use super::run::StopReason;
use super::script::{CONDITIONAL_COMMANDS, Script};
use super::shell::Shell;
use super::split::is_copy_in;
use crate::client::SqlError;
pub(super) use commands::{command_names, find_command};
use commands::{missing_command_hint, unknown_command_error, without_modifiers};
use describe::Listing;
use std::path::Path;
pub(super) use syntax::begins_statement;
pub(super) use words::path;
use words::{split_arguments, unquoted};

/// How deep `\i` may nest.
const MAX_INCLUDE_DEPTH: usize = 16;

/// Runs a meta-command; `Some` if it ends the script.
pub(super) fn run(shell: &mut Shell, text: &str, script: &mut Script) -> Result<Option<StopReason>, SqlError> {
    let text = resolve_alias(text);
    if shell.restricted.is_some() {
        return unrestrict(shell, &text).map(|()| None);
    }
    let (name, rest) = split_name(text.trim_end_matches(';'));
    if CONDITIONAL_COMMANDS.contains(&name) {
        let words = split_arguments(rest, &shell.variables);
        let before_comment = words.split(|word| word.starts_with("--")).next().unwrap_or_default();
        return script.conditionals.run(name, &before_comment.join(" ")).map(|()| None);
    }
    if script.conditionals.is_skipping() {
        return skip(name, rest, script).map(|()| None);
    }
    if let Some(line) = text.strip_prefix("\\!") {
        return shell.system(line.trim()).map(|()| None);
    }
    dispatch(shell, name, rest, script)
}

/// Runs the command `name`; `rest` is its arguments as they were written.
fn dispatch(shell: &mut Shell, name: &str, rest: &str, script: &mut Script) -> Result<Option<StopReason>, SqlError> {
    let words = split_arguments(rest, &shell.variables);
    let args: Vec<&str> = words.iter().map(String::as_str).collect();
    let first = args.first().copied();
    match (name, args.as_slice()) {
        // Scripts and variables.
        ("\\q", _) => return Ok(Some(StopReason::Quit)),
        ("\\i", [file]) => return include(shell, &path(file)),
        ("\\ir", [file]) => return include(shell, &script.directory.join(path(file))),
        ("\\set", args) => set::set(shell, rest, args)?,
        ("\\unset", [name]) => set::unset(shell, name),
        ("\\getenv", [variable, name]) => set::from_environment(shell, variable, name)?,
        ("\\prompt", [variable]) => ask::prompt(shell, "", variable)?,
        ("\\prompt", [text, variable]) => ask::prompt(shell, text, variable)?,
        (".bail", [value]) => shell.set_variable("ON_ERROR_STOP", value)?,
        ("\\echo", args) => shell.print_output(&args.join(" "))?,
        (".print", args) => shell.print_output(&Vec::from_iter(args.iter().map(|word| unquoted(word))).join(" "))?,
        ("\\warn", args) => shell.print_message(&args.join(" ")),
        ("\\restrict", [key]) => shell.restricted = Some((*key).to_owned()),
        ("\\unrestrict", [_]) => return Err(SqlError::usage_error("\\unrestrict has no \\restrict before it")),
        // Display.
        ("\\x", _) => display::expanded(shell, first)?,
        ("\\timing", _) => display::timing(shell, first)?,
        ("\\pset", args) => display::set(shell, args)?,
        (".mode", [_, ..]) => display::set(shell, &[&["format"], &args[..]].concat())?,
        ("\\t", [] | [_]) => display::set(shell, &[&["tuples_only"], &args[..]].concat())?,
        ("\\a", []) => display::set(shell, &["aligned"])?,
        (".headers", [value]) => display::set(shell, &["headers", value])?,
        (".nullvalue", [text]) => display::set(shell, &["null", unquoted(text)])?,
        // The statement.
        ("\\g" | "\\gx", _) => last::run_again(shell, name, rest, script)?,
        ("\\gdesc", []) => shell.with_display(&mut last::gdesc)?,
        ("\\gexec", []) => last::gexec(shell)?,
        ("\\gset", [] | [_]) => last::gset(shell, first.unwrap_or_default())?,
        ("\\watch", args) => last::watch(shell, args)?,
        ("\\e", [] | [_]) => shell.edit(first.map(path).as_deref())?,
        ("\\ef" | "\\ev", args) => source::edit(shell, name, &args.join(" "), script)?,
        ("\\p", []) => last::print(shell, script)?,
        ("\\r", []) => script.discard_interrupted_statement(),
        ("\\w", _) => redirect::write_statement(shell, rest, &last::current_statement(shell, script)?)?,
        // Files and databases.
        _ if name.eq_ignore_ascii_case("\\copy") => copy::run(shell, rest, script)?,
        (".import", args) => import::run(shell, args)?,
        ("\\o", _) => redirect::output(shell, rest)?,
        (".once", _) => redirect::once(shell, name, rest)?,
        ("\\encoding", [] | [_]) => display::encoding(shell, first)?,
        ("\\cd", [] | [_]) => change_directory(first.unwrap_or("~/"))?,
        (".open", [] | [_]) => target::open(shell, first)?,
        (".save", [directory]) => target::save(shell, directory)?,
        (".backup", [directory]) => target::backup(shell, directory)?,
        ("\\c", _) => connect(shell, first)?,
        ("\\conninfo", _) => conninfo(shell)?,
        ("\\password", [] | [_]) => ask::password(shell, first)?,
        ("\\demo", args) => demo(shell, args)?,
        // A mistyped command must not use up `.once`.
        _ if find_command(name).is_none() => return Err(unknown_command_error(name)),
        (_, args) => shell.with_display(&mut |shell| run_display_command(shell, name, args))?,
    }
    Ok(None)
}

/// The commands that only show something.
fn run_display_command(shell: &mut Shell, name: &str, args: &[&str]) -> Result<(), SqlError> {
    let listing = &Listing::new(name, args.first().copied(), shell.options.interactive);
    match (without_modifiers(name), args) {
        ("\\?", _) => shell.print_output(&help::list()),
        ("\\h", _) => shell.print_output(&syntax::page(&args.join(" "))?),
        ("\\err", [code]) => shell.print_output(&codes::page(code)?),
        ("\\d", []) => describe::relations(shell, "'r', 'p', 'v', 'S'", listing),
        ("\\d", [name]) => {
            relation::describe(shell, name, listing.is_verbose).or_else(|error| shell.describe_file(name, error))
        }
        ("\\dt", _) => describe::relations(shell, "'r', 'p'", listing),
        ("\\dv", _) => describe::relations(shell, "'v'", listing),
        ("\\dm", _) => describe::relations(shell, "'m'", listing),
        ("\\ds", _) => describe::relations(shell, "'S'", listing),
        ("\\di", _) => describe::indexes(shell, listing),
        ("\\df", _) => routines::list(shell, listing),
        ("\\dT", _) => describe::types(shell, listing),
        ("\\dD", _) => describe::domains(shell, listing),
        ("\\dx", _) => describe::extensions(shell, listing),
        ("\\dn", _) => describe::schemas(shell),
        ("\\du", _) => describe::roles(shell),
        ("\\dp", _) => describe::list_privileges(shell, listing),
        ("\\l", _) => describe::databases(shell, listing),
        ("\\sf", [_, ..]) => source::of_routine(shell, &args.join(" ")).and_then(|text| shell.print_output(&text)),
        ("\\sv", [view]) => source::of_view(shell, view).and_then(|text| shell.print_output(&text)),
        (".schema", _) => dump::schema(shell, args),
        (".dump", _) => dump::dump(shell, args),
        _ => Err(unknown_command_error(name)),
    }
}

/// Passes over a command in a skipped branch. An unknown name is an error there too: it may be a mistyped `\else`.
fn skip(name: &str, rest: &str, script: &mut Script) -> Result<(), SqlError> {
    if name.eq_ignore_ascii_case("\\copy") {
        return if is_copy_in(&format!("COPY {rest}")) { script.skip_copy_data() } else { Ok(()) };
    }
    let is_known = name.starts_with("\\!") || find_command(name).is_some() || missing_command_hint(name).is_some();
    if is_known { Ok(()) } else { Err(unknown_command_error(name)) }
}

fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| c.is_whitespace() || c == '(' || c == ';').unwrap_or(text.len()))
}

/// The text with the main name of its command in place of an alias or a bare word.
fn resolve_alias(text: &str) -> String {
    let (name, args) = text.split_at(without_modifiers(split_name(text).0).len());
    let is_bare = args.trim_matches([' ', ';']).is_empty();
    let means = match name.to_lowercase().as_str() {
        "exit" | "quit" if is_bare => "\\q",
        "help" if is_bare => "\\?",
        "help" => "\\h",
        _ => find_command(name).map_or(name, |known| known.name),
    };
    format!("{means}{args}")
}

/// pg_dump encloses its output in `\restrict KEY` and `\unrestrict KEY`, so that no name in a database can run `\!`.
fn unrestrict(shell: &mut Shell, text: &str) -> Result<(), SqlError> {
    let ended = shell.restricted.take_if(|key| text.split_whitespace().eq(["\\unrestrict", key.as_str()]));
    ended.map(drop).ok_or_else(|| {
        SqlError::usage_error("after \\restrict, the only meta-command is \\unrestrict with the same key")
    })
}

fn change_directory(directory: &str) -> Result<(), SqlError> {
    std::env::set_current_dir(path(directory)).map_err(|error| SqlError::io_action_error("enter", directory, &error))
}

fn connect(shell: &mut Shell, database: Option<&str>) -> Result<(), SqlError> {
    let current = shell.database.clone();
    shell.reconnect(Some(database.unwrap_or(&current)))?;
    if shell.options.interactive { conninfo(shell) } else { Ok(()) }
}

fn conninfo(shell: &mut Shell) -> Result<(), SqlError> {
    let place = shell.connector.describe();
    let session = shell.session()?;
    let text = format!("database \"{}\" as \"{}\", {place}", session.database(), session.user());
    shell.print_output(&text)
}

fn include(shell: &mut Shell, file: &Path) -> Result<Option<StopReason>, SqlError> {
    if shell.depth > MAX_INCLUDE_DEPTH {
        return Err(SqlError::usage_error(format!("files include each other more than {MAX_INCLUDE_DEPTH} deep")));
    }
    let done = shell.run_script(&mut Script::open(file)?);
    // A dump that failed has not come to its `\unrestrict`.
    shell.restricted = None;
    match done {
        Ok(()) => Ok(None),
        // An interactive session continues after a file that failed.
        Err(StopReason::Failed(_)) if shell.options.interactive => Ok(None),
        Err(stop) => Ok(Some(stop)),
    }
}

fn demo(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    let Some(demo) = shell.demo.clone() else {
        return Err(SqlError::usage_error("\\demo works in `quorate demo` only"));
    };
    let runtime = shell.runtime.clone();
    let told = runtime.block_on(demo.control(args))?;
    shell.print_output(&told.text)?;
    if told.session_lost {
        // Reconnect now, so that `\demo pause` knows which node the shell uses.
        shell.session()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dot_commands_stand_for_others() {
        assert_eq!(resolve_alias(".read a.sql"), "\\i a.sql");
        assert_eq!(resolve_alias("\\list+"), "\\l+");
        assert_eq!(resolve_alias("\\d t"), "\\d t");
    }
}
