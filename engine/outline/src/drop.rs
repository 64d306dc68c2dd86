//! A wrapper that keeps the destructor of a large type out of the crates that only hold it.
//!
//! An optimized build generates the drop code of a type, and of all types within it, in every crate that drops it. But it
//! reuses a generic function of a crate below if that function is `#[inline(never)]`. An `Arc` drops its content through
//! such a function, so it needs no wrapper.

use std::fmt;
use std::mem::ManuallyDrop;
use std::ops::{Deref, DerefMut};

/// A `T` whose drop code is compiled only in the lowest crate that drops the wrapper.
#[derive(Default)]
pub struct OutlinedDrop<T>(ManuallyDrop<T>);

impl<T> From<T> for OutlinedDrop<T> {
    fn from(value: T) -> OutlinedDrop<T> {
        OutlinedDrop(ManuallyDrop::new(value))
    }
}

impl<T> Drop for OutlinedDrop<T> {
    #[inline(never)]
    #[expect(unsafe_code, reason = "the safe way is an `Option`, which every access would have to unwrap")]
    fn drop(&mut self) {
        // SAFETY: the field is private, is dropped nowhere else, and cannot be used after this destructor.
        unsafe { ManuallyDrop::drop(&mut self.0) }
    }
}

impl<T> Deref for OutlinedDrop<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> DerefMut for OutlinedDrop<T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0
    }
}

impl<T: fmt::Debug> fmt::Debug for OutlinedDrop<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        T::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::rc::Rc;

    #[test]
    fn the_value_is_dropped_once() {
        let counted = Rc::new(());
        let mut outlined = OutlinedDrop::from(vec![counted.clone()]);
        outlined.push(counted.clone());
        assert_eq!(Rc::strong_count(&counted), 3);
        drop(outlined);
        assert_eq!(Rc::strong_count(&counted), 1);
    }
}
