//! Applies each recipient's policy, lists and training to a scan result, and chooses a disposition.
//!
//! An account's policy overrides its domain's, which overrides the cluster's. Mail that also
//! reaches other people is never discarded by one account's policy.

use super::antivirus::ANTIVIRUS;
use super::options::{Marking, with_allowlists};
use super::scan::ScanResult;
use super::stats::Run;
use crate::SpamFilter;
use estafette_delivery::Place;
use estafette_directory::{
    Directory, FilterScope, PolicyView, Resolution, Services, SpamMode, Targets, Via, matches_entry,
};
use estafette_mailbox::{MailboxName, SpecialUse, Target};
use estafette_model::{Phrase, phrase};
use estafette_spam_checks::stages;
use estafette_spam_checks::verdict::{
    AUTO_ALLOWLIST, Class, DENYLIST, Effect, EffectivePolicy, ListMatch, StageResult, Standing, Verdict,
    class_of, decide,
};
use estafette_types::{AccountId, Address, DomainId, ForwardPath};

/// The action taken on a message for a recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disposition {
    /// Deliver to the inbox.
    Deliver,
    /// Deliver to the inbox with a tag in the subject.
    Tag,
    /// Deliver to the Junk folder.
    Junk,
    /// Hold in the quarantine.
    Quarantine,
    /// Discard. Only an account's own policy can choose this.
    Delete,
}

/// Recipients with the same policy, stage results and disposition.
#[derive(Clone, Debug)]
pub struct Group {
    /// Their indexes in the envelope.
    pub recipients: Vec<usize>,
    /// The action taken for them.
    pub disposition: Disposition,
    /// The tag and the warning, if the disposition is [`Disposition::Tag`].
    pub marking: Option<Marking>,
    /// The value of their `X-Impersonation` header, if the sender poses as someone else.
    pub impersonation: Option<String>,
    /// Their effective policy.
    pub policy: EffectivePolicy,
    /// The stage results that apply to them.
    pub results: Vec<StageResult>,
    /// The classification that follows from those.
    pub verdict: Verdict,
    /// Whether the message may be forwarded: it is ham even without the account's own exceptions.
    pub may_forward: bool,
    /// Whether any of them has virus scanning enabled.
    pub(crate) wants_scan: bool,
}

/// The owner of the policy that applies to a recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyOwner {
    /// The address belongs to this account, or is an alias with it as the only target.
    Account(AccountId),
    /// The address is an alias with several or external targets, so its domain's policy applies.
    Domain(Option<DomainId>),
}

/// The targets of a recipient address, and the owner of its policy.
pub struct ResolvedRecipient {
    /// The owner of the policy.
    pub owner: PolicyOwner,
    /// The local accounts that receive the message.
    pub accounts: Vec<u64>,
    /// Whether the message has other targets too, in which case it must not be discarded.
    pub is_shared: bool,
    /// The ID of the alias or group, if all targets are external.
    forwarder: Option<u64>,
}

/// The bit that distinguishes an alias ID from an account ID.
const OF_ALIAS: u64 = 1 << 63;

impl ResolvedRecipient {
    /// Returns the IDs that count as recipients for bulk detection.
    pub fn counted(&self) -> impl Iterator<Item = u64> {
        self.accounts.iter().copied().chain(self.forwarder)
    }

    /// Returns the owners whose lists are consulted at RCPT. There is always at least one.
    pub(crate) fn asked(&self) -> impl Iterator<Item = PolicyOwner> {
        let accounts = self.accounts.iter().map(|account| PolicyOwner::Account(AccountId(*account)));
        accounts.chain(self.accounts.is_empty().then_some(self.owner))
    }

    /// Returns the addressed account, if it is the only local target.
    pub fn sole(&self) -> Option<AccountId> {
        self.owner.account().filter(|account| self.accounts == [account.0])
    }
}

impl PolicyOwner {
    /// Returns the account, unless the owner is a domain.
    pub fn account(self) -> Option<AccountId> {
        match self {
            PolicyOwner::Account(account) => Some(account),
            PolicyOwner::Domain(_) => None,
        }
    }

    /// Returns the applicable policies, the most specific first.
    pub(crate) fn policies(self, directory: &Directory) -> Vec<PolicyView<'_>> {
        match self {
            PolicyOwner::Account(account) => directory.filter_policies(account).collect(),
            PolicyOwner::Domain(domain) => {
                let scopes = [domain.map(FilterScope::Domain), Some(FilterScope::Cluster)];
                scopes.into_iter().flatten().filter_map(|scope| directory.filter_policy(scope)).collect()
            }
        }
    }

    pub(crate) fn policy(self, directory: &Directory) -> EffectivePolicy {
        merge_policies(&self.policies(directory))
    }
}

impl Group {
    /// Returns the stage result that is specific to this group. If there are two, the later one is
    /// returned: `envelope_sender`, which decides the verdict alone.
    pub fn recipient_result(&self, scan: &ScanResult) -> Option<&StageResult> {
        self.results.iter().rfind(|result| !scan.results.contains(result))
    }

    /// Returns whether the sender may be offered a quarantine challenge. Viruses and mail from
    /// denylisted senders never qualify.
    pub fn may_be_released(&self) -> bool {
        let is_denylisted = matches!(self.policy.listed, Some(ListMatch::Denied(_)));
        let is_challenge_enabled = self.policy.counts(stages::CHALLENGE);
        self.disposition == Disposition::Quarantine
            && self.verdict.class == Class::Spam
            && !is_denylisted
            && is_challenge_enabled
    }
}

impl Disposition {
    /// Returns where delivery stores the message.
    pub fn place(self) -> Place {
        match self {
            Disposition::Deliver => Place::Inbox,
            Disposition::Tag => Place::Spam(Target::Inbox),
            Disposition::Junk => Place::Spam(Target::Use(SpecialUse::Junk)),
            Disposition::Quarantine | Disposition::Delete => {
                Place::Spam(Target::Name { name: MailboxName::quarantine(), create: true })
            }
        }
    }

    /// Describes the disposition for a trace, for example `delivered to the inbox`.
    pub fn done(self, resolved: &ResolvedRecipient) -> Phrase {
        let has_no_mailbox = resolved.accounts.is_empty();
        match self {
            Disposition::Deliver if has_no_mailbox => phrase!("forwarding"),
            Disposition::Tag if has_no_mailbox => {
                phrase!("administrator-tagged")
            }
            Disposition::Junk if has_no_mailbox => {
                phrase!("administrator-junk")
            }
            Disposition::Quarantine if has_no_mailbox => {
                phrase!("administrator-quarantined")
            }
            Disposition::Deliver => phrase!("inbox"),
            Disposition::Tag => phrase!("tagged"),
            Disposition::Junk => phrase!("junk"),
            Disposition::Quarantine => phrase!("quarantined"),
            Disposition::Delete => phrase!("discarded-policy"),
        }
    }

    fn of(mode: SpamMode) -> Disposition {
        match mode {
            SpamMode::Junk => Disposition::Junk,
            SpamMode::Quarantine => Disposition::Quarantine,
            SpamMode::Tag => Disposition::Tag,
            SpamMode::Delete => Disposition::Delete,
        }
    }
}

/// Virus results also apply to an account that has only the antivirus service.
fn counts_for(result: &StageResult, services: Services) -> bool {
    services.filter || (services.antivirus && result.effect == Effect::Virus)
}

/// Merges policies. For each setting, the first policy that defines it wins.
fn merge_policies(policies: &[PolicyView<'_>]) -> EffectivePolicy {
    let mut policy = EffectivePolicy { off: stages::off_by_default(), ..EffectivePolicy::default() };
    if let Some(tenths) = policies.iter().find_map(|policy| policy.threshold_tenths) {
        policy.threshold = f64::from(tenths) / 10.0;
    }
    policy.level = policies.iter().find_map(|policy| policy.level).unwrap_or(policy.level);
    for (stage, is_on) in policies.iter().rev().flat_map(|policy| &policy.stages) {
        policy.off.retain(|off| off != stage);
        if !is_on && stage != DENYLIST {
            policy.off.push(stage.clone());
        }
    }
    policy
}

impl SpamFilter {
    /// Determines the policy owner and the accounts of a recipient from its resolved `targets`.
    pub fn resolved_recipient(&self, path: &ForwardPath, targets: &Targets) -> ResolvedRecipient {
        let domain = || match path {
            ForwardPath::Address(address) => {
                self.directory.read().receiving_domain(&address.domain).map(|domain| domain.id)
            }
            ForwardPath::Postmaster => None,
        };
        let owner = targets.addressee().map_or_else(|| PolicyOwner::Domain(domain()), PolicyOwner::Account);
        let accounts: Vec<u64> = targets.accounts().into_iter().map(|account| account.0).collect();
        let forwarder =
            targets.outside.first().filter(|_| accounts.is_empty()).map(|target| match target.via {
                Via::Alias(alias) => alias.0 | OF_ALIAS,
                Via::Group(account) | Via::Forwarding(account) | Via::Copy(account) => account.0,
                // No alias has this ID.
                Via::Srs => u64::MAX,
            });
        ResolvedRecipient { owner, accounts, is_shared: targets.sole().is_none(), forwarder }
    }

    /// Returns the current policy of an address without list matches, and its account's services.
    fn policy_at(&self, address: &str) -> (EffectivePolicy, Option<Services>) {
        let directory = self.directory.read();
        let Ok(address) = Address::parse(address) else {
            return (PolicyOwner::Domain(None).policy(&directory), None);
        };
        let domain = directory.receiving_domain(&address.domain).map(|domain| domain.id);
        let account = match directory.resolve(&address) {
            Resolution::Deliver(targets) => targets.addressee(),
            _ => None,
        };
        let services = account.and_then(|account| Some(directory.account(account)?.services));
        (account.map_or(PolicyOwner::Domain(domain), PolicyOwner::Account).policy(&directory), services)
    }

    /// Returns the disposition of spam under the policy of `owner`.
    pub fn spam_disposition(&self, owner: PolicyOwner) -> Disposition {
        let directory = self.directory.read();
        let mode = owner.policies(&directory).into_iter().find_map(|policy| policy.mode);
        Disposition::of(mode.unwrap_or_default())
    }

    /// Computes the verdict and the disposition for one recipient.
    fn decide_one(
        &self,
        scan: &ScanResult,
        sender: &str,
        address: &str,
        resolved: &ResolvedRecipient,
    ) -> Group {
        let owner = resolved.owner;
        let mut results = scan.results.clone();
        if let Some(own) = scan.self_spoof_result.as_ref().filter(|_| address.eq_ignore_ascii_case(sender)) {
            results
                .iter_mut()
                .filter(|of_all| of_all.stage == own.stage)
                .for_each(|of_all| of_all.clone_from(own));
        }
        let impersonation = self.apply_phishing(scan, address, owner, &mut results);
        let policy = self.policy_with_lists(scan, sender, owner);
        let impersonation = scan.forgery_warning(&policy).or(impersonation);
        let services =
            owner.account().and_then(|account| Some(self.directory.read().account(account)?.services));
        let for_others = self.forwarding_policy(scan, sender, owner, services, policy.standing());
        let may_forward = for_others.is_none_or(|policy| class_of(&results, &policy) == Class::Ham);
        if let Some(account) = owner.account() {
            self.apply_own_reports(&mut results, &scan.reports, account);
            self.apply_personal_bayes(&mut results, scan, account, policy.standing());
        }
        if let Some(services) = services {
            results.retain(|result| counts_for(result, services));
        }
        let verdict = decide(&results, &policy);
        let disposition = match verdict.class {
            Class::Ham => Disposition::Deliver,
            Class::Virus => Disposition::Quarantine,
            Class::Spam if verdict.is_unwanted() => Disposition::Junk,
            Class::Spam => match self.spam_disposition(owner) {
                Disposition::Delete if resolved.is_shared => Disposition::Junk,
                disposition => disposition,
            },
        };
        let wants_scan =
            policy.counts(ANTIVIRUS) && services.is_none_or(|services| services.filter || services.antivirus);
        let marking = (disposition == Disposition::Tag).then(|| self.marking(owner));
        Group {
            recipients: Vec::new(),
            disposition,
            marking,
            impersonation: impersonation.filter(|_| services.is_none_or(|services| services.filter)),
            policy,
            results,
            verdict,
            may_forward,
            wants_scan,
        }
    }

    /// Returns whether a message is ham under the operator's policy, whatever a customer allows.
    pub fn is_ham_for_all(&self, scan: &ScanResult, sender: &str) -> bool {
        class_of(&scan.results, &self.policy_with_lists(scan, sender, PolicyOwner::Domain(None)))
            == Class::Ham
    }

    /// Returns the domain's policy, which decides whether an account may forward the message.
    /// Returns `None` if the account has no exceptions of its own.
    fn forwarding_policy(
        &self,
        scan: &ScanResult,
        sender: &str,
        owner: PolicyOwner,
        services: Option<Services>,
        standing: Option<Standing>,
    ) -> Option<EffectivePolicy> {
        let domain = {
            let directory = self.directory.read();
            let account = owner.account()?;
            let has_policy = directory.filter_policy(FilterScope::Account(account)).is_some();
            let is_rescued = standing == Some(Standing::Rescued);
            if services.is_none_or(|services| services.filter) && !has_policy && !is_rescued {
                return None;
            }
            directory.account(account).and_then(|account| account.domain)
        };
        Some(self.policy_with_lists(scan, sender, PolicyOwner::Domain(domain)))
    }

    /// Recomputes a verdict from recorded results, under the current policy of `address`, with the
    /// given `threshold`, and ignoring the stages in `without`.
    pub fn what_if(
        &self,
        address: &str,
        results: &[StageResult],
        threshold: f64,
        without: &[String],
    ) -> Verdict {
        let (mut policy, services) = self.policy_at(address);
        policy.threshold = threshold;
        policy.off.extend_from_slice(without);
        let counts = |result: &&StageResult| services.is_none_or(|services| counts_for(result, services));
        decide(results.iter().filter(counts), &policy)
    }

    /// Returns the policy under which clawback would classify an account's copy, or `None` if the
    /// account's mail is not filtered.
    pub(crate) fn clawback_policy(
        &self,
        scan: &ScanResult,
        sender: &str,
        account: AccountId,
    ) -> Option<EffectivePolicy> {
        let has_filter = self.directory.read().account(account)?.services.filter;
        let is_filtered =
            has_filter && !self.is_exempt(scan.submitter, sender, PolicyOwner::Account(account));
        is_filtered.then(|| self.policy_with_lists(scan, sender, PolicyOwner::Account(account)))
    }

    /// Replaces the Bayes result with one that includes the account's own training, and the sender's
    /// `standing` with the account.
    fn apply_personal_bayes(
        &self,
        results: &mut [StageResult],
        scan: &ScanResult,
        account: AccountId,
        standing: Option<Standing>,
    ) {
        let Some((sample, of_all)) = &scan.bayes else { return };
        let Some(result) = results.iter_mut().find(|result| result.stage == "bayes") else { return };
        let is_known = standing.is_some_and(Standing::is_good);
        if let Some(own) = self.state.read().training().classify_for(account.0, sample, of_all) {
            let (effect, description) = stages::bayes_result(&own, scan.is_in_good_standing || is_known);
            result.effect = effect;
            result.description = phrase!("bayes-own", part = description);
        } else if is_known {
            (result.effect, result.description) = stages::bayes_result(of_all, true);
        }
    }

    /// Returns the policy of a domain, or of the cluster, for a message without an SMTP session.
    /// `without` lists stages to disable, separated by commas.
    pub fn policy_for_file(
        &self,
        scan: &ScanResult,
        domain: Option<DomainId>,
        without: &str,
    ) -> EffectivePolicy {
        let owner = PolicyOwner::Domain(domain);
        let mut policy = owner.policy(&self.directory.read());
        policy.off.extend(without.split(',').filter(|stage| !stage.is_empty()).map(str::to_owned));
        EffectivePolicy { listed: self.listed(scan, "", owner, &policy), ..policy }
    }

    fn policy_with_lists(&self, scan: &ScanResult, sender: &str, owner: PolicyOwner) -> EffectivePolicy {
        let policy = owner.policy(&self.directory.read());
        EffectivePolicy { listed: self.listed(scan, sender, owner, &policy), ..policy }
    }

    /// Finds the list entry that matches the envelope sender or the From address, in the most
    /// specific policy first. An address that appears to be forged matches only denylists.
    fn listed(
        &self,
        scan: &ScanResult,
        sender: &str,
        owner: PolicyOwner,
        policy: &EffectivePolicy,
    ) -> Option<ListMatch> {
        if let Some(entry) = scan.denylisted_client.clone() {
            return Some(ListMatch::Denied(entry));
        }
        if let Some(entry) = scan.allowlisted_client.clone().filter(|_| policy.counts("allowlist")) {
            return Some(ListMatch::Allowed(entry));
        }
        let addresses = [sender.to_lowercase(), scan.author.clone()];
        let credible = addresses.get(usize::from(scan.is_sender_forged)..).unwrap_or_default();
        let entry_of = |list: &std::collections::BTreeSet<String>, addresses: &[String]| {
            let is_for = |entry: &&String| {
                addresses.iter().any(|address| !address.is_empty() && matches_entry(entry, address))
            };
            list.iter().find(is_for).cloned()
        };
        let directory = self.directory.read();
        let mut run = Run::default();
        // An inapplicable allowlist entry must not hide the denylists that follow it.
        let may_allow = !scan.is_forged && policy.counts("allowlist");
        for (policy, has_allowlist) in with_allowlists(owner.policies(&directory)) {
            if may_allow
                && has_allowlist
                && let Some(entry) = run.timed("allowlist", || entry_of(policy.allow, credible))
            {
                return Some(ListMatch::Allowed(entry));
            }
            if let Some(entry) = run.timed(DENYLIST, || entry_of(policy.deny, &addresses)) {
                return Some(ListMatch::Denied(entry));
            }
        }
        drop(directory);
        let account = owner.account()?;
        run.timed(AUTO_ALLOWLIST, || self.standing(scan, sender, account, policy)).map(ListMatch::History)
    }

    /// Decides the disposition of the copy that reaches `account` through the envelope recipient `address`.
    pub fn decide_mailbox(
        &self,
        scan: &ScanResult,
        sender: &str,
        address: &str,
        account: AccountId,
    ) -> Group {
        let owner = PolicyOwner::Account(account);
        let resolved = ResolvedRecipient { owner, accounts: Vec::new(), is_shared: false, forwarder: None };
        self.decide_one(scan, sender, address, &resolved)
    }

    /// Decides the disposition for each recipient, and groups recipients with identical outcomes. A
    /// recipient that [is exempt](SpamFilter::is_exempt) is in no group.
    pub fn decide(
        &self,
        scan: &ScanResult,
        sender: &str,
        addresses: &[String],
        resolved: &[ResolvedRecipient],
    ) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for (place, (address, resolved)) in addresses.iter().zip(resolved).enumerate() {
            if self.is_exempt(scan.submitter, sender, resolved.owner) {
                continue;
            }
            let mut new = self.decide_one(scan, sender, address, resolved);
            let same = groups.iter_mut().find(|group| {
                (group.disposition, group.may_forward) == (new.disposition, new.may_forward)
                    && (&group.policy, &group.results) == (&new.policy, &new.results)
                    && (&group.marking, &group.impersonation) == (&new.marking, &new.impersonation)
            });
            match same {
                Some(group) => {
                    group.recipients.push(place);
                    group.wants_scan |= new.wants_scan;
                }
                None => {
                    new.recipients.push(place);
                    groups.push(new);
                }
            }
        }
        groups
    }
}
