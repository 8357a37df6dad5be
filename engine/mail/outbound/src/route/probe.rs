//! Tests the relay hosts of the settings, without sending mail.

use super::{RelayProtocol, RelayTarget, Route, Router, Routing, Source, Tried, Undeliverable};
use crate::{TlsRequirement, Transcript};
use estafette_egress::Net;
use futures_util::StreamExt;

/// The number of relay hosts that are tested at the same time.
const CONCURRENT_MAX: usize = 16;

impl Router {
    /// Opens a session with the relay host of `routing` and with that of each route, logs in and quits.
    /// Returns what has worked, in sentences.
    ///
    /// # Errors
    /// The sentences that say what has failed.
    #[crate::boxed]
    pub async fn test_relay(net: Net, routing: Routing) -> Result<String, String> {
        let mut targets: Vec<RelayTarget> = Vec::new();
        for target in routing.relay.iter().chain(routing.rules.iter().flat_map(|rule| &rule.relay)) {
            if !targets.contains(target) {
                targets.push(target.clone());
            }
        }
        if targets.is_empty() {
            return Err("relay.host is empty, and no route has a host".to_owned());
        }
        let router = Router::new(net, routing).map_err(|error| error.to_string())?;
        let tests = futures_util::stream::iter(targets).map(|target| router.test_target(target));
        let results: Vec<Result<String, String>> = tests.buffered(CONCURRENT_MAX).collect().await;
        let failures: Vec<String> = results.iter().filter_map(|result| result.clone().err()).collect();
        if !failures.is_empty() {
            return Err(failures.join("; "));
        }
        Ok(results.into_iter().flatten().collect::<Vec<_>>().join(" "))
    }

    async fn test_target(&self, target: RelayTarget) -> Result<String, String> {
        let login = if target.login.is_some() { "The login was accepted." } else { "No login was tried." };
        let by_protocol = if target.protocol == RelayProtocol::Lmtp { " by LMTP" } else { "" };
        let route = Route::relay(&self.net, target).map_err(|error| error.to_string())?;
        let source = Source::default();
        let mut tried = Tried::default();
        let mut transcript = Transcript::default();
        let connected = self.connect(&route, &source, TlsRequirement::Default, &mut tried, &mut transcript);
        let connection = connected.await.map_err(|failure| describe(&route, &failure))?;
        let tls = connection.tls();
        connection.quit().await;
        Ok(format!("Connected to {}{by_protocol} (TLS: {tls}). {login}", route.site()))
    }
}

fn describe(route: &Route, failure: &Undeliverable) -> String {
    // An LMTP server does not know EHLO, and an SMTP server does not know LHLO (RFC 2033 §4.1).
    let is_unknown_command = matches!(failure.reply.code, 500 | 502);
    let hint = if is_unknown_command { " (check whether the host speaks SMTP or LMTP)" } else { "" };
    format!("{}: {}{hint}", route.site(), failure.reply)
}
