//! The source of the role whose rights count while code runs. `eval/authority.rs` switches it, and states the rules.

use quorate_planner::catalog::RoleId;
use quorate_types::error::{Error, Result, SqlState};

/// The source of the current role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RoleSource {
    #[default]
    Session,
    /// An owner's role, which the code cannot change.
    Definer(RoleId),
    /// Like `Definer`, but temporary objects, deferred triggers and LISTEN are refused, and settings are restored
    /// afterwards.
    Restricted(RoleId),
}

/// [`RoleSource::Definer`] or [`RoleSource::Restricted`].
pub type RoleSourceConstructor = fn(RoleId) -> RoleSource;

impl RoleSource {
    /// The role that replaces the session's, if any.
    pub fn role(self) -> Option<RoleId> {
        match self {
            RoleSource::Session => None,
            RoleSource::Definer(role) | RoleSource::Restricted(role) => Some(role),
        }
    }

    /// Fails in a restricted operation, where code cannot do `action`.
    pub fn refuse_restricted(self, action: &str) -> Result<()> {
        let RoleSource::Restricted(_) = self else { return Ok(()) };
        let message = format!("cannot {action} within security-restricted operation");
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message))
    }
}
