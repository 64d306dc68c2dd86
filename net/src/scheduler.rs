//! Requests to the operating system's scheduler, for the calling thread.
//!
//! On Linux, a thread that wakes while all CPUs are busy waits by default until the running one has used up its slice, 4 ms with
//! the usual clock tick. Since Linux 6.12 (EEVDF) it preempts that thread at once if its own slice is shorter. So threads that
//! others wait for ask for short slices, and threads with long work for long ones.
//!
//! A slice decides when a thread runs, not how much. Long work therefore cannot starve, as it could with a lower priority, which
//! would also give its share to other programs, and which a thread cannot raise again without privileges.
//!
//! Everything still works if the system ignores these requests.

/// The shortest slice that Linux grants, in nanoseconds.
const SHORT_TIME_SLICE_NS: u64 = 100_000;
/// Longer than the default slice, which is at most 3 ms.
const LONG_TIME_SLICE_NS: u64 = 5_000_000;

/// Lets this thread preempt others when it wakes.
pub fn request_short_time_slices() {
    schedule(Some(SHORT_TIME_SLICE_NS), 0);
}

/// Runs `work` so that other threads preempt it when they wake.
pub fn with_long_slices<T>(work: impl FnOnce() -> T) -> T {
    let _restore = TimeSliceGuard(schedule(Some(LONG_TIME_SLICE_NS), 0));
    work()
}

/// Adds to the niceness of this thread, for good.
pub fn increase_niceness(by: i32) {
    schedule(None, by);
}

/// Gives the thread its former slice back when it is dropped.
struct TimeSliceGuard(Option<u64>);

impl Drop for TimeSliceGuard {
    fn drop(&mut self) {
        if self.0.is_some() {
            schedule(self.0, 0);
        }
    }
}

/// Sets the slice and adds to the niceness. Returns the former slice, if the system has agreed.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "no library offers these two system calls")]
fn schedule(slice: Option<u64>, nicer: i32) -> Option<u64> {
    let mut attributes = libc::sched_attr {
        size: 0,
        sched_policy: 0,
        sched_flags: 0,
        sched_nice: 0,
        sched_priority: 0,
        sched_runtime: 0,
        sched_deadline: 0,
        sched_period: 0,
    };
    let (this_thread, no_flags, size) = (0, 0, size_of::<libc::sched_attr>());
    // SAFETY: the call writes at most `size` bytes into `attributes`, which outlives it.
    let known = unsafe { libc::syscall(libc::SYS_sched_getattr, this_thread, &raw mut attributes, size, no_flags) };
    let former = attributes.sched_runtime;
    attributes.sched_runtime = slice.unwrap_or(former);
    attributes.sched_nice += nicer;
    if slice == Some(LONG_TIME_SLICE_NS) {
        // A thread that is started meanwhile must not inherit the slice: it may become a worker of the runtime.
        attributes.sched_flags |= libc::SCHED_FLAG_RESET_ON_FORK as u64;
    }
    // SAFETY: the call only reads `attributes`, which outlives it.
    let set = || unsafe { libc::syscall(libc::SYS_sched_setattr, this_thread, &raw const attributes, no_flags) };
    if known != 0 || set() != 0 {
        tracing::trace!(error = %std::io::Error::last_os_error(), "a thread is scheduled as any other");
        return None;
    }
    Some(former)
}

#[cfg(not(target_os = "linux"))]
fn schedule(_slice: Option<u64>, _nicer: i32) -> Option<u64> {
    None
}
