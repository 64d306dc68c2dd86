//! Conditions that follow from those of a join graph.
//!
//! ```text
//!   a.x = b.x AND b.x = c.x                       a.x = c.x, so that a and c can be joined first
//!   a.x = b.x AND a.x = 5                         b.x = 5, also on the right side of a LEFT, semi or anti join
//!   (a.x = 1 AND b.y = 2) OR (a.x = 3 AND p)      a.x = 1 OR a.x = 3
//! ```

use super::graph::{JoinGraph, leaf_indexes, single_leaf};
use crate::optimizer::build::Planner;
use crate::optimizer::rewrite::conjuncts_of;
use crate::plan::analysis::implication::cast_preserves_values;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{CompareOp, Expr, JoinKind};
use quorate_types::{CastKind, Type};
use std::collections::BTreeSet;

/// Larger classes keep the edges of the text: those between all their members grow with the square.
const MAX_EQUIVALENCE_CLASS_SIZE: usize = 16;
/// Longer ORs are not taken apart.
const MAX_OR_ALTERNATIVES: usize = 64;

/// A column and the index of its leaf.
type EquivalenceMember = (usize, Col);

impl Planner {
    pub(super) fn derive_conditions(&mut self, graph: &mut JoinGraph) {
        if self.allows(OptimizerRule::DerivedEqualities) {
            let classes = equivalence_classes(graph);
            let mut derived = false;
            for (number, class) in (0..u64::BITS).zip(&classes) {
                derived |= propagate_class_constant(graph, class) | add_transitive_edges(graph, class, number);
            }
            if derived | propagate_to_dependent_leaves(graph) {
                self.record_rule_fired(OptimizerRule::DerivedEqualities);
            }
        }
        if self.allows(OptimizerRule::OrRestrictions) && add_implied_leaf_conditions(graph) {
            self.record_rule_fired(OptimizerRule::OrRestrictions);
        }
    }
}

/// A column, also below a cast that keeps its values.
pub(super) fn bare_column(expr: &Expr) -> Option<Col> {
    match expr {
        Expr::Column { slot, ty } => Some(Col { id: *slot, ty: ty.clone() }),
        Expr::Cast { input, to, .. } if cast_preserves_values(input.ty(), to) => bare_column(input),
        _ => None,
    }
}

/// The two columns of an edge that sets them equal.
pub(super) fn equal_columns(graph: &JoinGraph, at: usize) -> Option<[EquivalenceMember; 2]> {
    let edge = &graph.edges[at];
    let (Expr::Compare { left, right, .. }, Some(sides)) = (&edge.condition, edge.sides) else { return None };
    let columns = [(single_leaf(sides.0)?, bare_column(left)?), (single_leaf(sides.1)?, bare_column(right)?)];
    let is_scalar = |(_, col): &EquivalenceMember| !matches!(col.ty.base(), Type::Record | Type::Row(_));
    columns.iter().all(is_scalar).then_some(columns)
}

/// The two columns of an equality between inner leaves.
fn inner_equality(graph: &JoinGraph, at: usize) -> Option<[EquivalenceMember; 2]> {
    let is_inner = |(leaf, _): &EquivalenceMember| graph.leaves[*leaf].kind == JoinKind::Inner;
    equal_columns(graph, at).filter(|columns| graph.edges[at].owner.is_none() && columns.iter().all(is_inner))
}

/// The sets of columns that are equal in every row of the join.
fn equivalence_classes(graph: &JoinGraph) -> Vec<Vec<EquivalenceMember>> {
    let mut classes: Vec<Vec<EquivalenceMember>> = Vec::new();
    for columns in (0..graph.edges.len()).filter_map(|at| inner_equality(graph, at)) {
        let mut merged = Vec::new();
        for member in columns {
            let has = |class: &Vec<EquivalenceMember>| class.iter().any(|(_, col)| col.id == member.1.id);
            match classes.iter().position(has) {
                Some(place) => merged.extend(classes.remove(place)),
                None if has(&merged) => {}
                None => merged.push(member),
            }
        }
        classes.push(merged);
    }
    classes
}

/// `one = other`, in the wider type of the two.
fn equality_expr(one: Expr, other: Expr) -> Expr {
    if one.ty().same_base(other.ty()) {
        return Expr::compare(CompareOp::Eq, one, other);
    }
    let wide = if one.ty().is_integer() { Type::Int8 } else { Type::Text };
    let widen = |expr: Expr| match cast_preserves_values(expr.ty(), &wide) && *expr.ty() != wide {
        true => Expr::Cast { input: Box::new(expr), to: wide.clone(), kind: CastKind::Implicit },
        false => expr,
    };
    Expr::compare(CompareOp::Eq, widen(one), widen(other))
}

/// The value that a leaf's own conditions give a column, if it is the same in all rows of the join.
pub(super) fn constant_of(graph: &JoinGraph, leaf: usize, id: ColId) -> Option<&Expr> {
    graph.leaves[leaf].own.iter().find_map(|conjunct| {
        let Expr::Compare { op: CompareOp::Eq, left, right } = conjunct else { return None };
        [(&**left, &**right), (&**right, &**left)].into_iter().find_map(|(column, value)| {
            let is_it = bare_column(column)?.id == id && graph.leaves_of(value) == 0 && value.cannot_fail();
            is_it.then_some(value)
        })
    })
}

/// Restricts a leaf to a value, unless it locks: a look-up can lock as it reads, which saves a request.
fn restrict_leaf_to_value(graph: &mut JoinGraph, (leaf, col): &EquivalenceMember, value: &Expr) -> bool {
    let locks = graph.leaves[*leaf].table.as_ref().is_some_and(|source| source.lock.is_some());
    let is_new = !locks && constant_of(graph, *leaf, col.id).is_none();
    if is_new {
        graph.leaves[*leaf].own.push(equality_expr(col.expr(), value.clone()));
    }
    is_new
}

fn propagate_class_constant(graph: &mut JoinGraph, class: &[EquivalenceMember]) -> bool {
    let Some(value) = class.iter().find_map(|(leaf, col)| constant_of(graph, *leaf, col.id)).cloned() else {
        return false;
    };
    let mut derived = false;
    for member in class {
        derived |= restrict_leaf_to_value(graph, member, &value);
    }
    derived
}

/// Gives the constants of the left side to the right side of LEFT, semi and anti joins.
fn propagate_to_dependent_leaves(graph: &mut JoinGraph) -> bool {
    let mut derived = false;
    for at in 0..graph.edges.len() {
        let (Some(owner), Some([one, other])) = (graph.edges[at].owner, equal_columns(graph, at)) else { continue };
        let (own, partner) = if one.0 == owner { (one, other) } else { (other, one) };
        if let Some(value) = constant_of(graph, partner.0, partner.1.id).cloned().filter(|_| own.0 == owner) {
            derived |= restrict_leaf_to_value(graph, &own, &value);
        }
    }
    derived
}

/// Gives a class an edge between any two members. Two members in one leaf would need a condition on that leaf.
fn add_transitive_edges(graph: &mut JoinGraph, class: &[EquivalenceMember], number: u32) -> bool {
    let leaves: BTreeSet<usize> = class.iter().map(|(leaf, _)| *leaf).collect();
    if leaves.len() < class.len() || !(3..=MAX_EQUIVALENCE_CLASS_SIZE).contains(&class.len()) {
        return false;
    }
    let mut connected = BTreeSet::new();
    for at in 0..graph.edges.len() {
        if inner_equality(graph, at).is_some_and(|[(_, col), _]| class.iter().any(|(_, known)| known.id == col.id)) {
            graph.edges[at].class = Some(number);
            connected.insert(graph.edges[at].leaves);
        }
    }
    let before = graph.edges.len();
    for (at, (leaf, col)) in class.iter().enumerate() {
        for (other_leaf, other) in &class[at + 1..] {
            if connected.insert((1_u64 << *leaf) | (1_u64 << *other_leaf)) {
                let mut edge = graph.make_edge(equality_expr(col.expr(), other.expr()), None);
                edge.class = Some(number);
                graph.edges.push(edge);
            }
        }
    }
    graph.edges.len() > before
}

/// The condition on one leaf that follows from an OR, if each alternative has terms on that leaf alone.
pub(super) fn implied_leaf_condition(graph: &JoinGraph, condition: &Expr, leaf: usize) -> Option<Expr> {
    let Expr::Or(alternatives) = condition else { return None };
    if alternatives.len() > MAX_OR_ALTERNATIVES || graph.leaves[leaf].kind != JoinKind::Inner {
        return None;
    }
    let own_terms = |alternative: &Expr| {
        let mut terms = conjuncts_of(alternative.clone());
        terms.retain(|term| graph.leaves_of(term) == 1 << leaf && term.cannot_fail());
        (!terms.is_empty()).then(|| Expr::and(terms))
    };
    alternatives.iter().map(own_terms).collect::<Option<_>>().map(Expr::Or)
}

fn add_implied_leaf_conditions(graph: &mut JoinGraph) -> bool {
    let mut found = Vec::new();
    for edge in graph.edges.iter().filter(|edge| edge.owner.is_none()) {
        found.extend(
            leaf_indexes(edge.leaves)
                .filter_map(|leaf| Some((leaf, implied_leaf_condition(graph, &edge.condition, leaf)?))),
        );
    }
    let derived = !found.is_empty();
    found.into_iter().for_each(|(leaf, condition)| graph.leaves[leaf].own.push(condition));
    derived
}

/// Whether the right side of a LEFT join is a table that has at most one partner for a row, and no column that is `read`.
pub(super) fn is_removable_left_join(rel: &Rel, on: &[Expr], read: &BTreeSet<ColId>) -> bool {
    let Rel::Table { table, columns, lock: None, .. } = rel else { return false };
    let own: BTreeSet<ColId> = columns.iter().map(|col| col.id).collect();
    if !own.is_disjoint(read) || on.iter().any(Expr::is_volatile) {
        return false;
    }
    let is_fixed = |place: &usize| {
        on.iter().any(|conjunct| {
            let Expr::Compare { op: CompareOp::Eq, left, right } = conjunct else { return false };
            [(left, right), (right, left)].into_iter().any(|(key, value)| {
                bare_column(key).is_some_and(|key| key.id == columns[*place].id) && columns_of(value).is_disjoint(&own)
            })
        })
    };
    table
        .all_indexes()
        .any(|index| index.ready && index.identifies_rows() && table.key_positions(index).iter().all(is_fixed))
}
