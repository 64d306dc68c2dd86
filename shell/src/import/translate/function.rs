//! Calls, and the scalar functions of texts and choices. A function that is not listed has no translation.

use super::Untranslatable;
use super::compare::{LOWERCASE_LETTERS_SQL, UPPERCASE_LETTERS_SQL};
use super::expr::{Collation, Expr, ValueKind};
use super::scope::{ExprPosition, Scope};
use crate::import::lex::{SqliteTokenCursor, Token};
use crate::repl::literal;

/// The names of result columns that are not those of SQLite's functions: a result is named as PostgreSQL's counterpart
/// names it.
const RESULT_COLUMN_NAMES: [(&str, &str); 7] = [
    ("char", "chr"),
    ("group_concat", "string_agg"),
    ("ifnull", "coalesce"),
    ("iif", "case"),
    ("instr", "strpos"),
    ("trim", "btrim"),
    ("unicode", "ascii"),
];

impl Scope<'_> {
    /// Translates a name in lower case with the parentheses after it; `cursor` stands behind them.
    pub fn translate_call(
        &self,
        name: &str,
        inner: &[Token],
        cursor: &mut SqliteTokenCursor<'_>,
    ) -> Result<Expr, Untranslatable> {
        let result = match name {
            "cast" => return self.cast(inner),
            "exists" => Expr::new(ValueKind::Boolean, format!("(EXISTS ({}))", self.query(inner, None)?.sql)),
            _ if let Some(result) = self.translate_aggregate_call(name, inner, cursor)? => result,
            _ => self.scalar_function(name, &self.expressions(inner)?)?,
        };
        let name = RESULT_COLUMN_NAMES.iter().find(|(theirs, _)| *theirs == name).map_or(name, |(_, ours)| ours);
        Ok(Expr { name: Some(name.to_owned()), ..result })
    }

    fn scalar_function(&self, name: &str, arguments: &[Expr]) -> Result<Expr, Untranslatable> {
        match (name, arguments) {
            ("coalesce", [_, _, ..]) | ("ifnull", [_, _]) => self.coalesce(arguments),
            ("iif", [condition, results @ ..]) if results.len() == 2 => {
                self.build_case(&[self.convert_to_boolean(condition)?], results)
            }
            ("nullif", [value, other]) => self.nullif(value, other),
            ("min" | "max", [_, _, ..]) => self.scalar_min_max(name, arguments),
            ("substr" | "substring", [value, start, length @ ..]) if length.len() < 2 => {
                self.substr(value, start, length.first())
            }
            ("date" | "time" | "datetime" | "unixepoch" | "julianday" | "strftime", _) => {
                self.time_function(name, arguments)
            }
            _ if let Some(result) = self.math_function(name, arguments)? => Ok(result),
            _ => self.text_function(name, arguments),
        }
    }

    fn text_function(&self, name: &str, arguments: &[Expr]) -> Result<Expr, Untranslatable> {
        let call = |name: &str| {
            let texts = arguments.iter().map(|value| self.text(value)).collect::<Result<Vec<_>, _>>()?;
            Ok::<_, Untranslatable>(format!("{name}({})", texts.join(", ")))
        };
        let (kind, sql) = match (name, arguments) {
            // Queries and ON CONFLICT find the index by this call.
            ("lower" | "upper", [value]) if self.context.place == ExprPosition::IndexKey && value.is_nocase => {
                (ValueKind::Text, format!("{name}({})", value.sql))
            }
            ("lower" | "upper", [_]) if self.context.place == ExprPosition::IndexKey => (ValueKind::Text, call(name)?),
            ("lower", [value]) => (
                ValueKind::Text,
                format!("translate({}, {UPPERCASE_LETTERS_SQL}, {LOWERCASE_LETTERS_SQL})", self.text(value)?),
            ),
            ("upper", [value]) => (
                ValueKind::Text,
                format!("translate({}, {LOWERCASE_LETTERS_SQL}, {UPPERCASE_LETTERS_SQL})", self.text(value)?),
            ),
            ("length", [value]) if value.kind == ValueKind::Blob => {
                (ValueKind::Integer, format!("length({})", value.sql))
            }
            ("length", [_]) => (ValueKind::Integer, call(name)?),
            ("instr", [_, _]) => (ValueKind::Integer, call("strpos")?),
            ("trim", [_] | [_, _]) => (ValueKind::Text, call("btrim")?),
            ("ltrim" | "rtrim", [_] | [_, _]) => (ValueKind::Text, call(name)?),
            ("replace", [_, old, _]) if old.as_text().is_some_and(|old| !old.is_empty()) => {
                (ValueKind::Text, call(name)?)
            }
            // With nothing to look for, SQLite returns the first argument as it is, even if the third is NULL.
            ("replace", [value, old, _]) => {
                if value.kind.is_number() {
                    self.add_caveat("replace of the empty text in a number gives a text");
                }
                let (value, old) = (self.text(value)?, self.text(old)?);
                (ValueKind::Text, format!("CASE WHEN {old} = '' THEN {value} ELSE {} END", call(name)?))
            }
            ("unicode", [value]) => (ValueKind::Integer, format!("ascii(nullif({}, ''))", self.text(value)?)),
            ("char", [code]) => {
                if !matches!(code.as_integer(), Some(1..0xd800 | 0xe000..=0x10ffff)) {
                    self.add_caveat("char gives NULL for NULL, and fails for a number that is no character");
                }
                (ValueKind::Text, format!("chr({}::int)", self.convert_to_integer(code)?))
            }
            ("concat", [_, ..]) | ("concat_ws", [_, _, ..]) => {
                self.add_caveat(format!("{name} is PostgreSQL's, which has not been compared with SQLite's"));
                (ValueKind::Text, call(name)?)
            }
            _ => return Err(format!("SQLite's function {name} has no translation")),
        };
        Ok(Expr::new(kind, sql))
    }

    /// A negative start counts from the end, and a negative length takes the characters before the start.
    fn substr(&self, value: &Expr, start: &Expr, length: Option<&Expr>) -> Result<Expr, Untranslatable> {
        let (kind, whole) = match value.kind {
            // SQLite takes an empty blob for NULL here.
            ValueKind::Blob => (ValueKind::Blob, format!("nullif({}, '')", value.sql)),
            _ => (ValueKind::Text, self.text(value)?),
        };
        let int = |value: &Expr| match value.as_integer() {
            Some(_) => Ok(value.sql.clone()),
            None => self.convert_to_integer(value).map(|sql| sql + "::int"),
        };
        let place = int(start)?;
        let first = match start.as_integer() {
            Some(0..) => place,
            Some(back) if length.is_none() && kind == ValueKind::Text => {
                return Ok(Expr::new(kind, format!("right({whole}, {})", back.unsigned_abs())));
            }
            Some(_) => format!("length({whole}) + 1 + {place}"),
            None => format!("CASE WHEN {place} < 0 THEN length({whole}) + 1 ELSE 0 END + {place}"),
        };
        let rest = match length.map(|length| (int(length), length.as_integer())) {
            None => String::new(),
            Some((length, Some(0..))) => format!(", {}", length?),
            Some((length, _)) => format!(" + least({0}, 0), abs({0})", length?),
        };
        Ok(Expr::new(kind, format!("substr({whole}, {first}{rest})")))
    }

    pub fn coalesce(&self, values: &[Expr]) -> Result<Expr, Untranslatable> {
        let (kind, values) = self.unify(values)?;
        Ok(Expr::new(kind, format!("coalesce({})", values.join(", "))))
    }

    fn nullif(&self, value: &Expr, other: &Expr) -> Result<Expr, Untranslatable> {
        let (left, right) = self.align_operands(&value.without_affinity(), &other.without_affinity())?;
        if left == value.sql
            && value.kind == other.kind
            && value.collation.max(other.collation) != Collation::Explicit
            && !value.is_nocase
        {
            return Ok(Expr::new(value.kind, format!("nullif({left}, {right})")));
        }
        self.build_case(&[format!("({left} = {right}) IS NOT true")], std::slice::from_ref(value))
    }

    /// `min` and `max` of several arguments are NULL if any of them is.
    fn scalar_min_max(&self, name: &str, arguments: &[Expr]) -> Result<Expr, Untranslatable> {
        let (kind, values) = self.unify(arguments)?;
        if arguments.iter().any(|value| value.is_nocase) {
            self.add_caveat(format!("{name} of several arguments ignores the collation NOCASE"));
        } else if kind == ValueKind::Scaled {
            // Between 1 and 1.0, SQLite's choice depends on their order.
            let reals = values.iter().map(|value| Expr::new(ValueKind::Widened, format!("{value}::float8")));
            return self.scalar_min_max(name, &reals.collect::<Vec<_>>());
        }
        let (function, values) = (if name == "min" { "least" } else { "greatest" }, values.join(", "));
        let result = Expr::new(kind, format!("CASE WHEN num_nulls({values}) = 0 THEN {function}({values}) END"));
        Ok(Expr::new(kind, self.key(&result)))
    }

    /// Translates `->` and `->>` before a label, an index, or a path such as `$.a[0]`.
    pub fn json_member(&self, document: &Expr, operator: &str, path: &Expr) -> Result<Expr, Untranslatable> {
        let steps: Vec<String> = match (path.as_integer(), path.as_text()) {
            (Some(index @ 0..), _) => vec![format!("'{index}'")],
            (_, Some(path)) if !path.contains(['"', '#']) && path != "$" => path
                .trim_start_matches('$')
                .split(['.', '[', ']'])
                .filter(|step| !step.is_empty())
                .map(literal)
                .collect(),
            _ => return Err(format!("this path after {operator} has no translation")),
        };
        self.add_caveat(format!(
            "{operator} gives a text as the document spells it, also for a number or a truth value"
        ));
        let function = if operator == "->" { "json_extract_path" } else { "json_extract_path_text" };
        Ok(Expr::new(
            ValueKind::Text,
            format!("{function}({}::json, {})::text", self.text(document)?, steps.join(", ")),
        ))
    }
}
