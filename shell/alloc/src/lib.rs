//! The allocator of the command: mimalloc, with a count of the bytes in use.
//!
//! Every statement runs through this code, whereas the rest of the command is cold. As a crate of its own, it is optimized
//! for speed in every profile.
//!
//! Invariant: the allocator allocates nothing for itself, and takes no lock beyond mimalloc's.
//! Invariant: a failed allocation does not change the count.
//! Invariant: no method of [`Allocator`] is `#[inline]`, or the command would compile it at its own level of optimization.

mod count;

pub use count::bytes_in_use;

use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};

/// mimalloc, with the count of [`bytes_in_use`].
#[derive(Debug)]
pub struct Allocator;

/// Counts the new size of a block, unless its allocation has failed.
#[inline]
fn record_if_allocated(block: *mut u8, from: usize, to: usize) -> *mut u8 {
    if !block.is_null() {
        count::record_resize(from, to);
    }
    block
}

#[expect(unsafe_code, reason = "an allocator is unsafe by nature")]
// SAFETY: each call goes to `MiMalloc` with the same arguments, and returns its result.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's guarantees are passed on.
        let block = unsafe { MiMalloc.alloc(layout) };
        record_if_allocated(block, 0, layout.size())
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's guarantees are passed on.
        let block = unsafe { MiMalloc.alloc_zeroed(layout) };
        record_if_allocated(block, 0, layout.size())
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        count::record_resize(layout.size(), 0);
        // SAFETY: the caller got `block` from this allocator, with `layout`.
        unsafe { MiMalloc.dealloc(block, layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller got `block` from this allocator, with `layout`.
        let moved = unsafe { MiMalloc.realloc(block, layout, size) };
        record_if_allocated(moved, layout.size(), size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[expect(unsafe_code, reason = "it calls the allocator")]
    fn blocks_of_every_size_are_aligned_and_keep_their_bytes() {
        for (size, align) in (1..600).chain([4_097, 70_001]).flat_map(|size| [1, 8, 16, 64].map(|align| (size, align)))
        {
            let layout = |size| Layout::from_size_align(size, align).unwrap();
            // SAFETY: each block is used within its size, and freed once with its last layout.
            unsafe {
                let blocks = [Allocator.alloc(layout(size)), Allocator.alloc_zeroed(layout(size))];
                assert_eq!(*blocks[1].add(size - 1), 0);
                for (block, new_size) in blocks.into_iter().zip([size / 3 + 1, size * 2 + 1]) {
                    assert_eq!(block.addr() % align, 0, "{size} {align}");
                    *block = 7;
                    let moved = Allocator.realloc(block, layout(size), new_size);
                    assert_eq!((moved.addr() % align, *moved), (0, 7), "{size} {align}");
                    Allocator.dealloc(moved, layout(new_size));
                }
            }
        }
    }
}
