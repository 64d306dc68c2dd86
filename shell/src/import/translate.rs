//! SQLite's expressions and queries in PostgreSQL's dialect, token by token.
//!
//! ```text
//!   ifnull(Name, "none") LIKE 'a%' AND done = 1      coalesce("Name", 'none') ILIKE 'a%' AND done = '1'
//! ```
//! The translation knows names, and the spellings that differ. Whether the result has a meaning is for the database to say.

use super::lex::{Cursor, Token, list};
use super::schema::{Column, Table};
use super::types::Type;
use super::value::Value;
use crate::render::quoted;
use crate::repl::literal;

/// Words that are no names where they stand alone, even if a column is called so.
const KEYWORDS: [&str; 57] = [
    "all",
    "and",
    "as",
    "asc",
    "between",
    "by",
    "case",
    "cross",
    "desc",
    "distinct",
    "else",
    "end",
    "escape",
    "except",
    "exists",
    "false",
    "filter",
    "following",
    "from",
    "full",
    "group",
    "having",
    "in",
    "inner",
    "intersect",
    "is",
    "isnull",
    "join",
    "left",
    "limit",
    "materialized",
    "natural",
    "not",
    "notnull",
    "null",
    "nulls",
    "offset",
    "on",
    "or",
    "order",
    "outer",
    "over",
    "partition",
    "preceding",
    "recursive",
    "right",
    "select",
    "then",
    "true",
    "unbounded",
    "union",
    "using",
    "values",
    "when",
    "where",
    "window",
    "with",
];

/// Keywords of a window's frame, which are also common names of columns.
const FRAME_WORDS: [&str; 7] = ["rows", "range", "groups", "current", "row", "first", "last"];

/// The names of the column that SQLite adds to a table.
const ROWID: [&str; 3] = ["rowid", "oid", "_rowid_"];

/// Functions that both dialects have, with one meaning.
const SAME: [&str; 44] = [
    "abs",
    "avg",
    "ceil",
    "ceiling",
    "coalesce",
    "concat",
    "concat_ws",
    "cos",
    "count",
    "cume_dist",
    "dense_rank",
    "exp",
    "first_value",
    "floor",
    "lag",
    "last_value",
    "lead",
    "length",
    "ln",
    "log10",
    "lower",
    "ltrim",
    "max",
    "min",
    "mod",
    "nth_value",
    "ntile",
    "nullif",
    "percent_rank",
    "pi",
    "pow",
    "power",
    "rank",
    "replace",
    "row_number",
    "rtrim",
    "sign",
    "sin",
    "sqrt",
    "string_agg",
    "substr",
    "substring",
    "sum",
    "upper",
];

/// Other calls: the name, the number of arguments, and the SQL with `#` for each argument in turn.
const CALLS: [(&str, usize, &str); 12] = [
    ("ifnull", 2, "coalesce(#, #)"),
    ("iif", 3, "CASE WHEN # THEN # ELSE # END"),
    ("instr", 2, "strpos(#, #)"),
    ("trim", 1, "btrim(#)"),
    ("trim", 2, "btrim(#, #)"),
    ("round", 1, "round((#)::numeric)"),
    ("round", 2, "round((#)::numeric, #)"),
    ("group_concat", 1, "string_agg((#)::text, ',')"),
    ("group_concat", 2, "string_agg((#)::text, #)"),
    ("date", 1, "(#)::date"),
    ("unicode", 1, "ascii(#)"),
    ("char", 1, "chr(#)"),
];

/// SQLite's clock is in UTC, and counts seconds.
const NOW: &str = "date_trunc('second', now() AT TIME ZONE 'UTC')";

/// Why there is no translation.
pub type Refusal = String;

/// A table or a view, as expressions see it.
#[derive(Clone, Debug)]
pub struct Relation {
    pub name: String,
    /// The name of each column, and whether it is a boolean.
    pub columns: Vec<(String, bool)>,
}

impl From<&Table> for Relation {
    fn from(table: &Table) -> Relation {
        let columns = table.columns.iter().map(|column| (column.name.clone(), column.ty == Type::Boolean)).collect();
        Relation { name: table.name.clone(), columns }
    }
}

/// The names that an expression may use. SQLite ignores their case; here each must be spelled as it was declared.
#[derive(Default)]
pub struct Scope {
    /// Each under its own name, and under its aliases.
    relations: Vec<Relation>,
    /// The names that the query introduces, as first spelled.
    aliases: Vec<String>,
}

impl Scope {
    pub fn of_table(table: &Table) -> Scope {
        Scope { relations: vec![table.into()], aliases: Vec::new() }
    }

    /// Takes in the relations that a query mentions, and its aliases.
    pub fn add_query(&mut self, tokens: &[Token], known: &[Relation]) {
        let name = |token: &Token| token.name().filter(|_| is_name(token));
        for (at, token) in tokens.iter().enumerate() {
            let mut after = Cursor(&tokens[at + 1..]);
            if let Token::Group(inner) = token {
                self.add_query(inner, known);
            } else if let Some(found) = name(token).and_then(|name| find(known, &name, |it| &it.name)) {
                self.relations.push(found.clone());
                after.eat("as");
                self.relations.extend(after.take().and_then(name).map(|name| Relation { name, ..found.clone() }));
            }
            let mut after = Cursor(&tokens[at + 1..]);
            let columns = after.group().unwrap_or_default();
            if is_name(token) && defines_query(after.0) {
                self.aliases.extend(std::iter::once(token).chain(columns).filter_map(name));
            } else if tokens[..at].last().is_some_and(precedes_alias) && !token.is_any(&FRAME_WORDS) {
                self.aliases.extend(name(token));
            }
        }
    }

    fn column(&self, name: &str, owner: Option<&str>) -> Option<&(String, bool)> {
        let owner = owner.and_then(|owner| find(&self.relations, owner, |it| &it.name));
        owner.into_iter().chain(&self.relations).find_map(|relation| find(&relation.columns, name, |it| &it.0))
    }

    /// The SQL for the default of a column.
    pub fn default_of(&self, column: &Column, tokens: &[Token]) -> Result<String, Refusal> {
        if let Some(ty) = clock(tokens) {
            return Ok(if column.ty == Type::Timestamptz { format!("{NOW} AT TIME ZONE 'UTC'") } else { now(ty) });
        }
        // SQLite reads a name in this place as a text.
        let word = if let [Token::Word(text) | Token::Quoted(text)] = tokens { Some(text.clone()) } else { None };
        let Some(value) = Value::of(tokens).or(word.map(|text| Value::Text(text.into_bytes()))) else {
            return self.sql(tokens);
        };
        Ok(column.ty.input(value).map_or("NULL".to_owned(), |text| literal(&String::from_utf8_lossy(&text))))
    }

    pub fn sql(&self, tokens: &[Token]) -> Result<String, Refusal> {
        let is_order_by = |pair: &[Token]| Cursor(pair).eat("order by");
        let Some(at) = tokens.windows(2).position(is_order_by) else { return self.phrase(tokens) };
        let (before, rest) = (&tokens[..at], &tokens[at + 2..]);
        let end = rest.iter().skip(1).position(|token| token.is_any(&["limit", "rows", "range", "groups"]));
        let (terms, after) = rest.split_at(end.map_or(rest.len(), |end| end + 1));
        // NULL is SQLite's smallest value, and PostgreSQL's greatest.
        let term = |term: &[Token]| match term {
            [.., nulls, _] if nulls.is("nulls") => self.phrase(term),
            [.., last] if last.is("desc") => Ok(self.phrase(term)? + " NULLS LAST"),
            _ => Ok(self.phrase(term)? + " NULLS FIRST"),
        };
        let terms = list(terms).map(term).collect::<Result<Vec<_>, _>>()?.join(", ");
        Ok(format!("{} ORDER BY {terms} {}", self.phrase(before)?, self.phrase(after)?))
    }

    fn phrase(&self, tokens: &[Token]) -> Result<String, Refusal> {
        let (mut cursor, mut pieces) = (Cursor(tokens), Vec::new());
        while !cursor.0.is_empty() {
            let before = &tokens[..tokens.len() - cursor.0.len()];
            pieces.push(self.piece(before, &mut cursor)?);
        }
        Ok(pieces.join(" "))
    }

    /// Translates the next token, with those that belong to it.
    fn piece(&self, before: &[Token], cursor: &mut Cursor<'_>) -> Result<String, Refusal> {
        let Some(token) = cursor.take() else { return Ok(String::new()) };
        let is_member = before.last().is_some_and(|dot| dot.is("."));
        match (token, cursor.0) {
            (Token::Word(_) | Token::Quoted(_), [Token::Group(_), ..]) if is_member => {
                Err("it calls a function of a schema".to_owned())
            }
            (Token::Word(_) | Token::Quoted(_), _) if is_member => Ok(self.name(token, before, cursor.0)),
            (Token::Word(_), _) if token.is_any(&["is", "like", "collate"]) => operator(token, cursor),
            (Token::Word(word), _) if !is_name(token) => Ok(word.to_ascii_uppercase()),
            (Token::Word(_), _) if let Some(ty) = clock(std::slice::from_ref(token)) => Ok(now(ty)),
            (Token::Word(_) | Token::Quoted(_), [Token::Group(arguments), rest @ ..]) if !defines_query(rest) => {
                cursor.take();
                self.call(token, arguments)
            }
            (Token::Word(_) | Token::Quoted(_), _) => Ok(self.name(token, before, cursor.0)),
            (Token::Group(inner), _) if self.compares_boolean(before) => {
                let items = list(inner).map(|item| truth(item).map_or_else(|| self.sql(item), Ok));
                Ok(format!("({})", items.collect::<Result<Vec<_>, _>>()?.join(", ")))
            }
            (Token::Group(inner), _) => Ok(format!("({})", self.sql(inner)?)),
            (Token::Symbol("=="), _) => Ok("=".to_owned()),
            (Token::Symbol(";"), _) => Err("it holds a semicolon".to_owned()),
            (Token::Symbol(symbol), _) => Ok((*symbol).to_owned()),
            _ => {
                let token = std::slice::from_ref(token);
                truth(token).filter(|_| self.compares_boolean(before)).map_or_else(|| constant(token), Ok)
            }
        }
    }

    fn name(&self, token: &Token, before: &[Token], after: &[Token]) -> String {
        let spelled = token.name().unwrap_or_default();
        let owner = if let [.., owner, Token::Symbol(".")] = before { owner.name() } else { None };
        let column = self.column(&spelled, owner.as_deref()).map(|(name, _)| name);
        let relation = find(&self.relations, &spelled, |it| &it.name).map(|it| &it.name);
        let is_relation = after.first().is_some_and(|dot| dot.is("."))
            || before.last().is_some_and(|word| word.is_any(&["from", "join"]));
        let declared = if is_relation { relation.or(column) } else { column.or(relation) };
        // A column of a subquery may be named by its expression.
        let may_be_hidden = spelled.contains('(') || ROWID.iter().any(|name| name.eq_ignore_ascii_case(&spelled));
        match (declared.or_else(|| find(&self.aliases, &spelled, |it| it)), token) {
            (Some(declared), _) => quoted(declared),
            // SQLite reads an unknown name in double quotes as a text.
            (None, Token::Quoted(text)) if !may_be_hidden && !is_relation && owner.is_none() => literal(text),
            // A word of a frame, such as ROWS.
            (None, Token::Word(_)) if token.is_any(&FRAME_WORDS) => spelled,
            _ => quoted(&spelled),
        }
    }

    /// Whether these tokens end in a boolean column and a comparison.
    fn compares_boolean(&self, before: &[Token]) -> bool {
        let operators = ["=", "==", "<>", "!=", "in", "is", "not"];
        let operand = before.iter().rposition(|token| !token.is_any(&operators)).filter(|at| at + 1 < before.len());
        let column = operand.filter(|at| is_name(&before[*at])).and_then(|at| self.column(&before[at].name()?, None));
        column.is_some_and(|(_, is_boolean)| *is_boolean)
    }

    fn call(&self, function: &Token, inner: &[Token]) -> Result<String, Refusal> {
        let name = function.name().unwrap_or_default().to_ascii_lowercase();
        let whole = [function.clone(), Token::Group(inner.to_vec())];
        if let Some(ty) = clock(&whole) {
            return Ok(now(ty));
        } else if is_epoch(&name, inner) {
            return Ok(format!("extract(epoch FROM {NOW})::bigint"));
        } else if name == "cast" {
            return self.cast(inner);
        } else if SAME.contains(&&*name) {
            return Ok(format!("{name}({})", self.sql(inner)?));
        }
        let arguments: Vec<&[Token]> = list(inner).collect();
        let known = CALLS.iter().find(|(known, count, _)| *known == name && *count == arguments.len());
        let (.., template) = known.ok_or_else(|| format!("SQLite's function {name} has no translation"))?;
        let mut parts = template.split('#');
        let first = parts.next().unwrap_or_default().to_owned();
        parts.zip(arguments).try_fold(first, |sql, (part, argument)| Ok(sql + &self.sql(argument)? + part))
    }

    fn cast(&self, inner: &[Token]) -> Result<String, Refusal> {
        let at = inner.iter().rposition(|token| token.is("as")).ok_or("a CAST lacks its type")?;
        let declared: Vec<String> = inner[at + 1..].iter().filter_map(Token::name).collect();
        let value = self.sql(&inner[..at])?;
        Ok(match Type::proposed(&declared.join(" ").to_ascii_lowercase()).first() {
            // SQLite cuts the fraction off, where PostgreSQL rounds.
            Some(Type::Bigint) => format!("trunc(({value})::numeric)::bigint"),
            Some(ty @ (Type::Double | Type::Text | Type::Bytea)) => format!("({value})::{}", ty.sql()),
            _ => format!("({value})::numeric"),
        })
    }
}

fn find<'i, T>(items: &'i [T], name: &str, name_of: impl Fn(&T) -> &String) -> Option<&'i T> {
    items.iter().find(|item| name_of(item).eq_ignore_ascii_case(name))
}

fn is_name(token: &Token) -> bool {
    matches!(token, Token::Word(_) | Token::Quoted(_))
        && !token.is_any(&KEYWORDS)
        && !token.is_any(&["like", "collate"])
}

fn precedes_alias(token: &Token) -> bool {
    let is_operand = !matches!(token, Token::Word(_) | Token::Symbol(_));
    is_operand || is_name(token) || token.is_any(&["as", "end", "null", "true", "false"])
}

/// Whether the name and parentheses before these tokens head a query of `WITH`.
fn defines_query(after: &[Token]) -> bool {
    matches!(after, [word, Token::Group(_), ..] if word.is("as"))
}

/// Translates `IS`, `LIKE` or `COLLATE`.
fn operator(word: &Token, cursor: &mut Cursor<'_>) -> Result<String, Refusal> {
    if word.is("is") {
        let not = cursor.eat("not");
        let is_standard = cursor.0.first().is_some_and(|next| next.is_any(&["null", "true", "false", "distinct"]));
        let sql = [["IS NOT DISTINCT FROM", "IS DISTINCT FROM"], ["IS", "IS NOT"]];
        return Ok(sql[usize::from(is_standard)][usize::from(not)].to_owned());
    }
    if word.is("collate") {
        return match cursor.take().and_then(Token::name).unwrap_or_default().to_ascii_lowercase().as_str() {
            "binary" => Ok("::text".to_owned()),
            "nocase" => Ok("::citext".to_owned()),
            other => Err(format!("there is no collation {other}")),
        };
    }
    // SQLite's LIKE ignores case, and has no escape character unless one is named.
    match cursor.0 {
        [Token::Text(pattern), rest @ ..] if pattern.contains(&b'\\') && !Cursor(rest).eat("escape") => {
            cursor.take();
            Ok(format!("ILIKE {}", literal(&String::from_utf8_lossy(pattern).replace('\\', "\\\\"))))
        }
        _ => Ok("ILIKE".to_owned()),
    }
}

fn constant(token: &[Token]) -> Result<String, Refusal> {
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    match Value::of(token).ok_or("it holds a malformed number")? {
        value @ Value::Blob(_) => Ok(literal(&text(Type::Bytea.input(value).unwrap_or_default())) + "::bytea"),
        value @ Value::Text(_) => value.text().map(literal).ok_or_else(|| format!("it holds {}", value.describe())),
        Value::Real(number) if number.is_infinite() => Ok("'Infinity'::float8".to_owned()),
        value => Ok(text(value.into_bytes())),
    }
}

/// 0 or 1 as a literal without a type, which compares with a boolean as well as with a number.
fn truth(tokens: &[Token]) -> Option<String> {
    let [Token::Number(digit)] = tokens else { return None };
    (digit == "0" || digit == "1").then(|| literal(digit))
}

/// The type in which this expression gives the present time.
fn clock(tokens: &[Token]) -> Option<Type> {
    let function = match tokens {
        [Token::Group(inner)] => return clock(inner),
        [Token::Word(word)] => word.to_ascii_lowercase().strip_prefix("current_")?.replace("timestamp", "datetime"),
        [Token::Word(word), Token::Group(arguments)] if is_now(arguments) => word.to_ascii_lowercase(),
        _ => return None,
    };
    let types = [("datetime", Type::Timestamp), ("date", Type::Date), ("time", Type::Time)];
    types.into_iter().find(|(name, _)| *name == function).map(|(_, ty)| ty)
}

fn now(ty: Type) -> String {
    format!("({NOW})::{}", ty.sql())
}

fn is_now(arguments: &[Token]) -> bool {
    arguments.is_empty() || matches!(arguments, [Token::Text(text)] if text.eq_ignore_ascii_case(b"now"))
}

/// Whether the call gives the seconds since 1970.
fn is_epoch(function: &str, arguments: &[Token]) -> bool {
    match (function, arguments) {
        ("unixepoch", _) => is_now(arguments),
        ("strftime", [Token::Text(format), _, time @ ..]) => format == b"%s" && is_now(time),
        _ => false,
    }
}
