//! Columns as operands, and the values that defaults and generated columns store in them.

use super::Untranslatable;
use super::expr::{Affinity, Collation, Expr, ValueKind};
use super::scope::{ExprPosition, Field, Relation, Scope, TranslationContext};
use crate::import::lex::Token;
use crate::import::schema::{Column, Table};
use crate::import::text_format::ValueTextFormat;
use crate::import::types::Type;
use crate::import::value::Value;
use crate::render::quoted;
use crate::repl::literal;

impl From<&Table> for Relation {
    fn from(table: &Table) -> Relation {
        let mut relation =
            Relation { name: table.name.clone(), fields: table.columns.iter().map(field_of_column).collect() };
        for (at, column) in table.columns.iter().enumerate() {
            let Some(tokens) = &column.generated else { continue };
            let context = TranslationContext::new(&[], ExprPosition::Stored);
            if let Ok(value) = Scope::of_table(&context, &relation).generated_value(column, tokens) {
                relation.fields[at].value = value.renamed(quoted(&column.name));
            }
        }
        relation
    }
}

fn field_of_column(column: &Column) -> Field {
    let (survey, kind) = (&column.survey, kind_of(column));
    let has_numbers = survey.has_integers || survey.has_reals;
    let is_converted = match kind {
        ValueKind::Parsed(Type::Boolean, spelling) => has_numbers || spelling == ValueTextFormat::Other,
        ValueKind::Parsed(Type::Bytea, _) => true,
        ValueKind::Text | ValueKind::Parsed(..) => has_numbers,
        ValueKind::Blob => has_numbers || survey.spelling.is_some(),
        ValueKind::Numeric => Affinity::of(&column.declared) != Affinity::Number || is_declared_real(column),
        _ => false,
    };
    let name = quoted(&column.name);
    let doubt = if is_converted {
        Some(format!("{name} is {} here, and holds values of other types in SQLite", column.ty.sql()))
    } else if survey.has_infinity || (kind == ValueKind::Numeric && survey.has_huge_reals) {
        Some(format!("{name} holds a number that is too large for SQLite's rules of arithmetic"))
    } else {
        None
    };
    let value = Expr {
        affinity: Affinity::of(&column.declared),
        collation: Collation::Column,
        is_nocase: column.type_name() == "citext",
        is_ascii: !survey.has_non_ascii,
        is_iso: !survey.has_non_dates,
        is_blank: !survey.has_values,
        is_canonical: column.ty == Type::Timestamp && !survey.has_other_times,
        ..Expr::new(kind, name)
    };
    Field { name: column.name.clone(), value, doubt, ..Field::default() }
}

fn is_declared_real(column: &Column) -> bool {
    Type::candidates_for_declared(&column.declared) == [Type::Double]
}

fn kind_of(column: &Column) -> ValueKind {
    let survey = &column.survey;
    match column.ty {
        Type::Bigint => ValueKind::Integer,
        // A dump may write the whole numbers of a REAL column without a point.
        Type::Double if survey.has_integers && !is_declared_real(column) => ValueKind::Widened,
        Type::Double => ValueKind::Real,
        Type::Numeric => ValueKind::Numeric,
        Type::Text => ValueKind::Text,
        Type::Bytea if survey.spelling.is_some() && !survey.has_blobs => {
            ValueKind::Parsed(Type::Bytea, ValueTextFormat::Other)
        }
        Type::Bytea => ValueKind::Blob,
        Type::Boolean if survey.spelling.is_none() => ValueKind::Boolean,
        Type::Json | Type::Uuid => ValueKind::Parsed(column.ty, ValueTextFormat::Other),
        ty => ValueKind::Parsed(ty, survey.spelling.unwrap_or(ValueTextFormat::sqlite_default_for(ty))),
    }
}

impl Scope<'_> {
    pub fn default_of(&self, column: &Column, tokens: &[Token]) -> Result<String, Untranslatable> {
        let is_clock = |word: &Token| word.is_any(&["current_date", "current_time", "current_timestamp"]);
        // SQLite reads a name in this place as a text.
        let word = match tokens {
            [word @ (Token::Word(text) | Token::Quoted(text))] if !is_clock(word) => {
                Some(Value::Text(text.clone().into_bytes()))
            }
            _ => None,
        };
        match Value::of(tokens).or(word) {
            Some(value @ Value::Real(_)) if column.ty == Type::Text => self.text(&Expr::of_value(value)?),
            Some(value) => Ok(column
                .ty
                .input_text(value)
                .map_or("NULL".to_owned(), |text| literal(&String::from_utf8_lossy(&text)))),
            None => Ok(self.convert_for_column(&self.whole_expression(tokens)?, column)?.sql),
        }
    }

    /// The value of a generated column. Without a declared type, it has that of its expression.
    pub fn generated_value(&self, column: &Column, tokens: &[Token]) -> Result<Expr, Untranslatable> {
        let value = self.whole_expression(tokens)?;
        let value = match column.survey.best_type() {
            None if value.kind != ValueKind::Text => value,
            _ => self.convert_for_column(&value, column)?,
        };
        let is_nocase = value.kind == ValueKind::Text && column.type_name() == "citext";
        Ok(Expr { affinity: Affinity::of(&column.declared), is_nocase, ..Expr::new(value.kind, value.sql) })
    }

    /// Converts a value to the type of a column, as the column's affinity does.
    fn convert_for_column(&self, value: &Expr, column: &Column) -> Result<Expr, Untranslatable> {
        let is_number = value.kind.is_number() || value.digits.is_some();
        let is_integer = matches!(value.kind, ValueKind::Boolean | ValueKind::Integer) || value.digits.is_some();
        let (kind, sql, is_exact) = match (column.ty, value.kind) {
            (ty, ValueKind::Null) => (kind_of(column), value.cast(ty.sql()), true),
            (Type::Text, kind) => {
                (ValueKind::Text, self.text(value)?, kind.is_text() || Affinity::of(&column.declared) == Affinity::Text)
            }
            (ty @ (Type::Bigint | Type::Double | Type::Numeric | Type::Boolean), ValueKind::Parsed(own, _))
                if own != ty =>
            {
                return Err(format!("a {} does not fit a column of {}", own.sql(), ty.sql()));
            }
            (Type::Bigint, _) if is_integer => (ValueKind::Integer, self.convert_to_integer(value)?, true),
            (Type::Bigint, _) => (ValueKind::Integer, self.convert_to_number(value)?.cast("bigint"), false),
            (Type::Double, _) => (ValueKind::Real, self.convert_to_real(value)?, is_number),
            (Type::Numeric, _) => (ValueKind::Numeric, self.convert_to_scaled(value)?, is_number),
            (Type::Boolean, kind) if !matches!(kind, ValueKind::Parsed(..)) => {
                (ValueKind::Boolean, self.convert_to_boolean(value)?, kind == ValueKind::Boolean)
            }
            (ty, kind) if ty == kind.ty() => (kind, value.sql.clone(), true),
            (Type::Timestamptz, _) => (
                kind_of(column),
                format!("({} AT TIME ZONE 'UTC')", self.utc_timestamp(value)?),
                value.kind != ValueKind::Text,
            ),
            (ty @ (Type::Date | Type::Time | Type::Timestamp), kind) => {
                let sql = format!("{}::{}", self.utc_timestamp(value)?, ty.sql());
                match kind {
                    ValueKind::Parsed(Type::Date, spelling) if ty == Type::Timestamp => {
                        (ValueKind::Parsed(ty, spelling), sql, true)
                    }
                    _ => (kind_of(column), sql, false),
                }
            }
            (ty, _) => (kind_of(column), format!("{}::{}", self.text(value)?, ty.sql()), false),
        };
        if !is_exact {
            self.add_caveat(format!(
                "the value is converted to {}, where SQLite keeps one that does not fit",
                column.ty.sql()
            ));
        }
        Ok(Expr::new(kind, sql))
    }
}
