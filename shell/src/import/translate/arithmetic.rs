//! Operators and functions of numbers. Integers give integers, any real gives a real, and an undefined result is NULL.

use super::Untranslatable;
use super::expr::{Affinity, Expr, MixedNumber, ValueKind, decimal};
use super::scope::{ExprUse, Scope};

/// Functions of one real: the name, and the condition on the argument under which they are defined.
const OF_REALS: [(&str, &str); 6] =
    [("cos", ""), ("exp", ""), ("ln", "> 0"), ("log10", "> 0"), ("sin", ""), ("sqrt", ">= 0")];

impl Scope<'_> {
    /// Translates `+`, `-`, `*` and `/`.
    pub fn arithmetic(&self, left: &Expr, operator: &str, right: &Expr) -> Result<Expr, Untranslatable> {
        let (left, right) = (self.number(left)?, self.number(right)?);
        let apply = |a: &str, b: &str| match operator {
            "/" => format!("({a} / {})", divisor(&right, b)),
            _ => format!("({a} {operator} {b})"),
        };
        // No cast in an index key: the database converts the integer itself, and a query uses the index only if it is
        // spelled alike.
        let is_key = self.context.place == ExprUse::IndexKey;
        if is_key
            && matches!(
                (left.kind, right.kind),
                (ValueKind::Real, ValueKind::Integer) | (ValueKind::Integer, ValueKind::Real)
            )
        {
            return Ok(Expr::new(ValueKind::Real, apply(&left.sql, &right.sql)));
        }
        let real = apply(&self.real(&left)?, &self.real(&right)?);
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
                let (a, b) = (self.parts(&left), self.parts(&right));
                let is_integer = both(a.is_integer, b.is_integer);
                if operator != "/" {
                    return Ok(Expr::of_parts(MixedNumber {
                        is_integer,
                        integer: apply(&a.integer, &b.integer),
                        real,
                    }));
                }
                let integer = format!("div({}, {})", a.integer, divisor(&right, &b.integer));
                let real = format!("CASE WHEN {} THEN {integer}::float8 ELSE {real} END", is_integer.join(" AND "));
                Ok(Expr::of_parts(MixedNumber { is_integer, integer, real }))
            }
            kind => {
                if kind == ValueKind::Widened && operator == "/" {
                    self.doubt("a division keeps its fraction also in the rows in which SQLite has two integers");
                }
                Ok(Expr::new(kind, real))
            }
        }
    }

    /// `%` cuts the fractions off, and yet gives a real unless both operands are integers.
    pub fn remainder(&self, left: &Expr, right: &Expr) -> Result<Expr, Untranslatable> {
        let sql = format!("({} % {})", self.integer(left)?, divisor(right, &self.integer(right)?));
        let (left, right) = (self.number(left)?, self.number(right)?);
        Ok(match result_kind(&left, &right) {
            ValueKind::Integer => Expr::new(ValueKind::Integer, sql),
            ValueKind::Scaled => {
                let is_integer = both(self.parts(&left).is_integer, self.parts(&right).is_integer);
                Expr::of_parts(MixedNumber { is_integer, integer: format!("{sql}::numeric"), real: sql + "::float8" })
            }
            kind => Expr::new(kind, sql + "::float8"),
        })
    }

    pub fn bits(&self, left: &Expr, operator: &str, right: &Expr) -> Result<Expr, Untranslatable> {
        let (a, b) = (self.integer(left)?, self.integer(right)?);
        if matches!(operator, "&" | "|") {
            return Ok(Expr::new(ValueKind::Integer, format!("({a}::bigint {operator} {b}::bigint)")));
        }
        if !matches!(right.as_integer(), Some(0..64)) {
            self.doubt("a shift by less than 0 or more than 63 bits has another result");
        }
        Ok(Expr::new(ValueKind::Integer, format!("({a}::bigint {operator} {b}::int)")))
    }

    /// Translates a call, if the function is one of numbers.
    pub fn math_function(&self, name: &str, arguments: &[Expr]) -> Result<Option<Expr>, Untranslatable> {
        let real = |value: &Expr| self.real(&self.math_argument(name, value)?);
        Ok(Some(match (name, arguments) {
            ("abs", [value]) if value.kind.is_text() => {
                Expr::new(ValueKind::Real, format!("abs({})", self.real(value)?))
            }
            ("abs" | "ceil" | "ceiling" | "floor", [value]) => {
                self.keeping_class(name, &self.math_argument(name, value)?)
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
                    self.doubt("mod divides decimal fractions exactly, where SQLite has errors of rounding");
                }
                Expr::new(
                    ValueKind::Real,
                    format!("mod({}, nullif({}, 0))::float8", decimal(&real(left)?), decimal(&real(right)?)),
                )
            }
            (_, [value]) if let Some((name, domain)) = OF_REALS.iter().find(|(known, _)| *known == name) => {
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
            self.doubt(format!("{function} reads a text that is no number as 0, where SQLite gives NULL"));
        }
        self.number(value)
    }

    /// Calls a function that gives an integer for an integer, and a real for a real.
    fn keeping_class(&self, name: &str, number: &Expr) -> Expr {
        match number.kind {
            ValueKind::Integer if name != "abs" => Expr::new(ValueKind::Integer, &number.sql),
            ValueKind::Numeric | ValueKind::Scaled if name != "abs" => {
                let parts = self.parts(number);
                Expr::of_parts(MixedNumber { real: format!("{name}({})", parts.real), ..parts })
            }
            ValueKind::Decimal => Expr::new(ValueKind::Decimal, format!("({name}({}) + 0.0)", number.sql)),
            kind => Expr::new(kind, format!("{name}({})", number.sql)),
        }
    }

    fn round(&self, value: &Expr, digits: Option<&Expr>) -> Result<Expr, Untranslatable> {
        let real = self.real(value)?;
        let sql = match digits.map(|digits| (digits, digits.as_integer())) {
            None | Some((_, Some(..=0))) => decimal(&format!("trunc({real} + sign({real}) * 0.5)")),
            // SQLite adds a little to a small number, so that 2.675, whose real is slightly less, goes up.
            Some((_, Some(digits @ 1..=8))) => {
                let factor = format!(
                    "CASE WHEN abs({real}) < {} THEN 1.0000000000000003 ELSE 1 END",
                    1_u64 << (45 - 3 * digits)
                );
                format!("round({real}::text::numeric * {factor}, {digits})")
            }
            Some((digits, _)) => {
                self.doubt("round to a computed or large number of places may differ in the last of them");
                let digits = self.integer(digits)?;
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
fn divisor(value: &Expr, sql: &str) -> String {
    if value.as_integer().is_some_and(|number| number != 0) { sql.to_owned() } else { format!("nullif({sql}, 0)") }
}

fn both(mut conditions: Vec<String>, others: Vec<String>) -> Vec<String> {
    conditions.extend(others);
    conditions.sort_unstable();
    conditions.dedup();
    conditions
}
