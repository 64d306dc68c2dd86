//! LIMIT, OFFSET and FETCH: how many rows those below need to give.
//!
//! A limit without numbers is a fence: the rows below are made as if they were asked for alone.

use super::access::{self, Order};
use super::build::{Built, Planner, Want};
use super::scan::locking_scan;
use crate::plan::logical::Rel;
use crate::plan::{Expr, Node, NodeKind, Operator, SortKey};
use quorate_function::syntax;
use quorate_types::error::Result;
use quorate_types::{Type, Value};

impl Planner {
    pub(super) fn limit(
        &mut self,
        input: Rel,
        limit: Option<Expr>,
        offset: Option<Expr>,
        ties: Vec<SortKey>,
        conjuncts: Vec<Expr>,
        want: &Want,
    ) -> Result<Built> {
        let is_fence = limit.is_none() && offset.is_none();
        let (limit, offset) = (self.lifted_without_columns(limit)?, self.lifted_without_columns(offset)?);
        let most = match is_fence {
            true => want.limit.clone().filter(|_| conjuncts.is_empty() && want.order.is_empty()),
            // Rows that equal the last one are not known before.
            false => most(&limit, &offset).filter(|_| ties.is_empty()),
        };
        // Which rows are the first is up to the input, whatever order is wanted of them above.
        let below = Want { columns: want.columns.clone(), order: Order::new(), limit: most };
        let below = below.and_exprs(conjuncts.iter().chain(ties.iter().map(|key| &key.expr)));
        let mut built = self.build(input, Vec::new(), &below)?;
        if is_fence {
            return self.filter(built, conjuncts);
        }
        let mut slotted = Vec::with_capacity(ties.len());
        for key in ties {
            slotted.push(SortKey { expr: self.slots(key.expr, &built.layout)?, ..key });
        }
        if let Some((scan, _)) = locking_scan(&mut built.node, Vec::new())
            && scan.limit.is_none()
        {
            scan.first = below.limit;
        }
        // A point read that is limited to one row or more needs no limit.
        if let NodeKind::Scan(scan) = &built.node.kind
            && scan.is_point
            && offset.is_none()
            && matches!(&limit, Some(Expr::Literal { value, .. }) if value.as_i64().is_some_and(|limit| limit >= 1))
        {
            return self.filter(built, conjuncts);
        }
        let types = built.node.types.clone();
        let most = limit
            .as_ref()
            .and_then(Expr::as_literal)
            .and_then(Value::as_i64)
            .map_or(built.node.rows, |most| most as f64);
        let rows = built.node.rows.min(most.max(1.0));
        let kind = NodeKind::Limit { input: Box::new(built.node), limit, offset, ties: slotted };
        let built = Built { node: Node { kind, types, rows }, layout: built.layout, order: built.order };
        self.filter(built, conjuncts)
    }
}

/// Only the rows that are wanted, if these are the first: what comes next must not be done for others.
pub(super) fn first_rows(mut built: Built, want: &Want) -> Built {
    let is_first = want.order.is_empty() || access::satisfied(&built.order, &want.order);
    let is_cut = matches!(&built.node.kind, NodeKind::Sort { limit: Some(_), .. } | NodeKind::Limit { .. })
        || matches!(&built.node.kind, NodeKind::Scan(scan) if scan.is_point);
    // Which rows a scan that locks gives is known only above it.
    let (Some(limit), true) = (&want.limit, is_first && !is_cut && locking_scan(&mut built.node, Vec::new()).is_none())
    else {
        return built;
    };
    let Built { node, layout, order } = built;
    let (types, rows) = (node.types.clone(), node.rows);
    let kind = NodeKind::Limit { input: Box::new(node), limit: Some(limit.clone()), offset: None, ties: Vec::new() };
    Built { node: Node { kind, types, rows }, layout, order }
}

/// The rows that LIMIT and OFFSET together read at most.
fn most(limit: &Option<Expr>, offset: &Option<Expr>) -> Option<Expr> {
    let limit = limit.clone()?;
    let Some(offset) = offset.clone() else { return Some(limit) };
    let number = |number: i64| Expr::literal(Value::Int8(number), Type::Int8);
    match (limit.as_literal().and_then(Value::as_i64), offset.as_literal().and_then(Value::as_i64)) {
        (Some(limit), Some(offset)) => Some(number(limit.saturating_add(offset.max(0)))),
        _ if offset.is_volatile() => None,
        // Their sum, or the greatest bigint if that is less; LEAST leaves out a limit that is NULL.
        _ => {
            let binary =
                |op, left, right| Expr::Binary { op, left: Box::new(left), right: Box::new(right), ty: Type::Int8 };
            let offset = Expr::Coalesce { args: vec![offset, number(0)], ty: Type::Int8 };
            let room = binary(Operator::Sub, number(i64::MAX), offset.clone());
            let least = Expr::Call { function: &syntax::LEAST, args: vec![limit, room], ty: Type::Int8 };
            Some(binary(Operator::Add, least, offset))
        }
    }
}
