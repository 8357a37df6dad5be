//! The macro that turns a declaration into a type and a [`Declaration`](super::Declaration).
//!
//! The macro has one rule, which requires every field in a fixed order.

/// Declares the operations of one section of the API reference.
///
/// The parameters of the path follow the name. The other fields are those of `Declaration`. A body is
/// `none`, `json(Type)`, `page(Type)`, `form(Type)`, `file("media/type")` or `stream("media/type")`.
macro_rules! operations {
    (
        tag: $tag:literal;
        $(
            $(#[doc = $text:literal])+
            $name:ident($($(#[doc = $about:literal])* $parameter:ident: $kind:ty),* $(,)?) {
                route: $method:ident $path:literal,
                query: $query:ident,
                request: $request:ident $(($request_type:tt))?,
                response: $($status:literal)|+ $response:ident($response_type:tt),
                subject: $subject:ident,
                who: $who:ident $(($right:ident))?,
                token: $token:ident $(($area:ident))?,
                open_to: [$($restricted:ident),*],
                recent_sign_in: $recent_sign_in:ident,
                audit: $audit:ident $(($part:literal))?,
                duration: $duration:ident,
                served: $served:ident,
            }
        )+
    ) => {
        use super::macros::{body_type, content, method, query_parameters, query_type};
        use super::{Audit, Declaration, Duration, Operation, RecentSignIn, Served, Subject, Token, Who};

        pub(super) const DECLARATIONS: &[fn() -> &'static Declaration] = &[$($name::declaration),+];

        $(
            $(#[doc = $text])+
            // The documentation of `Subject` describes the parameters that have no comment.
            #[allow(missing_docs)]
            pub struct $name {
                $($(#[doc = $about])* pub $parameter: $kind,)*
            }

            impl Operation for $name {
                type Query = query_type!($query);
                type Request = body_type!($request $($request_type)?);
                type Response = body_type!($response $response_type);

                fn declaration() -> &'static Declaration {
                    static DECLARATION: Declaration = Declaration {
                        name: stringify!($name),
                        tag: $tag,
                        text: &[$($text),+],
                        method: method!($method),
                        path: $path,
                        parameters: &[$(super::Parameter {
                            name: stringify!($parameter),
                            text: &[$($about),*],
                            schema: <$kind as utoipa::PartialSchema>::schema,
                        }),*],
                        query: query_parameters!($query),
                        request: content!($request $($request_type)?),
                        statuses: &[$($status),+],
                        response: content!($response $response_type),
                        subject: Subject::$subject,
                        who: Who::$who $((crate::Right::$right))?,
                        token: Token::$token $((crate::TokenArea::$area))?,
                        open_to: &[$(super::Restricted::$restricted),*],
                        recent_sign_in: RecentSignIn::$recent_sign_in,
                        audit: Audit::$audit $(($part))?,
                        duration: Duration::$duration,
                        served: Served::$served,
                    };
                    &DECLARATION
                }

                fn arguments(&self) -> Vec<String> {
                    vec![$(self.$parameter.to_string()),*]
                }
            }
        )+
    };
}

#[rustfmt::skip]
macro_rules! method {
    (GET) => { super::Method::Get };
    (POST) => { super::Method::Post };
    (PUT) => { super::Method::Put };
    (PATCH) => { super::Method::Patch };
    (DELETE) => { super::Method::Delete };
}

#[rustfmt::skip]
macro_rules! query_type {
    (none) => { super::NoQuery };
    ($type:ident) => { crate::$type };
}

#[rustfmt::skip]
macro_rules! query_parameters {
    (none) => { Vec::new };
    ($type:ident) => { super::macros::query_parameters_of::<crate::$type> };
}

#[rustfmt::skip]
macro_rules! body_type {
    (none) => { super::NoBody };
    (json $type:ident) => { crate::$type };
    (page $type:ident) => { crate::Page<crate::$type> };
    (form $type:ident) => { crate::$type };
    (file $media_type:literal) => { super::Raw };
    (stream $media_type:literal) => { super::Raw };
}

#[rustfmt::skip]
macro_rules! content {
    (none) => { super::Content::Nothing };
    (json $type:ident) => { super::Content::Json(super::declaration::describe::<crate::$type>) };
    (page $type:ident) => { super::Content::Page(super::declaration::describe::<crate::$type>) };
    (form $type:ident) => { super::Content::Form(super::declaration::describe::<crate::$type>) };
    (file $media_type:literal) => { super::Content::File($media_type) };
    (stream $media_type:literal) => { super::Content::Stream($media_type) };
}

pub(super) use {body_type, content, method, operations, query_parameters, query_type};

pub(super) fn query_parameters_of<T: utoipa::IntoParams>() -> Vec<utoipa::openapi::path::Parameter> {
    T::into_params(|| Some(utoipa::openapi::path::ParameterIn::Query))
}
