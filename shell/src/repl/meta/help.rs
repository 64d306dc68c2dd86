//! `help` and `\?`: the meta-commands, grouped by task.

use super::commands::COMMANDS;

/// The width of a command with its arguments, which leaves 47 of 80 columns for its description.
const CALL_WIDTH: usize = 28;

const INTRODUCTION: &str = "\
End a statement with ; and press Enter. Tab completes, ^R searches, ^C cancels.
A file is a table:  SELECT * FROM 'sales.csv';   (also TSV, JSON and .gz)
To export, end a query with \\g out.csv or \\g out.json in place of the ;
To see all of a wide result, type \\gx after it, or \\x for all that follow.
After a mistake:  UNDO LAST TRANSACTION;  or  UNDROP TABLE name;
";

/// Each heading, with the first command below it.
const HEADINGS: [(&str, &str); 7] = [
    ("Every day", "\\d"),
    ("Databases and files", ".open"),
    ("Lists and definitions (a PATTERN may have * and ?)", "\\dv"),
    ("The statement before the command, or else the last one", "\\g"),
    ("Display", "\\pset"),
    ("Scripts", "\\set"),
    ("Others", "\\!"),
];

const CONCLUSION: &str = "
As in sqlite3: .tables .indexes .databases .read .output .timer .show .cd .shell
A missing command of psql or sqlite3 names the nearest one. \\? shows this page.";

/// The page. To keep it short, a command without a description is mentioned in a neighbour's.
pub(super) fn list() -> String {
    let mut text = INTRODUCTION.to_owned();
    for command in COMMANDS.iter().filter(|command| !command.help.is_empty()) {
        if let Some((heading, _)) = HEADINGS.iter().find(|(_, first)| *first == command.name) {
            text.push_str(&format!("\n{heading}\n"));
        }
        let call = format!("{} {}", command.name, command.args);
        text.push_str(&format!("  {call:CALL_WIDTH$}  {}\n", command.help));
    }
    text + CONCLUSION
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_fits_80_columns_and_names_every_command() {
        let text = list();
        assert_eq!(text.lines().find(|line| line.len() > 80), None);
        let words: Vec<&str> = text.split([' ', '\n', ',', '(', ')']).collect();
        assert_eq!(COMMANDS.iter().map(|command| command.name).find(|name| !words.contains(name)), None);
        assert!(HEADINGS.iter().all(|(heading, _)| text.contains(heading)));
    }
}
