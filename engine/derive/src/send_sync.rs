//! `Send` and `Sync` as explicit implementations, to save build time.
//!
//! To prove that a future is `Send`, the compiler walks through all types that it holds, and it does so again for each function
//! with lifetime bounds. From a session that is thousands of types. An explicit implementation ends the walk.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{Data, DeriveInput};

/// Implements these traits of `core::marker`.
pub fn expand(input: &DeriveInput, markers: &[&str]) -> syn::Result<TokenStream> {
    let name = &input.ident;
    let (Data::Struct(data), true) = (&input.data, input.generics.params.is_empty()) else {
        return Err(syn::Error::new_spanned(name, "this derive needs a struct without parameters"));
    };
    let fields = data.fields.iter().map(|field| &field.ty);
    let markers: Vec<_> = markers.iter().map(|marker| format_ident!("{marker}")).collect();
    // SAFETY: this compiles only if every field has the traits, which is the compiler's own rule.
    Ok(quote! {
        const _: () = {
            const fn check<T: #(::core::marker::#markers)+*>() {}
            #(check::<#fields>();)*
            #(unsafe impl ::core::marker::#markers for #name {})*
        };
    })
}
