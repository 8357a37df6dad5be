//! Greylisting (RFC 6647): defers the first attempt of an unknown sender. Mail servers retry,
//! whereas most spam software does not.
//!
//! A sender that SPF or DKIM authenticates runs a real mail server, and is delayed only if its
//! reputation is bad. Signatures are known only after DATA, so the decision waits until then for
//! every sender that may turn out to be authenticated. All others are deferred at RCPT.

use super::envelope_checks::{Caller, Rejection, refuse};
use super::stats::{Run, waited};
use crate::SpamFilter;
use estafette_model::phrase;
use estafette_smtp::Reply;
use estafette_spam_checks::evidence::AuthResult;
use estafette_spam_checks::identity::address_name;
use estafette_spam_checks::network::is_domain;
use estafette_spam_checks::registrable_domain;
use estafette_spam_checks::state::{Audience, Event, GreylistStatus, Reputation, Triplet};
use estafette_spam_checks::verdict::Class;
use estafette_storage::now_ms;
use std::time::Instant;

pub(crate) const STAGE: &str = "greylist";
/// The most recipients per transaction whose decision waits for DATA. Others are decided at RCPT.
const POSTPONED_MAX: usize = 100;

/// What is known at RCPT about the authentication of the envelope sender's domain.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sender {
    /// SPF authorizes the client.
    Authorized,
    /// SPF did not pass, but a DKIM signature is likely.
    MaySign,
    Unauthenticated,
}

/// The greylisting state of one mail transaction, from MAIL to the end of data (RFC 5321 §3.3).
#[derive(Default)]
pub struct MailTransaction {
    /// It is cached so that a DNS timeout is not repeated for each recipient.
    sender: Option<Sender>,
    /// The triplets that are deferred after DATA unless the message is authenticated.
    postponed: Vec<Triplet>,
}

impl SpamFilter {
    /// Greylists one recipient.
    pub(crate) async fn greylist(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        sender: &str,
        recipient: &str,
    ) -> Result<(), Rejection> {
        let mut triplet = Triplet::new(caller.client, None, sender, recipient);
        let mut run = Run::default();
        if run.timed(STAGE, || self.has_waited(&triplet)) {
            return self.check_triplet(triplet);
        }
        // For the null sender, SPF checks the HELO name (RFC 7208 §2.4).
        let domain = sender.rsplit_once('@').map_or(caller.hello, |(_, domain)| domain).to_ascii_lowercase();
        if transaction.sender.is_none() {
            transaction.sender = Some(Box::pin(self.look_up_sender(caller, sender, &domain)).await);
        }
        let is_authorized = transaction.sender == Some(Sender::Authorized);
        // Large senders retry from other addresses, so all clients that pass SPF share one triplet.
        if is_authorized {
            triplet = Triplet::new(caller.client, Some(&domain), sender, recipient);
        }
        let name = if self.is_shared_domain(&domain) { address_name(sender) } else { domain };
        let may_be_exempt =
            transaction.sender != Some(Sender::Unauthenticated) && !self.has_bad_reputation(&name);
        if may_be_exempt && !self.has_waited(&triplet) {
            if transaction.postponed.len() < POSTPONED_MAX {
                transaction.postponed.push(triplet);
                return Ok(());
            }
            if is_authorized {
                count("passed");
                return Ok(());
            }
        }
        self.check_triplet(triplet)
    }

    /// Decides the recipients that were postponed at RCPT, now that the name of the `authenticated` sender
    /// is known.
    ///
    /// # Errors
    /// A 451 reply if a triplet has to wait, and the sender is unauthenticated or has a bad
    /// reputation.
    pub fn finish_greylisting(
        &self,
        caller: &Caller<'_>,
        transaction: MailTransaction,
        authenticated: Option<&str>,
    ) -> Result<(), Reply> {
        let is_exempt = || match authenticated {
            Some(name) => !self.has_bad_reputation(name),
            None => transaction.sender == Some(Sender::Authorized),
        };
        if transaction.postponed.is_empty() || is_exempt() {
            transaction.postponed.iter().for_each(|_| count("passed"));
            return Ok(());
        }
        let mut reply = Ok(());
        for triplet in transaction.postponed {
            if let Err(refused) = self.check_triplet(triplet) {
                reply = Err(refuse(caller, refused));
            }
        }
        reply
    }

    /// Checks SPF and, if that does not pass, looks for signs that `domain` signs its mail.
    async fn look_up_sender(&self, caller: &Caller<'_>, sender: &str, domain: &str) -> Sender {
        let Some(network) = self.network().filter(|_| is_domain(domain)) else {
            return Sender::Unauthenticated;
        };
        let began = Instant::now();
        let found = match network.spf(caller.client, caller.hello, sender).await {
            AuthResult::Pass => Sender::Authorized,
            // Mailing services use a subdomain for bounces, and sign with another name.
            _ if registrable_domain(domain) != domain
                || self.is_shared_domain(domain)
                || self.reputation(domain, Audience::Everybody).is_some() =>
            {
                Sender::MaySign
            }
            AuthResult::Unknown => Sender::Unauthenticated,
            _ if network.may_sign(domain).await => Sender::MaySign,
            _ => Sender::Unauthenticated,
        };
        waited(STAGE, began.elapsed());
        found
    }

    /// Accepts a triplet whose delay has passed, and defers any other.
    fn check_triplet(&self, triplet: Triplet) -> Result<(), Rejection> {
        match self.grey(&triplet) {
            known @ (GreylistStatus::Ready | GreylistStatus::Trusted) => self.pass(known, triplet),
            // The triplet cannot be stored, so every retry would be deferred again.
            GreylistStatus::New if self.is_replication_stalled() => {
                count("unchecked");
                Ok(())
            }
            GreylistStatus::New => {
                self.publish_rejection(Event::Tried(triplet));
                count("new");
                Err(defer(self.settings().greylist_delay.millis().div_ceil(1000)))
            }
            GreylistStatus::Waiting { left_ms } => {
                count("pending");
                Err(defer(left_ms.div_ceil(1000)))
            }
        }
    }
}

impl SpamFilter {
    /// Returns the current reputation of a domain, or of an address at a shared one.
    /// Takes the read lock of the shared state.
    pub(crate) fn reputation(&self, domain: &str, audience: Audience) -> Option<Reputation> {
        self.state.read().reputation(domain, audience, now_ms())
    }

    fn has_bad_reputation(&self, domain: &str) -> bool {
        self.reputation(domain, Audience::Everybody).is_some_and(Reputation::is_bad)
    }

    fn has_waited(&self, triplet: &Triplet) -> bool {
        matches!(self.grey(triplet), GreylistStatus::Ready | GreylistStatus::Trusted)
    }

    fn grey(&self, triplet: &Triplet) -> GreylistStatus {
        let limits = self.limits();
        let delay_ms = self.settings().greylist_delay.millis();
        self.state.read().grey(triplet, now_ms(), delay_ms, limits.grey_trusted_ms)
    }

    fn pass(&self, known: GreylistStatus, triplet: Triplet) -> Result<(), Rejection> {
        count(if known == GreylistStatus::Trusted { "trusted" } else { "passed" });
        if !self.state.read().is_renewed(&triplet, now_ms()) {
            self.publish(Event::Passed(triplet));
        }
        Ok(())
    }
}

fn count(state: &'static str) {
    metrics::counter!("estafette_greylist_checks_total", "result" => state).increment(1);
}

fn defer(seconds: u64) -> Rejection {
    let wait = if seconds > 90 {
        phrase!("minutes", count = seconds.div_ceil(60).to_string())
    } else {
        phrase!("seconds", count = seconds.to_string())
    };
    Rejection {
        stage: STAGE,
        description: phrase!("greylisted", wait = wait.clone()),
        reply: Reply::new(451, (4, 7, 1), format!("Greylisted, please try again in {wait}")),
        class: Class::Ham,
    }
}
