//! Operators and functions of numbers. Integers give integers, any real gives a real, and an undefined result is NULL.

use super::Untranslatable;
use super::expr::{Affinity, Expr, MixedNumber, ValueKind, real_to_numeric_sql};
use super::scope::{ExprPosition, Scope};

/// Functions of one real: the name, and the condition on the argument under which they are defined.
const REAL_FUNCTION_DOMAINS: [(&str, &str); 6] =
    [("cos", ""), ("exp", ""), ("ln", "> 0"), ("log10", "> 0"), ("sin", ""), ("sqrt", ">= 0")];

impl Scope<'_> {
    /// Translates `+`, `-`, `*` and `/`.
    pub fn arithmetic(&self, left: &Expr, operator: &str, right: &Expr) -> Result<Expr, Untranslatable> {
        let (left, right) = (self.convert_to_number(left)?, self.convert_to_number(right)?);
        let apply = |a: &str, b: &str| match operator {
            "/" => format!("({a} / {})", null_if_zero(&right, b)),
            _ => format!("({a} {operator} {b})"),
        };
        // No cast in an index key: the database converts the integer itself, and a query uses the index only if it is
        // spelled alike.
        let is_key = self.context.place == ExprPosition::IndexKey;
        if is_key
            && matches!(
                (left.kind, right.kind),
                (ValueKind::Real, ValueKind::Integer) | (ValueKind::Integer, ValueKind::Real)
            )
        {
            return Ok(Expr::new(ValueKind::Real, apply(&left.sql, &right.sql)));
        }
        let real = apply(&self.convert_to_real(&left)?, &self.convert_to_real(&right)?);
        match result_kind(&left, &right) {
            ValueKind::Integer => {
                // Columns have 64 bits; constants and the results of functions may have 32.
                let is_wide = left.affinity == Affinity::Number || right.affinity == Affinity::Number;
                Ok(Expr::new(
                    ValueKind::Integer,
                    apply(&if is_wide { left.sql } else { left.cast("bigint") }, &right.sql),
                ))
            }
            ValueKind::Scaled => {
                let (a, b) = (self.number_parts(&left), self.number_parts(&right));
                let is_integer = merge_conditions(a.is_integer, b.is_integer);
                if operator != "/" {
                    return Ok(Expr::of_parts(MixedNumber {
                        is_integer,
                        integer: apply(&a.integer, &b.integer),
                        real,
                    }));
                }
                let integer = format!("div({}, {})", a.integer, null_if_zero(&right, &b.integer));
                let real = format!("CASE WHEN {} THEN {integer}::float8 ELSE {real} END", is_integer.join(" AND "));
                Ok(Expr::of_parts(MixedNumber { is_integer, integer, real }))
            }
            kind => {
                if kind == ValueKind::Widened && operator == "/" {
                    self.add_caveat("a division keeps its fraction also in the rows in which SQLite has two integers");
                }
                Ok(Expr::new(kind, real))
            }
        }
    }

    /// `%` cuts the fractions off, and yet gives a real unless both operands are integers.
    pub fn remainder(&self, left: &Expr, right: &Expr) -> Result<Expr, Untranslatable> {
        let sql =
            format!("({} % {})", self.convert_to_integer(left)?, null_if_zero(right, &self.convert_to_integer(right)?));
        let (left, right) = (self.convert_to_number(left)?, self.convert_to_number(right)?);
        Ok(match result_kind(&left, &right) {
            ValueKind::Integer => Expr::new(ValueKind::Integer, sql),
            ValueKind::Scaled => {
                let is_integer =
                    merge_conditions(self.number_parts(&left).is_integer, self.number_parts(&right).is_integer);
                Expr::of_parts(MixedNumber { is_integer, integer: format!("{sql}::numeric"), real: sql + "::float8" })
            }
            kind => Expr::new(kind, sql + "::float8"),
        })
    }

    pub fn bitwise_operation(&self, left: &Expr, operator: &str, right: &Expr) -> Result<Expr, Untranslatable> {
        let (a, b) = (self.convert_to_integer(left)?, self.convert_to_integer(right)?);
        if matches!(operator, "&" | "|") {
            return Ok(Expr::new(ValueKind::Integer, format!("({a}::bigint {operator} {b}::bigint)")));
        }
        if !matches!(right.as_integer(), Some(0..64)) {
            self.add_caveat("a shift by less than 0 or more than 63 bits has another result");
        }
        Ok(Expr::new(ValueKind::Integer, format!("({a}::bigint {operator} {b}::int)")))
    }

    /// Translates a call, if the function is one of numbers.
    pub fn math_function(&self, name: &str, arguments: &[Expr]) -> Result<Option<Expr>, Untranslatable> {
        let real = |value: &Expr| self.convert_to_real(&self.math_argument(name, value)?);
        Ok(Some(match (name, arguments) {
            ("abs", [value]) if value.kind.is_text() => {
                Expr::new(ValueKind::Real, format!("abs({})", self.convert_to_real(value)?))
            }
            ("abs" | "ceil" | "ceiling" | "floor", [value]) => {
                self.call_keeping_class(name, &self.math_argument(name, value)?)
            }
            ("sign", [value]) => Expr::new(ValueKind::Integer, format!("sign({})::int", real(value)?)),
            ("round", [value]) => self.round(value, None)?,
            ("round", [value, digits]) => self.round(value, Some(digits))?,
            ("pi", []) => Expr::new(ValueKind::Real, "pi()"),
            ("pow" | "power", [base, exponent]) => {
                let (base, exponent) = (real(base)?, real(exponent)?);
                let is_defined = format!("{base} >= 0 OR {exponent} = trunc({exponent})");
                Expr::new(ValueKind::Real, format!("CASE WHEN {is_defined} THEN power({base}, {exponent}) END"))
            }
            ("mod", [left, right]) => {
                if left.kind != ValueKind::Integer || right.kind != ValueKind::Integer {
                    self.add_caveat("mod divides decimal fractions exactly, where SQLite has errors of rounding");
                }
                Expr::new(
                    ValueKind::Real,
                    format!(
                        "mod({}, nullif({}, 0))::float8",
                        real_to_numeric_sql(&real(left)?),
                        real_to_numeric_sql(&real(right)?)
                    ),
                )
            }
            (_, [value])
                if let Some((name, domain)) = REAL_FUNCTION_DOMAINS.iter().find(|(known, _)| *known == name) =>
            {
                let value = real(value)?;
                let call = format!("{name}({value})");
                Expr::new(
                    ValueKind::Real,
                    if domain.is_empty() { call } else { format!("CASE WHEN {value} {domain} THEN {call} END") },
                )
            }
            _ => return Ok(None),
        }))
    }

    fn math_argument(&self, function: &str, value: &Expr) -> Result<Expr, Untranslatable> {
        if value.kind.is_text() {
            self.add_caveat(format!("{function} reads a text that is no number as 0, where SQLite gives NULL"));
        }
        self.convert_to_number(value)
    }

    /// Calls a function that gives an integer for an integer, and a real for a real.
    fn call_keeping_class(&self, name: &str, number: &Expr) -> Expr {
        match number.kind {
            ValueKind::Integer if name != "abs" => Expr::new(ValueKind::Integer, &number.sql),
            ValueKind::Numeric | ValueKind::Scaled if name != "abs" => {
                let parts = self.number_parts(number);
                Expr::of_parts(MixedNumber { real: format!("{name}({})", parts.real), ..parts })
            }
            ValueKind::Decimal => Expr::new(ValueKind::Decimal, format!("({name}({}) + 0.0)", number.sql)),
            kind => Expr::new(kind, format!("{name}({})", number.sql)),
        }
    }

    fn round(&self, value: &Expr, digits: Option<&Expr>) -> Result<Expr, Untranslatable> {
        let real = self.convert_to_real(value)?;
        let sql = match digits.map(|digits| (digits, digits.as_integer())) {
            None | Some((_, Some(..=0))) => real_to_numeric_sql(&format!("trunc({real} + sign({real}) * 0.5)")),
            // SQLite adds a little to a small number, so that 2.675, whose real is slightly less, goes up.
            Some((_, Some(digits @ 1..=8))) => {
                let factor = format!(
                    "CASE WHEN abs({real}) < {} THEN 1.0000000000000003 ELSE 1 END",
                    1_u64 << (45 - 3 * digits)
                );
                format!("round({real}::text::numeric * {factor}, {digits})")
            }
            Some((digits, _)) => {
                self.add_caveat("round to a computed or large number of places may differ in the last of them");
                let digits = self.convert_to_integer(digits)?;
                format!("(round({real}::numeric, (({digits} + abs({digits})) / 2)::int) + 0.0)")
            }
        };
        Ok(Expr::new(ValueKind::Decimal, sql))
    }
}

fn result_kind(left: &Expr, right: &Expr) -> ValueKind {
    match (left.kind, right.kind) {
        (ValueKind::Integer, ValueKind::Integer) => ValueKind::Integer,
        (left, right) if left.is_real() || right.is_real() => ValueKind::Real,
        (ValueKind::Widened, _) | (_, ValueKind::Widened) => ValueKind::Widened,
        _ => ValueKind::Scaled,
    }
}

/// A form of `value` that is NULL instead of 0.
fn null_if_zero(value: &Expr, sql: &str) -> String {
    if value.as_integer().is_some_and(|number| number != 0) { sql.to_owned() } else { format!("nullif({sql}, 0)") }
}

fn merge_conditions(mut conditions: Vec<String>, others: Vec<String>) -> Vec<String> {
    conditions.extend(others);
    conditions.sort_unstable();
    conditions.dedup();
    conditions
}
