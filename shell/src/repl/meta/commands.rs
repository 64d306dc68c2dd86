//! The table of meta-commands, their other names, and the commands of psql and sqlite3 that are missing.

use crate::client::SqlError;
use quorate::sql::catalog::closest_name;

/// A meta-command.
pub(in crate::repl) struct MetaCommand {
    /// The command's name with the backslash or dot.
    pub(in crate::repl) name: &'static str,
    /// The command's arguments, as the help shows them.
    pub(in crate::repl) args: &'static str,
    /// The command's description in the help; empty if that of a neighbour mentions it.
    pub(in crate::repl) help: &'static str,
}

const fn meta(name: &'static str, args: &'static str, help: &'static str) -> MetaCommand {
    MetaCommand { name, args, help }
}

/// All meta-commands, in the order of the help.
pub(super) const COMMANDS: &[MetaCommand] = &[
    meta("\\d", "[NAME]", "list tables and views, or describe one"),
    meta("\\dt", "[PATTERN]", "list tables; \\dt+ adds their sizes"),
    meta(".schema", "[PATTERN...]", "show the statements that create tables"),
    meta(".import", "[OPTIONS] FILE TABLE", "load CSV or JSON; .import alone lists options"),
    meta(".mode", "FORMAT", "box, table, csv, tsv, json, markdown, html, ..."),
    meta(".once", "FILE", "send the next result to a file, or to |COMMAND"),
    meta("\\x", "[on|off|auto]", "show one value per line"),
    meta("\\i", "FILE", "run the statements of a file"),
    meta("\\h", "[STATEMENT]", "show the syntax of a statement"),
    meta("\\q", "", "leave; so do exit, quit and ^D"),
    meta("\\?", "", ""),
    // Databases and files.
    meta(".open", "[TARGET]", "switch to a directory, a URL or :memory:"),
    meta(".save", "DIR", "keep all data in a new data directory"),
    meta(".backup", "DIR", "take a backup, as quorate backup does"),
    meta(".dump", "[PATTERN...]", "show tables and their rows as SQL"),
    meta("\\copy", "TABLE from|to FILE ...", "run COPY with a file of this machine"),
    meta("\\o", "[FILE]", "send all results to a file or |COMMAND, or back"),
    meta("\\encoding", "[NAME]", "set the encoding of the files that are read"),
    meta("\\l", "", "list databases; \\l+ adds their sizes"),
    meta("\\c", "[DATABASE]", "begin a new session, or one with that database"),
    meta("\\conninfo", "", "show where this session is"),
    meta("\\password", "[ROLE]", "set a password, which is sent only as a hash"),
    // Lists and definitions.
    meta("\\dv", "[PATTERN]", "views; \\dm materialized views"),
    meta("\\dm", "[PATTERN]", ""),
    meta("\\di", "[PATTERN]", "indexes; \\ds sequences"),
    meta("\\ds", "[PATTERN]", ""),
    meta("\\df", "[PATTERN]", "functions and procedures"),
    meta("\\dT", "[PATTERN]", "types; \\dD domains; \\dx extensions"),
    meta("\\dD", "[PATTERN]", ""),
    meta("\\dx", "[PATTERN]", ""),
    meta("\\dp", "[PATTERN]", "rights on tables; \\du roles; \\dn schemas"),
    meta("\\du", "", ""),
    meta("\\dn", "", ""),
    meta("\\sv", "VIEW", "the definition of a view; \\ev edits it"),
    meta("\\ev", "[VIEW]", ""),
    meta("\\sf", "FUNCTION[(TYPES)]", "the definition of a function; \\ef edits it"),
    meta("\\ef", "[FUNCTION[(TYPES)]]", ""),
    // The statement.
    meta("\\g", "[(OPTIONS)] [FILE]", "run it, as in \\g (format=csv) |wc -l"),
    meta("\\gx", "[(OPTIONS)] [FILE]", "run it, and show one value per line"),
    meta("\\gdesc", "", "show its columns and types without running it"),
    meta("\\gset", "[PREFIX]", "run it, and keep its one row in variables"),
    meta("\\gexec", "", "run it, and then each value of its result"),
    meta("\\watch", "[SECONDS] [c=COUNT]", "run it again and again, until ^C"),
    meta("\\e", "[FILE]", "edit it, or a file, and run what is saved"),
    meta("\\p", "", "show it; \\r discards an unfinished one"),
    meta("\\r", "", ""),
    meta("\\w", "FILE", "write it to a file"),
    // Display.
    meta("\\pset", "[SETTING [VALUE]]", "list the settings, or set one: \\pset rows all"),
    meta("\\timing", "[on|off]", "show how long statements take"),
    meta("\\t", "[on|off]", "show rows only; \\a turns alignment off or on"),
    meta("\\a", "", ""),
    meta(".headers", "on|off", "show the names of columns"),
    meta(".nullvalue", "TEXT", "show NULL as this text"),
    // Scripts.
    meta("\\set", "[VARIABLE [VALUE]]", "set :NAME; \\set safe off stops the questions"),
    meta("\\unset", "VARIABLE", "forget a variable"),
    meta("\\prompt", "[TEXT] VARIABLE", "ask for a variable"),
    meta("\\getenv", "VARIABLE NAME", "take a variable from the environment"),
    meta("\\if", "CONDITION", "run or skip lines, with \\elif, \\else, \\endif"),
    meta("\\elif", "CONDITION", ""),
    meta("\\else", "", ""),
    meta("\\endif", "", ""),
    meta("\\ir", "FILE", "run a file that lies beside the running script"),
    meta("\\echo", "TEXT", "write a line (.print); \\warn to standard error"),
    meta(".print", "TEXT", ""),
    meta("\\warn", "TEXT", ""),
    meta(".bail", "on|off", "stop a script at its first error"),
    meta("\\restrict", "KEY", "refuse all commands until \\unrestrict KEY"),
    meta("\\unrestrict", "KEY", ""),
    // Others.
    meta("\\!", "[COMMAND]", "run a command of the operating system"),
    meta("\\cd", "[DIR]", "change the working directory"),
    meta("\\err", "CODE", "explain an SQLSTATE, such as 40001"),
    meta("\\demo", "[COMMAND]", "in quorate demo: kill nodes, cut links, ..."),
];

/// Other names, each with the command that it stands for.
pub(super) const ALIASES: &[(&str, &str)] = &[
    (".tables", "\\dt"),
    (".indexes", "\\di"),
    (".indices", "\\di"),
    (".databases", "\\l"),
    (".read", "\\i"),
    (".output", "\\o"),
    (".header", ".headers"),
    (".timer", "\\timing"),
    (".show", "\\pset"),
    (".cd", "\\cd"),
    (".shell", "\\!"),
    (".system", "\\!"),
    (".help", "\\?"),
    (".quit", "\\q"),
    (".exit", "\\q"),
    ("\\connect", "\\c"),
    ("\\dg", "\\du"),
    ("\\edit", "\\e"),
    ("\\G", "\\gx"),
    ("\\help", "\\h"),
    ("\\include", "\\i"),
    ("\\include_relative", "\\ir"),
    ("\\list", "\\l"),
    ("\\out", "\\o"),
    ("\\print", "\\p"),
    ("\\qecho", "\\echo"),
    ("\\quit", "\\q"),
    ("\\reset", "\\r"),
    ("\\write", "\\w"),
    ("\\z", "\\dp"),
];

/// One line for each group of missing commands: their names, ` = `, and the hint. The tests run what follows `Try: `.
const MISSING_COMMANDS: &str = include_str!("missing.txt");

/// The names of all commands that work, with their aliases.
pub(in crate::repl) fn command_names() -> impl Iterator<Item = &'static str> {
    COMMANDS.iter().map(|known| known.name).chain(ALIASES.iter().map(|(alias, _)| *alias))
}

/// The command that has this name or alias.
pub(in crate::repl) fn find_command(name: &str) -> Option<&'static MetaCommand> {
    let name = without_modifiers(name);
    let name = ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, means)| means);
    COMMANDS.iter().find(|known| known.name == name)
}

/// A name without the `+` and `S` that psql's lists take.
pub(super) fn without_modifiers(name: &str) -> &str {
    name.trim_end_matches(['+', 'S'])
}

/// The nearest thing to a command of psql or sqlite3 that this shell lacks.
pub(super) fn missing_command_hint(name: &str) -> Option<&'static str> {
    let mut groups = MISSING_COMMANDS.lines().filter_map(|line| line.split_once(" = "));
    groups.find(|(names, _)| names.split(' ').any(|missing| missing == without_modifiers(name))).map(|(_, hint)| hint)
}

/// The error for a command that has the wrong arguments, is missing, or is mistyped.
pub(super) fn unknown_command_error(name: &str) -> SqlError {
    if let Some(known) = find_command(name) {
        return SqlError::usage_error(match known.args {
            "" => format!("{name} takes no argument"),
            args => format!("{name} needs: {} {args}", known.name),
        });
    }
    if let Some(hint) = missing_command_hint(name) {
        let origin = if name.starts_with('.') { "sqlite3" } else { "psql" };
        return SqlError::usage_error(format!("{origin}'s {name} is missing from this shell")).with_hint(hint);
    }
    let error = SqlError::usage_error(format!("there is no command {name}"));
    match closest_name(name, command_names()) {
        Some(near) => error.with_hint(format!("Did you mean {near}?  \\? lists all.")),
        None => error.with_hint("\\? lists all commands."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn slips_are_noticed() {
        assert_eq!(unknown_command_error(".tabels").hint.as_deref(), Some("Did you mean .tables?  \\? lists all."));
        assert_eq!(unknown_command_error("\\timign").hint.as_deref(), Some("Did you mean \\timing?  \\? lists all."));
        assert_eq!(unknown_command_error("\\err").message, "\\err needs: \\err CODE");
    }

    #[test]
    fn the_manual_names_exactly_the_commands_that_exist() {
        let page = include_str!("../../../../docs/shell.md");
        let section = page.split("\n## ").find(|section| section.starts_with("Commands\n")).unwrap();
        let rows = section.lines().filter(|line| line.starts_with('|'));
        let named: BTreeSet<&str> = rows.flat_map(|row| row.split('`').skip(1).step_by(2)).collect();
        assert_eq!(named, command_names().collect());
        assert!(command_names().all(|name| find_command(name).is_some() && missing_command_hint(name).is_none()));
    }
}
