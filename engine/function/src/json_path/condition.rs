//! The conditions of paths, in three-valued logic.

use super::{CollectedItems, Expr, PathEvalStop, PathEvaluator, PathItem, PathResult};
use crate::regexes::RegexFlags;
use quorate_types::error::Result;
use quorate_types::jsonpath::Comparison;
use quorate_types::{Json, interrupt, stack};
use std::cmp::Ordering;

/// An error of the data makes a condition unknown.
fn data_error_as_unknown<T>(walked: PathResult<T>) -> PathResult<Option<T>> {
    match walked {
        Err(PathEvalStop::Data(_)) => Ok(None),
        other => other.map(Some),
    }
}

impl PathEvaluator<'_, '_> {
    /// The truth of a condition; `None` is unknown.
    pub(super) fn eval_condition(&self, condition: &Expr) -> PathResult<Option<bool>> {
        stack::with_enough_stack(|| match condition {
            Expr::And(left, right) => self.connect(left, right, false),
            Expr::Or(left, right) => self.connect(left, right, true),
            Expr::Not(input) => Ok(self.eval_condition(input)?.map(|holds| !holds)),
            Expr::IsUnknown(input) => Ok(Some(self.eval_condition(input)?.is_none())),
            Expr::Exists(input) => data_error_as_unknown(self.exists(input)),
            Expr::Compare(operator, left, right) => {
                self.any_pair_matches(left, Some((right, true)), |left, right| self.compare(*operator, left, right))
            }
            Expr::StartsWith(left, right) => self.any_pair_matches(left, Some((right, false)), |whole, start| {
                Ok(string(whole).zip(string(start)).map(|(whole, start)| whole.starts_with(start)))
            }),
            Expr::LikeRegex(input, pattern, flags) => self.any_pair_matches(input, None, |item, _| {
                string(item).map(|text| self.call.regexes.is_match(pattern, regex_flags(flags), text)).transpose()
            }),
            // The parser lets no value through as a condition.
            _ => Ok(None),
        })
    }

    /// AND and OR: `decides` is the value that settles the result.
    fn connect(&self, left: &Expr, right: &Expr, decides: bool) -> PathResult<Option<bool>> {
        match self.eval_condition(left)? {
            Some(left) if left == decides => Ok(Some(decides)),
            Some(_) => self.eval_condition(right),
            None => Ok(self.eval_condition(right)?.filter(|right| *right == decides)),
        }
    }

    /// Strict mode must see every item, because one of them may be an error.
    pub(super) fn exists(&self, expr: &Expr) -> PathResult<bool> {
        let mut found = false;
        let walked = self.eval_expr(expr, &mut |_| {
            found = true;
            if self.strict { Ok(()) } else { Err(PathEvalStop::Done) }
        });
        match walked {
            Ok(()) | Err(PathEvalStop::Done) => Ok(found),
            Err(fault) => Err(fault),
        }
    }

    /// Whether `test` holds for a pair of items. Lax mode stops at the first; strict mode wants no pair to be unknown.
    fn any_pair_matches(
        &self,
        left: &Expr,
        right: Option<(&Expr, bool)>,
        test: impl Fn(PathItem<'_>, PathItem<'_>) -> Result<Option<bool>>,
    ) -> PathResult<Option<bool>> {
        let Some(left) = data_error_as_unknown(self.collect_operands(left, true))? else { return Ok(None) };
        let right = match right {
            Some((right, unwrap)) => self.collect_operands(right, unwrap),
            None => Ok(CollectedItems { items: vec![Ok(Json::Null)], budget: Default::default() }),
        };
        let Some(right) = data_error_as_unknown(right)? else { return Ok(None) };
        let (mut found, mut unknown) = (false, false);
        for (left, right) in left.iter().flat_map(|left| right.iter().map(move |right| (left, right))) {
            interrupt::spend(1 + string(left).map_or(0, str::len) / 64)?;
            match test(left, right)? {
                Some(true) if !self.strict => return Ok(Some(true)),
                Some(holds) => found |= holds,
                None if self.strict => return Ok(None),
                None => unknown = true,
            }
        }
        Ok((found || !unknown).then_some(found))
    }

    /// Null differs from all others; other values of different types cannot be compared, nor can arrays and objects.
    fn compare(&self, operator: Comparison, left: PathItem<'_>, right: PathItem<'_>) -> Result<Option<bool>> {
        let ordering = match (left, right) {
            (PathItem::Json(Json::Null), PathItem::Json(Json::Null)) => Some(Ordering::Equal),
            (PathItem::Json(Json::Null), _) | (_, PathItem::Json(Json::Null)) => {
                return Ok(Some(operator == Comparison::Ne));
            }
            (PathItem::Json(Json::Array(_) | Json::Object(_)), _) => None,
            (PathItem::Json(left), PathItem::Json(right)) => {
                (left.type_name() == right.type_name()).then(|| left.cmp(right))
            }
            (PathItem::Moment(left), PathItem::Moment(right)) => {
                left.compare(right, self.call.types, self.uses_zone)?
            }
            _ => None,
        };
        Ok(ordering.map(|ordering| match operator {
            Comparison::Eq => ordering.is_eq(),
            Comparison::Ne => ordering.is_ne(),
            Comparison::Lt => ordering.is_lt(),
            Comparison::Le => ordering.is_le(),
            Comparison::Gt => ordering.is_gt(),
            Comparison::Ge => ordering.is_ge(),
        }))
    }
}

fn string(item: PathItem<'_>) -> Option<&str> {
    match item {
        PathItem::Json(Json::String(text)) => Some(text),
        _ => None,
    }
}

/// XQuery's flags: a point does not match a newline unless `s` is given.
fn regex_flags(flags: &str) -> RegexFlags {
    let literal = flags.contains('q');
    RegexFlags {
        fold: flags.contains('i'),
        literal,
        stops_at_newline: !literal && !flags.contains('s'),
        anchors_at_newline: !literal && flags.contains('m'),
        ..RegexFlags::default()
    }
}
