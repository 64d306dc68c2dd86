//! The gates of partitions: conditions on the key, with a partition's bounds substituted for the key.
//!
//! ```text
//!   key < $1, FROM (10) TO (20)      10 < $1
//!   key = $1, IN ('a', 'b')          'a' = $1 OR 'b' = $1
//!   key = $1, MODULUS 4 REMAINDER 1  partition_remainder(4, $1) = 1
//! ```
//! Under a collation, both sides of a gate are sort keys, and a comparison of the key's bytes counts only if it is `=`.
//!
//! Invariant: a gate is true for every partition that can hold a row which meets the conditions.

use crate::catalog::{BoundDatum, PartitionBound};
use crate::plan::analysis::implication::{ConstantOrigin, cast_preserves_values, normalize_value};
use crate::plan::logical::{Col, ColId, columns_of, renumber};
use crate::plan::partition::PartitionedTable;
use crate::plan::{CompareOp, Expr};
use quorate_function::partition::PARTITION_REMAINDER_BUILTIN;
use quorate_types::error::Result;
use quorate_types::{CastKind, Collation, Type, Value};
use std::collections::BTreeSet;

const LITERAL_CONSTANTS_ONLY: ConstantOrigin<'static> = ConstantOrigin::Given(&[]);

/// A condition of a query, as far as it is about the partition key.
enum PartitionKeyTest {
    /// A column of the key, compared with a value or with any element of an array.
    Compare {
        key: usize,
        op: CompareOp,
        value: Expr,
        is_array: bool,
    },
    IsNull,
    All(Vec<PartitionKeyTest>),
    Any(Vec<PartitionKeyTest>),
}

/// The conditions of a query on the key of one table.
pub(super) struct PartitionPruner<'s> {
    split: &'s PartitionedTable,
    tests: Vec<PartitionKeyTest>,
}

/// Reads conditions over the columns of a table.
struct KeyTestExtractor {
    keys: Vec<Expr>,
    /// The collation of the first key, if its ranges have one. No gate of a range reads a later key.
    collation: Option<Collation>,
    own: BTreeSet<ColId>,
}

impl KeyTestExtractor {
    fn extract_test(&self, condition: &Expr) -> Option<PartitionKeyTest> {
        match condition {
            Expr::And(parts) => {
                Some(PartitionKeyTest::All(parts.iter().filter_map(|part| self.extract_test(part)).collect()))
            }
            Expr::Or(parts) => {
                parts.iter().map(|part| self.extract_test(part)).collect::<Option<_>>().map(PartitionKeyTest::Any)
            }
            Expr::Compare { op, left, right } => self
                .extract_comparison(left, *op, right, false)
                .or_else(|| self.extract_comparison(right, op.flip(), left, false)),
            Expr::InList { input, list, negated: false } => {
                let tests = list.iter().map(|value| self.extract_comparison(input, CompareOp::Eq, value, false));
                tests.collect::<Option<_>>().map(PartitionKeyTest::Any)
            }
            Expr::Quantified { op, left, array, all: false } => self.extract_comparison(left, *op, array, true),
            Expr::IsNull { input, negated: false } => (self.key(input)? == 0).then_some(PartitionKeyTest::IsNull),
            Expr::Not(input) => self.extract_comparison(input, CompareOp::Eq, &Expr::bool(false), false),
            other => self.extract_comparison(other, CompareOp::Eq, &Expr::bool(true), false),
        }
    }

    fn extract_comparison(&self, side: &Expr, op: CompareOp, value: &Expr, is_array: bool) -> Option<PartitionKeyTest> {
        let (key, value) = match self.collation {
            None => (self.key(side)?, value.clone()),
            Some(collation) => (0, self.sort_key_for(side, op, value, collation)?),
        };
        let is_fixed = columns_of(&value).is_disjoint(&self.own) && !value.is_volatile();
        is_fixed.then_some(PartitionKeyTest::Compare { key, op, value, is_array })
    }

    /// The sort key with which that of the first key is compared.
    fn sort_key_for(&self, side: &Expr, op: CompareOp, value: &Expr, collation: Collation) -> Option<Expr> {
        let is_key = |expr: &Expr| self.key(expr) == Some(0);
        match (side, normalize_value(value, LITERAL_CONSTANTS_ONLY).as_literal()) {
            (Expr::Call { args, .. }, _) if side.is_sort_key() => {
                (is_key(&args[0]) && args[1].as_literal() == Some(&collation.to_value())).then(|| value.clone())
            }
            _ if op != CompareOp::Eq || !is_key(side) || !value.ty().is_collatable() => None,
            (_, Some(text @ (Value::Text(_) | Value::Bpchar(_)))) => {
                Some(Expr::literal(collation.key(text), Type::Bytea))
            }
            _ => Some(value.clone().sort_key(collation)),
        }
    }

    /// The position in the key of an expression, which may be inside a cast that keeps values distinct and in order.
    fn key(&self, expr: &Expr) -> Option<usize> {
        let bare = match expr {
            Expr::Cast { input, to, .. } if cast_preserves_order(input.ty(), to) => &**input,
            other => other,
        };
        let bare = normalize_value(bare, LITERAL_CONSTANTS_ONLY);
        self.keys.iter().position(|key| *key == bare)
    }
}

fn cast_preserves_order(from: &Type, to: &Type) -> bool {
    matches!((from, to), (Type::Date, Type::Timestamp(None) | Type::Timestamptz(None)))
        || from.is_integer() && matches!(to, Type::Numeric(None))
}

impl<'s> PartitionPruner<'s> {
    /// `columns` are those of the partitioned table.
    pub(in crate::optimizer) fn new(
        split: &'s PartitionedTable,
        columns: &[Col],
        conjuncts: &[Expr],
    ) -> PartitionPruner<'s> {
        let key = |key: &Expr| {
            let mut key = key.clone();
            renumber(&mut key, &|place| columns[place].id);
            normalize_value(&key, LITERAL_CONSTANTS_ONLY)
        };
        let (keys, own) = (split.keys.iter().map(key).collect(), columns.iter().map(|col| col.id).collect());
        let reader = KeyTestExtractor { keys, collation: split.partitioning.keys[0].collation(), own };
        PartitionPruner {
            split,
            tests: conjuncts.iter().filter_map(|conjunct| reader.extract_test(conjunct)).collect(),
        }
    }

    /// The gate of the partition with this bound; a literal if constants decide.
    pub(super) fn pruning_condition(&self, bound: &PartitionBound) -> Result<Expr> {
        self.condition_for_all_tests(&self.tests, bound)
    }

    /// The values to which the conditions fix all columns of the key, if a row is routed by the same ones.
    pub(super) fn fixed_key_values(&self) -> Option<Vec<Expr>> {
        let is_collated = self.split.partitioning.keys.iter().any(|key| key.order.is_some());
        (0..self.split.keys.len()).map(|key| self.equal_value(&self.tests, key).filter(|_| !is_collated)).collect()
    }

    fn condition_for_all_tests(&self, tests: &[PartitionKeyTest], bound: &PartitionBound) -> Result<Expr> {
        let mut gates = tests.iter().map(|test| self.condition_for_test(test, bound)).collect::<Result<Vec<Expr>>>()?;
        if let PartitionBound::Hash { modulus, remainder } = bound
            && self.split.keys.len() > 1
            && let Some(values) = (0..self.split.keys.len()).map(|key| self.equal_value(tests, key)).collect()
        {
            gates.push(hash_match_expr(values, *modulus, *remainder));
        }
        Ok(combine_conditions(gates, false))
    }

    /// The value that the tests give to a column of the key, if it is hashed and encoded like the column's own.
    fn equal_value(&self, tests: &[PartitionKeyTest], wanted: usize) -> Option<Expr> {
        tests.iter().find_map(|test| match test {
            PartitionKeyTest::Compare { key, op: CompareOp::Eq, value, is_array: false } if *key == wanted => {
                let own = self.split.keys[wanted].ty();
                (own.same_base(value.ty()) || cast_preserves_values(own, value.ty())).then(|| value.clone())
            }
            _ => None,
        })
    }

    fn condition_for_test(&self, test: &PartitionKeyTest, bound: &PartitionBound) -> Result<Expr> {
        let is_single = self.split.keys.len() == 1;
        Ok(match (test, bound) {
            (PartitionKeyTest::All(tests), _) => self.condition_for_all_tests(tests, bound)?,
            (PartitionKeyTest::Any(tests), _) => combine_conditions(
                tests.iter().map(|it| self.condition_for_test(it, bound)).collect::<Result<_>>()?,
                true,
            ),
            (PartitionKeyTest::IsNull, PartitionBound::List(values)) => {
                Expr::bool(values.contains(&BoundDatum::new(&Value::Null, &self.split.partitioning, 0)))
            }
            (PartitionKeyTest::IsNull, PartitionBound::Range(..)) => Expr::bool(false),
            (PartitionKeyTest::Compare { op, value, is_array, .. }, PartitionBound::List(values)) => {
                let gates = values.iter().map(|datum| self.compare_bound_datum(datum, *op, value, *is_array));
                combine_conditions(gates.collect::<Result<_>>()?, true)
            }
            (PartitionKeyTest::Compare { key: 0, op, value, is_array }, PartitionBound::Range(from, to)) => {
                // With more columns, keys that begin with the upper bound's first value may still be inside.
                let above = if is_single { CompareOp::Gt } else { CompareOp::Ge };
                let (lower, upper) = match op {
                    CompareOp::Eq => (Some(CompareOp::Le), Some(above)),
                    CompareOp::Lt | CompareOp::Le => (Some(*op), None),
                    CompareOp::Gt => (None, Some(CompareOp::Gt)),
                    CompareOp::Ge => (None, Some(above)),
                    CompareOp::Ne => (None, None),
                };
                let ends = lower.zip(from.first()).into_iter().chain(upper.zip(to.first()));
                combine_conditions(
                    ends.map(|(op, end)| self.compare_bound_datum(end, op, value, *is_array)).collect::<Result<_>>()?,
                    false,
                )
            }
            (PartitionKeyTest::Compare { .. }, PartitionBound::Hash { modulus, remainder }) if is_single => {
                let value = self.equal_value(std::slice::from_ref(test), 0);
                value.map_or(Expr::bool(true), |value| hash_match_expr(vec![value], *modulus, *remainder))
            }
            (PartitionKeyTest::Compare { op: CompareOp::Eq, is_array: false, .. }, PartitionBound::Default)
                if is_single =>
            {
                let others = self.split.partitioning.partitions().iter().filter(|other| other.bound != *bound);
                match combine_conditions(
                    others.map(|other| self.condition_for_test(test, &other.bound)).collect::<Result<_>>()?,
                    true,
                ) {
                    Expr::Literal { value, .. } => Expr::bool(!value.is_true()),
                    elsewhere => Expr::Not(Box::new(elsewhere)),
                }
            }
            _ => Expr::bool(true),
        })
    }

    /// Compares a bound's value, substituted for the key's first column. MINVALUE and MAXVALUE exclude nothing.
    fn compare_bound_datum(&self, datum: &BoundDatum, op: CompareOp, value: &Expr, is_array: bool) -> Result<Expr> {
        let key = &self.split.partitioning.keys[0];
        let own = match (datum.value(&key.ty)?, key.collation()) {
            (None, _) => return Ok(Expr::bool(true)),
            (Some(Value::Null), _) => return Ok(Expr::bool(false)),
            (Some(own), Some(collation)) => Expr::literal(collation.key(&own), Type::Bytea),
            (Some(own), None) => Expr::literal(own, key.ty.clone()),
        };
        let wanted = if is_array { value.ty().element().unwrap_or(own.ty()) } else { value.ty() }.without_modifiers();
        let own = match own.ty().same_base(&wanted) {
            true => own,
            false => Expr::Cast { input: Box::new(own), to: wanted, kind: CastKind::Implicit },
        };
        if is_array {
            return Ok(Expr::Quantified { op, left: Box::new(own), array: Box::new(value.clone()), all: false });
        }
        Ok(
            match (
                normalize_value(&own, LITERAL_CONSTANTS_ONLY).as_literal(),
                normalize_value(value, LITERAL_CONSTANTS_ONLY).as_literal(),
            ) {
                (Some(_), Some(Value::Null)) => Expr::bool(false),
                (Some(own), Some(other)) => Expr::bool(op.holds(own.compare(other))),
                _ => Expr::compare(op, own, value.clone()),
            },
        )
    }
}

fn hash_match_expr(values: Vec<Expr>, modulus: u64, remainder: u64) -> Expr {
    let constant = |value: &Expr| normalize_value(value, LITERAL_CONSTANTS_ONLY).as_literal().cloned();
    if let Some(key) = values.iter().map(constant).collect::<Option<Vec<Value>>>() {
        return Expr::bool(quorate_function::partition::hash_of_key(&key).checked_rem(modulus) == Some(remainder));
    }
    let number = |number: u64| Expr::literal(Value::Int8(number.cast_signed()), Type::Int8);
    let args = [number(modulus)].into_iter().chain(values).collect();
    Expr::compare(
        CompareOp::Eq,
        Expr::Call { function: &PARTITION_REMAINDER_BUILTIN, args, ty: Type::Int8 },
        number(remainder),
    )
}

/// The OR of gates, or their AND, without the literals.
fn combine_conditions(mut gates: Vec<Expr>, is_or: bool) -> Expr {
    if gates.contains(&Expr::bool(is_or)) {
        return Expr::bool(is_or);
    }
    gates.retain(|gate| *gate != Expr::bool(!is_or));
    match gates.len() {
        0 => Expr::bool(!is_or),
        1 => gates.remove(0),
        _ if is_or => Expr::Or(gates),
        _ => Expr::And(gates),
    }
}
