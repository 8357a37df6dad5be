//! What can be decided at RCPT is decided there: clients that the provider does not want (F-19), clients that wrote to hidden addresses (F-18), senders that a domain or the
//! provider does not want (D-15), unknown senders (F-1).
//!
//! Whom the recipient wants mail from passes; whether they are who they say is seen with the message. What an account itself does not
//! want is taken, and goes where its spam goes, so that a mistake in its list loses nothing. Who asks why a message has not
//! come finds the refusal among the traces. One decision waits for the message: whether a signature spares it the greylist.

use super::judge::FALLEN_MS;
use super::{Leads, MailTransaction, Whose};
use crate::engine::{Engine, now_ms};
use crate::machines::network;
use estafette_directory::{FilterScope, matches_entry};
use estafette_filter::memory::{Correspondence, Note, Outcome, Trace};
use estafette_filter::verdict::{Class, DENY_LIST, Effect, Finding, THRESHOLD, Terms, Verdict};
use estafette_smtp::Reply;
use estafette_types::{Network, ReversePath};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// A client at RCPT.
pub(crate) struct Caller<'a> {
    pub(crate) client: IpAddr,
    pub(crate) hello: &'a str,
    pub(crate) sender: &'a ReversePath,
    /// A name for this attempt that no other has.
    pub(crate) trace: &'a str,
}

/// Why a recipient may not be written to.
pub(super) struct Refused {
    pub(super) stage: &'static str,
    /// For people who ask later.
    pub(super) says: String,
    /// For the client.
    pub(super) reply: String,
    /// It need not come again.
    pub(super) is_for_good: bool,
    /// It is kept among the traces.
    pub(super) is_told: bool,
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

impl Engine {
    /// Remembers a client that writes to a hidden address, whether there is such a recipient or not.
    pub(crate) fn watch_honeypots(&self, client: IpAddr, recipient: &str) {
        let config = &self.filters.config;
        if config.enabled && config.honeypots.iter().any(|hidden| hidden.eq_ignore_ascii_case(recipient)) {
            self.filters.note_refusal(Note::Fell(network(client)));
        }
    }

    /// Whether a recipient may be written to now; the reply if not.
    pub(crate) async fn admit(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        recipient: &str,
        leads: &Leads,
    ) -> Result<(), Reply> {
        let config = &self.filters.config;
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
        may_write.map_err(|refused| self.refuse(caller, recipient, refused))
    }

    /// Counts a refusal, and tells of it.
    pub(super) fn refuse(&self, caller: &Caller<'_>, recipient: &str, refused: Refused) -> Reply {
        metrics::counter!("estafette_filter_refused_total", "stage" => refused.stage).increment(1);
        if refused.is_told {
            self.tell_refusal(caller, &caller.sender.to_string(), recipient, &refused);
        }
        let (code, status) = if refused.is_for_good { (550, (5, 7, 1)) } else { (451, (4, 7, 1)) };
        Reply::new(code, status, refused.reply)
    }

    /// The entry of the provider's allow list that has the client's address or network.
    pub(super) fn wanted_client(&self, client: IpAddr) -> Option<String> {
        entry_for(client, &self.directory.read().filter_policy(FilterScope::Cluster)?.allow).cloned()
    }

    /// Whether the provider's list has the client's address or network (F-19).
    fn unwanted_client(&self, client: IpAddr) -> Option<Refused> {
        let directory = self.directory.read();
        let entry = entry_for(client, &directory.filter_policy(FilterScope::Cluster)?.deny)?;
        Some(Refused {
            stage: DENY_LIST,
            says: format!("the list of unwanted senders has {entry}, which the client is of"),
            reply: format!("mail from {} is not taken here", client.to_canonical()),
            is_for_good: true,
            is_told: true,
        })
    }

    async fn may_write(
        &self,
        caller: &Caller<'_>,
        transaction: &mut MailTransaction,
        sender: &str,
        recipient: &str,
        leads: &Leads,
    ) -> Result<(), Refused> {
        let terms: Vec<Terms> = leads.asked().map(|whose| whose.terms(&self.directory.read())).collect();
        let opinions: Vec<Opinion> =
            leads.asked().zip(&terms).map(|(whose, terms)| self.opinion(whose, terms, sender)).collect();
        if opinions.iter().any(|opinion| matches!(opinion, Opinion::Wanted)) {
            return Ok(());
        }
        // One of several who would take it is enough.
        if opinions.iter().all(|opinion| matches!(opinion, Opinion::Unwanted(_)))
            && let Some(Opinion::Unwanted(entry)) = opinions.first()
        {
            return Err(Refused {
                stage: DENY_LIST,
                says: format!("the list of unwanted senders has {entry}"),
                reply: format!("mail from {sender} is not taken here"),
                is_for_good: true,
                is_told: true,
            });
        }
        let is_off = |stage: &str| terms.iter().any(|terms| !terms.counts(stage));
        let has_fallen =
            self.filters.memory.read().fell_for_honeypot(network(caller.client), now_ms(), FALLEN_MS);
        // Put off, not refused: a large server has many senders, and the good ones among them lose nothing.
        if has_fallen && !is_off("honeypot") {
            return Err(Refused {
                stage: "honeypot",
                says: format!("{} wrote to a hidden address a short while ago", caller.client),
                reply: "your server wrote to an address that only senders of spam know, please try again tomorrow"
                    .to_owned(),
                is_for_good: false,
                is_told: true,
            });
        }
        if self.filters.config.greylist && !is_off("greylist") {
            self.greylist(caller, transaction, sender, recipient).await?;
        }
        Ok(())
    }

    fn opinion(&self, whose: Whose, terms: &Terms, sender: &str) -> Opinion {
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
        let has_written = self.filters.memory.read().has_written(&Correspondence::new(account.0, sender));
        if has_written && terms.counts("correspondents") { Opinion::Wanted } else { Opinion::None }
    }

    fn tell_refusal(&self, caller: &Caller<'_>, sender: &str, recipient: &str, refused: &Refused) {
        let verdict = Verdict {
            class: if refused.stage == "greylist" { Class::Good } else { Class::Spam },
            points: 0.0,
            threshold: THRESHOLD,
            decided_by: Some(refused.stage.to_owned()),
            because: refused.says.clone(),
        };
        let done = if refused.is_for_good { "refused" } else { "put off" };
        let trace = Trace {
            id: caller.trace.to_owned(),
            time_ms: now_ms(),
            node: self.cluster.id().0,
            client: format!("{} ({})", caller.client.to_canonical(), caller.hello),
            sender: sender.to_owned(),
            subject: String::new(),
            message_id: String::new(),
            size: 0,
            delivery: None,
            findings: vec![Finding {
                stage: refused.stage.to_owned(),
                effect: if refused.is_for_good { Effect::Deny } else { Effect::Nothing },
                says: refused.says.clone(),
            }],
            recipients: vec![Outcome {
                address: recipient.to_owned(),
                accounts: Vec::new(),
                verdict,
                done: done.to_owned(),
            }],
        };
        self.filters.note_refusal(Note::Judged { id: trace.id.clone(), trace: trace.encode() });
    }
}
