//! Names that stand in sqlparser's tree for the clauses that it has no field for.
//!
//! ```text
//!  FETCH FIRST n ROWS WITH TIES                 LIMIT $TIES = (n)
//!  FOR UPDATE OF a, b                           FOR UPDATE OF a.$NEXT.b
//!  GROUP BY DISTINCT a                          GROUP BY $DISTINCT, a
//!  OVER (ROWS 1 PRECEDING EXCLUDE GROUP)        OVER (PARTITION BY $EXCLUDE_GROUP ROWS 1 PRECEDING)
//!  t TABLESAMPLE system (5) REPEATABLE (1)      t WITH ($SAMPLE, system (5), (1))
//!  INSERT INTO t (VALUES (1)) LIMIT 1           INSERT INTO t WITH $SOURCE AS (SELECT) (VALUES (1)) LIMIT 1
//!  GENERATED ALWAYS AS (a) VIRTUAL              CONSTRAINT $VIRTUAL GENERATED ALWAYS AS (a) STORED
//!  CONSTRAINT c NOT NULL a                      CONSTRAINT c CHECK ($NOT_NULL.a)
//! ```
//! Invariant: no SQL text can contain a mark, since it begins with a NUL. One that the binder does not expect is an unknown column.

use sqlparser::ast::{Expr, Function, ObjectName, TableFactor};
use sqlparser::tokenizer::Token;

/// A clause that is passed as a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    Ties,
    Next,
    Distinct,
    ExcludeRow,
    ExcludeGroup,
    ExcludeTies,
    Sample,
    /// A WITH query without meaning. It keeps sqlparser from taking the parenthesis that follows for a list of columns.
    Source,
    Virtual,
    NotNull,
}

impl Mark {
    const NAMED: [(Mark, &str); 10] = [
        (Mark::Ties, "TIES"),
        (Mark::Next, "NEXT"),
        (Mark::Distinct, "DISTINCT"),
        (Mark::ExcludeRow, "EXCLUDE_ROW"),
        (Mark::ExcludeGroup, "EXCLUDE_GROUP"),
        (Mark::ExcludeTies, "EXCLUDE_TIES"),
        (Mark::Sample, "SAMPLE"),
        (Mark::Source, "SOURCE"),
        (Mark::Virtual, "VIRTUAL"),
        (Mark::NotNull, "NOT_NULL"),
    ];

    /// The mark that an expression is.
    pub fn of(expr: &Expr) -> Option<Mark> {
        let Expr::Identifier(name) = expr else { return None };
        Mark::of_name(&name.value)
    }

    /// The mark that a name, or a part of one, is.
    pub fn of_name(name: &str) -> Option<Mark> {
        let name = name.strip_prefix('\0')?;
        Mark::NAMED.into_iter().find_map(|(mark, known)| (known == name).then_some(mark))
    }
}

/// An item of FROM with TABLESAMPLE.
#[derive(Debug)]
pub struct Sample<'t> {
    /// The item without the clause.
    pub plain: TableFactor,
    pub name: &'t ObjectName,
    /// The method with its arguments.
    pub method: &'t Function,
    /// The argument of REPEATABLE.
    pub seed: Option<&'t Expr>,
}

impl Sample<'_> {
    /// The parts of an item, if it has TABLESAMPLE.
    pub fn of(factor: &TableFactor) -> Option<Sample<'_>> {
        let TableFactor::Table { name, args: None, with_hints, .. } = factor else { return None };
        let [mark, Expr::Function(method), seed @ ..] = with_hints.as_slice() else { return None };
        let mut plain = (Mark::of(mark) == Some(Mark::Sample)).then(|| factor.clone())?;
        if let TableFactor::Table { with_hints, .. } = &mut plain {
            with_hints.clear();
        }
        Some(Sample { plain, name, method, seed: seed.first() })
    }
}

/// The token of the mark `$name`.
pub(crate) fn token(name: &str) -> Token {
    Token::make_word(&format!("\0{name}"), Some('"'))
}
