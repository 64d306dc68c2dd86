//! A stable sort that is compiled once.
//!
//! The standard library generates its sort, several kilobytes of machine code, for each closure that is passed to it. Here
//! one copy sorts the indexes of the items through a dynamic comparison, and the items are then swapped into that order.
//! Clippy refuses the other sorts, except for `sort_unstable` and `sort_by_cached_key`, which have one copy for each type.
//!
//! Invariant: the order is that of the standard library's stable sort.
//! Invariant: sorting a short slice allocates nothing.
//! Invariant: this crate has no dependencies, so every other crate may use it.

use std::cmp::Ordering;

/// The indexes of a slice up to this length are kept on the stack.
const MAX_INDEXES_ON_STACK: usize = 32;

/// Stable sorts for all code that does not sort rows or keys in bulk.
pub trait IndirectSort<T> {
    /// Sorts like `slice::sort_by`.
    fn indirect_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like `slice::sort_by_key`.
    fn indirect_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.indirect_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Sorts like `slice::sort`.
    fn indirect_sort(&mut self)
    where
        T: Ord,
    {
        self.indirect_sort_by(T::cmp);
    }
}

impl<T> IndirectSort<T> for [T] {
    fn indirect_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering) {
        if self.len() > 1 {
            sort(self.len(), &mut OrderedSlice { items: self, compare });
        }
    }
}

/// Items that can be compared and swapped by their indexes.
trait Sortable {
    fn compare(&mut self, one: usize, other: usize) -> Ordering;
    fn swap(&mut self, one: usize, other: usize);
}

struct OrderedSlice<'a, T, F> {
    items: &'a mut [T],
    compare: F,
}

impl<T, F: FnMut(&T, &T) -> Ordering> Sortable for OrderedSlice<'_, T, F> {
    fn compare(&mut self, one: usize, other: usize) -> Ordering {
        (self.compare)(&self.items[one], &self.items[other])
    }

    fn swap(&mut self, one: usize, other: usize) {
        self.items.swap(one, other);
    }
}

fn sort(len: usize, items: &mut dyn Sortable) {
    let sources: &mut [usize] = if len <= MAX_INDEXES_ON_STACK {
        &mut std::array::from_fn::<_, MAX_INDEXES_ON_STACK, _>(|index| index)[..len]
    } else {
        &mut Vec::from_iter(0..len)
    };
    #[expect(clippy::disallowed_methods, reason = "this is the shared copy")]
    sources.sort_by(|one, other| items.compare(*one, *other));
    permute(items, sources);
}

/// Moves the item at `sources[place]` to each `place`, one cycle of the permutation at a time.
fn permute(items: &mut dyn Sortable, sources: &mut [usize]) {
    for first in 0..sources.len() {
        let mut place = first;
        loop {
            // A place that has its item becomes a cycle of its own.
            let source = std::mem::replace(&mut sources[place], place);
            if source == first {
                break;
            }
            items.swap(place, source);
            place = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_are_sorted_and_ties_keep_their_order() {
        for len in (0..3 * MAX_INDEXES_ON_STACK).chain([5_000]) {
            for keys in [1, 2, 7, 10_007] {
                let mut items: Vec<_> = (0..len).map(|index| ((index + len) * 7_919 % keys, index)).collect();
                let mut expected = items.clone();
                expected.sort_unstable();
                items.indirect_sort_by_key(|(key, _)| *key);
                assert_eq!(items, expected);
            }
        }
    }
}
