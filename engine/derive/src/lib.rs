//! Derive macros of the `quorate` crate.
//!
//! ```text
//!  #[derive(FromRow, Params)]            columns are found by name, once per result
//!  struct Account {
//!      id: i64,                          column "id"
//!      #[quorate(rename = "name")]
//!      owner: String,                    column "name"
//!  }
//!  #[derive(FromRow)]
//!  struct Pair(i64, String);             columns by position
//!
//!  #[derive(FromValue, IntoValue)]
//!  #[quorate(rename_all = "snake_case")]
//!  enum State { Open, OnHold }           'open', 'on_hold'
//! ```
//! Invariant: only paths below `::quorate`, `::core` and `::std` are named in what is generated.

mod boxed;
mod field;
mod params;
mod row;
mod send_sync;
mod value;

use proc_macro::TokenStream;
use syn::{Attribute, DeriveInput, LitStr, parse_macro_input};

/// Implements `quorate::FromRow` for a struct: fields by column name, or by position if they have no names.
///
/// | `#[quorate(...)]` on a field | The field is |
/// |---|---|
/// | `rename = "name"` | read from the column of this name |
/// | `default` | `Default::default()` if the result lacks its column |
/// | `json` | read from JSON by serde; an `Option` is `None` for NULL |
/// | `flatten` | a struct that reads its own columns; an `Option` is `None` if all of them are NULL |
/// | `skip` | always `Default::default()` |
#[proc_macro_derive(FromRow, attributes(quorate))]
pub fn derive_from_row(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    row::expand(&input).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// Implements `quorate::Params` for a struct, and for a reference to it if its fields are `Clone`. Each field is the
/// parameter `:name`, which a statement need not use.
///
/// The attributes are those of `FromRow`, so one struct can serve both ways. `None` in a field with `json` or `flatten`
/// is written as NULL.
#[proc_macro_derive(Params, attributes(quorate))]
pub fn derive_params(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    params::expand(&input).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// Implements `quorate::FromValue` for an enum without fields, or for a struct around one value.
#[proc_macro_derive(FromValue, attributes(quorate))]
pub fn derive_from_value(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    value::from_value(&input).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// Implements `quorate::IntoValue` for an enum without fields, or for a struct around one value.
///
/// A variant is its name as text, changed by `#[quorate(rename = "...")]` on the variant or `#[quorate(rename_all = "...")]`
/// on the enum. With an integer `#[repr]` it is its discriminant.
#[proc_macro_derive(IntoValue, attributes(quorate))]
pub fn derive_into_value(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    value::into_value(&input).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// For Quorate's own crates: makes an async function return a boxed future.
#[doc(hidden)]
#[proc_macro_attribute]
pub fn boxed(_: TokenStream, input: TokenStream) -> TokenStream {
    let function = parse_macro_input!(input as boxed::UnparsedFunction);
    boxed::expand(function).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// For Quorate's own crates: proves once that a struct is `Send` and `Sync`.
#[doc(hidden)]
#[proc_macro_derive(SendSync)]
pub fn derive_send_sync(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    send_sync::expand(&input, &["Send", "Sync"]).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// For Quorate's own crates: proves once that a struct is `Send`, where it is not `Sync`.
#[doc(hidden)]
#[proc_macro_derive(SendOnly)]
pub fn derive_send_only(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    send_sync::expand(&input, &["Send"]).unwrap_or_else(syn::Error::into_compile_error).into()
}

/// The value of `#[quorate(key = "...")]`; any other key is an error.
fn attribute_value(attributes: &[Attribute], key: &str) -> syn::Result<Option<LitStr>> {
    let mut found = None;
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("quorate")) {
        attribute.parse_nested_meta(|meta| {
            if !meta.path.is_ident(key) {
                return Err(meta.error(format!("expected `{key} = \"...\"`")));
            }
            found = Some(meta.value()?.parse()?);
            Ok(())
        })?;
    }
    Ok(found)
}
