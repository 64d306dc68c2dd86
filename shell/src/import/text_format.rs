//! The format of the texts in a column. A `timestamp` or a `boolean` forgets it, but SQLite's expressions see the text:
//! '2024-01-01 00:00:00.000' is greater than '2024-01-01 00:00:00'.

use super::types::{Type, is_zone, strip_time, strip_timestamp};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueTextFormat {
    /// Dates or times in UTC: the length before the zone, and whether `T` stands before the time.
    Fixed {
        length: usize,
        has_t: bool,
        zone: &'static str,
    },
    /// Dates or times without a zone that differ only in their precision, so that the texts sort as the times do.
    Varying {
        has_t: bool,
    },
    /// Dates or times with offsets, or in several formats.
    Irregular,
    /// `t` and `f`.
    Letter,
    /// `true` and `false`.
    Word,
    Other,
}

impl ValueTextFormat {
    pub fn detect(text: &str) -> ValueTextFormat {
        let rest = strip_timestamp(text).filter(|rest| is_zone(rest.trim_start_matches(' ')));
        let Some(rest) = rest.or_else(|| strip_time(text).filter(|rest| rest.is_empty())) else {
            return match text {
                "t" | "f" => ValueTextFormat::Letter,
                "true" | "false" => ValueTextFormat::Word,
                _ => ValueTextFormat::Other,
            };
        };
        let (length, has_t) = (text.len() - rest.len(), text.contains('T'));
        let zone = ["", "Z", "+00:00"].into_iter().find(|zone| *zone == rest);
        zone.map_or(ValueTextFormat::Irregular, |zone| ValueTextFormat::Fixed { length, has_t, zone })
    }

    /// The format in which SQLite's functions write a value of this type.
    pub fn sqlite_default_for(ty: Type) -> ValueTextFormat {
        let length = match ty {
            Type::Time => 8,
            Type::Date => 10,
            _ => 19,
        };
        ValueTextFormat::Fixed { length, has_t: false, zone: "" }
    }

    /// The format of a column that has texts of both.
    pub fn merge(self, other: ValueTextFormat) -> ValueTextFormat {
        let separator = |spelling: ValueTextFormat| match spelling {
            ValueTextFormat::Fixed { has_t, zone: "", .. } | ValueTextFormat::Varying { has_t } => Some(has_t),
            _ => None,
        };
        match separator(self) {
            _ if self == other => self,
            Some(has_t) if separator(other) == Some(has_t) => ValueTextFormat::Varying { has_t },
            _ if self.is_time() && other.is_time() => ValueTextFormat::Irregular,
            _ => ValueTextFormat::Other,
        }
    }

    pub fn is_time(self) -> bool {
        matches!(self, ValueTextFormat::Fixed { .. } | ValueTextFormat::Varying { .. } | ValueTextFormat::Irregular)
    }
}
