//! The names that an expression may use. SQLite ignores their case; here each is spelled as it was declared.

use super::expr::Expr;
use super::{Translation, Untranslatable};
use crate::import::lex::Token;
use crate::import::value::Value;
use crate::render::quoted;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

/// Maximum nesting of expressions and queries.
const MAX_DEPTH: usize = 200;
/// Maximum bytes of SQL for one expression, and for all parts of a definition together.
const MAX_SQL_BYTES: usize = 1 << 20;
const MAX_TOTAL_SQL_BYTES: usize = 64 << 20;

/// The names of the column that SQLite adds to a table.
const ROWID_NAMES: [&str; 3] = ["rowid", "oid", "_rowid_"];

/// A column of a table, a view or a query.
#[derive(Clone, Debug, Default)]
pub struct Field {
    pub name: String,
    pub value: Expr,
    /// The reason why expressions over the column may differ.
    pub doubt: Option<String>,
    /// SQLite names the column by the text of its expression.
    pub is_unnamed: bool,
    /// The right column of `USING`, which only a qualified name reaches.
    pub is_hidden: bool,
    /// The value of the unqualified name after an outer join with `USING`.
    pub merged: Option<Expr>,
}

impl Field {
    pub fn unqualified(&self) -> Field {
        Field { value: self.merged.as_ref().unwrap_or(&self.value).clone(), merged: None, ..self.clone() }
    }
}

/// A table, a view or a subquery.
#[derive(Clone, Debug, Default)]
pub struct Relation {
    pub name: String,
    pub(super) fields: Vec<Field>,
}

impl Relation {
    /// The result of a query, whose columns get `names` unless that is empty.
    pub(super) fn of_query(name: &str, names: &[String], results: &[Field]) -> Result<Relation, Untranslatable> {
        if !names.is_empty() && names.len() != results.len() {
            return Err(format!("{} names {} of {} columns", quoted(name), names.len(), results.len()));
        }
        let (mut fields, mut taken) = (Vec::new(), BTreeSet::new());
        for (at, result) in results.iter().enumerate() {
            let wanted = names.get(at).unwrap_or(&result.name);
            let mut name = wanted.clone();
            // SQLite numbers a repeated name.
            for count in 1.. {
                if taken.insert(name.to_ascii_lowercase()) {
                    break;
                }
                name = format!("{wanted}:{count}");
            }
            let (value, is_unnamed) = (result.value.renamed(quoted(&name)), result.is_unnamed && names.is_empty());
            fields.push(Field { name, value, doubt: result.doubt.clone(), is_unnamed, ..Field::default() });
        }
        Ok(Relation { name: name.to_owned(), fields })
    }

    /// The relation as an item of `FROM`.
    pub(super) fn aliased(&self, alias: &str) -> Relation {
        let field = |field: &Field| {
            let sql = format!("{}.{}", quoted(alias), quoted(&field.name));
            Field { value: field.value.renamed(sql), ..field.clone() }
        };
        Relation { name: alias.to_owned(), fields: self.fields.iter().map(field).collect() }
    }

    pub(super) fn column_list(&self) -> String {
        self.fields.iter().map(|field| quoted(&field.name)).collect::<Vec<_>>().join(", ")
    }

    pub(super) fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name.eq_ignore_ascii_case(name))
    }
}

/// The place where an expression is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExprPosition {
    Query,
    /// A generated column or the condition of an index, which take only immutable functions.
    Stored,
    /// Like `Stored`; and a query must be able to repeat the expression in order to use the index.
    IndexKey,
}

/// The state of one translation.
pub struct TranslationContext<'a> {
    known: &'a [Relation],
    pub place: ExprPosition,
    doubts: RefCell<BTreeSet<String>>,
    depth: Cell<usize>,
    spent: Cell<usize>,
    subqueries: Cell<usize>,
}

impl TranslationContext<'_> {
    pub fn new(known: &[Relation], place: ExprPosition) -> TranslationContext<'_> {
        TranslationContext {
            known,
            place,
            doubts: RefCell::default(),
            depth: Cell::new(0),
            spent: Cell::new(0),
            subqueries: Cell::new(0),
        }
    }

    pub fn finish(&self, sql: String) -> Translation {
        Translation { sql, doubts: self.doubts.take().into_iter().collect() }
    }
}

/// The names of one query, or of one table.
pub struct Scope<'a> {
    pub context: &'a TranslationContext<'a>,
    outer: Option<&'a Scope<'a>>,
    /// The queries of `WITH`.
    pub defined: Vec<Relation>,
    /// The items of `FROM`.
    pub sources: Vec<Relation>,
    /// The result columns that have an alias.
    pub aliases: Vec<Field>,
    /// The SQL of keys of `GROUP BY`, which a result must repeat as a whole.
    pub keys: Vec<String>,
}

impl<'a> Scope<'a> {
    pub fn new(context: &'a TranslationContext<'a>) -> Scope<'a> {
        Scope { context, outer: None, defined: Vec::new(), sources: Vec::new(), aliases: Vec::new(), keys: Vec::new() }
    }

    pub fn of_table(context: &'a TranslationContext<'a>, table: &Relation) -> Scope<'a> {
        Scope { sources: vec![table.clone()], ..Scope::new(context) }
    }

    pub fn nested_scope(&self) -> Scope<'_> {
        Scope { outer: Some(self), ..Scope::new(self.context) }
    }

    /// Notes a way in which the result may differ from SQLite's.
    pub fn add_caveat(&self, how: impl Into<String>) {
        self.context.doubts.borrow_mut().insert(how.into());
    }

    /// Counts generated SQL against the size limit.
    pub fn charge_sql_bytes(&self, sql: &str) -> Result<(), Untranslatable> {
        self.context.spent.set(self.context.spent.get() + sql.len());
        if sql.len() > MAX_SQL_BYTES || self.context.spent.get() > MAX_TOTAL_SQL_BYTES {
            return Err("its translation is too long".to_owned());
        }
        Ok(())
    }

    /// A number for the name of a subquery without an alias.
    pub fn next_subquery_number(&self) -> usize {
        self.context.subqueries.replace(self.context.subqueries.get() + 1)
    }

    fn scope_chain(&self) -> impl Iterator<Item = &Scope<'a>> {
        std::iter::successors(Some(self), |scope| scope.outer)
    }

    pub fn with_depth_check<T>(&self, step: impl FnOnce() -> Result<T, Untranslatable>) -> Result<T, Untranslatable> {
        let depth = self.context.depth.get();
        if depth == MAX_DEPTH {
            return Err("it nests too deeply".to_owned());
        }
        self.context.depth.set(depth + 1);
        let result = step();
        self.context.depth.set(depth);
        result
    }

    pub fn relation(&self, name: &str) -> Result<&Relation, Untranslatable> {
        let mut relations = self.scope_chain().flat_map(|scope| &scope.defined).chain(self.context.known);
        relations
            .find(|it| it.name.eq_ignore_ascii_case(name))
            .ok_or_else(|| format!("there is no table {}", quoted(name)))
    }

    /// The column that these tokens name, if they are nothing but a name.
    pub fn field(&self, tokens: &[Token]) -> Option<Field> {
        match tokens {
            [name @ (Token::Word(_) | Token::Quoted(_))] if !name.is("null") => {
                let name = name.name()?;
                self.scope_chain().find_map(|scope| {
                    let columns = scope.sources.iter().filter_map(|source| source.field(&name));
                    let mut fields = columns.filter(|field| !field.is_hidden).chain(&scope.aliases);
                    fields.find(|field| field.name.eq_ignore_ascii_case(&name)).map(Field::unqualified)
                })
            }
            [owner, Token::Symbol("."), name] | [_, Token::Symbol("."), owner, Token::Symbol("."), name] => {
                let (owner, name) = (owner.name()?, name.name()?);
                let sources = self.scope_chain().flat_map(|scope| &scope.sources);
                sources.filter(|it| it.name.eq_ignore_ascii_case(&owner)).find_map(|it| it.field(&name)).cloned()
            }
            _ => None,
        }
    }

    /// The value of a column as an operand.
    pub fn operand(&self, field: &Field) -> Expr {
        if let Some(doubt) = &field.doubt {
            self.add_caveat(doubt);
        }
        Expr { name: Some(field.name.clone()), ..field.value.clone() }
    }

    /// The value of a name with its qualifiers.
    pub fn name(&self, tokens: &[Token]) -> Result<Expr, Untranslatable> {
        if let Some(field) = self.field(tokens) {
            return Ok(self.operand(&field));
        }
        let name = tokens.last().and_then(Token::name).unwrap_or_default();
        let mut fields = self.scope_chain().flat_map(|scope| &scope.sources).flat_map(|source| &source.fields);
        let is_rowid = ROWID_NAMES.iter().any(|rowid| rowid.eq_ignore_ascii_case(&name));
        let may_be_column = fields.any(|field| field.is_unnamed) && !name.chars().all(char::is_alphabetic);
        match tokens {
            // SQLite reads an unknown name in double quotes as a text.
            [Token::Quoted(_)] if !(is_rowid || may_be_column && name.contains('(')) => {
                if may_be_column {
                    self.add_caveat(format!("{} is read as a text, not as a column without an alias", quoted(&name)));
                }
                Expr::of_value(Value::Text(name.into_bytes()))
            }
            _ => Err(format!("there is no column {}", quoted(&name))),
        }
    }
}
