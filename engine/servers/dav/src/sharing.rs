//! The calendars and address books that other accounts share with a user (decision 124).
//!
//! Each appears in the user's own home, and its requests run in its owner's account. The properties that
//! the user sets on it, such as its colour, are kept in the user's account.
//!
//! Invariant: the rights are read from the directory for each request, on the node that runs it.

use crate::User;
use crate::collection::storage_key;
use crate::context::{Context, OrFail};
use crate::http::Answer;
use crate::target::Home;
use estafette_dav::{Condition, Error};
use estafette_directory::{AclChange, Actor, Change, OwnerChange, Shared};
use estafette_mailbox::DocumentEdit;
use estafette_mailstore::MailStore;
use estafette_node::admission::yield_turn;
use estafette_types::{AccountId, Rights};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The beginning of the name of a shared collection in a user's home.
pub(crate) const MOUNT_PREFIX: &str = "shared~";
/// The beginning of the key of a row with a user's properties for a shared collection.
const OVERLAY_PREFIX: &str = "s/";
/// The most shared collections that a home lists.
const MOUNTS_MAX: usize = 200;
/// The most rows of collections that are no longer shared which one change removes.
const PRUNED_MAX: usize = 4;

/// A collection of another account.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Mount {
    pub(crate) owner: AccountId,
    /// Its name in the owner's home.
    pub(crate) name: String,
}

impl Mount {
    /// Reads the name that a collection has in the user's home. It has the owner's ID, which survives a rename.
    pub(crate) fn parse(segment: &str) -> Option<Mount> {
        let (owner, name) = segment.strip_prefix(MOUNT_PREFIX)?.split_once('~')?;
        Some(Mount { owner: AccountId(owner.parse().ok()?), name: name.to_owned() })
            .filter(|mount| mount.segment() == segment)
    }

    pub(crate) fn segment(&self) -> String {
        format!("{MOUNT_PREFIX}{}~{}", self.owner.0, self.name)
    }

    /// The rights of another user. They are empty unless they include reading.
    pub(crate) fn rights(&self, mail: &MailStore, home: Home, user: AccountId) -> Rights {
        let on = Shared::Collection(storage_key(home, &self.name));
        let rights = mail.directory().read().rights_on(self.owner, &on, user);
        if user != self.owner && rights.has(Rights::READ) { rights } else { Rights::NONE }
    }

    /// Answers a `DELETE` of the collection, with which clients take a shared one out of their list.
    pub(crate) async fn decline(&self, mail: &MailStore, home: Home, user: User) -> Result<Answer, Error> {
        if user.is_read_only {
            return Err(Condition::PRIVILEGES.failed("the token allows no changes"));
        }
        let on = Some(Shared::Collection(storage_key(home, &self.name)));
        let change = OwnerChange::AnswerShare { owner: self.owner, on, accepted: false };
        let change = Change::Owner { account: user.account, change };
        match mail.peers().change(Actor::Account(user.account), user.command_origin(), change).await {
            Ok(_) => Ok(Answer::empty(204)),
            Err(estafette_node::Error::Refused(refusal)) => Err(Error::http(403, refusal.to_string())),
            Err(_) => Err(Error::http(503, "the directory is unavailable; try again later")),
        }
    }

    /// The key of the user's own properties for it.
    pub(crate) fn overlay_key(&self, home: Home) -> String {
        format!(
            "{OVERLAY_PREFIX}{}",
            hex::encode(crate::digest(storage_key(home, &self.segment()).as_bytes()))
        )
    }
}

/// The collections of a kind on which `user` has the right to read and `needed`, by owner. Some may be deleted.
pub(crate) fn mounts(mail: &MailStore, user: AccountId, home: Home, needed: Rights) -> Vec<Mount> {
    let owners = mail.directory().read().grantors_of(user);
    let mut all = BTreeSet::new();
    // The lock is taken for one owner at a time, because each can have thousands of grants.
    for owner in owners {
        if all.len() >= MOUNTS_MAX {
            break;
        }
        yield_turn();
        let directory = mail.directory().read();
        for (on, ..) in directory.grants_of(owner) {
            let name = home.pick(on.address_book_name(), on.calendar_name());
            let name = name.filter(|_| directory.rights_on(owner, on, user).has(Rights::READ | needed));
            all.extend(name.map(|name| Mount { owner, name: name.to_owned() }));
        }
    }
    all.into_iter().take(MOUNTS_MAX).collect()
}

/// The user's properties of shared collections, by [`Mount::overlay_key`].
pub(crate) type Overlays = BTreeMap<String, String>;

impl Context {
    /// Whether the job runs in another account than the user's.
    pub(crate) fn is_guest(&self) -> bool {
        self.user.account != self.account.id
    }

    /// Answers with the record of the account's [`Overlays`].
    pub(crate) fn overlays(&self) -> Result<Answer, Error> {
        let rows =
            self.view.collections().or_fail()?.into_iter().filter(|(key, _)| key.starts_with(OVERLAY_PREFIX));
        let overlays: Overlays =
            rows.map(|(key, row)| (key, String::from_utf8_lossy(&row.properties).into_owned())).collect();
        Ok(Answer::record(&overlays))
    }

    /// The edits that remove the user's properties of a few collections that are no longer shared.
    pub(crate) fn prune_overlays(&self) -> Result<Vec<DocumentEdit>, Error> {
        let keys = |home| {
            mounts(&self.dav.mail, self.account.id, home, Rights::READ)
                .into_iter()
                .map(move |one| one.overlay_key(home))
        };
        let used: BTreeSet<_> = [Home::Books, Home::Calendars].into_iter().flat_map(keys).collect();
        let all = self.view.collections().or_fail()?.into_iter().map(|(key, _)| key);
        let stale = all.filter(|key| key.starts_with(OVERLAY_PREFIX) && !used.contains(key));
        Ok(stale.take(PRUNED_MAX).map(|collection| DocumentEdit::DeleteCollection { collection }).collect())
    }

    /// Removes the grants on a collection, so that no later one of its name inherits them.
    pub(crate) fn forget_grants(&self, key: &str) -> Result<(), Error> {
        let mail = Arc::clone(&self.dav.mail);
        let account = self.account.id;
        let on = Shared::Collection(key.to_owned());
        let forget = async move {
            mail.peers().directory_barrier().await.ok()?;
            if mail.directory().read().grants_of(account).any(|(granted, ..)| *granted == on) {
                let change = OwnerChange::Acl(AclChange::Forget(vec![on]));
                mail.peers().system_change(Change::Owner { account, change }).await.ok()?;
            }
            Some(())
        };
        self.wait(forget)?.ok_or_else(|| Error::http(503, "the directory is unavailable; try again later"))
    }
}
