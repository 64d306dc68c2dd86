//! Cuts the long names in the texts of a client.

use crate::error::SqlState;
use crate::session::{Notice, Session};
use quorate_storage::Feature;
use quorate_types::identifier::cut_name;
use std::borrow::Cow;

/// The most notices for one text.
const MAX_NOTICES: usize = 100;

impl Session {
    /// A text with its long names cut, and those names. Nodes of cluster version 4 cut none, so they could not find an object whose
    /// name was cut here.
    pub(super) fn cut_names<'t>(&self, sql: &'t str) -> (Cow<'t, str>, Vec<String>) {
        let own = self.block.as_ref().and_then(|block| block.view.clone());
        match own.or_else(|| self.gateway.catalog.latest()) {
            Some(view) if self.gateway.client.version().has(Feature::SchemaAdditions) => view.cut_names(sql),
            _ => (Cow::Borrowed(sql), Vec::new()),
        }
    }

    /// Like [`Session::cut_names`], with a notice for each name.
    pub(super) fn cut_names_aloud<'t>(&mut self, sql: &'t str) -> Cow<'t, str> {
        let (text, names) = self.cut_names(sql);
        for name in names.iter().take(MAX_NOTICES) {
            let message = format!("identifier \"{name}\" will be truncated to \"{}\"", cut_name(name));
            self.notices.push(Notice { sqlstate: SqlState::NAME_TOO_LONG, ..Notice::new(message) });
        }
        text
    }
}
