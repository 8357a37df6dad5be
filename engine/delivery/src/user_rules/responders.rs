//! What an autoresponder answers (SPEC D-11), and who may be answered at all.

use super::name_of;
use estafette_directory::{Responder, View};
use estafette_filter::{Message, courtesy};
use estafette_mailbox::AnswerLimits;
use estafette_queue::{AutoReply, TextKind};
use estafette_types::{AccountId, Address, ReversePath};
use std::collections::HashSet;

/// Fields in which somebody is written to (RFC 3834 §2).
const TO_FIELDS: [&str; 6] = ["To", "Cc", "Bcc", "Resent-To", "Resent-Cc", "Resent-Bcc"];
/// Addresses of them that are looked at.
const ADDRESSES_MAX: usize = 100;

/// What a responder answers.
pub(super) fn answer_of(name: &str, responder: &Responder) -> AutoReply {
    AutoReply {
        by: name_of(&["responder", name]),
        limits: AnswerLimits {
            per_day: responder.per_day,
            pause_ms: responder.pause_ms,
            remembered: responder.remembered,
        },
        from: None,
        reply_to: responder.reply_to.clone(),
        subject: responder.subject.clone(),
        text: responder.text.clone(),
        kind: if responder.is_html { TextKind::Html } else { TextKind::Plain },
        files: responder.files.clone(),
    }
}

/// Who is written to in the header of a message. Looked up once, however many accounts want to know.
pub(super) struct Addressed {
    /// A person wrote it: otherwise nobody answers.
    is_from_a_person: bool,
    /// Whose the sender's address is, if it is one here.
    senders: Vec<AccountId>,
    accounts: HashSet<AccountId>,
    addresses: Vec<String>,
}

impl Addressed {
    pub(super) fn of(directory: &View, sender: &ReversePath, message: &Message<'_>) -> Addressed {
        let nobody = Addressed {
            is_from_a_person: false,
            senders: Vec::new(),
            accounts: HashSet::new(),
            addresses: Vec::new(),
        };
        let ReversePath::Address(sender) = sender else { return nobody };
        if !courtesy::is_from_a_person(&sender.to_string(), message) {
            return nobody;
        }
        let owners = |address: &Address| directory.read().owners(address);
        let fields = TO_FIELDS.iter().flat_map(|name| message.raw_fields(name));
        let written = fields.flat_map(|field| estafette_mime::addresses(field.value(), ADDRESSES_MAX));
        let addresses: Vec<String> = written.take(ADDRESSES_MAX).collect();
        let parsed = addresses.iter().filter_map(|address| Address::parse(address).ok());
        let accounts = parsed.flat_map(|address| owners(&address)).collect();
        Addressed { is_from_a_person: true, senders: owners(sender), accounts, addresses }
    }

    /// Whether an account may answer by itself (RFC 3834 §2, RFC 5230 §4.5): a person wrote to it by name. `more`: further
    /// addresses by which it is known.
    pub(super) fn may_answer(&self, account: AccountId, more: &[String]) -> bool {
        let is_known = |address: &String| more.iter().any(|known| known.eq_ignore_ascii_case(address));
        self.is_from_a_person
            && !self.senders.contains(&account)
            && (self.accounts.contains(&account) || self.addresses.iter().any(is_known))
    }
}
