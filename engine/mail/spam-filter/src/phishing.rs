//! Supplies the phishing checks with their data file and with the recipients' organizations, and
//! applies their findings to each recipient.
//!
//! Invariant: a finding about one hosted domain affects only the mail for its addresses and accounts.

use crate::policy::PolicyOwner;
use crate::scan::ScanResult;
use crate::{RulesError, SpamFilter};
use estafette_directory::{Directory, matches_entry};
use estafette_spam_checks::phishing::{Finding, Organization, Phishing, person_key, warning};
use estafette_spam_checks::stages::{PHISHING, phishing_result};
use estafette_spam_checks::verdict::StageResult;
use estafette_types::{AccountId, Address, DomainId};
use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The number of domains whose names are cached.
pub(crate) const CACHED_MAX: usize = 4096;
/// After the directory has changed, a domain's names are still used for this multiple of the time
/// that it took to collect them. Collecting thus takes at most 1% of the time.
const STALE_FACTOR: u32 = 100;
const STALE_MAX: Duration = Duration::from_secs(60);

/// The names of a domain and its people, as of one revision of the directory.
#[derive(Clone)]
pub(crate) struct CachedOrganization {
    organization: Organization,
    revision: u64,
    usable_until: Instant,
}

/// Compiles the built-in phishing data with the additions in a file. An empty path adds nothing.
///
/// # Errors
/// Fails if the file is unreadable or has an invalid entry.
pub fn read_phishing(path: &Path) -> Result<Phishing, RulesError> {
    let text = if path.as_os_str().is_empty() { String::new() } else { std::fs::read_to_string(path)? };
    Ok(Phishing::extended(&text)?)
}

fn domain_of(directory: &Directory, address: &str) -> Option<DomainId> {
    Some(directory.receiving_domain(&Address::parse(address).ok()?.domain)?.id)
}

impl SpamFilter {
    /// Returns the hosted domains of the recipients and of their accounts, each once.
    pub(crate) fn organizations(&self, recipients: &[String], accounts: &[u64]) -> Vec<Organization> {
        let revision = self.directory.revision();
        let mut domains: Vec<DomainId> = {
            let directory = self.directory.read();
            let homes = accounts.iter().filter_map(|account| directory.account(AccountId(*account))?.domain);
            recipients.iter().filter_map(|address| domain_of(&directory, address)).chain(homes).collect()
        };
        domains.sort_unstable();
        domains.dedup();
        let is_fresh =
            |cached: &CachedOrganization| cached.revision == revision || Instant::now() < cached.usable_until;
        let cached = |domain| {
            self.organizations.get(&domain).filter(is_fresh).unwrap_or_else(|| self.collect(domain, revision))
        };
        domains.into_iter().map(|domain| cached(domain).organization).collect()
    }

    fn collect(&self, domain: DomainId, revision: u64) -> CachedOrganization {
        let began = Instant::now();
        let directory = self.directory.read();
        let names = directory.hosted_names().filter(|(_, id)| *id == domain);
        let mut people = HashSet::new();
        let mut private_addresses = HashSet::new();
        for account in directory.accounts_of(domain).filter(|account| account.group.is_none()) {
            let Some(key) = person_key(&account.real_name) else { continue };
            let private = directory.recovery_address(account.id);
            private_addresses
                .extend(private.map(|address| (key.clone(), address.to_string().to_lowercase())));
            people.insert(key);
        }
        let organization = Organization {
            id: domain.0,
            domains: names.map(|(name, _)| name.to_ascii()).collect(),
            people: Arc::new(people),
            private_addresses: Arc::new(private_addresses),
        };
        let usable_until = began + (began.elapsed() * STALE_FACTOR).min(STALE_MAX);
        let cached = CachedOrganization { organization, revision, usable_until };
        self.organizations.insert(domain, cached.clone());
        cached
    }

    /// Removes the findings about other domains from a recipient's `results`. Returns the value of
    /// the recipient's `X-Impersonation` header, unless the stage is disabled for the recipient.
    pub(crate) fn apply_phishing(
        &self,
        scan: &ScanResult,
        address: &str,
        owner: PolicyOwner,
        results: &mut Vec<StageResult>,
    ) -> Option<String> {
        let at = results.iter().position(|result| result.stage == PHISHING)?;
        let directory = self.directory.read();
        let domain = domain_of(&directory, address).map(|domain| domain.0);
        let home = owner.account().and_then(|account| Some(directory.account(account)?.domain?.0));
        let applies = |finding: &&Finding| [None, domain, home].contains(&finding.organization);
        let own = || scan.phishing.iter().filter(applies);
        if own().count() < scan.phishing.len() {
            results.splice(at..=at, phishing_result(own()));
        }
        // The scores stay, so that no account can make phishing fit for forwarding.
        let is_dismissed = |finding: &Finding| {
            let entries = || owner.policies(&directory).into_iter().flat_map(|policy| policy.no_warning);
            finding.is_dismissible()
                && scan.is_author_authenticated
                && entries().any(|entry| matches_entry(entry, &scan.author))
        };
        warning(own().filter(|finding| !is_dismissed(finding)))
            .filter(|_| owner.policy(&directory).counts(PHISHING))
            .map(str::to_owned)
    }
}
