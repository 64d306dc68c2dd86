//! Native functions: scalar functions that the program around a node has written in Rust.
//!
//! They belong to one node and are stored nowhere. Every version of that node's catalog shares one registry, so that the
//! binder and the executor find them wherever they find other names.

use super::CatalogView;
use quorate_types::error::Result;
use quorate_types::{Type, TypeContext, Value};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, OnceLock};

/// Computes the result from arguments of the declared types, which may be NULL.
pub type NativeBody = Box<dyn Fn(&[Value], &TypeContext) -> Result<Value> + Send + Sync>;

/// A function with one fixed signature.
pub struct NativeFunction {
    pub parameters: Vec<Type>,
    pub result: Type,
    pub body: NativeBody,
}

/// The native functions of a node by their names. Clones share them.
#[derive(Clone, Default)]
pub struct NativeRegistry(Arc<OnceLock<BTreeMap<String, NativeFunction>>>);

impl NativeRegistry {
    /// Sets the functions. It is called once, before the program runs a statement: cached plans would miss a change.
    pub fn set(&self, functions: BTreeMap<String, NativeFunction>) {
        let was_empty = self.0.set(functions).is_ok();
        debug_assert!(was_empty, "native functions are registered once");
    }
}

impl fmt::Debug for NativeRegistry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.get().into_iter().flat_map(BTreeMap::keys)).finish()
    }
}

impl CatalogView {
    /// The native function of this name.
    pub fn native_function(&self, name: &str) -> Option<&NativeFunction> {
        self.native_registry().0.get()?.get(name)
    }
}

/// Whether SQL gives a call of this name a meaning of its own: as a function, an aggregate, a cast or syntax.
pub fn is_built_in_name(name: &str) -> bool {
    quorate_function::signatures(name).is_some()
        || quorate_function::is_in_postgres(name)
        || quorate_function::is_sql_json(name)
        || quorate_function::extension::extension_of_function(name).is_some()
        || quorate_function::aggregate::AggregateFunction::by_name(name).is_some()
        || quorate_types::identifier::is_reserved_word(name)
        || super::routine::is_call_like_keyword(name)
        || Type::by_name(name).is_some()
}
