//! SQLite's conversions between storage classes, which it applies wherever an operator needs another one.

use super::Untranslatable;
use super::expr::{Affinity, Collation, Expr, MixedNumber, ValueKind, real_to_numeric_sql};
use super::scope::Scope;
use crate::import::lex::{SqliteTokenCursor, Token};
use crate::import::text_format::ValueTextFormat;
use crate::import::types::Type;
use crate::import::value::Value;

/// Regular expressions for SQLite's white space and numbers.
pub const WHITESPACE_REGEX: &str = r"[ \t-\r]*";
pub const NUMBER_REGEX: &str = r"[-+]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]+)?";
const INTEGER_REGEX: &str = "[-+]?[0-9]+";
const REAL_PREFIX_REGEX: &str = r"[-+]?(?:[0-9]+\.|\.[0-9]|[0-9]+[eE][-+]?[0-9])";

impl Scope<'_> {
    pub fn convert_to_boolean(&self, value: &Expr) -> Result<String, Untranslatable> {
        Ok(match value.kind {
            ValueKind::Boolean => value.sql.clone(),
            ValueKind::Null => value.cast("boolean"),
            ValueKind::Integer | ValueKind::Numeric => format!("({} <> 0)", value.sql),
            _ => format!("({} <> 0)", self.convert_to_real(value)?),
        })
    }

    /// The value as an operand of arithmetic. A text counts as the number that it begins with, or as 0.
    pub fn convert_to_number(&self, value: &Expr) -> Result<Expr, Untranslatable> {
        Ok(match value.kind {
            ValueKind::Null => Expr::new(ValueKind::Integer, value.cast("bigint")),
            ValueKind::Boolean => Expr::new(ValueKind::Integer, value.cast("int")),
            kind if kind.is_number() => value.clone(),
            _ if let Some(digits) = &value.digits => Expr::new(ValueKind::Integer, digits),
            _ if let Some(number) = value.as_text().and_then(parse_number) => Expr::of_value(number)?,
            _ => {
                let text = self.text(value)?;
                let is_integer = vec![format!("{text} !~ '^{WHITESPACE_REGEX}{REAL_PREFIX_REGEX}'")];
                let (integer, real) = (
                    matching_prefix_sql(&text, INTEGER_REGEX) + "::numeric",
                    matching_prefix_sql(&text, NUMBER_REGEX) + "::float8",
                );
                Expr::of_parts(MixedNumber { is_integer, integer, real })
            }
        })
    }

    /// The value without its fraction.
    pub fn convert_to_integer(&self, value: &Expr) -> Result<String, Untranslatable> {
        if value.kind.is_text() && value.digits.is_none() {
            return Ok(matching_prefix_sql(&self.text(value)?, INTEGER_REGEX) + "::bigint");
        }
        let number = self.convert_to_number(value)?;
        Ok(if number.kind == ValueKind::Integer { number.sql } else { format!("trunc({})::bigint", number.sql) })
    }

    pub fn convert_to_real(&self, value: &Expr) -> Result<String, Untranslatable> {
        let number = self.convert_to_number(value)?;
        Ok(match number.parts {
            Some(parts) => parts.real,
            None if number.kind.ty() == Type::Double => number.sql,
            None => number.cast("float8"),
        })
    }

    /// The parts of a number of the kind `Integer`, `Numeric` or `Scaled`.
    pub fn number_parts(&self, number: &Expr) -> MixedNumber {
        let (sql, real) = (&number.sql, number.cast("float8"));
        let (is_integer, integer) = match number.kind {
            _ if let Some(parts) = &number.parts => return (**parts).clone(),
            ValueKind::Integer => (Vec::new(), number.cast("numeric")),
            ValueKind::Numeric => (vec![format!("min_scale({sql}) = 0")], format!("trunc({sql})")),
            _ => (vec![format!("scale({sql}) = 0")], sql.clone()),
        };
        MixedNumber { is_integer, integer, real }
    }

    /// A number as a value of the kind `Scaled`.
    pub fn convert_to_scaled(&self, value: &Expr) -> Result<String, Untranslatable> {
        let number = self.convert_to_number(value)?;
        Ok(match number.kind {
            ValueKind::Integer => number.cast("numeric"),
            ValueKind::Numeric => format!("trim_scale({})", number.sql),
            ValueKind::Real | ValueKind::Widened => real_to_numeric_sql(&number.sql),
            _ => number.sql,
        })
    }

    /// The value as `text`.
    pub fn text(&self, value: &Expr) -> Result<String, Untranslatable> {
        if value.collation == Collation::Explicit {
            self.add_caveat("a COLLATE inside an operand does not reach the comparison around it");
        }
        Ok(match value.kind {
            ValueKind::Text if !value.is_nocase => value.sql.clone(),
            ValueKind::Integer if let Some(number) = value.as_integer() => format!("'{number}'"),
            ValueKind::Null | ValueKind::Text | ValueKind::Integer => format!("{}::text", value.sql),
            ValueKind::Boolean => value.cast("int::text"),
            ValueKind::Real | ValueKind::Decimal => real_text(&value.sql),
            ValueKind::Numeric | ValueKind::Scaled => {
                let MixedNumber { is_integer, integer, real } = self.number_parts(value);
                format!("CASE WHEN {} THEN {integer}::text ELSE {} END", is_integer.join(" AND "), real_text(&real))
            }
            ValueKind::Widened => {
                self.add_caveat("a value that is an integer in some rows and a real in others is written without .0");
                value.cast("numeric::text")
            }
            ValueKind::Parsed(Type::Boolean, ValueTextFormat::Letter) => format!("left({}::text, 1)", value.sql),
            ValueKind::Parsed(Type::Boolean | Type::Json | Type::Uuid, _) => value.cast("text"),
            ValueKind::Parsed(Type::Bytea, _) => format!("convert_from({}, 'UTF8')", value.sql),
            ValueKind::Parsed(_, spelling) => self.time_text(value, spelling)?,
            ValueKind::Blob => return Err("it uses a blob as a text or a number".to_owned()),
            ValueKind::Row => return Err("it uses a row as one value".to_owned()),
        })
    }

    /// Converts the alternatives of one result to a common kind.
    pub fn unify(&self, values: &[Expr]) -> Result<(ValueKind, Vec<String>), Untranslatable> {
        let kind = common_kind(values);
        if kind == ValueKind::Text && values.iter().any(|value| value.kind.is_number()) {
            self.add_caveat("a result that is a number in some rows and a text in others is always a text");
        }
        let convert = |value: &Expr| match kind {
            _ if value.kind == kind && !value.is_nocase && value.collation != Collation::Explicit => {
                Ok(value.sql.clone())
            }
            ValueKind::Null => Ok(value.sql.clone()),
            _ if value.kind == ValueKind::Null => Ok(value.cast(kind.ty().sql())),
            ValueKind::Boolean | ValueKind::Parsed(..) if let Some(sql) = constant_as(value, kind) => Ok(sql),
            ValueKind::Integer => self.convert_to_integer(value),
            ValueKind::Real | ValueKind::Widened => self.convert_to_real(value),
            ValueKind::Numeric | ValueKind::Scaled => self.convert_to_scaled(value),
            ValueKind::Text => self.text(value),
            _ => Ok(value.sql.clone()),
        };
        Ok((kind, values.iter().map(convert).collect::<Result<_, _>>()?))
    }

    /// Translates the inside of `CAST (...)`.
    pub fn cast(&self, inner: &[Token]) -> Result<Expr, Untranslatable> {
        let mut cursor = SqliteTokenCursor(inner);
        let value = self.expression(&mut cursor)?;
        super::parse::expect(&mut cursor, "AS")?;
        let declared = cursor.0.iter().filter_map(Token::name).collect::<Vec<_>>().join(" ").to_ascii_lowercase();
        let result = match Type::candidates_for_declared(&declared) {
            [Type::Bigint] if value.kind.is_text() => Expr::new(ValueKind::Integer, self.convert_to_integer(&value)?),
            [Type::Bigint] => Expr::new(ValueKind::Integer, self.convert_to_integer(&value)? + "::bigint"),
            [Type::Double] => Expr::new(ValueKind::Real, self.convert_to_real(&value)?),
            [Type::Text] if value.kind == ValueKind::Text => value.clone(),
            [Type::Text] => Expr::new(ValueKind::Text, self.text(&value)? + "::text"),
            [Type::Bytea] if value.kind == ValueKind::Blob => value.clone(),
            [Type::Bytea] => Expr::new(ValueKind::Blob, format!(r"replace({}, '\', '\\')::bytea", self.text(&value)?)),
            _ if value.kind.is_text() => {
                Expr::new(ValueKind::Numeric, format!("trim_scale({})", self.convert_to_scaled(&value)?))
            }
            _ if value.kind == ValueKind::Numeric => value.clone(),
            _ if value.kind == ValueKind::Widened => self.convert_to_number(&value)?,
            _ => Expr::new(ValueKind::Scaled, self.convert_to_scaled(&value)?),
        };
        if value.is_nocase && !result.is_nocase {
            self.add_caveat("a CAST loses the collation NOCASE");
        }
        Ok(Expr { affinity: Affinity::of(&declared), collation: value.collation, name: value.name, ..result })
    }
}

fn common_kind(values: &[Expr]) -> ValueKind {
    let values: Vec<&Expr> = values.iter().filter(|value| value.kind != ValueKind::Null).collect();
    let all = |test: fn(ValueKind) -> bool| values.iter().all(|value| test(value.kind));
    let Some(first) = values.iter().find(|value| value.constant.is_none()).or(values.first()) else {
        return ValueKind::Null;
    };
    if values.iter().all(|value| value.kind == first.kind || constant_as(value, first.kind).is_some()) {
        first.kind
    } else if !all(ValueKind::is_number) {
        ValueKind::Text
    } else if all(|kind| matches!(kind, ValueKind::Boolean | ValueKind::Integer)) {
        ValueKind::Integer
    } else if all(|kind| matches!(kind, ValueKind::Numeric | ValueKind::Integer)) {
        ValueKind::Numeric
    } else if all(ValueKind::is_real) {
        ValueKind::Real
    } else if values.iter().any(|value| value.kind.ty() == Type::Double && value.constant.is_none()) {
        ValueKind::Widened
    } else {
        ValueKind::Scaled
    }
}

/// Converts a constant to the kind `Boolean` or `Parsed`, if converting it back would give the same constant.
pub fn constant_as(value: &Expr, kind: ValueKind) -> Option<String> {
    let constant = value.constant.as_ref()?;
    match (kind, constant) {
        (ValueKind::Boolean, Value::Integer(number @ (0 | 1))) => Some((*number == 1).to_string()),
        (ValueKind::Parsed(ty, spelling), Value::Text(_))
            if !matches!(ty, Type::Json | Type::Bytea) && ty.fits(constant) =>
        {
            let is_alike = ty == Type::Uuid || ValueTextFormat::detect(constant.text()?) == spelling;
            // A time without a zone would be read in that of the session.
            (is_alike && ty != Type::Timestamptz).then(|| value.cast(ty.sql()))
        }
        _ => None,
    }
}

/// The number that a whole text spells.
pub fn parse_number(text: &str) -> Option<Value> {
    let text = text.trim_matches(|c| matches!(c, ' ' | '\t'..='\r'));
    let is_plain = text.bytes().all(|byte| byte.is_ascii_digit() || b"+-.eE".contains(&byte));
    text.parse().map(Value::Integer).ok().or_else(|| text.parse().map(Value::Real).ok()).filter(|_| is_plain)
}

/// The beginning of a text that matches `pattern`; otherwise '0', or NULL for NULL.
fn matching_prefix_sql(text: &str, pattern: &str) -> String {
    format!("coalesce(substring({text}, '^{WHITESPACE_REGEX}({pattern})'), left({text}, 0) || '0')")
}

/// SQLite writes a real with 15 digits, which the cast to `numeric` keeps, and always with a point.
fn real_text(real: &str) -> String {
    format!(r"regexp_replace({real}::float8::numeric::float8::text, '^(-?[0-9]+)(e|$)', '\1.0\2')")
}
