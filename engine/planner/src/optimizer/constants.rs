//! Expressions that read no row, such as `$1 - interval '90 day'`, become init plans: an execution computes each once.
//!
//! An init plan raises an error of its data only where its value is read, as the expression would.

use super::build::Planner;
use crate::plan::choices::OptimizerRule;
use crate::plan::{ApplyKind, Expr, InitPlan, Node, NodeKind};
use quorate_function::{BuiltinBody, syntax};
use quorate_types::named::base::search::REGCONFIG;
use quorate_types::stack::recurse_metered;
use std::borrow::Cow;

/// Up to this many rows, constants are computed for each row.
const MAX_ROWS_WITHOUT_HOISTING: f64 = 64.0;
/// Each init plan costs an execution a little, so a long list keeps its expressions.
const MAX_INIT_PLANS: usize = 64;

impl Planner {
    /// Takes the constants out of a tree that is complete. Their init plans come before any that has the tree.
    pub(super) fn hoist_constants(&mut self, node: &mut Node) {
        if !self.allows(OptimizerRule::ConstantsOnce) {
            return;
        }
        let sees_many = match &node.kind {
            NodeKind::Scan(scan) if scan.nearest.is_some() => true,
            NodeKind::Scan(scan) => {
                !scan.is_point && scan.cost > MAX_ROWS_WITHOUT_HOISTING * 100.0 || scan.search.is_some()
            }
            _ => node.inputs().iter().any(|input| input.rows > MAX_ROWS_WITHOUT_HOISTING),
        };
        if sees_many {
            node.row_exprs_mut().into_iter().for_each(|expr| self.hoist_expr_constants(expr));
        }
        recurse_metered(|| node.inputs_mut().into_iter().for_each(|input| self.hoist_constants(input)));
    }

    fn hoist_expr_constants(&mut self, expr: &mut Expr) {
        let is_work = match &*expr {
            Expr::Cast { input, to, .. } => !(input.ty().is_integer() && to.is_integer()),
            Expr::Call { function, .. } if !matches!(function.body(), BuiltinBody::Pure(_)) => return,
            Expr::Call { function, .. } => **function != syntax::VARIADIC,
            Expr::Binary { .. } | Expr::Array { .. } => true,
            // A branch that is not taken may hold any error.
            Expr::Case { .. } | Expr::Coalesce { .. } => return,
            _ => false,
        };
        // Names of objects are looked up in the catalog, whose errors do not wait until the value is read.
        let is_bound = |part: &Expr| matches!(part, Expr::Column { .. } | Expr::Shared { .. }) || part.ty().is_oid();
        let is_constant = |expr: &Expr| !expr.any(&mut |part| is_bound(part)) && expr.is_safe_for_estimate();
        if !is_work || self.init.len() >= MAX_INIT_PLANS || !is_constant(&without_options(expr)) {
            return expr.children_mut(&mut |child| self.hoist_expr_constants(child));
        }
        self.record_rule_fired(OptimizerRule::ConstantsOnce);
        *expr = self.add_init_plan_value(std::mem::replace(expr, Expr::bool(true)));
    }

    /// The value of an expression that reads no row, computed by a new init plan.
    pub(super) fn add_init_plan_value(&mut self, value: Expr) -> Expr {
        let ty = value.declared_ty().clone();
        let node =
            Node { kind: NodeKind::Values { rows: vec![vec![value]].into() }, types: vec![ty.clone()], rows: 1.0 };
        self.init.push(InitPlan { kind: ApplyKind::Scalar, node, ty: ty.clone() });
        Expr::Init { index: self.init.len() - 1, ty }
    }
}

/// The expression without the settings, configurations and collations that its functions take: these cannot be missing.
fn without_options(expr: &Expr) -> Cow<'_, Expr> {
    let takes_setting = |part: &Expr| matches!(part, Expr::Call { function, .. } if function.setting().is_some());
    let is_option = |arg: &Expr| {
        let given = if let Expr::Cast { input, .. } = arg { &**input } else { arg };
        matches!(given, Expr::Literal { .. } | Expr::Parameter { .. }) && arg.ty().base_type() == Some(&REGCONFIG)
    };
    if !expr.any(&mut |part| takes_setting(part) || part.is_sort_key() || is_option(part)) {
        return Cow::Borrowed(expr);
    }
    let mut expr = expr.clone();
    expr.transform(&mut |part| {
        let drops_last = takes_setting(part) || part.is_sort_key();
        if let Expr::Call { args, .. } = part {
            args.truncate(args.len() - usize::from(drops_last));
            args.retain(|arg| !is_option(arg));
        }
    });
    Cow::Owned(expr)
}
