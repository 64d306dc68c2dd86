//! The refusal of a statement that needs a newer cluster version.

use quorate_types::error::{Error, SqlState};

/// The error 55000 with the next steps. The hint names both, since any other node may hold the upgrade.
pub fn cluster_version_error(message: String) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_hint("Upgrade all nodes first. If the upgrade is held, make it final: quorate cluster finalize TARGET")
}
