//! The built-in types and functions that cluster version 4, 5 or 6 lacks.
//!
//! A user's type may have the name of such a type, and keeps it. A text that uses one is marked, so that it is not stored
//! beside nodes that could not bind it.

use crate::binder::Binder;
use crate::binder::expr::functions::OverloadChoice;
use crate::catalog::codec::version4::knows_type;
use crate::catalog::codec::version5;
use crate::catalog::stored::{NameTarget, SyntaxVersion};
use crate::parser::byte_range_of;
use quorate_types::{Type, Value, newer_values};
use sqlparser::tokenizer::Span;

impl Binder<'_> {
    /// Notes that nodes of cluster version 4 cannot bind the text.
    pub(in crate::binder) fn note_needs_version_5(&self) {
        self.record_note(|notes| notes.addition = notes.addition.max(SyntaxVersion::OfVersion5));
    }

    /// Notes that nodes of cluster version 5 cannot bind the text.
    pub(in crate::binder) fn note_needs_version_6(&self) {
        self.record_note(|notes| notes.addition = notes.addition.max(SyntaxVersion::OfVersion6));
    }

    /// Like [`Binder::note_needs_version_5`], if `is_addition` holds. It is asked only while notes are taken.
    fn note_needs_version_5_if(&self, is_addition: impl FnOnce() -> bool) {
        if self.notes.borrow().is_some() && is_addition() {
            self.note_needs_version_5();
        }
    }

    /// Notes a string of the text that is read as this type.
    pub(super) fn note_constant(&self, text: &Value, ty: &Type) {
        let parsed = text
            .as_str()
            .filter(|_| newer_values::type_allows_newer_values(ty))
            .map(|text| Value::parse(text, ty, &self.types));
        if matches!(parsed, Some(Ok(value)) if newer_values::contains_newer_value(&value, ty)) {
            self.note_needs_version_6();
        }
    }

    /// Notes the call of a built-in function.
    pub(in crate::binder) fn note_built_in(&self, choice: &OverloadChoice) {
        self.note_needs_version_5_if(|| choice.is_new_since_version_4());
        let is_later_overload = choice.name == "age" && choice.args == [Some(Type::Xid)];
        if is_later_overload || !version5::knows_function(choice.name) {
            self.note_needs_version_6();
        }
        if version5::FUNCTIONS_AFTER_VERSION6.contains(&choice.name) {
            self.record_note(|notes| notes.addition = SyntaxVersion::OfVersion7);
        }
    }

    /// Notes that the text reads a system table.
    pub(in crate::binder) fn note_system_table(&self, oid: u32) {
        if !version5::knows_system_table(oid) {
            self.note_needs_version_6();
        }
        if version5::SYSTEM_TABLES_AFTER_VERSION6.contains(&oid) {
            self.record_note(|notes| notes.addition = SyntaxVersion::OfVersion7);
        }
    }

    /// The type that the name of a built-in one means. In a stored text, a user's type has a reference instead.
    pub(in crate::binder) fn written_type(&self, built_in: Type, is_qualified: bool, span: Span) -> Type {
        let own = self.context.catalog.user_type_shadowing(self.context.path, &built_in);
        if let Some(own) = own.filter(|_| !is_qualified && !self.is_binding_stored_sql()) {
            self.note_type(&own.internal_name(), span, &own);
            return own;
        }
        self.note_needs_version_5_if(|| !knows_type(&built_in));
        built_in
    }

    /// Like [`Binder::written_type`], for a type that is called like a function. Version 4 recorded no reference for
    /// such a call, so it is the built-in type that needs one.
    pub(in crate::binder) fn cast_type(&self, built_in: Type, name: &str, span: Span) -> Type {
        if knows_type(&built_in) {
            return built_in;
        }
        // `name` has lost the schema `pg_catalog`, and its quotes.
        let is_qualified = byte_range_of(span).is_some_and(|written| written.len() > name.len() + 2);
        let meant = match self.is_binding_stored_sql() {
            true => self.stored_type(name, span),
            false => self.context.catalog.user_type_shadowing(self.context.path, &built_in).filter(|_| !is_qualified),
        };
        let ty = meant.filter(|ty| !ty.is_composite()).unwrap_or(built_in);
        self.note_needs_version_5_if(|| !knows_type(&ty));
        self.note_name(span, NameTarget::Cast(ty.oid()));
        ty
    }
}
