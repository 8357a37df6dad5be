//! Refusals, each as early as it can be decided. At connect: clients that the provider does not want (F-19). At RCPT, since a recipient
//! may wish what_if: clients that wrote to hidden addresses (F-18), senders that a domain or the provider does not want (D-15),
//! unknown senders (F-1).
//!
//! Whom the recipient wants mail from passes; whether they are who they say is seen with the message. What an account itself does not
//! want is taken, and goes where its spam goes, so that a mistake in its list loses nothing. Who asks why a message has not
//! come finds the refusal among the traces. One decision waits for the message: whether a signature spares it the greylist.

use super::{MailTransaction, PolicyOwner, ResolvedRecipient, spamtrap};
use crate::Antispam;
use estafette_directory::{FilterScope, matches_entry};
use estafette_filter::memory::{Correspondence, Note, Outcome, Trace};
use estafette_filter::verdict::{Class, DENY_LIST, Effect, Finding, THRESHOLD, Terms, Verdict};
use estafette_smtp::Reply;
use estafette_storage::now_ms;
use estafette_types::{Network, ReversePath};
use std::collections::BTreeSet;
use std::fmt::Display;
use std::net::IpAddr;

/// A client, and what it has said so far.
pub struct Caller<'a> {
    /// The client's IP address.
    pub client: IpAddr,
    /// The argument of its HELO or EHLO.
    pub hello: &'a str,
    /// The envelope sender.
    pub sender: &'a ReversePath,
    /// A name for this attempt that no other has.
    pub trace: &'a str,
}

/// Why a recipient may not be written to.
pub(crate) struct Refused {
    pub(crate) stage: &'static str,
    /// For people who ask later.
    pub(crate) says: String,
    /// For the client.
    pub(crate) reply: Reply,
    /// What it is taken for.
    pub(crate) class: Class,
    /// It is kept among the traces.
    pub(crate) is_told: bool,
}

impl Refused {
    fn by_deny_list(says: String, whom: impl Display) -> Refused {
        let reply = Reply::new(550, (5, 7, 1), format!("mail from {whom} is not taken here"));
        Refused { stage: DENY_LIST, says, reply, class: Class::Spam, is_told: true }
    }
}

/// What a recipient thinks of the sender.
enum Opinion {
    Wanted,
    /// By this entry of the domain's or the provider's list.
    Unwanted(String),
    None,
}

/// The entry of a list that is a client's address or network.
fn entry_for(client: IpAddr, list: &BTreeSet<String>) -> Option<&String> {
    // Most entries are domains and addresses of people: they are known by less than reading them.
    let may_be_network =
        |entry: &&String| entry.contains(':') || entry.ends_with(|last: char| last.is_ascii_digit());
    list.iter()
        .filter(may_be_network)
        .find(|entry| Network::parse(entry).is_ok_and(|network| network.contains(client)))
}

impl Antispam {
    /// Whether a client that connects is served. `trace`: makes the name of a refusal.
    pub fn check_client(&self, client: IpAddr, trace: impl FnOnce() -> String) -> bool {
        let config = &self.config;
        // Who is cut off may have an old list; it puts all mail off.
        if !config.enabled || !config.refuse_at_connect || self.mail.peers().is_partitioned() {
            return true;
        }
        let Some(refused) = self.unwanted_client(client) else { return true };
        let caller = Caller { client, hello: "it gave no name", sender: &ReversePath::Null, trace: &trace() };
        let says = format!("refused as it connected, because {}", refused.says);
        self.refuse(&caller, &[], Refused { says, ..refused });
        false
    }

    /// Whether a recipient may be written to now; the reply if not.
    pub async fn check_recipient(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        recipient: &str,
        leads: &ResolvedRecipient,
    ) -> Result<(), Reply> {
        let config = &self.config;
        if !config.enabled {
            return Ok(());
        }
        let sender = caller.sender.to_string();
        let may_write = match self.unwanted_client(caller.client) {
            Some(refused) => Err(refused),
            None if config.allow_clients.contain(caller.client)
                || self.wanted_client(caller.client).is_some() =>
            {
                Ok(())
            }
            None => self.may_write(caller, transaction, &sender, recipient, leads).await,
        };
        may_write.map_err(|refused| self.refuse(caller, &[recipient.to_owned()], refused))
    }

    /// Counts a refusal, and tells of it.
    pub(crate) fn refuse(&self, caller: &Caller<'_>, recipients: &[String], refused: Refused) -> Reply {
        metrics::counter!("estafette_filter_refused_total", "stage" => refused.stage).increment(1);
        if refused.is_told {
            self.tell_refusal(caller, recipients, &refused);
        }
        refused.reply
    }

    /// The entry of the provider's allow list that has the client's address or network.
    pub(crate) fn wanted_client(&self, client: IpAddr) -> Option<String> {
        entry_for(client, &self.directory.read().filter_policy(FilterScope::Cluster)?.allow).cloned()
    }

    /// Whether the provider's list has the client's address or network (F-19).
    fn unwanted_client(&self, client: IpAddr) -> Option<Refused> {
        let directory = self.directory.read();
        let entry = entry_for(client, &directory.filter_policy(FilterScope::Cluster)?.deny)?;
        let says = format!("the list of unwanted senders has {entry}, which the client is of");
        Some(Refused::by_deny_list(says, client.to_canonical()))
    }

    async fn may_write(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        sender: &str,
        recipient: &str,
        leads: &ResolvedRecipient,
    ) -> Result<(), Refused> {
        let terms: Vec<Terms> = leads.asked().map(|whose| whose.terms(&self.directory.read())).collect();
        // As lists have it.
        let listed = sender.to_lowercase();
        let opinions: Vec<Opinion> =
            leads.asked().zip(&terms).map(|(whose, terms)| self.opinion(whose, terms, &listed)).collect();
        if opinions.iter().any(|opinion| matches!(opinion, Opinion::Wanted)) {
            return Ok(());
        }
        // One of several who would take it is enough.
        if opinions.iter().all(|opinion| matches!(opinion, Opinion::Unwanted(_)))
            && let Some(Opinion::Unwanted(entry)) = opinions.first()
        {
            return Err(Refused::by_deny_list(format!("the list of unwanted senders has {entry}"), sender));
        }
        let is_off = |stage: &str| terms.iter().any(|terms| !terms.counts(stage));
        if !is_off(spamtrap::STAGE) && self.has_fallen(caller.client) {
            return Err(spamtrap::put_off(caller.client));
        }
        if self.config.greylist && !is_off("greylist") {
            self.greylist(caller, transaction, sender, recipient).await?;
        }
        Ok(())
    }

    fn opinion(&self, whose: PolicyOwner, terms: &Terms, sender: &str) -> Opinion {
        if sender.is_empty() {
            return Opinion::None;
        }
        let entry_of =
            |list: &BTreeSet<String>| list.iter().find(|entry| matches_entry(entry, sender)).cloned();
        let allows = |list: &BTreeSet<String>| terms.counts("allow_list") && entry_of(list).is_some();
        let directory = self.directory.read();
        let own = whose.account().and_then(|account| directory.filter_policy(FilterScope::Account(account)));
        if own.is_some_and(|own| !allows(&own.allow) && entry_of(&own.deny).is_some()) {
            return Opinion::None;
        }
        for policy in whose.policies(&directory) {
            if allows(&policy.allow) {
                return Opinion::Wanted;
            }
            if let Some(entry) = entry_of(&policy.deny) {
                return Opinion::Unwanted(entry);
            }
        }
        drop(directory);
        let Some(account) = whose.account() else { return Opinion::None };
        let has_written = self.memory.read().has_written(&Correspondence::new(account.0, sender));
        if has_written && terms.counts("correspondents") { Opinion::Wanted } else { Opinion::None }
    }

    fn tell_refusal(&self, caller: &Caller<'_>, recipients: &[String], refused: &Refused) {
        let verdict = Verdict {
            class: refused.class,
            points: 0.0,
            threshold: THRESHOLD,
            decided_by: Some(refused.stage.to_owned()),
            because: refused.says.clone(),
        };
        let outcome = |address: &String| Outcome {
            address: address.clone(),
            accounts: Vec::new(),
            own: None,
            verdict: verdict.clone(),
            done: if refused.reply.code >= 500 { "refused" } else { "put off" }.to_owned(),
        };
        let trace = Trace {
            id: caller.trace.to_owned(),
            time_ms: now_ms(),
            node: self.mail.peers().id().0,
            client: format!("{} ({})", caller.client.to_canonical(), caller.hello),
            sender: caller.sender.to_string(),
            subject: String::new(),
            message_id: String::new(),
            size: 0,
            delivery: None,
            findings: vec![Finding {
                stage: refused.stage.to_owned(),
                effect: if refused.class == Class::Spam { Effect::Deny } else { Effect::Nothing },
                says: refused.says.clone(),
            }],
            recipients: recipients.iter().map(outcome).collect(),
        };
        self.note_refusal(Note::Judged { id: trace.id.clone(), trace: trace.encode() });
    }
}
