//! Deletes mail that has been in a folder for longer than a retention rule or the spam filter allows
//! (decision 177).
//!
//! Invariants:
//! - The job, the preview and the owner's list of folders all take their times from one [`Policy`].
//! - Mail is deleted by ordinary expunges, so it passes through the history.
//! - Nothing is deleted without a confirmed time, or in an account under a legal hold.
#![forbid(unsafe_code)]

mod job;
mod policy;
mod preview;

pub use policy::{CoveredFolder, Policy, source_of};

use estafette_api_types::RetentionRule;
use estafette_directory::Owner;
use estafette_mailstore::MailStore;
use estafette_node::job::Jobs;
use estafette_spam_filter::SpamFilter;
use estafette_types::AccountId;
use std::sync::Arc;

/// Applies the retention times of all accounts. It has no state, and is cheap to create.
#[derive(Clone)]
pub struct RetentionService {
    mail: Arc<MailStore>,
    spam_filter: Arc<SpamFilter>,
}

impl RetentionService {
    /// Creates the service. `spam_filter` supplies the times for Junk and the quarantine.
    pub fn new(mail: &Arc<MailStore>, spam_filter: &Arc<SpamFilter>) -> RetentionService {
        RetentionService { mail: Arc::clone(mail), spam_filter: Arc::clone(spam_filter) }
    }

    /// Starts the hourly job, and answers the previews of all nodes while that exists.
    pub fn start(self, jobs: &mut Jobs) {
        let service = Arc::new(self);
        preview::serve(&service);
        job::start(&service, jobs);
    }

    /// The times that are set for an account. A legal hold does not change them.
    pub fn policy(&self, account: AccountId) -> Policy {
        self.policy_with(account, None)
    }

    /// The times that an account would have if one level had other rules.
    fn policy_with(&self, account: AccountId, proposed: Option<(Owner, &[RetentionRule])>) -> Policy {
        let junk_ms = self.spam_filter.junk_retention_ms(account);
        let quarantine_ms = self.spam_filter.settings().quarantine_retention.millis();
        let directory = self.mail.directory().read();
        let mut levels = Vec::new();
        if proposed.is_some() || directory.has_retention_rules() {
            for owner in directory.retention_levels(Owner::Account(account)) {
                let rules = match proposed {
                    Some((level, rules)) if level == owner => rules,
                    _ => directory.retention_rules(owner),
                };
                if !rules.is_empty() {
                    levels.push((source_of(owner), rules.to_vec()));
                }
            }
        }
        let inherited_ms =
            directory.peek_account(account).and_then(|one| one.retention_since_ms).unwrap_or(0);
        Policy { levels, junk_ms, quarantine_ms, inherited_ms }
    }

    fn is_held(&self, account: AccountId) -> bool {
        self.mail.directory().read().is_under_legal_hold(account)
    }

    /// Whether the job must leave an account alone. One that was deleted during the pass has lost the
    /// exceptions of its domain and its customer.
    fn is_spared(&self, account: AccountId) -> bool {
        self.is_held(account) || self.mail.directory().read().peek_account(account).is_none()
    }
}
