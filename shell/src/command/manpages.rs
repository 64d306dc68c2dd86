//! `quorate manpages`: a manual page for each command, made from the definition of the command line.

use crate::exit::{ExitStatus, Failure};
use clap::{Args, Command};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};
use std::io;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  quorate manpages ~/.local/share/man/man1
  quorate manpages ./pages && man ./pages/quorate-start.1";

/// Write the manual pages.
#[derive(Debug, Args)]
#[command(before_help = EXAMPLES)]
pub struct ManpagesArgs {
    /// The folder for the pages; it is created if necessary
    dir: PathBuf,
}

pub fn run(args: &ManpagesArgs) -> Result<(), Failure> {
    let mut command = crate::cli::command();
    // Gives each command its whole name and the global flags.
    command.build();
    std::fs::create_dir_all(&args.dir)
        .and_then(|()| write_pages(&command, &args.dir))
        .map_err(|error| Failure::new(ExitStatus::Failed, format!("cannot write to {}: {error}", args.dir.display())))
}

fn write_pages(command: &Command, dir: &Path) -> io::Result<()> {
    let source = concat!("quorate ", env!("CARGO_PKG_VERSION"));
    let usage = command.clone().render_usage().to_string();
    // The library would leave out the texts and variables that are hidden only to keep the help short.
    let shown = command.clone().mut_args(|arg| arg.hide_short_help(false).hide_env(false));
    let shown = shown.override_usage(usage.trim_start_matches("Usage:").to_owned());
    // It writes an empty date as no argument at all, which would put the source in its place.
    let man = Man::new(shown).date("\"\"").source(source).manual("Quorate Manual");
    let mut page = Vec::new();
    man.render(&mut page)?;
    examples_section(command).to_writer(&mut page)?;
    std::fs::write(dir.join(man.get_filename()), page)?;
    command.get_subcommands().filter(|sub| !sub.is_hide_set()).try_for_each(|sub| write_pages(sub, dir))
}

/// The examples with which the help of a command begins. The library leaves them out.
fn examples_section(command: &Command) -> Roff {
    let text = command.get_before_help().map(ToString::to_string).unwrap_or_default();
    let mut section = Roff::new();
    section.control("SH", ["EXAMPLES"]).control("nf", []);
    for line in text.lines().skip(1) {
        section.text([roman(line.strip_prefix("  ").unwrap_or(line))]);
    }
    section.control("fi", []);
    section
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nested_command_has_a_page_with_its_flags_and_examples() {
        let dir = tempfile::tempdir().unwrap();
        run(&ManpagesArgs { dir: dir.path().join("man1") }).unwrap();
        let page = std::fs::read_to_string(dir.path().join("man1/quorate-cluster-status.1")).unwrap();
        let (flags, examples) = page.split_once(".SH EXAMPLES").unwrap();
        assert!(flags.contains("Format of log lines") && flags.contains("QUORATE_COLOR"), "{page}");
        assert!(flags.contains(" [OPTIONS]") && examples.contains("quorate cluster status"), "{page}");
    }
}
