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
use quorate_function::jsonb_text::takes_text;
use quorate_planner::plan::{Expr, Operator, Scan};
use quorate_types::row::is_exact_in_key;
use quorate_types::{Type, stack};
use std::sync::Arc;

/// With more searches of one document than this, its tree is cheaper.
const MAX_SEARCHES: u8 = 12;

/// The use of one value of a row.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Use {
    /// So many searches of a document; none of an unused value.
    Searched(u8),
    Whole,
}

const UNUSED: Use = Use::Searched(0);

impl Use {
    fn add(&mut self, other: Use) {
        *self = match (*self, other) {
            (Use::Searched(one), Use::Searched(other)) if one + other <= MAX_SEARCHES => Use::Searched(one + other),
            _ => Use::Whole,
        };
    }
}

/// Adapts the scans of a new tree, all of whose output is used.
pub fn adapt_scans(tree: &mut Arc<ProgramNode>) {
    if may_gain(tree) {
        let uses = vec![Use::Whole; tree.types.len()];
        adapt(tree, uses);
    }
}

fn may_gain(tree: &ProgramNode) -> bool {
    let gains = matches!(&tree.step, ProgramOp::Scan(scan, layout) | ProgramOp::LookupJoin { scan, layout, .. }
        if scan.search.is_some() || layout.row_columns.iter().any(|(.., ty)| matches!(ty, Type::Jsonb)));
    gains || tree.inputs.iter().any(|input| stack::deeper(|| may_gain(input)))
}

/// Passes the `uses` of a node's output down.
fn adapt(tree: &mut Arc<ProgramNode>, mut uses: Vec<Use>) {
    let Some(ProgramNode { step, inputs, .. }) = Arc::get_mut(tree) else { return };
    let width = |input: usize| inputs[input].types.len();
    let below = match step {
        ProgramOp::Scan(scan, layout) => return adapt_scan(scan, layout, &uses),
        ProgramOp::Filter(condition) | ProgramOp::Gate(condition) => vec![with(uses, [&*condition])],
        ProgramOp::Sort(keys, _) | ProgramOp::Limit(_, _, keys) => vec![with(uses, keys.iter().map(|key| &key.expr))],
        ProgramOp::Append(_) => vec![uses; inputs.len()],
        ProgramOp::MergeAppend(keys) => vec![with(uses, keys.iter().map(|key| &key.expr)); inputs.len()],
        ProgramOp::Project(exprs) => {
            let mut below = vec![UNUSED; width(0)];
            exprs.iter().zip(uses).for_each(|(expr, used)| note(expr, used, &mut below));
            vec![below]
        }
        ProgramOp::Aggregate { groups, aggregates, .. } => {
            let operands = aggregates.iter().flat_map(|call| call.args.iter().chain(&call.filter));
            let orders = aggregates.iter().flat_map(|call| &call.order_by).map(|key| &key.expr);
            vec![with(vec![UNUSED; width(0)], groups.iter().chain(operands).chain(orders))]
        }
        ProgramOp::HashJoin { left_keys, right_keys, filter, .. } => {
            uses.resize(width(0) + width(1), UNUSED);
            let mut left = with(uses, left_keys.iter().chain(&*filter));
            let right = with(left.split_off(width(0)), &*right_keys);
            vec![left, right]
        }
        ProgramOp::LookupJoin { scan, layout, filter, .. } => {
            uses.resize(width(0) + layout.width, UNUSED);
            let mut left = with(uses, scan.spans.iter().flat_map(|span| &span.equal).chain(&*filter));
            adapt_scan(scan, layout, &left.split_off(width(0)));
            vec![left]
        }
        _ => inputs.iter().map(|input| vec![Use::Whole; input.types.len()]).collect(),
    };
    for (input, uses) in inputs.iter_mut().zip(below) {
        stack::deeper(|| adapt(input, uses));
    }
}

/// Adds the uses that some expressions make of their row.
fn with<'e>(mut uses: Vec<Use>, exprs: impl IntoIterator<Item = &'e Expr>) -> Vec<Use> {
    exprs.into_iter().for_each(|expr| note(expr, Use::Whole, &mut uses));
    uses
}

/// Adds the uses of an expression whose own value is `used` so.
fn note(expr: &Expr, used: Use, uses: &mut [Use]) {
    use Operator::{ContainedBy, Contains, JsonExists, JsonGet, JsonGetPath, JsonGetPathText, JsonGetText};
    let searched = match expr {
        Expr::Column { slot, .. } => return uses.get_mut(*slot).into_iter().for_each(|known| known.add(used)),
        Expr::Binary { op: JsonGet | JsonGetText | JsonGetPath | JsonGetPathText, left: document, .. }
        | Expr::Binary { op: JsonExists | Contains, left: document, .. }
        | Expr::Binary { op: ContainedBy, right: document, .. }
        | Expr::IsNull { input: document, .. } => Some(&**document),
        Expr::Call { function, args, .. } if takes_text(function) => args.first(),
        _ => None,
    };
    expr.children(&mut |child| {
        let is_searched = searched.is_some_and(|it| std::ptr::eq(it, child)) && matches!(child.ty(), Type::Jsonb);
        note(child, if is_searched { Use::Searched(1) } else { Use::Whole }, uses);
    });
}

fn adapt_scan(scan: &Scan, layout: &mut ScanLayout, above: &[Use]) {
    let in_filter = with(vec![UNUSED; layout.width], &scan.filter);
    let (mut lazy, mut parsed_later) = (layout.clone(), Vec::new());
    for (_, slot, ty) in &mut lazy.row_columns {
        let is_parsed = above[*slot] == Use::Whole;
        if matches!(ty, Type::Jsonb) && in_filter[*slot] != Use::Whole && (!is_parsed || scan.filter.is_some()) {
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
    layout.key_only = key_only(scan, layout, above);
}

/// See [`ScanLayout::key_only`]. A row that is locked may be newer than its entries, and is always read.
fn key_only(scan: &Scan, layout: &ScanLayout, above: &[Use]) -> Option<Vec<KeyPart>> {
    let is_whole_filter = scan.search.as_ref()?.keys().iter().all(|key| key.is_whole_filter);
    if !is_whole_filter || scan.lock.or(scan.lock_above).is_some() {
        return None;
    }
    let mut parts: Vec<KeyPart> = Vec::new();
    for slot in (0..layout.width).filter(|slot| above[*slot] != UNUSED) {
        let keys = &layout.index.columns;
        let at = keys.iter().position(|key| key.place == scan.columns[slot] && is_exact_in_key(&key.ty))?;
        let unlisted = keys.iter().take(at + 1).skip(parts.len());
        parts.extend(unlisted.map(|key| KeyPart { ty: key.ty.clone(), descending: key.descending, slot: None }));
        parts[at].slot = Some(slot);
    }
    (parts.is_empty() || scan.table.primary.is_decodable()).then_some(parts)
}
