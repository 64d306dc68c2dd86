//! WITH: named queries, and references to them.
//!
//! After RECURSIVE, a query may name those that follow it. Its binding then stops, and restarts once that query is
//! bound.

use super::from::FromSource;
use super::refuse::FromAlias;
use crate::binder::Binder;
use crate::binder::dml::changes::data_modifying_statement;
use crate::binder::scope::ScopeColumn;
use crate::plan::logical::{Col, ColId, Query, Rel};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, meter};
use sqlparser::ast;
use sqlparser::tokenizer::Span;
use std::collections::BTreeSet;

/// A WITH query in scope.
#[derive(Clone, Debug)]
pub(in crate::binder) struct CteName {
    pub(in crate::binder) name: String,
    pub(super) meaning: CteBinding,
    pub(in crate::binder) columns: Vec<(String, Type)>,
}

/// The meaning of a WITH query's name at the point that is being bound.
#[derive(Clone, Debug)]
pub(super) enum CteBinding {
    /// A query of the statement. The fields are those of [`Rel::Cte`].
    Query { index: usize, outer: Vec<Col>, shape: Option<usize>, may_copy: bool },
    /// A change of rows without RETURNING.
    NoRows,
    /// A query of WITH RECURSIVE that is not bound yet.
    Later,
    /// A query that waits for one that it names.
    Waiting,
    /// The query that is being bound, at a point where it may not refer to itself. The reason completes the message.
    Forbidden(&'static str),
    /// The rows of the last round of a recursion, and the number of references to them so far.
    WorkTable(Col, usize),
}

/// One query of a WITH clause.
pub(in crate::binder) struct CteDefinition<'a> {
    pub(in crate::binder) alias: FromAlias,
    pub(in crate::binder) query: &'a ast::Query,
    /// MATERIALIZED or NOT MATERIALIZED, if either is written.
    pub(super) is_materialized: Option<bool>,
}

impl Binder<'_> {
    /// Binds the queries of a WITH clause, and brings their names into scope.
    pub(in crate::binder) fn bind_with_clause(&mut self, with: &ast::With) -> Result<()> {
        let ast::With { with_token: _, recursive, cte_tables } = with;
        let definitions = self.cte_definitions(cte_tables)?;
        let may_change = std::mem::take(&mut self.changes.allowed);
        if let Some(change) = definitions.iter().find(|it| !may_change && data_modifying_statement(it.query).is_some())
        {
            let message = "WITH clause containing a data-modifying statement must be at the top level";
            return Err(self.locate_error(
                Error::unsupported(message, "Move it to the start of the statement."),
                change.alias.span,
            ));
        }
        if *recursive {
            return self.bind_in_dependency_order(&definitions);
        }
        for definition in &definitions {
            let rows = match data_modifying_statement(definition.query) {
                Some(statement) => self.bind_data_modifying_cte(definition.query, statement)?,
                None => Some(self.subquery(definition.query)?),
            };
            let cte = self.define_cte(definition, rows)?;
            self.ctes.push(cte);
        }
        Ok(())
    }

    fn cte_definitions<'c>(&self, ctes: &'c [ast::Cte]) -> Result<Vec<CteDefinition<'c>>> {
        let mut definitions: Vec<CteDefinition<'c>> = Vec::with_capacity(ctes.len());
        let mut names = BTreeSet::new();
        for ast::Cte { alias, query, from, materialized, closing_paren_token: _ } in ctes {
            let alias = self.alias(alias)?;
            self.refuse_alias_types(&alias)?;
            self.refuse_if(from.is_some(), "FROM after a WITH query", "Leave it out.", alias.span)?;
            if !names.insert(alias.name.clone()) {
                let message = format!("WITH query name \"{}\" specified more than once", alias.name);
                return self.fail(SqlState::DUPLICATE_ALIAS, message, alias.span);
            }
            let is_materialized = materialized.map(|written| written == ast::CteAsMaterialized::Materialized);
            definitions.push(CteDefinition { alias, query, is_materialized });
        }
        Ok(definitions)
    }

    /// Binds the queries of WITH RECURSIVE, each after those that it names.
    fn bind_in_dependency_order(&mut self, definitions: &[CteDefinition<'_>]) -> Result<()> {
        let first = self.ctes.len();
        let later = |it: &CteDefinition<'_>| CteName {
            name: it.alias.name.clone(),
            meaning: CteBinding::Later,
            columns: Vec::new(),
        };
        self.ctes.extend(definitions.iter().map(later));
        let own = first..self.ctes.len();
        let mut pending: Vec<usize> = own.clone().rev().collect();
        while let Some(place) = pending.pop() {
            meter::spend(own.len() / 16)?;
            if matches!(self.ctes[place].meaning, CteBinding::Query { .. }) {
                continue;
            }
            let (definition, levels, queries) =
                (&definitions[place - first], self.levels.len(), self.cte_queries.len());
            let bound = match data_modifying_statement(definition.query) {
                Some(statement) => {
                    self.ctes[place].meaning = CteBinding::Forbidden("must not appear in a data-modifying statement");
                    self.bind_data_modifying_cte(definition.query, statement)
                }
                None => self.recursive_query(place, definition).map(Some),
            };
            self.ctes.truncate(own.end);
            if let Some(needed) = self.named_early.take_if(|needed| own.contains(needed)) {
                self.levels.truncate(levels);
                self.cte_queries.truncate(queries);
                self.ctes[place].meaning = CteBinding::Waiting;
                pending.extend([place, needed]);
                continue;
            }
            self.ctes[place] = self.define_cte(definition, bound?)?;
        }
        Ok(())
    }

    /// Adds a bound query to those of the statement.
    fn define_cte(&mut self, definition: &CteDefinition<'_>, rows: Option<(Query, Vec<String>)>) -> Result<CteName> {
        let Some((mut query, names)) = rows else {
            return Ok(CteName {
                name: definition.alias.name.clone(),
                meaning: CteBinding::NoRows,
                columns: Vec::new(),
            });
        };
        let columns = self.cte_columns(&definition.alias, &query, names)?;
        if definition.is_materialized == Some(true) || query.rel.is_volatile() {
            query.rel = Rel::fence(query.rel);
        }
        let (index, outer) = (self.cte_queries.len(), query.outer_columns());
        let shape = self.cte_equivalence_class(&query, &outer)?;
        self.cte_queries.push(query);
        let meaning = CteBinding::Query { index, outer, shape, may_copy: definition.is_materialized == Some(false) };
        Ok(CteName { name: definition.alias.name.clone(), meaning, columns })
    }

    /// The number that equal WITH queries of subqueries have in common, unless each must run for its effects.
    fn cte_equivalence_class(&mut self, query: &Query, outer: &[Col]) -> Result<Option<usize>> {
        if self.levels.is_empty() || query.rel.has_effects() {
            return Ok(None);
        }
        let (known, normalized) = (&self.levels[0].cte_shapes, query.normalized(outer));
        meter::spend(known.len() / 4)?;
        if let Some((shape, _)) = known.iter().find(|(_, other)| *other == normalized) {
            return Ok(Some(*shape));
        }
        // The id of a column is a number that nothing else in the statement has.
        let shape = self.new_col(Type::Bool).id;
        self.levels[0].cte_shapes.push((shape, normalized));
        Ok(Some(shape))
    }

    /// The columns of a query under the names that its alias gives.
    pub(super) fn cte_columns(
        &self,
        alias: &FromAlias,
        query: &Query,
        mut names: Vec<String>,
    ) -> Result<Vec<(String, Type)>> {
        if alias.columns.len() > names.len() {
            let (name, available, given) = (&alias.name, names.len(), alias.columns.len());
            let message =
                format!("WITH query \"{name}\" has {available} columns available but {given} columns specified");
            return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, alias.span);
        }
        names.iter_mut().zip(&alias.columns).for_each(|(name, given)| name.clone_from(given));
        Ok(names.into_iter().zip(query.columns.iter().map(|col| col.ty.clone())).collect())
    }

    /// A reference to a WITH query, if the name is one.
    pub(super) fn cte_source(
        &mut self,
        name: &str,
        alias: Option<&FromAlias>,
        span: Span,
    ) -> Result<Option<FromSource>> {
        let Some(place) = self.ctes.iter().rposition(|cte| cte.name == name) else { return Ok(None) };
        meter::spend_or_unwind((self.ctes.len() - place) / 4);
        let CteName { name, meaning, columns: named } = self.ctes[place].clone();
        let shown = alias.map_or(&name, |alias| &alias.name);
        let mut columns = Vec::with_capacity(named.len());
        for (name, ty) in named {
            let col = self.table_col(shown, &name, ty, None);
            columns.push(ScopeColumn { name, col, hidden: false });
        }
        let cols = columns.iter().map(|column| column.col.clone()).collect();
        let rel = match meaning {
            CteBinding::Query { index, outer, shape, may_copy } => {
                meter::count_bytes(2 * outer.len() * size_of::<(ColId, Col)>());
                let outer = outer.into_iter().map(|col| (col.id, col)).collect();
                Rel::Cte { index, name: name.clone(), columns: cols, outer, shape, may_copy }
            }
            CteBinding::WorkTable(work, references) => {
                self.ctes[place].meaning = CteBinding::WorkTable(work.clone(), references + 1);
                Rel::WorkTable { name: name.clone(), work, columns: cols }
            }
            CteBinding::NoRows => {
                let message = format!("WITH query \"{name}\" does not have a RETURNING clause");
                return Err(self.locate_error(Error::unsupported(message, "Add RETURNING to it."), span));
            }
            CteBinding::Forbidden(reason) => return self.fail_invalid_recursion(&name, reason, span),
            CteBinding::Later | CteBinding::Waiting => {
                if matches!(meaning, CteBinding::Later) {
                    self.named_early.get_or_insert(place);
                }
                let message = "mutual recursion between WITH items is not implemented";
                return Err(self.locate_error(Error::unsupported(message, "Write one query that names itself."), span));
            }
        };
        Ok(Some((rel, self.aliased_scope(None, &name, columns, alias)?)))
    }

    /// Whether a WITH query in scope reads this column from outside.
    pub(in crate::binder) fn is_read_by_cte(&self, id: ColId) -> bool {
        meter::spend_or_unwind(self.ctes.len() / 4);
        let reads = |outer: &[Col]| outer.iter().any(|col| col.id == id);
        self.ctes.iter().any(|cte| matches!(&cte.meaning, CteBinding::Query { outer, .. } if reads(outer)))
    }
}
