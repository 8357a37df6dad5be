//! The checks that reject or defer mail before DATA.
//!
//! Denylisted clients are rejected at connect. The other stages run at RCPT, because they depend on
//! the recipient's policy: spamtrap hits, the denylists of the domain and the cluster, and
//! greylisting. Greylisting may be postponed until a DKIM signature can be verified.
//!
//! Allowlisted senders pass here, and are authenticated after DATA. A match on an account's own
//! denylist does not reject: the message is treated as spam, so that a wrong entry can be noticed
//! and corrected. The reasons for a rejection are handed to the caller, for the message log.

use super::{MailTransaction, PolicyOwner, ResolvedRecipient, greylist, spamtrap};
use crate::{Relay, SpamFilter, encode_results, encode_verdict};
use estafette_directory::{FilterScope, matches_entry};
use estafette_model::{Phrase, phrase};
use estafette_smtp::Reply;
use estafette_spam_checks::state::ContactHash;
use estafette_spam_checks::verdict::{
    Class, DENYLIST, Effect, EffectivePolicy, StageResult, THRESHOLD, Verdict,
};
use estafette_types::{Network, ReversePath};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::net::IpAddr;
use std::sync::OnceLock;

/// The SMTP client and its current transaction.
pub struct Caller<'a> {
    /// The client's IP address.
    pub client: IpAddr,
    /// The argument of its HELO or EHLO.
    pub hello: &'a str,
    /// The envelope sender.
    pub sender: &'a ReversePath,
    /// Receives the reasons if a check rejects or defers the mail.
    pub refusal: &'a OnceLock<Refusal>,
}

impl<'a> Caller<'a> {
    /// Returns the transaction with the client that a trusted relay names in place of the relay.
    #[must_use]
    pub fn behind(&self, relay: Option<&'a Relay>) -> Caller<'a> {
        match relay.and_then(Relay::client) {
            Some(named) => Caller { client: named.address, hello: &named.hello, ..*self },
            None => Caller { ..*self },
        }
    }
}

/// The reasons for a rejection or deferral, in the encoding of the message log.
pub struct Refusal {
    /// The result of the stage that decided.
    pub results: Vec<u8>,
    /// The verdict.
    pub verdict: Vec<u8>,
    /// The verdicts that replace `verdict`, by the position of their recipient in the envelope.
    pub own_verdicts: BTreeMap<usize, Vec<u8>>,
    /// Whether that stage is greylisting.
    pub is_greylisted: bool,
}

/// A rejection or deferral.
pub(crate) struct Rejection {
    pub(crate) stage: &'static str,
    /// The reason, for the trace.
    pub(crate) description: Phrase,
    /// The reply to the client.
    pub(crate) reply: Reply,
    /// The classification that the trace shows.
    pub(crate) class: Class,
}

impl Rejection {
    fn by_denylist(description: Phrase, whom: impl Display) -> Rejection {
        let reply = Reply::new(550, (5, 7, 1), format!("{whom} rejected: Access denied"));
        Rejection { stage: DENYLIST, description, reply, class: Class::Spam }
    }

    /// Counts the rejection, and returns its reasons.
    fn counted(&self) -> Refusal {
        let Rejection { stage, description, class, .. } = self;
        metrics::counter!("estafette_filter_envelope_rejections_total", "stage" => *stage).increment(1);
        let decided_by = Some((*stage).to_owned());
        let reason = description.clone();
        let verdict = Verdict { class: *class, score: 0.0, threshold: THRESHOLD, decided_by, reason };
        let effect = if *class == Class::Spam { Effect::Deny } else { Effect::Nothing };
        let result = StageResult { stage: (*stage).to_owned(), effect, description: description.clone() };
        Refusal {
            results: encode_results(&[result]),
            verdict: encode_verdict(&verdict, None),
            own_verdicts: BTreeMap::new(),
            is_greylisted: *stage == greylist::STAGE,
        }
    }
}

/// The result of looking up a sender in a recipient's lists.
enum SenderStatus {
    Allowlisted,
    /// The recipient has written to the address, which is not authenticated yet. It only avoids greylisting.
    Correspondent,
    /// Holds the matching denylist entry of the domain or the cluster.
    Denylisted(String),
    None,
}

/// Returns the first entry of `list` that is an IP address or network containing `client`.
fn entry_for(client: IpAddr, list: &BTreeSet<String>) -> Option<&String> {
    // Most entries are domains or mail addresses, which this test skips without parsing.
    let may_be_network =
        |entry: &&String| entry.contains(':') || entry.ends_with(|last: char| last.is_ascii_digit());
    list.iter()
        .filter(may_be_network)
        .find(|entry| Network::parse(entry).is_ok_and(|network| network.contains(client)))
}

impl SpamFilter {
    /// Decides whether a connecting client is accepted.
    ///
    /// # Errors
    /// The reasons for its rejection.
    pub fn check_client(&self, client: IpAddr) -> Result<(), Refusal> {
        let config = self.settings();
        // Without quorum the denylist may be stale, and the node defers all mail anyway.
        if !config.enabled || !config.reject_at_connect || self.mail.peers().is_partitioned() {
            return Ok(());
        }
        let Some(refused) = self.denylisted_client(client) else { return Ok(()) };
        let description = phrase!("at-connect", part = refused.description);
        Err(Rejection { description, ..refused }.counted())
    }

    /// Applies the denylists, the spamtrap stage and greylisting to one RCPT command.
    ///
    /// # Errors
    /// The SMTP reply: 550 for a denylist match, 451 for a spamtrap hit or greylisting.
    #[crate::boxed]
    pub async fn check_recipient(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        recipient: &str,
        resolved: &ResolvedRecipient,
    ) -> Result<(), Reply> {
        let config = self.settings();
        if !config.enabled {
            return Ok(());
        }
        let sender = caller.sender.to_string();
        let may_write = match self.denylisted_client(caller.client) {
            Some(refused) => Err(refused),
            None if config.allow_clients.contain(caller.client)
                || config.trusted_relays.contain(caller.client)
                || self.allowlisted_client(caller.client).is_some() =>
            {
                Ok(())
            }
            None => self.may_write(caller, transaction, &sender, recipient, resolved).await,
        };
        may_write.map_err(|refused| refuse(caller, refused))
    }

    /// Returns the entry of the cluster's allowlist that matches the client's IP address.
    pub(crate) fn allowlisted_client(&self, client: IpAddr) -> Option<String> {
        entry_for(client, self.directory.read().filter_policy(FilterScope::Cluster)?.allow).cloned()
    }

    /// Returns the entry of the cluster's denylist that matches the client that a trusted relay names.
    pub(crate) fn denylisted_behind(&self, relay: Option<&Relay>) -> Option<String> {
        let client = relay?.client()?.address;
        entry_for(client, self.directory.read().filter_policy(FilterScope::Cluster)?.deny).cloned()
    }

    /// Returns a rejection if the cluster's denylist matches the client's IP address.
    fn denylisted_client(&self, client: IpAddr) -> Option<Rejection> {
        let directory = self.directory.read();
        let entry = entry_for(client, directory.filter_policy(FilterScope::Cluster)?.deny)?;
        let description = phrase!("denied-client", entry = entry);
        Some(Rejection::by_denylist(description, format!("[{}]: Client host", client.to_canonical())))
    }

    async fn may_write(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        sender: &str,
        recipient: &str,
        resolved: &ResolvedRecipient,
    ) -> Result<(), Rejection> {
        let policy: Vec<EffectivePolicy> =
            resolved.asked().map(|owner| owner.policy(&self.directory.read())).collect();
        // List entries are stored in lower case.
        let listed = sender.to_lowercase();
        let statuses: Vec<SenderStatus> = resolved
            .asked()
            .zip(&policy)
            .map(|(owner, policy)| self.sender_status(owner, policy, &listed))
            .collect();
        if statuses.iter().any(|sender_status| matches!(sender_status, SenderStatus::Allowlisted)) {
            return Ok(());
        }
        // An alias is rejected only if every one of its members denies the sender.
        if statuses.iter().all(|sender_status| matches!(sender_status, SenderStatus::Denylisted(_)))
            && let Some(SenderStatus::Denylisted(entry)) = statuses.first()
        {
            let description = phrase!("denied-sender", entry = entry);
            return Err(Rejection::by_denylist(description, format!("<{sender}>: Sender address")));
        }
        let is_off = |stage: &str| policy.iter().any(|policy| !policy.counts(stage));
        if !is_off(spamtrap::STAGE) && self.has_spamtrap_hit(caller.client) {
            return Err(spamtrap::defer(caller.client));
        }
        let is_correspondent = statuses.iter().any(|status| matches!(status, SenderStatus::Correspondent));
        if self.settings().greylist && !is_off("greylist") && !is_correspondent {
            self.greylist(caller, transaction, sender, recipient).await?;
        }
        Ok(())
    }

    fn sender_status(&self, owner: PolicyOwner, policy: &EffectivePolicy, sender: &str) -> SenderStatus {
        if sender.is_empty() {
            return SenderStatus::None;
        }
        let entry_of =
            |list: &BTreeSet<String>| list.iter().find(|entry| matches_entry(entry, sender)).cloned();
        let allows = |list: &BTreeSet<String>| policy.counts("allowlist") && entry_of(list).is_some();
        let directory = self.directory.read();
        let own = owner.account().and_then(|account| directory.filter_policy(FilterScope::Account(account)));
        if own.is_some_and(|own| !allows(own.allow) && entry_of(own.deny).is_some()) {
            return SenderStatus::None;
        }
        for (policy, has_allowlist) in crate::options::with_allowlists(owner.policies(&directory)) {
            if has_allowlist && allows(policy.allow) {
                return SenderStatus::Allowlisted;
            }
            if let Some(entry) = entry_of(policy.deny) {
                return SenderStatus::Denylisted(entry);
            }
        }
        drop(directory);
        let Some(account) = owner.account() else { return SenderStatus::None };
        let has_written = self.state.read().has_written(&ContactHash::new(account.0, sender));
        if has_written && policy.counts("auto_allowlist") {
            SenderStatus::Correspondent
        } else {
            SenderStatus::None
        }
    }
}

/// Counts a rejection, leaves its reasons with the caller, and returns its reply.
pub(crate) fn refuse(caller: &Caller<'_>, refused: Rejection) -> Reply {
    let _ = caller.refusal.set(refused.counted());
    refused.reply
}
