//! The frame of a window: ROWS, RANGE or GROUPS between two bounds.

use crate::binder::Binder;
use crate::parser::ClausePlaceholder;
use crate::plan::logical::columns_of;
use crate::plan::window::{FrameBound, FrameExclusion, FrameSpec, FrameUnits};
use crate::plan::{Expr, SortKey};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, can_cast};
use sqlparser::ast::{self, Spanned, WindowFrameBound as B};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    pub(super) fn frame(
        &mut self,
        frame: &ast::WindowFrame,
        order: &[SortKey],
        exclusion: Option<FrameExclusion>,
    ) -> Result<FrameSpec> {
        if exclusion.is_some() {
            self.note_needs_version_5();
        }
        let ast::WindowFrame { units, start_bound: start, end_bound } = frame;
        let end = end_bound.as_ref().unwrap_or(&B::CurrentRow);
        let units = match units {
            ast::WindowFrameUnits::Rows => FrameUnits::Rows,
            ast::WindowFrameUnits::Range => FrameUnits::Range,
            ast::WindowFrameUnits::Groups => FrameUnits::Groups,
        };
        let has_offset =
            [start, end].iter().any(|bound| matches!(bound, B::Preceding(Some(_)) | B::Following(Some(_))));
        let by_value = units == FrameUnits::Range && has_offset;
        let mistake = match (start, end) {
            (B::Following(None), _) => Some("frame start cannot be UNBOUNDED FOLLOWING"),
            (_, B::Preceding(None)) => Some("frame end cannot be UNBOUNDED PRECEDING"),
            (B::CurrentRow, B::Preceding(_)) => Some("frame starting from current row cannot have preceding rows"),
            (B::Following(_), B::Preceding(_) | B::CurrentRow) => {
                Some("frame starting from following row cannot have preceding rows")
            }
            _ if units == FrameUnits::Groups && order.is_empty() => Some("GROUPS mode requires an ORDER BY clause"),
            _ if by_value && order.len() != 1 => {
                Some("RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column")
            }
            _ => None,
        };
        if let Some(mistake) = mistake {
            return Err(Error::new(SqlState::WINDOWING_ERROR, mistake));
        }
        let (key, ty) = match order.first().filter(|_| by_value) {
            Some(key) => {
                let (own, offset) = range_frame_types(key.expr.ty())?;
                (Some(self.coerce(key.expr.clone(), &own, CastKind::Explicit, Span::empty())?), offset)
            }
            None => (None, Type::Int8),
        };
        Ok(FrameSpec {
            units,
            start: self.frame_bound(start, &ty, by_value)?,
            end: self.frame_bound(end, &ty, by_value)?,
            key,
            exclusion,
        })
    }

    fn frame_bound(&mut self, bound: &B, ty: &Type, by_value: bool) -> Result<FrameBound> {
        Ok(match bound {
            B::Preceding(None) | B::Following(None) => FrameBound::Unbounded,
            B::CurrentRow => FrameBound::Current,
            B::Preceding(Some(offset)) => FrameBound::Preceding(self.frame_offset(offset, ty, by_value)?),
            B::Following(Some(offset)) => FrameBound::Following(self.frame_offset(offset, ty, by_value)?),
        })
    }

    fn frame_offset(&mut self, offset: &ast::Expr, ty: &Type, by_value: bool) -> Result<Expr> {
        let (bound, span) = match offset {
            // sqlparser takes any string here for an interval.
            ast::Expr::Interval(interval) if *ty != Type::INTERVAL => (self.expr(&interval.value)?, offset.span()),
            _ => (self.expr(offset)?, offset.span()),
        };
        if self.levels.last().is_some_and(|level| columns_of(&bound).into_iter().any(|id| level.produces_column(id))) {
            return self.fail(
                SqlState::INVALID_COLUMN_REFERENCE,
                "a frame offset must not contain variables".into(),
                span,
            );
        }
        let bound = if bound.has_effects() { self.wrap_in_subquery(bound) } else { bound };
        if !by_value {
            return self.coerce_for_assignment(bound, ty, offset);
        }
        let given = bound.ty();
        if *given != Type::Unknown && !given.same_base(ty) && !can_cast(given, ty, CastKind::Implicit) {
            let message = format!("RANGE with an offset of type {} is not supported for this column", given.sql_name());
            return Err(
                self.locate_error(Error::unsupported(message, "Cast the offset value to an appropriate type."), span)
            );
        }
        self.coerce(bound, ty, CastKind::Implicit, span)
    }
}

/// The EXCLUDE that the parser has put before the keys of PARTITION BY, and those keys.
pub(super) fn exclusion_and_keys(keys: &[ast::Expr]) -> (Option<FrameExclusion>, &[ast::Expr]) {
    let exclusion = match keys.first().and_then(ClausePlaceholder::from_expr) {
        Some(ClausePlaceholder::ExcludeRow) => FrameExclusion::CurrentRow,
        Some(ClausePlaceholder::ExcludeGroup) => FrameExclusion::Group,
        Some(ClausePlaceholder::ExcludeTies) => FrameExclusion::Ties,
        _ => return (None, keys),
    };
    (Some(exclusion), &keys[1..])
}

/// The type in which RANGE computes with a key, and that of its offsets.
fn range_frame_types(key: &Type) -> Result<(Type, Type)> {
    Ok(match key.base() {
        Type::Int2 | Type::Int4 | Type::Int8 => (Type::Int8, Type::Int8),
        Type::Numeric(_) => (Type::NUMERIC, Type::NUMERIC),
        Type::Float4 | Type::Float8 => (Type::Float8, Type::Float8),
        Type::Date | Type::Timestamp(_) => (Type::TIMESTAMP, Type::INTERVAL),
        Type::Timestamptz(_) => (Type::TIMESTAMPTZ, Type::INTERVAL),
        // As an interval, a time of day does not wrap at midnight.
        Type::Time(_) | Type::Interval(_) => (Type::INTERVAL, Type::INTERVAL),
        other => {
            let message =
                format!("RANGE with offset PRECEDING/FOLLOWING is not supported for column type {}", other.sql_name());
            return Err(Error::unsupported(message, "Use ROWS or GROUPS."));
        }
    })
}
