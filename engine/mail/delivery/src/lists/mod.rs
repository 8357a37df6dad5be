//! Groups that act as mailing lists: marks the copies for their outside members, and removes the members
//! who unsubscribe, bounce or complain (decision 166).
//!
//! Invariants:
//! - A copy belongs to the list that names the member's address itself, and to no list further up.
//! - A member is removed only by the reply to its own copy, or by somebody who has its [`MemberToken`].
//! - A bounce removes a member only if it says that this address is bad.

mod fields;
mod token;

pub(crate) use fields::is_list_field;
pub use fields::{ListFields, list_id};
pub use token::MemberToken;

use crate::Acceptor;
use estafette_directory::{Change, Directory, ListChange};
use estafette_message_log::Reply;
use estafette_model::RemovalReason;
use estafette_node::Error;
use estafette_queue::{Entry, Forwarders, State};
use estafette_smtp::BounceClass;
use estafette_types::{AccountId, Address, EnhancedStatus, StatusClass};
use std::collections::{BTreeMap, HashSet};

/// The name of the field that holds a [`MemberToken`]. A bounce or a complaint returns it.
pub const TOKEN_HEADER: &str = "X-List-Token";

/// The subjects and details of the status codes that are about the recipient alone (RFC 3463, RFC 7505).
const OF_RECIPIENT: [(u16, u16); 5] = [(1, 1), (1, 2), (1, 6), (1, 10), (2, 1)];
/// The subject of the status codes for security and policy (RFC 3463 §3.8).
const POLICY_SUBJECT: u16 = 7;
/// A reply with another status must have one of these words.
const RECIPIENT_WORDS: [&str; 3] = ["user", "recipient", "mailbox"];
/// The words of a reply that may be about the sender, the message or the moment.
const DOUBTFUL_WORDS: [&str; 3] = ["sender", "temporar", "policy"];

/// Whether a reply says that the recipient's address is permanently bad. Servers use similar replies to
/// refuse a sender, an author or the account at a relay host. That would remove every member of a list.
fn is_bad_address(code: u16, status: Option<EnhancedStatus>, text: &str) -> bool {
    let lower = text.to_lowercase();
    let has_any = |parts: [&str; 3]| {
        let mut words = lower.split_whitespace().filter(|word| !word.contains('@'));
        words.any(|word| parts.iter().any(|part| word.contains(part)))
    };
    let names_recipient = has_any(RECIPIENT_WORDS)
        || status.is_some_and(|status| OF_RECIPIENT.contains(&(status.subject, status.detail)));
    code >= 500
        && status.is_none_or(|status| status.class == StatusClass::Permanent)
        && status.is_none_or(|status| status.subject != POLICY_SUBJECT)
        && BounceClass::of(code, status, text) == BounceClass::Recipient
        && names_recipient
        && !has_any(DOUBTFUL_WORDS)
}

/// Marks the copies among the remote `recipients` that go to the members of a mailing list.
pub(crate) fn mark_copies(directory: &Directory, recipients: &mut BTreeMap<Address, Option<Forwarders>>) {
    let mut members: BTreeMap<AccountId, HashSet<&Address>> = BTreeMap::new();
    for (address, hops) in recipients {
        let Some(hops) = hops else { continue };
        let Some(group) = hops.last.account.filter(|id| directory.is_mailing_list(*id)) else { continue };
        // The account of a group can also have a forward or a Bcc list.
        let members = members.entry(group).or_insert_with(|| directory.outside_members(group).collect());
        hops.list = members.contains(address).then_some(group);
    }
}

impl Acceptor {
    /// Removes the member of a token from its list. A repetition changes nothing.
    ///
    /// # Errors
    /// Fails if the directory is unavailable.
    #[crate::boxed]
    pub async fn end_membership(&self, token: MemberToken, reason: RemovalReason) -> Result<(), Error> {
        let Some(address) = self.member_of(token).await? else { return Ok(()) };
        self.remove_member(token.group, address, reason, None).await
    }

    /// Removes the member of a token if a late bounce says that its address is bad. `failed` has the
    /// addresses that the bounce names, in lower case, with their causes.
    ///
    /// # Errors
    /// Fails if the directory is unavailable.
    #[crate::boxed]
    pub async fn take_list_bounce(
        &self,
        token: MemberToken,
        failed: &[(String, Option<Reply>)],
    ) -> Result<(), Error> {
        if !self.directory().read().is_mailing_list(token.group) {
            return Ok(());
        }
        let Some(address) = self.member_of(token).await? else { return Ok(()) };
        // The member may be an alias, of which only one destination has failed.
        let mut causes = failed.iter().filter(|(named, _)| *named == address).flat_map(|(_, cause)| cause);
        let Some(cause) = causes.find(|cause| is_bad_address(cause.code, cause.status, &cause.text)) else {
            return Ok(());
        };
        let status = cause.status.map(|status| format!("{status} ")).unwrap_or_default();
        let reply = format!("{} {status}{}", cause.code, cause.text);
        self.remove_member(token.group, address, RemovalReason::Bounced, Some(reply)).await
    }

    /// Removes the members at `indexes` of a queue entry whose servers have refused their addresses.
    pub(crate) async fn remove_refused_members(&self, entry: &Entry, indexes: &[u32]) -> Result<(), Error> {
        for index in indexes {
            let group = entry.control.forwarders.get(index).and_then(|hops| hops.list);
            let recipient = usize::try_from(*index).ok().and_then(|index| entry.recipients.get(index));
            if let Some((group, recipient)) = group.zip(recipient)
                && recipient.state == State::Failed
                && let Some(reply) = &recipient.last
                && is_bad_address(reply.code, reply.status, &reply.text)
            {
                let address = recipient.address.to_string().to_lowercase();
                self.remove_member(group, address, RemovalReason::Bounced, Some(reply.to_string())).await?;
            }
        }
        Ok(())
    }

    /// Returns the address of a token. Another node may just have added the member.
    async fn member_of(&self, token: MemberToken) -> Result<Option<String>, Error> {
        if let Some(mail) = self.mail_store() {
            mail.peers().directory_barrier().await?;
        }
        Ok(token.address(self.directory()))
    }

    async fn remove_member(
        &self,
        group: AccountId,
        address: String,
        reason: RemovalReason,
        reply: Option<String>,
    ) -> Result<(), Error> {
        let Some(mail) = self.mail_store() else { return Ok(()) };
        let change = Change::List(ListChange::RemoveMember { group, address, reason, reply });
        match mail.peers().system_change(change).await {
            Ok(_) => {
                metrics::counter!("estafette_list_removals_total", "reason" => reason.as_str()).increment(1);
                Ok(())
            }
            // The member or the group is gone already.
            Err(Error::Refused(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_permanently_bad_address_counts() {
        for (expected, reply) in [
            (true, "550 5.1.1 <sender@example.org>: Recipient address rejected: User unknown"),
            (true, "550 5.2.1 The email account that you tried to reach is disabled"),
            (true, "556 5.1.10 Domain does not accept mail"),
            (true, "550 No Such User Here"),
            (true, "550 5.5.0 Requested action not taken: mailbox unavailable"),
            (false, "501 Invalid address"),
            (false, "550 5.1.0 Invalid domain"),
            (false, "550 5.7.1 The domain in the From header does not exist"),
            (false, "550 5.7.13 User account disabled"),
            (false, "550 Your account has been suspended"),
            (false, "550 Mailbox unavailable. Reject due to policy restrictions"),
            (false, "450 4.1.1 User unknown"),
            (false, "550 4.1.1 User unknown"),
            (false, "550 5.1.0 Sender not accepted"),
            (false, "550 5.2.1 The mailbox is temporarily locked"),
            (false, "552 5.2.2 Mailbox full"),
            (false, "554 5.7.1 Client host blocked using bl.example.net"),
            (false, "550 5.7.26 Rejected by DMARC policy"),
        ] {
            let status = reply.split(' ').nth(1).and_then(EnhancedStatus::parse);
            assert_eq!(is_bad_address(reply[..3].parse().unwrap(), status, &reply[4..]), expected, "{reply}");
        }
    }
}
