//! Reads and writes the text of a golden script.

use std::fmt;

/// The line between Quorate's answer and PostgreSQL's.
const POSTGRES: &str = "---- PostgreSQL\n";

pub(super) struct Script {
    pub blocks: Vec<Block>,
    /// The text after the last block.
    tail: String,
}

/// Statements that are sent as one text, and their answer.
pub(super) struct Block {
    /// The comments, empty lines and the session's label above the statements.
    preamble: String,
    /// The line of the first statement, from 1.
    line: usize,
    pub session: String,
    pub sql: String,
    pub expected: String,
    /// The parts of PostgreSQL's answer that are compared, if they differ from Quorate's.
    pub postgres: String,
}

impl Script {
    pub fn read(text: &str) -> Script {
        let (mut blocks, mut session) = (Vec::new(), "a");
        let (mut preamble, mut sql) = (String::new(), String::new());
        let mut lines = text.lines().enumerate();
        while let Some((at, line)) = lines.next() {
            let label = line.strip_suffix(':').filter(|name| name.chars().all(char::is_alphanumeric));
            if line == "----" {
                let answer = lines.by_ref().map(|(_, line)| line).take_while(|line| !line.is_empty());
                let answer: String = answer.flat_map(|line| [line, "\n"]).collect();
                let (expected, postgres) = answer.split_once(POSTGRES).unwrap_or((&answer, ""));
                blocks.push(Block {
                    preamble: std::mem::take(&mut preamble),
                    line: at + 1 - sql.lines().count(),
                    session: session.to_owned(),
                    sql: std::mem::take(&mut sql),
                    expected: expected.to_owned(),
                    postgres: postgres.to_owned(),
                });
            } else if sql.is_empty() && (line.is_empty() || line.starts_with("--") || label.is_some()) {
                session = label.unwrap_or(session);
                preamble.extend([line, "\n"]);
            } else {
                sql.extend([line, "\n"]);
            }
        }
        Script { blocks, tail: preamble + &sql }
    }
}

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let blocks = self.blocks.iter().map(|Block { preamble, sql, expected, postgres, .. }| {
            let border = if postgres.is_empty() { "" } else { POSTGRES };
            format!("{preamble}{sql}----\n{expected}{border}{postgres}\n")
        });
        writeln!(f, "{}", (blocks.collect::<String>() + &self.tail).trim_end())
    }
}

impl Block {
    /// The text after `-- NAME: ` in the comments above the block.
    pub fn mark(&self, name: &str) -> Option<&str> {
        self.preamble.lines().find_map(|line| line.strip_prefix("-- ")?.strip_prefix(name)?.strip_prefix(": "))
    }

    /// Identifies the block in a report.
    pub fn heading(&self) -> String {
        format!("line {}: {}", self.line, self.sql)
    }
}
