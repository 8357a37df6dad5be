//! Resolves the options of filter policies. The nearest policy that sets an option decides, and the
//! `[filter]` settings supply the defaults.

use crate::{PolicyOwner, SpamFilter};
use estafette_delivery::compose::subject_tag;
use estafette_directory::{FilterOptions, PolicyView};
use estafette_spam_checks::state::DAY_MS;
use estafette_types::AccountId;

/// The header that repeats the subject tag, so that training can remove it after the policy changed.
pub const TAG_HEADER: &str = "X-Spam-Tag";

/// How spam that is delivered to the inbox is marked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Marking {
    /// The prefix of the subject, encoded for a header. It may be empty.
    pub tag: String,
    /// The warning that precedes the content. It may be empty.
    pub warning: String,
    /// Whether the verdict's reason follows the warning. The reason is in English, so a text that a
    /// policy sets stands alone.
    pub adds_reason: bool,
}

/// Pairs each policy, the most specific first, with whether its allowlist applies.
pub(crate) fn with_allowlists(policies: Vec<PolicyView<'_>>) -> impl Iterator<Item = (PolicyView<'_>, bool)> {
    policies.into_iter().scan(true, |applies, policy| {
        let next = *applies && !policy.options.ignore_inherited_allowlists;
        Some((policy, std::mem::replace(applies, next)))
    })
}

impl SpamFilter {
    pub(crate) fn option<T>(
        &self,
        owner: PolicyOwner,
        field: impl Fn(&FilterOptions) -> Option<T>,
    ) -> Option<T> {
        owner.policies(&self.directory.read()).into_iter().find_map(|policy| field(&policy.options))
    }

    pub(crate) fn marking(&self, owner: PolicyOwner) -> Marking {
        let settings = self.settings();
        let tag = self.option(owner, |options| options.subject_tag.clone());
        let warning = self.option(owner, |options| options.warning_text.clone());
        Marking {
            tag: subject_tag(tag.as_ref().unwrap_or(&settings.tag)),
            adds_reason: warning.is_none(),
            warning: warning.unwrap_or_else(|| settings.tag_text.clone()),
        }
    }

    /// How long the account's Junk folder keeps a message, in milliseconds; 0 for ever. A retention rule
    /// can replace this time.
    pub fn junk_retention_ms(&self, account: AccountId) -> u64 {
        let days = self.option(PolicyOwner::Account(account), |options| options.junk_days);
        days.map_or_else(|| self.settings().junk_retention.millis(), |days| u64::from(days) * DAY_MS)
    }

    /// Whether a sender who releases a message is added to the account's allowlist.
    pub fn allowlists_on_release(&self, account: AccountId) -> bool {
        let set = self.option(PolicyOwner::Account(account), |options| options.allowlist_on_release);
        set.unwrap_or_else(|| self.settings().allowlist_on_release)
    }

    /// Whether this node's settings let a stage run at all, whatever the policies say.
    pub fn is_available(&self, stage: &str) -> bool {
        let settings = self.settings();
        settings.enabled
            && match stage {
                "greylist" => settings.greylist,
                "antivirus" => !settings.antivirus.is_empty(),
                "spamtrap" => !settings.spamtraps.is_empty(),
                "dnsbl" => !settings.dnsbl.is_empty(),
                "uribl" => !settings.uribl.is_empty(),
                "feeds" => !settings.feeds.is_empty(),
                "ocr" => self.reader.is_some(),
                "challenge" => !settings.release_url.is_empty(),
                _ => true,
            }
    }
}
