//! Decides commands on "send as" grants.

use crate::account::send_as::{GRANTS_MAX, Grant, Grants, SenderPattern};
use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, Domain};

impl Draft<'_> {
    pub(crate) fn set_send_as(
        &mut self,
        id: AccountId,
        sender: &SenderPattern,
        granted: bool,
    ) -> Result<Reply, Refusal> {
        let (account, _) = self.directory.need_mailbox(id)?;
        self.audit.object = account.username.to_string();
        // A grant that has followed its holder is stored anew, under the pattern that is shown for it.
        let mut grants = Grants::new();
        for (pattern, grant) in self.directory.send_as.get(&id).into_iter().flatten() {
            if let Some(now) = self.directory.in_force(id, pattern, grant) {
                grants.insert(now.clone(), self.directory.grant_for(&now));
            } else {
                grants.entry(pattern.clone()).or_insert_with(|| grant.clone());
            }
        }
        let canonical = self.directory.canonical_pattern(sender);
        let is_outside = |name: &Domain| {
            self.directory.records_proofs() && self.directory.is_claimed_by_stranger(id, name)
        };
        if granted && sender.domain().is_some_and(is_outside) {
            // The grant is for the real domain of that name, and not for a stranger's claim to it.
            self.audit.set("send-as", sender.folded(None).to_string());
            grants.insert(sender.folded(None), Grant { domain: None, binding: None });
        } else if granted {
            self.audit.set("send-as", canonical.to_string());
            grants.insert(canonical, self.directory.grant_for(sender));
        } else {
            // A lapsed grant may be stored under a name that has since become a domain alias.
            let removed =
                grants.remove_entry(&sender.folded(None)).or_else(|| grants.remove_entry(&canonical));
            let (pattern, _) = removed.ok_or_else(|| Refusal::UnknownGrant { sender: sender.to_string() })?;
            self.audit.changed("send-as", Some(pattern.to_string()), None);
        }
        if grants.len() > GRANTS_MAX {
            return Err(Refusal::TooMany { field: "send-as grants".to_owned(), max: GRANTS_MAX as u64 });
        }
        if grants.is_empty() {
            self.remove(RecordName::SendAs(id));
        } else {
            self.put(Record::SendAs(id, grants));
        }
        Ok(Reply::Done)
    }
}
