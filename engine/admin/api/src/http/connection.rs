//! Counts an HTTP connection in the shares of the account that uses it (decision 143).
//!
//! Invariants:
//! - A connection never gives way between the login of a request and the end of its response.
//! - A connection counts for the account of its last login. That of a reverse proxy carries the
//!   requests of many accounts, and counts for each only until the end of its response.
//! - Logins never fill a listener, so health checks, metrics and sign-ins always find a place.

use crate::ApiError;
use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use estafette_directory::{Directory, Role};
use estafette_node::admission::{Busy, Claimant, Permit, Pool, Shares};
use estafette_reactor::{RevocationSignal, Standing};
use estafette_types::{AccountId, Networks};
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

/// One in this many connections of a listener is left to requests without a login.
const ANONYMOUS_DIVISOR: usize = 8;
/// A customer may have this many eighths of the connections of a listener. That is more than its limits
/// on event streams and on DAV requests, which therefore apply first.
const CUSTOMER_EIGHTHS: usize = 5;
/// An account may have one in this many connections of a listener.
const ACCOUNT_DIVISOR: usize = 8;
/// The least share of an account. Its limits on JMAP and DAV requests add up to about this number.
const ACCOUNT_MIN: usize = 96;

/// Creates the pool of the logins on a listener that has this many `connections`.
pub(crate) fn login_pool(name: &str, connections: usize) -> Pool {
    let total = connections - connections / ANONYMOUS_DIVISOR;
    let account = (connections / ACCOUNT_DIVISOR).max(ACCOUNT_MIN);
    Pool::new(name, Shares::new(total, connections.div_ceil(8) * CUSTOMER_EIGHTHS).per_account(account))
}

/// A connection from the network. Its requests carry it as an extension.
pub(crate) struct Connection {
    /// The other end, which may be a reverse proxy.
    pub(crate) address: SocketAddr,
    /// The reverse proxies whose `X-Forwarded-For` is believed.
    pub(crate) proxies: Arc<Networks>,
    logins: Pool,
    signal: Arc<RevocationSignal>,
    /// The last login, with its place in the shares.
    login: Mutex<Option<(AccountId, Permit)>>,
}

impl Connection {
    /// `signal` is the one by which the limiters of the listener end the connection.
    pub(crate) fn new(
        address: SocketAddr,
        proxies: Arc<Networks>,
        logins: Pool,
        signal: Arc<RevocationSignal>,
    ) -> Arc<Connection> {
        Arc::new(Connection { address, proxies, logins, signal, login: Mutex::new(None) })
    }

    /// Notes the start of a request.
    pub(crate) fn begin_request(self: &Arc<Self>) -> InProgress {
        InProgress(Arc::clone(self))
    }

    /// Counts the connection for `account`, and keeps it until the end of the response.
    ///
    /// # Errors
    /// A temporary error that names the share which is used up.
    pub(crate) fn log_in(&self, directory: &Directory, account: AccountId) -> Result<(), ApiError> {
        let mut login = self.login.lock();
        login.take_if(|(before, _)| *before != account);
        if login.is_none() {
            let is_operator = directory.account(account).is_some_and(|one| one.role == Role::Operator);
            let claimant =
                if is_operator { Claimant::UNRESTRICTED } else { Claimant::account(directory, account) };
            *login = Some((account, self.logins.try_acquire(claimant, 1).map_err(refusal)?));
        }
        // A connection that is about to close must not begin a change.
        if self.signal.set_standing(Standing::Kept) { Ok(()) } else { Err(refusal(Busy::Pool)) }
    }
}

fn refusal(busy: Busy) -> ApiError {
    let message = match busy {
        Busy::Account => "the account has too many HTTP connections; close some, or try again later",
        Busy::Customer => "the customer's accounts have too many HTTP connections; try again later",
        Busy::Pool => "the server has too many HTTP connections; try again later",
    };
    ApiError::TooManyConnections(message)
}

/// A request whose response has not ended. HTTP/1.1 has one at a time on a connection.
pub(crate) struct InProgress(Arc<Connection>);

impl InProgress {
    /// Lets the request last until the body of `response` has been sent or dropped.
    pub(crate) fn end_with(self, response: Response) -> Response {
        response.map(|body| Body::new(Sending { body, _request: self }))
    }
}

impl Drop for InProgress {
    fn drop(&mut self) {
        let connection = &self.0;
        let mut login = connection.login.lock();
        let is_proxy = connection.proxies.contain(connection.address.ip());
        if login.is_some() {
            connection.signal.set_standing(Standing::Active);
        } else if !is_proxy {
            connection.signal.set_standing(Standing::Anonymous);
        }
        if is_proxy {
            *login = None;
        }
    }
}

struct Sending {
    body: Body,
    _request: InProgress,
}

impl hyper::body::Body for Sending {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
