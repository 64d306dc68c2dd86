//! `quorate.toml`: the flags of `quorate start` in a file.
//!
//! ```toml
//! sql-addr = "0.0.0.0:7432"
//! sql-name = ["db.example.com"]
//! require-password = true
//! ```
//! A key is the long name of a flag. The keys that neither the command line nor the environment has set are appended to
//! the command line, so that each value is checked in one place.

use crate::exit::{ExitStatus, Failure};
use clap::error::{ContextKind, ContextValue};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, Command};
use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

const CONFIG_FILE_NAME: &str = "quorate.toml";
/// Flags that apply to one start only, and would be dangerous in a file.
const COMMAND_LINE_ONLY_FLAGS: [&str; 4] = ["config", "help", "new", "trust-loopback"];

/// The command line, with the keys of the file if the command is `start` and has one.
pub fn merge_config_file_args(command: &Command, mut line: Vec<OsString>) -> Result<Vec<OsString>, Failure> {
    if !line.iter().any(|word| word == "start") {
        return Ok(line);
    }
    let mut lenient = command.clone().ignore_errors(true);
    let Ok(matches) = lenient.try_get_matches_from_mut(&line) else { return Ok(line) };
    let (Some(("start", given)), Some(start)) = (matches.subcommand(), lenient.find_subcommand("start")) else {
        return Ok(line);
    };
    let named = given.get_one::<PathBuf>("config");
    let Some(path) = named.cloned().or_else(|| Some(given.get_one::<PathBuf>("dir")?.join(CONFIG_FILE_NAME))) else {
        return Ok(line);
    };
    let wrong = |why: String| Failure::new(ExitStatus::Usage, format!("{}: {}", path.display(), why.trim_end()));
    let text = match std::fs::read_to_string(&path) {
        // A directory that cannot be used is for the node to report.
        Err(error) if named.is_none() && (error.kind() == ErrorKind::NotFound || !path.exists()) => return Ok(line),
        text => text.map_err(|error| wrong(error.to_string()))?,
    };
    let mut flags = Vec::new();
    for (key, value) in text.parse::<Table>().map_err(|error| wrong(error.to_string()))? {
        let flag = start
            .get_arguments()
            .find(|flag| flag.get_long() == Some(&key) && !COMMAND_LINE_ONLY_FLAGS.contains(&key.as_str()));
        let flag =
            flag.ok_or_else(|| wrong(format!("unknown key \"{key}\"")).with_hint(unknown_key_hint(command, &key)))?;
        let words = key_to_args(flag, &key, &value, path.parent().unwrap_or(Path::new("."))).map_err(&wrong)?;
        if let Some(why) = words.iter().find_map(|word| invalid_value_message(command, word)) {
            return Err(wrong(format!("{key}: {why}")));
        }
        if matches!(given.value_source(flag.get_id().as_str()), None | Some(ValueSource::DefaultValue)) {
            flags.extend(words);
        }
    }
    let end = line.iter().position(|word| word == "--").unwrap_or(line.len());
    line.splice(end..end, flags.into_iter().map(OsString::from));
    Ok(line)
}

/// The flags that a key stands for. Names of files are relative to `folder`.
fn key_to_args(flag: &Arg, key: &str, value: &Value, folder: &Path) -> Result<Vec<String>, String> {
    let is_file = flag.get_value_names().is_some_and(|names| names[0] == "FILE");
    Ok(match (value, flag.get_action()) {
        (Value::Boolean(is_on), ArgAction::SetTrue) => is_on.then(|| format!("--{key}")).into_iter().collect(),
        (_, ArgAction::SetTrue) => return Err(format!("{key} is true or false")),
        (Value::Integer(count @ 0..=9), ArgAction::Count) => (0..*count).map(|_| format!("--{key}")).collect(),
        (Value::Array(all), ArgAction::Append) => {
            all.iter().map(|value| key_to_args(flag, key, value, folder)).collect::<Result<Vec<_>, _>>()?.concat()
        }
        (Value::String(name), _) if is_file => vec![format!("--{key}={}", folder.join(name).display())],
        (Value::String(text), _) => vec![format!("--{key}={text}")],
        (Value::Integer(number), _) => vec![format!("--{key}={number}")],
        _ => return Err(format!("{key} cannot be this {}", value.type_str())),
    })
}

fn flag_parse_error(command: &Command, word: &str) -> Option<clap::Error> {
    command.clone().try_get_matches_from(["quorate", "start", word, "DIR"]).err()
}

/// The error message for a flag's value; `None` if it is valid.
fn invalid_value_message(command: &Command, word: &str) -> Option<String> {
    use clap::error::ErrorKind::{InvalidValue, ValueValidation};
    let error =
        flag_parse_error(command, word).filter(|error| matches!(error.kind(), InvalidValue | ValueValidation))?;
    Some(error.to_string().lines().next()?.trim_start_matches("error: ").to_owned())
}

fn unknown_key_hint(command: &Command, key: &str) -> String {
    let spelled = key.to_lowercase().replace('_', "-");
    let closest = match flag_parse_error(command, &format!("--{spelled}")) {
        Some(error) if error.kind() == clap::error::ErrorKind::UnknownArgument => {
            match error.get(ContextKind::SuggestedArg) {
                Some(ContextValue::String(flag)) => Some(flag.trim_start_matches('-').to_owned()),
                _ => None,
            }
        }
        _ => Some(spelled),
    };
    match closest {
        Some(closest) if closest == key => format!("It is for one start: give --{key} on the command line."),
        Some(closest) => format!("Perhaps you meant \"{closest}\"."),
        None => "The keys are the flags that `quorate start --help` lists.".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The flags that a file adds to `quorate start DIR --cache 1MiB`.
    fn added(file: &str) -> Result<Vec<OsString>, String> {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join(CONFIG_FILE_NAME), file).unwrap();
        let line = ["quorate", "start", directory.path().to_str().unwrap(), "--cache", "1MiB"].map(OsString::from);
        let whole =
            merge_config_file_args(&crate::cli::command(), line.into()).map_err(|failure| failure.to_string())?;
        Ok(whole[5..].to_vec())
    }

    #[test]
    fn flags_go_before_the_file() {
        let file = "cache = '9MiB'\nexisting = true\nlog-format = 'json'\nmax-connections = 7\nsql-name = ['a', 'b']";
        let flags = ["--existing", "--log-format=json", "--max-connections=7", "--sql-name=a", "--sql-name=b"];
        assert_eq!(added(file).unwrap(), flags);
    }

    #[test]
    fn mistakes_are_named() {
        for (file, expected) in [
            ("sql-adr = '1'", "Perhaps you meant \"sql-addr\""),
            ("sql_addr = '1'", "Perhaps you meant \"sql-addr\""),
            ("trust-loopback = true", "for one start"),
            ("sql-addr = 'here'", "quorate.toml: sql-addr: invalid value 'here'"),
            ("existing = 'yes'", "existing is true or false"),
            ("cache = ", "line 1"),
        ] {
            let told = added(file).unwrap_err();
            assert!(told.contains(expected), "{file}: {told}");
        }
    }
}
