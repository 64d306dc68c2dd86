//! The `quorate` command.

use quorate_cli::allocator::{self, Allocator};

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> std::process::ExitCode {
    allocator::tune_allocator();
    quorate_cli::run()
}
