//! The rules for mail from an authenticated user (RFC 6409): the sender checks, and the completion
//! of the header.
//!
//! Invariant: the envelope sender and every originator in the header of an accepted submission is
//! an address that the account may send as. The header is checked before anything is spooled, and
//! a header that cannot be checked is rejected. The only exception is the header of a
//! [`Channel::VerifiedRedirect`].

use crate::pipeline::{Channel, Pipeline};
use crate::{Inbound, replies};
use estafette_delivery::compose::Text;
use estafette_message::{originators, repeated_fields};
use estafette_smtp::{Error, Reply};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, ReversePath};
use std::collections::BTreeSet;

/// The fields that name who wrote or sent a message (RFC 5322 §3.6.2 and §3.6.6). An own address
/// in one of them does not excuse a foreign one in another, because readers show From alone.
const ORIGINATOR_FIELDS: [&str; 4] = ["From", "Sender", "Resent-From", "Resent-Sender"];
/// The most originator fields in a header. Each address costs a directory lookup.
const ORIGINATOR_FIELDS_MAX: usize = 20;
/// The most bytes without white space in an originator field. More do not fit on a folded line
/// (RFC 5322 §2.1.1), so a server would cut them, and could change the addresses after the check.
const WORD_MAX_BYTES: usize = 997;

impl Inbound {
    /// Returns the first of `addresses` that the account may not send as.
    ///
    /// # Errors
    /// A temporary failure if the local directory may lag and cannot be brought up to date.
    pub(crate) async fn first_forbidden<'a>(
        &self,
        account: AccountId,
        addresses: &'a [Address],
    ) -> Result<Option<&'a Address>, Reply> {
        if self.find_forbidden(account, addresses).await.is_none() {
            return Ok(None);
        }
        self.mail
            .peers()
            .directory_barrier()
            .await
            .map_err(|error| replies::directory_unavailable(&error))?;
        Ok(self.find_forbidden(account, addresses).await)
    }

    async fn find_forbidden<'a>(&self, account: AccountId, addresses: &'a [Address]) -> Option<&'a Address> {
        for address in addresses {
            self.acceptor.meter_expansion(address).await;
            if !self.mail.directory().read().may_send_as(account, address) {
                return Some(address);
            }
        }
        None
    }
}

impl Pipeline<'_> {
    /// Checks the originators of a submitted message, and adds missing fields (RFC 6409 §8).
    ///
    /// # Errors
    /// 550 5.7.1 for an originator that is unreadable or that the account may not send as. 550 5.6.0
    /// for a repeated field that must be single.
    pub(crate) async fn check_submission(&self, text: &mut Text, account: AccountId) -> Result<(), Reply> {
        if !text.has_whole_header() {
            return Err(Error::HeaderTooLarge.reply());
        }
        if text.has_bare_newline_in_header() {
            return Err(Error::BodyBareNewline.reply());
        }
        text.remove_fields(|field| {
            ORIGINATOR_FIELDS.iter().any(|name| field.is(name)) && field.value().trim_ascii().is_empty()
        });
        let addresses =
            if self.channel == Channel::VerifiedRedirect { Vec::new() } else { header_addresses(text)? };
        if let Some(address) = self.inbound.first_forbidden(account, &addresses).await? {
            tracing::info!(%account, address = address.to_string(), "header address not owned by user");
            return Err(rejected(format!(
                "<{address}>: Sender address in header rejected: not owned by user"
            )));
        }
        if let Some(reply) = text.pieces().next().and_then(|header| refusal_of_repeated(header)) {
            return Err(reply);
        }
        if text.field("From").is_none() {
            let author = self.default_author(account);
            text.add_from(&author.ok_or_else(|| rejected("Error: missing From header".to_owned()))?);
        }
        text.complete_submission(now_ms(), self.queue_id, &self.inbound.hostname);
        Ok(())
    }

    /// The team in whose Sent folder a message belongs that a member submits by SMTP, and that member.
    /// Other ways of sending decide that themselves.
    pub(crate) fn team(&self) -> Option<(AccountId, AccountId)> {
        let member = self.client.identity.as_ref().filter(|_| self.channel == Channel::Smtp)?;
        Some((self.inbound.mail.team_of(member.account, &self.envelope.reverse_path)?, member.account))
    }

    /// The envelope sender, which MAIL has checked, or else the account's primary address.
    fn default_author(&self, account: AccountId) -> Option<Address> {
        if let ReversePath::Address(sender) = &self.envelope.reverse_path {
            return Some(sender.clone());
        }
        let directory = self.inbound.mail.directory().read();
        let primary = directory.primary_address(directory.account(account)?)?;
        directory.may_send_as(account, &primary).then_some(primary)
    }
}

/// The distinct addresses in all originator fields.
fn header_addresses(text: &Text) -> Result<Vec<Address>, Reply> {
    let named = text
        .header_fields()
        .filter_map(|field| Some((ORIGINATOR_FIELDS.into_iter().find(|name| field.is(name))?, field)));
    let mut addresses = BTreeSet::new();
    for (count, (name, field)) in named.enumerate() {
        if count == ORIGINATOR_FIELDS_MAX {
            return Err(rejected(format!("Error: too many {name} headers")));
        }
        if field.raw().split(u8::is_ascii_whitespace).any(|word| word.len() > WORD_MAX_BYTES) {
            return Err(rejected(format!("Error: line too long in {name} header")));
        }
        let malformed =
            || rejected(format!("Error: malformed {name} header; write it as \"Name\" <user@domain>"));
        for address in originators(field.value()).ok_or_else(malformed)? {
            addresses.insert(Address::parse(&address).map_err(|_| malformed())?);
        }
    }
    Ok(addresses.into_iter().collect())
}

/// Returns the reply to a submission whose `header` repeats a field that RFC 5322 §3.6 allows only once.
/// Receivers such as Gmail would refuse the message.
pub fn refusal_of_repeated(header: &[u8]) -> Option<Reply> {
    let names = repeated_fields(header).join(", ");
    let text = || format!("Error: duplicate header: {names}; RFC 5322 allows only one");
    (!names.is_empty()).then(|| Reply::new(550, (5, 6, 0), text()))
}

fn rejected(text: String) -> Reply {
    Reply::new(550, (5, 7, 1), text)
}
