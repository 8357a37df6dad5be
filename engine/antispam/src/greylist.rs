//! Greylisting (RFC 6647): defers the first attempt of an unknown sender at RCPT. Mail servers
//! retry, whereas most spam software does not.

use super::envelope_checks::{Caller, Rejection};
use super::stats::{Run, waited};
use crate::Antispam;
use estafette_filter::evidence::AuthResult;
use estafette_filter::state::{Event, GreylistStatus, Reputation, Triplet};
use estafette_filter::verdict::Class;
use estafette_smtp::Reply;
use estafette_storage::now_ms;
use std::time::Instant;

const STAGE: &str = "greylist";
/// The most recipients per transaction whose decision waits for DKIM. Others are deferred at RCPT.
const POSTPONED_MAX: usize = 100;

/// The greylisting state of one mail transaction, from MAIL to the end of data (RFC 5321 §3.3).
#[derive(Default)]
pub struct MailTransaction {
    /// Whether SPF passed. It is cached so that a DNS timeout is not repeated for each recipient.
    spf_passes: Option<bool>,
    /// Deferrals that are postponed because the sender's domain has a good reputation, and a DKIM
    /// signature may still authenticate it.
    postponed: Vec<(String, Rejection)>,
}

impl Antispam {
    /// Greylists one recipient.
    pub(crate) async fn greylist(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        sender: &str,
        recipient: &str,
    ) -> Result<(), Rejection> {
        let plain = Triplet::new(caller.client, None, sender, recipient);
        let mut run = Run::default();
        let known = run.timed(STAGE, || self.grey(&plain));
        if matches!(known, GreylistStatus::Ready | GreylistStatus::Trusted) {
            return self.pass(known, plain);
        }
        // Large senders retry from other addresses, so all clients that pass SPF share one triplet.
        if transaction.spf_passes.is_none() {
            transaction.spf_passes = Some(Box::pin(self.spf_passes(caller, sender)).await);
        }
        let domain = sender.rsplit('@').next().unwrap_or_default().to_ascii_lowercase();
        let has_good_reputation = self.has_good_reputation(&domain);
        let (triplet, known) = match transaction.spf_passes {
            Some(true) if has_good_reputation => (plain, GreylistStatus::Ready),
            Some(true) => {
                let triplet = Triplet::new(caller.client, Some(&domain), sender, recipient);
                (triplet, run.timed(STAGE, || self.grey(&triplet)))
            }
            _ => (plain, known),
        };
        let refused = match known {
            GreylistStatus::Ready | GreylistStatus::Trusted => return self.pass(known, triplet),
            // The triplet cannot be stored, so every retry would be deferred again.
            GreylistStatus::New if self.is_replication_stalled() => {
                count("unchecked");
                return Ok(());
            }
            GreylistStatus::New => {
                self.publish_rejection(Event::Tried(triplet));
                count("new");
                defer(self.config.greylist_delay.millis().div_ceil(1000), true)
            }
            GreylistStatus::Waiting { left_ms } => {
                count("pending");
                defer(left_ms.div_ceil(1000), false)
            }
        };
        if !has_good_reputation || transaction.postponed.len() >= POSTPONED_MAX {
            return Err(refused);
        }
        transaction.postponed.push((recipient.to_owned(), refused));
        Ok(())
    }

    /// Decides the deferrals that were postponed at RCPT, now that the authenticated domain is
    /// known.
    ///
    /// # Errors
    /// A 451 reply if deferrals are pending and no domain with a good reputation is authenticated.
    pub fn finish_greylisting(
        &self,
        caller: &Caller<'_>,
        transaction: MailTransaction,
        authenticated: Option<&str>,
    ) -> Result<(), Reply> {
        if transaction.postponed.is_empty()
            || authenticated.is_some_and(|domain| self.has_good_reputation(domain))
        {
            transaction.postponed.iter().for_each(|_| count("passed"));
            return Ok(());
        }
        let mut reply = Ok(());
        for (number, (recipient, refused)) in transaction.postponed.into_iter().enumerate() {
            let trace = format!("{}.{number}", caller.trace);
            reply = Err(self.refuse(&Caller { trace: &trace, ..*caller }, &[recipient], refused));
        }
        reply
    }

    /// Returns whether SPF authorizes the client for the sender's domain.
    async fn spf_passes(&self, caller: &Caller<'_>, sender: &str) -> bool {
        let Some(network) = self.network().filter(|_| !sender.is_empty()) else { return false };
        let began = Instant::now();
        let check = network.spf(caller.client, caller.hello, sender).await;
        waited(STAGE, began.elapsed());
        check == AuthResult::Pass
    }
}

impl Antispam {
    fn has_good_reputation(&self, domain: &str) -> bool {
        self.state.read().reputation(domain).is_some_and(Reputation::is_good)
    }

    fn grey(&self, triplet: &Triplet) -> GreylistStatus {
        let limits = self.limits();
        let delay_ms = self.config.greylist_delay.millis();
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

/// Only the first attempt (`is_new`) gets a trace.
fn defer(seconds: u64, is_new: bool) -> Rejection {
    let wait =
        if seconds > 90 { format!("{} minutes", seconds.div_ceil(60)) } else { format!("{seconds} seconds") };
    Rejection {
        stage: STAGE,
        description: format!("the unknown sender was greylisted and may retry in {wait}"),
        reply: Reply::new(451, (4, 7, 1), format!("Greylisted, please try again in {wait}")),
        class: Class::Ham,
        is_traced: is_new,
    }
}
