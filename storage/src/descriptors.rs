//! The limit on open files of the process, and the part of it that storage needs.
//!
//! A store that cannot open a file stops. So the layers above must leave it [`reserved_descriptors`] descriptors: those of the tables that
//! are kept open, and those of the log, of merges, of snapshots and of scratch files.

use std::io;

/// Table files kept open where the limit allows it.
const MAX_OPEN_TABLE_FILES: usize = 256;
/// Descriptors for all other files of a store.
const NON_TABLE_DESCRIPTORS: usize = 128;

/// The number of files that this process may have open.
#[must_use]
pub fn limit() -> usize {
    limits().map_or(usize::MAX, |limits| usize::try_from(limits.rlim_cur).unwrap_or(usize::MAX))
}

/// Table files that an engine keeps open under `limit`.
pub(crate) fn open_table_limit(limit: usize) -> usize {
    (limit / 4).clamp(1, MAX_OPEN_TABLE_FILES)
}

/// Descriptors that storage needs under `limit`.
#[must_use]
pub fn reserved_descriptors(limit: usize) -> usize {
    open_table_limit(limit) + (limit / 4).min(NON_TABLE_DESCRIPTORS)
}

/// Raises the soft limit as far as the system allows, and returns the new one. This concerns the whole process, so only a
/// program's `main` should call it.
#[must_use]
pub fn raise_limit() -> usize {
    if let Ok(limits) = limits() {
        // macOS reports no hard limit, and refuses a soft one above a bound of its kernel.
        let wanted = std::iter::successors(Some(limits.rlim_max.min(1 << 20)), |wanted| Some(wanted / 2));
        for rlim_cur in wanted.take_while(|wanted| *wanted > limits.rlim_cur) {
            if set_limits(&libc::rlimit { rlim_cur, ..limits }) {
                break;
            }
        }
    }
    limit()
}

#[expect(unsafe_code, reason = "the standard library lacks this system call")]
fn limits() -> io::Result<libc::rlimit> {
    let mut limits = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the call writes only the struct, which outlives it.
    let done = unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limits) };
    if done == 0 { Ok(limits) } else { Err(io::Error::last_os_error()) }
}

#[expect(unsafe_code, reason = "the standard library lacks this system call")]
fn set_limits(limits: &libc::rlimit) -> bool {
    // SAFETY: the call only reads the struct, which outlives it.
    unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, limits) == 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_takes_at_most_half_of_a_small_limit() {
        assert_eq!([256, 1024, 1 << 20].map(open_table_limit), [64, 256, 256]);
        assert_eq!([256, 1024, 1 << 20].map(reserved_descriptors), [128, 384, 384]);
    }
}
