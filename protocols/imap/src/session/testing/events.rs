//! The account's changes in the in-memory backend, as the difference between two states.

use super::backend::Backend;
use crate::session::Response;
use crate::session::request::{AccountChanges, MailboxInfo, NameChange};
use estafette_types::MailboxId;
use std::collections::{BTreeMap, BTreeSet};

/// The state of the account at the last read, for the one session that watches it.
#[derive(Debug, Default)]
pub(super) struct Watched {
    position: u64,
    mailboxes: Vec<MailboxInfo>,
    metadata: BTreeMap<(Option<MailboxId>, String), Vec<u8>>,
}

impl Backend {
    fn state(&self) -> Watched {
        let Response::Mailboxes(mailboxes) = self.mailboxes(true) else { unreachable!() };
        let owners = self.folders.values().map(|folder| (Some(MailboxId(folder.id)), &folder.metadata));
        let mut metadata = BTreeMap::new();
        for (owner, entries) in owners.chain([(None, &self.metadata)]) {
            metadata.extend(entries.iter().map(|(name, value)| ((owner, name.clone()), value.clone())));
        }
        Watched { position: self.watched.position + 1, mailboxes, metadata }
    }

    /// The first call fixes the state. Later ones find that the log has grown.
    pub(super) fn watch(&mut self) -> Response {
        if self.watched.position > 0 {
            return Response::Watching { position: self.watched.position + 1 };
        }
        self.watched = self.state();
        Response::Watching { position: self.watched.position }
    }

    pub(super) fn events(&mut self, also: Option<MailboxId>) -> Response {
        let state = self.state();
        let old = std::mem::replace(&mut self.watched, state);
        let new = &self.watched;
        let mut changes = AccountChanges { through: new.position, ..AccountChanges::default() };
        let names: BTreeSet<_> = old.mailboxes.iter().chain(&new.mailboxes).map(|info| &info.name).collect();
        for name in names {
            let [before, now] =
                [&old, new].map(|state| state.mailboxes.iter().find(|info| info.name == *name));
            let [old_id, id] = [before, now].map(|info| info.and_then(|info| info.id));
            let [was, is] = [before, now].map(|info| info.is_some_and(|info| info.subscribed));
            let mailbox_changed = old_id != id;
            let subscription_changed = was != is;
            if mailbox_changed || subscription_changed {
                let name = name.clone();
                changes.names.push(NameChange {
                    name,
                    before: old_id,
                    mailbox_changed,
                    subscription_changed,
                });
            }
            let Some(mut now) = now.cloned() else { continue };
            let old_counts = before.filter(|_| !mailbox_changed).and_then(|info| info.counts);
            now.counts = now.counts.filter(|counts| Some(*counts) != old_counts || id == also);
            let [had, has] = [old_counts, now.counts]
                .map(|counts| counts.map_or((0, 1), |counts| (counts.messages, counts.uid_next.value())));
            changes.same_messages.extend(id.filter(|_| had == has && id != also));
            changes.mailboxes.push(now);
        }
        for key in old.metadata.keys().chain(new.metadata.keys()) {
            if old.metadata.get(key) != new.metadata.get(key) {
                changes.metadata.entry(key.0).or_default().insert(key.1.clone());
            }
        }
        Response::Events(Box::new(changes))
    }
}
