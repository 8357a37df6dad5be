//! The attribute [`macro@boxed`], which shortens the build (decision 082).
//!
//! The rewritten signature has a `where` clause only if the function is generic. The compiler does
//! not cache a proof that depends on a bound between lifetimes. With such a bound, as the crates
//! `async-trait` and `async-recursion` write it, the compiler proves for each function again that
//! all types of the server are `Send`.
#![forbid(unsafe_code)]

use proc_macro::TokenStream;
use quote::ToTokens;
use syn::visit_mut::VisitMut;
use syn::{
    GenericParam, ItemFn, Lifetime, ParenthesizedGenericArguments, Receiver, ReceiverKind, ReturnType,
    TypeReference, WherePredicate, parse_macro_input, parse_quote,
};

/// Makes an `async fn` return `Pin<Box<dyn Future + Send>>`. Its body is then compiled once, and not
/// in every crate that awaits it.
///
/// The future borrows all arguments for one lifetime. A result that borrows from an argument must
/// name its lifetime.
#[proc_macro_attribute]
pub fn boxed(_arguments: TokenStream, item: TokenStream) -> TokenStream {
    let mut function = parse_macro_input!(item as ItemFn);
    rewrite(&mut function);
    function.into_token_stream().into()
}

fn rewrite(function: &mut ItemFn) {
    let signature = &mut function.sig;
    signature.asyncness = None;
    for input in &mut signature.inputs {
        NameBorrows.visit_fn_arg_mut(input);
    }

    let bounds: Vec<WherePredicate> = signature.generics.params.iter().filter_map(outlives_future).collect();
    signature.generics.make_where_clause().predicates.extend(bounds);
    signature.generics.params.insert(0, parse_quote!('future));

    let output = match &signature.output {
        ReturnType::Default => parse_quote!(()),
        ReturnType::Type(_, output) => output.clone(),
    };
    signature.output = parse_quote! {
        -> ::core::pin::Pin<Box<dyn ::core::future::Future<Output = #output> + Send + 'future>>
    };

    // The braces keep their position, so that diagnostics point to the function.
    let body = &function.block;
    function.block.stmts = parse_quote!(Box::pin(async move #body));
}

/// Returns the bound that lets the future hold a value of a generic parameter.
fn outlives_future(parameter: &GenericParam) -> Option<WherePredicate> {
    match parameter {
        GenericParam::Lifetime(parameter) => {
            let name = &parameter.lifetime;
            Some(parse_quote!(#name: 'future))
        }
        GenericParam::Type(parameter) => {
            let name = &parameter.ident;
            Some(parse_quote!(#name: 'future))
        }
        GenericParam::Const(_) => None,
    }
}

/// Gives the lifetime of the future to the borrows of an argument that have no name.
struct NameBorrows;

impl VisitMut for NameBorrows {
    fn visit_receiver_mut(&mut self, receiver: &mut Receiver) {
        match &mut receiver.kind {
            ReceiverKind::Reference(_, lifetime, _) => {
                lifetime.get_or_insert_with(|| parse_quote!('future));
            }
            _ => syn::visit_mut::visit_receiver_mut(self, receiver),
        }
    }

    // The target is not visited. It outlives the reference anyway, and behind `&mut` a caller could
    // not shorten its lifetimes.
    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference.lifetime.get_or_insert_with(|| parse_quote!('future));
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            *lifetime = parse_quote!('future);
        }
    }

    // In `Fn(&T)`, the borrow belongs to each call of the closure.
    fn visit_parenthesized_generic_arguments_mut(&mut self, _: &mut ParenthesizedGenericArguments) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rewritten(mut function: ItemFn) -> syn::Signature {
        rewrite(&mut function);
        function.sig
    }

    fn text(tokens: &impl ToTokens) -> String {
        tokens.to_token_stream().to_string().replace(' ', "")
    }

    #[test]
    fn borrows_share_one_lifetime_and_need_no_bounds() {
        let signature = rewritten(parse_quote! {
            async fn f(&self, a: &mut Cursor<'_>, b: Option<&str>, c: View<'_>, d: Box<dyn Fn(&u8)>) {}
        });
        assert_eq!(
            text(&signature.inputs),
            "&'futureself,a:&'futuremutCursor<'_>,b:Option<&'futurestr>,c:View<'future>,d:Box<dynFn(&u8)>"
        );
        assert_eq!(text(&signature.generics.where_clause), "");
    }

    #[test]
    fn generic_parameters_outlive_the_future() {
        let signature = rewritten(parse_quote!(
            async fn f<'a, T>(a: &'a T) {}
        ));
        assert_eq!(text(&signature.generics.where_clause), "where'a:'future,T:'future");
    }
}
