//! MERGE: one query joins the source to the table, chooses an action for each row, and computes the new values.
//!
//! ```text
//!   source LEFT JOIN table ─► action := CASE WHEN matched AND a THEN 0 WHEN NOT matched THEN 1 END
//!                          ─► CASE WHEN action = 0 THEN value END, ...
//! ```
//! So the defaults and subqueries of an action are evaluated only for the rows that take it.

use super::insert::placeholder_source;
use super::rules::WriteKinds;
use crate::binder::query::select::extend_with_columns;
use crate::binder::scope::{QueryLevel, Scope};
use crate::binder::{Binder, BoundPlan};
use crate::catalog::Table;
use crate::catalog::access::acl::Rights;
use crate::plan::logical::{Col, Query, Rel};
use crate::plan::{self, CompareOp, Expr, JoinKind, LockSpec, MergeAction};
use quorate_base::{LockMode, LockWait};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use sqlparser::ast::{self, Spanned};
use std::sync::Arc;

/// The WHEN clauses as far as they are bound.
struct BoundMergeClauses {
    table: Arc<Table>,
    alias: String,
    /// Whether a row of the source has a partner in the table.
    is_matched: Expr,
    /// The index of the action that a row takes.
    chosen: Col,
    conditions: Vec<Expr>,
    actions: Vec<MergeAction>,
    /// Subqueries that set several columns.
    rows: Vec<(Col, Expr)>,
    values: Vec<(Col, Expr)>,
    /// For unmatched and for matched rows: whether an unconditional clause has already taken all of them.
    exhausted: [bool; 2],
}

impl Binder<'_> {
    pub(in crate::binder) fn merge(&mut self, merge: &ast::Merge) -> Result<BoundPlan> {
        self.tag = "MERGE";
        let ast::Merge { merge_token, optimizer_hints: _, into: _, table, source, on, clauses: given, output } = merge;
        let span = merge_token.0.span;
        self.refuse_if(output.is_some(), "RETURNING in MERGE", "Use INSERT ... ON CONFLICT ... RETURNING.", span)?;
        if given.is_empty() {
            return self.fail(SqlState::SYNTAX_ERROR, "MERGE needs a WHEN clause".into(), span);
        }
        let named = table;
        let (table, alias, columns, own) = self.merge_target(named)?;
        let (source, of_source) = self.bind_table_factor(source, None)?;
        self.check_unique_aliases(&own, &of_source, span)?;
        let both = own.join(of_source.clone());
        let on = self.in_scope("JOIN conditions", &both, |binder| binder.merge_condition(on, "JOIN/ON"))?;
        // A partitioned table has no rows of its own that could match.
        let on =
            if crate::binder::partition::is_only(named, &table) { Expr::And(vec![Expr::bool(false), on]) } else { on };
        let key = table.primary.columns.first().and_then(|key| table.column_position(key.column));
        let key = key.ok_or_else(|| Error::internal("a table without a key"))?;
        let mut clauses = BoundMergeClauses {
            is_matched: Expr::Distinct {
                left: Box::new(columns[key].expr()),
                right: Box::new(Expr::null(columns[key].ty.clone())),
                negated: false,
            },
            chosen: self.new_col(Type::Int4),
            table,
            alias,
            conditions: Vec::new(),
            actions: Vec::new(),
            rows: Vec::new(),
            values: Vec::new(),
            exhausted: [false; 2],
        };
        for clause in given {
            let scope = if clause.clause_kind == ast::MergeClauseKind::Matched { &both } else { &of_source };
            self.in_scope("MERGE WHEN conditions", scope, |binder| binder.merge_clause(clause, &mut clauses))?;
        }
        self.build_merge_plan(clauses, columns, source, on)
    }

    /// The table, the name that the statement calls it by, its columns and their names.
    fn merge_target(&mut self, target: &ast::TableFactor) -> Result<(Arc<Table>, String, Vec<Col>, Scope)> {
        self.refuse_table_modifiers(target)?;
        let ast::TableFactor::Table {
            name,
            alias,
            args: None,
            with_hints: _, // refused with the others by `refuse_table_modifiers`
            version: _,
            with_ordinality: _,
            partitions: _,
            json_path: _,
            sample: _,
            index_directives: _,
            inheritance: _,
        } = target
        else {
            return Err(
                self.locate_error(Error::unsupported("only tables can be changed", "Name a table."), target.span())
            );
        };
        let alias = alias.as_ref().map(|alias| self.alias(alias)).transpose()?;
        let has_columns = alias.as_ref().is_some_and(|alias| !alias.columns.is_empty());
        self.refuse_if(has_columns, "an alias with columns", "Use the names of the table's columns.", target.span())?;
        let is_view = matches!(self.relation(name)?, crate::catalog::Relation::Table(table) if table.view.is_some());
        self.refuse_if(is_view, "MERGE into a view", "Name a table.", target.span())?;
        let table = self.table_named(name)?;
        self.record_note(|notes| notes.targets.push((table.id.0, name.span())));
        let alias = alias.map_or_else(|| table.name.clone(), |alias| alias.name);
        let row = self.target_row_scope(&table, &alias);
        Ok((table, alias, row.cols, Scope::of_table(row.table)))
    }

    fn in_scope<T>(
        &mut self,
        clause: &'static str,
        scope: &Scope,
        bind: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        self.levels.push(QueryLevel::with_scope(clause, scope.clone()));
        let bound = bind(self);
        self.levels.pop();
        bound
    }

    fn merge_condition(&mut self, condition: &ast::Expr, clause: &str) -> Result<Expr> {
        let bound = self.expr(condition)?;
        self.coerce_to_boolean(bound, clause, condition.span())
    }

    fn merge_clause(&mut self, clause: &ast::MergeClause, clauses: &mut BoundMergeClauses) -> Result<()> {
        use ast::MergeClauseKind as K;
        let ast::MergeClause { when_token, clause_kind, predicate, action } = clause;
        let span = when_token.0.span;
        self.refuse_if(
            *clause_kind == K::NotMatchedBySource,
            "WHEN NOT MATCHED BY SOURCE",
            "Use UPDATE or DELETE with NOT EXISTS.",
            span,
        )?;
        let is_matched = *clause_kind == K::Matched;
        if std::mem::replace(&mut clauses.exhausted[usize::from(is_matched)], predicate.is_none()) {
            let message = "unreachable WHEN clause specified after unconditional WHEN clause".to_string();
            return self.fail(SqlState::SYNTAX_ERROR, message, span);
        }
        let side =
            Expr::IsTruth { input: Box::new(clauses.is_matched.clone()), value: Some(is_matched), negated: false };
        let predicate = predicate.as_ref().map(|predicate| self.merge_condition(predicate, "WHEN")).transpose()?;
        let action = self.merge_action(action, clauses)?;
        clauses.conditions.push(Expr::and([side].into_iter().chain(predicate).collect()));
        clauses.actions.push(action);
        Ok(())
    }

    fn merge_action(&mut self, action: &ast::MergeAction, clauses: &mut BoundMergeClauses) -> Result<MergeAction> {
        let table = clauses.table.clone();
        // The values come after the old row and the index of the action.
        let first = table.columns.len() + 1 + clauses.values.len();
        let is_chosen =
            Expr::compare(CompareOp::Eq, clauses.chosen.expr(), action_number_literal(clauses.actions.len()));
        let if_chosen = |value: Expr| Expr::Case {
            ty: value.ty().clone(),
            branches: vec![(is_chosen.clone(), value)],
            otherwise: None,
        };
        let (action, values) = match action {
            ast::MergeAction::Insert(ast::MergeInsertExpr {
                insert_token: _,
                columns,
                kind_token: _,
                kind: ast::MergeInsertKind::Values(values),
                insert_predicate: overriding @ (None | Some(ast::Expr::Identifier(_))),
            }) => {
                // See `parser::statement::merge`.
                let overriding = overriding.as_ref().map(|whose| match whose.to_string().as_str() {
                    "USER" => ast::InsertOverriding::User,
                    _ => ast::InsertOverriding::System,
                });
                (MergeAction::Insert(first), self.bind_merge_insert_row(&table, columns, overriding.as_ref(), values)?)
            }
            ast::MergeAction::Update(ast::MergeUpdateExpr {
                update_token: _,
                kind: ast::MergeUpdateKind::Set(assignments),
                update_predicate: None,
                delete_predicate: None,
            }) => {
                let mut set = self.assignments(&table, &clauses.alias, assignments)?;
                clauses.rows.extend(
                    self.hoist_shared_row_subqueries(&mut set).into_iter().map(|(col, row)| (col, if_chosen(row))),
                );
                let (places, values): (Vec<usize>, Vec<Expr>) = set.into_iter().unzip();
                (MergeAction::Update(places.into_iter().zip(first..).collect()), values)
            }
            ast::MergeAction::Delete { delete_token: _ } => {
                self.require_row_rights(table.id.0, Rights::DELETE);
                (MergeAction::Delete, Vec::new())
            }
            ast::MergeAction::DoNothing { do_token: _, nothing_token: _ } => {
                self.require_row_rights(table.id.0, Rights::SELECT);
                (MergeAction::Nothing, Vec::new())
            }
            other => {
                let hint = "Use INSERT ... VALUES, UPDATE SET, DELETE or DO NOTHING.";
                return Err(
                    self.locate_error(Error::unsupported("this action of MERGE is not supported", hint), other.span())
                );
            }
        };
        for value in values {
            self.add_computed_column(if_chosen(value), &mut clauses.values);
        }
        Ok(action)
    }

    /// The statement of the bound clauses; `columns` are those of the table.
    fn build_merge_plan(
        &mut self,
        clauses: BoundMergeClauses,
        columns: Vec<Col>,
        source: Rel,
        on: Expr,
    ) -> Result<BoundPlan> {
        let BoundMergeClauses { table, alias, is_matched: _, chosen, conditions, actions, rows, values, exhausted } =
            clauses;
        let (mut inserts, mut updates, mut deletes) = (false, Vec::new(), false);
        for action in &actions {
            match action {
                MergeAction::Insert(_) => inserts = true,
                MergeAction::Update(set) => updates.extend(set.iter().map(|(place, _)| *place)),
                MergeAction::Delete => deletes = true,
                MergeAction::Nothing => {}
            }
        }
        let mode = if deletes || self.needs_key_lock_on_read(&table, &updates) {
            LockMode::Update
        } else {
            LockMode::NoKeyUpdate
        };
        let lock =
            (deletes || !updates.is_empty()).then_some(LockSpec { mode, wait: LockWait::Wait, must_hold: false });
        let first = columns.first().map(|col| col.id);
        let target = Box::new(Rel::Table {
            table: table.clone(),
            columns: columns.clone(),
            alias,
            lock,
            view: None,
            has_policy_fence: false,
        });
        let kind = if inserts { JoinKind::Left } else { JoinKind::Inner };
        let joined = Rel::Join { left: Box::new(source), right: target, kind, on, lateral: false };
        let branches = conditions.into_iter().zip((0..).map(action_number_literal)).collect();
        let choice = vec![(chosen.clone(), Expr::Case { branches, otherwise: None, ty: Type::Int4 })];
        let changes_all = exhausted[1] && !actions.iter().any(|action| matches!(action, MergeAction::Nothing));
        let locked = match changes_all {
            true => extend_with_columns(Rel::Lock { input: Box::new(joined), condition: None }, choice),
            false => Rel::Lock {
                input: Box::new(extend_with_columns(joined, choice)),
                condition: Some(modifies_row_condition(&chosen, &actions)),
            },
        };
        let columns = columns.into_iter().chain([chosen]).chain(values.iter().map(|(col, _)| col.clone())).collect();
        let rel = [rows, values].into_iter().fold(locked, extend_with_columns);
        let mut rules = self.write_rules(&table, WriteKinds { inserts, updates: &updates, deletes })?;
        self.secure_merge(&mut rules, first, &actions)?;
        Ok(BoundPlan::Merge(
            Box::new(plan::Merge { table, source: placeholder_source(), passed: Vec::new(), actions, rules }),
            Query { rel, columns },
        ))
    }
}

/// The condition that the `chosen` one of `actions` updates or deletes its row.
fn modifies_row_condition(chosen: &Col, actions: &[MergeAction]) -> Expr {
    let changing = (0..actions.len()).filter(|at| matches!(actions[*at], MergeAction::Update(_) | MergeAction::Delete));
    Expr::Or(changing.map(|at| Expr::compare(CompareOp::Eq, chosen.expr(), action_number_literal(at))).collect())
}

fn action_number_literal(place: usize) -> Expr {
    Expr::literal(Value::Int4(place as i32), Type::Int4)
}
