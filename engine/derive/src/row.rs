//! `FromRow` for structs.

use crate::attribute_value;
use proc_macro2::TokenStream as Tokens;
use quote::quote;
use syn::ext::IdentExt as _;
use syn::{Data, DeriveInput, Field, Fields};

pub(crate) fn expand(input: &DeriveInput) -> syn::Result<Tokens> {
    let Data::Struct(data) = &input.data else {
        return Err(syn::Error::new_spanned(&input.ident, "FromRow can be derived for structs only"));
    };
    let (resolve, build) = match &data.fields {
        Fields::Named(fields) => by_field_name(fields.named.iter())?,
        Fields::Unnamed(fields) => by_position(fields.unnamed.len()),
        Fields::Unit => by_position(0),
    };
    let name = &input.ident;
    let (generics, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        impl #generics ::quorate::FromRow for #name #arguments #bounds {
            fn resolve(columns: &[::quorate::session::ColumnDesc]) -> ::quorate::Result<::quorate::ColumnMap> {
                #resolve
            }

            fn from_row(mut row: ::quorate::Row, map: &::quorate::ColumnMap) -> ::quorate::Result<Self> {
                ::std::result::Result::Ok(#build)
            }

            fn from_fields(
                mut row: ::quorate::database::Fields<'_>,
                map: &::quorate::ColumnMap,
            ) -> ::quorate::Result<Self> {
                ::std::result::Result::Ok(#build)
            }
        }
    })
}

fn by_field_name<'a>(fields: impl Iterator<Item = &'a Field> + Clone) -> syn::Result<(Tokens, Tokens)> {
    let columns = fields.clone().map(column_name).collect::<syn::Result<Vec<String>>>()?;
    let idents = fields.map(|field| &field.ident);
    let positions = 0..columns.len();
    let resolve = quote! { ::quorate::ColumnMap::by_name(columns, &[#(#columns),*]) };
    let build = quote! { Self { #(#idents: row.take(map.position(#positions))?),* } };
    Ok((resolve, build))
}

fn by_position(count: usize) -> (Tokens, Tokens) {
    let positions = 0..count;
    let resolve = quote! { ::quorate::ColumnMap::by_position(columns, #count) };
    let indexes = (0..count).map(syn::Index::from);
    let build = quote! { Self { #(#indexes: row.take(map.position(#positions))?),* } };
    (resolve, build)
}

/// The column of a named field.
fn column_name(field: &Field) -> syn::Result<String> {
    let renamed = attribute_value(&field.attrs, "rename")?.map(|name| name.value());
    let name = renamed.or_else(|| field.ident.as_ref().map(|ident| ident.unraw().to_string()));
    name.ok_or_else(|| syn::Error::new_spanned(field, "the field has no name"))
}
