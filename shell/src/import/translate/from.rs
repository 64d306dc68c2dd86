//! The grammar of `FROM`. All joins of SQLite have one precedence, also the comma.

use super::Untranslatable;
use super::parse::finish;
use super::query::is_query;
use super::scope::{Relation, Scope};
use crate::import::lex::{SqliteTokenCursor, Token};
use crate::import::schema::parse_names;
use crate::render::quoted;

const JOIN_WORDS: [&str; 7] = ["NATURAL", "LEFT", "RIGHT", "FULL", "OUTER", "INNER", "CROSS"];
/// SQLite's limit.
const MAX_TABLES: usize = 64;

impl Scope<'_> {
    /// Translates the clause, and makes its columns known.
    pub fn translate_from(&mut self, tokens: &[Token]) -> Result<String, Untranslatable> {
        let mut cursor = SqliteTokenCursor(tokens);
        let mut sql = self.translate_from_item(&mut cursor)?;
        loop {
            let words: Vec<&str> = std::iter::from_fn(|| cursor.eat_any(&JOIN_WORDS)).collect();
            if cursor.eat_any(&["join", ","]).is_none() {
                return finish(&cursor).map(|()| sql);
            }
            let side = ["LEFT", "RIGHT", "FULL"].into_iter().find(|side| words.contains(side));
            let first_right = self.sources.len();
            let item = self.translate_from_item(&mut cursor)?;
            let condition = if cursor.eat("on") {
                self.convert_to_boolean(&self.expression(&mut cursor)?)?
            } else if cursor.eat("using") {
                let columns = cursor.take_parenthesized().and_then(parse_names).ok_or("USING lacks its columns")?;
                self.using_condition(&columns, first_right, side)?
            } else if words.contains(&"NATURAL") {
                self.using_condition(&self.shared_columns(first_right), first_right, side)?
            } else {
                "true".to_owned()
            };
            sql = format!("{sql} {} JOIN {item} ON {condition}", side.unwrap_or("INNER"));
        }
    }

    fn translate_from_item(&mut self, cursor: &mut SqliteTokenCursor<'_>) -> Result<String, Untranslatable> {
        if self.sources.len() >= MAX_TABLES {
            return Err("it joins too many tables".to_owned());
        }
        let (sql, source) = match cursor.take_parenthesized() {
            Some(inner) if is_query(inner) => {
                // A subquery in FROM does not see the items beside it.
                let beside = std::mem::take(&mut self.sources);
                let query = self.query(inner, None)?;
                self.sources = beside;
                let name = parse_alias(cursor).unwrap_or_else(|| format!("subquery {}", self.next_subquery_number()));
                let relation = Relation::of_query(&name, &[], &query.fields)?;
                (format!("({}) AS {} ({})", query.sql, quoted(&name), relation.column_list()), relation.aliased(&name))
            }
            Some(inner) => {
                let mut scope = self.nested_scope();
                let sql = self.with_depth_check(|| scope.translate_from(inner))?;
                let sources = scope.sources;
                let sql = if sources.len() > 1 { format!("({sql})") } else { sql };
                self.sources.extend(sources);
                return Ok(sql);
            }
            None => {
                let name = cursor.name().ok_or("FROM lacks a table")?;
                if cursor.take_parenthesized().is_some() {
                    return Err(format!("SQLite's function {name} has no translation"));
                }
                let relation = self.relation(&name)?;
                let name = parse_alias(cursor).unwrap_or_else(|| relation.name.clone());
                // A hint for SQLite's planner.
                if cursor.eat_any(&["not indexed", "indexed by"]) == Some("indexed by") {
                    cursor.take();
                }
                (format!("{} AS {}", quoted(&relation.name), quoted(&name)), relation.aliased(&name))
            }
        };
        source.fields.iter().try_for_each(|field| self.charge_sql_bytes(&field.value.sql))?;
        self.sources.push(source);
        Ok(sql)
    }

    /// The columns that the sources before `first_right` share with those from there on.
    fn shared_columns(&self, first_right: usize) -> Vec<String> {
        let (left, right) = self.sources.split_at(first_right);
        let names = right.iter().flat_map(|source| &source.fields).filter(|it| !it.is_hidden).map(|it| it.name.clone());
        names.filter(|name| left.iter().any(|source| source.field(name).is_some())).collect()
    }

    /// The condition of `USING`. It is written out, since the columns may need a conversion.
    fn using_condition(
        &mut self,
        columns: &[String],
        first_right: usize,
        side: Option<&str>,
    ) -> Result<String, Untranslatable> {
        let mut conditions = Vec::new();
        for name in columns {
            let find = |mut places: std::ops::Range<usize>| {
                let found = places.find_map(|at| {
                    let mut fields = self.sources[at].fields.iter();
                    Some((at, fields.position(|it| !it.is_hidden && it.name.eq_ignore_ascii_case(name))?))
                });
                found.ok_or_else(|| format!("there is no column {}", quoted(name)))
            };
            let (left, right) = (find(0..first_right)?, find(first_right..self.sources.len())?);
            let values = [left, right].map(|(source, at)| self.operand(&self.sources[source].fields[at].unqualified()));
            conditions.push(self.compare(&values[0], "=", &values[1])?);
            self.sources[left.0].fields[left.1].merged = match side {
                Some("RIGHT") => Some(values[1].clone()),
                Some("FULL") => Some(self.coalesce(&values)?),
                _ => Some(values[0].clone()),
            };
            self.sources[right.0].fields[right.1].is_hidden = true;
            self.charge_sql_bytes(conditions.last().map_or("", String::as_str))?;
        }
        Ok(if conditions.is_empty() { "true".to_owned() } else { conditions.join(" AND ") })
    }
}

/// Reads the alias of a table or a result column, if one follows.
pub fn parse_alias(cursor: &mut SqliteTokenCursor<'_>) -> Option<String> {
    let is_keyword =
        |token: &Token| token.is_any(&JOIN_WORDS) || token.is_any(&["join", "on", "using", "not", "indexed"]);
    let is_announced = cursor.eat("as");
    let name = cursor.0.first().filter(|token| is_announced || !is_keyword(token))?.name()?;
    cursor.take();
    Some(name)
}
