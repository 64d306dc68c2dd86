//! The shell on a terminal: fitted results, completion, display settings and targets.

mod completion;
mod fit;
mod settings;
mod targets;

use crate::support::terminal::Terminal;
use std::path::Path;

/// The text that the shell prints for a script on a terminal of this width.
fn shown(home: &Path, columns: u16, arguments: &str, script: &str) -> String {
    std::fs::write(home.join("script.sql"), format!("{script}\n\\echo script finished\n")).unwrap();
    let mut terminal = Terminal::open(home, (50, columns), &format!("sql {arguments} -f script.sql"));
    let text = terminal.until("script finished").replace('\r', "");
    assert!(terminal.exits_successfully());
    text.trim_end_matches("script finished").to_owned()
}
