//! Collations: the order of strings in a language.
//!
//! ```text
//!   default                           that of the database
//!   C  POSIX  ucs_basic  C.utf8       by bytes, as is pg_c_utf8
//!   de-AT-x-icu  de_AT  de_AT.utf8    by ICU4X, for each tag in locales.txt
//!   from CREATE COLLATION             by its CollationRules
//! ```
//! Values never know their collation. A string is ordered by its sort key: the key that ICU4X makes, a zero byte, and the string.
//! `locales.txt` lists the ICU locales of PostgreSQL 15. A tag's position decides the OIDs of its collations, which
//! descriptors store, so new tags are appended.
//!
//! The sort keys of a nondeterministic collation lack the string. The binder compares and groups by them, and indexes hold them.
//!
//! Invariant: sort keys are equal exactly if their strings are equal in the collation, so operators need no collation.

mod rules;

pub use rules::CollationRules;

use crate::Value;
use crate::compare::significant_text;
use crate::oid::Oid;
use std::sync::LazyLock;

/// The version of the sort keys that this build makes. It must be raised with the version of `icu_collator` or of its data.
pub const SORT_KEY_VERSION: u32 = 1;

/// Whether this build can order by languages.
pub const HAS_LOCALES: bool = cfg!(feature = "icu");

const FIRST_LOCALE_OID: Oid = 14_001;

const BYTEWISE_COLLATIONS: [(Oid, &str); 6] =
    [(100, "default"), (811, "pg_c_utf8"), (950, "C"), (951, "POSIX"), (12_340, "ucs_basic"), (14_000, "C.utf8")];

struct LocaleCollation {
    name: String,
    tag: &'static str,
    #[cfg(feature = "icu")]
    collator: std::sync::OnceLock<Option<Box<icu_collator::CollatorBorrowed<'static>>>>,
}

/// The collations of languages, in the order of their OIDs.
static LOCALES: LazyLock<Vec<LocaleCollation>> = LazyLock::new(|| {
    let mut entries = Vec::new();
    for tag in include_str!("locales.txt").split_ascii_whitespace() {
        let mut names = vec![format!("{tag}-x-icu")];
        if let Some((language, region)) = tag.split_once('-').filter(|(_, region)| region.len() == 2) {
            names.extend([format!("{language}_{region}"), format!("{language}_{region}.utf8")]);
        }
        entries.extend(names.into_iter().map(|name| LocaleCollation {
            name,
            tag,
            #[cfg(feature = "icu")]
            collator: std::sync::OnceLock::new(),
        }));
    }
    entries
});

/// A collation: its OID in `pg_collation`, and its rules if a user has made it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Collation(Oid, CollationRules);

impl Collation {
    /// Stands for the collation of the database.
    pub const DEFAULT: Collation = Collation::built_in(100);
    /// The order of bytes.
    pub const C: Collation = Collation::built_in(950);
    /// `pg_c_utf8`, which nodes of cluster version 5 lack.
    pub const C_UTF8: Collation = Collation::built_in(811);

    const fn built_in(oid: Oid) -> Collation {
        Collation(oid, CollationRules(0))
    }

    /// A collation that a user has made.
    pub fn defined(oid: Oid, rules: CollationRules) -> Collation {
        Collation(oid, rules)
    }

    /// The way in which it compares strings.
    pub fn rules(self) -> CollationRules {
        if self.locale_entry().is_some() {
            CollationRules::for_language_index((self.0 - FIRST_LOCALE_OID) as usize)
        } else {
            self.1
        }
    }

    /// Whether it is no user's, so that its OID is enough to find it.
    pub fn is_built_in(self) -> bool {
        Collation::from_oid(self.0).is_some()
    }

    /// Whether strings are equal only if their bytes are.
    pub fn is_deterministic(self) -> bool {
        self.1.is_deterministic()
    }

    /// The same order, with the bytes as the last criterion, so that [`text_from_sort_key`] reads its keys.
    pub fn deterministic(self) -> Collation {
        Collation(self.0, self.1.with_determinism(true))
    }

    /// The collation as an argument of a function.
    pub fn to_value(self) -> Value {
        if self.is_built_in() { Value::Oid(self.0) } else { Value::Int8(self.1.0.cast_signed()) }
    }

    /// A collation that makes the same keys as the one behind [`Collation::to_value`].
    pub fn of_value(value: &Value) -> Option<Collation> {
        match value {
            Value::Oid(oid) => Collation::from_oid(*oid),
            other => other.as_i64().map(|rules| Collation(0, CollationRules(rules.cast_unsigned()))),
        }
    }

    /// All built-in collations.
    pub fn all() -> impl Iterator<Item = Collation> {
        BYTEWISE_COLLATIONS
            .into_iter()
            .map(|(oid, _)| oid)
            .chain((FIRST_LOCALE_OID..).take(LOCALES.len()))
            .map(Collation::built_in)
    }

    /// The built-in collation with this OID.
    pub fn from_oid(oid: Oid) -> Option<Collation> {
        let is_known = BYTEWISE_COLLATIONS.iter().any(|(known, _)| *known == oid)
            || Collation::built_in(oid).locale_entry().is_some();
        is_known.then_some(Collation::built_in(oid))
    }

    /// The built-in collation of this name. The encoding after a dot may be spelled in any of the usual ways.
    pub fn named(name: &str) -> Option<Collation> {
        let name = match name.split_once('.') {
            Some((locale, encoding)) if encoding.replace('-', "").eq_ignore_ascii_case("utf8") => {
                format!("{}.utf8", if locale == "c" { "C" } else { locale })
            }
            _ if name == "c" || name == "posix" => name.to_uppercase(),
            _ if name == "unicode" => "und-x-icu".to_owned(),
            _ => name.to_owned(),
        };
        let bytewise =
            BYTEWISE_COLLATIONS.iter().find(|(_, known)| *known == name).map(|(oid, _)| Collation::built_in(*oid));
        bytewise.or_else(|| Collation::all().find(|collation| collation.name() == name))
    }

    pub fn oid(self) -> Oid {
        self.0
    }

    /// The name in `pg_collation`, if it is built in.
    pub fn name(self) -> &'static str {
        match BYTEWISE_COLLATIONS.iter().find(|(oid, _)| *oid == self.0) {
            Some((_, name)) => name,
            None => self.locale_entry().map_or("", |entry| entry.name.as_str()),
        }
    }

    /// The tag of its language, such as `de-AT`.
    pub fn locale(self) -> Option<&'static str> {
        self.locale_entry().map(|entry| entry.tag)
    }

    /// Whether it orders strings otherwise than by their bytes.
    pub fn is_linguistic(self) -> bool {
        self.rules() != CollationRules::default()
    }

    fn locale_entry(self) -> Option<&'static LocaleCollation> {
        LOCALES.get(self.0.checked_sub(FIRST_LOCALE_OID)? as usize)
    }

    /// The sort key of a string, or those of the strings of an array. Any other value, a sort key too, stays as it is.
    pub fn key(self, value: &Value) -> Value {
        let text = match value {
            Value::Text(text) => text.as_str(),
            Value::Bpchar(text) => significant_text(text),
            Value::Array(array) => {
                return Value::Array(array.map_uncharged(crate::Type::Bytea, |it| self.key(it)).into());
            }
            other => return other.clone(),
        };
        let mut key = Vec::with_capacity(2 * text.len() + 16);
        self.append_weights(text, &mut key);
        if self.is_deterministic() {
            key.push(0);
            key.extend_from_slice(text.as_bytes());
        }
        Value::Bytea(key.into())
    }

    #[cfg(feature = "icu")]
    fn append_weights(self, text: &str, key: &mut Vec<u8>) {
        let Some(entry) = self.locale_entry() else { return self.1.append_sort_weights(text, key) };
        let collator = entry.collator.get_or_init(|| {
            let locale = icu_locale_core::Locale::try_from_str(entry.tag).ok()?;
            let options = icu_collator::options::CollatorOptions::default();
            icu_collator::Collator::try_new(locale.into(), options).ok().map(Box::new)
        });
        if let Some(collator) = collator {
            let Ok(()) = collator.write_sort_key_to(text, key);
        }
    }

    /// Never reached: without the feature, the binder refuses what needs a language.
    #[cfg(not(feature = "icu"))]
    fn append_weights(self, _text: &str, _key: &mut [u8]) {}
}

impl crate::Type {
    /// The collation of the type, if values that differ may be equal in it.
    pub fn inexact_collation(&self) -> Option<Collation> {
        self.collation().filter(|collation| !collation.is_deterministic())
    }
}

/// The string of a sort key.
pub fn text_from_sort_key(key: &[u8]) -> &str {
    let text = key.rsplit(|byte| *byte == 0).next().unwrap_or_default();
    std::str::from_utf8(text).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oids_are_stable_and_below_those_of_users() {
        assert_eq!(Collation::named("af-NA-x-icu").map(Collation::oid), Some(FIRST_LOCALE_OID));
        assert_eq!(Collation::named("en_US.UTF-8"), Collation::named("en_US.utf8"));
        assert!(Collation::all().all(|collation| collation.oid() < 16_384));
    }

    /// Fails when an update of ICU4X changes the keys: raise `SORT_KEY_VERSION` then.
    #[cfg(feature = "icu")]
    #[test]
    fn every_locale_has_keys_and_they_are_those_of_the_version() {
        let mut sum = 0u64;
        for collation in Collation::all().filter(|collation| collation.name().ends_with("-x-icu")) {
            let Value::Bytea(key) = collation.key(&"Åchß ñЖ字".into()) else { panic!() };
            assert!(key[0] != 0, "{}", collation.name());
            assert_eq!(text_from_sort_key(&key), "Åchß ñЖ字");
            sum = key.iter().fold(sum, |sum, byte| sum.wrapping_mul(31).wrapping_add(u64::from(*byte)));
        }
        assert_eq!((SORT_KEY_VERSION, sum), (1, 6_092_496_386_891_115_958));
    }
}
