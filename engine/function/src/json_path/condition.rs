//! The conditions of paths, in three-valued logic.

use super::{Expr, Fault, Item, Kept, Walk, Walked};
use crate::regexes::RegexFlags;
use quorate_types::error::Result;
use quorate_types::jsonpath::Comparison;
use quorate_types::{Json, interrupt, stack};
use std::cmp::Ordering;

/// An error of the data makes a condition unknown.
fn unless_unknown<T>(walked: Walked<T>) -> Walked<Option<T>> {
    match walked {
        Err(Fault::Data(_)) => Ok(None),
        other => other.map(Some),
    }
}

impl Walk<'_, '_> {
    /// The truth of a condition; `None` is unknown.
    pub(super) fn holds(&self, condition: &Expr) -> Walked<Option<bool>> {
        stack::deeper(|| match condition {
            Expr::And(left, right) => self.connect(left, right, false),
            Expr::Or(left, right) => self.connect(left, right, true),
            Expr::Not(input) => Ok(self.holds(input)?.map(|holds| !holds)),
            Expr::IsUnknown(input) => Ok(Some(self.holds(input)?.is_none())),
            Expr::Exists(input) => unless_unknown(self.exists(input)),
            Expr::Compare(operator, left, right) => {
                self.pairs(left, Some((right, true)), |left, right| self.compare(*operator, left, right))
            }
            Expr::StartsWith(left, right) => self.pairs(left, Some((right, false)), |whole, start| {
                Ok(string(whole).zip(string(start)).map(|(whole, start)| whole.starts_with(start)))
            }),
            Expr::LikeRegex(input, pattern, flags) => self.pairs(input, None, |item, _| {
                string(item).map(|text| self.call.regexes.is_match(pattern, regex_flags(flags), text)).transpose()
            }),
            // The parser lets no value through as a condition.
            _ => Ok(None),
        })
    }

    /// AND and OR: `decides` is the value that settles the result.
    fn connect(&self, left: &Expr, right: &Expr, decides: bool) -> Walked<Option<bool>> {
        match self.holds(left)? {
            Some(left) if left == decides => Ok(Some(decides)),
            Some(_) => self.holds(right),
            None => Ok(self.holds(right)?.filter(|right| *right == decides)),
        }
    }

    /// Strict mode must see every item, because one of them may be an error.
    pub(super) fn exists(&self, expr: &Expr) -> Walked<bool> {
        let mut found = false;
        let walked = self.expr(expr, &mut |_| {
            found = true;
            if self.strict { Ok(()) } else { Err(Fault::Done) }
        });
        match walked {
            Ok(()) | Err(Fault::Done) => Ok(found),
            Err(fault) => Err(fault),
        }
    }

    /// Whether `test` holds for a pair of items. Lax mode stops at the first; strict mode wants no pair to be unknown.
    fn pairs(
        &self,
        left: &Expr,
        right: Option<(&Expr, bool)>,
        test: impl Fn(Item<'_>, Item<'_>) -> Result<Option<bool>>,
    ) -> Walked<Option<bool>> {
        let Some(left) = unless_unknown(self.operands(left, true))? else { return Ok(None) };
        let right = match right {
            Some((right, unwrap)) => self.operands(right, unwrap),
            None => Ok(Kept { items: vec![Ok(Json::Null)], budget: Default::default() }),
        };
        let Some(right) = unless_unknown(right)? else { return Ok(None) };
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
    fn compare(&self, operator: Comparison, left: Item<'_>, right: Item<'_>) -> Result<Option<bool>> {
        let ordering = match (left, right) {
            (Item::Json(Json::Null), Item::Json(Json::Null)) => Some(Ordering::Equal),
            (Item::Json(Json::Null), _) | (_, Item::Json(Json::Null)) => return Ok(Some(operator == Comparison::Ne)),
            (Item::Json(Json::Array(_) | Json::Object(_)), _) => None,
            (Item::Json(left), Item::Json(right)) => (left.type_name() == right.type_name()).then(|| left.cmp(right)),
            (Item::Moment(left), Item::Moment(right)) => left.compare(right, self.call.types, self.uses_zone)?,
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

fn string(item: Item<'_>) -> Option<&str> {
    match item {
        Item::Json(Json::String(text)) => Some(text),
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
