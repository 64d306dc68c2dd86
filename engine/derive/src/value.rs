//! `FromValue` and `IntoValue` for enums and for structs around one value.

use crate::attribute_value;
use heck::{ToKebabCase as _, ToLowerCamelCase as _, ToShoutySnakeCase as _, ToSnakeCase as _};
use proc_macro2::TokenStream as Tokens;
use quote::quote;
use syn::ext::IdentExt as _;
use syn::{Data, DataEnum, DeriveInput, Error, Fields, Ident, LitStr, Type};

const INTEGERS: [&str; 10] = ["i8", "i16", "i32", "i64", "isize", "u8", "u16", "u32", "u64", "usize"];

/// How values of a type are stored.
enum ValueRepresentation<'a> {
    /// Variants and their texts.
    Labels(Vec<&'a Ident>, Vec<String>),
    /// Variants and the type of their discriminants.
    Numbers(Vec<&'a Ident>, Ident),
    /// As the only field is.
    Wrapper(&'a Type),
}

pub(crate) fn from_value(input: &DeriveInput) -> syn::Result<Tokens> {
    let option = quote!(::std::option::Option);
    let body = match representation_of(input)? {
        ValueRepresentation::Labels(variants, labels) => quote! {
            let label = match &value {
                ::quorate::Value::Bpchar(padded) => padded.trim_end_matches(' '),
                other => other.as_str()?,
            };
            match label {
                #(#labels => #option::Some(Self::#variants),)*
                _ => #option::None,
            }
        },
        ValueRepresentation::Numbers(variants, integer) => quote! {
            match <#integer as ::quorate::FromValue>::from_value(value)? {
                #(number if number == Self::#variants as #integer => #option::Some(Self::#variants),)*
                _ => #option::None,
            }
        },
        ValueRepresentation::Wrapper(inner) => quote!(<#inner as ::quorate::FromValue>::from_value(value).map(Self)),
    };
    let (name, shown) = (&input.ident, input.ident.to_string());
    let (generics, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        impl #generics ::quorate::FromValue for #name #arguments #bounds {
            const NAME: &'static str = #shown;

            fn from_value(value: ::quorate::Value) -> #option<Self> {
                #body
            }
        }
    })
}

pub(crate) fn into_value(input: &DeriveInput) -> syn::Result<Tokens> {
    let (stored, value) = match representation_of(input)? {
        ValueRepresentation::Labels(variants, labels) => {
            (quote!(&str), quote!(match self { #(Self::#variants => #labels,)* }))
        }
        ValueRepresentation::Numbers(_, integer) => (quote!(#integer), quote!(self as #integer)),
        ValueRepresentation::Wrapper(inner) => (quote!(#inner), quote!(self.0)),
    };
    let name = &input.ident;
    let (generics, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        impl #generics ::quorate::IntoValue for #name #arguments #bounds {
            fn into_value(self) -> ::quorate::Value {
                <#stored as ::quorate::IntoValue>::into_value(#value)
            }

            fn sql_type() -> ::quorate::sql::types::Type {
                <#stored as ::quorate::IntoValue>::sql_type()
            }
        }
    })
}

fn representation_of(input: &DeriveInput) -> syn::Result<ValueRepresentation<'_>> {
    if let Data::Struct(data) = &input.data
        && let Fields::Unnamed(fields) = &data.fields
        && fields.unnamed.len() == 1
    {
        return Ok(ValueRepresentation::Wrapper(&fields.unnamed[0].ty));
    }
    let Data::Enum(data) = &input.data else {
        return Err(Error::new_spanned(&input.ident, "expected an enum, or a struct with one unnamed field"));
    };
    if let Some(variant) = data.variants.iter().find(|variant| !matches!(variant.fields, Fields::Unit)) {
        return Err(Error::new_spanned(variant, "a variant with fields does not fit in one column"));
    }
    let variants = data.variants.iter().map(|variant| &variant.ident).collect();
    let reprs = input.attrs.iter().filter(|attribute| attribute.path().is_ident("repr"));
    let mut reprs = reprs.filter_map(|attribute| attribute.parse_args::<Ident>().ok());
    let Some(integer) = reprs.find(|repr| INTEGERS.iter().any(|integer| repr == integer)) else {
        return Ok(ValueRepresentation::Labels(variants, labels(input, data)?));
    };
    let mut attributes = input.attrs.iter().chain(data.variants.iter().flat_map(|variant| &variant.attrs));
    match attributes.find(|attribute| attribute.path().is_ident("quorate")) {
        Some(rename) => {
            Err(Error::new_spanned(rename, "an enum with an integer `repr` is stored as numbers, not names"))
        }
        None => Ok(ValueRepresentation::Numbers(variants, integer)),
    }
}

fn labels(input: &DeriveInput, data: &DataEnum) -> syn::Result<Vec<String>> {
    let rule = attribute_value(&input.attrs, "rename_all")?;
    let mut labels = Vec::new();
    for variant in &data.variants {
        let name = variant.ident.unraw().to_string();
        let label = match (attribute_value(&variant.attrs, "rename")?, &rule) {
            (Some(label), _) => label.value(),
            (None, Some(rule)) => apply_rename_rule(&name, rule)?,
            (None, None) => name,
        };
        if labels.contains(&label) {
            return Err(Error::new_spanned(variant, format!("two variants are stored as \"{label}\"")));
        }
        labels.push(label);
    }
    Ok(labels)
}

fn apply_rename_rule(name: &str, rule: &LitStr) -> syn::Result<String> {
    Ok(match rule.value().as_str() {
        "lowercase" => name.to_lowercase(),
        "UPPERCASE" => name.to_uppercase(),
        "snake_case" => name.to_snake_case(),
        "SCREAMING_SNAKE_CASE" => name.to_shouty_snake_case(),
        "kebab-case" => name.to_kebab_case(),
        "camelCase" => name.to_lower_camel_case(),
        _ => {
            let known = "lowercase, UPPERCASE, snake_case, SCREAMING_SNAKE_CASE, kebab-case or camelCase";
            return Err(Error::new_spanned(rule, format!("expected {known}")));
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_that_cannot_be_read_back_are_refused() {
        for (source, reason) in [
            ("enum E { A(i32) }", "with fields"),
            ("struct S(i32, i32);", "one unnamed field"),
            ("#[quorate(rename_all = \"lowercase\")] enum E { Ab, AB }", "two variants are stored as \"ab\""),
            ("#[quorate(rename_all = \"snake\")] enum E { A }", "snake_case"),
            ("#[repr(i16)] enum E { #[quorate(rename = \"a\")] A }", "stored as numbers"),
        ] {
            let error = from_value(&syn::parse_str(source).unwrap()).unwrap_err();
            assert!(error.to_string().contains(reason), "{source}: {error}");
        }
    }
}
