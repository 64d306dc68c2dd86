//! `Params` for structs, and for references to them.

use crate::field::{Field, Storage, fields_of};
use proc_macro2::TokenStream as Tokens;
use quote::quote;
use syn::{DeriveInput, Error, Member, parse_quote};

pub(crate) fn expand(input: &DeriveInput) -> syn::Result<Tokens> {
    let mut fields = fields_of(input, "Params")?;
    if fields.iter().any(|field| matches!(field.member, Member::Unnamed(_))) {
        let message = "Params needs a struct with named fields; pass a tuple for parameters by position";
        return Err(Error::new_spanned(&input.ident, message));
    }
    fields.retain(|field| field.storage != Storage::Skipped);
    let columns: Vec<&Field<'_>> = fields.iter().filter(|field| field.has_column()).collect();
    for (at, field) in columns.iter().enumerate() {
        if columns[..at].iter().any(|earlier| earlier.name == field.name) {
            return Err(Error::new_spanned(&field.member, format!("two fields are named \"{}\"", field.name)));
        }
    }
    Ok([false, true].into_iter().map(|is_reference| implement(input, &fields, is_reference)).collect())
}

fn implement(input: &DeriveInput, fields: &[Field<'_>], is_reference: bool) -> Tokens {
    let name = &input.ident;
    let (_, arguments, _) = input.generics.split_for_impl();
    let mut generics = input.generics.clone();
    generics.make_where_clause().predicates.push(parse_quote!(Self: ::std::marker::Send));

    // A reference clones the fields. As bounds, fields without `Clone` only rule out passing the struct by reference.
    let (borrow, reference) = if is_reference { (quote!(&), quote!(&'__params)) } else { Default::default() };
    if is_reference {
        generics.params.insert(0, parse_quote!('__params));
        generics.make_where_clause().predicates.extend(fields.iter().filter_map(|field| {
            let ty = field.ty;
            let part = field.flattened_type();
            match field.storage {
                Storage::Value => Some::<syn::WherePredicate>(parse_quote!(#reference #ty: ::quorate::IntoValue)),
                Storage::Flattened => Some(parse_quote!(#reference #part: ::quorate::database::StructParams)),
                Storage::Json | Storage::Skipped => None,
            }
        }));
    }

    let names = fields.iter().map(|field| names_of(field, &reference));
    let values = fields.iter().map(|field| append_values(field, &borrow, &reference));
    let (generics, _, bounds) = generics.split_for_impl();
    let name_list = quote!(::std::vec::Vec<::std::borrow::Cow<'static, str>>);
    quote! {
        #[automatically_derived]
        impl #generics ::quorate::database::StructParams for #reference #name #arguments #bounds {
            fn field_names() -> #name_list {
                let mut names = ::std::vec::Vec::new();
                #(names.extend(#names);)*
                names
            }
        }

        #[automatically_derived]
        impl #generics ::quorate::Params for #reference #name #arguments #bounds {
            fn into_values(self) -> ::std::vec::Vec<::quorate::Value> {
                let mut values = ::std::vec::Vec::new();
                ::quorate::Params::append_values(self, &mut values);
                values
            }

            fn param_names(&self) -> ::std::option::Option<#name_list> {
                ::std::option::Option::Some(<Self as ::quorate::database::StructParams>::field_names())
            }

            fn is_struct(&self) -> bool {
                true
            }

            fn append_values(self, values: &mut ::std::vec::Vec<::quorate::Value>) {
                #(#values)*
            }
        }
    }
}

/// The expression for the names of a field's values.
fn names_of(field: &Field<'_>, reference: &Tokens) -> Tokens {
    let name = &field.name;
    let part = field.flattened_type();
    match field.storage {
        Storage::Flattened => quote!(<#reference #part as ::quorate::database::StructParams>::field_names()),
        _ => quote!([::std::borrow::Cow::Borrowed(#name)]),
    }
}

/// The statement that appends the values of a field to `values`.
fn append_values(field: &Field<'_>, borrow: &Tokens, reference: &Tokens) -> Tokens {
    let Field { member, ty, .. } = field;
    let json = quote!(::quorate::convert::Json);
    let into_value = quote!(::quorate::IntoValue::into_value);
    let names = names_of(field, reference);
    match (field.storage, field.optional_type()) {
        (Storage::Flattened, None) => quote!(::quorate::Params::append_values(#borrow self.#member, values);),
        (Storage::Flattened, Some(_)) => quote! {
            match #borrow self.#member {
                ::std::option::Option::Some(part) => ::quorate::Params::append_values(part, values),
                ::std::option::Option::None => values.resize(values.len() + #names.len(), ::quorate::Value::Null),
            }
        },
        (Storage::Json, None) => quote!(values.push(#into_value(#json(&self.#member)));),
        (Storage::Json, Some(_)) => quote!(values.push(#into_value(self.#member.as_ref().map(#json)));),
        _ => quote!(values.push(<#reference #ty as ::quorate::IntoValue>::into_value(#borrow self.#member));),
    }
}
