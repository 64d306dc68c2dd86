//! Evaluation of SQL/JSON paths over jsonb.
//!
//! A path is a walk: each accessor takes one item and hands on none, one or many. In lax mode an accessor that wants a member
//! looks into the elements of an array on its own, an accessor that wants elements takes a scalar for an array of one, and
//! what is missing is nothing; in strict mode all of that is an error.
//!
//! Invariant: errors of the data are `Fault::Data`, which conditions turn into "unknown" and silent calls into NULL; all others
//! end the statement.

use crate::regexes::{Flags, Regexes};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::jsonpath::{Accessor, Arithmetic, Comparison, Expr, JsonPath, Method};
use quorate_types::{Json, Numeric, Text};

/// Why an evaluation ended.
#[derive(Debug)]
pub enum Fault {
    /// The document does not have what the path wants.
    Data(Error),
    /// Anything else.
    Hard(Error),
}

type Items = std::result::Result<(), Fault>;

fn data(sqlstate: SqlState, message: impl Into<std::borrow::Cow<'static, str>>) -> Fault {
    Fault::Data(Error::new(sqlstate, message))
}

/// An evaluation of one path over one document.
struct Walk<'a> {
    strict: bool,
    /// Below `.**`, what is missing is passed over in strict mode too.
    forgiving: bool,
    root: &'a Json,
    variables: &'a Json,
    regexes: &'a Regexes,
    /// Values of `@`, the innermost last.
    current: Vec<Json>,
    /// Lengths of the arrays whose subscripts are being computed, for `last`.
    lengths: Vec<usize>,
    /// Objects that `keyvalue()` has numbered.
    numbered: i64,
}

/// The items of `path` over `json`; at most one if `only_first`.
pub fn query(
    path: &JsonPath,
    json: &Json,
    variables: &Json,
    regexes: &Regexes,
    only_first: bool,
) -> std::result::Result<Vec<Json>, Fault> {
    if !matches!(variables, Json::Object(_)) {
        let error = Error::new(SqlState::INVALID_PARAMETER_VALUE, "\"vars\" argument is not an object")
            .with_detail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.");
        return Err(Fault::Hard(error));
    }
    let mut walk = Walk {
        strict: path.strict,
        forgiving: false,
        root: json,
        variables,
        regexes,
        current: vec![json.clone()],
        lengths: Vec::new(),
        numbered: 0,
    };
    // Strict mode must see every item, because one of them may be an error.
    let mut out = Found { items: Vec::new(), only_first: only_first && !path.strict };
    walk.expr(&path.root, &mut out)?;
    Ok(out.items)
}

/// Where items go.
struct Found {
    items: Vec<Json>,
    only_first: bool,
}

impl Found {
    fn all() -> Found {
        Found { items: Vec::new(), only_first: false }
    }

    fn is_done(&self) -> bool {
        self.only_first && !self.items.is_empty()
    }
}

impl Walk<'_> {
    fn is_lenient(&self) -> bool {
        !self.strict || self.forgiving
    }

    /// The items of an expression.
    fn expr(&mut self, expr: &Expr, out: &mut Found) -> Items {
        let item = match expr {
            Expr::Path(base, accessors) => {
                let mut bases = Found::all();
                self.expr(base, &mut bases)?;
                for item in bases.items {
                    self.steps(accessors, item, true, out)?;
                    if out.is_done() {
                        break;
                    }
                }
                return Ok(());
            }
            Expr::Root => self.root.clone(),
            Expr::Current => self.current.last().cloned().unwrap_or(Json::Null),
            Expr::Last => Json::Number(Numeric::from(self.lengths.last().map_or(0, |length| *length as i64 - 1))),
            Expr::Literal(json) => json.clone(),
            Expr::Variable(name) => self.variables.get(name).cloned().ok_or_else(|| {
                let message = format!("could not find jsonpath variable \"{name}\"");
                Fault::Hard(Error::new(SqlState::UNDEFINED_OBJECT, message))
            })?,
            Expr::Sign(negative, input) => return self.sign(*negative, input, out),
            Expr::Binary(operator, left, right) => self.binary(*operator, left, right)?,
            predicate => self.holds(predicate)?.map_or(Json::Null, Json::Bool),
        };
        out.items.push(item);
        Ok(())
    }

    /// The items of an expression, arrays taken apart in lax mode.
    fn operands(&mut self, expr: &Expr, unwrap: bool) -> std::result::Result<Vec<Json>, Fault> {
        let mut found = Found::all();
        self.expr(expr, &mut found)?;
        if !unwrap || self.strict {
            return Ok(found.items);
        }
        let mut items = Vec::with_capacity(found.items.len());
        for item in found.items {
            match item {
                Json::Array(elements) => items.extend(elements),
                item => items.push(item),
            }
        }
        Ok(items)
    }

    /// Takes an item through the accessors. `unwrap`: the first may look into an array on its own.
    fn steps(&mut self, accessors: &[Accessor], item: Json, unwrap: bool, out: &mut Found) -> Items {
        let [first, rest @ ..] = accessors else {
            out.items.push(item);
            return Ok(());
        };
        let wants_inside = matches!(
            first,
            Accessor::Member(_)
                | Accessor::AnyMember
                | Accessor::Filter(_)
                | Accessor::Method(Method::Abs | Method::Floor | Method::Ceiling | Method::Double | Method::KeyValue)
        );
        if let Json::Array(elements) = &item
            && wants_inside
            && unwrap
            && !self.strict
        {
            for element in elements {
                self.steps(accessors, element.clone(), false, out)?;
                if out.is_done() {
                    break;
                }
            }
            return Ok(());
        }
        self.step(first, rest, item, out)
    }

    fn each(&mut self, rest: &[Accessor], items: impl IntoIterator<Item = Json>, out: &mut Found) -> Items {
        for item in items {
            self.steps(rest, item, true, out)?;
            if out.is_done() {
                break;
            }
        }
        Ok(())
    }

    /// Nothing in lenient places, an error elsewhere.
    fn missing(&self, sqlstate: SqlState, message: impl Into<std::borrow::Cow<'static, str>>) -> Items {
        if self.is_lenient() { Ok(()) } else { Err(data(sqlstate, message)) }
    }

    fn step(&mut self, accessor: &Accessor, rest: &[Accessor], item: Json, out: &mut Found) -> Items {
        match (accessor, item) {
            (Accessor::Member(name), item @ Json::Object(_)) => match item.get(name) {
                Some(member) => self.steps(rest, member.clone(), true, out),
                None => {
                    let message = format!("JSON object does not contain key \"{name}\"");
                    self.missing(SqlState::SQL_JSON_MEMBER_NOT_FOUND, message)
                }
            },
            (Accessor::Member(_), _) => {
                let message = "jsonpath member accessor can only be applied to an object";
                self.missing(SqlState::SQL_JSON_MEMBER_NOT_FOUND, message)
            }
            (Accessor::AnyMember, Json::Object(pairs)) => {
                self.each(rest, pairs.into_iter().map(|(_, member)| member), out)
            }
            (Accessor::AnyMember, _) => {
                let message = "jsonpath wildcard member accessor can only be applied to an object";
                self.missing(SqlState::SQL_JSON_OBJECT_NOT_FOUND, message)
            }
            (Accessor::AnyElement, Json::Array(elements)) => self.each(rest, elements, out),
            (Accessor::AnyElement, item) if !self.strict => self.steps(rest, item, true, out),
            (Accessor::AnyElement, _) => {
                let message = "jsonpath wildcard array accessor can only be applied to an array";
                self.missing(SqlState::SQL_JSON_ARRAY_NOT_FOUND, message)
            }
            (Accessor::Elements(list), Json::Array(elements)) => self.elements(list, &elements, rest, out),
            (Accessor::Elements(list), item) if !self.strict => self.elements(list, &[item], rest, out),
            (Accessor::Elements(_), _) => {
                let message = "jsonpath array accessor can only be applied to an array";
                self.missing(SqlState::SQL_JSON_ARRAY_NOT_FOUND, message)
            }
            (Accessor::Descendants(first, last), item) => {
                let before = std::mem::replace(&mut self.forgiving, true);
                let walked = self.descendants(&item, 0, (*first, *last), rest, out);
                self.forgiving = before;
                walked
            }
            (Accessor::Filter(condition), item) => {
                self.current.push(item);
                let holds = self.holds(condition);
                let item = self.current.pop().unwrap_or(Json::Null);
                if holds? == Some(true) { self.steps(rest, item, true, out) } else { Ok(()) }
            }
            (Accessor::Method(method), item) => self.method(*method, item, rest, out),
        }
    }

    fn elements(
        &mut self,
        list: &[(Expr, Option<Expr>)],
        elements: &[Json],
        rest: &[Accessor],
        out: &mut Found,
    ) -> Items {
        for (from, to) in list {
            self.lengths.push(elements.len());
            let bounds = self.subscript(from).and_then(|from| {
                let to = to.as_ref().map_or(Ok(from), |to| self.subscript(to))?;
                Ok((from, to))
            });
            self.lengths.pop();
            let (from, to) = bounds?;
            if !self.is_lenient() && (from < 0 || from > to || to >= elements.len() as i64) {
                return Err(data(SqlState::INVALID_SQL_JSON_SUBSCRIPT, "jsonpath array subscript is out of bounds"));
            }
            let (from, to) = (from.max(0) as usize, (to + 1).clamp(0, elements.len() as i64) as usize);
            self.each(rest, elements.get(from..to).unwrap_or(&[]).iter().cloned(), out)?;
            if out.is_done() {
                break;
            }
        }
        Ok(())
    }

    fn subscript(&mut self, expr: &Expr) -> std::result::Result<i64, Fault> {
        let items = self.operands(expr, false)?;
        let [Json::Number(number)] = items.as_slice() else {
            let message = "jsonpath array subscript is not a single numeric value";
            return Err(data(SqlState::INVALID_SQL_JSON_SUBSCRIPT, message));
        };
        let place = number.trunc(0).ok().and_then(|number| number.to_i64()).filter(|n| i32::try_from(*n).is_ok());
        let message = "jsonpath array subscript is out of integer range";
        place.ok_or_else(|| data(SqlState::INVALID_SQL_JSON_SUBSCRIPT, message))
    }

    /// The item itself is level 0. `None` as the first level means the leaves.
    fn descendants(
        &mut self,
        item: &Json,
        level: u32,
        (first, last): (Option<u32>, Option<u32>),
        rest: &[Accessor],
        out: &mut Found,
    ) -> Items {
        let is_leaf = !matches!(item, Json::Array(_) | Json::Object(_));
        let is_wanted = match (first, last) {
            (None, _) => is_leaf && level > 0,
            (Some(first), last) => level >= first && last.is_none_or(|last| level <= last),
        };
        if is_wanted {
            self.steps(rest, item.clone(), true, out)?;
        }
        if out.is_done() || first.is_some() && last.is_some_and(|last| level >= last) {
            return Ok(());
        }
        let below: Vec<&Json> = match item {
            Json::Array(elements) => elements.iter().collect(),
            Json::Object(pairs) => pairs.iter().map(|(_, member)| member).collect(),
            _ => Vec::new(),
        };
        for item in below {
            self.descendants(item, level + 1, (first, last), rest, out)?;
            if out.is_done() {
                break;
            }
        }
        Ok(())
    }

    fn method(&mut self, method: Method, item: Json, rest: &[Accessor], out: &mut Found) -> Items {
        let name = method.name();
        let number = |number: Result<Numeric>| number.map(Json::Number).map_err(Fault::Hard);
        let result = match (method, item) {
            (Method::Type, item) => Json::String(Text::new(item.type_name())),
            (Method::Size, Json::Array(elements)) => Json::Number(Numeric::from(elements.len() as i64)),
            (Method::Size, _) if !self.strict => Json::Number(Numeric::from(1i64)),
            (Method::Size, _) => {
                let message = format!("jsonpath item method .{name}() can only be applied to an array");
                return self.missing(SqlState::SQL_JSON_ARRAY_NOT_FOUND, message);
            }
            (Method::Abs, Json::Number(value)) => Json::Number(value.abs()),
            (Method::Floor, Json::Number(value)) => number(value.floor())?,
            (Method::Ceiling, Json::Number(value)) => number(value.ceil())?,
            (Method::Double, Json::Number(value)) if value.to_f64().is_finite() => {
                Json::Number(Numeric::from_f64(value.to_f64()))
            }
            (Method::Double, Json::String(text)) => {
                let parsed = text.trim().parse::<f64>().ok().filter(|value| value.is_finite());
                Json::Number(Numeric::from_f64(parsed.ok_or_else(|| {
                    let message = format!("string argument of jsonpath item method .{name}() is not a valid representation of a double precision number");
                    data(SqlState::NON_NUMERIC_SQL_JSON_ITEM, message)
                })?))
            }
            (Method::Double, _) => {
                let message =
                    format!("jsonpath item method .{name}() can only be applied to a string or numeric value");
                return Err(data(SqlState::NON_NUMERIC_SQL_JSON_ITEM, message));
            }
            (Method::KeyValue, Json::Object(pairs)) => {
                let id = Numeric::from(self.numbered);
                self.numbered += 1;
                let entry = |(key, value): (Text, Json)| {
                    Json::object(vec![
                        (Text::new("id"), Json::Number(id.clone())),
                        (Text::new("key"), Json::String(key)),
                        (Text::new("value"), value),
                    ])
                };
                return self.each(rest, pairs.into_iter().map(entry), out);
            }
            (Method::KeyValue, _) => {
                let message = format!("jsonpath item method .{name}() can only be applied to an object");
                return Err(data(SqlState::SQL_JSON_OBJECT_NOT_FOUND, message));
            }
            _ => {
                let message = format!("jsonpath item method .{name}() can only be applied to a numeric value");
                return Err(data(SqlState::NON_NUMERIC_SQL_JSON_ITEM, message));
            }
        };
        self.steps(rest, result, true, out)
    }

    fn sign(&mut self, negative: bool, input: &Expr, out: &mut Found) -> Items {
        for item in self.operands(input, true)? {
            let Json::Number(number) = item else {
                let symbol = if negative { '-' } else { '+' };
                let message = format!("operand of unary jsonpath operator {symbol} is not a numeric value");
                return Err(data(SqlState::SQL_JSON_NUMBER_NOT_FOUND, message));
            };
            out.items.push(Json::Number(if negative { number.neg() } else { number }));
        }
        Ok(())
    }

    fn binary(&mut self, operator: Arithmetic, left: &Expr, right: &Expr) -> std::result::Result<Json, Fault> {
        let (left, right) = (self.operands(left, true)?, self.operands(right, true)?);
        let single = |items: Vec<Json>, side: &str| match <[Json; 1]>::try_from(items) {
            Ok([Json::Number(number)]) => Ok(number),
            _ => {
                let symbol = operator.symbol();
                let message = format!("{side} operand of jsonpath operator {symbol} is not a single numeric value");
                Err(data(SqlState::SINGLETON_SQL_JSON_ITEM_REQUIRED, message))
            }
        };
        let (left, right) = (single(left, "left")?, single(right, "right")?);
        let result = match operator {
            Arithmetic::Add => left.add(&right),
            Arithmetic::Sub => left.sub(&right),
            Arithmetic::Mul => left.mul(&right),
            Arithmetic::Div => left.div(&right),
            Arithmetic::Rem => left.rem(&right),
        };
        result.map(Json::Number).map_err(Fault::Data)
    }

    /// The truth of a condition; `None` is unknown, which errors of the data are as well.
    fn holds(&mut self, condition: &Expr) -> std::result::Result<Option<bool>, Fault> {
        match condition {
            Expr::And(left, right) => match self.holds(left)? {
                Some(false) => Ok(Some(false)),
                Some(true) => self.holds(right),
                None => Ok(self.holds(right)?.filter(|right| !right)),
            },
            Expr::Or(left, right) => match self.holds(left)? {
                Some(true) => Ok(Some(true)),
                Some(false) => self.holds(right),
                None => Ok(self.holds(right)?.filter(|right| *right)),
            },
            Expr::Not(input) => Ok(self.holds(input)?.map(|holds| !holds)),
            Expr::IsUnknown(input) => Ok(Some(self.holds(input)?.is_none())),
            Expr::Exists(input) => {
                let mut found = Found { items: Vec::new(), only_first: !self.strict };
                match self.expr(input, &mut found) {
                    Ok(()) => Ok(Some(!found.items.is_empty())),
                    Err(Fault::Data(_)) => Ok(None),
                    Err(fault) => Err(fault),
                }
            }
            Expr::Compare(operator, left, right) => {
                self.pairs(left, Some((right, true)), |left, right| Ok(compare(*operator, left, right)))
            }
            Expr::StartsWith(left, right) => self.pairs(left, Some((right, false)), |left, right| {
                Ok(match (left, right) {
                    (Json::String(whole), Json::String(start)) => Some(whole.starts_with(start.as_str())),
                    _ => None,
                })
            }),
            Expr::LikeRegex(input, pattern, flags) => {
                let (regexes, flags) = (self.regexes, regex_flags(flags));
                self.pairs(input, None, |item, _| match item {
                    Json::String(text) => regexes.is_match(pattern, flags, text).map(Some),
                    _ => Ok(None),
                })
            }
            other => {
                // A value is no condition; the parser lets none through.
                let items = self.operands(other, false)?;
                Ok(match items.as_slice() {
                    [Json::Bool(value)] => Some(*value),
                    _ => None,
                })
            }
        }
    }

    /// Whether `test` holds for a pair of items. Lax mode stops at the first; strict mode wants no pair to be unknown.
    fn pairs(
        &mut self,
        left: &Expr,
        right: Option<(&Expr, bool)>,
        test: impl Fn(&Json, &Json) -> Result<Option<bool>>,
    ) -> std::result::Result<Option<bool>, Fault> {
        let mut sides = Vec::with_capacity(2);
        for (expr, unwrap) in [Some((left, true)), right].into_iter().flatten() {
            match self.operands(expr, unwrap) {
                Ok(items) => sides.push(items),
                Err(Fault::Data(_)) => return Ok(None),
                Err(fault) => return Err(fault),
            }
        }
        let right = if right.is_some() { sides.pop().unwrap_or_default() } else { vec![Json::Null] };
        let (mut found, mut unknown) = (false, false);
        for left in sides.iter().flatten() {
            for right in &right {
                match test(left, right).map_err(Fault::Hard)? {
                    Some(true) if !self.strict => return Ok(Some(true)),
                    Some(true) => found = true,
                    Some(false) => {}
                    None if self.strict => return Ok(None),
                    None => unknown = true,
                }
            }
        }
        Ok(if found || !unknown { Some(found) } else { None })
    }
}

/// Null differs from all others; other values of different types cannot be compared, nor can arrays and objects.
fn compare(operator: Comparison, left: &Json, right: &Json) -> Option<bool> {
    let ordering = match (left, right) {
        (Json::Null, Json::Null) => std::cmp::Ordering::Equal,
        (Json::Null, _) | (_, Json::Null) => return Some(operator == Comparison::Ne),
        (Json::Bool(_), Json::Bool(_)) | (Json::Number(_), Json::Number(_)) | (Json::String(_), Json::String(_)) => {
            left.cmp(right)
        }
        _ => return None,
    };
    Some(match operator {
        Comparison::Eq => ordering.is_eq(),
        Comparison::Ne => ordering.is_ne(),
        Comparison::Lt => ordering.is_lt(),
        Comparison::Le => ordering.is_le(),
        Comparison::Gt => ordering.is_gt(),
        Comparison::Ge => ordering.is_ge(),
    })
}

/// XQuery's flags: a point does not match a newline unless `s` is given.
fn regex_flags(flags: &str) -> Flags {
    let mut found = Flags { fold: flags.contains('i'), ..Flags::default() };
    if flags.contains('q') {
        found.literal = true;
    } else {
        found.stops_at_newline = !flags.contains('s');
        found.anchors_at_newline = flags.contains('m');
    }
    found
}
