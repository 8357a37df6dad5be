//! Chooses the domains that sign an outgoing message, and signs it (decision 165).
//!
//! A message has up to three signers: the domain of its author, that of its forwarder, and that of the
//! provider. The body is hashed once for all of them.
//!
//! Invariants:
//! - The author's domain signs only mail that this server wrote, or that an account submitted which may
//!   use the From address. Every other From is unverified, also in a domain of the forwarder.
//! - A message that returns from a list server was written by anybody. Whatever the server's account may
//!   use, only the domain of its envelope sender vouches for it.
//! - Neither the forwarder nor the provider aligns with an unverified From. Alignment is relaxed (RFC 7489
//!   §3.1.1), and a From that receivers may read in different ways aligns with every domain.
//! - The provider's registrable domain signs no `Feedback-ID` but the one that this server has written.
//! - Only a failure of the author's signature defers a message.

use crate::alignment::{authors, site};
use crate::message_reader::MessageReader;
use crate::origin::Origin;
use crate::signing::{Error, Keyring};
use bytes::Bytes;
use estafette_delivery::RELAY_HEADER;
use estafette_delivery::compose::Text;
use estafette_delivery::forwarding::signed_names;
use estafette_directory::Directory;
use estafette_dkim::Digest;
use estafette_message::originators;
use estafette_mime::field_values;
use estafette_node::admission::Claimant;
use estafette_smtp::client::Outgoing;
use estafette_types::{Address, Domain, ReversePath};
use std::sync::Arc;

/// The field by which Gmail groups complaints.
const FEEDBACK_ID: &str = "Feedback-ID";
/// The last part of a `Feedback-ID`. Gmail requires a constant of 5 to 15 characters.
const SENDER_ID: &str = "estafette";
/// The most From addresses that are examined. A message with more counts as malformed.
const AUTHORS_MAX: usize = 100;
/// The fields in which a filter in front of this server marks spam with `yes`.
const SPAM_FLAGS: [&str; 2] = ["X-Spam-Flag", "X-Spam"];

/// The domains that sign a message.
#[derive(Default)]
pub(crate) struct Signers {
    /// The domain that vouches for From.
    author: Option<Domain>,
    /// The domains of the forwarder and of the provider, unless they are the author's.
    others: Vec<Domain>,
    /// The field that replaces every `Feedback-ID`, with its CRLF.
    feedback_id: Option<String>,
}

impl Signers {
    /// Chooses the signers of a message with this final `header`. `rewritten` is the domain of a From that
    /// this server has put in.
    pub(crate) fn of(
        origin: Origin<'_>,
        keyring: &Keyring,
        header: &[u8],
        rewritten: Option<Domain>,
    ) -> Signers {
        // The header may be large, so it is read before the directory is locked.
        let first_from = addresses(header, "From");
        let resent_from = addresses(header, "Resent-From");
        let all_authors = authors(vec![Bytes::copy_from_slice(header)], false).unwrap_or_default();
        let is_ham = origin.forwards_ham() && !is_marked_as_spam(header);
        let has_signed_feedback_id = has_signed_feedback_id(header);
        let provider = keyring.provider_domain();
        let list_sender = list_sender(origin, header);
        let is_list_ham = list_sender.is_some() && !is_marked_as_spam(header);

        let directory = keyring.directory().read();
        let voucher = |address: &Address| match &rewritten {
            Some(domain) => Some(domain.clone()),
            None if list_sender.is_some_and(|sender| sender.domain != address.domain) => None,
            None => vouching_domain(origin, &directory, address),
        };
        let author = rewritten.clone().or_else(|| first_from.iter().find_map(voucher));
        if origin.keeps_sender || !(1..=AUTHORS_MAX).contains(&all_authors.len()) {
            return Signers { author, ..Signers::default() };
        }
        let unverified = all_authors.iter().filter(|address| voucher(address).is_none());
        let mut avoided: Vec<String> = unverified.map(|address| site(&address.domain.to_ascii())).collect();
        // A new `Feedback-ID` would break the signature by which the message passes DMARC.
        if author.is_none() && has_signed_feedback_id {
            avoided.extend(provider.iter().map(|name| site(&name.to_ascii())));
        }
        let is_safe = |name: &Domain| !avoided.contains(&site(&name.to_ascii()));

        let mut candidates = Vec::new();
        if author.is_none() {
            candidates.extend(resent_from.iter().filter_map(voucher));
        }
        if is_list_ham && author.is_none() {
            candidates.extend(list_sender.and_then(voucher));
        }
        if is_ham {
            candidates.extend(origin.group_domain(&directory));
        }
        if is_ham && author.is_none() {
            candidates.extend(origin.forwarding_domains(&directory));
        }
        let forwarder = candidates.into_iter().find(is_safe);
        let is_vouched_for = origin.is_written_here() || is_ham || rewritten.is_some();
        let provider = provider.filter(|name| is_vouched_for && is_safe(name));
        let feedback_id = provider.is_some().then(|| feedback_id(origin, &directory, &all_authors));
        let mut others: Vec<Domain> = forwarder.into_iter().chain(provider).collect();
        others.dedup();
        others.retain(|name| Some(name) != author.as_ref());
        Signers { author, others, feedback_id }
    }

    /// Puts the provider's `Feedback-ID` into `message` and into its `digest`. Returns `None` if the
    /// message cannot be read.
    pub(crate) fn add_feedback_id(
        &self,
        message: &mut Outgoing,
        reader: &mut MessageReader,
        digest: &mut Digest,
    ) -> Option<()> {
        let Some(field) = &self.feedback_id else { return Some(()) };
        let mut text = Text::split(vec![Bytes::copy_from_slice(digest.header())]);
        text.remove_fields(|field| field.is(FEEDBACK_ID));
        let header = text.under([Bytes::from(field.clone())]).concat();
        reader.replace_beginning(message, digest.header().len(), Bytes::copy_from_slice(&header))?;
        digest.set_header(header);
        Some(())
    }

    /// Returns the `DKIM-Signature` fields, those of the author first. They count in the share of `claimant`.
    ///
    /// # Errors
    /// If the author's domain cannot sign.
    pub(crate) async fn sign(
        &self,
        keyring: &Keyring,
        digest: Digest,
        claimant: Claimant,
    ) -> Result<String, Error> {
        let digest = Arc::new(digest);
        let mut fields = String::new();
        if let Some(domain) = &self.author {
            fields += &keyring.sign(domain, Arc::clone(&digest), claimant).await?;
        }
        for domain in &self.others {
            match keyring.sign(domain, Arc::clone(&digest), claimant).await {
                Ok(more) => fields += &more,
                Err(error) => {
                    tracing::warn!(%domain, %error, "a message leaves without the signature of this domain");
                }
            }
        }
        Ok(fields)
    }
}

/// Returns the addresses in the first field called `name`.
fn addresses(header: &[u8], name: &str) -> Vec<Address> {
    let texts = field_values(header, name).next().and_then(originators).unwrap_or_default();
    texts.iter().filter_map(|text| Address::parse(text).ok()).collect()
}

/// Returns the envelope sender of a submitted message that this server has passed to another one before, as
/// it does with a post to a list. The token needs no check, because a false one gains no signature that the
/// account could not have had otherwise.
fn list_sender<'a>(origin: Origin<'a>, header: &[u8]) -> Option<&'a Address> {
    let ReversePath::Address(sender) = &origin.entry.reverse_path else { return None };
    let has_returned =
        origin.entry.submitter.is_some() && field_values(header, RELAY_HEADER).next().is_some();
    has_returned.then_some(sender)
}

fn is_marked_as_spam(header: &[u8]) -> bool {
    let mut values = SPAM_FLAGS.into_iter().flat_map(|name| field_values(header, name));
    values.any(|value| value.trim_ascii().eq_ignore_ascii_case(b"yes"))
}

/// Returns whether a signature of the message covers a `Feedback-ID`, or the absence of one.
fn has_signed_feedback_id(header: &[u8]) -> bool {
    let mut names = field_values(header, "DKIM-Signature").flat_map(signed_names);
    names.any(|name| name.eq_ignore_ascii_case(FEEDBACK_ID.as_bytes()))
}

/// Returns the hosted domain that vouches for `address` as an originator of the message.
fn vouching_domain(origin: Origin<'_>, directory: &Directory, address: &Address) -> Option<Domain> {
    if origin.entry.control.generated {
        // A DSN comes from the host name, and a parent domain is aligned with that for DMARC.
        return Some(directory.closest_hosted(address.domain.as_str())?.0);
    }
    // Submission has checked the address, but its domain may have changed hands since.
    let account = origin.entry.submitter?;
    let domain = directory.domain_named(&address.domain)?;
    (!directory.is_unproven(domain) && directory.may_send_as(account, address))
        .then(|| address.domain.clone())
}

/// Returns the `Feedback-ID` field. It has the IDs of the account and of the customer that answer for the
/// message, or 0 where there is none.
fn feedback_id(origin: Origin<'_>, directory: &Directory, authors: &[Address]) -> String {
    let entry = origin.entry;
    let forwarder = origin.forwarders().map(|hops| hops.last).unwrap_or_default();
    let account = entry.author().or(forwarder.account);
    let customer = match account {
        Some(account) => directory.customer_of_account(account),
        None => forwarder.domain.or(entry.control.charged_to).and_then(|id| directory.customer_of_domain(id)),
    };
    // The ID would tell recipients which account is behind a disposable address.
    let is_disposable = |address: &Address| {
        directory.alias_at(address).is_some_and(|alias| directory.disposable(alias.id).is_some())
    };
    let account = account.filter(|_| !authors.iter().any(is_disposable));
    let kind = if entry.control.generated {
        "automatic"
    } else if entry.submitter.is_some() {
        "submitted"
    } else {
        "forwarded"
    };
    let account = account.map_or(0, |id| id.0);
    let customer = customer.map_or(0, |id| id.0);
    format!("{FEEDBACK_ID}: a{account}:c{customer}:{kind}:{SENDER_ID}\r\n")
}
