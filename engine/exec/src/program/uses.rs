//! Follows each column of a scan up through the plan, to spare the scan work for values that are hardly used.
//!
//! ```text
//!   a jsonb that is only searched by paths      stays text (`quorate_function::jsonb_text`)
//!   a jsonb that is used whole above a filter   is parsed for the rows that pass
//!   no column but the primary key               a search whose terms decide reads no rows (operator/scan/inverted.rs)
//! ```
//! Invariant: an operator or expression that is not named here uses all of its input whole. So an unparsed document is never
//! compared, stored or returned.

use crate::keys::{KeyPart, LazyJsonDecoding, ScanLayout};
use crate::program::{ProgramNode, ProgramOp};
use quorate_function::jsonb_text::accepts_unparsed_jsonb;
use quorate_planner::plan::{Expr, Operator, Scan};
use quorate_types::row::round_trips_through_key;
use quorate_types::{Type, stack};
use std::sync::Arc;

/// With more searches of one document than this, its tree is cheaper.
const MAX_UNPARSED_JSON_SEARCHES: u8 = 12;

/// The use of one value of a row.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ValueUsage {
    /// So many searches of a document; none of an unused value.
    Searched(u8),
    Whole,
}

const UNUSED: ValueUsage = ValueUsage::Searched(0);

impl ValueUsage {
    fn add(&mut self, other: ValueUsage) {
        *self = match (*self, other) {
            (ValueUsage::Searched(one), ValueUsage::Searched(other)) if one + other <= MAX_UNPARSED_JSON_SEARCHES => {
                ValueUsage::Searched(one + other)
            }
            _ => ValueUsage::Whole,
        };
    }
}

/// Adapts the scans of a new tree, all of whose output is used.
pub fn adapt_scans(tree: &mut Arc<ProgramNode>) {
    if may_benefit_from_adapting(tree) {
        let uses = vec![ValueUsage::Whole; tree.types.len()];
        push_down_usage(tree, uses);
    }
}

fn may_benefit_from_adapting(tree: &ProgramNode) -> bool {
    let gains = matches!(&tree.step, ProgramOp::Scan(scan, layout) | ProgramOp::LookupJoin { scan, layout, .. }
        if scan.search.is_some() || layout.row_columns.iter().any(|(.., ty)| matches!(ty, Type::Jsonb)));
    gains || tree.inputs.iter().any(|input| stack::with_enough_stack(|| may_benefit_from_adapting(input)))
}

/// Passes the `uses` of a node's output down.
fn push_down_usage(tree: &mut Arc<ProgramNode>, mut uses: Vec<ValueUsage>) {
    let Some(ProgramNode { step, inputs, .. }) = Arc::get_mut(tree) else { return };
    let width = |input: usize| inputs[input].types.len();
    let below = match step {
        ProgramOp::Scan(scan, layout) => return adapt_scan(scan, layout, &uses),
        ProgramOp::Filter(condition) | ProgramOp::Gate(condition) => vec![with_expr_usage(uses, [&*condition])],
        ProgramOp::Sort { keys, .. } | ProgramOp::Limit(_, _, keys) => {
            vec![with_expr_usage(uses, keys.iter().map(|key| &key.expr))]
        }
        ProgramOp::Append(_) => vec![uses; inputs.len()],
        ProgramOp::MergeAppend(keys) => vec![with_expr_usage(uses, keys.iter().map(|key| &key.expr)); inputs.len()],
        ProgramOp::Project(exprs) => {
            let mut below = vec![UNUSED; width(0)];
            exprs.iter().zip(uses).for_each(|(expr, used)| record_expr_usage(expr, used, &mut below));
            vec![below]
        }
        ProgramOp::Aggregate { groups, aggregates, .. } => {
            let operands = aggregates.iter().flat_map(|call| call.args.iter().chain(&call.filter));
            let orders = aggregates.iter().flat_map(|call| &call.order_by).map(|key| &key.expr);
            vec![with_expr_usage(vec![UNUSED; width(0)], groups.iter().chain(operands).chain(orders))]
        }
        ProgramOp::HashJoin { left_keys, right_keys, filter, .. } => {
            uses.resize(width(0) + width(1), UNUSED);
            let mut left = with_expr_usage(uses, left_keys.iter().chain(&*filter));
            let right = with_expr_usage(left.split_off(width(0)), &*right_keys);
            vec![left, right]
        }
        ProgramOp::LookupJoin { scan, layout, filter, .. } => {
            uses.resize(width(0) + layout.width, UNUSED);
            let mut left = with_expr_usage(uses, scan.spans.iter().flat_map(|span| &span.equal).chain(&*filter));
            adapt_scan(scan, layout, &left.split_off(width(0)));
            vec![left]
        }
        _ => inputs.iter().map(|input| vec![ValueUsage::Whole; input.types.len()]).collect(),
    };
    for (input, uses) in inputs.iter_mut().zip(below) {
        stack::with_enough_stack(|| push_down_usage(input, uses));
    }
}

/// Adds the uses that some expressions make of their row.
fn with_expr_usage<'e>(mut uses: Vec<ValueUsage>, exprs: impl IntoIterator<Item = &'e Expr>) -> Vec<ValueUsage> {
    exprs.into_iter().for_each(|expr| record_expr_usage(expr, ValueUsage::Whole, &mut uses));
    uses
}

/// Adds the uses of an expression whose own value is `used` so.
fn record_expr_usage(expr: &Expr, used: ValueUsage, uses: &mut [ValueUsage]) {
    use Operator::{ContainedBy, Contains, JsonExists, JsonGet, JsonGetPath, JsonGetPathText, JsonGetText};
    let searched = match expr {
        Expr::Column { slot, .. } => return uses.get_mut(*slot).into_iter().for_each(|known| known.add(used)),
        Expr::Binary { op: JsonGet | JsonGetText | JsonGetPath | JsonGetPathText, left: document, .. }
        | Expr::Binary { op: JsonExists | Contains, left: document, .. }
        | Expr::Binary { op: ContainedBy, right: document, .. }
        | Expr::IsNull { input: document, .. } => Some(&**document),
        Expr::Call { function, args, .. } if accepts_unparsed_jsonb(function) => args.first(),
        _ => None,
    };
    expr.children(&mut |child| {
        let is_searched = searched.is_some_and(|it| std::ptr::eq(it, child)) && matches!(child.ty(), Type::Jsonb);
        record_expr_usage(child, if is_searched { ValueUsage::Searched(1) } else { ValueUsage::Whole }, uses);
    });
}

fn adapt_scan(scan: &Scan, layout: &mut ScanLayout, above: &[ValueUsage]) {
    let in_filter = with_expr_usage(vec![UNUSED; layout.width], &scan.filter);
    let (mut lazy, mut parsed_later) = (layout.clone(), Vec::new());
    for (_, slot, ty) in &mut lazy.row_columns {
        let is_parsed = above[*slot] == ValueUsage::Whole;
        if matches!(ty, Type::Jsonb) && in_filter[*slot] != ValueUsage::Whole && (!is_parsed || scan.filter.is_some()) {
            *ty = Type::Json;
            parsed_later.extend(is_parsed.then_some(*slot));
        }
    }
    for (_, slot, ty) in lazy.partial.iter_mut().flat_map(|partial| &mut partial.columns) {
        if parsed_later.contains(slot) {
            *ty = Type::Json;
        }
    }
    layout.unparsed =
        (lazy.row_columns != layout.row_columns).then(|| Box::new(LazyJsonDecoding { layout: lazy, parsed_later }));
    layout.key_only = index_only_key_parts(scan, layout, above);
}

/// See [`ScanLayout::key_only`]. A row that is locked may be newer than its entries, and is always read.
fn index_only_key_parts(scan: &Scan, layout: &ScanLayout, above: &[ValueUsage]) -> Option<Vec<KeyPart>> {
    let is_whole_filter = scan.search.as_ref()?.keys().iter().all(|key| key.is_whole_filter);
    if !is_whole_filter || scan.lock.or(scan.lock_above).is_some() {
        return None;
    }
    let mut parts: Vec<KeyPart> = Vec::new();
    for slot in (0..layout.width).filter(|slot| above[*slot] != UNUSED) {
        let keys = &layout.index.columns;
        let at = keys.iter().position(|key| key.place == scan.columns[slot] && round_trips_through_key(&key.ty))?;
        let unlisted = keys.iter().take(at + 1).skip(parts.len());
        parts.extend(unlisted.map(|key| KeyPart { ty: key.ty.clone(), descending: key.descending, slot: None }));
        parts[at].slot = Some(slot);
    }
    (parts.is_empty() || scan.table.primary.is_decodable()).then_some(parts)
}
