//! The command `differ`; see [`quorate_tests::differ::command`].

fn main() -> std::process::ExitCode {
    quorate_tests::differ::command::main()
}
