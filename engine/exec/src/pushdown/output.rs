//! The output of a piece, made from the rows of each batch that pass the filter.

use super::columns::{self, put_batch};
use super::wire::{encode_values, put_item};
use crate::column::{
    ColumnBatch, ColumnSorter, ColumnSource, ColumnVector, GroupTable, Kernel, KernelDecoder, MAX_TOP_N_LIMIT,
    PartialAggregates, RowGroups, SelectedRows, SortDirection, all_rows,
};
use quorate_function::extension::vector::QueryVector;
use quorate_planner::plan::fragment::{FragmentCode, PartialAggregateCall, PartialAggregateKind};
use quorate_types::{Numeric, Value};
use std::borrow::Cow;

/// Bytes of output at which a piece takes no further pairs.
const TARGET_OUTPUT_BYTES: usize = 512 << 10;
/// Bytes of groups in memory at which a piece ends. The more rows a piece folds, the less the gateway has to merge.
const TARGET_GROUP_MEMORY_BYTES: usize = 3 << 20;
/// Bytes of output at which a piece is declined; far below the limit of a message.
const MAX_OUTPUT_BYTES: usize = 4 << 20;
/// Keys and aggregates of all groups that are sent as rows. With more, that costs about as much as sending the pairs.
const MAX_GROUP_OUTPUT_VALUES: usize = 32_768;

/// The output of a piece while it is being built.
pub(super) struct OutputBuilder {
    form: OutputState,
    bytes: Vec<u8>,
}

enum OutputState {
    /// The pairs of the current batch as items, and where each begins.
    Pairs(Vec<u8>, Vec<usize>),
    GroupsAsRows(PartialGroups),
    Groups(PartialGroups),
    /// The slots that are sent, the pending rows, and the number of rows that makes a batch.
    Rows(Vec<bool>, ColumnBatch, usize),
    First(TopRows),
}

/// The first rows of a piece in an order.
struct TopRows {
    /// For each slot, whether it is sent.
    sent: Vec<bool>,
    /// Their values follow the slots in the ranking.
    keys: Vec<Kernel>,
    /// Expressions that must not fail in any row.
    checks: Vec<Kernel>,
    ranking: ColumnSorter,
}

/// The groups of a piece, in order of first appearance.
struct PartialGroups {
    keys: Vec<Kernel>,
    calls: Vec<(PartialAggregateCall<Kernel>, PartialAggregates)>,
    /// The slots that keys and calls read are below this.
    width: usize,
    table: GroupTable,
}

impl OutputBuilder {
    /// For a program whose output is pairs, or groups as rows.
    pub(super) fn of_rows(
        grouping: Option<(Vec<FragmentCode>, Vec<PartialAggregateCall<FragmentCode>>)>,
        reader: &mut KernelDecoder,
    ) -> Option<OutputBuilder> {
        let form = match grouping {
            Some((keys, calls)) => OutputState::GroupsAsRows(PartialGroups::new(&keys, &calls, reader)?),
            None => OutputState::Pairs(Vec::new(), Vec::new()),
        };
        Some(OutputBuilder { form, bytes: Vec::new() })
    }

    /// For a program whose output is batches.
    pub(super) fn of_columns(
        output: columns::PushdownOutputKind,
        batch_rows: usize,
        reader: &mut KernelDecoder,
    ) -> Option<OutputBuilder> {
        if let columns::PushdownOutputKind::Rows(sent)
        | columns::PushdownOutputKind::First(sent, ..)
        | columns::PushdownOutputKind::CheckedFirst(sent, ..) = &output
        {
            u16::try_from(sent.len()).ok()?;
            reader.slots.extend((0..sent.len()).filter(|slot| sent[*slot]));
        }
        let form = match output {
            columns::PushdownOutputKind::Rows(sent) => OutputState::Rows(sent, ColumnBatch::default(), batch_rows),
            columns::PushdownOutputKind::Groups(keys, calls) => {
                OutputState::Groups(PartialGroups::new(&keys, &calls, reader)?)
            }
            columns::PushdownOutputKind::First(sent, keys, limit) => {
                OutputState::First(TopRows::new(sent, &keys, limit, &[], reader)?)
            }
            columns::PushdownOutputKind::CheckedFirst(sent, keys, limit, checks) => {
                OutputState::First(TopRows::new(sent, &keys, limit, &checks, reader)?)
            }
        };
        Some(OutputBuilder { form, bytes: Vec::new() })
    }

    /// Notes the next pair of the batch, if pairs are sent as they are.
    #[inline]
    pub(super) fn keep_pair(&mut self, key: &[u8], value: &[u8]) {
        if let OutputState::Pairs(items, starts) = &mut self.form {
            starts.push(items.len());
            put_item(key, items);
            put_item(value, items);
        }
    }

    /// Takes the selected `rows` of a batch.
    pub(super) fn add(&mut self, pairs: &dyn ColumnSource, rows: &[u32]) -> Option<()> {
        match &mut self.form {
            OutputState::Pairs(items, starts) => {
                starts.push(items.len());
                for row in rows.iter().map(|row| *row as usize) {
                    self.bytes.extend_from_slice(&items[starts[row]..starts[row + 1]]);
                }
                items.clear();
                starts.clear();
            }
            _ if rows.is_empty() => {}
            OutputState::GroupsAsRows(groups) => {
                groups.add(pairs, rows)?;
                let cells = (groups.table.count() - 1) * (groups.keys.len() + groups.calls.len());
                return (cells < MAX_GROUP_OUTPUT_VALUES).then_some(());
            }
            OutputState::Groups(groups) => groups.add(pairs, rows)?,
            OutputState::Rows(sent, waiting, batch_rows) => {
                let batch = ColumnBatch::read(pairs, sent, rows)?;
                match waiting.count {
                    0 => *waiting = batch,
                    _ => waiting.extend_from(&batch, &all_rows(batch.count)),
                }
                if 4 * waiting.count >= 3 * *batch_rows || waiting.size() >= TARGET_OUTPUT_BYTES {
                    put_batch(std::mem::take(waiting), &mut self.bytes);
                }
            }
            OutputState::First(first) => first.add(pairs, rows)?,
        }
        Some(())
    }

    /// The slot and the vector of an order by distance, if nothing else is computed that could fail in a distant row.
    pub(super) fn distance_ordering(&self) -> Option<(usize, &QueryVector)> {
        let OutputState::First(TopRows { keys, checks, .. }) = &self.form else { return None };
        let (Kernel::Distance(input, query), others) = keys.split_first()? else { return None };
        let Kernel::Column(slot) = **input else { return None };
        others.iter().chain(checks).all(|other| matches!(other, Kernel::Column(_))).then_some((slot, query))
    }

    /// See [`ColumnSorter::cutoff`].
    pub(super) fn cutoff(&self) -> Option<f64> {
        if let OutputState::First(first) = &self.form { first.ranking.cutoff() } else { None }
    }

    pub(super) fn is_full(&self) -> bool {
        match &self.form {
            OutputState::Pairs(..) | OutputState::Rows(..) => self.bytes.len() >= TARGET_OUTPUT_BYTES,
            OutputState::GroupsAsRows(_) => false,
            OutputState::Groups(groups) => groups.size() >= TARGET_GROUP_MEMORY_BYTES,
            OutputState::First(first) => first.ranking.size() >= TARGET_GROUP_MEMORY_BYTES,
        }
    }

    pub(super) fn finish(self) -> Option<Vec<u8>> {
        let OutputBuilder { form, mut bytes } = self;
        match form {
            OutputState::Pairs(..) => {}
            OutputState::GroupsAsRows(groups) => groups.put_rows(&mut bytes)?,
            OutputState::Groups(groups) => put_batch(groups.finish()?, &mut bytes),
            OutputState::Rows(_, waiting, _) => put_batch(waiting, &mut bytes),
            OutputState::First(TopRows { sent, mut ranking, .. }) => {
                ranking.trim();
                put_batch(ranking.rows().gather(&sent, &all_rows(ranking.rows().count)), &mut bytes);
            }
        }
        (bytes.len() <= MAX_OUTPUT_BYTES).then_some(bytes)
    }
}

impl TopRows {
    fn new(
        sent: Vec<bool>,
        keys: &[(FragmentCode, SortDirection)],
        limit: usize,
        checks: &[FragmentCode],
        reader: &mut KernelDecoder,
    ) -> Option<TopRows> {
        let order = (sent.len()..).zip(keys.iter().map(|(_, direction)| *direction)).collect();
        let keys = keys.iter().map(|(code, _)| reader.read(code)).collect::<Option<_>>()?;
        let checks = checks.iter().map(|code| reader.read(code)).collect::<Option<_>>()?;
        (limit <= MAX_TOP_N_LIMIT).then(|| TopRows {
            sent,
            keys,
            checks,
            ranking: ColumnSorter::new(order, Some(limit)),
        })
    }

    /// Computes the keys of all `rows`, and decodes the other columns only in the few that may come out.
    fn add(&mut self, pairs: &dyn ColumnSource, rows: &[u32]) -> Option<()> {
        let (selected, all) = (SelectedRows::new(pairs, rows, self.sent.len()), all_rows(rows.len()));
        self.checks.iter().try_for_each(|check| check.values(&selected, &all).map(drop))?;
        let mut keys =
            ColumnBatch { count: rows.len(), columns: vec![ColumnVector::nulls(rows.len()); self.sent.len()] };
        for key in &self.keys {
            keys.columns.push(key.values(&selected, &all)?.into_owned());
        }
        let admitted = self.ranking.candidate_rows(&keys);
        if !admitted.is_empty() {
            let mut batch = selected.into_batch(&self.sent, &admitted)?;
            let of_admitted = |key: ColumnVector| if admitted.len() == all.len() { key } else { key.gather(&admitted) };
            batch.columns.extend(keys.columns.into_iter().skip(self.sent.len()).map(of_admitted));
            self.ranking.append(&batch, &all[..admitted.len()]);
        }
        Some(())
    }
}

impl PartialGroups {
    fn new(
        keys: &[FragmentCode],
        calls: &[PartialAggregateCall<FragmentCode>],
        reader: &mut KernelDecoder,
    ) -> Option<PartialGroups> {
        let keys: Vec<Kernel> = keys.iter().map(|key| reader.read(key)).collect::<Option<_>>()?;
        let calls = calls.iter().map(|PartialAggregateCall { fold, argument, filter }| {
            let (argument, filter) =
                (reader.read_optional_kernel(argument.as_deref())?, reader.read_optional_kernel(filter.as_deref())?);
            Some((PartialAggregateCall { fold: *fold, argument, filter }, PartialAggregates::new(*fold)))
        });
        let calls = calls.collect::<Option<_>>()?;
        let width = reader.slots.last().map_or(0, |last| last + 1);
        Some(PartialGroups { table: GroupTable::new(keys.len()), keys, calls, width })
    }

    fn add(&mut self, pairs: &dyn ColumnSource, rows: &[u32]) -> Option<()> {
        let (batch, all) = (SelectedRows::new(pairs, rows, self.width), all_rows(rows.len()));
        let keys: Vec<Cow<'_, ColumnVector>> =
            self.keys.iter().map(|key| key.values(&batch, &all)).collect::<Option<_>>()?;
        let groups = self.table.insert(&keys.iter().map(AsRef::as_ref).collect::<Vec<&ColumnVector>>(), all.len());
        let groups = RowGroups::new(groups, self.table.count());
        for (call, partials) in &mut self.calls {
            let mut rows = Cow::Borrowed(&all[..]);
            let mut filtered = None;
            if let Some(filter) = &call.filter {
                rows = Cow::Owned(filter.select(&batch, &all)?);
                filtered = Some(groups.select(&rows));
            }
            let values = match &call.argument {
                Some(argument) => Some(argument.values(&batch, &rows)?),
                None => None,
            };
            partials.resize(self.table.count());
            partials.add(filtered.as_ref().unwrap_or(&groups), values.as_deref()).ok()?;
        }
        Some(())
    }

    fn size(&self) -> usize {
        self.table.size() + self.calls.iter().map(|(_, partials)| partials.size()).sum::<usize>()
    }

    fn finish(self) -> Option<ColumnBatch> {
        let mut columns = self.table.keys().to_vec();
        for (_, partials) in self.calls {
            columns.extend(partials.columns().ok()?);
        }
        Some(ColumnBatch { count: self.table.count(), columns })
    }

    fn put_rows(self, output: &mut Vec<u8>) -> Option<()> {
        for group in 0..self.table.count() {
            let mut values: Vec<Value> = self.table.keys().iter().map(|key| key.value(group).into_owned()).collect();
            for (call, partials) in &self.calls {
                let is_empty_sum = call.fold == PartialAggregateKind::Sum && partials.count(group) == 0;
                let value = if is_empty_sum { Value::Numeric(Numeric::ZERO) } else { partials.value(group).ok()? };
                values.extend([Value::Int8(partials.count(group)), value]);
            }
            if output.len() + values.iter().map(Value::size).sum::<usize>() > MAX_OUTPUT_BYTES {
                return None;
            }
            put_item(&encode_values(values), output);
        }
        Some(())
    }
}
