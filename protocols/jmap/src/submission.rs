//! The envelope of an email submission (RFC 8621 §7), and its SMTP parameters.

use crate::email::header;
use crate::limits::DELAY_MAX_SECONDS;
use crate::{Error, Fields};
use estafette_smtp::codec;
use estafette_types::Address;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A sender or recipient.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Path {
    /// The address; empty for the null sender.
    pub email: String,
    /// The parameters of MAIL or RCPT, without xtext encoding.
    pub parameters: Option<BTreeMap<String, Option<String>>>,
}

/// The `envelope` property.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Envelope {
    /// The sender. The library go-jmap, which aerc uses, writes the name in lower case.
    #[serde(alias = "mailfrom")]
    pub mail_from: Path,
    /// The recipients.
    #[serde(alias = "rcptto")]
    pub rcpt_to: Vec<Path>,
}

/// Removes the properties of a new submission that the server sets. Some clients, such as meli, send them
/// and overlook a refusal. Those that could ask for a delay or for no sending are not ignored.
///
/// # Errors
/// `invalidProperties` if `undoStatus` is neither `pending` nor `final`.
pub fn ignore_server_set(fields: &mut Fields) -> Result<(), Error> {
    for name in ["id", "threadId", "deliveryStatus", "dsnBlobIds", "mdnBlobIds"] {
        fields.take::<serde_json::Value>(name)?;
    }
    match fields.take::<String>("undoStatus")?.as_deref() {
        None | Some("pending" | "final") => Ok(()),
        Some(_) => Err(Error::property("undoStatus", "a new submission is pending or final")),
    }
}

fn is_hold(name: &str) -> bool {
    name.eq_ignore_ascii_case("HOLDFOR") || name.eq_ignore_ascii_case("HOLDUNTIL")
}

/// The addresses in all fields of a header that have one of `names`, in the order of the names.
pub fn addresses_in(block: &[u8], names: &[&str]) -> Vec<String> {
    let values = names.iter().flat_map(|name| estafette_mime::field_values(block, name));
    let groups = values.flat_map(header::groups).take(estafette_mime::ADDRESSES_MAX);
    let addresses = groups.flat_map(|group| group.addresses).take(estafette_mime::ADDRESSES_MAX);
    addresses.map(|address| address.email).collect()
}

impl Path {
    /// A path without parameters.
    pub fn new(email: String) -> Path {
        Path { email, parameters: None }
    }

    /// Writes the path as the argument of an SMTP command, without the parameters of RFC 4865.
    fn argument(&self, keyword: &str) -> Option<String> {
        let is_null = self.email.is_empty();
        let address = if is_null { String::new() } else { Address::parse(&self.email).ok()?.to_string() };
        let mut line = format!("{keyword}:<{address}>");
        for (name, value) in self.parameters.iter().flatten().filter(|(name, _)| !is_hold(name)) {
            if !name.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
                return None;
            }
            let value = value.as_ref().map(|value| format!("={}", codec::xtext_encode(value)));
            line.push_str(&format!(" {name}{}", value.unwrap_or_default()));
        }
        Some(line)
    }
}

impl Envelope {
    /// Derives an envelope from the header of a message. `sender` is the address to send as.
    pub fn of_header(block: &[u8], sender: String) -> Envelope {
        let mut seen = BTreeSet::new();
        let recipients = addresses_in(block, &["To", "Cc", "Bcc"]).into_iter();
        let rcpt_to = recipients.filter(|email| seen.insert(email.to_lowercase())).map(Path::new).collect();
        Envelope { mail_from: Path::new(sender), rcpt_to }
    }

    /// Converts the envelope by the rules of MAIL and RCPT.
    ///
    /// # Errors
    /// `noRecipients`, `invalidRecipients`, or `invalidProperties` for the sender.
    pub fn to_smtp(&self) -> Result<estafette_types::Envelope, Error> {
        let sender = self.mail_from.argument("FROM");
        let sender = sender.ok_or_else(|| Error::property("envelope", "mailFrom is invalid"))?;
        let mut envelope = codec::mail(&sender, true).map_err(|error| Error::property("envelope", error))?;
        let mut invalid = Vec::new();
        for path in &self.rcpt_to {
            match path.argument("TO").and_then(|argument| codec::recipient(&argument).ok()) {
                Some(recipient) => envelope.recipients.push(recipient),
                None => invalid.push(path.email.clone()),
            }
        }
        if !invalid.is_empty() {
            let error = Error::new("invalidRecipients", "an address or one of its parameters is invalid");
            return Err(error.with("invalidRecipients", invalid));
        }
        if envelope.recipients.is_empty() {
            return Err(Error::new("noRecipients", "the message has no recipients"));
        }
        Ok(envelope)
    }

    /// The time at which to send, in ms since 1970, by `HOLDFOR` or `HOLDUNTIL` (RFC 4865 §3).
    ///
    /// # Errors
    /// `invalidProperties` for a malformed value, or for a time beyond `maxDelayedSend`.
    pub fn release_ms(&self, now_ms: u64) -> Result<u64, Error> {
        let mut holds = self.mail_from.parameters.iter().flatten().filter(|(name, _)| is_hold(name));
        let Some((name, value)) = holds.next() else { return Ok(now_ms) };
        let value = value.as_deref().unwrap_or_default();
        let time_ms = if name.eq_ignore_ascii_case("HOLDFOR") {
            value.parse().ok().map(|seconds: u64| now_ms.saturating_add(seconds.saturating_mul(1000)))
        } else {
            crate::date::parse_ms(value).map(|time_ms| u64::try_from(time_ms).unwrap_or(0).max(now_ms))
        };
        let is_allowed = |time_ms: &u64| time_ms - now_ms <= DELAY_MAX_SECONDS * 1000;
        time_ms.filter(is_allowed).filter(|_| holds.next().is_none()).ok_or_else(|| {
            let days = DELAY_MAX_SECONDS / (24 * 3600);
            Error::property("envelope", format!("give one HOLDFOR or HOLDUNTIL, within {days} days"))
        })
    }
}
