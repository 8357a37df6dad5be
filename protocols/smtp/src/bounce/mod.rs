//! Classifies the cause of a negative SMTP reply.
//!
//! Servers use enhanced status codes loosely: 5.7.1 stands for anything from an unknown user to a
//! blocklist. The rules in `rules.toml` therefore combine codes with phrases.
//!
//! - Mail addresses in the text are ignored, because the sender chooses them.
//! - A reply without an enhanced status code gets the first one in its text, as in qmail's `(#5.1.1)`.

mod rules;

pub use rules::{ReplyRule, ReplyRuleError, ReplyRules};

use BounceClass::{Authentication, Connection, Other, Policy, Quota, Recipient, Reputation, Size, Tls};
use estafette_types::EnhancedStatus;
use estafette_types::setting::{Kind, SettingValue};
use serde::{Deserialize, Serialize};

/// The number of characters of a reply that are examined.
const TEXT_MAX: usize = 1024;

/// The words by which a refusal of the class "policy" or "authentication" is one to relay.
const RELAY_WORDS: [&str; 5] = [" relay ", " relaying ", " rcpthosts ", " not a gateway ", " nonlocal "];

/// The cause of a deferral or a bounce.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BounceClass {
    /// The mailbox or its domain does not exist, or is disabled.
    Recipient,
    /// The mailbox is full.
    Quota,
    /// The message is too large.
    Size,
    /// A rule of the receiver refuses the message, for example its content filter or greylisting.
    Policy,
    /// The sending address or domain is blocklisted or throttled.
    Reputation,
    /// SPF, DKIM, DMARC, reverse DNS or SMTP AUTH failed.
    Authentication,
    /// A connection with the required TLS security could not be established.
    Tls,
    /// The server could not be found or reached, or the mail loops.
    Connection,
    /// The reply gives no known cause.
    Other,
}

/// The mail that a deferral of the class [`BounceClass::Reputation`] is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ReplyScope {
    /// The mail for one recipient.
    Mailbox,
    /// The mail from one domain.
    Sender,
    /// The mail from one IP address.
    Source,
    /// All mail for the server's provider.
    Provider,
}

impl ReplyScope {
    /// Finds the scope of a reply to mail from the domain `sender`, given as A-labels. A reply that
    /// names this domain is about the sender, unless a rule says otherwise.
    pub fn of(status: Option<EnhancedStatus>, text: &str, sender: Option<&str>) -> ReplyScope {
        let is_named = sender.is_some_and(|sender| tokens(text).any(|one| one.eq_ignore_ascii_case(sender)));
        let fallback = if is_named { ReplyScope::Sender } else { ReplyScope::Provider };
        rules::find(status, text, |rule| rule.scope).unwrap_or(fallback)
    }
}

impl crate::Reply {
    /// Returns whether this reply to RCPT says that the transaction has too many recipients. RFC 821
    /// gave the code 552 for that, which is therefore not permanent (RFC 5321 §4.5.3.1.10).
    pub fn is_recipient_limit(&self) -> bool {
        matches!(self.code, 452 | 552)
            && (status_of(self.status, &self.text) == Some((5, 3))
                || words(&self.text).contains(" too many recipients "))
    }

    /// Returns whether the server says that it does not take mail for the recipient's domain from this
    /// client. Postfix's "User unknown in relay recipient table" does not say that.
    pub fn refuses_relaying(&self) -> bool {
        let words = words(&self.text);
        matches!(BounceClass::of(self.code, self.status, &self.text), Policy | Authentication)
            && RELAY_WORDS.iter().any(|word| words.contains(word))
    }

    /// Returns whether this is the reply that OpenSMTPD gives both for an unknown user and for a domain
    /// to which it does not relay.
    pub fn may_refuse_relaying(&self) -> bool {
        words(&self.text) == " invalid recipient "
    }

    /// Returns whether two replies are equal, apart from the mail addresses in them.
    pub fn has_words_of(&self, other: &crate::Reply) -> bool {
        self.code == other.code && self.status == other.status && words(&self.text) == words(&other.text)
    }
}

impl BounceClass {
    /// Classifies a 4xx or 5xx reply. `text` may be followed by further lines. Any other reply is
    /// [`BounceClass::Other`].
    ///
    /// ```
    /// use estafette_smtp::BounceClass;
    ///
    /// assert_eq!(BounceClass::of(552, None, "Mailbox full"), BounceClass::Quota);
    /// ```
    pub fn of(code: u16, status: Option<EnhancedStatus>, text: &str) -> BounceClass {
        if !(400..600).contains(&code) {
            return Other;
        }
        rules::find(status, text, |rule| rule.class).unwrap_or(Other)
    }

    /// Returns the name that is used in logs, metrics and the API, such as `reputation`.
    pub fn name(self) -> &'static str {
        match self {
            Recipient => "recipient",
            Quota => "quota",
            Size => "size",
            Policy => "policy",
            Reputation => "reputation",
            Authentication => "authentication",
            Tls => "tls",
            Connection => "connection",
            Other => "other",
        }
    }
}

/// Returns the words of a text in lower case, each between two spaces, without mail addresses.
fn words(text: &str) -> String {
    let text: String = text.chars().take(TEXT_MAX).map(|c| c.to_ascii_lowercase()).collect();
    let mut words = String::from(" ");
    // Text between angle brackets is an address, which can hold spaces if it is quoted.
    let outside = text.split('<').enumerate().map(|(index, part)| match part.rsplit_once('>') {
        Some((inside, rest)) if index > 0 && inside.contains('@') => rest,
        _ => part,
    });
    let tokens = outside.flat_map(str::split_whitespace).filter(|token| !token.contains('@'));
    for word in tokens.flat_map(|token| token.split(|c: char| !c.is_ascii_alphanumeric())) {
        if !word.is_empty() {
            words.push_str(word);
            words.push(' ');
        }
    }
    words
}

/// Splits a text so that domains, mail addresses and dotted numbers stay whole.
fn tokens(text: &str) -> impl Iterator<Item = &str> {
    let tokens = text.split(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '.' | '-' | '@'));
    tokens.take(TEXT_MAX).map(|token| token.trim_matches(['.', '-']))
}

/// Returns the subject and the detail of `status`, or else of the first status code in `text`.
fn status_of(status: Option<EnhancedStatus>, text: &str) -> Option<(u16, u16)> {
    let candidates = text.split_whitespace().take(TEXT_MAX).filter(|token| !token.contains('@'));
    let mut candidates = candidates.flat_map(tokens).flat_map(|token| token.split('-'));
    let status = status.or_else(|| candidates.find_map(EnhancedStatus::parse))?;
    Some((status.subject, status.detail))
}

impl SettingValue for BounceClass {
    fn kind() -> Kind {
        Kind::Choice(&[
            "recipient",
            "quota",
            "size",
            "policy",
            "reputation",
            "authentication",
            "tls",
            "connection",
            "other",
        ])
    }
}

impl SettingValue for ReplyScope {
    fn kind() -> Kind {
        Kind::Choice(&["mailbox", "sender", "source", "provider"])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn class(reply: &str) -> BounceClass {
        let status = reply.split([' ', '-']).nth(1).and_then(EnhancedStatus::parse);
        BounceClass::of(reply[..3].parse().unwrap(), status, &reply[3..])
    }

    #[test]
    fn customary_replies_are_classified() {
        for (expected, reply) in [
            (Recipient, "550 5.1.1 <a@example.org>: Recipient address rejected"),
            (Recipient, "550 5.7.1 User unknown"),
            (Recipient, "550 5.4.1 Recipient address rejected: Access denied"),
            (Recipient, "556 5.1.10 Domain does not accept mail"),
            (Quota, "452 4.2.2 Try again later"),
            (Quota, "552 Mailbox is full"),
            (Size, "552 5.3.4 Refused"),
            (Policy, "554 5.7.1 <a@example.org>: Relay access denied"),
            (Policy, "553 5.1.8 Domain of sender address a@example.org does not exist"),
            (Policy, "550 5.7.1 Refused"),
            (Reputation, "421 4.7.28 Try again later"),
            (Reputation, "421 4.7.0 Deferred due to user complaints"),
            (Reputation, "554 5.7.1 Client host [192.0.2.1] blocked using bl.example.net"),
            (Authentication, "550 5.7.26 Refused"),
            (Authentication, "550 5.7.1 Rejected by DMARC policy"),
            (Authentication, "535 5.7.8 Bad credentials"),
            (Tls, "451 4.7.5 Server certificate not trusted"),
            (Connection, "451 4.4.3 Lookup failed"),
            (Connection, "554 5.4.6 Too many hops"),
            (Tls, "454 4.7.5 Server certificate not verified for mx.dmarc.example"),
            (Authentication, "550 5.7.30 The message did not pass DKIM"),
            (Recipient, "550 Sorry (#5.1.1)"),
            (Other, "550 Sorry, 5.1.1.9 and <5.1.1+x@example.org>"),
            (Other, "451 4.3.0 Temporary failure"),
            (Other, "250 2.0.0 Not spam"),
        ] {
            assert_eq!(class(reply), expected, "{reply}");
        }
    }

    #[test]
    fn a_refusal_to_relay_is_told_from_an_unknown_user() {
        let refuses = |text: &'static str| crate::Reply::bare(550, text).refuses_relaying();
        assert!(refuses("relay not permitted"));
        assert!(refuses("5.1.2 <a@example.org>... Relaying denied"));
        assert!(refuses("sorry, that domain isn't in my list of allowed rcpthosts (#5.7.1)"));
        assert!(!refuses("5.1.1 Recipient address rejected: User unknown in relay recipient table"));
        assert!(!refuses("5.7.1 <relay@example.org>: Members only"));
        assert!(!refuses("No Such User Here"));
    }

    #[test]
    fn the_scope_follows_the_text() {
        for (expected, text) in [
            (ReplyScope::Sender, "4.7.28 Unusual rate of mail from your DKIM domain [other.example 15]"),
            (ReplyScope::Sender, "4.7.1 Rate limit for Example.org."),
            (ReplyScope::Source, "4.7.28 Unusual rate of mail from your IP address"),
            (ReplyScope::Mailbox, "4.2.1 Rate limit"),
            (ReplyScope::Provider, "4.7.1 <a@example.org>: Rate limit for mail.example.org"),
        ] {
            assert_eq!(ReplyScope::of(None, text, Some("example.org")), expected, "{text}");
        }
    }

    #[test]
    fn deferrals_of_one_message_or_mailbox_are_not_about_reputation() {
        for reply in [
            "450 4.2.0 <a@example.org>: Recipient address rejected: Greylisted",
            "451 4.7.1 Greylisting for clients without reputation",
            "451 4.7.1 Try again later",
            "450 4.2.1 This user is receiving mail at a rate that is above the rate limit",
            "452 4.2.2 <reputation@example.org>: Try again later",
            "452 4.2.2 <\"a rate limit here\"@example.org>: Try again later",
            "451 4.4.1 Connect to mx.reputation.example: Connection timed out",
            "451 4.3.0 Marble not found",
        ] {
            assert_ne!(class(reply), Reputation, "{reply}");
        }
    }
}
