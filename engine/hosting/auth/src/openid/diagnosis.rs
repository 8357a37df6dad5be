//! Tests a provider for an administrator. A test binds nothing, and counts as no login.

use super::claims::Identity;
use super::remote::Remote;
use super::{Flow, FlowRequest, OpenIdError, Problem};
use crate::Authenticator;
use estafette_directory::{Account, OpenIdProvider};
use futures_util::future::BoxFuture;
use std::sync::Arc;

/// The result of a test.
#[derive(Debug, Default)]
pub struct Diagnosis {
    /// The first fault.
    pub error: Option<OpenIdError>,
    /// Whether the provider can be asked about opaque tokens.
    pub has_introspection: bool,
    /// The holder of the sample token, if that is valid.
    pub identity: Option<Identity>,
    /// The account that the sample token would open.
    pub account: Option<Arc<Account>>,
}

impl Remote {
    async fn diagnose(&self, origin: String, token: &str, found: &mut Diagnosis) -> Result<(), OpenIdError> {
        found.has_introspection = self.fetch().await?.introspection.is_some();
        // A provider authenticates the client before it looks at the code (RFC 6749 §4.1.3).
        let flow = Flow::new(&self.provider, FlowRequest { origin, remember: false, confirms: None })?;
        match self.redeem(&flow, "test").await {
            Err(error) if error.problem != Problem::Code => return Err(error),
            _ if token.is_empty() => return Ok(()),
            _ => {}
        }
        let identity = found.identity.insert(self.examine(token).await?);
        let account = self.account_for(identity)?;
        self.check_cut_off(&account, identity, estafette_directory::Vouching::Token(identity.issued_ms))?;
        found.account = Some(account);
        Ok(())
    }
}

impl Authenticator {
    /// Fetches a provider's documents anew, and checks the client's credentials. Then it checks `token`
    /// as an access token, unless that is empty. `origin` is that of the pages.
    pub fn diagnose_provider<'a>(
        self: &'a Arc<Self>,
        provider: Arc<OpenIdProvider>,
        origin: String,
        token: &'a str,
    ) -> BoxFuture<'a, Diagnosis> {
        Box::pin(async move {
            let remote = Remote { auth: Arc::clone(self), provider };
            let mut found = Diagnosis::default();
            let error = remote.diagnose(origin, token, &mut found).await.err();
            Diagnosis { error, ..found }
        })
    }
}
