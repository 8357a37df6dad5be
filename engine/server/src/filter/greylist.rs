//! F-1 at RCPT: unknown senders are put off once; servers try again, programs that send spam mostly do not.

use super::Filters;
use super::door::{Caller, Refused};
use super::meters::{Run, waited};
use crate::engine::{Engine, now_ms};
use estafette_filter::evidence::Check;
use estafette_filter::memory::{Grey, Note, Standing, Triplet};
use std::time::Instant;

const STAGE: &str = "greylist";

impl Engine {
    /// Whether a sender may write to a recipient now.
    pub(super) async fn greylist(
        &self,
        caller: &Caller<'_>,
        sender: &str,
        recipient: &str,
    ) -> Result<(), Refused> {
        let filters = &self.filters;
        let plain = Triplet::new(caller.client, None, sender, recipient);
        let mut run = Run::default();
        let known = run.timed(STAGE, || filters.grey(&plain));
        if matches!(known, Grey::Ready | Grey::Trusted) {
            return filters.pass(known, plain);
        }
        // Large senders try again from other addresses: all that SPF lets send for the domain count as one.
        let (triplet, known) = match self.pool(caller, sender).await {
            Some(domain) => {
                let standing = filters.memory.read().standing(&domain);
                if standing.is_some_and(Standing::is_good) {
                    return filters.pass(Grey::Ready, plain);
                }
                let triplet = Triplet::new(caller.client, Some(&domain), sender, recipient);
                (triplet, run.timed(STAGE, || filters.grey(&triplet)))
            }
            None => (plain, known),
        };
        match known {
            Grey::Ready | Grey::Trusted => filters.pass(known, triplet),
            Grey::New => {
                filters.note(Note::Tried(triplet));
                count("new");
                Err(put_off(filters.config.greylist_delay_seconds, true))
            }
            Grey::Waiting { left_ms } => {
                count("waiting");
                Err(put_off(left_ms.div_ceil(1000), false))
            }
        }
    }

    /// The sender's domain, if the client may send for it.
    async fn pool(&self, caller: &Caller<'_>, sender: &str) -> Option<String> {
        let domain = sender.rsplit_once('@')?.1.to_ascii_lowercase();
        let began = Instant::now();
        let check = self.filters.network()?.spf(caller.client, caller.hello, sender).await;
        waited(STAGE, began.elapsed());
        (check == Check::Pass).then_some(domain)
    }
}

impl Filters {
    fn grey(&self, triplet: &Triplet) -> Grey {
        let limits = self.limits();
        let delay_ms = self.config.greylist_delay_seconds * 1000;
        self.memory.read().grey(triplet, now_ms(), delay_ms, limits.grey_trusted_ms)
    }

    fn pass(&self, known: Grey, triplet: Triplet) -> Result<(), Refused> {
        count(if known == Grey::Trusted { "trusted" } else { "passed" });
        self.note(Note::Passed(triplet));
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
        reply: format!("greylisted: we do not know you yet, please try again in {wait}"),
        is_for_good: false,
        is_told: is_new,
    }
}
