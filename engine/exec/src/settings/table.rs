//! The settings that exist.
//!
//! Those that a session can change are in `session.rs`, and those that only describe this server in `server.rs`.
//! Settings whose other values would change PostgreSQL's behaviour,
//! but are not implemented here, accept only the values that are true here (`SettingDefinition::only`). The many that tune
//! PostgreSQL's planner, memory and logs (`on`, `off`, `int`, `size`, `real`, `word`) are checked and stored, so that
//! clients may set them, but most have no effect.

use super::session::SESSION_SETTINGS;
use super::value::{SettingUnit, format_like_printf_g};
use ahash::AHashMap;
use quorate_sort::IndirectSort;
use std::sync::LazyLock;

/// How a setting's values are checked and printed.
#[derive(Clone, Copy, Debug)]
pub enum SettingKind {
    /// Any text.
    Text,
    /// on or off
    Bool,
    /// A number between two bounds.
    Integer(i64, i64),
    /// A whole number of units between two bounds.
    Size(i64, i64, SettingUnit),
    /// A number between two bounds, with a fraction.
    Real(f64, f64, SettingUnit),
    /// Time, in milliseconds.
    Duration,
    /// One of some words.
    Choice(&'static [&'static str]),
    /// A character encoding; ours is UTF8.
    Encoding,
    /// A format and an order of day and month: `ISO, MDY`.
    DateStyle,
    /// A time zone.
    TimeZone,
    /// The name of a text search configuration.
    SearchConfiguration,
    /// An isolation level.
    Isolation,
    /// Belongs to the open transaction; SET TRANSACTION changes it.
    Transaction,
    /// A role: the session's own, or none.
    Role,
}

/// When PostgreSQL takes the value of a setting that no session can change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingContext {
    Build,
    Start,
    Reload,
}

/// A setting.
#[derive(Clone, Copy, Debug)]
pub struct SettingDefinition {
    /// The name, in the case in which PostgreSQL prints it.
    pub name: &'static str,
    /// The default value.
    pub default: &'static str,
    /// How values are checked.
    pub kind: SettingKind,
    /// If not empty, the only values accepted here, although PostgreSQL takes others.
    pub supported: &'static [&'static str],
    /// Set if the setting describes the server.
    pub preset: Option<SettingContext>,
    /// Whether changes are reported to clients.
    pub reported: bool,
    /// A one-line description.
    pub about: &'static str,
}

impl SettingDefinition {
    /// Only these values are supported.
    pub(super) const fn only(self, supported: &'static [&'static str]) -> SettingDefinition {
        SettingDefinition { supported, ..self }
    }

    /// Sessions cannot change it.
    pub(super) const fn set_at(self, preset: SettingContext) -> SettingDefinition {
        SettingDefinition { preset: Some(preset), ..self }
    }

    /// `vartype` of `pg_settings`.
    pub fn value_type(&self) -> &'static str {
        match self.kind {
            SettingKind::Bool => "bool",
            SettingKind::Transaction if self.name == "transaction_isolation" => "enum",
            SettingKind::Transaction => "bool",
            SettingKind::Integer(..) | SettingKind::Size(..) | SettingKind::Duration => "integer",
            SettingKind::Real(..) => "real",
            SettingKind::Choice(_) | SettingKind::Isolation => "enum",
            _ => "string",
        }
    }

    /// `context` of `pg_settings`: when it can be changed.
    pub fn context(&self) -> &'static str {
        match self.preset {
            Some(SettingContext::Build) => "internal",
            Some(SettingContext::Start) => "postmaster",
            Some(SettingContext::Reload) => "sighup",
            None if super::is_superuser_setting(self.name) => "superuser",
            None => "user",
        }
    }

    /// The unit in which `pg_settings` counts.
    pub fn unit(&self) -> Option<&'static str> {
        match self.kind {
            SettingKind::Size(_, _, unit) | SettingKind::Real(_, _, unit) => {
                Some(unit.name()).filter(|name| !name.is_empty())
            }
            SettingKind::Duration => Some(SettingUnit::Milliseconds.name()),
            _ => None,
        }
    }

    /// The allowed words, if the setting is a choice.
    pub fn enum_values(&self) -> Option<&'static [&'static str]> {
        match self.kind {
            SettingKind::Choice(words) => Some(words),
            SettingKind::Isolation => Some(ISOLATION_LEVELS),
            _ => None,
        }
    }

    /// The bounds, for numbers.
    pub fn bounds(&self) -> Option<(String, String)> {
        match self.kind {
            SettingKind::Integer(low, high) | SettingKind::Size(low, high, _) => {
                Some((low.to_string(), high.to_string()))
            }
            SettingKind::Duration => Some(("0".into(), MAX.to_string())),
            SettingKind::Real(low, high, _) => Some((format_like_printf_g(low), format_like_printf_g(high))),
            _ => None,
        }
    }
}

pub(super) const fn define(
    name: &'static str,
    default: &'static str,
    kind: SettingKind,
    about: &'static str,
) -> SettingDefinition {
    SettingDefinition { name, default, kind, supported: &[], preset: None, reported: false, about }
}

pub(super) const fn report(
    name: &'static str,
    default: &'static str,
    kind: SettingKind,
    about: &'static str,
) -> SettingDefinition {
    SettingDefinition { reported: true, ..define(name, default, kind, about) }
}

pub(super) const fn on(name: &'static str, about: &'static str) -> SettingDefinition {
    define(name, "on", SettingKind::Bool, about)
}

pub(super) const fn off(name: &'static str, about: &'static str) -> SettingDefinition {
    define(name, "off", SettingKind::Bool, about)
}

pub(super) const fn int(
    name: &'static str,
    default: &'static str,
    bounds: (i64, i64),
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Integer(bounds.0, bounds.1), about)
}

pub(super) const fn size(
    name: &'static str,
    default: &'static str,
    bounds: (i64, i64),
    unit: SettingUnit,
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Size(bounds.0, bounds.1, unit), about)
}

pub(super) const fn real(
    name: &'static str,
    default: &'static str,
    bounds: (f64, f64),
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Real(bounds.0, bounds.1, SettingUnit::None), about)
}

pub(super) const fn word(
    name: &'static str,
    default: &'static str,
    words: &'static [&'static str],
    about: &'static str,
) -> SettingDefinition {
    define(name, default, SettingKind::Choice(words), about)
}

/// The PostgreSQL release whose behaviour is followed. Clients choose their queries by it.
pub const SERVER_VERSION: &str = "15.13";

/// Isolation levels by their SQL names.
pub(super) const ISOLATION_LEVELS: &[&str] = &["serializable", "repeatable read", "read committed", "read uncommitted"];

/// The largest number of most settings.
pub(super) const MAX: i64 = i32::MAX as i64;

pub(super) const LOG_LEVELS: &[&str] =
    &["debug5", "debug4", "debug3", "debug2", "debug1", "info", "notice", "warning", "error", "log", "fatal", "panic"];

pub(super) const ITERATIVE_SCAN_DESCRIPTION: &str =
    "Has no effect: a vector search always goes on until it has its rows.";

/// All settings, by name in lower case.
pub static DEFINITIONS: LazyLock<Vec<SettingDefinition>> = LazyLock::new(|| {
    let mut all = [SESSION_SETTINGS, super::server::SERVER_INFO_SETTINGS, super::server::ALWAYS_OFF_SETTINGS].concat();
    all.indirect_sort_by_key(|definition| definition.name.to_ascii_lowercase());
    all
});

/// The positions in [`DEFINITIONS`], by the names as they are spelled there. Each login looks up two dozen of them.
pub static POSITIONS: LazyLock<AHashMap<&str, usize>> = LazyLock::new(|| {
    DEFINITIONS.iter().enumerate().map(|(position, definition)| (definition.name, position)).collect()
});
