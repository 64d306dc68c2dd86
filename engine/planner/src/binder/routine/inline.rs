//! A function in SQL that only computes one expression is replaced by that expression, so that it costs no call and indexes can
//! serve it.

use super::super::{BindContext, Binder};
use super::call::MAX_EXPANSION_DEPTH;
use super::variables::{VisibleVariables, as_single_expression};
use crate::catalog::routine::Language;
use crate::parser;
use crate::plan::{Expr, RoutineCall};
use quorate_types::stack::StackAllowance;
use quorate_types::{Type, interrupt, stack};
use sqlparser::tokenizer::Span;

/// Maximum nodes of an expression that replaces a call.
const MAX_INLINED_EXPR_NODES: usize = 200;

impl Binder<'_> {
    /// The expression that means the same as the call, if there is one.
    pub(super) fn try_inline_call(&mut self, call: &RoutineCall, args: &[Expr]) -> Option<Expr> {
        let routine = &*call.routine;
        let is_plain = !routine.is_definer && routine.settings.is_empty() && !routine.is_procedure;
        let is_scalar = !matches!(call.result.base(), Type::Row(_) | Type::Record | Type::Void);
        // The limit ends recursion, and bounds the work for functions that call others many times.
        let is_shallow =
            self.expanded_routines < MAX_EXPANSION_DEPTH / 4 && interrupt::spend(routine.body.len()).is_ok();
        if routine.language != Language::Sql || !is_plain || !is_scalar || !is_shallow {
            return None;
        }
        // The body, or the test of a strict function for NULL, could put the set under a CASE, where it is refused.
        if self.any_reads_srf(args) {
            return None;
        }
        let (mut body, needs) = stack::with_enough_stack(|| self.body_as_expression(call))?;
        if body.calls_routine() && self.names_restricted_schema(&needs) {
            return None;
        }
        let (mut uses, mut nodes) = (vec![0; args.len()], 0);
        body.walk(&mut |part| {
            nodes += 1;
            if let Expr::Parameter { index, .. } = part {
                uses[*index] += 1;
            }
        });
        let fits = |(arg, uses): (&Expr, &usize)| match uses {
            // GROUP BY, triggers and generated columns allow only some columns, and look for them in the result.
            0 if !routine.is_strict && arg.any(&mut |part| matches!(part, Expr::Column { .. })) => false,
            _ => is_leaf(arg) || *uses == 1 && !routine.is_strict && can_skip_evaluation(arg),
        };
        let mut constant = body.clone();
        substitute(&mut constant, &|_, ty| Expr::null(ty.clone()));
        if nodes > MAX_INLINED_EXPR_NODES
            || !args.iter().zip(&uses).all(fits)
            || constant.volatility() > routine.volatility
        {
            return None;
        }
        args.iter().for_each(|arg| self.fix_parameter_types(arg));
        substitute(&mut body, &|index, _| args[index].clone());
        needs.iter().for_each(|need| match need {
            crate::plan::RequiredPrivilege::Call { .. } => self.needs.borrow_mut().add(need.clone()),
            _ => self.require_privilege(need.clone()),
        });
        let is_null = |arg: &Expr| {
            let (left, right) = (Box::new(arg.clone()), Box::new(Expr::null(arg.ty().clone())));
            (Expr::Distinct { left, right, negated: true }, Expr::null(call.result.base().clone()))
        };
        if routine.is_strict && !args.is_empty() {
            let branches = args.iter().map(is_null).collect();
            body = Expr::Case { branches, otherwise: Some(Box::new(body)), ty: call.result.clone() };
        }
        // A binary-compatible argument, such as a varchar for a text, must not change the type of the result.
        let kind = quorate_types::CastKind::Explicit;
        Some(match *body.declared_ty() == call.result {
            true => body,
            false => Expr::Cast { input: Box::new(body), to: call.result.clone(), kind },
        })
    }

    /// The body as one expression over its parameters, with the rights that it needs.
    fn body_as_expression(&self, call: &RoutineCall) -> Option<(Expr, crate::plan::RequiredPrivileges)> {
        let code = call.code(self.context.catalog).ok()?;
        let [sql] = code.sql.as_slice() else { return None };
        let statement = parser::parse(&sql.text).ok()?.pop().filter(|it| it.room <= StackAllowance::new(4, 16))?;
        let types: Vec<Option<Type>> = call.given_types().into_iter().map(Some).collect();
        let variables = VisibleVariables::in_body(call, &code, 0);
        let home = variables.home_path(self.context.catalog);
        let path = home.as_ref().unwrap_or(self.context.path);
        let context = BindContext { path, sql: &sql.text, parameters: &types, literals: false, ..self.context };
        statement.room.provide(|| {
            let mut binder = Binder::new(context);
            binder.security.execute = super::super::access::ExecuteCheck::Needed;
            binder.enter_body(&variables);
            binder.expanded_routines = self.expanded_routines + 1;
            let value = as_single_expression(&binder.statement(&statement).ok()?)?;
            let value = binder.coerce_for_named_column(value, &call.result, None, Span::empty()).ok()?;
            Some((value, binder.needs.take()))
        })
    }
}

/// Replaces the parameters of a body.
fn substitute(body: &mut Expr, value: &dyn Fn(usize, &Type) -> Expr) {
    body.transform(&mut |part| {
        if let Expr::Parameter { index, ty } = part {
            *part = value(*index, ty);
        }
    });
}

/// Whether an argument can be evaluated any number of times.
fn is_leaf(arg: &Expr) -> bool {
    match arg {
        Expr::Cast { input, .. } => is_leaf(input),
        _ => matches!(arg, Expr::Column { .. } | Expr::Literal { .. } | Expr::Parameter { .. }),
    }
}

/// Whether it goes unnoticed if an argument is not evaluated.
fn can_skip_evaluation(arg: &Expr) -> bool {
    !arg.is_volatile() && !arg.any(&mut |part| matches!(part, Expr::Subquery(_) | Expr::Checked { .. }))
}
