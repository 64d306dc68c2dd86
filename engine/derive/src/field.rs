//! The fields of a struct with their `#[quorate(...)]` attributes, which `FromRow` and `Params` read alike.

use syn::ext::IdentExt as _;
use syn::{Data, DeriveInput, Error, GenericArgument, LitStr, Member, PathArguments, Type};

/// The way in which a field is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Storage {
    Value,
    Json,
    /// In the columns of its own fields.
    Flattened,
    Skipped,
}

pub(crate) struct Field<'a> {
    pub(crate) member: Member,
    pub(crate) ty: &'a Type,
    /// The name of its column or parameter; empty in a tuple struct.
    pub(crate) name: String,
    pub(crate) storage: Storage,
    /// Whether a result may lack its column.
    pub(crate) has_default: bool,
}

/// The fields of the struct for which `derived` is derived.
pub(crate) fn fields_of<'a>(input: &'a DeriveInput, derived: &str) -> syn::Result<Vec<Field<'a>>> {
    let Data::Struct(data) = &input.data else {
        return Err(Error::new_spanned(&input.ident, format!("{derived} can be derived for structs only")));
    };
    data.fields.iter().zip(data.fields.members()).map(|(field, member)| Field::parse(field, member)).collect()
}

impl<'a> Field<'a> {
    fn parse(field: &'a syn::Field, member: Member) -> syn::Result<Field<'a>> {
        let name = field.ident.as_ref().map(|ident| ident.unraw().to_string()).unwrap_or_default();
        let mut parsed = Field { member, ty: &field.ty, name, storage: Storage::Value, has_default: false };
        let mut keys: Vec<String> = Vec::new();
        for attribute in field.attrs.iter().filter(|attribute| attribute.path().is_ident("quorate")) {
            attribute.parse_nested_meta(|meta| {
                let key = meta.path.get_ident().map(ToString::to_string).unwrap_or_default();
                match key.as_str() {
                    "flatten" | "default" if field.ident.is_none() => {
                        return Err(meta.error(format!("`{key}` needs a struct with named fields")));
                    }
                    "rename" => parsed.name = meta.value()?.parse::<LitStr>()?.value(),
                    "default" => parsed.has_default = true,
                    "json" => parsed.storage = Storage::Json,
                    "flatten" => parsed.storage = Storage::Flattened,
                    "skip" => parsed.storage = Storage::Skipped,
                    _ => return Err(meta.error("expected `rename = \"...\"`, `default`, `json`, `flatten` or `skip`")),
                }
                if !meta.input.is_empty() && !meta.input.peek(syn::Token![,]) {
                    return Err(meta.error(format!("expected `,` after `{key}`")));
                }
                keys.push(key);
                Ok(())
            })?;
        }

        // The other attributes describe the field's one column.
        if let Some(alone) = keys.iter().find(|key| matches!(key.as_str(), "flatten" | "skip"))
            && let Some(other) = keys.iter().find(|key| *key != alone)
        {
            let message = format!("`{alone}` cannot be combined with `{other}`: the field has no column of its own");
            return Err(Error::new_spanned(field, message));
        }
        Ok(parsed)
    }

    pub(crate) fn has_column(&self) -> bool {
        matches!(self.storage, Storage::Value | Storage::Json)
    }

    /// The struct of a flattened field.
    pub(crate) fn flattened_type(&self) -> &'a Type {
        self.optional_type().unwrap_or(self.ty)
    }

    /// The `T` of a field whose type is written as `Option<T>`.
    pub(crate) fn optional_type(&self) -> Option<&'a Type> {
        let mut ty = self.ty;
        // A declarative macro wraps the types that it passes on.
        while let Type::Group(group) = ty {
            ty = &group.elem;
        }
        let Type::Path(path) = ty else { return None };
        let last = path.path.segments.last().filter(|last| last.ident == "Option")?;
        let PathArguments::AngleBracketed(generic) = &last.arguments else { return None };
        match generic.args.first()? {
            GenericArgument::Type(inner) => Some(inner),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{params, row};

    #[test]
    fn attributes_that_contradict_each_other_are_refused() {
        for (source, reason) in [
            ("struct S { #[quorate(skip, json)] a: A }", "`skip` cannot be combined with `json`"),
            ("struct S { #[quorate(rename = \"b\")] #[quorate(flatten)] a: A }", "`flatten` cannot be combined"),
            ("struct S { #[quorate(default = \"one\")] a: A }", "expected `,` after `default`"),
            ("struct S { #[quorate(flat)] a: A }", "`flatten` or `skip`"),
            ("struct S(#[quorate(flatten)] A);", "named fields"),
            ("enum E { A }", "structs only"),
        ] {
            for expand in [row::expand, params::expand] {
                let error = expand(&syn::parse_str(source).unwrap()).unwrap_err();
                assert!(error.to_string().contains(reason), "{source}: {error}");
            }
        }
    }

    #[test]
    fn parameters_need_distinct_names() {
        for (source, reason) in [
            ("struct S(A, B);", "named fields"),
            ("struct S { a: A, #[quorate(rename = \"a\")] b: B }", "two fields are named \"a\""),
        ] {
            let error = params::expand(&syn::parse_str(source).unwrap()).unwrap_err();
            assert!(error.to_string().contains(reason), "{source}: {error}");
        }
    }
}
