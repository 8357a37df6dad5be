//! Scores the content of an account's mail before it is queued.
//!
//! Invariants:
//! - The sender waits for the score, so no rate of submissions outruns it.
//! - Spam is counted in the shared state before the hold is decided, so further nodes gain nothing.
//! - A node counts a recipient of spam once a day, however often a client repeats a failed submission.

use crate::Limiter;
use crate::admission::count;
use crate::feedback::is_role;
use crate::texts::SuspectText;
use crate::usage::{DAY_MS, Subject};
use bytes::Bytes;
use estafette_directory::FORMAT_V0_2;
use estafette_raft::NewBlob;
use estafette_spam_checks::READ_MAX_BYTES;
use estafette_spam_checks::state::ContactHash;
use estafette_spam_filter::SuspectContent;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use std::collections::HashSet;
use std::sync::Arc;

async fn beginning(blob: NewBlob) -> Option<Vec<Bytes>> {
    let read = move || blob.read(0..blob.len().min(READ_MAX_BYTES as u64));
    let read = tokio::task::spawn_blocking(read).await.ok()?;
    read.inspect_err(|error| tracing::warn!(%error, "cannot read a message for hijack detection")).ok()
}

fn count_scan(result: &'static str) {
    metrics::counter!("estafette_outgoing_scans_total", "result" => result).increment(1);
}

impl Limiter {
    /// Returns the remote recipients of the account in the last 24 hours, on every route.
    fn recipients_today(&self, account: AccountId) -> usize {
        let day = self.activity(Subject::Account(account)).day;
        day.recipients.saturating_add(day.forwarded_recipients) as usize
    }

    /// Scores a message to the `remote` recipients, and returns whether it is spam. A resulting hold is in
    /// force when this returns.
    pub(crate) async fn score(&self, account: AccountId, remote: &[&Address], message: &NewBlob) -> bool {
        let settings = self.settings();
        let is_wanted = settings.hijack_spam_recipients > 0 || settings.hijack_spam_texts > 0;
        if !settings.enabled || !is_wanted || remote.is_empty() {
            return false;
        }
        let (has_mailing, released_ms) = {
            let directory = self.directory().read();
            let sending = directory.account_sending(account);
            let is_confirmed =
                sending.confirmed.is_some_and(|end| now_ms().saturating_sub(end.slot_ms) < DAY_MS);
            (is_confirmed || sending.hold.as_ref().is_some_and(|hold| hold.confirmable), sending.released_ms)
        };
        let contacts = || remote.iter().map(|to| ContactHash::new(account.0, &to.to_string()));
        // A confirmation must not cover a second message to the addresses of the mailing.
        let new = if has_mailing { contacts().collect() } else { self.new_contacts(account, remote) };
        // Most accounts write to a few known recipients a day, and need no scan.
        let threshold = settings.hijack_spam_recipients as usize;
        if new.is_empty() && (threshold == 0 || self.recipients_today(account) + remote.len() < threshold) {
            return false;
        }
        let Some(pieces) = beginning(message.clone()).await else {
            count_scan("skipped");
            return false;
        };
        let is_whole = message.len() <= READ_MAX_BYTES as u64;
        let content = Arc::clone(&self.spam_filter).suspect_content(account, pieces, is_whole).await;
        let is_spam = content.as_ref().is_some_and(|content| content.is_spam);
        count_scan(if is_spam { "spam" } else { "ham" });
        let is_new_text = content.is_some_and(|content| self.count_text(account, remote, content));
        if !is_spam && !is_new_text {
            return false;
        }
        if is_spam {
            let mut unreplicated = self.unreplicated.lock();
            let from_ms = released_ms.max(now_ms().saturating_sub(DAY_MS));
            let (new, known): (HashSet<_>, HashSet<_>) = contacts()
                .filter(|contact| self.spammed.get(contact).is_none_or(|time_ms| time_ms < from_ms))
                .partition(|contact| new.contains(contact));
            unreplicated.add_spam(Subject::Account(account), count(new.len()), count(known.len()));
            new.into_iter().chain(known).for_each(|contact| self.spammed.insert(contact, now_ms()));
        }
        let is_held = self.directory().read().sending_hold(account).is_some();
        if !is_held && let Err(error) = self.flush_and_detect().await {
            tracing::warn!(%error, "cannot replicate the count of outgoing spam now");
        }
        self.hold_if_suspected(account).await;
        is_spam
    }

    /// Counts a suspect text if it goes to a new recipient. Returns false if that changes nothing.
    fn count_text(&self, account: AccountId, remote: &[&Address], content: SuspectContent) -> bool {
        // People report the spam that they get to the abuse desks of its senders.
        let is_person = |to: &&Address| !is_role(&to.to_string());
        let people: Vec<&Address> = remote.iter().copied().filter(is_person).collect();
        let is_counted =
            self.settings().hijack_spam_texts > 0 && self.directory().read().format() >= FORMAT_V0_2;
        if !is_counted || self.new_contacts(account, &people).is_empty() {
            return false;
        }
        let text = SuspectText { time_ms: now_ms(), is_spam: content.is_spam, sketch: content.sketch };
        if self.replicated.read().usage(Subject::Account(account)).is_some_and(|usage| usage.has_text(&text))
        {
            return false;
        }
        self.unreplicated.lock().add_text(account, text);
        true
    }
}
