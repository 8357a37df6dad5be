//! Decides commands on forwards and group members.

use crate::command::Reply;
use crate::decide::Draft;
use crate::model::{Destination, Forwarding};
use crate::refusal::Refusal;
use estafette_types::AccountId;

/// The most destinations of one alias or forward.
const DESTINATIONS_MAX: usize = 1_000;
/// The most members of one group.
const MEMBERS_MAX: usize = 5_000;

impl Draft<'_> {
    /// Removes duplicates, keeping the order. Refuses an account that has no mailbox.
    pub(crate) fn destinations(
        &self,
        given: &[Destination],
        field: &str,
        max: usize,
    ) -> Result<Vec<Destination>, Refusal> {
        if given.len() > max {
            return Err(Refusal::TooMany { field: field.to_owned(), max: max as u64 });
        }
        let mut seen = std::collections::BTreeSet::new();
        let mut kept = Vec::with_capacity(given.len());
        for destination in given {
            if let Destination::Account(id) = destination {
                self.directory.need_mailbox(*id)?;
            }
            if seen.insert(destination) {
                kept.push(destination.clone());
            }
        }
        Ok(kept)
    }

    /// Checks the destinations of an alias or forward.
    pub(crate) fn few_destinations(&self, given: &[Destination]) -> Result<Vec<Destination>, Refusal> {
        self.destinations(given, "destinations", DESTINATIONS_MAX)
    }

    pub(crate) fn words<'d>(&self, list: impl IntoIterator<Item = &'d Destination>) -> String {
        let names: Vec<String> = list.into_iter().map(|d| self.directory.destination_name(d)).collect();
        names.join(" ")
    }

    pub(crate) fn set_forwarding(
        &mut self,
        id: AccountId,
        forwarding: Option<&Forwarding>,
    ) -> Result<Reply, Refusal> {
        self.directory.need_mailbox(id)?;
        let mut account = self.edit(id)?;
        let after = match forwarding {
            None => None,
            Some(given) if given.to.is_empty() => return Err(Refusal::NoDestinations),
            Some(given) => {
                let to = self.few_destinations(&given.to)?;
                Some(Box::new(Forwarding { to, keep_copy: given.keep_copy }))
            }
        };
        self.forget_paused_forwarding(id);
        let before = std::mem::replace(&mut account.forwarding, after);
        self.check_account_loop(&account)?;
        let (old, new) = (before.as_deref(), account.forwarding.as_deref());
        let (old_words, new_words) = (old.map(|r| self.words(&r.to)), new.map(|r| self.words(&r.to)));
        self.audit.changed("to", old_words, new_words);
        self.audit.changed("keep-copy", old.map(|r| r.keep_copy), new.map(|r| r.keep_copy));
        self.put(account);
        Ok(Reply::Done)
    }

    pub(crate) fn change_members(
        &mut self,
        id: AccountId,
        add: &[Destination],
        remove: &[Destination],
        keep_copy: Option<bool>,
    ) -> Result<Reply, Refusal> {
        self.directory.need_mailbox(id)?;
        let mut account = self.edit(id)?;
        let add = self.destinations(add, "members", MEMBERS_MAX)?;
        let group = account.group.get_or_insert_default();
        let gone: std::collections::BTreeSet<&Destination> = remove.iter().collect();
        group.members.retain(|member| !gone.contains(member));
        for member in &add {
            if !group.members.contains(member) {
                group.members.push(member.clone());
            }
        }
        if group.members.len() > MEMBERS_MAX {
            return Err(Refusal::TooMany { field: "members".to_owned(), max: MEMBERS_MAX as u64 });
        }
        if let Some(keep_copy) = keep_copy {
            self.audit.changed("keep-copy", Some(group.keep_copy), Some(keep_copy));
            group.keep_copy = keep_copy;
        }
        if group.members.is_empty() && !group.keep_copy {
            account.group = None;
        }
        self.check_account_loop(&account)?;
        let (added, removed) = (self.words(&add), self.words(remove));
        self.audit.changed("removed", Some(removed).filter(|words| !words.is_empty()), None);
        self.audit.changed("added", None, Some(added).filter(|words| !words.is_empty()));
        self.put(account);
        Ok(Reply::Done)
    }
}
