//! The statements that a connection has prepared: by text, and by the [`Statement`] that a caller holds.
//!
//! A [`Statement`] may run on any connection, whose search path may give its text another meaning. So it only leads to the connection's own entry
//! for that text, without the text being hashed.

use crate::database::named::NumberedSql;
use crate::database::statement::{Statement, StatementSource};
use crate::session::{Prepared, Session};
use crate::sql::types::{Type, Value};
use ahash::RandomState;
use lru::LruCache;
use quorate_planner::catalog::SearchPath;
use std::num::NonZeroUsize;
use std::sync::Arc;

/// Maximum number of texts that a connection keeps prepared.
const MAX_CACHED_STATEMENTS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(255);
/// Statements whose numbers differ by this share a slot.
const CACHE_SLOTS: usize = 64;

/// A statement that the connection has prepared.
pub(super) struct CachedStatement {
    pub(super) prepared: Arc<Prepared>,
    /// The types of the values that it was prepared for, if its text leaves them open.
    pub(super) hints: Vec<Option<Type>>,
    /// Under another path, the text may have other types.
    pub(super) path: Arc<SearchPath>,
}

impl CachedStatement {
    fn is_reusable_for(&self, values: &[Value], session: &Session) -> bool {
        self.hints.iter().zip(values).all(|(hint, value)| value.is_null() || *hint == type_hint(value))
            && self.path == session.path
            && session.is_analysis_current(&self.prepared)
    }
}

pub(super) fn type_hint(value: &Value) -> Option<Type> {
    (!value.is_null()).then(|| value.natural_type())
}

pub(super) struct StatementCache {
    by_text: LruCache<Arc<str>, Arc<CachedStatement>, RandomState>,
    /// The entries of recent [`Statement`]s, each with the text of that, whose address identifies it.
    slots: [Option<(Arc<str>, Arc<CachedStatement>)>; CACHE_SLOTS],
    /// Texts with named parameters.
    numbered: LruCache<String, Arc<NumberedSql>, RandomState>,
}

impl Default for StatementCache {
    fn default() -> StatementCache {
        StatementCache {
            by_text: LruCache::with_hasher(MAX_CACHED_STATEMENTS, RandomState::with_seeds(1, 2, 3, 4)),
            slots: [const { None }; CACHE_SLOTS],
            numbered: LruCache::with_hasher(MAX_CACHED_STATEMENTS, RandomState::with_seeds(1, 2, 3, 4)),
        }
    }
}

impl StatementCache {
    /// The entry for a statement, if the session would prepare it in the same way for these values.
    pub(super) fn get(
        &mut self,
        source: StatementSource<'_>,
        values: &[Value],
        session: &Session,
    ) -> Option<Arc<CachedStatement>> {
        if let Some(statement) = source.statement
            && let Some((text, known)) = &self.slots[slot_of(statement)]
            && Arc::ptr_eq(text, &statement.sql)
            && known.is_reusable_for(values, session)
        {
            return Some(known.clone());
        }
        let known = self.by_text.get(source.sql).filter(|known| known.is_reusable_for(values, session))?;
        if let Some(statement) = source.statement {
            self.slots[slot_of(statement)] = Some((statement.sql.clone(), known.clone()));
        }
        Some(known.clone())
    }

    pub(super) fn put(&mut self, known: Arc<CachedStatement>) {
        self.by_text.put(known.prepared.sql.clone(), known);
    }

    /// The text with numbers in place of its names.
    pub(super) fn numbered_sql(&mut self, sql: &str) -> Arc<NumberedSql> {
        self.numbered.get_or_insert_ref(sql, || Arc::new(NumberedSql::of(sql))).clone()
    }
}

fn slot_of(statement: &Statement) -> usize {
    statement.prepared.number % CACHE_SLOTS
}
