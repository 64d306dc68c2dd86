//! `#[boxed]`: an async function that returns its future in a box, to save build time.
//!
//! ```text
//!   async fn claim(&self, claim: &Claim) -> bool
//!   fn claim<'call>(&'call self, claim: &'call Claim) -> Pin<Box<dyn Future<Output = bool> + Send + 'call>>
//! ```
//! All borrowed arguments get the same lifetime. The crates `async-recursion` and `async-trait` give each its own, and
//! relate them in a `where` clause. The compiler caches no proof under such a clause, so in each function it would prove
//! again that everything the future holds is `Send`.
//!
//! A function that takes a borrowing struct by value declares the lifetime itself: `fn read<'a>(&self, wanted: Wanted<'a>)`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse::{Parse, ParseStream};
use syn::{
    Attribute, FnArg, GenericArgument, Lifetime, PatType, PathArguments, Receiver, ReturnType, Signature, Type,
    Visibility, parse_quote,
};

/// A function whose body stays unparsed.
pub struct UnparsedFunction {
    attributes: Vec<Attribute>,
    visibility: Visibility,
    signature: Signature,
    body: TokenStream,
}

impl Parse for UnparsedFunction {
    fn parse(input: ParseStream<'_>) -> syn::Result<UnparsedFunction> {
        Ok(UnparsedFunction {
            attributes: input.call(Attribute::parse_outer)?,
            visibility: input.parse()?,
            signature: input.parse()?,
            body: input.parse()?,
        })
    }
}

pub fn expand(function: UnparsedFunction) -> syn::Result<TokenStream> {
    let UnparsedFunction { attributes, visibility, mut signature, body } = function;
    if signature.asyncness.take().is_none() {
        return Err(syn::Error::new_spanned(signature.fn_token, "`boxed` needs an async function"));
    }
    let lifetime = shared_lifetime(&mut signature);
    for elided in signature.inputs.iter_mut().flat_map(argument_lifetimes) {
        elided.get_or_insert_with(|| lifetime.clone());
    }
    let output = match &signature.output {
        ReturnType::Default => quote!(()),
        ReturnType::Type(_, output) => quote!(#output),
    };
    signature.output = parse_quote! {
        -> ::core::pin::Pin<::std::boxed::Box<dyn ::core::future::Future<Output = #output> + ::core::marker::Send + #lifetime>>
    };
    Ok(quote! {
        #(#attributes)*
        #visibility #signature {
            ::std::boxed::Box::pin(async move #body)
        }
    })
}

/// The lifetime of the future: the first that the function declares, `'static` if it borrows nothing, or else a new one.
fn shared_lifetime(signature: &mut Signature) -> Lifetime {
    if let Some(declared) = signature.generics.lifetimes().next() {
        return declared.lifetime.clone();
    }
    if signature.inputs.iter_mut().all(|argument| argument_lifetimes(argument).is_empty()) {
        return parse_quote!('static);
    }
    signature.generics.params.insert(0, parse_quote!('call));
    parse_quote!('call)
}

/// The places for the lifetimes of an argument's outermost references.
fn argument_lifetimes(argument: &mut FnArg) -> Vec<&mut Option<Lifetime>> {
    match argument {
        FnArg::Receiver(Receiver { reference: Some((_, lifetime)), .. }) => vec![lifetime],
        FnArg::Receiver(Receiver { ty, .. }) | FnArg::Typed(PatType { ty, .. }) => reference_lifetimes(ty),
    }
}

/// Lifetimes behind a reference stay distinct: they outlive it anyway, and behind `&mut` they cannot be shortened.
fn reference_lifetimes(ty: &mut Type) -> Vec<&mut Option<Lifetime>> {
    match ty {
        Type::Reference(reference) => vec![&mut reference.lifetime],
        Type::Tuple(tuple) => tuple.elems.iter_mut().flat_map(reference_lifetimes).collect(),
        Type::Path(named) => {
            let last = named.path.segments.last_mut().map(|segment| &mut segment.arguments);
            let Some(PathArguments::AngleBracketed(generic)) = last else { return Vec::new() };
            let nested = generic.args.iter_mut().flat_map(|argument| match argument {
                GenericArgument::Type(ty) => reference_lifetimes(ty),
                _ => Vec::new(),
            });
            nested.collect()
        }
        _ => Vec::new(),
    }
}
