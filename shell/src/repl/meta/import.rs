//! `.import`: its options. `data` loads the file.

use super::literal;
use super::words::{path, table_name, unquoted};
use crate::client::SqlError;
use crate::repl::data::LoadOptions;
use crate::repl::shell::Shell;

const OPTIONS_HINT: &str = "The options are --types, --csv, --json, --skip LINES, --no-header, --delimiter CHARACTER, --quotes on|off, --null TEXT, --decimal-comma and --dates dmy|mdy|ymd.";

/// `.import [OPTIONS] FILE TABLE`
pub(super) fn run(shell: &mut Shell, args: &[&str]) -> Result<(), SqlError> {
    let (options, [file, table]) =
        parse(args).ok_or_else(|| super::unknown_command_error(".import").with_hint(OPTIONS_HINT))?;
    let (table, file) = (table_name(table)?, path(file));
    let Some(order) = options.dates else { return shell.import_file(&file, &table, options) };
    let style = shell.date_style()?;
    shell.query_rows(&format!("SET DateStyle = {order}"))?;
    let loaded = shell.import_file(&file, &table, options);
    // After a failure in a block this fails too, and the rollback restores the setting.
    let restored = shell.query_rows(&format!("SET DateStyle = {}", literal(&style)));
    loaded.and(restored.map(drop))
}

fn parse<'a>(args: &[&'a str]) -> Option<(LoadOptions, [&'a str; 2])> {
    let (mut options, mut names, mut args) = (LoadOptions::default(), Vec::new(), args.iter());
    while let Some(arg) = args.next() {
        match *arg {
            "--csv" => options.is_json = Some(false),
            "--json" => options.is_json = Some(true),
            "--types" => options.detects_types = true,
            "--no-header" => options.lacks_header = true,
            "--skip" => options.skip = Some(args.next()?.parse().ok()?),
            "--quotes" => {
                options.quotes = Some(match *args.next()? {
                    "on" => true,
                    "off" => false,
                    _ => return None,
                });
            }
            "--null" => options.null = Some(unquoted(args.next()?).to_owned()),
            "--decimal-comma" => options.decimal_comma = true,
            "--dates" => {
                let order = args.next()?;
                options.dates =
                    Some(["DMY", "MDY", "YMD"].into_iter().find(|known| known.eq_ignore_ascii_case(order))?);
            }
            "--delimiter" => match unquoted(args.next()?).as_bytes() {
                b"\\t" => options.delimiter = Some(b'\t'),
                [byte] => options.delimiter = Some(*byte),
                _ => return None,
            },
            name => names.push(name),
        }
    }
    Some((options, names.try_into().ok()?))
}
