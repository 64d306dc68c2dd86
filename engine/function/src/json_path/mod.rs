//! Evaluation of SQL/JSON paths over jsonb.
//!
//! A path is a walk: each accessor takes one item and yields none, one or many. In lax mode, a member accessor unwraps
//! an array automatically, an element accessor treats a scalar as an array of one, and a missing part yields nothing.
//! In strict mode all of these are errors. Items are borrowed until they are kept. A statement parses a path once, and
//! of a stored document only the members that the path names (`compiled`).
//!
//! Invariant: data errors are `Fault::Data`, which conditions turn into "unknown" and silent calls suppress. All other
//! errors end the statement.

mod calls;
mod compiled;
mod condition;
mod method;
mod moment;

pub(crate) use calls::BUILTINS;
pub(crate) use compiled::PathCache;

use crate::Call;
use moment::PathDateTime;
use quorate_types::budget::{ValueBudget, json_weight};
use quorate_types::error::{Error, SqlState};
use quorate_types::jsonpath::{self, Arithmetic, Invocation};
use quorate_types::{Json, Numeric, interrupt, stack};
use std::borrow::Cow;
use std::cell::Cell;

type Expr = jsonpath::Expr<Invocation>;
type Accessor = jsonpath::Accessor<Invocation>;

/// Why a walk ended early.
enum Fault {
    /// The document does not have what the path wants.
    Data(Error),
    Hard(Error),
    /// The receiver of the items has seen enough.
    Done,
}

impl From<Error> for Fault {
    fn from(error: Error) -> Fault {
        Fault::Hard(error)
    }
}

type Walked<T = ()> = Result<T, Fault>;
/// The receiver of items.
type Sink<'s> = &'s mut dyn FnMut(Item<'_>) -> Walked;

fn data(sqlstate: SqlState, message: impl Into<Cow<'static, str>>) -> Fault {
    Fault::Data(Error::new(sqlstate, message))
}

#[derive(Clone, Copy)]
enum Item<'a> {
    Json(&'a Json),
    /// The result of `.datetime()`.
    Moment(PathDateTime),
}

/// Copies of items.
#[derive(Default)]
struct Kept {
    items: Vec<Result<Json, PathDateTime>>,
    budget: ValueBudget,
}

impl Kept {
    fn push(&mut self, item: Item<'_>) -> Walked {
        let weight = if let Item::Json(json) = item { json_weight(json)? } else { 0 };
        self.budget.grow(size_of::<Json>() + weight)?;
        self.items.push(match item {
            Item::Json(json) => Ok(json.clone()),
            Item::Moment(moment) => Err(moment),
        });
        Ok(())
    }

    fn iter(&self) -> impl Iterator<Item = Item<'_>> {
        self.items.iter().map(|item| item.as_ref().map_or_else(|moment| Item::Moment(*moment), Item::Json))
    }

    fn single_number(&self) -> Option<&Numeric> {
        match self.items.as_slice() {
            [Ok(Json::Number(number))] => Some(number),
            _ => None,
        }
    }
}

/// The state of evaluating one path over one document.
#[derive(Clone, Copy)]
struct Walk<'a, 'c> {
    call: &'a Call<'c>,
    strict: bool,
    /// Comparisons may use the session's time zone.
    uses_zone: bool,
    root: &'a Json,
    variables: &'a Json,
    /// Objects that `keyvalue()` has numbered.
    numbered: &'a Cell<i64>,
    /// Whether missing parts are ignored: in lax mode, and below `.**`.
    lenient: bool,
    /// `@`
    current: Item<'a>,
    /// `last`
    last: i64,
}

impl Walk<'_, '_> {
    /// The items of an expression.
    fn expr(&self, expr: &Expr, out: Sink<'_>) -> Walked {
        interrupt::spend(1)?;
        stack::deeper(|| match expr {
            Expr::Path(base, accessors) => self.expr(base, &mut |item| self.steps(accessors, item, true, out)),
            Expr::Root => out(Item::Json(self.root)),
            Expr::Current => out(self.current),
            Expr::Last => out(Item::Json(&Json::Number(self.last.into()))),
            Expr::Literal(json) => out(Item::Json(json)),
            Expr::Variable(name) => out(Item::Json(self.variables.get(name).ok_or_else(|| {
                Error::new(SqlState::UNDEFINED_OBJECT, format!("could not find jsonpath variable \"{name}\""))
            })?)),
            Expr::Sign(negative, input) => self.sign(*negative, input, out),
            Expr::Binary(operator, left, right) => out(Item::Json(&self.binary(*operator, left, right)?)),
            predicate => out(Item::Json(&self.holds(predicate)?.map_or(Json::Null, Json::Bool))),
        })
    }

    /// The items of an expression. With `unwrap`, lax mode takes arrays apart.
    fn operands(&self, expr: &Expr, unwrap: bool) -> Walked<Kept> {
        let mut kept = Kept::default();
        self.expr(expr, &mut |item| match item {
            Item::Json(Json::Array(elements)) if unwrap && !self.strict => {
                elements.iter().try_for_each(|element| kept.push(Item::Json(element)))
            }
            item => kept.push(item),
        })?;
        Ok(kept)
    }

    /// Passes an item through the accessors. With `unwrap`, the first may unwrap an array automatically.
    fn steps(&self, accessors: &[Accessor], item: Item<'_>, unwrap: bool, out: Sink<'_>) -> Walked {
        interrupt::spend(1)?;
        let [first, rest @ ..] = accessors else { return out(item) };
        let wants_inside = match first {
            Accessor::Member(_) | Accessor::AnyMember | Accessor::Filter(_) => true,
            Accessor::Method(invocation) => method::looks_inside(invocation),
            Accessor::AnyElement | Accessor::Elements(_) | Accessor::Descendants(..) => false,
        };
        match item {
            Item::Json(Json::Array(elements)) if wants_inside && unwrap && !self.strict => {
                elements.iter().try_for_each(|element| self.steps(accessors, Item::Json(element), false, out))
            }
            item => stack::deeper(|| self.step(first, rest, item, out)),
        }
    }

    /// Handles a missing part: nothing if the walk is lenient, otherwise an error.
    fn missing(&self, sqlstate: SqlState, message: impl Into<Cow<'static, str>>) -> Walked {
        if self.lenient { Ok(()) } else { Err(data(sqlstate, message)) }
    }

    fn step(&self, accessor: &Accessor, rest: &[Accessor], item: Item<'_>, out: Sink<'_>) -> Walked {
        let forgiving = Walk { lenient: true, ..*self };
        if let Accessor::Descendants(first, last) = accessor {
            return descendants(item, 0, (*first, *last), &mut |item| forgiving.steps(rest, item, true, out));
        }
        let next: Sink<'_> = &mut |item| self.steps(rest, item, true, out);
        match (accessor, item) {
            (Accessor::Member(name), Item::Json(object @ Json::Object(_))) => match object.get(name) {
                Some(member) => next(Item::Json(member)),
                None if self.lenient => Ok(()),
                None => Err(data(
                    SqlState::SQL_JSON_MEMBER_NOT_FOUND,
                    format!("JSON object does not contain key \"{name}\""),
                )),
            },
            (Accessor::Member(_), _) => {
                let message = "jsonpath member accessor can only be applied to an object";
                self.missing(SqlState::SQL_JSON_MEMBER_NOT_FOUND, message)
            }
            (Accessor::AnyMember, Item::Json(Json::Object(pairs))) => {
                pairs.iter().try_for_each(|(_, member)| next(Item::Json(member)))
            }
            (Accessor::AnyMember, _) => {
                let message = "jsonpath wildcard member accessor can only be applied to an object";
                self.missing(SqlState::SQL_JSON_OBJECT_NOT_FOUND, message)
            }
            (Accessor::AnyElement, Item::Json(Json::Array(elements))) => {
                elements.iter().map(Item::Json).try_for_each(next)
            }
            (Accessor::AnyElement, item) if !self.strict => next(item),
            (Accessor::AnyElement, _) => {
                let message = "jsonpath wildcard array accessor can only be applied to an array";
                self.missing(SqlState::SQL_JSON_ARRAY_NOT_FOUND, message)
            }
            (Accessor::Elements(list), Item::Json(Json::Array(elements))) => {
                self.places(list, elements.len(), &mut |at| next(Item::Json(&elements[at])))
            }
            (Accessor::Elements(list), item) if !self.strict => self.places(list, 1, &mut |_| next(item)),
            (Accessor::Filter(condition), item) => match (Walk { current: item, ..*self }).holds(condition)? {
                Some(true) => next(item),
                _ => Ok(()),
            },
            (Accessor::Method(invocation), item) => self.method(invocation, item, next),
            (Accessor::Elements(_) | Accessor::Descendants(..), _) => {
                let message = "jsonpath array accessor can only be applied to an array";
                self.missing(SqlState::SQL_JSON_ARRAY_NOT_FOUND, message)
            }
        }
    }

    /// The indexes that subscripts select in an array of this length.
    fn places(&self, list: &[(Expr, Option<Expr>)], length: usize, out: &mut dyn FnMut(usize) -> Walked) -> Walked {
        let inside = Walk { last: length as i64 - 1, ..*self };
        for (from, to) in list {
            let from = inside.subscript(from)?;
            let to = to.as_ref().map_or(Ok(from), |to| inside.subscript(to))?;
            if from < 0 || from > to || to > inside.last {
                self.missing(SqlState::INVALID_SQL_JSON_SUBSCRIPT, "jsonpath array subscript is out of bounds")?;
            }
            (from.max(0)..=to.min(inside.last)).try_for_each(|at| out(at as usize))?;
        }
        Ok(())
    }

    fn subscript(&self, expr: &Expr) -> Walked<i64> {
        let wrong = |message| data(SqlState::INVALID_SQL_JSON_SUBSCRIPT, message);
        let items = self.operands(expr, false)?;
        let number =
            items.single_number().ok_or_else(|| wrong("jsonpath array subscript is not a single numeric value"))?;
        let place = number.trunc(0)?.to_i64().filter(|place| i32::try_from(*place).is_ok());
        place.ok_or_else(|| wrong("jsonpath array subscript is out of integer range"))
    }

    fn sign(&self, negative: bool, input: &Expr, out: Sink<'_>) -> Walked {
        for item in self.operands(input, true)?.iter() {
            let Item::Json(Json::Number(number)) = item else {
                let symbol = if negative { '-' } else { '+' };
                let message = format!("operand of unary jsonpath operator {symbol} is not a numeric value");
                return Err(data(SqlState::SQL_JSON_NUMBER_NOT_FOUND, message));
            };
            out(Item::Json(&Json::Number(if negative { number.neg() } else { number.clone() })))?;
        }
        Ok(())
    }

    fn binary(&self, operator: Arithmetic, left: &Expr, right: &Expr) -> Walked<Json> {
        let (left, right) = (self.operands(left, true)?, self.operands(right, true)?);
        let wrong = |side: &str| {
            let message =
                format!("{side} operand of jsonpath operator {} is not a single numeric value", operator.symbol());
            data(SqlState::SINGLETON_SQL_JSON_ITEM_REQUIRED, message)
        };
        let left = left.single_number().ok_or_else(|| wrong("left"))?;
        let right = right.single_number().ok_or_else(|| wrong("right"))?;
        let result = match operator {
            Arithmetic::Add => left.add(right),
            Arithmetic::Sub => left.sub(right),
            Arithmetic::Mul => left.mul(right),
            Arithmetic::Div => left.div(right),
            Arithmetic::Rem => left.rem(right),
        };
        result.map(Json::Number).map_err(Fault::Data)
    }
}

/// The item itself is level 0. `None` as the first level means the leaves.
fn descendants(item: Item<'_>, level: u32, (first, last): (Option<u32>, Option<u32>), out: Sink<'_>) -> Walked {
    interrupt::spend(1)?;
    let is_wanted = match first {
        None => level > 0 && !matches!(item, Item::Json(Json::Array(_) | Json::Object(_))),
        Some(first) => level >= first && last.is_none_or(|last| level <= last),
    };
    if is_wanted {
        out(item)?;
    }
    let mut below = |json: &Json| descendants(Item::Json(json), level + 1, (first, last), out);
    match item {
        _ if first.is_some() && last.is_some_and(|last| level >= last) => Ok(()),
        Item::Json(Json::Array(elements)) => elements.iter().try_for_each(below),
        Item::Json(Json::Object(pairs)) => pairs.iter().try_for_each(|(_, member)| below(member)),
        _ => Ok(()),
    }
}
