//! Decides how long each folder of an account keeps its mail.
//!
//! The nearest level with a rule that covers a folder decides: the account, its domain, or its customer.
//! Within a level, the folder's own rule comes first, then that of the nearest folder above it, and then
//! the rule for all folders. The spam filter's time also limits Junk, unless some level has a rule for it.

use estafette_api_types::{RetentionFolder, RetentionRule, RetentionSource};
use estafette_directory::Owner;
use estafette_mailbox::{AccountRef, Error, MailboxName, MailboxRef, NameRow, Overdue, SpecialUse, read};
use estafette_storage::Read;

pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// All that decides the retention times in one account.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Policy {
    /// The levels that have rules, the nearest first.
    pub(crate) levels: Vec<(RetentionSource, Vec<RetentionRule>)>,
    /// The spam filter's time for Junk, in ms; 0 for ever.
    pub(crate) junk_ms: u64,
    /// The spam filter's time for the quarantine, in ms.
    pub(crate) quarantine_ms: u64,
    /// When the account came under the rules that it inherits, in ms since 1970; 0 unless it has moved.
    pub(crate) inherited_ms: u64,
}

/// A folder whose mail is deleted after a time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoveredFolder {
    /// Its mailbox.
    pub at: MailboxRef,
    /// Its name, which may be that of the quarantine.
    pub name: MailboxName,
    /// The time for which it keeps a message, in ms. It is never 0.
    pub keep_ms: u64,
    /// The place where that time is set.
    pub source: RetentionSource,
    /// The earliest moment from which that time counts, in ms since 1970.
    since_ms: u64,
}

impl CoveredFolder {
    /// The time in days, rounded up.
    pub fn days(&self) -> u32 {
        u32::try_from(self.keep_ms.div_ceil(DAY_MS)).unwrap_or(u32::MAX)
    }

    /// Finds up to `limit` messages whose time has passed. `rows` must be a snapshot.
    pub(crate) fn overdue(&self, rows: &impl Read, now_ms: u64, limit: usize) -> Result<Overdue, Error> {
        let first_due_ms = self.since_ms.saturating_add(self.keep_ms);
        if now_ms < first_due_ms {
            return Ok(Overdue { next_ms: Some(first_due_ms), ..Overdue::default() });
        }
        match read::mailbox(rows, self.at)? {
            Some(row) => Overdue::find(rows, self.at, &row, self.keep_ms, now_ms, limit),
            None => Ok(Overdue::default()),
        }
    }
}

/// The name of an owner's level in the API.
pub fn source_of(owner: Owner) -> RetentionSource {
    match owner {
        Owner::Account(_) => RetentionSource::Account,
        Owner::Domain(_) => RetentionSource::Domain,
        Owner::Customer(_) => RetentionSource::Customer,
    }
}

/// The names of an account, in ascending order.
type Names = [(MailboxName, NameRow)];

fn special_folder(names: &Names, name: &MailboxName) -> Option<RetentionFolder> {
    if name.is_inbox() {
        return Some(RetentionFolder::Inbox);
    }
    let position = names.binary_search_by(|(other, _)| other.cmp(name)).ok()?;
    Some(match names.get(position)?.1.special_use? {
        SpecialUse::Drafts => RetentionFolder::Drafts,
        SpecialUse::Sent => RetentionFolder::Sent,
        SpecialUse::Junk => RetentionFolder::Junk,
        SpecialUse::Trash => RetentionFolder::Trash,
        SpecialUse::Archive => RetentionFolder::Archive,
    })
}

/// The rules that name one folder: that with its name, and then that with its special use.
fn naming<'a>(
    rules: &'a [RetentionRule],
    names: &Names,
    name: &MailboxName,
) -> impl Iterator<Item = &'a RetentionRule> + use<'a> {
    let special = special_folder(names, name);
    let by_name = rules.iter().find(|rule| rule.name.as_deref() == Some(name.as_str()));
    let by_use = rules.iter().find(|rule| Some(rule.folder) == special);
    by_name.into_iter().chain(by_use)
}

/// The rule of one level that covers a folder.
fn covering<'a>(rules: &'a [RetentionRule], names: &Names, name: &MailboxName) -> Option<&'a RetentionRule> {
    let mut parents = std::iter::successors(name.parent(), MailboxName::parent);
    naming(rules, names, name)
        .next()
        .or_else(|| parents.find_map(|parent| naming(rules, names, &parent).find(|rule| rule.subfolders)))
        .or_else(|| rules.iter().find(|rule| rule.folder == RetentionFolder::All))
}

impl Policy {
    /// Lists the folders of an account whose mail is deleted after a time, in the order of their names.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn folders(&self, rows: &impl Read, at: AccountRef) -> Result<Vec<CoveredFolder>, Error> {
        let names = read::names(rows, at)?;
        let covered = names.iter().filter_map(|(name, row)| {
            let at = at.mailbox(row.mailbox?);
            let (keep_ms, source) = self.time_of(&names, name)?;
            let is_inherited = source != RetentionSource::Account && !name.is_hidden();
            let since_ms = if is_inherited { self.inherited_ms } else { 0 };
            Some(CoveredFolder { at, name: name.clone(), keep_ms, source, since_ms })
        });
        Ok(covered.collect())
    }

    /// The time of a folder in ms, and its source. `None` means that the folder keeps its mail.
    fn time_of(&self, names: &Names, name: &MailboxName) -> Option<(u64, RetentionSource)> {
        if name.is_hidden() {
            return (*name == MailboxName::quarantine())
                .then_some((self.quarantine_ms, RetentionSource::Filter));
        }
        let by_rule = self.levels.iter().find_map(|(source, rules)| {
            Some((u64::from(covering(rules, names, name)?.days) * DAY_MS, *source))
        });
        let is_left_to_filter = special_folder(names, name) == Some(RetentionFolder::Junk)
            && self.levels.iter().all(|(_, rules)| naming(rules, names, name).next().is_none());
        let by_filter = is_left_to_filter.then_some((self.junk_ms, RetentionSource::Filter));
        let times = by_rule.into_iter().chain(by_filter);
        times.filter(|(keep_ms, _)| *keep_ms > 0).min_by_key(|(keep_ms, _)| *keep_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use RetentionFolder::{All, Junk, Named, Trash};
    use RetentionSource::{Account, Customer, Domain, Filter};

    fn rule(folder: RetentionFolder, days: u32) -> RetentionRule {
        RetentionRule { folder, name: None, subfolders: true, days }
    }

    fn named(name: &str, subfolders: bool, days: u32) -> RetentionRule {
        RetentionRule { folder: Named, name: Some(name.to_owned()), subfolders, days }
    }

    /// The days of a folder in an account whose Trash is called Bin, and whose filter keeps spam for 30.
    fn days(levels: &[(RetentionSource, Vec<RetentionRule>)], name: &str) -> Option<(u64, RetentionSource)> {
        let names = [("Bin", SpecialUse::Trash), ("Junk", SpecialUse::Junk)].map(|(name, special_use)| {
            (MailboxName::parse(name).unwrap(), NameRow { mailbox: None, special_use: Some(special_use) })
        });
        let policy = Policy {
            levels: levels.to_vec(),
            junk_ms: 30 * DAY_MS,
            quarantine_ms: 20 * DAY_MS,
            inherited_ms: 0,
        };
        let time = policy.time_of(&names, &MailboxName::stored(name).unwrap());
        time.map(|(keep_ms, source)| (keep_ms / DAY_MS, source))
    }

    #[test]
    fn the_nearest_folder_of_a_level_decides() {
        let rules =
            vec![rule(All, 900), rule(Trash, 7), named("Bin/Kept", true, 0), named("Lists", false, 5)];
        let levels = [(Domain, rules)];
        assert_eq!(days(&levels, "INBOX"), Some((900, Domain)));
        assert_eq!(days(&levels, "Bin/Old/Older"), Some((7, Domain)));
        assert_eq!(days(&levels, "Bin/Kept/Below"), None);
        assert_eq!(days(&levels, "Lists"), Some((5, Domain)));
        assert_eq!(days(&levels, "Lists/News"), Some((900, Domain)));
    }

    #[test]
    fn the_nearest_level_that_covers_a_folder_decides() {
        let customer = (Customer, vec![rule(Trash, 7), rule(All, 900)]);
        let levels = [(Account, vec![named("Lists", true, 2000)]), customer.clone()];
        assert_eq!(days(&levels, "Lists"), Some((2000, Account)));
        assert_eq!(days(&levels, "Bin"), Some((7, Customer)));
        assert_eq!(days(&[(Account, vec![rule(All, 0)]), customer], "Bin"), None);
    }

    #[test]
    fn the_filter_limits_junk_unless_a_rule_names_it() {
        assert_eq!(days(&[], "Junk"), Some((30, Filter)));
        assert_eq!(days(&[], "Junk/Below"), None);
        assert_eq!(days(&[(Domain, vec![rule(All, 900)])], "Junk"), Some((30, Filter)));
        assert_eq!(days(&[(Domain, vec![rule(All, 10)])], "Junk"), Some((10, Domain)));
        assert_eq!(days(&[(Domain, vec![rule(Junk, 90)])], "Junk"), Some((90, Domain)));
        assert_eq!(days(&[(Domain, vec![rule(Junk, 0)])], "Junk"), None);
    }

    #[test]
    fn no_rule_reaches_a_hidden_mailbox() {
        let levels = [(Domain, vec![rule(All, 1)])];
        assert_eq!(days(&levels, MailboxName::quarantine().as_str()), Some((20, Filter)));
        assert_eq!(days(&levels, MailboxName::files().as_str()), None);
    }
}
