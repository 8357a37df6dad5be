//! Converts an account's auto-reply settings, and decides who may get an auto-reply (RFC 3834 §2).

use super::name_of;
use crate::Acceptor;
use estafette_directory::AutoReplyRule;
use estafette_mailbox::AutoReplyLimits;
use estafette_queue::{AutoReply, TextKind};
use estafette_spam_checks::{Message, backscatter};
use estafette_types::{AccountId, Address, ReversePath};
use std::collections::HashSet;

/// The headers that name addressees (RFC 3834 §2).
const TO_FIELDS: [&str; 6] = ["To", "Cc", "Bcc", "Resent-To", "Resent-Cc", "Resent-Bcc"];
/// The maximum number of addressees that are examined.
const ADDRESSES_MAX: usize = 100;

pub(super) fn auto_reply_of(name: &str, responder: &AutoReplyRule) -> AutoReply {
    AutoReply {
        by: name_of(&["responder", name]),
        limits: AutoReplyLimits {
            per_day: responder.per_day,
            interval_ms: responder.interval_ms,
            remembered: responder.max_tracked,
        },
        from: None,
        reply_to: responder.reply_to.clone(),
        subject: responder.subject.clone(),
        text: responder.text.clone(),
        kind: if responder.is_html { TextKind::Html } else { TextKind::Plain },
        files: responder.files.clone(),
    }
}

fn addressees(message: &Message<'_>) -> Vec<String> {
    let fields = TO_FIELDS.iter().flat_map(|name| message.raw_fields(name));
    let written = fields.flat_map(|field| estafette_mime::addresses(field.value(), ADDRESSES_MAX));
    written.take(ADDRESSES_MAX).collect()
}

/// The addressees in the header of a message, resolved once for all recipients.
pub(super) struct Addressed {
    /// False for automatic and list mail, which never gets an auto-reply.
    may_auto_reply: bool,
    /// The local accounts that own the sender address.
    senders: Vec<AccountId>,
    /// The envelope sender.
    sender: String,
    accounts: HashSet<AccountId>,
    addresses: Vec<String>,
}

impl Addressed {
    pub(super) async fn of(acceptor: &Acceptor, sender: &ReversePath, message: &Message<'_>) -> Addressed {
        let nobody = Addressed {
            may_auto_reply: false,
            senders: Vec::new(),
            sender: String::new(),
            accounts: HashSet::new(),
            addresses: Vec::new(),
        };
        let ReversePath::Address(sender) = sender else { return nobody };
        if !backscatter::may_auto_reply(&sender.to_string(), message) {
            return nobody;
        }
        let owners = |address: &Address| acceptor.directory().read().owners(address);
        let addresses = addressees(message);
        let mut accounts = HashSet::new();
        for address in &addresses {
            let Ok(address) = Address::parse(address) else { continue };
            acceptor.meter_expansion(&address).await;
            accounts.extend(owners(&address));
        }
        acceptor.meter_expansion(sender).await;
        Addressed {
            may_auto_reply: true,
            senders: owners(sender),
            sender: sender.to_string(),
            accounts,
            addresses,
        }
    }

    /// Returns whether an account may auto-reply: the message comes from another person and names
    /// the account in its header (RFC 3834 §2, RFC 5230 §4.5). `more` lists further addresses of
    /// the account.
    pub(super) fn may_auto_reply(&self, account: AccountId, more: &[String]) -> bool {
        let is_known = |address: &String| more.iter().any(|known| known.eq_ignore_ascii_case(address));
        self.may_auto_reply
            && !self.senders.contains(&account)
            && !is_known(&self.sender)
            && (self.accounts.contains(&account) || self.addresses.iter().any(is_known))
    }
}
