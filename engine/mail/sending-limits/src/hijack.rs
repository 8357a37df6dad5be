//! Decides whether an account's outgoing mail suggests a hijack, and places the hold.
//!
//! Mail to an account's usual correspondents never triggers a hold by its volume or bounces, and its
//! content weighs less. A report that may be forged never triggers a hold.
//! Detection continues under a confirmable hold, and replaces it when another rule matches.

use crate::texts::TextCounts;
use crate::usage::{Activity, DAY_MS, HISTORY_DAYS, HOUR_SLOTS, SLOT_MS, SentCounts, Subject};
use crate::{Limiter, Settings};
use estafette_directory::{Change, MailingEnd};
use estafette_storage::now_ms;
use estafette_types::AccountId;

/// By how much the first-time recipients of one hour must exceed the account's busiest day.
const BURST_FACTOR: u32 = 3;
/// Spam must have gone to one in so many new recipients. The filter misses much of a varied campaign,
/// and is wrong about a few percent of a large sender's mail.
const SPAM_ONE_IN: u32 = 5;
/// So many known recipients of spam weigh as much as a new one, because people pass spam on as a warning.
const KNOWN_PER_NEW: u32 = 2;
/// With known recipients, spam must have gone to one in so many of all recipients. The share is small,
/// because repeated mail to the same addresses dilutes it.
const KNOWN_SPAM_ONE_IN: u32 = 20;
/// So many texts that are nearly spam weigh as much as one that is spam.
const NEARLY_SPAM_PER_SPAM: u32 = 3;
/// Suspect texts must weigh as much as one spam in so many messages to new recipients. The filter is wrong
/// about some of the many texts of a busy account.
const SPAM_TEXT_ONE_IN: u32 = 7;

/// The grounds for a hold.
#[derive(Debug, PartialEq, Eq)]
struct Suspicion {
    /// The rules that match, with their figures.
    reason: String,
    /// Whether an honest mailing would explain all of it.
    is_confirmable: bool,
}

/// Applies the rules. A burst, or a mailing that is held or confirmed, must not dilute the share of spam.
fn suspicion(activity: &Activity, has_mailing: bool, settings: &Settings) -> Option<Suspicion> {
    let hour = activity.hour.minus(activity.unproven_hour);
    let day = activity.day.minus(activity.unproven_day);
    let windows = [(hour, "the last hour"), (day, "the last 24 hours")];
    let burst = burst(activity, settings);
    let abuse = [
        windows.iter().find_map(|(counts, window)| bounces(counts, activity, window, settings)),
        spam(&day, has_mailing || burst.is_some(), settings)
            .or_else(|| known_spam(activity, settings))
            .or_else(|| spam_texts(activity, settings)),
        crate::feedback::complaints(&day, settings),
    ];
    let is_confirmable = abuse.iter().all(Option::is_none);
    let reasons: Vec<String> = burst.into_iter().chain(abuse.into_iter().flatten()).collect();
    (!reasons.is_empty()).then(|| Suspicion { reason: reasons.join("; "), is_confirmable })
}

fn reaches(count: u32, threshold: u32) -> bool {
    threshold > 0 && count >= threshold
}

fn burst(activity: &Activity, settings: &Settings) -> Option<String> {
    let new = activity.hour.new_recipients;
    let usual = activity.busiest_day;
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

fn spam(day: &SentCounts, at_any_share: bool, settings: &Settings) -> Option<String> {
    let SentCounts { spam_recipients: spam, new_recipients: new, .. } = *day;
    // A message is scored before its recipients are counted.
    let new = new.max(spam);
    (reaches(spam, settings.hijack_spam_recipients) && (at_any_share || spam >= new / SPAM_ONE_IN))
        .then(|| format!("mail to {spam} of {new} new recipients in the last 24 hours scored as spam"))
}

fn known_spam(activity: &Activity, settings: &Settings) -> Option<String> {
    let new = activity.day.spam_recipients;
    let known = activity.known_spam;
    // One known recipient must not lower the share that `spam` requires of the new ones.
    let new = if new >= activity.day.new_recipients / SPAM_ONE_IN { new } else { 0 };
    let spam = new.saturating_add(known);
    let weight = new.saturating_add(known / KNOWN_PER_NEW);
    let all = activity.day.recipients.max(spam);
    (reaches(weight, settings.hijack_spam_recipients) && spam >= all / KNOWN_SPAM_ONE_IN)
        .then(|| format!("mail to {spam} of {all} recipients in the last 24 hours scored as spam"))
}

/// One text never matches, so a mailing that the filter dislikes is left to [`spam`]. Neither do texts
/// of which none is spam, because a footer can give half the score to all mail of an honest account.
fn spam_texts(activity: &Activity, settings: &Settings) -> Option<String> {
    let TextCounts { spam, nearly_spam } = activity.texts;
    if spam == 0 {
        return None;
    }
    let weight = spam.saturating_add(nearly_spam / NEARLY_SPAM_PER_SPAM);
    let messages_max = activity.day.messages.min(activity.day.new_recipients);
    (reaches(weight, settings.hijack_spam_texts) && weight >= messages_max / SPAM_TEXT_ONE_IN).then(|| {
        format!(
            "{spam} different texts to new recipients in the last 24 hours scored as spam, and {nearly_spam} nearly"
        )
    })
}

impl Limiter {
    /// Holds the account's outgoing mail if there is reason to. After a failure, the account's next
    /// message leads to another attempt.
    pub(crate) async fn hold_if_suspected(&self, account: AccountId) {
        if self.reason_to_hold(account).is_none() {
            return;
        }
        self.in_task(move |limiter| async move { limiter.hold_in_turn(account).await }).await;
    }

    async fn hold_in_turn(&self, account: AccountId) {
        let _holding = self.holding.lock().await;
        let Some(Suspicion { reason, is_confirmable }) = self.reason_to_hold(account) else { return };
        let change = match is_confirmable {
            true => Change::HoldMailing { account, reason: reason.clone() },
            false => Change::HoldSending { account, reason: reason.clone() },
        };
        let held = Box::pin(self.mail.peers().system_change(change)).await;
        let username = self.directory().read().account(account).map(|account| account.username.to_string());
        match held {
            Ok(_) => {
                tracing::warn!(account = username, reason, "account may be hijacked; outgoing mail is held")
            }
            Err(error) => tracing::error!(account = username, reason, %error, "cannot hold outgoing mail"),
        }
    }

    /// Returns the position in the account's counts up to which a confirmation would reach now.
    ///
    /// # Errors
    /// [`estafette_mailstore::Error::Raft`] if the shared-state group is unavailable.
    #[crate::boxed]
    pub async fn mailing_end(&self, account: AccountId) -> Result<MailingEnd, estafette_mailstore::Error> {
        self.flush_and_detect().await?;
        let slot_ms = now_ms() / SLOT_MS * SLOT_MS;
        let slot = self.activity_since(&self.unreplicated.lock(), Subject::Account(account), slot_ms);
        Ok(MailingEnd { slot_ms, new_recipients: slot.hour.new_recipients })
    }

    fn reason_to_hold(&self, account: AccountId) -> Option<Suspicion> {
        let settings = self.settings.load();
        let (from_ms, is_held, confirmed) = {
            let directory = self.directory().read();
            let sending = directory.account_sending(account);
            let is_final = sending.hold.as_ref().is_some_and(|hold| !hold.confirmable);
            if !settings.enabled || is_final || directory.account(account).is_none() {
                return None;
            }
            let from_ms = sending.released_ms.saturating_add(settings.hijack_grace.millis());
            (from_ms, sending.hold.is_some(), sending.confirmed)
        };
        if now_ms() < from_ms {
            return None;
        }
        let since = |ms| self.activity_since(&self.unreplicated.lock(), Subject::Account(account), ms);
        let mut activity = since(from_ms);
        // The next burst begins after the confirmed mailing, whose bounces and spam still count.
        let is_in_hour = |ms: u64| ms >= from_ms && now_ms().saturating_sub(ms) < HOUR_SLOTS * SLOT_MS;
        if let Some(end) = confirmed.filter(|end| is_in_hour(end.slot_ms)) {
            activity.hour.new_recipients =
                since(end.slot_ms).hour.new_recipients.saturating_sub(end.new_recipients);
        }
        let has_mailing =
            is_held || confirmed.is_some_and(|end| now_ms().saturating_sub(end.slot_ms) < DAY_MS);
        suspicion(&activity, has_mailing, &settings).filter(|found| !(is_held && found.is_confirmable))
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
            ..SentCounts::default()
        };
        suspicion(&Activity { busiest_day, ..Activity::default() }.plus(counts), false, &Settings::default())
            .map(|found| found.reason)
    }

    #[test]
    fn ordinary_use_is_not_suspect() {
        for (what, figures, busiest_day) in [
            ("a new user announces the address", [150, 150, 12, 0], 0),
            ("a club's welcome letter that the filter dislikes", [900, 15, 40, 15], 20),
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
    fn a_few_different_spam_texts_suffice_unless_the_account_is_busy() {
        for (spam, nearly_spam, messages, is_held) in [
            (3, 0, 3, true),
            (1, 6, 20, true),
            (2, 2, 4, false),
            (0, 12, 12, false),
            (1, 0, 19, false),
            (3, 9, 150, false),
        ] {
            let day = SentCounts { messages, new_recipients: messages, ..SentCounts::default() };
            let activity = Activity { day, texts: TextCounts { spam, nearly_spam }, ..Activity::default() };
            let found = suspicion(&activity, false, &Settings::default());
            assert_eq!(
                found.map(|found| found.is_confirmable),
                is_held.then_some(false),
                "{spam} {nearly_spam}"
            );
        }
    }

    #[test]
    fn late_bounces_are_compared_with_the_whole_day() {
        let hour = SentCounts { bounces: 25, ..SentCounts::default() };
        let day = |recipients| SentCounts { recipients, new_recipients: 50, ..hour };
        let late = |recipients| Activity { hour, day: day(recipients), ..Activity::default() };
        assert!(suspicion(&late(50), false, &Settings::default()).is_some());
        assert_eq!(suspicion(&late(900), false, &Settings::default()), None);
        assert_eq!(suspicion(&late(50), false, &Settings { hijack_bounces: 0, ..Settings::default() }), None);
    }
}
