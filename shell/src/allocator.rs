//! When the command's allocator returns memory to the system.
//!
//! Huge pages make a busy process faster, but each stays resident while any part of it is in use. That can double the
//! resident size. So a node has them only while it is busy and far from its budget.
//!
//! A node returns its free memory when it has been idle for ten seconds, or uses three quarters of its budget. With a
//! budget below `MIN_BUDGET_FOR_HUGE_PAGES`, it returns free memory at once.

pub use quorate_alloc::Allocator;

use mimalloc::sys::{
    mi_option_allow_thp, mi_option_arena_purge_min_size, mi_option_arena_purge_mult, mi_option_generic_collect,
    mi_option_purge_delay, mi_option_set_default, mi_option_t,
};
use quorate::node::Process;
use std::ffi::c_long;
use std::time::Duration;

/// A node with a smaller budget never has huge pages: it could exceed the budget between two checks.
const MIN_BUDGET_FOR_HUGE_PAGES: u64 = 2 << 30;
/// The time between two checks of a node's process.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The time between two checks of a small node's resident size, and between two purges while it is near the budget.
const BURST_CHECK_INTERVAL: Duration = Duration::from_millis(50);
const BURST_PURGE_INTERVAL: Duration = Duration::from_millis(10);
/// A process is idle after this many checks in a row, each with less than this CPU time since the last.
const IDLE_CHECKS_AND_CPU_TIME: (u32, Duration) = (5, Duration::from_millis(100));

/// Sets options, unless the environment does. No other thread may run yet.
#[expect(unsafe_code, reason = "the defaults of mimalloc's options have no safe wrapper")]
fn set_options(options: &[(mi_option_t, c_long)]) {
    for (option, value) in options {
        // SAFETY: options must not be set concurrently, and the process has one thread.
        unsafe { mi_option_set_default(*option, *value) }
    }
}

/// Makes the allocator return memory in whole huge pages, and only after ten seconds: the system zeroes each page that it
/// hands out again, and large statements allocate and free much memory repeatedly. A block of 32 MiB or more
/// still goes back at once. Call it before any thread starts.
pub fn tune_allocator() {
    const THP_PURGE_WHOLE_PAGES: c_long = 2;
    Process::count_heap_with(quorate_alloc::bytes_in_use);
    set_options(&[
        (mi_option_allow_thp, THP_PURGE_WHOLE_PAGES),
        (mi_option_purge_delay, 10_000),
        // mimalloc would multiply every delay by four.
        (mi_option_arena_purge_mult, 1),
    ]);
}

/// Replaces the options of [`tune_allocator`] by those for nodes with a budget of memory, before any thread starts. The result
/// must run for as long as they do.
pub(crate) fn enforce_memory_budget(budget: u64) -> impl Future<Output = ()> {
    let is_roomy = budget >= MIN_BUDGET_FOR_HUGE_PAGES;
    if !is_roomy {
        set_options(&[
            (mi_option_arena_purge_min_size, 64),
            (mi_option_purge_delay, 10),
            (mi_option_generic_collect, 200),
        ]);
    } else if Process::current().is_some() {
        // The loop below returns memory sooner, at times when that costs nothing.
        set_options(&[(mi_option_arena_purge_min_size, 64), (mi_option_purge_delay, 600_000)]);
    }
    allow_huge_pages(is_roomy);
    let follow_load = async move {
        let (mut quiet, mut cpu_before) = (0, Duration::ZERO);
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let Some(process) = Process::current() else { return };
            let cpu = Duration::from_secs_f64(process.cpu_seconds);
            quiet = if cpu.saturating_sub(std::mem::replace(&mut cpu_before, cpu)) < IDLE_CHECKS_AND_CPU_TIME.1 {
                quiet + 1
            } else {
                0
            };
            let is_frugal = !is_roomy || quiet >= IDLE_CHECKS_AND_CPU_TIME.0 || process.resident_bytes > budget / 4 * 3;
            allow_huge_pages(!is_frugal);
            if is_frugal {
                return_free_memory();
            }
        }
    };
    async move {
        if is_roomy {
            follow_load.await;
        } else {
            tokio::join!(follow_load, return_memory_in_bursts(budget));
        }
    }
}

/// Returns free memory at once while a small node is near its budget. In a burst of large input, many freed blocks
/// would wait for mimalloc's own purge.
async fn return_memory_in_bursts(budget: u64) {
    while let Some(process) = Process::current() {
        if process.resident_bytes > budget / 4 * 3 {
            return_free_memory();
            tokio::time::sleep(BURST_PURGE_INTERVAL).await;
        } else {
            tokio::time::sleep(BURST_CHECK_INTERVAL).await;
        }
    }
}

fn return_free_memory() {
    mimalloc::collect(true);
}

/// Without this, Linux would merge the small pages that are left into huge ones again.
#[cfg(target_os = "linux")]
fn allow_huge_pages(allowed: bool) {
    // mimalloc disables them when the variable says so.
    if std::env::var_os("MIMALLOC_ALLOW_THP").is_none()
        && let Err(error) = rustix::thread::disable_transparent_huge_pages(!allowed)
    {
        tracing::debug!(%error, "the use of huge pages cannot be changed");
    }
}

#[cfg(not(target_os = "linux"))]
fn allow_huge_pages(_: bool) {}
