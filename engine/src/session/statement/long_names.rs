//! Cuts the long names in the texts of a client.

use crate::error::SqlState;
use crate::session::{Notice, Session};
use quorate_storage::Feature;
use quorate_types::identifier::truncate_name;
use std::borrow::Cow;

/// The most notices for one text.
const MAX_NOTICES: usize = 100;

impl Session {
    /// A text with its long names cut, and those names. Nodes of cluster version 4 cut none, so they could not find an object whose
    /// name was cut here.
    pub(super) fn truncate_long_names<'t>(&self, sql: &'t str) -> (Cow<'t, str>, Vec<String>) {
        let own = self.block.as_ref().and_then(|block| block.view.clone());
        match own.or_else(|| self.gateway.catalog.latest()) {
            Some(view) if self.gateway.client.version().has(Feature::SchemaAdditions) => view.truncate_long_names(sql),
            _ => (Cow::Borrowed(sql), Vec::new()),
        }
    }

    /// Like [`Session::truncate_long_names`], with a notice for each name.
    pub(super) fn truncate_names_with_notices<'t>(&mut self, sql: &'t str) -> Cow<'t, str> {
        let (text, names) = self.truncate_long_names(sql);
        for name in names.iter().take(MAX_NOTICES) {
            let message = format!("identifier \"{name}\" will be truncated to \"{}\"", truncate_name(name));
            self.notices.push(Notice { sqlstate: SqlState::NAME_TOO_LONG, ..Notice::new(message) });
        }
        text
    }
}
