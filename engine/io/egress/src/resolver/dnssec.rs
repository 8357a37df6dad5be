//! Finds out whether the resolvers validate DNSSEC, and tells the operator.
//!
//! The probe asks each resolver for the name servers of the root zone, which is signed. A probe
//! that fails changes nothing, and no result of it can make a secure answer insecure.

use super::Resolver;
use hickory_proto::op::Query;
use hickory_proto::rr::{Name, RecordType};
use std::time::Duration;

/// The first interval between probes while a resolver does not answer. It doubles each time.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// What is known about DNSSEC validation. This is for display: DANE depends only on
/// [`super::Answer::secure`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dnssec {
    /// No resolver has answered the probe yet.
    #[default]
    Unknown,
    /// The resolvers are on other hosts, and no setting says to trust them.
    Untrusted,
    /// The resolvers answer without validating.
    NotValidating,
    /// A trusted resolver validates.
    Available,
}

impl Resolver {
    /// The interval between DNSSEC probes when all resolvers have answered.
    pub const PROBE_INTERVAL: Duration = Duration::from_secs(300);

    /// Returns the result of the probes that [`Resolver::check_dnssec`] has made.
    pub fn dnssec(&self) -> Dnssec {
        if !self.servers.are_trusted {
            return Dnssec::Untrusted;
        }
        self.servers.list.iter().map(|server| *server.dnssec.lock()).max().unwrap_or_default()
    }

    /// Probes the trusted resolvers, logs a change, and returns the pause before the next call. `last`
    /// holds the result and the retry interval of the previous call.
    pub async fn check_dnssec(&self, last: &mut Option<(Dnssec, Duration)>) -> Duration {
        let all_answered = !self.servers.are_trusted || self.probe().await;
        let state = self.dnssec();
        let retry = last.map_or(RETRY_INTERVAL, |(_, retry)| Self::PROBE_INTERVAL.min(retry * 2));
        metrics::gauge!("estafette_dnssec_available").set(u8::from(state == Dnssec::Available));
        if last.replace((state, retry)).is_none_or(|(logged, _)| logged != state) {
            self.log(state);
        }
        if all_answered { Self::PROBE_INTERVAL } else { retry }
    }

    /// Returns whether every resolver has answered.
    pub(super) async fn probe(&self) -> bool {
        let query = Query::query(Name::root(), RecordType::NS);
        let mut all_answered = true;
        let mut results = Vec::new();
        for server in &self.servers.list {
            match self.servers.ask_one(server, &query, self.servers.timeout.value()).await {
                Ok((answer, _)) if answer.secure => results.push((server, Dnssec::Available)),
                Ok(_) => results.push((server, Dnssec::NotValidating)),
                Err(_) => all_answered = false,
            }
        }
        for (server, result) in results {
            *server.dnssec.lock() = result;
        }
        all_answered
    }

    fn log(&self, state: Dnssec) {
        let resolvers: Vec<String> =
            self.servers.list.iter().map(|server| server.address.to_string()).collect();
        let resolvers = resolvers.join(",");
        match state {
            Dnssec::Available => tracing::info!(resolvers, "DNSSEC validation is available; DANE is enabled"),
            Dnssec::NotValidating => tracing::warn!(
                resolvers,
                "the DNS resolver does not validate DNSSEC, so DANE is skipped; use one that does, such as Unbound"
            ),
            Dnssec::Untrusted => tracing::warn!(
                resolvers,
                "DNSSEC results of a resolver on another host are not trusted, so DANE is skipped; run a \
                 validating resolver on loopback, or set dns.trust_ad"
            ),
            Dnssec::Unknown => tracing::warn!(
                resolvers,
                "the DNS resolver does not answer; mail that needs DNS is deferred until it does"
            ),
        }
    }
}
