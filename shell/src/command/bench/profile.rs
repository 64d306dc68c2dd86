//! The profile in which this program was built, which reports name: only a release shows Quorate's speed.

/// The profile's name. Those that only add to `release` count as it.
pub(super) const NAME: &str = if cfg!(debug_assertions) {
    "dev"
} else if cfg!(panic = "abort") {
    "quick"
} else {
    "release"
};

/// The name, and for a slower build the way to real figures of this benchmark.
pub(super) fn describe(benchmark: &str) -> String {
    match NAME {
        "release" => NAME.to_owned(),
        _ => format!("{NAME}, much slower than a release; for real figures: cargo run --release -- bench {benchmark}"),
    }
}
