//! A read view of the engine: its layers, up to one batch.

use super::Layers;
use super::key_cursor::LayersKeyCursor;
use super::scan::SpanScan;
use super::views::OpenView;
use crate::engine::{EngineView, KeyCursor, Pairs};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use std::sync::Arc;

pub(super) struct LsmView {
    pub(super) layers: Arc<Layers>,
    pub(super) view: OpenView,
}

impl EngineView for LsmView {
    fn scan_newer<'a>(&'a self, span: &Span, id: u64) -> Pairs<'a> {
        if span.start >= span.end {
            return Box::new(std::iter::empty());
        }
        let layers = Layers {
            tables: Arc::new(self.layers.tables.with_versions_above(span, id)),
            ..Layers::clone(&self.layers)
        };
        Box::new(SpanScan::new(&layers, self.view.batch, Keyspace::Data, span, false))
    }

    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        self.layers.get_in(&self.view, keyspace, key)
    }

    fn key_cursor(&self, keyspace: Keyspace, span: &Span) -> Option<Box<dyn KeyCursor>> {
        Some(Box::new(LayersKeyCursor::new(self.layers.clone(), self.view.clone(), keyspace, span)))
    }

    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        if span.start >= span.end {
            return Box::new(std::iter::empty());
        }
        Box::new(SpanScan::new(&self.layers, self.view.batch, keyspace, span, false))
    }
}
