//! Decides whether policies reject a message at the end of DATA, and warns of a forged From domain.
//!
//! Invariants (decision 106):
//! - SMTP has one reply for all recipients. A message is rejected only if the policies of all its
//!   addresses, and of all mailboxes behind them, reject it. No rejection is ever sent as a DSN.
//! - Only spam is rejected, so an allowlist or a disabled stage prevents a rejection too.

use crate::stats::{count_result, count_verdict};
use crate::{Caller, Group, PolicyOwner, Refusal, ResolvedRecipient, ScanResult, SpamFilter, encode_verdict};
use estafette_smtp::Reply;
use estafette_spam_checks::evidence::DmarcPolicy;
use estafette_spam_checks::phishing::forged_warning;
use estafette_spam_checks::stages::{FORGED, is_forgery};
use estafette_spam_checks::verdict::{Class, EffectivePolicy};
use estafette_types::AccountId;
use std::collections::{BTreeMap, HashSet};

const DMARC: &str = "dmarc";
/// The local parts at which a rejected sender can still reach a person (RFC 5321 §4.5.1, RFC 2142).
const ALWAYS_ACCEPTED: [&str; 2] = ["postmaster", "abuse"];

impl ScanResult {
    /// Returns the value of `X-Impersonation` if the message fails an enforced DMARC policy, or lacks the
    /// authentication that its From domain always has.
    pub(crate) fn forgery_warning(&self, policy: &EffectivePolicy) -> Option<String> {
        let by_policy =
            self.failed_dmarc.is_some_and(|failed| failed != DmarcPolicy::None) && policy.counts(DMARC);
        let by_history = self.results.iter().any(is_forgery) && policy.counts(FORGED);
        let is_forged = (by_policy || by_history) && self.allowlisted_client.is_none();
        is_forged.then(|| forged_warning(self.author.rsplit('@').next()?))?
    }
}

impl SpamFilter {
    /// Decides whether a completely scanned message from another server is accepted. `groups` are the
    /// decisions on its recipients, which have the given `addresses` and are `resolved`.
    ///
    /// # Errors
    /// A 550 reply if all policies reject the message.
    pub fn check_rejection(
        &self,
        caller: &Caller<'_>,
        scan: &ScanResult,
        groups: &[Group],
        (addresses, resolved): (&[String], &[ResolvedRecipient]),
    ) -> Result<(), Reply> {
        let is_spam = !groups.is_empty() && groups.iter().all(|group| group.verdict.class == Class::Spam);
        // The operator's own relay would turn the rejection into backscatter.
        if !is_spam || scan.relay.is_some() || self.settings().allow_clients.contain(caller.client) {
            return Ok(());
        }
        let sender = caller.sender.to_string();
        let mut asked = HashSet::new();
        let mut own_verdicts = BTreeMap::new();
        for (group, index) in
            groups.iter().flat_map(|group| group.recipients.iter().map(move |at| (group, *at)))
        {
            let Some((address, to)) = addresses.get(index).zip(resolved.get(index)) else { return Ok(()) };
            let local = address.split('@').next().unwrap_or_default();
            let behind = to.accounts.iter().copied().map(AccountId);
            let mut behind = behind.filter(|id| to.owner.account() != Some(*id) && asked.insert(*id));
            let rejects = |id| {
                self.rejects(scan, &self.decide_mailbox(scan, &sender, address, id), PolicyOwner::Account(id))
            };
            if ALWAYS_ACCEPTED.iter().any(|name| name.eq_ignore_ascii_case(local))
                || !self.rejects(scan, group, to.owner)
                || !behind.all(rejects)
            {
                return Ok(());
            }
            own_verdicts.insert(index, encode_verdict(&group.verdict, group.recipient_result(scan)));
        }
        let (reason, text) = match scan.failed_dmarc {
            Some(DmarcPolicy::Reject) => (DMARC, "Message rejected per DMARC policy of the From domain"),
            _ => ("score", "Message rejected as spam"),
        };
        metrics::counter!("estafette_filter_message_rejections_total", "reason" => reason).increment(1);
        scan.results.iter().for_each(count_result);
        groups
            .iter()
            .flat_map(|group| group.recipients.iter().map(|_| &group.verdict))
            .for_each(count_verdict);
        let results = Vec::new();
        let verdict = Vec::new();
        caller.refusal.get_or_init(|| Refusal { results, verdict, own_verdicts, is_greylisted: false });
        Err(Reply::new(550, (5, 7, 1), text))
    }

    /// Returns whether the policy of `owner` rejects a message, on which it has made `decision`.
    fn rejects(&self, scan: &ScanResult, decision: &Group, owner: PolicyOwner) -> bool {
        let by_dmarc = scan.failed_dmarc == Some(DmarcPolicy::Reject)
            && decision.policy.counts(DMARC)
            && self.option(owner, |options| options.reject_dmarc) == Some(true);
        let tenths = self.option(owner, |options| options.reject_tenths).filter(|tenths| *tenths > 0);
        let by_score = tenths.is_some_and(|tenths| decision.verdict.score >= f64::from(tenths) / 10.0);
        decision.verdict.class == Class::Spam && !decision.verdict.is_unwanted() && (by_dmarc || by_score)
    }
}
