//! The rules of a collation that a user has made, as one number, so that types, keys and plans carry the whole definition.
//!
//! ```text
//!   bits 0..12    the position of its language among the built-in collations, plus one
//!   bit 12        nondeterministic: strings that the language does not tell apart are equal
//!   from bit 16   four bits for each of KEYWORDS: the position of its value plus one, or 0
//! ```
//! The number 0 is the order of bytes. Descriptors store the numbers, so new keywords and values are appended.

use super::LOCALES;
use crate::error::{Error, Result, SqlState};

#[cfg(feature = "icu")]
const LANGUAGE_MASK: u64 = (1 << 12) - 1;
const NONDETERMINISTIC_BIT: u64 = 1 << 12;

/// The keywords of a locale, each with its values. After a slash stands the spelling that follows `@`.
const LOCALE_KEYWORDS: [(&str, &str); 8] = [
    ("ks/colstrength", "level1/primary level2/secondary level3/tertiary level4/quaternary identic/identical"),
    ("kn/colnumeric", "true/yes false/no"),
    ("kf/colcasefirst", "upper lower false/no"),
    ("kc/colcaselevel", "true/yes false/no"),
    ("ka/colalternate", "shifted noignore/non-ignorable"),
    ("kv", "space punct symbol currency"),
    // ICU4X always normalizes.
    ("kk/colnormalization", "true/yes false/no"),
    (
        "co/collation",
        "standard compat dict/dictionary emoji eor phonebk/phonebook phonetic pinyin stroke trad/traditional unihan zhuyin",
    ),
];

/// The way in which a collation compares strings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct CollationRules(pub u64);

impl CollationRules {
    /// The rules of an ICU locale, such as `de-u-kn-true` or `de_AT@colStrength=secondary`. As in ICU, an unknown language
    /// orders like the root locale.
    pub fn of_locale(locale: &str) -> Result<CollationRules> {
        let lower = locale.to_ascii_lowercase();
        let (name, listed) = lower.split_once('@').unwrap_or((&lower, ""));
        let name = name.split('.').next().unwrap_or_default().replace('_', "-");
        let name = name.split("-x-").next().unwrap_or_default();
        let (language, extension) = name.split_once("-u-").unwrap_or((name, ""));
        if locale.len() > 255 || !language.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
            return Err(invalid_locale_error(locale));
        }
        let mut settings: Vec<_> =
            listed.split_terminator(';').map(|it| it.split_once('=').unwrap_or((it, ""))).collect();
        let mut words = extension.split_terminator('-').peekable();
        while let Some(key) = words.next() {
            settings.push((key, words.next_if(|value| value.len() > 2).unwrap_or("true")));
        }
        let position = |spellings: &mut dyn Iterator<Item = &str>, word: &str| {
            spellings.map(|it| it.split('/').any(|known| known == word.trim())).position(|fits| fits)
        };
        let mut bits = nearest_language_index(language) as u64 + 1;
        // Of a keyword that is given twice, the first value counts.
        for (key, value) in settings.into_iter().rev() {
            let Some(at) = position(&mut LOCALE_KEYWORDS.iter().map(|(key, _)| *key), key)
                .filter(|_| !value.starts_with("search"))
            else {
                let hint = "A locale may have the keywords co, ka, kc, kf, kk, kn, ks and kv.";
                return Err(Error::unsupported(format!("{key}={value} in a locale is not supported"), hint));
            };
            let chosen =
                position(&mut LOCALE_KEYWORDS[at].1.split(' '), value).ok_or_else(|| invalid_locale_error(locale))?;
            bits = bits & !(15 << keyword_bit_offset(at)) | (chosen as u64 + 1) << keyword_bit_offset(at);
        }
        Ok(CollationRules(bits))
    }

    /// The rules of the built-in collation at this position.
    pub(super) fn for_language_index(at: usize) -> CollationRules {
        CollationRules(at as u64 + 1)
    }

    /// Whether strings are equal only if their bytes are.
    pub fn is_deterministic(self) -> bool {
        self.0 & NONDETERMINISTIC_BIT == 0
    }

    /// The same order, with or without the bytes as the last criterion.
    pub fn with_determinism(self, is_deterministic: bool) -> CollationRules {
        CollationRules(if is_deterministic { self.0 & !NONDETERMINISTIC_BIT } else { self.0 | NONDETERMINISTIC_BIT })
    }

    #[cfg(feature = "icu")]
    fn value(self, key: &str) -> Option<&'static str> {
        let at = LOCALE_KEYWORDS.iter().position(|(known, _)| known.starts_with(key))?;
        let chosen = (self.0 >> keyword_bit_offset(at) & 15).checked_sub(1)?;
        LOCALE_KEYWORDS[at].1.split(' ').nth(chosen as usize)?.split('/').next()
    }

    #[cfg(feature = "icu")]
    fn collator(self) -> Option<icu_collator::CollatorBorrowed<'static>> {
        use icu_collator::options::{AlternateHandling, CaseLevel, CollatorOptions, MaxVariable, Strength};
        let tag = LOCALES.get(((self.0 & LANGUAGE_MASK) as usize).checked_sub(1)?)?.tag;
        let preferred = ["co", "kf", "kn"].into_iter().filter_map(|key| Some(format!("-{key}-{}", self.value(key)?)));
        let preferred: String = preferred.collect();
        let tag = if preferred.is_empty() { tag.to_owned() } else { format!("{tag}-u{preferred}") };
        let mut options = CollatorOptions::default();
        options.strength = self.value("ks").map(|value| match value {
            "level1" => Strength::Primary,
            "level2" => Strength::Secondary,
            "level3" => Strength::Tertiary,
            "level4" => Strength::Quaternary,
            _ => Strength::Identical,
        });
        options.case_level = self.value("kc").map(|value| if value == "true" { CaseLevel::On } else { CaseLevel::Off });
        options.alternate_handling = self.value("ka").map(|value| match value {
            "shifted" => AlternateHandling::Shifted,
            _ => AlternateHandling::NonIgnorable,
        });
        options.max_variable = self.value("kv").map(|value| match value {
            "space" => MaxVariable::Space,
            "punct" => MaxVariable::Punctuation,
            "symbol" => MaxVariable::Symbol,
            _ => MaxVariable::Currency,
        });
        icu_collator::Collator::try_new(icu_locale_core::Locale::try_from_str(&tag).ok()?.into(), options).ok()
    }

    /// Appends the key that ICU4X makes. Users can make any number of rules, so each thread keeps only a few collators.
    #[cfg(feature = "icu")]
    pub(super) fn append_sort_weights(self, text: &str, key: &mut Vec<u8>) {
        const MAX_CACHED_COLLATORS: usize = 8;
        thread_local! {
            static COLLATOR_CACHE: std::cell::RefCell<Vec<(CollationRules, Option<icu_collator::CollatorBorrowed<'static>>)>> =
                const { std::cell::RefCell::new(Vec::new()) };
        }
        COLLATOR_CACHE.with_borrow_mut(|recent| {
            let at = recent.iter().position(|(rules, _)| *rules == self).unwrap_or_else(|| {
                recent.truncate(MAX_CACHED_COLLATORS - 1);
                recent.insert(0, (self, self.collator()));
                0
            });
            match &recent[at].1 {
                Some(collator) => {
                    let Ok(()) = collator.write_sort_key_to(text, key);
                }
                // Damaged rules must not make all strings equal.
                None => key.extend_from_slice(text.as_bytes()),
            }
        });
    }
}

fn keyword_bit_offset(keyword: usize) -> usize {
    16 + 4 * keyword
}

fn invalid_locale_error(locale: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid ICU locale \"{locale}\""))
}

/// The position of the built-in collation whose tag is closest: `zh-tw` finds `zh-Hant-TW`, and `de-us` finds `de`.
fn nearest_language_index(tag: &str) -> usize {
    let find = |fits: &dyn Fn(&str) -> bool| LOCALES.iter().position(|entry| fits(&entry.tag.to_ascii_lowercase()));
    let mut shorter = std::iter::successors(Some(tag), |tag| Some(tag.rsplit_once('-')?.0)).chain(["und"]);
    let with_script = |tag: &str| {
        let (language, region) = tag.split_once('-')?;
        find(&|known| known.split('-').step_by(2).eq([language, region]))
    };
    shorter.find_map(|tag| find(&|known| known == tag).or_else(|| with_script(tag))).unwrap_or(0)
}

#[cfg(all(test, feature = "icu"))]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_stable_and_both_spellings_give_the_same() {
        let rules = |locale| CollationRules::of_locale(locale).unwrap();
        assert_eq!(rules("af-NA-u-ks-level2-kn-co-phonebk"), CollationRules(0x6000_0012_0001));
        assert_eq!(rules("de_AT.UTF-8@colStrength=secondary;colNumeric=yes"), rules("de-AT-u-kn-true-ks-level2"));
        assert_eq!([rules("zh_TW"), rules("sv-x-icu"), rules("")], [rules("zh-Hant-TW"), rules("sv"), rules("und")]);
    }

    #[test]
    fn every_value_of_every_keyword_has_a_collator() {
        for (key, values) in LOCALE_KEYWORDS {
            for value in values.split(' ').flat_map(|spellings| spellings.split('/').take(1)) {
                let rules = CollationRules::of_locale(&format!("zh-u-{}-{value}", &key[..2])).unwrap();
                assert_eq!((rules.value(&key[..2]), rules.collator().is_some()), (Some(value), true));
            }
        }
    }
}
