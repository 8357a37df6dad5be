//! F-1 at RCPT: unknown senders are put off once; servers try again, programs that send spam mostly do not.

use super::envelope_checks::{Caller, Refused};
use super::stats::{Run, waited};
use crate::Antispam;
use estafette_filter::evidence::Check;
use estafette_filter::memory::{Grey, Note, Standing, Triplet};
use estafette_filter::verdict::Class;
use estafette_smtp::Reply;
use estafette_storage::now_ms;
use std::time::Instant;

const STAGE: &str = "greylist";
/// Recipients of a transaction that wait for its signature; more are put off at once.
const ON_TRIAL_MAX: usize = 100;

/// What is kept from MAIL to the end of a message (RFC 5321 §3.3).
#[derive(Default)]
pub struct MailTransaction {
    /// SPF lets the client send. Asked once, so that silent name servers do not delay each recipient.
    is_of_pool: Option<bool>,
    /// Recipients who would be put off, had the sender's domain no good past: a signature may yet prove it.
    on_trial: Vec<(String, Refused)>,
}

impl Antispam {
    /// Whether a sender may write to a recipient now.
    pub(crate) async fn greylist(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        sender: &str,
        recipient: &str,
    ) -> Result<(), Refused> {
        let plain = Triplet::new(caller.client, None, sender, recipient);
        let mut run = Run::default();
        let known = run.timed(STAGE, || self.grey(&plain));
        if matches!(known, Grey::Ready | Grey::Trusted) {
            return self.pass(known, plain);
        }
        // Large senders try again from other addresses: all that SPF lets send for the domain count as one.
        if transaction.is_of_pool.is_none() {
            transaction.is_of_pool = Some(Box::pin(self.is_of_pool(caller, sender)).await);
        }
        let domain = sender.rsplit('@').next().unwrap_or_default().to_ascii_lowercase();
        let has_good_past = self.has_good_past(&domain);
        let (triplet, known) = match transaction.is_of_pool {
            Some(true) if has_good_past => (plain, Grey::Ready),
            Some(true) => {
                let triplet = Triplet::new(caller.client, Some(&domain), sender, recipient);
                (triplet, run.timed(STAGE, || self.grey(&triplet)))
            }
            _ => (plain, known),
        };
        let refused = match known {
            Grey::Ready | Grey::Trusted => return self.pass(known, triplet),
            // It would be new each time that it comes.
            Grey::New if self.is_unheard() => {
                count("unchecked");
                return Ok(());
            }
            Grey::New => {
                self.note_refusal(Note::Tried(triplet));
                count("new");
                put_off(self.config.greylist_delay_seconds, true)
            }
            Grey::Waiting { left_ms } => {
                count("waiting");
                put_off(left_ms.div_ceil(1000), false)
            }
        };
        if !has_good_past || transaction.on_trial.len() >= ON_TRIAL_MAX {
            return Err(refused);
        }
        transaction.on_trial.push((recipient.to_owned(), refused));
        Ok(())
    }

    /// Whether a message is taken now, by the domain that is proved to have sent it.
    pub fn finish_greylisting(
        &self,
        caller: &Caller<'_>,
        transaction: MailTransaction,
        proved: Option<&str>,
    ) -> Result<(), Reply> {
        if transaction.on_trial.is_empty() || proved.is_some_and(|domain| self.has_good_past(domain)) {
            transaction.on_trial.iter().for_each(|_| count("passed"));
            return Ok(());
        }
        let mut reply = Ok(());
        for (number, (recipient, refused)) in transaction.on_trial.into_iter().enumerate() {
            let trace = format!("{}.{number}", caller.trace);
            reply = Err(self.refuse(&Caller { trace: &trace, ..*caller }, &[recipient], refused));
        }
        reply
    }

    /// Whether the client may send for the sender's domain.
    async fn is_of_pool(&self, caller: &Caller<'_>, sender: &str) -> bool {
        let Some(network) = self.network().filter(|_| !sender.is_empty()) else { return false };
        let began = Instant::now();
        let check = network.spf(caller.client, caller.hello, sender).await;
        waited(STAGE, began.elapsed());
        check == Check::Pass
    }
}

impl Antispam {
    fn has_good_past(&self, domain: &str) -> bool {
        self.memory.read().standing(domain).is_some_and(Standing::is_good)
    }

    fn grey(&self, triplet: &Triplet) -> Grey {
        let limits = self.limits();
        let delay_ms = self.config.greylist_delay_seconds * 1000;
        self.memory.read().grey(triplet, now_ms(), delay_ms, limits.grey_trusted_ms)
    }

    fn pass(&self, known: Grey, triplet: Triplet) -> Result<(), Refused> {
        count(if known == Grey::Trusted { "trusted" } else { "passed" });
        if !self.memory.read().is_renewed(&triplet, now_ms()) {
            self.note(Note::Passed(triplet));
        }
        Ok(())
    }
}

fn count(state: &'static str) {
    metrics::counter!("estafette_greylist_total", "state" => state).increment(1);
}

/// `is_new`: nobody was told of it yet.
fn put_off(seconds: u64, is_new: bool) -> Refused {
    let wait =
        if seconds > 90 { format!("{} minutes", seconds.div_ceil(60)) } else { format!("{seconds} seconds") };
    Refused {
        stage: STAGE,
        says: format!("its sender was not known yet, and may come again in {wait}"),
        reply: Reply::new(
            451,
            (4, 7, 1),
            format!("greylisted: we do not know you yet, please try again in {wait}"),
        ),
        class: Class::Good,
        is_told: is_new,
    }
}
