//! Remembers who has chosen the archive of a journal. Whoever reads that archive gets the domain's mail.
//!
//! Invariant: the author is the last one who has set the journal, so setting it again confirms it.

use super::former::{Item, LeftSetting};
use super::{Author, digest};
use crate::command::Actor;
use crate::decide::Draft;
use crate::policy::permissions::Right;
use crate::resolve::Node;
use crate::store::tables::Directory;
use estafette_model::{FormerStaffSetting, StaffSettingKind};
use estafette_types::{AccountId, DomainId};

impl Directory {
    /// The journals that one author has left, as in [`Directory::settings_of_former_staff`], each with its
    /// domain. It examines all journals.
    pub fn journals_left_by(&self, author: AccountId) -> Vec<(DomainId, LeftSetting)> {
        let all = self.domain_journals();
        let own = all.filter(|(_, journal)| journal.author.is_some_and(|by| by.account == author));
        own.filter_map(|(domain, _)| Some((domain, self.journal_left_in(domain)?))).collect()
    }

    /// The journal of a domain, if its author is in doubt.
    pub(super) fn journal_left_in(&self, domain: DomainId) -> Option<LeftSetting> {
        let journal = self.domain_journal(domain)?;
        let author = journal.author.filter(|by| self.is_doubtful(by, (domain, Right::Journal)))?;
        let entry = self.domain(domain)?;
        let info = FormerStaffSetting {
            id: format!("{:016x}", digest(&(domain, author, &journal.archive))),
            author: self.kept_account(author.account).map(|account| account.username.to_string()),
            address: entry.name.to_string(),
            kind: StaffSettingKind::Journal,
            value: Some(self.archive_of(journal).address.to_string()),
        };
        Some(LeftSetting { info, holder: Node::Account(entry.administrator), item: Item::Journal(domain) })
    }
}

impl Draft<'_> {
    /// The actor as the author of a setting of `domain`; `None` unless it is an account.
    pub(crate) fn author_in(&self, domain: DomainId) -> Option<Author> {
        let Actor::Account(account) = self.author else { return None };
        Some(Author { account, time_ms: self.time_ms, is_deputy: self.directory.is_deputy(account, domain) })
    }
}
