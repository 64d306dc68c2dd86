//! The target of ON CONFLICT: the unique indexes and exclusion constraints whose conflicts are meant.

use crate::binder::Binder;
use crate::binder::scope::{ident, name_parts, name_span};
use crate::binder::stored::notes::ImpliedCasts;
use crate::catalog::access::acl::Rights;
use crate::catalog::{Index, IndexId, Table};
use crate::parser;
use crate::plan::analysis::implication::{ConstantOrigin, implies, normalize_condition, normalize_value};
use crate::plan::{Expr, ParameterizedConflictTarget};
use quorate_types::Collation;
use quorate_types::error::{Error, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::Span;

/// The constants of a target are read like those of the index that it repeats.
const TARGET_CONSTANT_ORIGIN: ConstantOrigin<'static> = ConstantOrigin::Stored;

impl Binder<'_> {
    /// The indexes that a target names; without one, all that keep rows out. If parameters decide between them, they are
    /// candidates, and the second result has their conditions.
    pub(in crate::binder) fn arbiters(
        &mut self,
        table: &Table,
        alias: &str,
        target: Option<&ast::ConflictTarget>,
    ) -> Result<(Vec<IndexId>, Option<ParameterizedConflictTarget>)> {
        let mut open = None;
        let found = match target {
            None => table.all_indexes().filter(|index| index.is_unique_or_exclusion()).collect(),
            Some(ast::ConflictTarget::Columns { columns, predicate }) => {
                self.infer_arbiter_indexes(table, alias, columns, predicate.as_ref(), &mut open)?
            }
            Some(ast::ConflictTarget::OnConstraint(name)) => vec![self.named_arbiter(table, name)?],
        };
        if found.iter().any(|index| index.deferral.is_deferrable()) {
            let message =
                "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters";
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        }
        for column in found.iter().filter(|_| target.is_some()).flat_map(|index| index.used_columns()) {
            self.require_column_right(table.id.0, Rights::SELECT, column);
        }
        Ok((found.iter().map(|index| index.id).collect(), open))
    }

    /// The indexes that match a target. One that repeats an index of an earlier release is read as the text of that index is.
    fn infer_arbiter_indexes<'t>(
        &mut self,
        table: &'t Table,
        alias: &str,
        keys: &[ast::Ident],
        predicate: Option<&ast::Expr>,
        open: &mut Option<ParameterizedConflictTarget>,
    ) -> Result<Vec<&'t Index>> {
        let mut casts = ImpliedCasts::default();
        self.record_note(|notes| casts = notes.casts.clone());
        let mut found = self.matching_unique_indexes(table, alias, keys, predicate, open)?;
        if found.is_empty() && self.is_new_text() {
            self.record_note(|notes| notes.casts = casts);
            self.reads_as_stored = true;
            found = self.matching_unique_indexes(table, alias, keys, predicate, open).unwrap_or_default();
            self.reads_as_stored = false;
        }
        if found.is_empty() {
            return Err(self.locate_error(
                ParameterizedConflictTarget::no_matching_index_error(),
                keys.first().map_or(Span::empty(), |key| key.span),
            ));
        }
        Ok(found)
    }

    /// The unique indexes with exactly these keys, in any order, whose predicates follow from that of the target.
    fn matching_unique_indexes<'t>(
        &mut self,
        table: &'t Table,
        alias: &str,
        keys: &[ast::Ident],
        predicate: Option<&ast::Expr>,
        open: &mut Option<ParameterizedConflictTarget>,
    ) -> Result<Vec<&'t Index>> {
        let wanted = keys.iter().map(|key| self.target_key(table, key)).collect::<Result<Vec<Expr>>>()?;
        let mut collated = Vec::new();
        for (key, value) in keys.iter().zip(&wanted) {
            collated.extend(self.target_collation(key)?.map(|collation| (value, collation)));
        }
        let aliased = |table: &Table| Table { name: alias.to_owned(), ..table.clone() };
        let written = predicate.map_or(Ok(Expr::bool(true)), |tree| self.row_condition(&aliased(table), tree))?;
        let fact = normalize_condition(&written, TARGET_CONSTANT_ORIGIN);
        let (mut found, mut others) = (Vec::new(), Vec::new());
        for index in table.all_indexes().filter(|index| index.unique && index.ready) {
            let bound = self.bound_index(table, index)?;
            let mut computed = bound.keys.iter().map(|key| normalize_value(key, TARGET_CONSTANT_ORIGIN));
            let columns =
                index.columns.iter().map(|key| table.column_position(key.column).map(|place| column_at(table, place)));
            let own: Vec<Expr> = columns.filter_map(|column| column.or_else(|| computed.next())).collect();
            let has_equality = |(value, collation): &(&Expr, Collation)| {
                let rules = (!collation.is_deterministic()).then(|| collation.rules().0);
                let mut keys = own.iter().zip(&index.columns);
                keys.any(|(own, key)| own == *value && key.is_nondeterministic().then_some(key.rules) == rules)
            };
            let has_keys = own.iter().all(|key| wanted.contains(key)) && wanted.iter().all(|key| own.contains(key));
            if has_keys && collated.iter().all(has_equality) {
                match bound.predicate.map(|predicate| normalize_condition(&predicate, TARGET_CONSTANT_ORIGIN)) {
                    Some(predicate) if !implies(&fact, &predicate) => others.push((index, predicate)),
                    _ => found.push(index),
                }
            }
        }
        let is_open = !others.is_empty() && written.any(&mut |part| matches!(part, Expr::Parameter { .. }));
        self.refuse_if_auto_parameterized(is_open)?;
        // The statements of routines are not planned with their values.
        if is_open && self.variables.is_none() {
            let certain = found.iter().map(|index| index.id).collect();
            found.extend(others.iter().map(|(index, _)| *index));
            let candidates = others.into_iter().map(|(index, predicate)| (index.id, predicate)).collect();
            *open = Some(ParameterizedConflictTarget { condition: written, certain, candidates });
        }
        Ok(found)
    }

    /// The COLLATE of a key. It chooses among indexes in which different strings are equal.
    fn target_collation(&self, key: &ast::Ident) -> Result<Option<Collation>> {
        let Some(parsed) = parser::unpack_conflict_key(self.places, key)? else { return Ok(None) };
        match crate::binder::deparse::strip_parentheses(&parsed.column.expr) {
            ast::Expr::Collate { expr: _, collation } => self.collation(collation).map(Some),
            _ => Ok(None),
        }
    }

    fn target_key(&mut self, table: &Table, key: &ast::Ident) -> Result<Expr> {
        let Some(parsed) = parser::unpack_conflict_key(self.places, key)? else {
            return Ok(column_at(
                table,
                self.target_column(table, self.current_target_column_name(table, &ident(key), key.span), key.span)?,
            ));
        };
        let ast::OrderByOptions { sort, nulls_first } = &parsed.column.options;
        if sort.is_some() || nulls_first.is_some() {
            let words = if sort.is_some() { "ASC/DESC" } else { "NULLS FIRST/LAST" };
            let message = format!("{words} is not allowed in ON CONFLICT clause");
            return self.fail(SqlState::INVALID_COLUMN_REFERENCE, message, key.span);
        }
        // Operator classes do not distinguish unique indexes here: all order alike.
        let bound = self.bare_key_expr(&parsed).and_then(|tree| self.row_expr(table, tree, "index expressions"));
        let bound = bound.and_then(|bound| self.resolve_unknown_to_text(bound)).map_err(|error| {
            match self.places.span(key.span) {
                Some((start, end)) => error.with_span(start, end),
                None => error,
            }
        })?;
        Ok(normalize_value(&bound, TARGET_CONSTANT_ORIGIN))
    }

    fn named_arbiter<'t>(&self, table: &'t Table, name: &ast::ObjectName) -> Result<&'t Index> {
        let span = name_span(name);
        let [wanted] = name_parts(name)?
            .try_into()
            .or_else(|_| self.fail(SqlState::SYNTAX_ERROR, "a constraint has a name without schema".into(), span))?;
        if let Some(index) = table.all_indexes().find(|index| index.name == wanted && index.is_unique_or_exclusion()) {
            return Ok(index);
        }
        if crate::binder::ddl::table::key::has_constraint(table, &wanted) {
            let message = "constraint in ON CONFLICT clause has no associated index".to_owned();
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, span);
        }
        let message = format!("constraint \"{wanted}\" for table \"{}\" does not exist", table.name);
        self.fail(SqlState::UNDEFINED_OBJECT, message, span)
    }
}

fn column_at(table: &Table, place: usize) -> Expr {
    Expr::column(place, table.columns[place].ty.clone())
}
