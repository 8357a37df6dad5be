//! Takes a request through the steps that its declaration asks for, and calls its handler.
//!
//! Invariants:
//! - No handler runs before the caller is authenticated and authorized, as far as the declaration says.
//! - A refused request costs no memory for its body.
//! - The login and the rights are checked again once a body has arrived. Otherwise a client could delay
//!   its body until after a revocation, and still act.
//! - A handler runs on blocking threads, in the share of its caller (decision 147). It may therefore
//!   compute and read the store without a worker of its own.

use super::Route;
use crate::http::authentication::scope::{Call, Target};
use crate::http::authentication::{VerifiedLogin, authenticate};
use crate::http::authorization::authorize;
use crate::http::caller::Caller;
use crate::http::extract::ReceivedBody;
use crate::http::{error, proxy};
use crate::{Api, ApiError, ListenerKind, audit};
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::handler::Handler;
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_api_types::operations::{self, Content, Declaration, Served, Who};
use estafette_delivery::user_rules::files::FILE_MAX_BYTES;
use estafette_node::admission::Claimant;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use std::time::Duration;

/// The timeout for receiving a JSON body.
const JSON_TIMEOUT: Duration = Duration::from_secs(60);
/// The most that an operator may send in a long request, such as a declared state.
const BULK_MAX_BYTES: usize = 64 * 1024 * 1024;
/// The timeout for receiving a file.
const FILE_TIMEOUT: Duration = Duration::from_secs(570);

impl Handler<Route, Api> for Route {
    type Future = BoxFuture<'static, Response>;

    fn call(self, request: Request, api: Api) -> Self::Future {
        Box::pin(async move {
            let mut response = dispatch(self, api, request).await.into_response();
            if !matches!(self.declaration.served, Served::AtRoot | Served::AsPage) {
                forbid_caching(&mut response);
            }
            response
        })
    }
}

async fn dispatch(route: Route, api: Api, request: Request) -> Result<Response, ApiError> {
    let declaration = route.declaration;
    estafette_watchdog::describe(declaration.name, None);
    // This makes reads of the directory linearizable, including the checks before a change.
    if matches!(declaration.served, Served::AfterBarrier | Served::OnShard) {
        api.peers.directory_barrier().await?;
    }
    let (mut parts, body) = request.into_parts();
    if !needs_login(declaration, api.listener) {
        return serve_anonymous(route, api, Request::from_parts(parts, body)).await;
    }

    let call = Call::of(declaration, &mut parts).await?;
    let caller = authenticate(&mut parts, &api, Target::Operation(&call)).await?;
    let account = authorize(&api.directory(), caller, &call)?.account();
    estafette_watchdog::describe(declaration.name, caller.own().or(account));
    let recording = audit::Recording::begin(&api, caller, declaration, account, &parts.uri);
    let claimant = caller.claimant(&api.directory());
    let own_api = api.clone();
    let request = Request::from_parts(parts, body);
    let serving = async move { serve(route, &own_api, caller, &call, request).await.into_response() };
    let served = api.executor.run(claimant, Box::pin(serving)).await;
    let response = served.unwrap_or_else(|error| ApiError::from(error).into_response());
    recording.finish(response.status()).await;
    Ok(response)
}

/// Receives the body of a request that needs no login, and has it handled.
async fn serve_anonymous(route: Route, api: Api, request: Request) -> Result<Response, ApiError> {
    let executor = api.executor.clone();
    let serving = async move {
        let (mut parts, body) = request.into_parts();
        let body = receive(route.declaration, &mut parts, body).await?;
        Ok::<_, ApiError>(run_handler(route, api, Request::from_parts(parts, body)).await)
    };
    // The probes and the metrics must not wait for the requests of strangers.
    if route.declaration.served == Served::AtRoot {
        return serving.await;
    }
    executor.run(Claimant::SERVER, Box::pin(serving)).await?
}

/// Receives the body of an authorized request, and has it handled here or on a node with its shard.
async fn serve(
    route: Route,
    api: &Api,
    caller: Caller,
    call: &Call,
    request: Request,
) -> Result<Response, ApiError> {
    let (mut parts, body) = request.into_parts();
    let body = receive(route.declaration, &mut parts, body).await?;
    if parts.extensions.get::<ReceivedBody>().is_some() {
        parts.extensions.get::<VerifiedLogin>().map(VerifiedLogin::confirm).transpose()?;
    }
    let subject = authorize(&api.directory(), caller, call)?;

    let on_shard = subject.account().filter(|_| route.declaration.served == Served::OnShard);
    if let Some(at) = on_shard.and_then(|account| proxy::remote_location(api, account)) {
        let body = parts.extensions.remove::<ReceivedBody>().map_or_else(Body::empty, |body| body.0.into());
        return proxy::forward(api, Some(caller), at, Request::from_parts(parts, body)).await;
    }
    parts.extensions.insert(caller);
    parts.extensions.insert(subject);
    Ok(run_handler(route, api.clone(), Request::from_parts(parts, body)).await)
}

/// The handlers for [`Who::Browser`] look up the session themselves, because they go on to change it.
fn needs_login(declaration: &Declaration, listener: ListenerKind) -> bool {
    match declaration.who {
        Who::Anybody | Who::Browser => false,
        Who::Monitoring => listener == ListenerKind::Internet,
        _ => true,
    }
}

/// Reads a JSON body or a file into the extension [`ReceivedBody`]. Returns any other body unread.
async fn receive(declaration: &Declaration, parts: &mut Parts, body: Body) -> Result<Body, ApiError> {
    let timeout = match declaration.request {
        Content::Json(_) | Content::Page(_) => JSON_TIMEOUT,
        Content::File(_) => FILE_TIMEOUT,
        Content::Nothing | Content::Form(_) | Content::Stream(_) => return Ok(body),
    };
    let max_bytes = match (declaration.served, declaration.who, declaration.duration) {
        // What goes to a shard may be as large as an attachment.
        (Served::OnShard, ..) => FILE_MAX_BYTES,
        (_, Who::Operator, operations::Duration::Long) => BULK_MAX_BYTES,
        _ => super::BODY_MAX_BYTES,
    };
    let reading = tokio::time::timeout(timeout, read(body, max_bytes));
    let bytes = reading.await.map_err(|_| ApiError::IncompleteBody)??;
    parts.extensions.insert(ReceivedBody(bytes));
    Ok(Body::empty())
}

async fn read(body: Body, max_bytes: usize) -> Result<Bytes, ApiError> {
    match Limited::new(body, max_bytes).collect().await {
        Ok(collected) => Ok(collected.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(ApiError::TooLarge { limit: max_bytes as u64 }),
        Err(_) => Err(ApiError::IncompleteBody),
    }
}

/// Calls the handler. Gives a success the declared status, and an error the field that has caused it.
async fn run_handler(route: Route, api: Api, request: Request) -> Response {
    let received = request.extensions().get::<ReceivedBody>().cloned();
    let mut response = (route.call)(request, api).await;
    let declared = route.declaration.statuses.first().and_then(|status| StatusCode::from_u16(*status).ok());
    if let Some(declared) = declared
        && response.status() == StatusCode::OK
    {
        *response.status_mut() = declared;
    }
    if let Some(ReceivedBody(json)) = received
        && matches!(route.declaration.request, Content::Json(_))
    {
        error::locate_field(&mut response, &json);
    }
    response
}

/// Keeps a response out of the caches of proxies and browsers, where mail and secrets would outlive a
/// sign-out (RFC 9111 §5.2.2.5).
fn forbid_caching(response: &mut Response) {
    response.headers_mut().entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
}
