//! The keys that one request of a large commit holds: a list of them, or a span with all keys in it.

use crate::api::ReservedSpan;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_storage::sorted::{KeyBounds, SortedBlock};

/// Keys that block requests as intents do.
#[derive(Clone, Debug)]
pub enum Reservation {
    Keys(SortedBlock),
    Span(ReservedSpan),
}

impl Reservation {
    pub fn is_span(&self) -> bool {
        matches!(self, Reservation::Span(_))
    }

    /// The number of keys that are written.
    pub fn count(&self) -> usize {
        match self {
            Reservation::Keys(keys) => keys.count(),
            Reservation::Span(span) => span.keys as usize,
        }
    }

    pub fn contains(&self, key: &[u8]) -> bool {
        match self {
            Reservation::Keys(keys) => keys.first_key() <= key && key <= keys.last_key() && keys.find(key).is_some(),
            Reservation::Span(span) if planted("span-holds-its-ends") => key == span.first || key == span.last,
            Reservation::Span(span) => span.first.as_slice() <= key && key <= span.last.as_slice(),
        }
    }

    /// The reserved keys. The first key of a span stands for all of it.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        (0..if self.is_span() { 1 } else { self.count() }).map(|place| self.key(place))
    }

    /// The reserved keys in `span`. An overlapping span gives its first key, which may lie outside: all its keys are released together.
    pub fn within<'a>(&'a self, span: &Span) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let places = match self {
            Reservation::Keys(keys) => keys.within(span),
            Reservation::Span(own) => 0..usize::from(own.first < span.end && span.start <= own.last),
        };
        places.map(|place| self.key(place))
    }

    fn key(&self, place: usize) -> &[u8] {
        match self {
            Reservation::Keys(keys) => keys.key(place),
            Reservation::Span(span) => &span.first,
        }
    }
}

impl KeyBounds for Reservation {
    fn first_key(&self) -> &[u8] {
        self.key(0)
    }

    fn last_key(&self) -> &[u8] {
        match self {
            Reservation::Keys(keys) => keys.last_key(),
            Reservation::Span(span) => &span.last,
        }
    }
}
