//! SQLite's conversions between storage classes, which it applies wherever an operator needs another one.

use super::Refusal;
use super::expr::{Affinity, Collation, Expr, Kind, Parts, decimal};
use super::scope::Scope;
use crate::import::lex::{Cursor, Token};
use crate::import::spelling::Spelling;
use crate::import::types::Type;
use crate::import::value::Value;

/// Regular expressions for SQLite's white space and numbers.
pub const SPACE: &str = r"[ \t-\r]*";
pub const NUMBER: &str = r"[-+]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]+)?";
const INTEGER: &str = "[-+]?[0-9]+";
const START_OF_REAL: &str = r"[-+]?(?:[0-9]+\.|\.[0-9]|[0-9]+[eE][-+]?[0-9])";

impl Scope<'_> {
    pub fn truth(&self, value: &Expr) -> Result<String, Refusal> {
        Ok(match value.kind {
            Kind::Boolean => value.sql.clone(),
            Kind::Null => value.cast("boolean"),
            Kind::Integer | Kind::Numeric => format!("({} <> 0)", value.sql),
            _ => format!("({} <> 0)", self.real(value)?),
        })
    }

    /// The value as an operand of arithmetic. A text counts as the number that it begins with, or as 0.
    pub fn number(&self, value: &Expr) -> Result<Expr, Refusal> {
        Ok(match value.kind {
            Kind::Null => Expr::new(Kind::Integer, value.cast("bigint")),
            Kind::Boolean => Expr::new(Kind::Integer, value.cast("int")),
            kind if kind.is_number() => value.clone(),
            _ if let Some(digits) = &value.digits => Expr::new(Kind::Integer, digits),
            _ if let Some(number) = value.as_text().and_then(spelled_number) => Expr::of_value(number)?,
            _ => {
                let text = self.text(value)?;
                let is_integer = vec![format!("{text} !~ '^{SPACE}{START_OF_REAL}'")];
                let (integer, real) = (prefix(&text, INTEGER) + "::numeric", prefix(&text, NUMBER) + "::float8");
                Expr::of_parts(Parts { is_integer, integer, real })
            }
        })
    }

    /// The value without its fraction.
    pub fn integer(&self, value: &Expr) -> Result<String, Refusal> {
        if value.kind.is_text() && value.digits.is_none() {
            return Ok(prefix(&self.text(value)?, INTEGER) + "::bigint");
        }
        let number = self.number(value)?;
        Ok(if number.kind == Kind::Integer { number.sql } else { format!("trunc({})::bigint", number.sql) })
    }

    pub fn real(&self, value: &Expr) -> Result<String, Refusal> {
        let number = self.number(value)?;
        Ok(match number.parts {
            Some(parts) => parts.real,
            None if number.kind.ty() == Type::Double => number.sql,
            None => number.cast("float8"),
        })
    }

    /// The parts of a number of the kind `Integer`, `Numeric` or `Scaled`.
    pub fn parts(&self, number: &Expr) -> Parts {
        let (sql, real) = (&number.sql, number.cast("float8"));
        let (is_integer, integer) = match number.kind {
            _ if let Some(parts) = &number.parts => return (**parts).clone(),
            Kind::Integer => (Vec::new(), number.cast("numeric")),
            Kind::Numeric => (vec![format!("min_scale({sql}) = 0")], format!("trunc({sql})")),
            _ => (vec![format!("scale({sql}) = 0")], sql.clone()),
        };
        Parts { is_integer, integer, real }
    }

    /// A number as a value of the kind `Scaled`.
    pub fn scaled(&self, value: &Expr) -> Result<String, Refusal> {
        let number = self.number(value)?;
        Ok(match number.kind {
            Kind::Integer => number.cast("numeric"),
            Kind::Numeric => format!("trim_scale({})", number.sql),
            Kind::Real | Kind::Widened => decimal(&number.sql),
            _ => number.sql,
        })
    }

    /// The value as `text`.
    pub fn text(&self, value: &Expr) -> Result<String, Refusal> {
        if value.collation == Collation::Explicit {
            self.doubt("a COLLATE inside an operand does not reach the comparison around it");
        }
        Ok(match value.kind {
            Kind::Text if !value.is_nocase => value.sql.clone(),
            Kind::Integer if let Some(number) = value.as_integer() => format!("'{number}'"),
            Kind::Null | Kind::Text | Kind::Integer => format!("{}::text", value.sql),
            Kind::Boolean => value.cast("int::text"),
            Kind::Real | Kind::Decimal => real_text(&value.sql),
            Kind::Numeric | Kind::Scaled => {
                let Parts { is_integer, integer, real } = self.parts(value);
                format!("CASE WHEN {} THEN {integer}::text ELSE {} END", is_integer.join(" AND "), real_text(&real))
            }
            Kind::Widened => {
                self.doubt("a value that is an integer in some rows and a real in others is written without .0");
                value.cast("numeric::text")
            }
            Kind::Parsed(Type::Boolean, Spelling::Letter) => format!("left({}::text, 1)", value.sql),
            Kind::Parsed(Type::Boolean | Type::Json | Type::Uuid, _) => value.cast("text"),
            Kind::Parsed(Type::Bytea, _) => format!("convert_from({}, 'UTF8')", value.sql),
            Kind::Parsed(_, spelling) => self.time_text(value, spelling)?,
            Kind::Blob => return Err("it uses a blob as a text or a number".to_owned()),
            Kind::Row => return Err("it uses a row as one value".to_owned()),
        })
    }

    /// Converts the alternatives of one result to a common kind.
    pub fn unify(&self, values: &[Expr]) -> Result<(Kind, Vec<String>), Refusal> {
        let kind = common_kind(values);
        if kind == Kind::Text && values.iter().any(|value| value.kind.is_number()) {
            self.doubt("a result that is a number in some rows and a text in others is always a text");
        }
        let convert = |value: &Expr| match kind {
            _ if value.kind == kind && !value.is_nocase && value.collation != Collation::Explicit => {
                Ok(value.sql.clone())
            }
            Kind::Null => Ok(value.sql.clone()),
            _ if value.kind == Kind::Null => Ok(value.cast(kind.ty().sql())),
            Kind::Boolean | Kind::Parsed(..) if let Some(sql) = constant_as(value, kind) => Ok(sql),
            Kind::Integer => self.integer(value),
            Kind::Real | Kind::Widened => self.real(value),
            Kind::Numeric | Kind::Scaled => self.scaled(value),
            Kind::Text => self.text(value),
            _ => Ok(value.sql.clone()),
        };
        Ok((kind, values.iter().map(convert).collect::<Result<_, _>>()?))
    }

    /// Translates the inside of `CAST (...)`.
    pub fn cast(&self, inner: &[Token]) -> Result<Expr, Refusal> {
        let mut cursor = Cursor(inner);
        let value = self.expression(&mut cursor)?;
        super::parse::expect(&mut cursor, "AS")?;
        let declared = cursor.0.iter().filter_map(Token::name).collect::<Vec<_>>().join(" ").to_ascii_lowercase();
        let result = match Type::proposed(&declared) {
            [Type::Bigint] if value.kind.is_text() => Expr::new(Kind::Integer, self.integer(&value)?),
            [Type::Bigint] => Expr::new(Kind::Integer, self.integer(&value)? + "::bigint"),
            [Type::Double] => Expr::new(Kind::Real, self.real(&value)?),
            [Type::Text] if value.kind == Kind::Text => value.clone(),
            [Type::Text] => Expr::new(Kind::Text, self.text(&value)? + "::text"),
            [Type::Bytea] if value.kind == Kind::Blob => value.clone(),
            [Type::Bytea] => Expr::new(Kind::Blob, format!(r"replace({}, '\', '\\')::bytea", self.text(&value)?)),
            _ if value.kind.is_text() => Expr::new(Kind::Numeric, format!("trim_scale({})", self.scaled(&value)?)),
            _ if value.kind == Kind::Numeric => value.clone(),
            _ if value.kind == Kind::Widened => self.number(&value)?,
            _ => Expr::new(Kind::Scaled, self.scaled(&value)?),
        };
        if value.is_nocase && !result.is_nocase {
            self.doubt("a CAST loses the collation NOCASE");
        }
        Ok(Expr { affinity: Affinity::of(&declared), collation: value.collation, name: value.name, ..result })
    }
}

fn common_kind(values: &[Expr]) -> Kind {
    let values: Vec<&Expr> = values.iter().filter(|value| value.kind != Kind::Null).collect();
    let all = |test: fn(Kind) -> bool| values.iter().all(|value| test(value.kind));
    let Some(first) = values.iter().find(|value| value.constant.is_none()).or(values.first()) else {
        return Kind::Null;
    };
    if values.iter().all(|value| value.kind == first.kind || constant_as(value, first.kind).is_some()) {
        first.kind
    } else if !all(Kind::is_number) {
        Kind::Text
    } else if all(|kind| matches!(kind, Kind::Boolean | Kind::Integer)) {
        Kind::Integer
    } else if all(|kind| matches!(kind, Kind::Numeric | Kind::Integer)) {
        Kind::Numeric
    } else if all(Kind::is_real) {
        Kind::Real
    } else if values.iter().any(|value| value.kind.ty() == Type::Double && value.constant.is_none()) {
        Kind::Widened
    } else {
        Kind::Scaled
    }
}

/// Converts a constant to the kind `Boolean` or `Parsed`, if converting it back would give the same constant.
pub fn constant_as(value: &Expr, kind: Kind) -> Option<String> {
    let constant = value.constant.as_ref()?;
    match (kind, constant) {
        (Kind::Boolean, Value::Integer(number @ (0 | 1))) => Some((*number == 1).to_string()),
        (Kind::Parsed(ty, spelling), Value::Text(_))
            if !matches!(ty, Type::Json | Type::Bytea) && ty.fits(constant) =>
        {
            let is_alike = ty == Type::Uuid || Spelling::of(constant.text()?) == spelling;
            // A time without a zone would be read in that of the session.
            (is_alike && ty != Type::Timestamptz).then(|| value.cast(ty.sql()))
        }
        _ => None,
    }
}

/// The number that a whole text spells.
pub fn spelled_number(text: &str) -> Option<Value> {
    let text = text.trim_matches(|c| matches!(c, ' ' | '\t'..='\r'));
    let is_plain = text.bytes().all(|byte| byte.is_ascii_digit() || b"+-.eE".contains(&byte));
    text.parse().map(Value::Integer).ok().or_else(|| text.parse().map(Value::Real).ok()).filter(|_| is_plain)
}

/// The beginning of a text that matches `pattern`; otherwise '0', or NULL for NULL.
fn prefix(text: &str, pattern: &str) -> String {
    format!("coalesce(substring({text}, '^{SPACE}({pattern})'), left({text}, 0) || '0')")
}

/// SQLite writes a real with 15 digits, which the cast to `numeric` keeps, and always with a point.
fn real_text(real: &str) -> String {
    format!(r"regexp_replace({real}::float8::numeric::float8::text, '^(-?[0-9]+)(e|$)', '\1.0\2')")
}
