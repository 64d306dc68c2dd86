//! The optimizer's estimates of rows, and the work of its search for an order of joins.

use super::world::World;
use quorate_planner::catalog::Table;
use quorate_planner::compile::plan_with_statistics;
use quorate_planner::optimizer::OptimizerOptions;
use quorate_planner::parser::parse;
use quorate_planner::plan::PlanBody;
use quorate_planner::plan::choices::RuleSet;
use quorate_planner::statistics::{
    ColumnStatistics, EstimateInputs, StatisticsSource, StatisticsState, TableStatistics,
};
use quorate_types::{Type, Value, interrupt};
use std::sync::Arc;

const ROWS: f64 = 1e6;

/// Gives the first column of every table these statistics.
struct FirstColumn(Arc<ColumnStatistics>);

impl StatisticsSource for FirstColumn {
    fn known(&self, table: &Table) -> StatisticsState {
        let columns = [(table.columns[0].id, self.0.clone())].into();
        let statistics = TableStatistics { primary: table.primary.id, rows: ROWS, columns, ..Default::default() };
        StatisticsState { statistics: Some(Arc::new(statistics)), ..Default::default() }
    }

    fn version(&self) -> u64 {
        1
    }
}

#[test]
fn shares_add_common_values_to_the_histogram_and_its_extension() {
    let column = ColumnStatistics {
        nulls: 0.2,
        distinct: 101.0,
        common: vec![(Value::Int4(50), 0.4)],
        bounds: [0, 100, 200, 300, 400].map(Value::Int4).to_vec(),
        ..ColumnStatistics::empty(Type::Int4)
    };
    let inputs = EstimateInputs { source: Some(Arc::new(FirstColumn(Arc::new(column)))), evaluator: None };
    let world = World::new("create table t (a int)");
    let percent = |comparison: &str| {
        let sql = format!("select a from t where a {comparison}");
        let (statement, context) = (parse(&sql).unwrap().remove(0), world.context(&sql, &[]));
        let plan = plan_with_statistics(&statement, context, OptimizerOptions::default(), &[], &inputs).unwrap();
        let PlanBody::Query(root) = &plan.body else { panic!("no query") };
        (root.rows / ROWS * 1_000.0).round() / 10.0
    };
    let below = |comparison, value: i64| percent(&format!("{comparison} '{value}'::int8"));
    assert_eq!([below("<", 50), below("<=", 50), below("<=", 400)], [5.0, 45.0, 80.0]);
    // No row lies below the histogram, but a range is taken to hold at least one value.
    assert_eq!([percent("> -1 and a < 50"), below("<=", -1)], [5.0, 0.4]);
    assert_eq!([below("> 400 and a <=", 450), below("> 400 and a <=", 9_000)], [5.0, 10.0]);
    assert_eq!(["= 50", "= 51"].map(percent), [40.0, 0.4]);
}

/// The meter publishes small amounts of work in multiples of this, and larger ones exactly.
const STEPS_PER_CHECK: i64 = 1_024;

/// The number of pairs of sets of tables that the exhaustive search tries.
///
/// It counts one step for each pair, and one for each pair and condition. With `STEPS_PER_CHECK` conditions, the quotient of the
/// steps tells the number roughly, and their remainder makes it exact.
fn pairs_tried(tables: usize, is_edge: impl Fn(usize, usize) -> bool) -> i64 {
    let world = World::new("");
    let edges = (0..tables).flat_map(|one| (0..one).map(move |other| (one, other))).filter(|it| is_edge(it.0, it.1));
    let edges = Vec::from_iter(edges).into_iter().cycle().zip(0..STEPS_PER_CHECK);
    let conditions = Vec::from_iter(edges.map(|((one, other), at)| format!("t{one}.c <> t{other}.c + {at}")));
    // Unlike tables, these have no indexes, whose search would count steps too.
    let from = Vec::from_iter((0..tables).map(|at| format!("(values (1), (2)) t{at} (c)"))).join(", ");
    let sql = format!("select 1 from {from} where {}", conditions.join(" and "));
    let steps = |rules_off| {
        let options = OptimizerOptions { rules_off: RuleSet::parse(rules_off).unwrap(), ..OptimizerOptions::default() };
        let before = interrupt::steps_spent();
        world.plan_with(&sql, &[], options).unwrap();
        (interrupt::steps_spent() - before).cast_signed()
    };
    let searching = steps("") - steps("join_order");
    let least = searching / (STEPS_PER_CHECK + 1) - STEPS_PER_CHECK / 2;
    least + (searching - least).rem_euclid(STEPS_PER_CHECK)
}

#[test]
fn the_numbers_of_pairs_are_those_of_the_paper() {
    assert_eq!(pairs_tried(10, |one, other| one.abs_diff(other) == 1), 165);
    assert_eq!(pairs_tried(10, |one, other| matches!(one.abs_diff(other), 1 | 9)), 405);
    assert_eq!(pairs_tried(10, |one, other| (one == 3) != (other == 3)), 2_304);
    assert_eq!(pairs_tried(5, |one, other| one != other), 90);
    // This clique has 28,501 pairs, which are too many.
    assert_eq!(pairs_tried(10, |one, other| one != other), 0);
}
