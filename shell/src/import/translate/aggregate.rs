//! Aggregates, window functions and windows.

use super::Untranslatable;
use super::expr::{Expr, ValueKind};
use super::parse::{expect, finish};
use super::query::sort_direction;
use super::scope::Scope;
use crate::import::lex::{SqliteTokenCursor, Token, split_at_commas};
use crate::import::types::Type;
use crate::render::quoted;

const AGGREGATES: [&str; 8] = ["avg", "count", "group_concat", "max", "min", "string_agg", "sum", "total"];
const WINDOW_FUNCTIONS: [&str; 11] = [
    "cume_dist",
    "dense_rank",
    "first_value",
    "lag",
    "last_value",
    "lead",
    "nth_value",
    "ntile",
    "percent_rank",
    "rank",
    "row_number",
];

const FRAME_UNITS: [&str; 3] = ["ROWS", "RANGE", "GROUPS"];
const FRAME_KEYWORDS: [&str; 10] =
    ["BETWEEN", "AND", "UNBOUNDED", "PRECEDING", "FOLLOWING", "CURRENT ROW", "EXCLUDE", "NO OTHERS", "GROUP", "TIES"];

impl Scope<'_> {
    /// Translates a call, if it is one of an aggregate or a window function.
    pub fn translate_aggregate_call(
        &self,
        name: &str,
        inner: &[Token],
        cursor: &mut SqliteTokenCursor<'_>,
    ) -> Result<Option<Expr>, Untranslatable> {
        let is_scalar = matches!(name, "min" | "max") && split_at_commas(inner).count() > 1;
        if is_scalar || !(AGGREGATES.contains(&name) || WINDOW_FUNCTIONS.contains(&name)) {
            return Ok(None);
        }
        let mut inner = SqliteTokenCursor(inner);
        let is_distinct = inner.eat_any(&["distinct", "all"]) == Some("distinct");
        let arguments = if inner.eat("*") { finish(&inner).map(|()| Vec::new())? } else { self.expressions(inner.0)? };
        let clauses = self.translate_filter_and_over(cursor)?;
        let is_converted = |value: &Expr| match name {
            "avg" | "sum" | "total" => value.kind.is_text(),
            "group_concat" => value.is_nocase,
            _ => false,
        };
        if is_distinct && arguments.iter().any(is_converted) {
            self.add_caveat(format!("{name} converts its texts before it applies DISTINCT"));
        }
        let distinct = if is_distinct { "DISTINCT " } else { "" };
        let call = |name: &str, arguments: &str| format!("({name}({distinct}{arguments}){clauses})");
        let result = if AGGREGATES.contains(&name) {
            self.translate_group_aggregate(name, &arguments, is_distinct, call)?
        } else {
            self.translate_window_function(name, &arguments, call)?
        };
        result.map(Some).ok_or_else(|| format!("{name} has no translation with {} arguments", arguments.len()))
    }

    fn translate_group_aggregate(
        &self,
        name: &str,
        arguments: &[Expr],
        is_distinct: bool,
        call: impl Fn(&str, &str) -> String,
    ) -> Result<Option<Expr>, Untranslatable> {
        let (kind, sql) = match (name, arguments) {
            ("count", []) => (ValueKind::Integer, call(name, "*")),
            ("count", [value]) if is_distinct => (ValueKind::Integer, call(name, &self.key(value))),
            ("count", [value]) => (ValueKind::Integer, call(name, &value.sql)),
            ("avg", [value]) => (ValueKind::Real, call(name, &self.convert_to_real(value)?)),
            ("total", [value]) => {
                (ValueKind::Real, format!("coalesce({}, 0)", call("sum", &self.convert_to_real(value)?)))
            }
            ("sum", [value]) => match value.kind {
                ValueKind::Null | ValueKind::Boolean | ValueKind::Integer => {
                    (ValueKind::Integer, call(name, &self.convert_to_integer(value)?) + "::bigint")
                }
                ValueKind::Decimal | ValueKind::Numeric | ValueKind::Scaled => {
                    (ValueKind::Scaled, call(name, &self.convert_to_scaled(value)?))
                }
                ValueKind::Real => (ValueKind::Real, call(name, &value.sql)),
                _ => (ValueKind::Widened, call(name, &self.convert_to_real(value)?)),
            },
            ("min" | "max", [value]) => match value.kind {
                kind if kind.ty() == Type::Boolean => {
                    (kind, call(if name == "min" { "bool_and" } else { "bool_or" }, &value.sql))
                }
                ValueKind::Parsed(Type::Json | Type::Uuid, _) => (ValueKind::Text, call(name, &self.text(value)?)),
                _ if value.is_nocase => (ValueKind::Text, call(name, &self.key(value)) + "::text"),
                kind => (kind, call(name, &self.key(value))),
            },
            ("group_concat", [value]) => (ValueKind::Text, call("string_agg", &format!("{}, ','", self.text(value)?))),
            ("group_concat" | "string_agg", [value, separator]) => {
                (ValueKind::Text, call("string_agg", &format!("{}, {}", self.text(value)?, self.text(separator)?)))
            }
            _ => return Ok(None),
        };
        Ok(Some(Expr::new(kind, sql)))
    }

    fn translate_window_function(
        &self,
        name: &str,
        arguments: &[Expr],
        call: impl Fn(&str, &str) -> String,
    ) -> Result<Option<Expr>, Untranslatable> {
        let int = |value: &Expr| self.convert_to_integer(value).map(|sql| sql + "::int");
        Ok(Some(match (name, arguments) {
            ("row_number" | "rank" | "dense_rank", []) => Expr::new(ValueKind::Integer, call(name, "")),
            ("percent_rank" | "cume_dist", []) => Expr::new(ValueKind::Real, call(name, "")),
            ("ntile", [count]) => Expr::new(ValueKind::Integer, call(name, &int(count)?)),
            ("first_value" | "last_value", [value]) | ("nth_value", [value, _]) | ("lag" | "lead", [value, ..])
                if arguments.len() <= 3 =>
            {
                let results: Vec<Expr> = std::iter::once(value).chain(arguments.get(2)).cloned().collect();
                let (kind, results) = self.unify(&results)?;
                let mut values: Vec<String> = results.iter().map(|sql| format!("{sql}::{}", kind.ty().sql())).collect();
                if let Some(offset) = arguments.get(1) {
                    if !matches!(offset.as_integer(), Some(0..)) {
                        self.add_caveat(format!("{name} with a computed or negative offset may take another row"));
                    }
                    values.insert(1, int(offset)?);
                }
                Expr::new(kind, call(name, &values.join(", ")))
            }
            _ => return Ok(None),
        }))
    }

    /// Translates `FILTER` and `OVER`.
    fn translate_filter_and_over(&self, cursor: &mut SqliteTokenCursor<'_>) -> Result<String, Untranslatable> {
        let mut sql = String::new();
        if matches!(cursor.0, [word, Token::Group(_), ..] if word.is("filter")) {
            cursor.take();
            let mut inner = SqliteTokenCursor(cursor.take_parenthesized().unwrap_or_default());
            expect(&mut inner, "WHERE")?;
            sql += &format!(" FILTER (WHERE {})", self.convert_to_boolean(&self.whole_expression(inner.0)?)?);
        }
        if cursor.0.len() > 1 && cursor.eat("over") {
            let window = match cursor.take_parenthesized() {
                Some(inner) => self.translate_window(inner)?,
                None => window_name(cursor)?,
            };
            sql += &format!(" OVER {window}");
        }
        Ok(sql)
    }

    /// Translates an item of the clause `WINDOW`.
    pub fn translate_named_window(&self, tokens: &[Token]) -> Result<String, Untranslatable> {
        let mut cursor = SqliteTokenCursor(tokens);
        let name = window_name(&mut cursor)?;
        expect(&mut cursor, "AS")?;
        Ok(format!("{name} AS {}", self.translate_window(cursor.take_parenthesized().unwrap_or_default())?))
    }

    /// Translates the definition of a window, and puts it in parentheses.
    fn translate_window(&self, tokens: &[Token]) -> Result<String, Untranslatable> {
        let (mut cursor, mut words) = (SqliteTokenCursor(tokens), Vec::new());
        if tokens.first().is_some_and(|first| !first.is_any(&["partition", "order"]) && !first.is_any(&FRAME_UNITS)) {
            words.push(window_name(&mut cursor)?);
        }
        for clause in ["PARTITION BY", "ORDER BY"] {
            let mut separator = cursor.eat_any(&[clause]);
            while let Some(before) = separator {
                words.extend([before.to_owned(), self.key(&self.expression(&mut cursor)?)]);
                words.extend((clause == "ORDER BY").then(|| sort_direction(&mut cursor)));
                separator = cursor.eat_any(&[","]);
            }
        }
        while !cursor.0.is_empty() {
            match cursor.eat_any(&FRAME_UNITS).or_else(|| cursor.eat_any(&FRAME_KEYWORDS)) {
                Some(word) => words.push(word.to_owned()),
                None => words.push(self.expression(&mut cursor)?.sql),
            }
        }
        Ok(format!("({})", words.join(" ")))
    }
}

fn window_name(cursor: &mut SqliteTokenCursor<'_>) -> Result<String, Untranslatable> {
    Ok(quoted(&cursor.name().ok_or("a window lacks its name")?.to_ascii_lowercase()))
}
