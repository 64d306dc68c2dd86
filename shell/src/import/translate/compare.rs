//! Comparisons. SQLite first applies the affinity of one operand to the other. Values that then differ in their class
//! are ordered by it: numbers before texts before blobs.

use super::Untranslatable;
use super::convert::{NUMBER_REGEX, WHITESPACE_REGEX, constant_as, parse_number};
use super::expr::{Affinity, Collation, Expr, ValueKind};
use super::query::Query;
use super::scope::{ExprPosition, Scope};
use crate::import::text_format::ValueTextFormat;
use crate::import::types::Type;
use crate::import::value::Value;
use crate::repl::literal;

pub const UPPERCASE_LETTERS_SQL: &str = "'ABCDEFGHIJKLMNOPQRSTUVWXYZ'";
pub const LOWERCASE_LETTERS_SQL: &str = "'abcdefghijklmnopqrstuvwxyz'";

const DATE_COMPARISON_CAVEAT: &str =
    "dates are compared as times, but SQLite compares their texts, which have several formats";

impl Scope<'_> {
    pub fn compare(&self, left: &Expr, operator: &str, right: &Expr) -> Result<String, Untranslatable> {
        // A date without a time sorts before all texts that begin with it, whatever their precision.
        let is_regular = matches!(
            left.kind,
            ValueKind::Parsed(Type::Timestamp, ValueTextFormat::Fixed { .. } | ValueTextFormat::Varying { .. })
        );
        let is_day = right.kind == ValueKind::Text && right.constant.as_ref().is_some_and(|it| Type::Date.fits(it));
        if is_regular && is_day && matches!(operator, "<" | ">=") {
            return Ok(format!("({} {operator} {})", left.sql, right.cast("timestamp")));
        }
        let (left, right) = self.align_operands(left, right)?;
        Ok(format!("({left} {operator} {right})"))
    }

    pub fn translate_is(&self, left: &Expr, is_negated: bool, right: &Expr) -> Result<String, Untranslatable> {
        let not = if is_negated { " NOT" } else { "" };
        match (right.kind, &right.constant) {
            (ValueKind::Null, Some(_)) => Ok(format!("({} IS{not} NULL)", left.sql)),
            (ValueKind::Boolean, Some(_)) => Ok(format!("({} IS{not} {})", self.convert_to_boolean(left)?, right.sql)),
            _ => self.compare(left, if is_negated { "IS DISTINCT FROM" } else { "IS NOT DISTINCT FROM" }, right),
        }
    }

    pub fn between(&self, value: &Expr, low: &Expr, high: &Expr) -> Result<String, Untranslatable> {
        let ((first, low), (second, high)) = (self.align_operands(value, low)?, self.align_operands(value, high)?);
        Ok(if first == second {
            format!("({first} BETWEEN {low} AND {high})")
        } else {
            format!("({first} >= {low} AND {second} <= {high})")
        })
    }

    pub fn in_list(&self, value: &Expr, items: &[Expr]) -> Result<String, Untranslatable> {
        // The items, by the form of the value that they are compared with.
        let mut groups: Vec<(String, Vec<String>)> = Vec::new();
        for item in items {
            if item.collation == Collation::Explicit {
                self.add_caveat("a COLLATE in the list of IN is ignored");
            }
            let item = Expr { collation: Collation::None, ..item.without_affinity() };
            let (left, right) = self.align_operands(value, &item)?;
            self.charge_sql_bytes(&left)?;
            match groups.iter_mut().find(|(form, _)| *form == left) {
                Some((_, rights)) => rights.push(right),
                None => groups.push((left, vec![right])),
            }
        }
        let tests: Vec<String> =
            groups.iter().map(|(left, rights)| format!("{left} IN ({})", rights.join(", "))).collect();
        Ok(if tests.is_empty() { "false".to_owned() } else { format!("({})", tests.join(" OR ")) })
    }

    pub fn in_query(&self, value: &Expr, query: &Query) -> Result<String, Untranslatable> {
        let item = match &query.fields[..] {
            [field] => self.operand(field).renamed("item".to_owned()),
            _ => Expr::new(ValueKind::Row, "item"),
        };
        Ok(match self.align_operands(value, &item)? {
            (left, right) if right == item.sql => format!("({left} IN ({}))", query.sql),
            (left, right) => format!("({left} IN (SELECT {right} FROM ({}) AS items (item)))", query.sql),
        })
    }

    /// The SQL of two values that compare here as the operands do in SQLite.
    pub fn align_operands(&self, left: &Expr, right: &Expr) -> Result<(String, String), Untranslatable> {
        if left.kind == ValueKind::Row || right.kind == ValueKind::Row {
            self.add_caveat("rows are compared without SQLite's conversions");
            return Ok((left.sql.clone(), right.sql.clone()));
        }
        let is_stamp = |value: &Expr| matches!(value.kind, ValueKind::Parsed(Type::Timestamp | Type::Timestamptz, _));
        let are_alike = left.is_blank || right.is_blank || (left.is_canonical && right.is_canonical);
        if is_stamp(left) && is_stamp(right) && are_alike {
            return Ok((self.utc_timestamp(left)?, self.utc_timestamp(right)?));
        }
        let deciding = if right.collation > left.collation { right } else { left };
        let is_nocase = deciding.is_nocase && deciding.collation != Collation::None;
        let (left, right) = (self.with_affinity(left, right)?, self.with_affinity(right, left)?);
        let form = |value: &Expr, other: &Expr| self.comparable_form(value, other, is_nocase);
        Ok((form(&left, &right)?, form(&right, &left)?))
    }

    /// Applies the affinity of `other` to `value`.
    fn with_affinity(&self, value: &Expr, other: &Expr) -> Result<Expr, Untranslatable> {
        let value = Expr { collation: Collation::None, ..value.clone() };
        match (other.affinity, value.affinity, value.kind) {
            // A column without values is taken to spell its truth values as the schema does.
            (_, _, ValueKind::Boolean)
                if value.is_blank
                    && let Some(spelling @ (ValueTextFormat::Letter | ValueTextFormat::Word)) =
                        other.as_text().map(ValueTextFormat::detect) =>
            {
                Ok(Expr { kind: ValueKind::Parsed(Type::Boolean, spelling), ..value })
            }
            (Affinity::Text, Affinity::None, kind) if kind.is_number() => {
                Ok(Expr::new(ValueKind::Text, self.text(&value)?))
            }
            (Affinity::Number, Affinity::None | Affinity::Text | Affinity::Blob, ValueKind::Text) => {
                self.with_number_affinity(value, other.kind)
            }
            (_, Affinity::Blob, ValueKind::Text) if other.kind.is_number() => {
                self.add_caveat("a column without a type is imported as text, and compared with a number");
                self.with_number_affinity(value, other.kind)
            }
            // In such a column, SQLite stores the texts that spell a number as numbers.
            (_, Affinity::Number, ValueKind::Text)
                if other.kind.is_number() || other.as_text().and_then(parse_number).is_some() =>
            {
                self.with_number_affinity(value, ValueKind::Integer)
            }
            _ => Ok(value),
        }
    }

    /// A text that spells a number becomes that number.
    fn with_number_affinity(&self, value: Expr, other: ValueKind) -> Result<Expr, Untranslatable> {
        if let Some(text) = value.as_text() {
            return parse_number(text).map_or(Ok(value), Expr::of_value);
        } else if let Some(digits) = &value.digits {
            return Ok(Expr::new(ValueKind::Integer, digits));
        }
        let text = self.text(&value)?;
        let is_number = format!("{text} ~ '^{WHITESPACE_REGEX}{NUMBER_REGEX}{WHITESPACE_REGEX}$'");
        Ok(match other {
            // NaN stands for the other texts: it is greater than all numbers.
            kind if kind.is_number() => {
                let number = format!("btrim({text}, E' \\t\\n\\x0b\\f\\r')::numeric");
                Expr::new(
                    ValueKind::Scaled,
                    format!("CASE WHEN {is_number} THEN {number} WHEN {text} IS NOT NULL THEN 'NaN' END"),
                )
            }
            // The empty text stands for the numbers: it is less than all dates.
            ValueKind::Parsed(..) => {
                Expr::new(ValueKind::Text, format!("CASE WHEN {is_number} THEN '' ELSE {text} END"))
            }
            ValueKind::Text => {
                self.add_caveat("a text that spells a number is compared as a text");
                value
            }
            _ => value,
        })
    }

    /// The form of `value` in which it is compared with `other`.
    fn comparable_form(&self, value: &Expr, other: &Expr, is_nocase: bool) -> Result<String, Untranslatable> {
        let is_native = |a: &Expr, b: &Expr| constant_as(a, b.kind).is_some() && !is_nocase;
        let is_keyword = |a: &Expr, b: &Expr| a.is_nocase && b.as_text().is_some_and(str::is_ascii);
        Ok(match (value.kind, other.kind) {
            // Queries and ON CONFLICT find a partial index by this comparison.
            (ValueKind::Text, ValueKind::Text)
                if is_nocase
                    && self.context.place == ExprPosition::Stored
                    && (is_keyword(value, other) || is_keyword(other, value)) =>
            {
                value.sql.clone()
            }
            (own, theirs) if storage_class_rank(own) != storage_class_rank(theirs) || own == ValueKind::Null => {
                format!("CASE WHEN {} IS NOT NULL THEN {} END", value.sql, storage_class_rank(own))
            }
            (own, theirs) if has_irregular_date_text(own, other) || has_irregular_date_text(theirs, value) => {
                self.add_caveat(DATE_COMPARISON_CAVEAT);
                self.utc_timestamp(value)?
            }
            _ if is_native(value, other) => constant_as(value, other.kind).unwrap_or_default(),
            _ if is_native(other, value) => value.sql.clone(),
            (ValueKind::Parsed(ty, _), theirs) if value.kind == theirs && ty != Type::Json && !is_nocase => {
                value.sql.clone()
            }
            (ValueKind::Text | ValueKind::Parsed(..), _) if is_nocase => self.ascii_lowercase_sql(value)?,
            (ValueKind::Text | ValueKind::Parsed(..), _) => self.text(value)?,
            (ValueKind::Boolean, theirs) if theirs != ValueKind::Boolean => value.cast("int"),
            // Without a type, the constant leaves the other operand as it is, so that an index serves.
            (ValueKind::Real, _)
                if let Some(Value::Real(number)) = value.constant
                    && number.is_finite() =>
            {
                format!("({number:?})")
            }
            _ => value.sql.clone(),
        })
    }

    /// The value as a key by which rows are sorted or grouped.
    pub fn key(&self, value: &Expr) -> String {
        if value.is_nocase && !value.is_ascii {
            self.add_caveat("NOCASE also ignores the case of letters beyond ASCII");
        } else if matches!(value.kind, ValueKind::Parsed(_, ValueTextFormat::Irregular)) {
            self.add_caveat(DATE_COMPARISON_CAVEAT);
        }
        value.sql.clone()
    }

    pub fn collate(&self, value: &Expr, name: &str) -> Result<Expr, Untranslatable> {
        let is_nocase = name.eq_ignore_ascii_case("nocase");
        if !is_nocase && !name.eq_ignore_ascii_case("binary") {
            return Err(format!("there is no collation {name}"));
        }
        let value = Expr { collation: Collation::Explicit, ..value.clone() };
        if value.kind != ValueKind::Text {
            if is_nocase {
                self.add_caveat("COLLATE NOCASE is ignored on a value that is no text here");
            }
            return Ok(value);
        }
        Ok(Expr { sql: value.cast(if is_nocase { "citext" } else { "text" }), is_nocase, ..value })
    }

    /// SQLite's `LIKE` ignores the case of ASCII letters and all collations, and has no escape character unless one is
    /// named.
    pub fn like(&self, value: &Expr, pattern: &Expr, escape: Option<&Expr>) -> Result<String, Untranslatable> {
        let escape = match escape {
            None => "''".to_owned(),
            Some(escape)
                if escape.as_text().is_some_and(|it| !it.contains(|c: char| c.is_alphabetic() || "%_".contains(c))) =>
            {
                escape.sql.clone()
            }
            Some(escape) => {
                self.add_caveat("the ESCAPE of a LIKE may be a letter or a wildcard");
                self.ascii_lowercase_sql(escape)?
            }
        };
        Ok(format!(
            "({} LIKE {} ESCAPE {escape})",
            self.ascii_lowercase_sql(value)?,
            self.ascii_lowercase_sql(pattern)?
        ))
    }

    /// The text with its ASCII letters in lower case.
    pub fn ascii_lowercase_sql(&self, value: &Expr) -> Result<String, Untranslatable> {
        if let Some(text) = value.as_text() {
            return Ok(literal(&text.to_ascii_lowercase()));
        }
        let text = self.text(&Expr { collation: Collation::None, ..value.clone() })?;
        Ok(format!("translate({text}, {UPPERCASE_LETTERS_SQL}, {LOWERCASE_LETTERS_SQL})"))
    }
}

/// The place of a storage class in SQLite's order.
fn storage_class_rank(kind: ValueKind) -> u8 {
    match kind {
        ValueKind::Null | ValueKind::Row => 0,
        ValueKind::Text | ValueKind::Parsed(..) => 2,
        ValueKind::Blob => 3,
        _ => 1,
    }
}

/// Whether the original texts of these dates cannot be reconstructed, so that they can be compared with `other` only as
/// times.
fn has_irregular_date_text(kind: ValueKind, other: &Expr) -> bool {
    let is_time = matches!(other.kind, ValueKind::Parsed(_, spelling) if spelling.is_time())
        || other.as_text().is_some_and(|text| ValueTextFormat::detect(text).is_time());
    is_time && matches!(kind, ValueKind::Parsed(_, ValueTextFormat::Varying { .. } | ValueTextFormat::Irregular))
}
