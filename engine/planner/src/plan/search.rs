//! The search of inverted indexes, by which a scan of a table skips the rows that cannot pass its filter.
//!
//! The operands may be parameters, so only the executor knows which terms are looked for. If they turn out not to narrow the
//! search, as in `LIKE '%a%'`, it reads the table.

use super::explain::show::{ColumnNames, show};
use super::{Expr, Scan};
use crate::catalog::IndexId;
use quorate_function::inverted::{IndexPredicate, TermOpClass};

/// A condition that all rows of a scan meet.
#[derive(Clone, Debug)]
pub enum IndexSearch {
    Key(KeySearch),
    All(Vec<IndexSearch>),
    Any(Vec<IndexSearch>),
}

/// A test of one key of an inverted index.
#[derive(Clone, Debug)]
pub struct KeySearch {
    pub index: IndexId,
    /// The position of the key in the index.
    pub key: usize,
    pub class: TermOpClass,
    pub test: IndexPredicate,
    /// Known before the scan starts.
    pub operands: Vec<Expr>,
    /// The values of the keys that name one group of the index, if only that is searched (`Index::grouping`).
    pub group: Vec<Expr>,
    /// The filter of the scan has no other conditions than the tests of its search.
    pub is_whole_filter: bool,
}

impl IndexSearch {
    /// All its tests.
    pub fn keys(&self) -> Vec<&KeySearch> {
        match self {
            IndexSearch::Key(key) => vec![key],
            IndexSearch::All(parts) | IndexSearch::Any(parts) => parts.iter().flat_map(IndexSearch::keys).collect(),
        }
    }

    /// The operands of all its tests.
    pub fn operands_mut(&mut self) -> Vec<&mut Expr> {
        match self {
            IndexSearch::Key(key) => key.operands.iter_mut().chain(&mut key.group).collect(),
            IndexSearch::All(parts) | IndexSearch::Any(parts) => {
                parts.iter_mut().flat_map(IndexSearch::operands_mut).collect()
            }
        }
    }

    /// The names of its indexes, for EXPLAIN.
    pub(super) fn index_names(&self, scan: &Scan) -> String {
        let indexes = self.keys().into_iter().filter_map(|key| scan.table.index(key.index));
        let names: std::collections::BTreeSet<&str> = indexes.map(|index| index.name.as_str()).collect();
        Vec::from_iter(names).join(", ")
    }

    /// The condition, for EXPLAIN.
    pub(super) fn explain_text(&self, scan: &Scan, outer: &[ColumnNames]) -> String {
        let (parts, word) = match self {
            IndexSearch::Key(key) => return key.explain_text(scan, outer),
            IndexSearch::All(parts) => (parts, " AND "),
            IndexSearch::Any(parts) => (parts, " OR "),
        };
        format!("({})", parts.iter().map(|part| part.explain_text(scan, outer)).collect::<Vec<_>>().join(word))
    }
}

impl KeySearch {
    fn explain_text(&self, scan: &Scan, outer: &[ColumnNames]) -> String {
        let index = scan.table.index(self.index);
        let name = |at: usize| match index.and_then(|index| index.keys().nth(at)) {
            Some((_, Some(expression))) => expression.sql.original_text(),
            key => key.and_then(|(key, _)| scan.table.column(key.column)).map_or("?", |column| column.name.as_str()),
        };
        let text = |it: &Expr| show(it, &ColumnNames::default(), outer);
        let (symbol, shown) = match self.test {
            IndexPredicate::Contains | IndexPredicate::Holds => ("@>", 1),
            IndexPredicate::Before => ("&<", 1),
            IndexPredicate::After => ("&>", 1),
            IndexPredicate::ContainedBy => ("<@", 1),
            IndexPredicate::Overlaps => ("&&", 1),
            IndexPredicate::Equals if self.operands.len() > 1 => ("IN", usize::MAX),
            IndexPredicate::Equals => ("=", 1),
            IndexPredicate::AtLeast => (">=", 1),
            IndexPredicate::AtMost => ("<=", 1),
            IndexPredicate::HasAnyKey => ("?|", 1),
            IndexPredicate::HasAllKeys => ("?&", 1),
            IndexPredicate::Matches => ("@@", 1),
            IndexPredicate::Like => ("~~", 1),
            IndexPredicate::Regex | IndexPredicate::Fits => ("~", 1),
            IndexPredicate::Similar => ("%", 1),
        };
        let operands: Vec<String> = self.operands.iter().take(shown).map(text).collect();
        let own = format!("({} {symbol} {})", name(self.key), operands.join(", "));
        let equal = index.and_then(|index| index.grouping()).map(|grouping| grouping.equal).unwrap_or_default();
        let group =
            equal.into_iter().zip(&self.group).map(|(at, value)| format!("({} = {}) AND ", name(at), text(value)));
        if self.group.is_empty() { own } else { format!("({}{own})", String::from_iter(group)) }
    }
}
