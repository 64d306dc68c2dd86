//! The grammar of queries. `FROM` is read first, since the result columns need the kinds of its columns.

use super::Untranslatable;
use super::expr::{Affinity, Expr, ValueKind};
use super::from::parse_alias;
use super::parse::{expect, finish};
use super::scope::{Field, Relation, Scope};
use crate::import::lex::{SqliteTokenCursor, Token, split_at_commas};
use crate::import::schema::parse_names;
use crate::render::quoted;

const SET_OPERATORS: [&str; 4] = ["UNION ALL", "UNION", "INTERSECT", "EXCEPT"];
/// The first words of the clauses after the result columns.
const CLAUSE_KEYWORDS: [&str; 10] =
    ["from", "where", "group", "having", "window", "union", "intersect", "except", "order", "limit"];
/// SQLite's limits.
const MAX_COLUMNS: usize = 2000;
const MAX_SELECTS: usize = 500;
/// Maximum number of times that a recursive query is translated.
const MAX_RECURSIVE_CTE_PASSES: usize = 4;

pub struct Query {
    pub sql: String,
    pub fields: Vec<Field>,
    pub has_limit: bool,
}

/// One `SELECT` of a query, or one row of `VALUES`.
struct Select {
    /// The operator that joins it to the one before.
    operator: &'static str,
    is_distinct: bool,
    fields: Vec<Field>,
    /// The clauses from `FROM` on.
    clauses: String,
}

/// The name and the column names of a query of `WITH`, which may read itself.
type CteHeader<'h> = (&'h str, &'h [String]);

pub fn is_query(tokens: &[Token]) -> bool {
    tokens.first().is_some_and(|first| first.is_any(&["select", "values", "with"]))
}

impl Scope<'_> {
    pub fn query(&self, tokens: &[Token], head: Option<CteHeader<'_>>) -> Result<Query, Untranslatable> {
        self.with_depth_check(|| {
            let (mut scope, mut cursor) = (self.nested_scope(), SqliteTokenCursor(tokens));
            let with = scope.translate_with(&mut cursor)?;
            let (mut selects, mut operator, mut order) = (Vec::new(), Some(""), String::new());
            while let Some(before) = operator {
                let mut inner = scope.nested_scope();
                selects.extend(inner.select(before, &mut cursor)?);
                operator = cursor.eat_any(&SET_OPERATORS);
                if operator.is_none() && cursor.eat("order by") {
                    order = inner.order_by(take_clause(&mut cursor), &selects)?;
                }
                if let (Some((name, columns)), Some(first), "") = (head, selects.first(), before) {
                    scope.defined.insert(0, Relation::of_query(name, columns, &first.fields)?);
                }
            }
            let limit = scope.limit(&mut cursor)?;
            finish(&cursor)?;
            let (body, fields) = scope.compound(selects)?;
            let sql = format!("{with}{body}{order}{limit}");
            scope.charge_sql_bytes(&sql).map(|()| Query { sql, fields, has_limit: !limit.is_empty() })
        })
    }

    fn translate_with(&mut self, cursor: &mut SqliteTokenCursor<'_>) -> Result<String, Untranslatable> {
        if !cursor.eat("with") {
            return Ok(String::new());
        }
        let (mut is_recursive, mut definitions) = (cursor.eat("recursive"), Vec::new());
        while definitions.is_empty() || cursor.eat(",") {
            let name = cursor.name().ok_or("a query of WITH lacks its name")?;
            let columns = parse_names(cursor.take_parenthesized().unwrap_or_default()).unwrap_or_default();
            expect(cursor, "AS")?;
            let hint = cursor.eat_any(&["MATERIALIZED", "NOT MATERIALIZED"]).unwrap_or_default();
            let tokens = cursor.take_parenthesized().ok_or("a name of WITH lacks its query")?;
            let mut query = self.query(tokens, Some((&name, &columns)))?;
            // SQLite does not need the word RECURSIVE.
            let is_read = |pair: &[Token]| {
                pair[0].is_any(&["from", "join", ","])
                    && pair[1].name().is_some_and(|it| it.eq_ignore_ascii_case(&name))
            };
            if tokens.windows(2).any(is_read) {
                is_recursive = true;
                query = self.translate_recursive_cte(tokens, (&name, &columns), query)?;
            }
            let relation = Relation::of_query(&name, &columns, &query.fields)?;
            definitions.push(format!("{} ({}) AS {hint} ({})", quoted(&name), relation.column_list(), query.sql));
            self.defined.push(relation);
        }
        Ok(format!("WITH {}{} ", if is_recursive { "RECURSIVE " } else { "" }, definitions.join(", ")))
    }

    /// Translates a recursive query repeatedly, until the kinds of its result equal the kinds that it reads. The first
    /// round, `query`, assumed those of the non-recursive part.
    fn translate_recursive_cte(
        &self,
        tokens: &[Token],
        (name, columns): CteHeader<'_>,
        mut query: Query,
    ) -> Result<Query, Untranslatable> {
        let kinds = |query: &Query| query.fields.iter().map(|field| field.value.kind).collect::<Vec<_>>();
        for _ in 0..MAX_RECURSIVE_CTE_PASSES {
            let mut scope = self.nested_scope();
            scope.defined.push(Relation::of_query(name, columns, &query.fields)?);
            let before = std::mem::replace(&mut query, scope.query(tokens, None)?);
            if kinds(&before) == kinds(&query) {
                return Ok(query);
            }
        }
        Err(format!("the types of {} change with each step", quoted(name)))
    }

    fn select(
        &mut self,
        operator: &'static str,
        cursor: &mut SqliteTokenCursor<'_>,
    ) -> Result<Vec<Select>, Untranslatable> {
        if cursor.eat("values") {
            return self.values(operator, take_clause(cursor));
        }
        expect(cursor, "SELECT")?;
        let is_distinct = cursor.eat_any(&["distinct", "all"]) == Some("distinct");
        let results = take_clause(cursor);
        let mut clauses = if cursor.eat("from") {
            format!(" FROM {}", self.translate_from(take_clause(cursor))?)
        } else {
            String::new()
        };
        let mut fields = self.result_columns(results)?;
        if cursor.eat("where") {
            clauses += &format!(" WHERE {}", self.convert_to_boolean(&self.whole_expression(take_clause(cursor))?)?);
        }
        if cursor.eat("group by") {
            let keys = take_clause(cursor);
            self.keys = self.splittable_group_keys(keys, &fields)?;
            if !self.keys.is_empty() {
                self.aliases.clear();
                fields = self.result_columns(results)?;
            }
            let keys =
                split_at_commas(keys).map(|term| self.group_or_order_term(self.whole_expression(term)?, term, &fields));
            clauses += &format!(" GROUP BY {}", keys.collect::<Result<Vec<_>, _>>()?.join(", "));
        }
        if cursor.eat("having") {
            clauses += &format!(" HAVING {}", self.convert_to_boolean(&self.whole_expression(take_clause(cursor))?)?);
        }
        if cursor.eat("window") {
            let windows = split_at_commas(take_clause(cursor)).map(|tokens| self.translate_named_window(tokens));
            clauses += &format!(" WINDOW {}", windows.collect::<Result<Vec<_>, _>>()?.join(", "));
        }
        Ok(vec![Select { operator, is_distinct, fields, clauses }])
    }

    /// The keys of `GROUP BY` that the translation of an operator would split up, so that the database would not
    /// recognize them in a result.
    fn splittable_group_keys(&self, tokens: &[Token], fields: &[Field]) -> Result<Vec<String>, Untranslatable> {
        let keys = self.expressions(tokens)?;
        let keys = keys
            .iter()
            .map(|key| key.as_integer().and_then(|it| column_at_ordinal(fields, it)).map_or(key, |it| &it.value));
        Ok(keys.filter(|key| key.parts.is_some() || key.digits.is_some()).map(|key| key.sql.clone()).collect())
    }

    /// The rows of `VALUES`; those after the first have a comma as their operator.
    fn values(&self, operator: &'static str, rows: &[Token]) -> Result<Vec<Select>, Untranslatable> {
        let row = |(at, row): (usize, &[Token])| {
            let values = self.expressions(
                SqliteTokenCursor(row).take_parenthesized().ok_or("a row of VALUES lacks its parentheses")?,
            )?;
            let field = |(value, place)| Field { name: format!("column{place}"), value, ..Field::default() };
            let fields = values.into_iter().zip(1_usize..).map(field).collect();
            Ok(Select {
                operator: if at == 0 { operator } else { "," },
                is_distinct: false,
                fields,
                clauses: String::new(),
            })
        };
        split_at_commas(rows).enumerate().map(row).collect()
    }

    /// Translates the result columns, and makes their aliases known.
    fn result_columns(&mut self, tokens: &[Token]) -> Result<Vec<Field>, Untranslatable> {
        let (mut fields, mut aliases) = (Vec::new(), Vec::new());
        for item in split_at_commas(tokens) {
            match item {
                [Token::Symbol("*")] => {
                    let all = self.sources.iter().flat_map(|source| &source.fields);
                    fields.extend(all.filter(|field| !field.is_hidden).map(Field::unqualified));
                }
                [owner, Token::Symbol("."), Token::Symbol("*")] => {
                    let owner = owner.name().unwrap_or_default();
                    let source = self.sources.iter().find(|source| source.name.eq_ignore_ascii_case(&owner));
                    fields.extend_from_slice(
                        &source.ok_or_else(|| format!("there is no table {}", quoted(&owner)))?.fields,
                    );
                }
                _ => {
                    let (field, has_alias) = self.result_column(item)?;
                    aliases.extend(has_alias.then(|| field.clone()));
                    fields.push(field);
                }
            }
            if fields.len() > MAX_COLUMNS {
                return Err("it has too many columns".to_owned());
            }
        }
        self.aliases = aliases;
        Ok(fields)
    }

    /// One result column, and whether it has an alias.
    fn result_column(&self, item: &[Token]) -> Result<(Field, bool), Untranslatable> {
        // A column that is only passed through causes no warning yet.
        let name = match item {
            [name @ .., word, _] if word.is("as") => name,
            _ => item,
        };
        let mut cursor = SqliteTokenCursor(item);
        let field = if let Some(field) = self.field(name) {
            cursor.0 = &item[name.len()..];
            self.charge_sql_bytes(&field.value.sql)?;
            field
        } else {
            let value = self.expression(&mut cursor)?;
            let name = value.name.clone().unwrap_or_else(|| "?column?".to_owned());
            Field { name, value, is_unnamed: true, ..Field::default() }
        };
        let alias = parse_alias(&mut cursor);
        finish(&cursor)?;
        Ok(match alias {
            Some(name) => (Field { name, is_unnamed: false, ..field }, true),
            None => (field, false),
        })
    }

    /// A term of `GROUP BY` or `ORDER BY`: a number in it is the place of a result column.
    fn group_or_order_term(&self, value: Expr, tokens: &[Token], fields: &[Field]) -> Result<String, Untranslatable> {
        let is_place = self.field(tokens).is_none();
        match value.as_integer().filter(|_| is_place) {
            Some(place) => {
                let field = column_at_ordinal(fields, place);
                let field = self.operand(field.ok_or_else(|| format!("there is no result column {place}"))?);
                if tokens.iter().any(|token| token.is("collate")) {
                    self.add_caveat("COLLATE after the place of a column is ignored");
                }
                self.key(&field);
                Ok(place.to_string())
            }
            None => {
                let sql = self.key(&value);
                Ok(fields.iter().position(|field| field.value.sql == sql).map_or(sql, |at| (at + 1).to_string()))
            }
        }
    }

    fn order_by(&self, tokens: &[Token], selects: &[Select]) -> Result<String, Untranslatable> {
        let fields = selects.last().map_or(&[][..], |select| &select.fields);
        let term = |tokens: &[Token]| {
            let mut cursor = SqliteTokenCursor(tokens);
            let key = if let Some((at, field)) = self.named_result(&mut cursor, selects) {
                self.key(&self.operand(field));
                (at + 1).to_string()
            } else {
                let value = self.expression(&mut cursor)?;
                self.group_or_order_term(value, &tokens[..tokens.len() - cursor.0.len()], fields)?
            };
            let direction = sort_direction(&mut cursor);
            finish(&cursor).map(|()| format!("{key} {direction}"))
        };
        Ok(format!(" ORDER BY {}", split_at_commas(tokens).map(term).collect::<Result<Vec<_>, _>>()?.join(", ")))
    }

    /// The result column whose name is a whole term of `ORDER BY`. Only there does an alias precede a column of `FROM`.
    fn named_result<'s>(
        &self,
        cursor: &mut SqliteTokenCursor<'_>,
        selects: &'s [Select],
    ) -> Option<(usize, &'s Field)> {
        let [name @ (Token::Word(_) | Token::Quoted(_)), rest @ ..] = cursor.0 else { return None };
        let name = name.name()?;
        let is_named = |field: &Field| !field.is_unnamed && field.name.eq_ignore_ascii_case(&name);
        let alias = self.aliases.iter().find(|alias| is_named(alias)).filter(|_| selects.len() == 1);
        let is_meant = |field: &Field| is_named(field) && alias.is_none_or(|alias| alias.value.sql == field.value.sql);
        let found =
            selects.iter().find_map(|select| select.fields.iter().enumerate().find(|(_, field)| is_meant(field)));
        let found = found.filter(|_| rest.first().is_none_or(|word| word.is_any(&["asc", "desc", "nulls"])))?;
        cursor.take();
        Some(found)
    }

    fn limit(&self, cursor: &mut SqliteTokenCursor<'_>) -> Result<String, Untranslatable> {
        if !cursor.eat("limit") {
            return Ok(String::new());
        }
        // A negative limit is none, and a negative offset is 0.
        let count = |cursor: &mut SqliteTokenCursor<'_>| match self.expression(cursor)? {
            count if matches!(count.as_integer(), Some(0..)) => Ok(count.sql),
            count => self.convert_to_integer(&count).map(|count| format!("nullif(greatest({count}, -1), -1)")),
        };
        let first = count(cursor)?;
        Ok(match cursor.eat_any(&["offset", ","]) {
            Some(",") => format!(" LIMIT {} OFFSET {first}", count(cursor)?),
            Some(_) => format!(" LIMIT {first} OFFSET {}", count(cursor)?),
            None => format!(" LIMIT {first}"),
        })
    }

    /// Joins the parts of a query from left to right; PostgreSQL would take `INTERSECT` first.
    fn compound(&self, mut selects: Vec<Select>) -> Result<(String, Vec<Field>), Untranslatable> {
        let compares = selects.iter().any(|select| !matches!(select.operator, "" | "," | "UNION ALL"));
        if selects.iter().filter(|select| select.operator != ",").count() > MAX_SELECTS {
            return Err("it joins too many queries".to_owned());
        }
        for field in selects.iter().filter(|select| select.is_distinct || compares).flat_map(|select| &select.fields) {
            self.key(&self.operand(field));
        }
        if selects.len() > 1 {
            self.unify_columns(&mut selects)?;
        }
        let mut sql = String::new();
        for parts in selects.chunk_by(|_, next| next.operator == ",") {
            let [first, rest @ ..] = parts else { continue };
            let row =
                |select: &Select| select.fields.iter().map(|field| &*field.value.sql).collect::<Vec<_>>().join(", ");
            let part = if rest.is_empty() {
                format!("SELECT {}{}{}", if first.is_distinct { "DISTINCT " } else { "" }, row(first), first.clauses)
            } else {
                format!("VALUES ({})", parts.iter().map(row).collect::<Vec<_>>().join("), ("))
            };
            sql = match first.operator {
                "" => part,
                "INTERSECT" => format!("({sql}) INTERSECT {part}"),
                operator => format!("{sql} {operator} {part}"),
            };
        }
        Ok((sql, selects.into_iter().next().ok_or("VALUES lacks its rows")?.fields))
    }

    /// Converts each column of all parts to one kind. The first part gives the column its name, affinity and collation.
    fn unify_columns(&self, selects: &mut [Select]) -> Result<(), Untranslatable> {
        let width = selects.first().map_or(0, |first| first.fields.len());
        if selects.iter().any(|select| select.fields.len() != width) {
            return Err("the parts of a query differ in their number of columns".to_owned());
        }
        for at in 0..width {
            let values: Vec<Expr> = selects.iter().map(|select| select.fields[at].value.clone()).collect();
            let doubt = selects.iter().find_map(|select| select.fields[at].doubt.clone());
            let (kind, converted) = self.unify(&values)?;
            let (affinity, is_nocase) = (values[0].affinity, values[0].is_nocase && kind == ValueKind::Text);
            let (is_ascii, is_iso) = (values.iter().all(|it| it.is_ascii), values.iter().all(|it| it.is_iso));
            for (select, sql) in selects.iter_mut().zip(converted) {
                let field = &mut select.fields[at];
                // The parts of a recursive query must have the very same type.
                let is_narrow = kind == ValueKind::Integer && field.value.affinity != Affinity::Number;
                let cast = if is_nocase {
                    "::citext"
                } else if is_narrow {
                    "::bigint"
                } else {
                    ""
                };
                field.value = Expr { affinity, is_nocase, is_ascii, is_iso, ..Expr::new(kind, sql + cast) };
                field.doubt.clone_from(&doubt);
            }
        }
        Ok(())
    }
}

/// The result column with this number, from 1.
fn column_at_ordinal(fields: &[Field], place: i64) -> Option<&Field> {
    fields.get(usize::try_from(place).ok()?.checked_sub(1)?)
}

/// Takes the tokens up to the next clause.
fn take_clause<'t>(cursor: &mut SqliteTokenCursor<'t>) -> &'t [Token] {
    let tokens = cursor.0;
    let is_start = |at: &usize| match (&tokens[..*at], &tokens[*at..]) {
        ([.., before], _) if before.is_any(&["distinct", "."]) => false,
        (_, [word, rest @ ..]) if word.is("window") => rest.get(1).is_some_and(|next| next.is("as")),
        _ => tokens[*at].is_any(&CLAUSE_KEYWORDS),
    };
    cursor.0.split_off(..(0..tokens.len()).find(is_start).unwrap_or(tokens.len())).unwrap_or_default()
}

/// Translates what follows a key of `ORDER BY`. NULL is SQLite's smallest value, and PostgreSQL's greatest.
pub fn sort_direction(cursor: &mut SqliteTokenCursor<'_>) -> String {
    let direction = cursor.eat_any(&["ASC", "DESC"]).unwrap_or("ASC");
    let usual = if direction == "ASC" { "NULLS FIRST" } else { "NULLS LAST" };
    format!("{direction} {}", cursor.eat_any(&["NULLS FIRST", "NULLS LAST"]).unwrap_or(usual))
}
