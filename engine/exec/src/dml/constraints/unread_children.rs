//! Children that a cascade deletes without reading them.
//!
//! To delete a row, a writer needs the columns of its indexes. The search for the children has found their keys, and the parent
//! gives their foreign key. Often no index has another column.
//!
//! Invariant: the transaction is serializable. So its commit fails if a child has left its family since the search.

use super::children::has_bytewise_equality;
use crate::Row;
use crate::eval::Env;
use crate::keys::{KeyPart, decode_parts};
use crate::layout::TableLayout;
use quorate_planner::plan::ForeignKeyLink;
use quorate_types::error::{Error, Result};
use quorate_types::row::round_trips_through_key;
use quorate_types::{CastKind, Value, cast};

/// Makes rows with all columns that their indexes need, and NULL in the others.
pub(super) struct UnreadChildDecoder<'a> {
    link: &'a ForeignKeyLink,
    /// The length of the primary index's prefix, and the columns that follow it.
    prefix_bytes: usize,
    parts: Vec<KeyPart>,
}

impl<'a> UnreadChildDecoder<'a> {
    /// `None` if the rows must be read: an index needs a further column, or keys do not tell the values, as for 1.0 and 1.00.
    pub fn of(link: &'a ForeignKeyLink, layout: &TableLayout) -> Option<UnreadChildDecoder<'a>> {
        let table = &link.child;
        let primary = &layout.primary;
        let is_known = |place: usize| {
            let is_in_key = link.child_columns.contains(&place) || primary.columns.iter().any(|key| key.place == place);
            is_in_key && round_trips_through_key(&table.columns[place].ty)
        };
        let mut used = table.all_indexes().flat_map(|index| index.used_columns());
        let are_alike =
            link.types().all(|(child, parent)| child == parent || child.is_integer() && parent.is_integer());
        let can_decode = table.primary.is_decodable() && are_alike && has_bytewise_equality(link);
        if !can_decode || !used.all(|column| table.column_position(column).is_some_and(is_known)) {
            return None;
        }
        let parts = primary.columns.iter().map(|key| KeyPart {
            ty: key.ty.clone(),
            descending: key.descending,
            slot: Some(key.place),
        });
        Some(UnreadChildDecoder { link, prefix_bytes: primary.prefix.len(), parts: parts.collect() })
    }

    /// The row with this key, which refers to the `parent` key.
    pub fn decode(&self, env: &Env, row_key: &[u8], parent: &[Value]) -> Result<Row> {
        let mut row = Row::new();
        row.resize_with(self.link.child.columns.len(), || Value::Null);
        for ((place, value), (own, parents)) in self.link.child_columns.iter().zip(parent).zip(self.link.types()) {
            row[*place] = if own == parents {
                value.clone()
            } else {
                cast(value, parents, own, CastKind::Assignment, &env.types)?
            };
        }
        let columns =
            row_key.get(self.prefix_bytes..).ok_or_else(|| Error::internal("a child's key lacks its prefix"))?;
        decode_parts(&self.parts, self.parts.len(), (columns, &[]), &mut row)?;
        Ok(row)
    }
}
