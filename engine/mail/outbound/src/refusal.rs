//! Judges the permanent refusals of a server that takes the mail of a hosted domain (decision 119).
//!
//! Invariant: a refusal that the server would give for every address of the domain is never taken for one
//! of the recipient. Its cause is a setting, which can be repaired while the mail waits.

use crate::connection::Connection;
use estafette_smtp::client::{Outcome, Progress};
use estafette_smtp::{BounceClass, Reply};
use estafette_types::{Address, Domain, LocalPart};

/// The subject "security or policy" of an enhanced status code (RFC 3463 §3.8).
const POLICY_SUBJECT: u16 = 7;

fn class_of(reply: &Reply) -> BounceClass {
    BounceClass::of(reply.code, reply.status, &reply.text)
}

/// Returns whether a class is about the client, which a server that trusts the nodes does not judge.
fn is_about_client(class: BounceClass) -> bool {
    matches!(class, BounceClass::Reputation | BounceClass::Authentication | BounceClass::Tls)
}

/// Returns whether a reply to RCPT can mean that the recipient does not exist. Any text may mean that,
/// because the owner of a domain often writes it.
pub(crate) fn may_mean_unknown(reply: &Reply) -> bool {
    let class = class_of(reply);
    // OpenSMTPD gives 524 for an address that its table of virtual users lacks.
    matches!(reply.code, 524 | 550 | 551 | 553)
        && reply.status.is_none_or(|status| status.subject != POLICY_SUBJECT)
        && class != BounceClass::Policy
        && !is_about_client(class)
}

/// Returns whether `reply` refuses this node or `domain` as a whole. The transaction that got the reply has
/// come as far as `progress`. If the text does not tell, a further transaction on `connection` does.
pub(crate) async fn is_general(
    connection: &mut Connection,
    domain: &Domain,
    reply: &Reply,
    progress: Progress,
) -> bool {
    match progress {
        Progress::Unsent => false,
        // Exchange Online refuses to relay only after the data, where other servers judge the content.
        Progress::Data => without_names(reply).refuses_relaying(),
        Progress::Mail | Progress::Recipients => {
            let class = class_of(reply);
            if reply.refuses_relaying() || is_about_client(class) {
                return true;
            }
            let is_unclear = class == BounceClass::Policy || reply.may_refuse_relaying();
            is_unclear && refuses_postmaster(connection, domain, reply).await
        }
    }
}

/// Removes the names of hosts and of filter rules, such as `relay.example.net` and `UNPARSEABLE_RELAY`.
fn without_names(reply: &Reply) -> Reply {
    let is_name = |word: &str| word.trim_matches(|c: char| c.is_ascii_punctuation()).contains(['.', '_']);
    let words: Vec<&str> = reply.text.split_whitespace().filter(|word| !is_name(word)).collect();
    Reply { code: reply.code, status: reply.status, text: words.join(" ").into() }
}

/// Returns whether the server gives the same `reply` for `postmaster`, which it must accept in each of its
/// domains (RFC 5321 §4.5.1). Without a definite answer, the result is true, so that no mail is lost.
async fn refuses_postmaster(connection: &mut Connection, domain: &Domain, reply: &Reply) -> bool {
    let Ok(local) = LocalPart::parse_foreign("postmaster") else { return true };
    match connection.verify(&Address { local, domain: domain.clone() }).await {
        Outcome::Delivered(_) => false,
        Outcome::Permanent(other) => other.has_words_of(reply),
        Outcome::Transient(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refusal_of_the_recipient_can_mean_unknown() {
        assert!(may_mean_unknown(&Reply::new(550, (5, 1, 1), "text")));
        assert!(may_mean_unknown(&Reply::bare(550, "She has left the company")));
        assert!(!may_mean_unknown(&Reply::new(550, (5, 7, 1), "text")));
        assert!(!may_mean_unknown(&Reply::new(504, (5, 5, 2), "text")));
        assert!(!may_mean_unknown(&Reply::bare(550, "Administrative prohibition")));
    }
}
