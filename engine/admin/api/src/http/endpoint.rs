//! Registers handlers under one type (decision 080).
//!
//! axum compiles its stack of services anew for each type of handler, and every function has a type
//! of its own. All handlers therefore reach the router as an [`Endpoint`].

use crate::Api;
use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use futures_util::future::BoxFuture;

/// A handler together with its extractors.
#[derive(Clone, Copy)]
pub(crate) struct Endpoint(pub(crate) fn(Request, Api) -> BoxFuture<'static, Response>);

impl Handler<Endpoint, Api> for Endpoint {
    type Future = BoxFuture<'static, Response>;
    fn call(self, request: Request, api: Api) -> Self::Future {
        self.0(request, api)
    }
}

/// Collects the routes and the documentation of the handlers of one path.
macro_rules! routes {
    ($($handler:ident),+) => {{
        // The endpoint takes the handler's name, by which utoipa finds the annotation.
        $(let $handler = $crate::http::endpoint::Endpoint(|request, api| {
            axum::handler::Handler::call($handler, request, api)
        });)+
        utoipa_axum::routes!($($handler),+)
    }};
}
pub(crate) use routes;
