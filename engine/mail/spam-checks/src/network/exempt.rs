//! The lookups for a client whose address and envelope are not checked: signatures and links.
//!
//! Invariants: SPF is not evaluated, so DMARC can pass but never fail. A network without DNS delays
//! such mail only once in every [`PAUSE`].

use super::{Network, Query, SignedInput};
use crate::evidence::{Answer, AuthResult, Authentication, DmarcPolicy, ListResponse, Listings, Lookups};
use futures_util::future::join;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The time for which these lookups are skipped after no blocklist has answered. The sender's own name
/// servers cannot cause that.
const PAUSE: Duration = Duration::from_secs(30);
const NO_DNS: &str = "DNS does not respond";

/// The time at which no blocklist answered.
#[derive(Default)]
pub(super) struct Outage(Mutex<Option<Instant>>);

impl Outage {
    fn is_current(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|since| since.elapsed() < PAUSE)
    }

    fn note(&self, found: &Listings) {
        let silent = found.items.iter().filter(|item| item.response == ListResponse::Silent).count();
        if silent > 0 && silent == found.lists * found.names {
            *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
        }
    }
}

impl Network {
    pub(super) async fn look_at_content(&self, query: Query<'_>) -> Lookups {
        let authentication = self.authenticate(query);
        if self.outage.is_current() {
            let uribl = self.unanswered(query.domains);
            return Lookups { authentication: authentication.await, uribl, ..Lookups::default() };
        }
        let (authentication, uribl) = join(authentication, self.look_at_domains(query.domains)).await;
        self.outage.note(&uribl);
        Lookups { authentication, uribl, ..Lookups::default() }
    }

    /// Verifies DKIM and ARC, if the message is signed.
    pub(super) async fn verify_signatures(&self, query: Query<'_>) -> Answer<Authentication> {
        if matches!(query.message, SignedInput::Unsigned(_)) {
            return Answer::NotAsked;
        }
        let signed = query.message.parse().filter(|(message, _)| !message.dkim_signatures().is_empty());
        let Some((message, author)) = signed else { return Answer::NotAsked };
        if self.outage.is_current() {
            return Answer::Failed(NO_DNS.to_owned());
        }
        let began = tokio::time::Instant::now();
        let mut found = self.by_all(query, message, &author, began).await;
        (self.settings.waited)("spf_dkim", began.elapsed());
        found.spf = AuthResult::Unknown;
        found.dmarc_evaluation = None;
        if found.dmarc != AuthResult::Pass {
            found.dmarc = AuthResult::None;
            found.dmarc_policy = DmarcPolicy::None;
        }
        Answer::Got(found)
    }
}
