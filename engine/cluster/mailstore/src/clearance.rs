//! The one check of holds, limits and suspension for mail that leaves a customer (decision 087).
//!
//! [`Cleared::check`] applies the limits, and records who is responsible for each remote
//! recipient. [`Stop::of`] applies the holds and suspensions of those accounts before every attempt.
//!
//! Invariants:
//! - A queue entry needs a [`Clearance`] that names each of its remote recipients, and only
//!   [`Cleared::check`] makes one that names any other than the archive of a journal.
//! - Forwards and auto-replies count against limits of their own, so a stranger's mail never uses up
//!   the limits on an account's submissions.

use estafette_directory::Directory;
use estafette_queue::{Entry, Forwarder, Forwarders};
use estafette_raft::NewBlob;
use estafette_types::{AccountId, Address, ReversePath};
use futures_util::future::BoxFuture;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The account on whose behalf a message is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Author {
    /// Another server sent the message, or this server wrote it without any user's text.
    Nobody,
    /// The account submitted the message. Its session has reserved the limits for the whole envelope.
    Submitter(AccountId),
    /// The server wrote the message with the account's text. It counts like a submission.
    Account(AccountId),
    /// The server wrote an auto-reply or a standard text for the account. It counts like a forward.
    Automatic(AccountId),
}

impl Author {
    /// The account whose hold stops the message.
    pub fn account(self) -> Option<AccountId> {
        match self {
            Author::Nobody => None,
            Author::Submitter(id) | Author::Account(id) | Author::Automatic(id) => Some(id),
        }
    }
}

/// The amounts that one message adds to the sending limits.
#[derive(Debug, Default)]
pub struct Charge<'a> {
    /// The account for which it counts as a message, with the recipients that this account chose.
    pub written: Option<(AccountId, Vec<&'a Address>)>,
    /// The number of forwarded recipients of each forwarder.
    pub forwarded: BTreeMap<Forwarder, u32>,
}

/// The sending limits, which a higher layer implements. No method may be called under the
/// directory's lock.
pub trait RateLimits: Send + Sync {
    /// Returns the forwarders that have no room for their numbers of recipients. Earlier ones take
    /// precedence in a limit that they share. Nothing is counted.
    fn exceeding(&self, forwarded: &[(Forwarder, u32)]) -> Vec<Forwarder>;

    /// Reserves all of a charge. Returns `None`, and reserves nothing, if it exceeds a limit.
    fn reserve(self: Arc<Self>, charge: &Charge<'_>) -> Option<Box<dyn Reservation>>;

    /// Scores a message of `author` for the `remote` addresses. A resulting hold is in force on return.
    fn examine<'a>(
        &'a self,
        author: AccountId,
        remote: &'a [&'a Address],
        message: &'a NewBlob,
    ) -> BoxFuture<'a, ()>;
}

/// A share of the sending limits, which is returned if this value is dropped.
pub trait Reservation: Send + Sync {
    /// Counts the share for good, because the message was queued.
    fn confirm(self: Box<Self>);
}

/// Limits that admit everything and count nothing, for the simulator and for tests.
pub struct Unlimited;

impl RateLimits for Unlimited {
    fn exceeding(&self, _: &[(Forwarder, u32)]) -> Vec<Forwarder> {
        Vec::new()
    }

    fn reserve(self: Arc<Self>, _: &Charge<'_>) -> Option<Box<dyn Reservation>> {
        Some(Box::new(Unlimited))
    }

    fn examine<'a>(&'a self, _: AccountId, _: &'a [&'a Address], _: &'a NewBlob) -> BoxFuture<'a, ()> {
        Box::pin(async {})
    }
}

impl Reservation for Unlimited {
    fn confirm(self: Box<Self>) {}
}

/// The proof that remote recipients have passed [`Cleared::check`]. The default covers none, and
/// so suits an entry for local recipients.
#[derive(Clone, Debug, Default)]
pub struct Clearance {
    pub(crate) author: Option<AccountId>,
    pub(crate) recipients: BTreeMap<Address, Option<Forwarders>>,
    /// Whether the entry is held from the start.
    pub(crate) is_held: bool,
}

impl Clearance {
    /// The clearance of a journal report. Its archive is proven, so it counts in no limit (decision 179).
    pub(crate) fn of_archive(address: Address) -> Clearance {
        Clearance { author: None, recipients: BTreeMap::from([(address, None)]), is_held: false }
    }

    /// The clearance of local copies that wait until the hold on their `author` ends.
    pub fn held(author: AccountId) -> Clearance {
        Clearance { author: Some(author), recipients: BTreeMap::new(), is_held: true }
    }
}

/// The result of [`Cleared::check`].
#[derive(Default)]
pub struct Cleared {
    /// The clearance for the queue entries of the message.
    pub clearance: Clearance,
    /// To be confirmed when the entries are committed.
    pub reservation: Option<Box<dyn Reservation>>,
}

impl Cleared {
    /// Checks the remote recipients of a message, each with its forwarders unless the sender named it.
    /// Returns `None` if the message would exceed a limit.
    pub fn check(
        limits: &Arc<dyn RateLimits>,
        author: Author,
        recipients: BTreeMap<Address, Option<Forwarders>>,
    ) -> Option<Cleared> {
        Cleared::check_with_foreign(limits, author, recipients, &BTreeMap::new())
    }

    /// Like [`Cleared::check`], and also counts the `foreign` addresses, which other customers have on
    /// this server. Each has the forwarder that names it, unless the author did.
    pub fn check_with_foreign(
        limits: &Arc<dyn RateLimits>,
        author: Author,
        recipients: BTreeMap<Address, Option<Forwarders>>,
        foreign: &BTreeMap<Address, Option<Forwarder>>,
    ) -> Option<Cleared> {
        let remote = recipients.iter().map(|(address, hops)| (address, hops.as_ref().map(|hops| hops.last)));
        let foreign = foreign.iter().map(|(address, last)| (address, *last));
        let charge = charge(author, remote.chain(foreign));
        let is_counted = charge.written.is_some() || !charge.forwarded.is_empty();
        let reservation = if is_counted { Some(Arc::clone(limits).reserve(&charge)?) } else { None };
        let clearance = Clearance { author: author.account(), recipients, is_held: false };
        Some(Cleared { clearance, reservation })
    }
}

/// `recipients` are addresses, each with the forwarder that names it unless the author did.
fn charge<'a>(
    author: Author,
    recipients: impl IntoIterator<Item = (&'a Address, Option<Forwarder>)>,
) -> Charge<'a> {
    let mut charge = Charge::default();
    for (address, mut forwarder) in recipients {
        match author {
            Author::Nobody | Author::Submitter(_) => {}
            Author::Account(account) => {
                // The size of somebody else's forward must not use up the author's limits.
                let is_chosen = forwarder.is_none_or(|last| last.account == Some(account));
                let (_, chosen) = charge.written.get_or_insert((account, Vec::new()));
                chosen.extend(is_chosen.then_some(address));
            }
            Author::Automatic(account) => {
                forwarder = forwarder.or(Some(Forwarder { account: Some(account), domain: None }));
            }
        }
        if let Some(forwarder) = forwarder {
            let count = charge.forwarded.entry(forwarder).or_default();
            *count = count.saturating_add(1);
        }
    }
    charge
}

/// The reason why queued mail may not leave now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// The author is held or suspended. The entry is held, and does not expire.
    Author,
    /// A forwarder is held, suspended or deleted. The recipient is deferred, and expires with a DSN.
    Forwarder,
    /// A member has sent it from the address of a team that is held or suspended. The recipient is
    /// deferred, and expires with a DSN.
    Team,
}

fn is_from_stopped_team(directory: &Directory, entry: &Entry) -> bool {
    let (Some(member), ReversePath::Address(sender)) = (entry.submitter, &entry.reverse_path) else {
        return false;
    };
    let mut stopped = directory.owners(sender).into_iter().filter(|id| directory.is_sending_stopped(*id));
    stopped.any(|team| directory.posting_accounts(member).contains(&team))
}

impl Stop {
    /// Checks the remote recipient at `index` against the present state of the directory.
    pub fn of(directory: &Directory, entry: &Entry, index: u32) -> Option<Stop> {
        if entry.author().is_some_and(|author| directory.is_sending_stopped(author)) {
            return Some(Stop::Author);
        }
        if is_from_stopped_team(directory, entry) {
            return Some(Stop::Team);
        }
        let hops = entry.control.forwarders.get(&index)?;
        fail::fail_point!("planted::forward-without-hold", |_| None);
        // Deleting a held account must not release its forwards.
        let is_stopped =
            |id: &AccountId| directory.account(*id).is_none() || directory.is_sending_stopped(*id);
        let is_suspended = hops.last.domain.is_some_and(|domain| directory.is_suspended(domain));
        (is_suspended || hops.accounts.iter().any(is_stopped)).then_some(Stop::Forwarder)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_author_is_not_charged_for_the_forward_of_another_account() {
        let author = AccountId(1);
        let other = AccountId(2);
        let last = Forwarder { account: Some(other), domain: None };
        let [named, forwarded] = ["a@x.example", "b@x.example"].map(|text| Address::parse(text).unwrap());
        let recipients = [(&named, None), (&forwarded, Some(last))];
        let notice = charge(Author::Account(author), recipients);
        assert_eq!(notice.written, Some((author, vec![&named])));
        assert_eq!(notice.forwarded, BTreeMap::from([(last, 1)]));
        let reply = charge(Author::Automatic(author), recipients);
        assert_eq!((reply.written, reply.forwarded.len()), (None, 2));
    }
}
