//! Virtual tables, and the shadow tables in which their modules keep an index.
//!
//! A name such as `search_stat` does not make a shadow table: the module must use that suffix, with these very columns.

use super::lex::{Lexer, Position, SqliteTokenCursor, Token};
use super::schema::Table;

/// For each shadow table: the prefix of its module's name, the suffix of its own name, and its first columns.
const SHADOW_TABLE_PATTERNS: [(&str, &str, &[&str]); 14] = [
    ("fts3", "segments", &["blockid", "block"]),
    ("fts3", "segdir", &["level", "idx", "start_block"]),
    ("fts3", "stat", &["id", "value"]),
    ("fts4", "segments", &["blockid", "block"]),
    ("fts4", "segdir", &["level", "idx", "start_block"]),
    ("fts4", "stat", &["id", "value"]),
    ("fts4", "docsize", &["docid", "size"]),
    ("fts5", "data", &["id", "block"]),
    ("fts5", "idx", &["segid", "term", "pgno"]),
    ("fts5", "docsize", &["id", "sz"]),
    ("fts5", "config", &["k", "v"]),
    ("rtree", "node", &["nodeno", "data"]),
    ("rtree", "parent", &["nodeno", "parentnode"]),
    ("rtree", "rowid", &["rowid", "nodeno"]),
];

pub struct VirtualTable {
    pub name: String,
    pub line: u64,
    /// In lower case.
    module: String,
}

impl VirtualTable {
    /// `tokens` are those of the definition, or a part with `USING` in it.
    pub fn new(name: String, line: u64, tokens: &[Token]) -> VirtualTable {
        let module = tokens
            .iter()
            .position(|token| token.is("using"))
            .and_then(|at| SqliteTokenCursor(&tokens[at + 1..]).name());
        // Geopoly is built on the R-tree.
        VirtualTable { name, line, module: module.unwrap_or_default().to_ascii_lowercase().replace("geopoly", "rtree") }
    }

    /// Reads the text of a definition from a row of the schema.
    pub fn from_definition_sql(name: String, line: u64, sql: &str) -> VirtualTable {
        let text = format!("{sql}\n;");
        let statement = Lexer::new(text.as_bytes(), Position { offset: 0, line }).next_statement();
        VirtualTable::new(name, line, &statement.ok().flatten().map(|it| it.tokens).unwrap_or_default())
    }

    pub fn owns_shadow_table(&self, table: &Table) -> bool {
        let Some((owner, suffix)) = table.name.rsplit_once('_') else { return false };
        let is_listed = |(module, known, columns): &(&str, &str, &[&str])| {
            let names = table.columns.iter().map(|column| &*column.name).take(columns.len());
            self.module.starts_with(module) && *known == suffix && names.eq(columns.iter().copied())
        };
        owner.eq_ignore_ascii_case(&self.name) && SHADOW_TABLE_PATTERNS.iter().any(is_listed)
    }
}
