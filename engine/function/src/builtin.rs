//! The declaration of a function.

use crate::hosted::ExecutorFnTag;
use crate::{Call, Volatility};
use quorate_types::Value;
use quorate_types::error::Result;
use std::fmt;
use std::hash::{Hash, Hasher};

/// A function as plans name it.
pub type Function = &'static Builtin;

/// One row of a table of functions. Rows are equal if their signatures are.
pub struct Builtin {
    /// One signature, or several that share the body, separated by semicolons; see [`Signature`](crate::Signature).
    pub(crate) text: &'static str,
    volatility: Volatility,
    strict: bool,
    setting: Option<&'static str>,
    body: BuiltinBody,
}

/// The implementation of a function.
#[derive(Clone, Copy)]
pub enum BuiltinBody {
    Pure(fn(&Call<'_>) -> Result<Value>),
    /// The executor has the body, since it needs the session or the catalog.
    Hosted(ExecutorFnTag),
    /// The executor makes the rows one by one, with a [`SeriesState`](crate::series::SeriesState).
    Series,
}

/// Declares a strict function of values.
pub(crate) const fn builtin(
    signatures: &'static str,
    volatility: Volatility,
    body: fn(&Call<'_>) -> Result<Value>,
) -> Builtin {
    Builtin::new(signatures, volatility, BuiltinBody::Pure(body))
}

impl Builtin {
    pub(crate) const fn new(signatures: &'static str, volatility: Volatility, body: BuiltinBody) -> Builtin {
        Builtin { text: signatures, volatility, strict: true, setting: None, body }
    }

    /// Makes the function see NULL arguments.
    pub(crate) const fn takes_nulls(self) -> Builtin {
        Builtin { strict: false, ..self }
    }

    /// Passes the function the value of a setting, after its other arguments.
    pub(crate) const fn with_setting(self, setting: &'static str) -> Builtin {
        Builtin { setting: Some(setting), ..self }
    }

    /// The setting that the binder passes as the last argument.
    pub fn setting(&self) -> Option<&'static str> {
        self.setting
    }

    /// The name in the first signature, which EXPLAIN shows.
    pub fn name(&self) -> &'static str {
        self.text.split('(').next().unwrap_or_default()
    }

    /// Whether the result is NULL as soon as one argument is.
    pub fn is_strict(&self) -> bool {
        self.strict
    }

    pub fn volatility(&self) -> Volatility {
        self.volatility
    }

    /// Whether two calls within one statement may give different answers, or a call changes something.
    pub fn is_volatile(&self) -> bool {
        self.volatility == Volatility::Volatile
    }

    pub fn body(&self) -> BuiltinBody {
        self.body
    }

    /// The tag of a function whose body the executor has.
    pub fn tag(&self) -> Option<ExecutorFnTag> {
        match self.body {
            BuiltinBody::Hosted(tag) => Some(tag),
            BuiltinBody::Pure(_) | BuiltinBody::Series => None,
        }
    }
}

impl PartialEq for Builtin {
    fn eq(&self, other: &Builtin) -> bool {
        self.text == other.text
    }
}

impl Eq for Builtin {}

impl Hash for Builtin {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
    }
}

impl fmt::Debug for Builtin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
