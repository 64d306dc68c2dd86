//! No code: the manifest of this crate makes the command and the tests share one build of the libraries.
//!
//! Cargo compiles a library once for each set of features, and with it all that depends on it. The set is the union of what the
//! selected packages ask for, so `cargo run` and `cargo test --workspace` would share almost nothing. This crate is a default
//! member of the workspace, and asks for every feature that only tests turn on. Nothing that is installed or published depends on it.
//!
//! `.ci/run` fails if the two commands drift apart. `cargo tree --workspace -e features -i CRATE` then shows the feature to add here.
