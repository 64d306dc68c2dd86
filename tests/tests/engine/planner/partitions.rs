//! The routing of keys to partitions.

use quorate_planner::catalog::{
    BoundDatum, ColumnId, Partition, PartitionBound, PartitionKey, PartitionStrategy, Partitioning, TableId,
};
use quorate_types::{Type, Value};
use std::sync::Arc;

fn partitioning(strategy: PartitionStrategy) -> Partitioning {
    Partitioning::new(
        strategy,
        vec![PartitionKey { column: ColumnId(1), expression: None, ty: Type::Int8, order: None }],
    )
}

fn add(partitioning: &mut Partitioning, table: u32, bound: PartitionBound) {
    partitioning.add(Arc::new(Partition { table: TableId(table), bound }));
}

fn table_of(partitioning: &Partitioning, key: Value) -> u32 {
    partitioning.table_for(&[key]).map_or(0, |table| table.0)
}

#[test]
fn integers_find_their_lists() {
    let mut lists = partitioning(PartitionStrategy::List);
    for (table, values) in [(1, [Value::Int8(7), Value::Int8(-3)]), (2, [Value::Null, Value::Int8(5)])] {
        let bound = PartitionBound::List(values.iter().map(|value| BoundDatum::new(value, &lists, 0)).collect());
        add(&mut lists, table, bound);
    }
    assert_eq!([-4, -3, 0, 5, 6, 7, 8].map(|key| table_of(&lists, Value::Int4(key))), [0, 1, 0, 2, 0, 1, 0]);
    add(&mut lists, 3, PartitionBound::Default);
    assert_eq!([Value::Null, Value::Int2(7), Value::Int8(6)].map(|key| table_of(&lists, key)), [2, 1, 3]);
}

#[test]
fn integers_find_their_ranges() {
    let mut ranges = partitioning(PartitionStrategy::Range);
    let [zero, ten, twenty] = [0, 10, 20].map(|number| BoundDatum::new(&Value::Int8(number), &ranges, 0));
    let (least, greatest) = (BoundDatum::min_or_max_value(false), BoundDatum::min_or_max_value(true));
    for (table, from, to) in [(3, twenty, greatest), (1, least, zero.clone()), (2, zero, ten)] {
        add(&mut ranges, table, PartitionBound::Range(vec![from], vec![to]));
    }
    let keys = [i64::MIN, -1, 0, 9, 10, 19, 20, i64::MAX];
    assert_eq!(keys.map(|key| table_of(&ranges, Value::Int8(key))), [1, 1, 2, 2, 0, 0, 3, 3]);
}
