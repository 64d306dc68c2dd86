//! `\copy`: COPY with a file of the shell's machine in place of STDIN or STDOUT.

use super::words::path;
use crate::client::SqlError;
use crate::repl::copy::{CopyData, CopyOrigin};
use crate::repl::lex::{TokenKind, top_level_tokens};
use crate::repl::output::Output;
use crate::repl::printer::Printer;
use crate::repl::script::Script;
use crate::repl::shell::Shell;
use crate::repl::source::LineSource;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;
use tokio::time::Instant;

/// Runs `\copy` with its arguments in `text`.
pub(super) fn run(shell: &mut Shell, text: &str, script: &mut Script) -> Result<(), SqlError> {
    let text = &shell.variables.interpolate(text.trim());
    let direction = top_level_tokens(text).find(|piece| piece.is(text, &["from", "to"])).ok_or_else(usage_error)?;
    let (head, rest) = (&text[..direction.end], text[direction.end..].trim_start());
    let (file, options) = file_and_options(rest);
    let is_in = direction.is(text, &["from"]);
    let sql = &format!("COPY {head} {} {options}", if is_in { "STDIN" } else { "STDOUT" });
    // In quotes, these words are names of files.
    match (is_in, rest.split_whitespace().next().ok_or_else(usage_error)?.to_lowercase().as_str()) {
        (_, "program") => Err(SqlError::usage_error("\\copy with PROGRAM is not supported")
            .with_hint("Use a pipe: zcat a.gz | quorate sql DIR -e 'COPY t FROM STDIN'")),
        (true, "stdin") | (false, "stdout") => shell.run_statement(sql, false, CopyData::from_script(script)),
        (true, "pstdin") => shell.show(sql, false),
        (true, _) => shell.run_statement(sql, false, CopyData::new(CopyOrigin::File(LineSource::open(&path(&file))?))),
        (false, "pstdout") => {
            let chosen = std::mem::replace(&mut shell.output, Output::stdout());
            let done = shell.show(sql, false);
            shell.output = chosen;
            done
        }
        (false, _) => {
            to_file(shell, sql, path(&file))?;
            let is_misnamed = [".csv", ".json", ".jsonl"].iter().any(|extension| file.ends_with(extension));
            if is_misnamed && options.trim().is_empty() && shell.options.interactive {
                let hint =
                    "Add (FORMAT csv, HEADER), or end a query with \\g FILE, which goes by the name of the file.";
                shell.warn("the file has COPY's text format, with tabs and no header".to_owned(), hint);
            }
            Ok(())
        }
    }
}

fn file_and_options(text: &str) -> (String, &str) {
    match top_level_tokens(text).next().filter(|_| text.starts_with(['\'', '"'])) {
        Some(name) if name.token == TokenKind::Text => (text[1..name.end - 1].replace("''", "'"), &text[name.end..]),
        Some(name) => (name.text(text).to_owned(), &text[name.end..]),
        None => {
            let (file, options) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
            (file.to_owned(), options)
        }
    }
}

fn usage_error() -> SqlError {
    super::unknown_command_error("\\copy")
}

fn to_file(shell: &mut Shell, sql: &str, path: PathBuf) -> Result<(), SqlError> {
    let (started, mut file) = (Instant::now(), LazyFile { path, file: None });
    let mut printer = Printer::new(shell.style(false), shell.message_palette(), &mut file);
    shell.submit(sql, &mut printer, &mut CopyData::new(CopyOrigin::StandardInput))?;
    let tag = printer.tag.take();
    file.flush().map_err(|error| SqlError::output_error(&error))?;
    shell.write_footer(tag, None, false, started.elapsed())
}

/// A file that is created at its first use, so that a mistyped query leaves an earlier export as it is.
struct LazyFile {
    path: PathBuf,
    file: Option<BufWriter<File>>,
}

impl LazyFile {
    fn with<T>(&mut self, work: impl FnOnce(&mut BufWriter<File>) -> io::Result<T>) -> io::Result<T> {
        let file = self.file.take().map_or_else(|| File::create(&self.path).map(BufWriter::new), Ok);
        let done = file.and_then(|file| work(self.file.insert(file)));
        done.map_err(|error| io::Error::other(format!("cannot write to {}: {error}", self.path.display())))
    }
}

impl Write for LazyFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.with(|file| file.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.with(Write::flush)
    }
}
