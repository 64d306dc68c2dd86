//! WITHIN GROUP: percentiles and the mode, and the rank that a row would have among those of the group.
//!
//! A rank needs no sort. It is made of counts:
//! ```text
//!   rank(5) WITHIN GROUP (ORDER BY x)      1 + count(*) FILTER (WHERE x < 5)
//! ```

use super::call::CallParts;
use crate::binder::Binder;
use crate::binder::query::aggregate_input::strip_implicit_casts;
use crate::plan::analysis::safety::has_effects;
use crate::plan::window::WindowFunction;
use crate::plan::{AggregateCall, AggregateFunction, CompareOp, Expr, Operator, SortKey};
use quorate_types::error::{Result, SqlState};
use quorate_types::{CastKind, Type, Value};
use sqlparser::ast;

/// A call that asks for the rank of the row `direct`.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::binder) struct HypotheticalSetCall {
    rank: WindowFunction,
    direct: Vec<Expr>,
    keys: Vec<SortKey>,
    filter: Option<Expr>,
}

impl Binder<'_> {
    pub(in crate::binder) fn within_group(
        &mut self,
        call: &CallParts<'_>,
        order_by: &[ast::OrderByExpr],
    ) -> Result<Expr> {
        if call.distinct || !call.order_by.is_empty() {
            return self.fail(
                SqlState::SYNTAX_ERROR,
                "cannot use DISTINCT or ORDER BY with WITHIN GROUP".into(),
                call.span,
            );
        }
        let direct = self.args(call)?;
        let first_written = self.written_columns.borrow().len();
        let mut keys = Vec::with_capacity(order_by.len());
        for key in self.sort_by(order_by)? {
            keys.push(SortKey {
                expr: self.bind_sort_expr(key.expr)?,
                descending: key.descending,
                nulls_first: key.nulls_first,
            });
        }
        let filter = call
            .filter
            .map(|it| self.expr(it).and_then(|bound| self.coerce_to_boolean(bound, "FILTER", call.span)))
            .transpose()?;
        let home = self.aggregate_query_level(
            keys.iter().map(|key| &key.expr).chain(&filter),
            &direct,
            first_written,
            call.span,
        )?;
        if let Some(level) = self.levels.get_mut(home) {
            level.per_group.extend(direct.iter().cloned());
        }
        use WindowFunction::{CumeDist, DenseRank, PercentRank, Rank};
        match (AggregateFunction::by_name(&call.name), WindowFunction::named(&call.name)) {
            (Some(function), _) if function.is_ordered_set() && keys.len() == 1 => {
                self.bind_ordered_set_aggregate(function, direct, keys, filter, home, call)
            }
            (_, Some(rank @ (Rank | DenseRank | PercentRank | CumeDist))) if direct.len() == keys.len() => {
                self.bind_hypothetical_aggregate(HypotheticalSetCall { rank, direct, keys, filter }, home, call)
            }
            (Some(function), _) if !function.is_ordered_set() && direct.len() + keys.len() == 1 => {
                let message = format!("{} is not an ordered-set aggregate, so it cannot have WITHIN GROUP", call.name);
                self.fail(SqlState::WRONG_OBJECT_TYPE, message, call.span)
            }
            _ => {
                let types: Vec<Type> =
                    direct.iter().chain(keys.iter().map(|key| &key.expr)).map(|arg| arg.ty().clone()).collect();
                Err(self.no_function_error(&call.name, &types, call.span))
            }
        }
    }

    /// The aggregate takes the key and then the fraction, in the order of the key.
    fn bind_ordered_set_aggregate(
        &mut self,
        function: AggregateFunction,
        direct: Vec<Expr>,
        mut order_by: Vec<SortKey>,
        filter: Option<Expr>,
        home: usize,
        call: &CallParts<'_>,
    ) -> Result<Expr> {
        let args: Vec<Expr> = order_by.iter().map(|key| key.expr.clone()).chain(direct).collect();
        let mut types: Vec<Type> = args.iter().map(|arg| arg.ty().base().clone()).collect();
        let Some((takes, ty)) = function.typing(&types) else {
            types.rotate_left(1);
            return Err(self.no_function_error(&call.name, &types, call.span));
        };
        let args = args.into_iter().zip(&takes).map(|(arg, ty)| self.coerce(arg, ty, CastKind::Implicit, call.span));
        let args: Vec<Expr> = args.collect::<Result<_>>()?;
        if function == AggregateFunction::Mode && self.equality_uses_sort_keys(&Vec::from_iter(&args), call.span)? {
            return Err(self.locate_error(super::collation::nondeterministic_collation_error("mode"), call.span));
        }
        // A key shares its evaluation only with an equal argument. The cast to a float keeps the order.
        if function == AggregateFunction::PercentileCont && has_effects(&args[0]) {
            order_by[0].expr = args[0].clone();
        }
        self.collate_keys(&mut order_by)?;
        let bound = AggregateCall { function, args, distinct: false, order_by, filter, ty, transition: None };
        self.register_aggregate_at(home, bound, call.span)
    }

    /// The counts read the keys and the filter several times, so volatile ones become columns first.
    fn bind_hypothetical_aggregate(
        &mut self,
        written: HypotheticalSetCall,
        home: usize,
        call: &CallParts<'_>,
    ) -> Result<Expr> {
        let is_volatile = written.keys.iter().map(|key| &key.expr).chain(&written.filter).any(has_effects);
        let Some(level) = self.levels.get(home).filter(|_| is_volatile) else {
            return self.rank_from_counts(written, home, call);
        };
        if let Some((_, value)) =
            level.volatile_ranks.iter().find(|(known, _)| !level.has_unshared_volatile_args() && *known == written)
        {
            return Ok(value.clone());
        }
        let mut stable = written.clone();
        stable.filter = stable.filter.map(|filter| self.compute_once_per_row(home, filter, None));
        for key in stable.keys.iter_mut().map(|key| strip_implicit_casts(&mut key.expr)) {
            *key = self.compute_once_per_row(home, key.clone(), stable.filter.as_ref());
        }
        let value = self.rank_from_counts(stable, home, call)?;
        self.levels[home].volatile_ranks.push((written, value.clone()));
        Ok(value)
    }

    fn rank_from_counts(&mut self, stable: HypotheticalSetCall, home: usize, call: &CallParts<'_>) -> Result<Expr> {
        let HypotheticalSetCall { rank, direct, keys, filter } = stable;
        let fields = keys.iter().map(|key| self.equality_key(key.expr.clone())).collect::<Result<_>>()?;
        let row = Expr::Row { fields, ty: Type::Record };
        let mut branches = Vec::with_capacity(keys.len());
        for (key, value) in keys.iter().zip(direct) {
            let (both, _) = self.coerce_to_common_type(vec![key.expr.clone(), value], "WITHIN GROUP", call.span)?;
            if let Ok([own, value]) = <[Expr; 2]>::try_from(both) {
                let (own, value) = self.collate_comparison_operands("<", own, value, call.span)?;
                branches.push(sorts_first_case_branch(key, &own, &value));
            }
        }
        let otherwise = Some(Box::new(Expr::bool(rank == WindowFunction::CumeDist)));
        let is_before = Expr::Case { branches, otherwise, ty: Type::Bool };
        let is_before = Some(Expr::and(filter.iter().cloned().chain([is_before]).collect()));
        let mut count = |distinct: Option<Expr>, filter: Option<Expr>| {
            let function = if distinct.is_some() { AggregateFunction::Count } else { AggregateFunction::CountRows };
            let args: Vec<Expr> = distinct.into_iter().collect();
            let count = AggregateCall {
                function,
                distinct: !args.is_empty(),
                args,
                order_by: Vec::new(),
                filter,
                ty: Type::Int8,
                transition: None,
            };
            self.register_aggregate_at(home, count, call.span)
        };
        let before = count((rank == WindowFunction::DenseRank).then_some(row), is_before)?;
        Ok(match rank {
            WindowFunction::CumeDist => ratio(plus_one(before), plus_one(count(None, filter)?)),
            WindowFunction::PercentRank => {
                let all = count(None, filter)?;
                let is_empty = Expr::compare(CompareOp::Eq, all.clone(), Expr::literal(Value::Int8(0), Type::Int8));
                let zero = Expr::literal(Value::Float8(0.0), Type::Float8);
                Expr::Case {
                    branches: vec![(is_empty, zero)],
                    otherwise: Some(Box::new(ratio(before, all))),
                    ty: Type::Float8,
                }
            }
            _ => plus_one(before),
        })
    }
}

/// A branch of CASE: whether `own` and `value` differ, and if so whether `own` comes first in the order of `key`.
fn sorts_first_case_branch(key: &SortKey, own: &Expr, value: &Expr) -> (Expr, Expr) {
    let differ = Expr::Distinct { left: Box::new(own.clone()), right: Box::new(value.clone()), negated: false };
    let by_value =
        Expr::compare(if key.descending { CompareOp::Gt } else { CompareOp::Lt }, own.clone(), value.clone());
    let by_null = Expr::IsNull { input: Box::new(own.clone()), negated: !key.nulls_first };
    (differ, Expr::Coalesce { args: vec![by_value, by_null], ty: Type::Bool })
}

fn plus_one(count: Expr) -> Expr {
    let one = Expr::literal(Value::Int8(1), Type::Int8);
    Expr::Binary { op: Operator::Add, left: Box::new(count), right: Box::new(one), ty: Type::Int8 }
}

fn ratio(part: Expr, whole: Expr) -> Expr {
    let float = |count| Box::new(Expr::Cast { input: Box::new(count), to: Type::Float8, kind: CastKind::Implicit });
    Expr::Binary { op: Operator::Div, left: float(part), right: float(whole), ty: Type::Float8 }
}
