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
pub enum ClausePlaceholder {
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

impl ClausePlaceholder {
    const PLACEHOLDER_NAMES: [(ClausePlaceholder, &str); 10] = [
        (ClausePlaceholder::Ties, "TIES"),
        (ClausePlaceholder::Next, "NEXT"),
        (ClausePlaceholder::Distinct, "DISTINCT"),
        (ClausePlaceholder::ExcludeRow, "EXCLUDE_ROW"),
        (ClausePlaceholder::ExcludeGroup, "EXCLUDE_GROUP"),
        (ClausePlaceholder::ExcludeTies, "EXCLUDE_TIES"),
        (ClausePlaceholder::Sample, "SAMPLE"),
        (ClausePlaceholder::Source, "SOURCE"),
        (ClausePlaceholder::Virtual, "VIRTUAL"),
        (ClausePlaceholder::NotNull, "NOT_NULL"),
    ];

    /// The mark that an expression is.
    pub fn from_expr(expr: &Expr) -> Option<ClausePlaceholder> {
        let Expr::Identifier(name) = expr else { return None };
        ClausePlaceholder::from_name(&name.value)
    }

    /// The mark that a name, or a part of one, is.
    pub fn from_name(name: &str) -> Option<ClausePlaceholder> {
        let name = name.strip_prefix('\0')?;
        ClausePlaceholder::PLACEHOLDER_NAMES.into_iter().find_map(|(mark, known)| (known == name).then_some(mark))
    }
}

/// An item of FROM with TABLESAMPLE.
#[derive(Debug)]
pub struct SampledTable<'t> {
    /// The item without the clause.
    pub plain: TableFactor,
    pub name: &'t ObjectName,
    /// The method with its arguments.
    pub method: &'t Function,
    /// The argument of REPEATABLE.
    pub seed: Option<&'t Expr>,
}

impl SampledTable<'_> {
    /// The parts of an item, if it has TABLESAMPLE.
    pub fn of(factor: &TableFactor) -> Option<SampledTable<'_>> {
        let TableFactor::Table { name, args: None, with_hints, .. } = factor else { return None };
        let [mark, Expr::Function(method), seed @ ..] = with_hints.as_slice() else { return None };
        let mut plain =
            (ClausePlaceholder::from_expr(mark) == Some(ClausePlaceholder::Sample)).then(|| factor.clone())?;
        if let TableFactor::Table { with_hints, .. } = &mut plain {
            with_hints.clear();
        }
        Some(SampledTable { plain, name, method, seed: seed.first() })
    }
}

/// The token of the mark `$name`.
pub(crate) fn placeholder_token(name: &str) -> Token {
    Token::make_word(&format!("\0{name}"), Some('"'))
}
