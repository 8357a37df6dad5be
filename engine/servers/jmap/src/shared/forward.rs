//! Makes a method call in another account than that of the current request.
//!
//! The call travels as a request of its own through the HTTP router, which runs it here or proxies it to
//! a node with the account's shard. Its references are resolved before, and the creation IDs travel both
//! ways. No worker waits for it. These futures write and parse JSON, so they run on the executor.

use super::no_account;
use crate::context::Context;
use crate::error::unavailable;
use crate::{Jmap, PATH_PREFIX, User};
use axum::body::Body;
use axum::http::{Request, header};
use axum::response::Response;
use estafette_jmap::{CreatedIds, Error, Id, Object};
use estafette_types::AccountId;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// The timeout for a request of the server, with its response.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(400);
/// The status that stands for a request whose outcome is unknown.
const UNKNOWN: u16 = 502;

/// The responses to a call that has run elsewhere, and the creation IDs of the request after it.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Answer {
    pub(crate) method_responses: Vec<(String, Object, String)>,
    pub(crate) created_ids: CreatedIds,
}

/// The whole work of a call that needs other accounts. It runs without a worker.
pub(crate) type Forwarded = BoxFuture<'static, Result<Answer, Error>>;

/// Makes requests to this node's router in the name of a user.
#[derive(Clone)]
pub(super) struct Agent {
    pub(super) jmap: Arc<Jmap>,
    pub(super) user: User,
}

impl Agent {
    pub(super) fn of(context: &Context) -> Agent {
        Agent { jmap: Arc::clone(&context.jmap), user: context.user }
    }

    /// Makes a request for a path below [`PATH_PREFIX`]: a POST if it has a body, and otherwise a GET.
    /// The error is an HTTP status.
    pub(super) async fn open(&self, path: &str, body: Option<Body>) -> Result<Response, u16> {
        let request = Request::builder()
            .method(if body.is_some() { "POST" } else { "GET" })
            .uri(format!("{PATH_PREFIX}{path}"))
            .header(header::CONTENT_TYPE, "application/json")
            .body(body.unwrap_or_default());
        let response = self.jmap.serve_own(self.user, request.map_err(|_| 400_u16)?).await;
        if response.status().is_success() { Ok(response) } else { Err(response.status().as_u16()) }
    }

    /// Posts to a resource of an account, and parses the JSON response. The error is an HTTP status.
    pub(super) async fn post<T: DeserializeOwned + Send + 'static>(
        &self,
        resource: &str,
        account: AccountId,
        body: Body,
    ) -> Result<T, u16> {
        let path = format!("{resource}/{}", Id::Account.of(account.0));
        let claimant = self.jmap.mail.peers().claimant(self.user.account);
        let exchange = async move {
            let mut chunks = self.open(&path, Some(body)).await?.into_body().into_data_stream();
            let budget = self.jmap.budget(claimant);
            let mut text = Vec::new();
            while let Some(chunk) = chunks.next().await {
                let chunk = chunk.map_err(|_| UNKNOWN)?;
                budget.spend(chunk.len()).map_err(|error| if error.ends_call() { UNKNOWN } else { 413 })?;
                text.extend_from_slice(&chunk);
            }
            drop(chunks);
            serde_json::from_slice::<T>(&text).map_err(|_| UNKNOWN)
        };
        tokio::time::timeout(EXCHANGE_TIMEOUT, Box::pin(exchange)).await.unwrap_or(Err(UNKNOWN))
    }

    /// Makes one method call in an account. `using` has the identifiers of the capabilities.
    pub(super) async fn call(
        &self,
        account: AccountId,
        (method, mut arguments): (&str, Object),
        using: &[&str],
        created: &CreatedIds,
    ) -> Result<Answer, Error> {
        arguments.insert("accountId".to_owned(), Id::Account.of(account.0).into());
        let call = Value::Array(vec![method.into(), arguments.into(), "".into()]);
        let mut request = estafette_jmap::object(json!({"using": using, "createdIds": created}));
        request.insert("methodCalls".to_owned(), Value::Array(vec![call]));
        let body = Body::from(Value::from(request).to_string());
        self.post("call", account, body).await.map_err(|status| match status {
            403 | 404 => no_account(),
            400 | 413 => Error::too_large("the call or its response is too large; ask for less"),
            500 | UNKNOWN if crate::methods::is_change(method) => {
                Error::new("serverPartialFail", "the account's node did not answer; the call may have run")
            }
            _ => unavailable("the account is unavailable"),
        })
    }
}

/// Leaves a call to the account with the ID `named`. The response is a placeholder.
pub(crate) fn forward(
    context: &mut Context,
    method: &'static str,
    named: &str,
    arguments: Object,
) -> Result<Object, Error> {
    let account = Id::Account.parse(named).map(AccountId).ok_or_else(no_account)?;
    context.check_time()?;
    let agent = Agent::of(context);
    let created = context.created.clone();
    let using: Vec<&'static str> = context.using.iter().map(|capability| capability.uri()).collect();
    context.forwarded =
        Some(Box::pin(async move { agent.call(account, (method, arguments), &using, &created).await }));
    Ok(Object::new())
}
