//! Joins a handler to the declaration of its operation.
//!
//! Invariants:
//! - A handler compiles only if it takes the declared query and body, and returns the declared response.
//! - All handlers reach axum as a [`Route`], because axum compiles its stack of services anew for each
//!   type of handler, and every function has a type of its own (decision 080).

use crate::Api;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, PathParam, QueryParams, RawBody};
use axum::extract::{ConnectInfo, Path, Request, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use axum::{Extension, Form, Json};
use estafette_api_types::operations::{Declaration, Operation, Raw};
use futures_util::future::BoxFuture;
use std::net::SocketAddr;

/// Extracts the arguments of a handler from a request, and calls it.
type Call = fn(Request, Api) -> BoxFuture<'static, Response>;

/// An operation with its handler.
#[derive(Clone, Copy)]
pub(crate) struct Route {
    pub(super) declaration: &'static Declaration,
    pub(super) call: Call,
}

impl Route {
    /// Use [`routes!`] instead. The first argument only lets the compiler check the handler's type.
    pub(crate) fn new<O: Operation, Arguments, H: Handles<O, Arguments>>(_: H, call: Call) -> Route {
        Route { declaration: O::declaration(), call }
    }
}

/// Lists operations with their handlers: `routes![op::ShowPlan => show, op::CreatePlan => create]`.
macro_rules! routes {
    ($($operation:ty => $handler:ident),+ $(,)?) => {
        vec![$($crate::router::Route::new::<$operation, _, _>($handler, |request, api| {
            axum::handler::Handler::call($handler, request, api)
        })),+]
    };
}
pub(crate) use routes;

/// A function whose arguments and result agree with the declaration of `O`.
#[diagnostic::on_unimplemented(message = "the handler does not agree with the declaration of `{O}`")]
pub(crate) trait Handles<O, Arguments> {}

macro_rules! handles {
    ($($argument:ident)*) => {
        impl<O, H, F, $($argument: ArgumentOf<O>),*> Handles<O, ($($argument,)*)> for H
        where
            H: Fn($($argument),*) -> F,
            F: Future<Output: ResultOf<O>>,
        {
        }
    };
}
handles!();
handles!(A1);
handles!(A1 A2);
handles!(A1 A2 A3);
handles!(A1 A2 A3 A4);
handles!(A1 A2 A3 A4 A5);
handles!(A1 A2 A3 A4 A5 A6);

/// An argument that a handler of `O` may take.
pub(crate) trait ArgumentOf<O> {}

impl<O: Operation<Query = T>, T> ArgumentOf<O> for QueryParams<T> {}
impl<O: Operation<Request = T>, T> ArgumentOf<O> for JsonBody<T> {}
impl<O: Operation<Request = T>, T> ArgumentOf<O> for Form<T> {}
impl<O: Operation<Request = Raw>> ArgumentOf<O> for RawBody {}
impl<O, T> ArgumentOf<O> for Authorized<T> {}
impl<O, T> ArgumentOf<O> for PathParam<T> {}
impl<O, T> ArgumentOf<O> for Path<T> {}
impl<O, T> ArgumentOf<O> for State<T> {}
impl<O> ArgumentOf<O> for Caller {}
impl<O> ArgumentOf<O> for HeaderMap {}
impl<O> ArgumentOf<O> for Uri {}
impl<O> ArgumentOf<O> for Request {}
impl<O> ArgumentOf<O> for Option<Extension<ConnectInfo<SocketAddr>>> {}

/// What a handler of `O` may return. The router gives a success the declared status.
pub(crate) trait ResultOf<O> {}

impl<O: Operation<Response = T>, T> ResultOf<O> for Json<T> {}
impl<O: Operation<Response = T>, T> ResultOf<O> for (HeaderMap, Json<T>) {}
impl<O: Operation<Response = T>, T> ResultOf<O> for (StatusCode, Json<T>) {}
impl<O: Operation<Response = Raw>> ResultOf<O> for Response {}
impl<O, T: ResultOf<O>, E> ResultOf<O> for Result<T, E> {}
