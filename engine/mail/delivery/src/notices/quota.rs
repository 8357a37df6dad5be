//! Warns the owner of a mailbox that is nearly full.
//!
//! The node that receives mail for an account checks its storage use shortly afterwards, so the
//! delivery never waits, and a mailbox that receives nothing gets no warnings. The account's shard
//! allows one warning in 24 hours, whichever nodes ask.

use crate::notices::{Notice, Notifier, language, queue_id};
use estafette_mailbox::{AccountRef, Action, AutoReplyKey, AutoReplyLimits, Response};
use estafette_node::job::{Job, JobResult, Jobs, Pause};
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The interval between checks, with up to three nodes. A check may query every shard.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The most accounts in one check. Others are checked after their next message.
const ACCOUNTS_MAX: usize = 100_000;
/// How long a node does not ask the shard again about an account that is over its threshold.
const ASK_INTERVAL: Duration = Duration::from_secs(3600);
/// The name under which the shard limits the warnings, as it does the replies of a responder.
const RESPONDER: [u8; 16] = *b"quota warning\0\0\0";
const LIMITS: AutoReplyLimits = AutoReplyLimits { per_day: 1, interval_ms: 24 * 3600 * 1000, remembered: 1 };

/// The accounts whose storage use is due for a check. The SMTP server adds them, and the [`Notifier`]
/// takes them.
#[derive(Default)]
pub struct QuotaChecks {
    received: Mutex<HashSet<AccountId>>,
    /// The accounts whose level is due for a check, although they have received nothing.
    waiting: Mutex<HashSet<AccountId>>,
}

impl QuotaChecks {
    /// Notes that accounts have received mail.
    pub fn received(&self, accounts: impl IntoIterator<Item = AccountId>) {
        let mut received = self.received.lock();
        if received.len() < ACCOUNTS_MAX {
            received.extend(accounts);
        }
    }

    /// Has the quota levels of accounts examined, as when mail for them was deferred for lack of room.
    pub fn check_levels(&self, accounts: impl IntoIterator<Item = AccountId>) {
        let mut waiting = self.waiting.lock();
        if waiting.len() < ACCOUNTS_MAX {
            waiting.extend(accounts);
        }
    }
}

impl Notifier {
    /// Starts sending quota warnings.
    pub(super) fn start_quota_warnings(self: &Arc<Self>, jobs: &mut Jobs) {
        let job = Job::every("quota-warnings", CHECK_INTERVAL);
        jobs.add_with_state(job, self, |notifier, asked| Box::pin(notifier.check_quotas(asked)));
    }

    async fn check_quotas(self: Arc<Self>, asked: &mut HashMap<AccountId, Instant>) -> JobResult {
        asked.retain(|_, when| when.elapsed() < ASK_INTERVAL);
        let received = std::mem::take(&mut *self.quota_checks.received.lock());
        let waiting = std::mem::take(&mut *self.quota_checks.waiting.lock());
        let mut accounts = Vec::new();
        let mut purposes = Vec::new();
        for account in &received | &waiting {
            let may_warn = received.contains(&account) && !asked.contains_key(&account);
            let limits = if may_warn { self.limits(account) } else { None };
            let is_reported = self.mail.directory().read().reports_quota(account);
            if let Some(at) = self.mail.account_ref(account).filter(|_| limits.is_some() || is_reported) {
                accounts.push(at);
                purposes.push((limits, is_reported));
            }
        }
        let usage = self.mail.usage(&accounts).await;
        let pause = Pause(self.mail.peers().paced(CHECK_INTERVAL));
        let mut result: JobResult = Ok(pause);
        let mut reported = Vec::new();
        for ((at, (limits, is_reported)), usage) in accounts.into_iter().zip(purposes).zip(usage) {
            let Some((used, _)) = usage else { continue };
            reported.extend(is_reported.then_some((at.account, used)));
            let Some((_, quota)) = limits.filter(|(threshold, _)| used >= *threshold) else { continue };
            match self.warn(at, used, quota).await {
                Ok(()) => _ = asked.insert(at.account, Instant::now()),
                Err(error) => result = Err(format!("cannot warn account {}: {error}", at.account).into()),
            }
        }
        self.report_levels(reported).await?;
        result
    }

    /// Returns the warning threshold and the quota in bytes; `None` if the account gets no warnings.
    fn limits(&self, account: AccountId) -> Option<(u64, u64)> {
        let directory = self.mail.directory().read();
        let quota = directory.account(account)?.quota_bytes.filter(|quota| *quota > 0)?;
        let percent = u128::from(directory.quota_warning_percent(account));
        let threshold = u64::try_from(u128::from(quota) * percent / 100).ok()?;
        (percent > 0).then_some((threshold, quota))
    }

    /// Sends a warning unless one was sent within 24 hours.
    async fn warn(&self, at: AccountRef, used: u64, quota: u64) -> Result<(), String> {
        let reply_id = queue_id().map_err(|error| error.to_string())?;
        let name = AutoReplyKey { by: RESPONDER, to: [0; 16], reply_id };
        match self.mail.execute(at, Action::AutoReply { name, limits: LIMITS }, Vec::new()).await {
            Ok((_, Response::Done)) => {}
            Ok(_) => return Ok(()),
            Err(error) => return Err(error.to_string()),
        }
        if let Some(notice) = self.warning(at.account, used, quota) {
            self.send(notice).await.map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    fn warning(&self, id: AccountId, used: u64, quota: u64) -> Option<Notice> {
        let (to, account, language) = {
            let directory = self.mail.directory().read();
            let account = Arc::clone(directory.account(id)?);
            let language = language(&directory, Some(id), account.domain);
            (directory.primary_address(&account)?, account, language)
        };
        let values = vec![
            ("address", to.to_string()),
            ("percent", (u128::from(used) * 100 / u128::from(quota)).to_string()),
            ("used", language.size(used)),
            ("quota", language.size(quota)),
            ("url", self.url(account.domain, &format!("/accounts/{}/storage", account.username))),
        ];
        Some(Notice { to, about: Some(id), domain: account.domain, template: "quota-warning", values })
    }
}
