//! `FromRow` for structs.

use crate::field::{Field, Storage, fields_of};
use proc_macro2::TokenStream as Tokens;
use quote::{quote, quote_spanned};
use syn::spanned::Spanned as _;
use syn::{DeriveInput, Member};

pub(crate) fn expand(input: &DeriveInput) -> syn::Result<Tokens> {
    let fields = fields_of(input, "FromRow")?;
    let is_named = matches!(&input.data, syn::Data::Struct(data) if matches!(data.fields, syn::Fields::Named(_)));
    let count = fields.iter().filter(|field| field.has_column()).count();
    let resolve = if is_named { by_name(&fields) } else { quote!(::quorate::ColumnMap::by_position(columns, #count)) };
    let members: Vec<&Member> = fields.iter().map(|field| &field.member).collect();
    let values = fields.iter().enumerate().map(|(at, field)| read(field, &fields[..at]));
    let name = &input.ident;
    let (generics, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        impl #generics ::quorate::FromRow for #name #arguments #bounds {
            fn resolve(columns: &[::quorate::session::ColumnDesc]) -> ::quorate::Result<::quorate::ColumnMap> {
                #resolve
            }

            fn from_row(mut row: ::quorate::Row, map: &::quorate::ColumnMap) -> ::quorate::Result<Self> {
                <Self as ::quorate::FromRow>::from_fields(::quorate::database::Fields::of_row(&mut row), map)
            }

            fn from_fields(
                mut row: ::quorate::database::Fields<'_>,
                map: &::quorate::ColumnMap,
            ) -> ::quorate::Result<Self> {
                ::std::result::Result::Ok(Self { #(#members: #values),* })
            }
        }
    })
}

fn by_name(fields: &[Field<'_>]) -> Tokens {
    let names = fields.iter().filter(|field| field.has_column()).map(|field| &field.name);
    let optional = fields.iter().filter(|field| field.has_default).map(|field| &field.name);
    let flattened = fields.iter().filter(|field| field.storage == Storage::Flattened).map(Field::flattened_type);
    quote! {
        ::quorate::ColumnMap::of_struct(
            columns,
            &[#(#names),*],
            &[#(#optional),*],
            ::std::vec![#(<#flattened as ::quorate::FromRow>::resolve(columns)?),*],
        )
    }
}

/// The expression that reads a field from `row`. It names the field's type, so that errors point there.
fn read(field: &Field<'_>, earlier: &[Field<'_>]) -> Tokens {
    let ty = field.ty;
    let column = earlier.iter().filter(|field| field.has_column()).count();
    let part = earlier.iter().filter(|field| field.storage == Storage::Flattened).count();
    let json = quote_spanned!(ty.span()=> ::quorate::convert::Json<#ty>);
    let default = quote!(<#ty as ::std::default::Default>::default());
    let value = match (field.storage, field.optional_type()) {
        (Storage::Skipped, _) => return default,
        (Storage::Value, _) => quote!(row.take::<#ty>(map.position(#column))?),
        (Storage::Json, None) => quote!(row.take::<#json>(map.position(#column))?.0),
        // Both SQL's NULL and JSON's null are `None`.
        (Storage::Json, Some(_)) => {
            quote!(row.take::<::std::option::Option<#json>>(map.position(#column))?.and_then(|json| json.0))
        }
        (Storage::Flattened, None) => quote!(row.flatten::<#ty>(map.flattened(#part))?),
        (Storage::Flattened, Some(inner)) => quote! {
            if row.are_all_null(map.flattened(#part))? {
                ::std::option::Option::None
            } else {
                ::std::option::Option::Some(row.flatten::<#inner>(map.flattened(#part))?)
            }
        },
    };
    if field.has_default { quote!(if map.has_column(#column) { #value } else { #default }) } else { value }
}
