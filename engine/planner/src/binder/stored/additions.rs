//! The built-in types and functions that cluster version 4 lacks.
//!
//! A user's type may have the name of such a type, and keeps it. A text that uses one is marked, so that it is not stored
//! beside nodes that could not bind it.

use crate::binder::Binder;
use crate::binder::expr::functions::Choice;
use crate::catalog::codec::version4::knows_type;
use crate::catalog::stored::Name;
use crate::parser::bytes_of;
use quorate_types::Type;
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// Notes that nodes of cluster version 4 cannot bind the text.
    pub(in crate::binder) fn note_addition(&self) {
        self.note(|notes| notes.has_addition = true);
    }

    /// Notes the call of a built-in function.
    pub(in crate::binder) fn note_built_in(&self, choice: &Choice) {
        self.note(|notes| notes.has_addition |= choice.is_addition());
    }

    /// The type that the name of a built-in one means. In a stored text, a user's type has a reference instead.
    pub(in crate::binder) fn written_type(&self, built_in: Type, is_qualified: bool, span: Span) -> Type {
        let own = self.context.catalog.type_hiding(self.context.path, &built_in);
        if let Some(own) = own.filter(|_| !is_qualified && !self.is_stored()) {
            self.note_type(&own.internal_name(), span, &own);
            return own;
        }
        self.note(|notes| notes.has_addition |= !knows_type(&built_in));
        built_in
    }

    /// Like [`Binder::written_type`], for a type that is called like a function. Version 4 recorded no reference for
    /// such a call, so it is the built-in type that needs one.
    pub(in crate::binder) fn cast_type(&self, built_in: Type, name: &str, span: Span) -> Type {
        if knows_type(&built_in) {
            return built_in;
        }
        // `name` has lost the schema `pg_catalog`, and its quotes.
        let is_qualified = bytes_of(span).is_some_and(|written| written.len() > name.len() + 2);
        let meant = match self.is_stored() {
            true => self.stored_type(name, span),
            false => self.context.catalog.type_hiding(self.context.path, &built_in).filter(|_| !is_qualified),
        };
        let ty = meant.filter(|ty| !ty.is_composite()).unwrap_or(built_in);
        self.note(|notes| notes.has_addition |= !knows_type(&ty));
        self.note_name(span, Name::Cast(ty.oid()));
        ty
    }
}
