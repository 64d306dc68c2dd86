//! The grammar of expressions, with SQLite's precedence. PostgreSQL's differs, so each operator gets parentheses.

use super::Untranslatable;
use super::expr::{Collation, Expr, ValueKind};
use super::query::is_query;
use super::scope::{ExprPosition, Scope};
use crate::import::lex::{SqliteTokenCursor, Token, split_at_commas};
use crate::import::value::Value;

/// The precedence of operators, loosest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Precedence {
    Any,
    Or,
    And,
    Not,
    Equality,
    Order,
    Bits,
    Sum,
    Product,
    Concat,
    Collate,
}

/// The operators that follow an operand. Longer ones stand before their prefixes.
const OPERATORS: [(Precedence, &[&str]); 11] = [
    (Precedence::Or, &["OR"]),
    (Precedence::And, &["AND"]),
    (Precedence::Equality, &["=", "==", "<>", "!=", "IS NOT DISTINCT FROM", "IS DISTINCT FROM", "IS NOT", "IS"]),
    (
        Precedence::Equality,
        &["ISNULL", "NOTNULL", "NOT NULL", "IN", "NOT IN", "BETWEEN", "NOT BETWEEN", "LIKE", "NOT LIKE"],
    ),
    (Precedence::Equality, &["GLOB", "NOT GLOB", "REGEXP", "NOT REGEXP", "MATCH", "NOT MATCH"]),
    (Precedence::Order, &["<", "<=", ">", ">="]),
    (Precedence::Bits, &["&", "|", "<<", ">>"]),
    (Precedence::Sum, &["+", "-"]),
    (Precedence::Product, &["*", "/", "%"]),
    (Precedence::Concat, &["||", "->", "->>"]),
    (Precedence::Collate, &["COLLATE"]),
];

impl Scope<'_> {
    /// Translates tokens that are one expression.
    pub fn whole_expression(&self, tokens: &[Token]) -> Result<Expr, Untranslatable> {
        let mut cursor = SqliteTokenCursor(tokens);
        let value = self.expression(&mut cursor)?;
        finish(&cursor).map(|()| value)
    }

    pub fn expressions(&self, tokens: &[Token]) -> Result<Vec<Expr>, Untranslatable> {
        split_at_commas(tokens).map(|item| self.whole_expression(item)).collect()
    }

    pub fn expression(&self, cursor: &mut SqliteTokenCursor<'_>) -> Result<Expr, Untranslatable> {
        self.expression_above(Precedence::Any, cursor)
    }

    /// Reads an operand, and the operators that bind more tightly than `floor`.
    fn expression_above(&self, floor: Precedence, cursor: &mut SqliteTokenCursor<'_>) -> Result<Expr, Untranslatable> {
        self.with_depth_check(|| {
            let (mut left, mut previous) = (self.prefix_expression(cursor)?, "");
            loop {
                self.charge_sql_bytes(&left.sql)?;
                if self.keys.contains(&left.sql) {
                    (left.parts, left.digits) = (None, None);
                }
                let mut tighter = OPERATORS.iter().filter(|(level, _)| *level > floor);
                let next = tighter.find_map(|(level, operators)| Some((*level, cursor.eat_any(operators)?)));
                let Some((level, operator)) = next else { return Ok(left) };
                // A long chain stays flat, since the database limits the levels of parentheses.
                if operator == previous && matches!(operator, "AND" | "OR" | "||") {
                    left.sql = left.sql[1..left.sql.len() - 1].to_owned();
                }
                (left, previous) = (self.infix(&left, operator, level, cursor)?, operator);
            }
        })
    }

    fn prefix_expression(&self, cursor: &mut SqliteTokenCursor<'_>) -> Result<Expr, Untranslatable> {
        if let [Token::Symbol("-"), Token::Number(_), ..] = cursor.0 {
            return constant(cursor.0.split_off(..2).unwrap_or_default());
        }
        let Some(operator) = cursor.eat_any(&["NOT", "-", "+", "~"]) else { return self.primary(cursor) };
        let operand =
            self.expression_above(if operator == "NOT" { Precedence::Not } else { Precedence::Collate }, cursor)?;
        match operator {
            "NOT" => Ok(not(&self.convert_to_boolean(&operand)?)),
            "-" if self.context.place == ExprPosition::IndexKey
                && matches!(operand.kind, ValueKind::Integer | ValueKind::Real) =>
            {
                Ok(Expr::new(operand.kind, format!("(- {})", operand.sql)))
            }
            "-" => self.arithmetic(&Expr::of_value(Value::Integer(0))?, "-", &operand),
            "~" => Ok(Expr::new(ValueKind::Integer, format!("(~ {})", self.convert_to_integer(&operand)?))),
            _ => Ok(operand.without_affinity()),
        }
    }

    fn infix(
        &self,
        left: &Expr,
        operator: &str,
        level: Precedence,
        cursor: &mut SqliteTokenCursor<'_>,
    ) -> Result<Expr, Untranslatable> {
        if let Some(positive) = operator.strip_prefix("NOT ").filter(|rest| *rest != "NULL") {
            return Ok(not(&self.infix(left, positive, level, cursor)?.sql));
        }
        let mut right = || self.expression_above(level, cursor);
        let condition = match operator {
            "OR" | "AND" => {
                format!("({} {operator} {})", self.convert_to_boolean(left)?, self.convert_to_boolean(&right()?)?)
            }
            "=" | "==" => self.compare(left, "=", &right()?)?,
            "<>" | "!=" => self.compare(left, "<>", &right()?)?,
            "<" | "<=" | ">" | ">=" => self.compare(left, operator, &right()?)?,
            "IS" | "IS NOT DISTINCT FROM" => self.translate_is(left, false, &right()?)?,
            "IS NOT" | "IS DISTINCT FROM" => self.translate_is(left, true, &right()?)?,
            "ISNULL" => format!("({} IS NULL)", left.sql),
            "NOTNULL" | "NOT NULL" => format!("({} IS NOT NULL)", left.sql),
            "IN" => match cursor.take_parenthesized().ok_or("IN before the name of a table has no translation")? {
                inner if is_query(inner) => self.in_query(left, &self.query(inner, None)?)?,
                inner => self.in_list(left, &self.expressions(inner)?)?,
            },
            "BETWEEN" => {
                let low = self.expression_above(Precedence::And, cursor)?;
                expect(cursor, "AND")?;
                self.between(left, &low, &self.expression_above(level, cursor)?)?
            }
            "LIKE" => {
                let pattern = right()?;
                let escape = cursor.eat("escape").then(|| self.expression_above(level, cursor)).transpose()?;
                self.like(left, &pattern, escape.as_ref())?
            }
            "+" | "-" | "*" | "/" => return self.arithmetic(left, operator, &right()?),
            "%" => return self.remainder(left, &right()?),
            "&" | "|" | "<<" | ">>" => return self.bitwise_operation(left, operator, &right()?),
            "||" => return self.concat(left, &right()?),
            "->" | "->>" => return self.json_member(left, operator, &right()?),
            "COLLATE" => return self.collate(left, &cursor.name().unwrap_or_default()),
            _ => return Err(format!("SQLite's operator {operator} has no translation")),
        };
        Ok(Expr::new(ValueKind::Boolean, condition))
    }

    fn concat(&self, left: &Expr, right: &Expr) -> Result<Expr, Untranslatable> {
        if left.kind == ValueKind::Blob && right.kind == ValueKind::Blob {
            self.add_caveat("|| of two blobs gives a blob, where SQLite has a text");
            return Ok(Expr::new(ValueKind::Blob, format!("({} || {})", left.sql, right.sql)));
        }
        Ok(Expr::new(ValueKind::Text, format!("({} || {})", self.text(left)?, self.text(right)?)))
    }

    fn primary(&self, cursor: &mut SqliteTokenCursor<'_>) -> Result<Expr, Untranslatable> {
        let dots = cursor.0.iter().skip(1).step_by(2).take_while(|token| token.is(".")).count();
        let tokens = cursor.0.split_off(..2 * dots + 1).ok_or("an expression is incomplete")?;
        match tokens {
            [Token::Group(inner)] => self.parenthesized(inner),
            [word] if word.is("case") => self.case(cursor),
            [word] if word.is("null") => constant(tokens),
            [word] if word.is_any(&["true", "false"]) && self.field(tokens).is_none() => {
                Ok(Expr { kind: ValueKind::Boolean, sql: word.is("true").to_string(), ..constant(tokens)? })
            }
            [word] if word.is_any(&["current_date", "current_time", "current_timestamp"]) => {
                let name = word.name().unwrap_or_default();
                self.time_function(&name["current_".len()..].replace("timestamp", "datetime"), &[])
            }
            [name @ (Token::Word(_) | Token::Quoted(_))] if let Some(inner) = cursor.take_parenthesized() => {
                self.translate_call(&name.name().unwrap_or_default().to_ascii_lowercase(), inner, cursor)
            }
            [_, _, ..] if cursor.take_parenthesized().is_some() => Err("it calls a function of a schema".to_owned()),
            [Token::Word(_) | Token::Quoted(_)] | [_, _, ..] => self.name(tokens),
            _ => constant(tokens),
        }
    }

    fn parenthesized(&self, inner: &[Token]) -> Result<Expr, Untranslatable> {
        if !is_query(inner) {
            return match &self.expressions(inner)?[..] {
                [value] => Ok(value.clone()),
                values => {
                    let values: Vec<&str> = values.iter().map(|value| &*value.sql).collect();
                    Ok(Expr::new(ValueKind::Row, format!("({})", values.join(", "))))
                }
            };
        }
        // SQLite takes the first row, where PostgreSQL refuses a second one.
        let query = self.query(inner, None)?;
        let sql = if query.has_limit {
            format!("(SELECT * FROM ({}) AS limited LIMIT 1)", query.sql)
        } else {
            format!("({} LIMIT 1)", query.sql)
        };
        let [field] = &query.fields[..] else { return Ok(Expr::new(ValueKind::Row, sql)) };
        let value = self.operand(field);
        let sql = if value.is_nocase { sql + "::text" } else { sql };
        Ok(Expr { collation: Collation::None, is_nocase: false, name: value.name.clone(), ..value.renamed(sql) })
    }

    fn case(&self, cursor: &mut SqliteTokenCursor<'_>) -> Result<Expr, Untranslatable> {
        let has_subject = !cursor.0.first().is_some_and(|word| word.is("when"));
        let subject = has_subject.then(|| self.expression(cursor)).transpose()?;
        let (mut conditions, mut results) = (Vec::new(), Vec::new());
        while cursor.eat("when") {
            let value = self.expression(cursor)?;
            let condition =
                subject.as_ref().map_or_else(|| self.convert_to_boolean(&value), |it| self.compare(it, "=", &value))?;
            self.charge_sql_bytes(&condition)?;
            conditions.push(condition);
            expect(cursor, "THEN")?;
            results.push(self.expression(cursor)?);
        }
        if cursor.eat("else") {
            results.push(self.expression(cursor)?);
        }
        expect(cursor, "END")?;
        self.build_case(&conditions, &results)
    }

    /// A `CASE`; a result beyond the conditions is that of `ELSE`.
    pub fn build_case(&self, conditions: &[String], results: &[Expr]) -> Result<Expr, Untranslatable> {
        let (kind, results) = self.unify(results)?;
        let branch = |(at, result): (usize, &String)| match conditions.get(at) {
            Some(condition) => format!("WHEN {condition} THEN {result}"),
            None => format!("ELSE {result}"),
        };
        let branches: Vec<String> = results.iter().enumerate().map(branch).collect();
        Ok(Expr { name: Some("case".to_owned()), ..Expr::new(kind, format!("CASE {} END", branches.join(" "))) })
    }
}

fn not(condition: &str) -> Expr {
    Expr::new(ValueKind::Boolean, format!("(NOT {condition})"))
}

fn constant(tokens: &[Token]) -> Result<Expr, Untranslatable> {
    Expr::of_value(Value::of(tokens).ok_or("it holds a malformed number or a misplaced symbol")?)
}

pub fn expect(cursor: &mut SqliteTokenCursor<'_>, word: &str) -> Result<(), Untranslatable> {
    if cursor.eat(word) { Ok(()) } else { Err(format!("{word} is missing")) }
}

/// Refuses the tokens that the grammar has left over.
pub fn finish(cursor: &SqliteTokenCursor<'_>) -> Result<(), Untranslatable> {
    match cursor.0.first() {
        None => Ok(()),
        Some(Token::Word(word)) => Err(format!("{word} has no translation in this place")),
        Some(_) => Err("its syntax has no translation".to_owned()),
    }
}
