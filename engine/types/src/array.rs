//! Arrays: values of one type in up to six dimensions, and their text form `{1,NULL,"a b"}`.

use super::{AsType, Text, Type, TypeContext, Value, stable};
use crate::budget::{ListBuilder, ValueBudget, charged_bytes};
use crate::error::{Error, Result, SqlState};
use crate::interrupt;

/// Maximum dimensions of an array.
pub(crate) const MAX_DIMENSIONS: usize = 6;
/// Maximum elements of an array.
pub(crate) const MAX_ELEMENTS: usize = 1 << 27;

/// An array value. Elements lie in row-major order; an empty array has no dimensions.
///
/// Inside the engine, the element type of an array of a named type is the type that stores it.
#[derive(Clone, Debug)]
pub struct Array {
    element: stable::Type,
    dimensions: Vec<Dimension>,
    values: Vec<Value>,
}

/// One dimension of an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Dimension {
    /// Elements along it.
    pub length: u32,
    /// Subscript of the first.
    pub lower: i32,
}

impl Array {
    /// A one-dimensional array with subscripts from 1.
    pub fn new(element: impl Into<stable::Type>, values: Vec<Value>) -> Array {
        Array::with_lower(element, values, 1)
    }

    /// A one-dimensional array with subscripts from `lower`.
    pub fn with_lower(element: impl Into<stable::Type>, values: Vec<Value>, lower: i32) -> Array {
        let dimensions = match values.len() {
            0 => Vec::new(),
            length => vec![Dimension { length: length as u32, lower }],
        };
        Array { element: element.into(), dimensions, values }
    }

    /// The array whose outermost dimension runs over `rows`, which are arrays of one shape; SQLSTATE 2202E if they differ.
    pub fn from_rows(element: impl Into<stable::Type>, rows: &[Value]) -> Result<Array> {
        let mut shape: Option<&[Dimension]> = None;
        let (mut values, mut budget) = (Vec::new(), ValueBudget::default());
        for row in rows {
            budget.grow(charged_bytes(row)?)?;
            let (dimensions, elements): (&[Dimension], &[Value]) = match row {
                Value::Array(array) => (&array.dimensions, &array.values),
                _ => (&[], &[]),
            };
            if *shape.get_or_insert(dimensions) != dimensions {
                let message = "multidimensional arrays must have array expressions with matching dimensions";
                return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message));
            }
            values.extend_from_slice(elements);
        }
        let mut dimensions = vec![Dimension { length: rows.len() as u32, lower: 1 }];
        dimensions.extend_from_slice(shape.unwrap_or(&[]));
        Array::with_dimensions(element, dimensions, values)
    }

    /// An array of any shape; an error if the lengths do not multiply to the number of values.
    pub fn with_dimensions(
        element: impl Into<stable::Type>,
        dimensions: Vec<Dimension>,
        values: Vec<Value>,
    ) -> Result<Array> {
        let element = element.into();
        let size = dimensions.iter().try_fold(1usize, |size, dimension| size.checked_mul(dimension.length as usize));
        if values.is_empty() {
            return Ok(Array { element, dimensions: Vec::new(), values });
        }
        if dimensions.len() > MAX_DIMENSIONS {
            return Err(too_many_dimensions(dimensions.len()));
        }
        if size != Some(values.len()) {
            return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, "wrong number of array elements"));
        }
        Ok(Array { element, dimensions, values })
    }

    /// The type of the elements.
    pub fn element_type(&self) -> &stable::Type {
        &self.element
    }

    /// The dimensions; none for an empty array.
    pub fn dimensions(&self) -> &[Dimension] {
        &self.dimensions
    }

    /// The elements in row-major order.
    pub fn values(&self) -> &[Value] {
        &self.values
    }

    /// The element at `subscripts`; `None` outside, or if their number is not that of the dimensions.
    pub fn get(&self, subscripts: &[i64]) -> Option<&Value> {
        self.values.get(self.place(subscripts)?)
    }

    /// The index of the element at `subscripts` among the values, under the conditions of [`Array::get`].
    #[doc(hidden)]
    pub fn place(&self, subscripts: &[i64]) -> Option<usize> {
        if subscripts.len() != self.dimensions.len() || self.values.is_empty() {
            return None;
        }
        let mut at = 0usize;
        for (dimension, subscript) in self.dimensions.iter().zip(subscripts) {
            let offset = subscript.checked_sub(i64::from(dimension.lower))?;
            let inside = (0..i64::from(dimension.length)).contains(&offset);
            at = at * dimension.length as usize + inside.then_some(offset as usize)?;
        }
        Some(at)
    }

    /// The elements, to be replaced by others of their type.
    #[doc(hidden)]
    pub fn values_mut(&mut self) -> &mut [Value] {
        &mut self.values
    }

    /// Lengthens the first dimension by NULLs at both ends, and counts it from `lower`. An empty array stays empty.
    #[doc(hidden)]
    pub fn pad(&mut self, before: usize, after: usize, lower: i32) {
        let Some(first) = self.dimensions.first_mut() else { return };
        let stride = self.values.len() / (first.length as usize).max(1);
        *first = Dimension { length: first.length + (before + after) as u32, lower };
        if before > 0 {
            self.values.splice(0..0, std::iter::repeat_n(Value::Null, before * stride));
        }
        self.values.resize(self.values.len() + after * stride, Value::Null);
    }

    /// The array with each element changed by `change`, and the type of the new elements.
    pub fn map(&self, element: impl Into<stable::Type>, change: impl FnMut(&Value) -> Result<Value>) -> Result<Array> {
        let values = ListBuilder::collect(self.values.iter().map(change))?.into_values();
        Ok(Array { element: element.into(), dimensions: self.dimensions.clone(), values })
    }

    /// Like [`Array::map`], for values that are not kept and so not charged.
    pub(crate) fn map_uncharged(&self, element: impl Into<stable::Type>, change: impl FnMut(&Value) -> Value) -> Array {
        Array {
            element: element.into(),
            dimensions: self.dimensions.clone(),
            values: self.values.iter().map(change).collect(),
        }
    }

    /// Appends the text form.
    pub fn write(&self, ctx: &TypeContext, out: &mut String) {
        self.write_text_as(&self.element.as_type(), ctx, out);
    }

    /// Appends the text form, with elements of type `element`.
    pub(crate) fn write_text_as(&self, element: &Type, ctx: &TypeContext, out: &mut String) {
        if self.values.is_empty() {
            return out.push_str("{}");
        }
        if self.dimensions.iter().any(|dimension| dimension.lower != 1) {
            for dimension in &self.dimensions {
                let upper = i64::from(dimension.lower) + i64::from(dimension.length) - 1;
                out.push_str(&format!("[{}:{upper}]", dimension.lower));
            }
            out.push('=');
        }
        Array::write_dimension(&self.dimensions, &self.values, element, ctx, out);
    }

    fn write_dimension(
        dimensions: &[Dimension],
        values: &[Value],
        element: &Type,
        ctx: &TypeContext,
        out: &mut String,
    ) {
        let [first, rest @ ..] = dimensions else {
            return values.iter().for_each(|value| Array::write_element(value, element, ctx, out));
        };
        out.push('{');
        let stride = values.len() / (first.length as usize).max(1);
        for (at, part) in values.chunks(stride.max(1)).enumerate() {
            if interrupt::should_stop(4) {
                return;
            }
            if at > 0 {
                out.push(',');
            }
            Array::write_dimension(rest, part, element, ctx, out);
        }
        out.push('}');
    }

    fn write_element(value: &Value, element: &Type, ctx: &TypeContext, out: &mut String) {
        if value.is_null() {
            return out.push_str("NULL");
        }
        let start = out.len();
        value.write_text(element, ctx, out);
        if !needs_quotes(&out[start..]) {
            return;
        }
        let plain = out.split_off(start);
        out.push('"');
        for character in plain.chars().take_while(|_| !interrupt::should_stop(1)) {
            if matches!(character, '"' | '\\') {
                out.push('\\');
            }
            out.push(character);
        }
        out.push('"');
    }

    /// Reads the text form; each element is read as `element`.
    pub fn parse(text: &str, element: &impl AsType, ctx: &TypeContext) -> Result<Array> {
        let element = &*element.as_type();
        let (lowers, body) = parse_bounds(text)?;
        let mut reader =
            ArrayLiteralParser { text, rest: body, element, ctx, values: ListBuilder::default(), lengths: Vec::new() };
        reader.parse_braces(0)?;
        if !reader.rest.trim_matches(is_blank).is_empty() {
            return Err(malformed_literal_error(text, "Junk after closing right brace."));
        }
        if reader.values.values().is_empty() {
            return Ok(Array::new(element.clone(), Vec::new()));
        }
        if !lowers.is_empty() && lowers.len() != reader.lengths.len() {
            return Err(malformed_literal_error(text, "Specified array dimensions do not match array contents."));
        }
        let lower = |at: usize| lowers.get(at).map_or(1, |(lower, _)| *lower);
        let dimensions = reader.lengths.iter().enumerate();
        let dimensions: Vec<_> =
            dimensions.map(|(at, length)| Dimension { length: *length, lower: lower(at) }).collect();
        if lowers.iter().zip(&dimensions).any(|((_, length), dimension)| *length != dimension.length) {
            return Err(malformed_literal_error(text, "Specified array dimensions do not match array contents."));
        }
        Array::with_dimensions(element.clone(), dimensions, reader.values.into_values())
    }
}

/// The white space that has no meaning around elements: that of ASCII.
fn is_blank(c: char) -> bool {
    c.is_ascii_whitespace() || c == '\u{b}'
}

fn needs_quotes(text: &str) -> bool {
    text.is_empty()
        || text.eq_ignore_ascii_case("null")
        || text.chars().any(|c| matches!(c, '{' | '}' | ',' | '"' | '\\') || is_blank(c))
}

/// `[lower:upper]...=` in front of the braces, as lower bounds and lengths.
fn parse_bounds(text: &str) -> Result<(Vec<(i32, u32)>, &str)> {
    let mut rest = text.trim_start_matches(is_blank);
    let mut bounds = Vec::new();
    while let Some(after) = rest.strip_prefix('[') {
        let missing = || malformed_literal_error(text, "Missing \"]\" in array dimensions.");
        let (inside, after) = after.split_once(']').ok_or_else(missing)?;
        let (lower, upper) = inside.split_once(':').unwrap_or(("1", inside));
        let number = |part: &str| {
            let explicit =
                || malformed_literal_error(text, "\"[\" must introduce explicitly-specified array dimensions.");
            part.trim().parse::<i32>().map_err(|_| explicit())
        };
        let (lower, upper) = (number(lower)?, number(upper)?);
        if upper < lower {
            let message = "upper bound cannot be less than lower bound";
            return Err(Error::new(SqlState::ARRAY_SUBSCRIPT_ERROR, message));
        }
        bounds.push((lower, (i64::from(upper) - i64::from(lower) + 1) as u32));
        if bounds.len() > MAX_DIMENSIONS {
            return Err(too_many_dimensions(bounds.len()));
        }
        rest = after.trim_start_matches(is_blank);
    }
    if !bounds.is_empty() {
        rest = rest
            .strip_prefix('=')
            .ok_or_else(|| malformed_literal_error(text, "Missing \"=\" after array dimensions."))?;
    }
    Ok((bounds, rest.trim_start_matches(is_blank)))
}

struct ArrayLiteralParser<'a> {
    text: &'a str,
    rest: &'a str,
    element: &'a Type,
    ctx: &'a TypeContext,
    values: ListBuilder,
    lengths: Vec<u32>,
}

impl ArrayLiteralParser<'_> {
    /// Reads `{...}` at nesting `depth`.
    fn parse_braces(&mut self, depth: usize) -> Result<()> {
        let opened = self.rest.strip_prefix('{');
        self.rest = opened.ok_or_else(|| {
            malformed_literal_error(self.text, "Array value must start with \"{\" or dimension information.")
        })?;
        if depth >= MAX_DIMENSIONS {
            return Err(too_many_dimensions(depth + 1));
        }
        let mut count = 0u32;
        let mut leaves = false;
        loop {
            self.rest = self.rest.trim_start_matches(is_blank);
            if count == 0
                && let Some(after) = self.rest.strip_prefix('}')
            {
                self.rest = after;
                return if depth == 0 { Ok(()) } else { Err(self.unexpected_input_error("}")) };
            }
            if self.rest.starts_with('{') {
                if leaves {
                    return Err(self.unexpected_input_error("{"));
                }
                self.parse_braces(depth + 1)?;
            } else {
                if count > 0 && !leaves {
                    return Err(malformed_literal_error(self.text, "Unexpected array element."));
                }
                leaves = true;
                self.check_leaf_depth(depth)?;
                self.parse_element()?;
            }
            count += 1;
            self.rest = self.rest.trim_start_matches(is_blank);
            match self.rest.as_bytes().first() {
                Some(b',') => self.rest = &self.rest[1..],
                Some(b'}') => break,
                Some(_) => return Err(malformed_literal_error(self.text, "Unexpected array element.")),
                None => return Err(malformed_literal_error(self.text, "Unexpected end of input.")),
            }
        }
        self.rest = &self.rest[1..];
        self.record_dimension_length(depth, count)
    }

    /// Elements stand at the deepest level only.
    fn check_leaf_depth(&self, depth: usize) -> Result<()> {
        if self.lengths.len() > depth + 1 { Err(self.ragged_array_error()) } else { Ok(()) }
    }

    fn record_dimension_length(&mut self, depth: usize, count: u32) -> Result<()> {
        if self.lengths.len() <= depth {
            self.lengths.resize(depth + 1, 0);
        }
        match self.lengths[depth] {
            0 => self.lengths[depth] = count,
            known if known == count => {}
            _ => return Err(self.ragged_array_error()),
        }
        Ok(())
    }

    fn parse_element(&mut self) -> Result<()> {
        if let Some(after) = self.rest.strip_prefix('"') {
            let (text, rest) = parse_quoted_element(after)
                .ok_or_else(|| malformed_literal_error(self.text, "Unexpected end of input."))?;
            self.rest = rest;
            return self.values.push(Value::parse(&text, self.element, self.ctx)?);
        }
        let mut plain = String::new();
        let mut kept = 0;
        let mut characters = self.rest.char_indices();
        let end = loop {
            interrupt::spend(1)?;
            match characters.next() {
                None => return Err(malformed_literal_error(self.text, "Unexpected end of input.")),
                Some((at, ',' | '}')) => break at,
                Some((_, '"')) => return Err(malformed_literal_error(self.text, "Unexpected array element.")),
                Some((_, '{')) => return Err(self.unexpected_input_error("{")),
                Some((_, '\\')) => {
                    plain.extend(characters.next().map(|(_, escaped)| escaped));
                    kept = plain.len();
                }
                Some((_, character)) => {
                    plain.push(character);
                    if !is_blank(character) {
                        kept = plain.len();
                    }
                }
            }
        };
        plain.truncate(kept);
        if plain.is_empty() {
            return Err(self.unexpected_input_error(&self.rest[end..end + 1]));
        }
        let is_null = plain.eq_ignore_ascii_case("null") && !self.rest[..end].contains('\\');
        self.rest = &self.rest[end..];
        let value = if is_null { Value::Null } else { Value::parse(&plain, self.element, self.ctx)? };
        self.values.push(value)
    }

    fn unexpected_input_error(&self, found: &str) -> Error {
        malformed_literal_error(self.text, &format!("Unexpected \"{found}\" character."))
    }

    fn ragged_array_error(&self) -> Error {
        malformed_literal_error(self.text, "Multidimensional arrays must have sub-arrays with matching dimensions.")
    }
}

/// A quoted element after its opening quote, and the rest after the closing one.
fn parse_quoted_element(text: &str) -> Option<(Text, &str)> {
    let mut plain = String::new();
    let mut characters = text.char_indices();
    loop {
        match characters.next()? {
            (at, '"') => return Some((plain.into(), &text[at + 1..])),
            (_, '\\') => plain.push(characters.next()?.1),
            (_, character) => plain.push(character),
        }
    }
}

fn malformed_literal_error(text: &str, detail: &str) -> Error {
    Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("malformed array literal: \"{text}\""))
        .with_detail(detail)
}

fn too_many_dimensions(found: usize) -> Error {
    let message = format!("number of array dimensions ({found}) exceeds the maximum allowed ({MAX_DIMENSIONS})");
    Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
}
