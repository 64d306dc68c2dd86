//! Signatures, read from the declarations when the first function is looked up.

use crate::{Builtin, FUNCTION_FAMILIES, Function};
use quorate_types::Type;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// A parameter or result of a signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Param {
    Fixed(Type),
    /// `any`: a value as it is.
    Any,
    /// `elem`: the element type of the `array`, `range` or `multirange` parameters.
    Element,
    /// `array`
    Array,
    /// `same`: the common type of all arguments so marked.
    Same,
    /// `enum`: as `same`, which must be an enum.
    Enum,
    /// `range`
    Range,
    /// `multirange`
    Multirange,
}

/// One way to call a function.
///
/// ```text
///   lpad(text, int4, text?) -> text              `?`: the argument may be left out
///   concat(any?...) -> text                      `...`: any number more of the last
///   make_date(year int4, month int4, day int4)   parameters that may be given by name
///   jsonb_path_match(..., silent bool = false)   the default is passed if a later argument is given by name
///   unnest(array) -> setof elem                  a function that returns rows
///   json_each(json) -> setof (key text, value json)
/// ```
#[derive(Clone, Debug)]
pub struct Signature {
    /// As it is declared.
    pub text: &'static str,
    pub name: &'static str,
    pub params: Vec<Param>,
    /// Names and defaults of the parameters; empty if the function takes positional arguments only.
    pub names: Vec<(&'static str, Option<&'static str>)>,
    /// The least number of arguments.
    pub required: usize,
    pub variadic: bool,
    /// The type of the value, or of each row.
    pub result: Param,
    pub returns_rows: bool,
    /// The columns of the rows, if they have names.
    pub columns: Vec<(&'static str, Param)>,
    pub function: Function,
}

impl Builtin {
    /// The name of each signature.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.text.split(';').filter_map(|text| Some(text.trim().split_once('(')?.0))
    }

    /// The ways to call the function.
    pub fn signatures(&'static self) -> impl Iterator<Item = Signature> {
        self.text.split(';').map(move |text| Signature::read(text.trim(), self))
    }
}

impl Signature {
    pub(crate) fn read(text: &'static str, function: Function) -> Signature {
        let (name, rest) = text.split_once('(').unwrap_or_default();
        let (list, result) = rest.split_once(") -> ").unwrap_or_default();
        let (mut params, mut names, mut required) = (Vec::new(), Vec::new(), 0);
        for param in list.trim_end_matches("...").split(", ").filter(|param| !param.is_empty()) {
            let (param, default) = param.split_once(" = ").map_or((param, None), |(param, to)| (param, Some(to)));
            let (name, ty) = param.split_once(' ').map_or((None, param), |(name, ty)| (Some(name), ty));
            names.extend(name.map(|name| (name, default)));
            required += usize::from(default.is_none() && !ty.ends_with('?'));
            params.push(Param::read(ty.trim_end_matches('?')));
        }
        let (returns_rows, result) = result.strip_prefix("setof ").map_or((false, result), |result| (true, result));
        let columns = result.trim_matches(['(', ')']).split(", ").filter_map(|column| column.split_once(' '));
        let columns: Vec<_> = columns.map(|(name, ty)| (name, Param::read(ty))).collect();
        let result = match columns.as_slice() {
            [] => Param::read(result),
            [(_, only)] => only.clone(),
            _ => Param::Fixed(Type::Record),
        };
        let variadic = list.ends_with("...");
        Signature { text, name, params, names, required, variadic, result, returns_rows, columns, function }
    }
}

impl Param {
    /// A misspelled type becomes `unknown`, which a test refuses.
    fn read(word: &str) -> Param {
        match word {
            "any" => Param::Any,
            "elem" => Param::Element,
            "array" => Param::Array,
            "enum" => Param::Enum,
            "range" => Param::Range,
            "multirange" => Param::Multirange,
            "same" => Param::Same,
            other => Param::Fixed(Type::by_name(other).or_else(|| extension_type(other)).unwrap_or(Type::Unknown)),
        }
    }
}

fn extension_type(word: &str) -> Option<Type> {
    let (_, ty) = quorate_types::named::base::find_extension_type(word.trim_end_matches("[]"))?;
    Some(if word.ends_with("[]") { Type::array_of(ty) } else { ty })
}

static SIGNATURES_BY_NAME: LazyLock<BTreeMap<&'static str, Vec<Signature>>> = LazyLock::new(|| {
    let mut by_name: BTreeMap<&'static str, Vec<Signature>> = BTreeMap::new();
    for signature in FUNCTION_FAMILIES.iter().flat_map(|(_, table)| *table).flat_map(Builtin::signatures) {
        by_name.entry(signature.name).or_default().push(signature);
    }
    by_name
});

/// The signatures of a name, in the order of their declarations.
pub fn signatures(name: &str) -> Option<&'static [Signature]> {
    SIGNATURES_BY_NAME.get(name).map(Vec::as_slice)
}

/// The names of all functions.
pub fn names() -> impl Iterator<Item = &'static str> {
    SIGNATURES_BY_NAME.keys().copied()
}
