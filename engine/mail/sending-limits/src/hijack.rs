//! Decides whether an account's outgoing mail suggests a hijack, and places the hold.
//!
//! Every rule requires many first-time recipients, so mail to an account's usual correspondents
//! never triggers a hold, whatever its volume, content or bounces.

use crate::usage::{Activity, HISTORY_DAYS, SentCounts, Subject};
use crate::{Limiter, Settings};
use estafette_directory::Change;
use estafette_storage::now_ms;
use estafette_types::AccountId;

/// By how much the first-time recipients of one hour must exceed the account's busiest day.
const BURST_FACTOR: u32 = 3;

/// Returns the reasons for a hold, with their figures; `None` if there is none.
fn suspicion(activity: &Activity, settings: &Settings) -> Option<String> {
    let windows = [(activity.hour, "the last hour"), (activity.day, "the last 24 hours")];
    let reasons = [
        burst(activity, settings),
        windows.iter().find_map(|(counts, window)| bounces(counts, activity, window, settings)),
        spam(&activity.day, settings),
    ];
    let reasons: Vec<String> = reasons.into_iter().flatten().collect();
    (!reasons.is_empty()).then(|| reasons.join("; "))
}

fn reaches(count: u32, threshold: u32) -> bool {
    threshold > 0 && count >= threshold
}

fn burst(activity: &Activity, settings: &Settings) -> Option<String> {
    let (new, usual) = (activity.hour.new_recipients, activity.busiest_day);
    (reaches(new, settings.hijack_new_recipients) && new >= usual.saturating_mul(BURST_FACTOR)).then(|| {
        format!("{new} new recipients in the last hour, against at most {usual} a day in {HISTORY_DAYS} days")
    })
}

/// Requiring new recipients spares a program that keeps writing to one wrong address.
fn bounces(counts: &SentCounts, activity: &Activity, window: &str, settings: &Settings) -> Option<String> {
    let SentCounts { bounces, recipients, .. } = *counts;
    // A bounce can arrive long after its message has left the hour.
    let recipients = if recipients < bounces { activity.day.recipients.max(bounces) } else { recipients };
    let percent = (u64::from(bounces) * 100).checked_div(recipients.into())?;
    let is_suspect = reaches(bounces.min(activity.day.new_recipients), settings.hijack_bounces)
        && percent >= settings.hijack_bounce_percent.into();
    is_suspect.then(|| format!("{bounces} of {recipients} recipients ({percent}%) bounced in {window}"))
}

/// Requiring half of the new recipients spares a large sender the filter's false positives.
fn spam(day: &SentCounts, settings: &Settings) -> Option<String> {
    let SentCounts { spam_recipients: spam, new_recipients: new, .. } = *day;
    (reaches(spam, settings.hijack_spam_recipients) && spam >= new / 2)
        .then(|| format!("mail to {spam} of {new} new recipients in the last 24 hours scored as spam"))
}

impl Limiter {
    /// Holds the account's outgoing mail if there is reason to. After a failure, the account's next
    /// message leads to another attempt.
    pub(crate) async fn hold_if_suspected(&self, account: AccountId) {
        if self.reason_to_hold(account).is_none() {
            return;
        }
        let _holding = self.holding.lock().await;
        let Some(reason) = self.reason_to_hold(account) else { return };
        let change = Change::HoldSending { account, reason: reason.clone() };
        let held = Box::pin(self.mail.peers().system_change(change)).await;
        let username = self.directory().read().account(account).map(|account| account.username.to_string());
        match held {
            Ok(_) => {
                tracing::warn!(account = username, reason, "account may be hijacked; outgoing mail is held")
            }
            Err(error) => tracing::error!(account = username, reason, %error, "cannot hold outgoing mail"),
        }
    }

    fn reason_to_hold(&self, account: AccountId) -> Option<String> {
        let settings = self.settings.load();
        let from_ms = {
            let directory = self.directory().read();
            let sending = directory.account_sending(account);
            if !settings.enabled || sending.hold.is_some() || directory.account(account).is_none() {
                return None;
            }
            sending.released_ms.saturating_add(settings.hijack_grace.millis())
        };
        if now_ms() < from_ms {
            return None;
        }
        let activity = self.activity_since(&self.unreplicated.lock(), Subject::Account(account), from_ms);
        suspicion(&activity, &settings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict on one hour with these recipients, new recipients, bounces and spam recipients.
    fn verdict(figures: [u32; 4], busiest_day: u32) -> Option<String> {
        let [recipients, new_recipients, bounces, spam_recipients] = figures;
        let counts = SentCounts {
            messages: 1,
            recipients,
            new_recipients,
            bounces,
            spam_recipients,
            forwarded_recipients: 9_000,
        };
        suspicion(&Activity { busiest_day, ..Activity::default() }.plus(counts), &Settings::default())
    }

    #[test]
    fn ordinary_use_is_not_suspect() {
        for (what, figures, busiest_day) in [
            ("a new user announces the address", [150, 150, 12, 0], 0),
            ("a club newsletter that the filter dislikes", [900, 15, 40, 15], 20),
            ("a few typos", [6, 5, 4, 0], 3),
            ("a program writes to a wrong address", [200, 1, 200, 0], 0),
            ("a shop's busy hour, with false positives", [290, 280, 9, 25], 150),
            ("nothing", [0, 0, 0, 0], 0),
        ] {
            assert_eq!(verdict(figures, busiest_day), None, "{what}");
        }
    }

    #[test]
    fn each_signal_suffices_and_is_explained() {
        let burst = "200 new recipients in the last hour, against at most 12 a day in 100 days";
        assert_eq!(verdict([200, 200, 0, 0], 12).unwrap(), burst);
        assert_eq!(
            verdict([60, 60, 20, 0], 500).unwrap(),
            "20 of 60 recipients (33%) bounced in the last hour"
        );
        assert!(verdict([30, 30, 0, 20], 500).unwrap().starts_with("mail to 20 of 30 new recipients"));
        assert_eq!(verdict([200, 200, 100, 200], 0).unwrap().split("; ").count(), 3);
    }

    #[test]
    fn late_bounces_are_compared_with_the_whole_day() {
        let hour = SentCounts { bounces: 25, ..SentCounts::default() };
        let day = |recipients| SentCounts { recipients, new_recipients: 50, ..hour };
        let late = |recipients| Activity { hour, day: day(recipients), busiest_day: 0 };
        assert!(suspicion(&late(50), &Settings::default()).is_some());
        assert_eq!(suspicion(&late(900), &Settings::default()), None);
        assert_eq!(suspicion(&late(50), &Settings { hijack_bounces: 0, ..Settings::default() }), None);
    }
}
