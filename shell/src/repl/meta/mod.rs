//! Meta-commands: psql's backslash set, and sqlite's dot commands.
//!
//! | file | commands |
//! |---|---|
//! | `describe`, `relation` | `\d` and its relatives |
//! | `display`, `set` | `\x`, `\pset`, `\o`, `\encoding`; `\set`, `\unset` |
//! | `last` | `\g`, `\gexec`, `\gset`, `\watch` |
//! | `copy`, `import`, `header` | `\copy`; `.import` |
//! | `dump`, `definitions` | `.dump`, `.schema` |
//! | `help`, `syntax`, `codes` | `\?`, `\h`, `\err` |
//! | `words` | the arguments of all of them |

mod codes;
mod copy;
mod definitions;
mod dependencies;
mod describe;
pub(super) mod display;
mod dump;
mod header;
mod help;
mod import;
mod last;
mod partitions;
mod publications;
mod relation;
mod routines;
mod set;
mod syntax;
pub(super) mod target;
mod words;

use super::lex::literal;
use super::run::StopReason;
use super::script::Script;
use super::shell::Shell;
use crate::client::SqlError;
use quorate::sql::catalog::closest_name;
pub(super) use words::path;
use words::split_arguments;

/// How deep `\i` may nest.
const MAX_INCLUDE_DEPTH: usize = 16;

/// A meta-command.
pub(super) struct MetaCommand {
    /// The command's name with the backslash.
    pub(super) name: &'static str,
    /// The command's arguments, as the help shows them.
    pub(super) args: &'static str,
    /// The command's description in the help.
    pub(super) help: &'static str,
}

const fn meta(name: &'static str, args: &'static str, help: &'static str) -> MetaCommand {
    MetaCommand { name, args, help }
}

/// All meta-commands, as `\?` lists them.
pub(super) const COMMANDS: &[MetaCommand] = &[
    meta("\\d", "[NAME]", "tables, or one table: columns, indexes, constraints"),
    meta("\\dt", "[PATTERN]", "tables"),
    meta("\\di", "[PATTERN]", "indexes"),
    meta("\\ds", "[PATTERN]", "sequences"),
    meta("\\df", "[PATTERN]", "functions and procedures; \\sf NAME[(TYPES)] shows the definition of one"),
    meta("\\sf", "NAME[(TYPES)]", ""),
    meta("\\dn", "", "schemas"),
    meta("\\du", "", "roles"),
    meta("\\dp", "[PATTERN]", "rights on tables and sequences"),
    meta("\\l", "", "databases"),
    meta("\\c", "[DATABASE]", "a new session, with another database"),
    meta("\\conninfo", "", "where this session is"),
    meta("\\x", "[on|off|auto]", "one value per line"),
    meta("\\pset", "format|rows|pager VALUE", "format of results; most rows shown (or all); pager on or off"),
    meta("\\timing", "[on|off]", "how long statements take"),
    meta("\\set", "[NAME [VALUE]]", "a variable, for :NAME and :'NAME'; \\set safe off stops the questions"),
    meta("\\unset", "NAME", "forget a variable"),
    meta("\\encoding", "[NAME]", "encoding of the files that are read"),
    meta("\\copy", "TABLE from|to FILE ...", "COPY with a file of this machine"),
    meta(".import", "[OPTIONS] FILE TABLE", "load CSV, also into a new table; .import alone lists the options"),
    meta(".schema", "[PATTERN...]", "the statements that create tables"),
    meta(".dump", "[PATTERN...]", "the same with their rows"),
    meta("\\i", "FILE", "run the statements of a file"),
    meta("\\o", "[FILE]", "send results to a file, or back here"),
    meta("\\g", "", "run the last statement again; \\gexec also runs each value of its result"),
    meta("\\gexec", "", ""),
    meta("\\gset", "[PREFIX]", "run it, and keep its one row in variables"),
    meta("\\watch", "[SECONDS] [c=COUNT]", "run it again and again, until ^C"),
    meta("\\e", "[FILE]", "edit it, or a file, and run what is saved"),
    meta("\\!", "[COMMAND]", "run a command of the operating system"),
    meta("\\echo", "TEXT", "write a line"),
    meta("\\h", "[NAME]", "syntax of a statement"),
    meta("\\err", "CODE", "what an SQLSTATE means and what to do"),
    meta("\\demo", "[COMMAND]", "in `quorate demo`: kill nodes, cut links; \\demo alone lists its commands"),
    meta("\\?", "", ""),
    meta("\\q", "", "leave (or exit, quit); \\? or help shows this list"),
];

/// The dot commands and what they stand for.
const DOT_COMMAND_ALIASES: &[(&str, &str)] = &[
    (".tables", "\\dt"),
    (".indexes", "\\di"),
    (".databases", "\\l"),
    (".shell", "\\!"),
    (".system", "\\!"),
    (".quit", "\\q"),
    (".exit", "\\q"),
    (".help", "\\?"),
    (".read", "\\i"),
    (".timer", "\\timing"),
    (".mode", "\\pset format"),
    (".output", "\\o"),
];

/// The names of all commands that work, with their aliases.
pub(super) fn command_names() -> impl Iterator<Item = &'static str> {
    COMMANDS.iter().map(|known| known.name).chain(DOT_COMMAND_ALIASES.iter().map(|(dot, _)| *dot))
}

/// The command that has this name or alias.
pub(super) fn find_command(name: &str) -> Option<&'static MetaCommand> {
    let means = resolve_alias(name);
    COMMANDS.iter().find(|known| known.name == split_name(&means).0)
}

/// Runs a meta-command; `Some` if it ends the script.
pub(super) fn run(shell: &mut Shell, text: &str, script: &mut Script) -> Result<Option<StopReason>, SqlError> {
    let text = resolve_alias(text);
    if shell.restricted.is_some() {
        return unrestrict(shell, &text).map(|()| None);
    }
    if let Some(line) = text.strip_prefix("\\!") {
        return shell.system(line.trim()).map(|()| None);
    }
    let (name, rest) = split_name(text.trim_end_matches(';'));
    if name.eq_ignore_ascii_case("\\copy") {
        return copy::run(shell, rest, script).map(|()| None);
    }
    let words = split_arguments(rest, &shell.variables);
    let args: Vec<&str> = words.iter().map(String::as_str).collect();
    let first = args.first().copied();
    match (name, args.as_slice()) {
        ("\\q" | "\\quit", _) => return Ok(Some(StopReason::Quit)),
        ("\\x", _) => display::expanded(shell, first)?,
        ("\\timing", _) => display::timing(shell, first)?,
        ("\\pset", args) => display::set(shell, args)?,
        ("\\encoding", [] | [_]) => display::encoding(shell, first)?,
        ("\\set", args) => set::set(shell, rest, args)?,
        ("\\unset", [name]) => set::unset(shell, name),
        ("\\o", _) => display::output(shell, first)?,
        ("\\echo", args) => shell.print_output(&args.join(" "))?,
        ("\\c" | "\\connect", _) => connect(shell, first)?,
        ("\\conninfo", _) => conninfo(shell)?,
        ("\\i" | "\\include", [file]) => return include(shell, file),
        ("\\g" | "\\gx" | "\\G", []) => last::run_again(shell, name != "\\g")?,
        ("\\gexec", []) => last::gexec(shell)?,
        ("\\gset", [] | [_]) => last::gset(shell, first.unwrap_or_default())?,
        ("\\watch", args) => last::watch(shell, args)?,
        ("\\e" | "\\edit", [] | [_]) => shell.edit(first.map(path).as_deref())?,
        (".import", args) => import::run(shell, args)?,
        (".open", [] | [_]) => target::open(shell, first)?,
        (".save", [directory]) => target::save(shell, directory)?,
        (".backup", [directory]) => target::backup(shell, directory)?,
        ("\\restrict", [key]) => shell.restricted = Some((*key).to_owned()),
        ("\\demo", args) => demo(shell, args)?,
        (_, args) => shell.with_pager(|shell| run_display_command(shell, name, args))?,
    }
    Ok(None)
}

/// The commands that only show something.
fn run_display_command(shell: &mut Shell, name: &str, args: &[&str]) -> Result<(), SqlError> {
    let pattern = args.first().copied();
    match (name.trim_end_matches(['+', 'S']), args) {
        ("\\?", _) => shell.print_output(&help::list()),
        ("\\h" | "\\help", _) => shell.print_output(&syntax::page(&args.join(" "))?),
        ("\\err", [code]) => shell.print_output(&codes::page(code)?),
        ("\\d", []) => describe::relations(shell, &["r", "p", "v", "S"], None),
        ("\\d", [name]) => relation::describe(shell, name).or_else(|error| shell.describe_file(name, error)),
        ("\\dt", _) => describe::relations(shell, &["r", "p"], pattern),
        ("\\di", _) => describe::indexes(shell, pattern),
        ("\\ds", _) => describe::relations(shell, &["S"], pattern),
        ("\\df", _) => routines::list(shell, pattern),
        ("\\sf", [_, ..]) => routines::show(shell, &args.join(" ")),
        ("\\dn", _) => describe::schemas(shell),
        ("\\du", _) => describe::roles(shell),
        ("\\dp" | "\\z", _) => describe::list_privileges(shell, pattern),
        ("\\l", _) => describe::databases(shell),
        (".schema", _) => dump::schema(shell, args),
        (".dump", _) => dump::dump(shell, args),
        _ => Err(unknown_command_error(name)),
    }
}

fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| c.is_whitespace() || c == '(' || c == ';').unwrap_or(text.len()))
}

/// The backslash command that a dot command or a bare word stands for.
fn resolve_alias(text: &str) -> String {
    let (name, args) = split_name(text);
    let is_bare = args.trim_matches([' ', ';']).is_empty();
    let means = match name.to_lowercase().as_str() {
        "exit" | "quit" if is_bare => "\\q",
        "help" if is_bare => "\\?",
        "help" => "\\h",
        _ => DOT_COMMAND_ALIASES.iter().find(|(dot, _)| *dot == name).map_or(name, |(_, means)| means),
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

fn unknown_command_error(name: &str) -> SqlError {
    if let Some(known) = find_command(name) {
        return SqlError::usage_error(format!("{name} needs: {name} {}", known.args));
    }
    let error = SqlError::usage_error(format!("there is no command {name}"));
    match closest_name(name, command_names()) {
        Some(near) => error.with_hint(format!("Did you mean {near}?  \\? lists all.")),
        None => error.with_hint("\\? lists all commands."),
    }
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

fn include(shell: &mut Shell, file: &str) -> Result<Option<StopReason>, SqlError> {
    if shell.depth > MAX_INCLUDE_DEPTH {
        return Err(SqlError::usage_error(format!("files include each other more than {MAX_INCLUDE_DEPTH} deep")));
    }
    let done = shell.run_script(&mut Script::open(&path(file))?);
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
        assert_eq!(resolve_alias(".mode csv"), "\\pset format csv");
        assert_eq!(resolve_alias("\\d t"), "\\d t");
        assert_eq!(unknown_command_error(".tabels").hint.as_deref(), Some("Did you mean .tables?  \\? lists all."));
    }

    #[test]
    fn slips_are_noticed() {
        assert_eq!(unknown_command_error("\\timign").hint.as_deref(), Some("Did you mean \\timing?  \\? lists all."));
        assert_eq!(unknown_command_error("\\err").message, "\\err needs: \\err CODE");
    }
}
