//! `Send` and `Sync` as explicit implementations, to save build time.
//!
//! To prove that a future is `Send`, the compiler walks through all types that it holds, and it does so again for each function
//! with lifetime bounds. From a session that is thousands of types. An explicit implementation ends the walk.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput};

pub fn expand(input: &DeriveInput) -> syn::Result<TokenStream> {
    let name = &input.ident;
    let (Data::Struct(data), true) = (&input.data, input.generics.params.is_empty()) else {
        return Err(syn::Error::new_spanned(name, "SendSync needs a struct without parameters"));
    };
    let fields = data.fields.iter().map(|field| &field.ty);
    // SAFETY: this compiles only if every field is `Send` and `Sync`, which is the compiler's own rule.
    Ok(quote! {
        const _: () = {
            const fn check<T: ::core::marker::Send + ::core::marker::Sync>() {}
            #(check::<#fields>();)*
            unsafe impl ::core::marker::Send for #name {}
            unsafe impl ::core::marker::Sync for #name {}
        };
    })
}
