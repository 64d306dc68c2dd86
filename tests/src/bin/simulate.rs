//! The command `simulate`; see [`quorate_tests::simulation::command`].

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    quorate_tests::simulation::command::main()
}
