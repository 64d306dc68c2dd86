//! The `quorate` command.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

// Options of mimalloc that the bindings do not name.
const PURGE_DELAY: libmimalloc_sys::mi_option_t = 15;
const ALLOW_THP: libmimalloc_sys::mi_option_t = 43;

fn main() -> std::process::ExitCode {
    tune_allocator();
    quorate_cli::run()
}

/// Makes the allocator return memory to the system in whole huge pages, because splitting them causes TLB misses in the
/// caches. It waits ten seconds first, because the system zeroes each page that it hands out again, and large
/// statements allocate and free much memory repeatedly. `MIMALLOC_ALLOW_THP` and `MIMALLOC_PURGE_DELAY` in the
/// environment take precedence.
#[expect(unsafe_code, reason = "mimalloc's options have no safe wrapper")]
fn tune_allocator() {
    const PURGE_WHOLE_PAGES: std::ffi::c_long = 2;
    const DELAY_MILLISECONDS: std::ffi::c_long = 10_000;
    // SAFETY: options must not be set concurrently, and no other thread runs yet.
    unsafe {
        libmimalloc_sys::mi_option_set_default(ALLOW_THP, PURGE_WHOLE_PAGES);
        libmimalloc_sys::mi_option_set_default(PURGE_DELAY, DELAY_MILLISECONDS);
    }
}
