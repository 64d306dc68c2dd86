//! The `quorate` command.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    keep_huge_pages_whole();
    quorate_cli::run()
}

/// Memory goes back to the system in whole huge pages. Smaller pieces split them, and lookups in the caches then miss the TLB.
/// `MIMALLOC_ALLOW_THP` in the environment takes precedence.
#[expect(unsafe_code, reason = "mimalloc's options have no safe wrapper")]
fn keep_huge_pages_whole() {
    // `mi_option_allow_thp`, which the bindings do not name.
    const ALLOW_THP: libmimalloc_sys::mi_option_t = 43;
    const PURGE_WHOLE_PAGES: std::ffi::c_long = 2;
    // SAFETY: options must not be set concurrently, and no other thread runs yet.
    unsafe { libmimalloc_sys::mi_option_set_default(ALLOW_THP, PURGE_WHOLE_PAGES) };
}
