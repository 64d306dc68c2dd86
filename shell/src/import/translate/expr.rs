//! A translated expression: its SQL, and what SQLite knows about its value.

use super::Untranslatable;
use crate::import::text_format::ValueTextFormat;
use crate::import::types::Type;
use crate::import::value::Value;
use crate::repl::literal;

/// The storage class of a value in SQLite, together with the type that holds it here.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ValueKind {
    #[default]
    Null,
    /// The integers 0 and 1, as `boolean`.
    Boolean,
    Integer,
    Real,
    /// A real, as `numeric` with a scale above 0.
    Decimal,
    /// A `NUMERIC` column: an integer if the value is whole, and otherwise a real.
    Numeric,
    /// A computed `numeric`: an integer if its scale is 0, and otherwise a real.
    Scaled,
    /// An integer or a real, as `double precision`, which does not tell them apart.
    Widened,
    Text,
    /// A text, as a value of another type such as `date`.
    Parsed(Type, ValueTextFormat),
    Blob,
    /// Several values in parentheses.
    Row,
}

impl ValueKind {
    pub fn is_number(self) -> bool {
        !self.is_text() && !matches!(self, ValueKind::Null | ValueKind::Blob | ValueKind::Row)
    }

    pub fn is_text(self) -> bool {
        matches!(self, ValueKind::Text | ValueKind::Parsed(..))
    }

    pub fn is_real(self) -> bool {
        matches!(self, ValueKind::Real | ValueKind::Decimal)
    }

    pub fn ty(self) -> Type {
        match self {
            ValueKind::Boolean => Type::Boolean,
            ValueKind::Integer => Type::Bigint,
            ValueKind::Real | ValueKind::Widened => Type::Double,
            ValueKind::Decimal | ValueKind::Numeric | ValueKind::Scaled => Type::Numeric,
            ValueKind::Null | ValueKind::Text | ValueKind::Row => Type::Text,
            ValueKind::Parsed(ty, _) => ty,
            ValueKind::Blob => Type::Bytea,
        }
    }
}

/// The conversion that a column or a `CAST` imposes on the other side of a comparison.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Affinity {
    #[default]
    None,
    Blob,
    Text,
    /// `INTEGER`, `REAL` and `NUMERIC`, which compare alike.
    Number,
}

impl Affinity {
    /// SQLite's rule for a declared type in lower case.
    pub fn of(declared: &str) -> Affinity {
        match Type::candidates_for_declared(declared) {
            [Type::Text] => Affinity::Text,
            [Type::Bytea] => Affinity::Blob,
            // `ANY` is the type of a STRICT table that converts nothing.
            _ if matches!(declared, "" | "any") => Affinity::Blob,
            _ => Affinity::Number,
        }
    }
}

/// The origin of a collation. In a comparison, the later variant wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Collation {
    #[default]
    None,
    Column,
    Explicit,
}

/// A number whose storage class differs from row to row. An operator extends each part on its own, so that a chain of
/// operators does not double the SQL at each step.
#[derive(Clone, Debug)]
pub struct MixedNumber {
    /// Conditions that all hold if the value is an integer.
    pub is_integer: Vec<String>,
    /// The value in that case, as `numeric`.
    pub integer: String,
    /// The value in either case, as `double precision`.
    pub real: String,
}

#[derive(Clone, Debug, Default)]
pub struct Expr {
    /// Needs no parentheses as an operand.
    pub sql: String,
    pub kind: ValueKind,
    pub affinity: Affinity,
    pub collation: Collation,
    /// The collation is `NOCASE`, and the type `citext`.
    pub is_nocase: bool,
    /// The value of a literal.
    pub constant: Option<Value>,
    pub parts: Option<Box<MixedNumber>>,
    /// The SQL of the integer that a text is known to spell.
    pub digits: Option<String>,
    /// Whether the constant, or every value of the column in the dump, is ASCII.
    pub is_ascii: bool,
    /// Whether the constant, or every value of the column in the dump, is a date in ISO 8601.
    pub is_iso: bool,
    /// A column without a value in the dump, so that its format is only a guess.
    pub is_blank: bool,
    /// A column of timestamps that has one text for each time, so that the texts compare as the times do.
    pub is_canonical: bool,
    /// The name of a result column without an alias.
    pub name: Option<String>,
}

impl Expr {
    pub fn new(kind: ValueKind, sql: impl Into<String>) -> Expr {
        Expr { sql: sql.into(), kind, ..Expr::default() }
    }

    pub fn of_value(value: Value) -> Result<Expr, Untranslatable> {
        let input = |ty: Type| String::from_utf8_lossy(&ty.input_text(value.clone()).unwrap_or_default()).into_owned();
        let (kind, sql) = match &value {
            Value::Null => (ValueKind::Null, "NULL".to_owned()),
            Value::Integer(number) if *number < 0 => (ValueKind::Integer, format!("({number})")),
            Value::Integer(number) => (ValueKind::Integer, number.to_string()),
            Value::Real(_) => (ValueKind::Real, format!("'{}'::float8", input(Type::Double))),
            Value::Text(_) => {
                (ValueKind::Text, value.text().map(literal).ok_or_else(|| format!("it holds {}", value.describe()))?)
            }
            Value::Blob(_) => (ValueKind::Blob, format!("'{}'::bytea", input(Type::Bytea))),
        };
        let is_iso = Type::Timestamptz.fits(&value);
        Ok(Expr { constant: Some(value), is_ascii: sql.is_ascii(), is_iso, ..Expr::new(kind, sql) })
    }

    pub fn of_parts(parts: MixedNumber) -> Expr {
        let MixedNumber { is_integer, integer, real } = &parts;
        let sql =
            format!("CASE WHEN {} THEN {integer} ELSE {} END", is_integer.join(" AND "), real_to_numeric_sql(real));
        Expr { parts: Some(Box::new(parts)), ..Expr::new(ValueKind::Scaled, sql) }
    }

    /// This value as a column of a subquery or a view.
    pub fn renamed(&self, sql: String) -> Expr {
        let Expr { kind, affinity, is_nocase, is_ascii, is_iso, is_blank, is_canonical, .. } = *self;
        let collation = Collation::Column;
        Expr { affinity, collation, is_nocase, is_ascii, is_iso, is_blank, is_canonical, ..Expr::new(kind, sql) }
    }

    pub fn without_affinity(&self) -> Expr {
        Expr { affinity: Affinity::None, ..self.clone() }
    }

    pub fn as_integer(&self) -> Option<i64> {
        if let Some(Value::Integer(number)) = self.constant { Some(number) } else { None }
    }

    pub fn as_text(&self) -> Option<&str> {
        self.constant.as_ref()?.text()
    }

    pub fn cast(&self, ty: &str) -> String {
        // A NULL that has passed through a subquery or a CASE is a text, and no cast leads from there to some types.
        let is_text = self.kind == ValueKind::Null && self.constant.is_none();
        format!("{}{}::{ty}", self.sql, if is_text { "::text" } else { "" })
    }

    pub fn type_name(&self) -> &'static str {
        if self.is_nocase { "citext" } else { self.kind.ty().sql() }
    }
}

/// A real as `numeric` with a scale above 0. A direct cast would keep only 15 digits.
pub fn real_to_numeric_sql(real: &str) -> String {
    format!("({real}::text::numeric + 0.0)")
}
