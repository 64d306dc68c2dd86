//! SPLIT AT and UNSPLIT.

use crate::catalog::index_span;
use crate::cluster::SplitRequest;
use crate::ddl::limits::check_range_count;
use crate::eval::Context;
use crate::keys::IndexLayout;
use crate::notice::Notice;
use quorate_planner::catalog::{IndexId, Table};
use quorate_planner::plan::Expr;
use quorate_storage::Span;
use quorate_types::error::{Error, Result};

/// The boundaries of [`split_boundaries`], as far as the role may have them. Each range takes memory on its nodes, and
/// any role can make a temporary table.
pub async fn admit_boundaries(
    context: &mut Context<'_>,
    table: &Table,
    index: Option<IndexId>,
    rows: &[Vec<Expr>],
    unpins: bool,
) -> Result<Vec<SplitRequest>> {
    let boundaries = split_boundaries(context, table, index, rows, unpins)?;
    if unpins {
        return Ok(boundaries);
    }
    let facts = context.env.facts.clone();
    if facts.catalog.is_temporary(table.schema) && !facts.actor.superuser {
        context.env.notice(Notice::new(format!("temporary table \"{}\" is not split", table.name)));
        return Ok(Vec::new());
    }
    check_range_count(&facts, boundaries.len()).await?;
    Ok(boundaries)
}

/// The boundaries to pin or unpin in an index, or else in the table: its rows, or for UNSPLIT ALL each of its indexes.
fn split_boundaries(
    context: &Context<'_>,
    table: &Table,
    index: Option<IndexId>,
    rows: &[Vec<Expr>],
    unpins: bool,
) -> Result<Vec<SplitRequest>> {
    if rows.is_empty() {
        let indexes = table.all_indexes().filter(|own| index.is_none_or(|index| index == own.id));
        return Ok(indexes.map(|index| SplitRequest::Unpin(index_span(table, index.id))).collect());
    }
    let index = table.index(index.unwrap_or(table.primary.id));
    let layout = IndexLayout::new(table, index.ok_or_else(|| Error::internal("a plan names an index that is gone"))?);
    let key = |row: &Vec<Expr>| {
        let key = layout.prefix_key(&context.env.eval_all(row, &[])?);
        Ok(if unpins { SplitRequest::Unpin(Span::point(&key)) } else { SplitRequest::Pin(key) })
    };
    rows.iter().map(key).collect()
}
