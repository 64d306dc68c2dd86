//! ROLLUP, CUBE and GROUPING SETS. A row is looked up once, by all keys. Its finest group then tells its group in each set,
//! and leaseholders need to make only the finest groups.

use crate::column::vector::NO_ROW;
use crate::column::{ColumnVector, GroupTable, RowGroups};
use std::ops::Range;

/// The groups of all sets, numbered together in order of first appearance.
pub(super) struct GroupingSets {
    sets: Vec<GroupingSet>,
    /// For each group its set, and the first of the finest groups that it consists of.
    groups: Vec<(u32, u32)>,
    /// The finest groups that the sets know.
    finest_count: usize,
}

struct GroupingSet {
    /// The positions of its keys among all keys.
    places: Vec<usize>,
    table: GroupTable,
    /// The group for each number of `table`, and for each finest group.
    by_number: Vec<u32>,
    by_finest: Vec<u32>,
}

impl GroupingSets {
    pub fn new(sets: &[Vec<usize>]) -> GroupingSets {
        let mut all = GroupingSets { sets: Vec::new(), groups: Vec::new(), finest_count: 0 };
        for (at, places) in (0..).zip(sets) {
            let table = GroupTable::new(places.len());
            let mut by_number = Vec::new();
            // A set without keys has one group, even if there are no rows.
            if places.is_empty() {
                by_number.push(all.groups.len() as u32);
                all.groups.push((at, NO_ROW));
            }
            all.sets.push(GroupingSet { places: places.clone(), table, by_number, by_finest: Vec::new() });
        }
        all
    }

    pub fn group_count(&self) -> usize {
        self.groups.len()
    }

    /// Bytes in memory.
    pub fn size(&self) -> usize {
        let of_set =
            |set: &GroupingSet| set.table.size() + (set.by_number.len() + set.by_finest.len()) * size_of::<u32>();
        size_of_val(&self.groups[..]) + self.sets.iter().map(of_set).sum::<usize>()
    }

    /// For each set, the groups of rows with these numbers in the `finest` table.
    pub fn groups_of(&mut self, numbers: &[u32], finest: &GroupTable) -> Vec<RowGroups<'static>> {
        if self.finest_count < finest.count() {
            self.add_finest_groups(finest);
        }
        let of_set = |set: &GroupingSet| Vec::from_iter(numbers.iter().map(|number| set.by_finest[*number as usize]));
        self.sets.iter().map(|set| RowGroups::new(of_set(set), self.groups.len())).collect()
    }

    fn add_finest_groups(&mut self, finest: &GroupTable) {
        let new: Vec<u32> = (self.finest_count as u32..finest.count() as u32).collect();
        self.finest_count = finest.count();
        let keys: Vec<ColumnVector> = finest.keys().iter().map(|key| key.gather(&new)).collect();
        let insert = |set: &mut GroupingSet| {
            set.table.insert(&Vec::from_iter(set.places.iter().map(|place| &keys[*place])), new.len())
        };
        let numbers: Vec<Vec<u32>> = self.sets.iter_mut().map(insert).collect();

        // The groups that one row starts follow each other in the order of their sets.
        for (row, finest_group) in new.iter().enumerate() {
            for ((at, set), numbers) in (0..).zip(&mut self.sets).zip(&numbers) {
                let number = numbers[row] as usize;
                if number == set.by_number.len() {
                    set.by_number.push(self.groups.len() as u32);
                    self.groups.push((at, *finest_group));
                }
                set.by_finest.push(set.by_number[number]);
            }
        }
    }

    /// The positions of the keys of a group's set.
    pub fn set_of(&self, group: usize) -> &Vec<usize> {
        &self.sets[self.groups[group].0 as usize].places
    }

    /// For each group, a finest group with its key at `place`; [`NO_ROW`] if its set lacks that key.
    pub fn key_rows(&self, place: usize, groups: Range<usize>) -> Vec<u32> {
        groups.map(|group| if self.set_of(group).contains(&place) { self.groups[group].1 } else { NO_ROW }).collect()
    }
}
