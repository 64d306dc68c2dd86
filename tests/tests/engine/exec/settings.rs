//! The settings of a session, and their values.

use quorate_exec::settings::table::{DEFINITIONS, SettingKind};
use quorate_exec::settings::{SettingUnit, Settings, names, split_names};
use quorate_types::error::SqlState;

#[test]
fn values_are_checked_and_printed_as_postgresql_does() {
    let mut settings = Settings::new();
    settings.set("statement_timeout", "90000", false, false).unwrap();
    assert_eq!(settings.get("STATEMENT_TIMEOUT"), Some("90s"));
    assert_eq!(settings.derived().statement_timeout, 90_000);
    let error = settings.set("nope", "1", false, false).unwrap_err();
    assert_eq!(error.message(), "unrecognized configuration parameter \"nope\"");
    assert_eq!(error.sqlstate(), Some(SqlState::UNDEFINED_OBJECT));
    settings.set("datestyle", "dmy", false, false).unwrap();
    assert_eq!(settings.get("DateStyle"), Some("ISO, DMY"));
    assert!(settings.set("server_version", "16", false, false).is_err());
}

#[test]
fn definitions_are_sorted_and_their_defaults_are_what_set_would_keep() {
    let lower: Vec<String> = names().map(str::to_ascii_lowercase).collect();
    assert!(lower.is_sorted_by(|one, next| one < next));
    let settings = Settings::new();
    for definition in DEFINITIONS.iter() {
        assert_eq!(settings.get(definition.name), Some(definition.default));
        if definition.preset.is_none() && !matches!(definition.kind, SettingKind::Transaction) {
            let mut changed = Settings::new();
            changed.set(definition.name, definition.default, false, false).unwrap();
            assert_eq!(changed.get(definition.name), Some(definition.default));
        }
    }
}

#[test]
fn names_with_a_period_belong_to_the_application() {
    let mut settings = Settings::new();
    assert_eq!(settings.get("app.tenant"), None);
    settings.set("App.Tenant", "7", true, true).unwrap();
    assert_eq!(settings.get("app.tenant"), Some("7"));
    settings.end_transaction(true);
    assert_eq!(settings.get("app.tenant"), Some(""), "as in PostgreSQL");
    assert!(settings.has_changed_settings(), "the next user of a pooled session could tell");
    for wrong in ["app.", "app..x", "1app.x", "app.x y"] {
        assert_eq!(settings.set(wrong, "1", false, false).unwrap_err().sqlstate(), Some(SqlState::INVALID_NAME));
    }
}

#[test]
fn a_rollback_undoes_set_and_any_end_undoes_set_local() {
    let mut settings = Settings::new();
    settings.set("application_name", "a", false, false).unwrap();
    settings.set("application_name", "b", false, true).unwrap();
    settings.set("search_path", "x", true, true).unwrap();
    assert_eq!(settings.derived().search_path, ["x"]);
    settings.end_transaction(false);
    assert_eq!(settings.get("application_name"), Some("a"));
    assert_eq!(settings.derived().search_path, ["$user", "public"]);
}

#[test]
fn names_of_a_search_path() {
    assert_eq!(split_names("\"$user\", Public,\"A b\""), ["$user", "public", "A b"]);
    assert!(split_names("").is_empty());
}

#[test]
fn numbers_are_printed_with_the_largest_unit_that_fits() {
    let shown = |unit: SettingUnit, text: &str| unit.read(text).map(|value| unit.show(value)).unwrap_or_default();
    assert_eq!(shown(SettingUnit::Kilobytes, "4096"), "4MB");
    assert_eq!(shown(SettingUnit::Kilobytes, "1.5MB"), "1536kB");
    assert_eq!(shown(SettingUnit::Kilobytes, "100000"), "100000kB");
    assert_eq!(shown(SettingUnit::Blocks, "524288"), "4GB");
    assert_eq!(shown(SettingUnit::Milliseconds, "1.5s"), "1500ms");
    assert_eq!(shown(SettingUnit::Milliseconds, "90 min"), "90min");
    assert_eq!(shown(SettingUnit::Milliseconds, "1.5ms"), "1500us");
    assert_eq!(shown(SettingUnit::Milliseconds, "-1"), "-1");
    assert_eq!(shown(SettingUnit::None, "1e3"), "1000");
    assert_eq!(shown(SettingUnit::Kilobytes, "10 parsecs"), "");
}

#[test]
fn numbers_have_six_digits() {
    let mut settings = Settings::new();
    let shown = [0.0025, 0.005, 1.5, 1000.0, f64::MAX, 1e-7].map(|number| {
        settings.set("cpu_tuple_cost", &format!("{number:e}"), false, false).unwrap();
        settings.get("cpu_tuple_cost").unwrap().to_owned()
    });
    assert_eq!(shown, ["0.0025", "0.005", "1.5", "1000", "1.79769e+308", "1e-07"]);
}
