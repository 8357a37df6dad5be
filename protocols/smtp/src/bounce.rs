//! Classifies the cause of a negative SMTP reply.
//!
//! Servers use enhanced status codes loosely: 5.7.1 stands for anything from an unknown user to a
//! blocklist. The rules therefore combine codes with phrases, and the first match decides.
//!
//! - Mail addresses in the text are ignored, because the sender chooses them.
//! - Greylisting and the rate limit of a single mailbox are never [`BounceClass::Reputation`],
//!   because that class slows down all mail to a provider.

use estafette_types::EnhancedStatus;

/// The number of characters of a reply that are examined.
const TEXT_MAX: usize = 1024;

/// The cause of a deferral or a bounce.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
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

/// A condition on a reply.
enum Test {
    /// The subject and detail of the enhanced status code are among these.
    Status(&'static [(u16, u16)]),
    /// The text contains one of these phrases, which are separated by `|`, as whole words.
    Text(&'static str),
}

use BounceClass::{Authentication, Connection, Other, Policy, Quota, Recipient, Reputation, Size, Tls};
use Test::{Status, Text};

/// The rules, from the most specific to the least.
const RULES: &[(BounceClass, Test)] = &[
    (
        Policy,
        Text("greylisted|greylisting|graylisted|graylisting|greylist|postgrey|receiving mail at a rate"),
    ),
    (Policy, Text("receiving mail too quickly|rfc 5322")),
    (Connection, Text("connection timed out|connection refused|network is unreachable|no route to host")),
    (Quota, Text("mailbox full|mailbox is full|over quota|overquota|out of storage|mailbox size limit")),
    (Size, Text("too large|too big|message size|message length|size limit")),
    // RFC 3463 §3.8, RFC 8689 §7.
    (Tls, Status(&[(7, 5), (7, 10), (7, 30)])),
    (Tls, Text("starttls|mta sts|dane|tlsa|requiretls")),
    // Gmail (7.28) and Microsoft.
    (Reputation, Status(&[(7, 28), (7, 500), (7, 511), (7, 606), (7, 650), (7, 651), (7, 708)])),
    // RFC 4954 §6, RFC 7372 §3, and Microsoft.
    (Authentication, Status(&[(7, 8), (7, 20), (7, 21), (7, 22), (7, 23), (7, 24), (7, 25), (7, 26)])),
    (Authentication, Status(&[(7, 27), (7, 32), (7, 509), (7, 515)])),
    (Authentication, Text("spf|dmarc|dkim|ptr|reverse dns|rdns|reverse hostname|cannot find your hostname")),
    (Authentication, Text("unauthenticated|authentication|name lookup failed")),
    (Reputation, Text("reputation|spamhaus|spamcop|dnsbl|rbl|blocked using|listed in|listed at|listed by")),
    (Reputation, Text("blacklist|blacklisted|blocklist|blocklisted|block list|denylist|banned|complaints")),
    (Reputation, Text("unusual rate|unexpected volume|rate limited|rate limit|ratelimit|frequency limited")),
    (Reputation, Text("throttled|too many connections|too many messages|too much mail|this hour|blocked ip")),
    (Reputation, Text("client host blocked|network not allowed|service refuse|tss04|ts01|ts02|ts03")),
    (Recipient, Text("user unknown|unknown user|no such user|no such mailbox|user not found|user not exist")),
    (Recipient, Text("invalid recipient|unknown recipient|recipient not found|mailbox unavailable")),
    (Recipient, Text("mailbox not found|mailbox is frozen|not our user|not our customer|user doesn t have")),
    (Recipient, Text("account has been disabled|account is blocked|host unknown|invalid domain")),
    (Quota, Text("quota")),
    (Policy, Text("sender rejected|sender address rejected|sender address")),
    // RFC 3463 §3.2 and §3.3, RFC 7505 §4.1.
    (Recipient, Status(&[(1, 0), (1, 1), (1, 2), (1, 3), (1, 6), (1, 10), (2, 1), (7, 13)])),
    (Quota, Status(&[(2, 2)])),
    (Size, Status(&[(2, 3), (3, 4)])),
    (Policy, Text("relay access denied|relaying denied|spam|virus|policy|policies|content|filtered|blocked")),
    // Microsoft reports an unknown recipient as 5.4.1 with this text.
    (Recipient, Text("recipient address rejected|does not exist")),
];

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
        let (status, words) = (status.map(|status| (status.subject, status.detail)), words(text));
        let matches = |test: &Test| match test {
            Status(codes) => status.is_some_and(|status| codes.contains(&status)),
            Text(phrases) => phrases.split('|').any(|phrase| has_phrase(&words, phrase)),
        };
        let rule = RULES.iter().find(|(_, test)| matches(test));
        rule.map(|(class, _)| *class).unwrap_or(match status {
            Some((4, _)) => Connection,
            Some((1, 7 | 8) | (6 | 7, _)) => Policy,
            _ => Other,
        })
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

fn has_phrase(words: &str, phrase: &str) -> bool {
    let is_space = |at: Option<usize>| at.and_then(|at| words.as_bytes().get(at)) == Some(&b' ');
    words
        .match_indices(phrase)
        .any(|(at, _)| is_space(at.checked_sub(1)) && is_space(Some(at + phrase.len())))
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
            (Other, "451 4.3.0 Temporary failure"),
            (Other, "250 2.0.0 Not spam"),
        ] {
            assert_eq!(class(reply), expected, "{reply}");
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
