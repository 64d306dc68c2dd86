//! From a sample to the statistics of its table.

use super::sample::{RowSample, SampledRow};
use quorate_planner::catalog::{Column, Index, Table};
use quorate_planner::statistics::{ColumnStatistics, TableStatistics};
use quorate_sort::IndirectSort;
use quorate_types::error::Result;
use quorate_types::row::encode_row;
use quorate_types::{Value, interrupt};
use std::sync::Arc;

const MAX_MOST_COMMON_VALUES: usize = 32;
const HISTOGRAM_BUCKETS: usize = 64;
/// A value with more stored bytes is neither a common value nor a bound.
const MAX_LISTED_VALUE_BYTES: usize = 256;
/// Bytes for the common values and bounds of all columns together.
const TOTAL_VALUE_BYTES_BUDGET: usize = 2 << 20;
/// Rows of the sample that are kept, and their bytes.
const MAX_RETAINED_SAMPLE_ROWS: usize = 1_000;
const MAX_RETAINED_SAMPLE_BYTES: usize = 256 << 10;

pub(crate) async fn summarize_sample(table: &Table, sample: RowSample) -> Result<TableStatistics> {
    let rows: Vec<SampledRow> = sample.chosen.into_values().collect();
    let mut statistics = TableStatistics {
        primary: table.primary.id,
        rows: sample.rows,
        width: sample.read.1 as f64 / sample.read.0.max(1) as f64,
        ..TableStatistics::default()
    };
    for (place, column) in table.columns.iter().enumerate() {
        interrupt::spend_and_yield(16 * rows.len()).await?;
        let summary =
            column_statistics(column, place, &rows, sample.rows, TOTAL_VALUE_BYTES_BUDGET / table.columns.len());
        statistics.columns.insert(column.id, Arc::new(summary));
    }
    for index in table.all_indexes().filter(|index| !index.is_computed()) {
        interrupt::spend_and_yield(16 * rows.len()).await?;
        let prefixes = index_prefix_distinct_counts(table, index, &rows, &statistics);
        statistics.prefixes.insert(index.id, prefixes);
    }
    statistics.sample = retained_sample_rows(table, &rows, &statistics);
    Ok(statistics)
}

/// The bytes of a value in a row.
fn width(value: &Value, buffer: &mut Vec<u8>) -> usize {
    buffer.clear();
    encode_row([(0, value)], buffer);
    // The version of the row, and the head of the column.
    buffer.len().saturating_sub(2)
}

fn column_statistics(column: &Column, place: usize, rows: &[SampledRow], total: f64, room: usize) -> ColumnStatistics {
    let mut statistics = ColumnStatistics::empty(column.ty.clone());
    let present = rows.iter().filter(|row| !row.values[place].is_null());
    let mut values: Vec<(&Value, u64)> = present.map(|row| (&row.values[place], row.position)).collect();
    let long = rows.iter().flat_map(|row| &row.long).filter(|(at, _)| *at == place);
    let (long, long_bytes) = long.fold((0, 0), |sum: (usize, usize), (_, size)| (sum.0 + 1, sum.1 + size));
    let (mut buffer, count, sampled) = (Vec::new(), values.len() + long, rows.len().max(1) as f64);
    let bytes: usize = values.iter().map(|(value, _)| width(value, &mut buffer)).sum();
    statistics.nulls = (rows.len() - count) as f64 / sampled;
    statistics.width = (bytes + long_bytes) as f64 / count.max(1) as f64;
    statistics.is_sampled = statistics.width <= MAX_LISTED_VALUE_BYTES as f64;
    if !column.ty.is_orderable() {
        return statistics;
    }
    #[expect(clippy::disallowed_methods, reason = "a hot sort")]
    values.sort_unstable_by(|one, other| one.0.compare(other.0).then(one.1.cmp(&other.1)));
    statistics.correlation = correlation(&values);
    let mut runs: Vec<&[(&Value, u64)]> = values.chunk_by(|one, other| one.0 == other.0).collect();
    let single = runs.iter().filter(|run| run.len() == 1).count();
    statistics.distinct = estimate_distinct(count, runs.len() + long, single + long, total * (1.0 - statistics.nulls));
    // If all values are few and were seen, all are common; otherwise those that stand out from the average.
    let average = count as f64 / statistics.distinct.max(1.0);
    let are_all_seen = runs.len() <= MAX_MOST_COMMON_VALUES && statistics.distinct <= runs.len() as f64;
    let least = if are_all_seen { 2.0 } else { (average + 3.0 * average.sqrt()).max(3.0) };
    runs.retain(|run| width(run[0].0, &mut buffer) <= MAX_LISTED_VALUE_BYTES);
    let mut common: Vec<usize> = (0..runs.len()).filter(|at| runs[*at].len() as f64 >= least).collect();
    common.indirect_sort_by_key(|at| std::cmp::Reverse(runs[*at].len()));
    common.truncate(MAX_MOST_COMMON_VALUES);
    statistics.common = common.iter().map(|at| (runs[*at][0].0.clone(), runs[*at].len() as f64 / sampled)).collect();
    let others = runs.iter().enumerate().filter(|(at, _)| !common.contains(at));
    let others: Vec<&Value> = others.flat_map(|(_, run)| run.iter().map(|(value, _)| *value)).collect();
    let buckets = (runs.len() - common.len()).saturating_sub(1).min(HISTOGRAM_BUCKETS);
    if buckets > 0 {
        statistics.bounds = (0..=buckets).map(|bound| others[bound * (others.len() - 1) / buckets].clone()).collect();
    }
    let kept = statistics.common.iter().map(|(value, _)| value).chain(&statistics.bounds);
    if kept.map(|value| width(value, &mut buffer)).sum::<usize>() > room {
        (statistics.common, statistics.bounds) = (Vec::new(), Vec::new());
    }
    statistics
}

/// The distinct values among `total` rows, if `sampled` of them have `seen` values of which `single` occur once (Haas and
/// Stokes, the estimator Duj1).
fn estimate_distinct(sampled: usize, seen: usize, single: usize, total: f64) -> f64 {
    let (sampled, seen, single) = (sampled as f64, seen as f64, single as f64);
    if sampled == 0.0 || sampled >= total {
        return seen;
    }
    (sampled * seen / (sampled - single + single * sampled / total)).min(total).max(seen).round()
}

/// The correlation between the ranks of sorted values and the ranks of their rows' keys.
fn correlation(values: &[(&Value, u64)]) -> Option<f64> {
    let count = Some(values.len() as f64).filter(|count| *count > 1.0)?;
    let mut by_key: Vec<usize> = (0..values.len()).collect();
    #[expect(clippy::disallowed_methods, reason = "a hot sort")]
    by_key.sort_unstable_by_key(|rank| values[*rank].1);
    let squares: f64 = by_key.iter().enumerate().map(|(one, other)| (one.abs_diff(*other) as f64).powi(2)).sum();
    Some(1.0 - 6.0 * squares / (count * (count * count - 1.0)))
}

/// The distinct values of each prefix of an index.
fn index_prefix_distinct_counts(
    table: &Table,
    index: &Index,
    rows: &[SampledRow],
    statistics: &TableStatistics,
) -> Vec<f64> {
    let places = table.key_positions(index);
    let compare = |one: &SampledRow, other: &SampledRow, places: &[usize]| {
        places.iter().map(|place| &one.values[*place]).cmp(places.iter().map(|place| &other.values[*place]))
    };
    let mut sorted: Vec<&SampledRow> = rows.iter().collect();
    if places.len() > 1 {
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        sorted.sort_unstable_by(|one, other| compare(one, other, &places));
    }
    let of_prefix = |length: usize| match statistics.columns.get(&index.columns[0].column) {
        _ if index.unique && length == places.len() => statistics.rows,
        Some(first) if length == 1 => first.distinct,
        _ => {
            let runs = sorted.chunk_by(|one, other| compare(one, other, &places[..length]).is_eq());
            let (seen, single) =
                runs.fold((0, 0), |(seen, single), run| (seen + 1, single + usize::from(run.len() == 1)));
            estimate_distinct(rows.len(), seen, single, statistics.rows)
        }
    };
    (1..=places.len()).map(of_prefix).collect()
}

/// The first rows of the sample, which are a sample themselves, without the columns of long values.
fn retained_sample_rows(table: &Table, rows: &[SampledRow], statistics: &TableStatistics) -> Vec<Vec<u8>> {
    let is_sampled = |column: &Column| statistics.columns.get(&column.id).is_some_and(|it| it.is_sampled);
    let columns = table.columns.iter().enumerate().filter(|(_, column)| is_sampled(column));
    let mut columns: Vec<(u32, usize)> = columns.map(|(place, column)| (column.id.0, place)).collect();
    columns.sort_unstable();
    let mut bytes = 0;
    let encoded = rows.iter().take(MAX_RETAINED_SAMPLE_ROWS).map(|row| {
        let mut out = Vec::new();
        encode_row(columns.iter().map(|(id, place)| (*id, &row.values[*place])), &mut out);
        out
    });
    let fits = |row: &Vec<u8>| {
        bytes += row.len();
        bytes <= MAX_RETAINED_SAMPLE_BYTES
    };
    encoded.take_while(fits).collect()
}
