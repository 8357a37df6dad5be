//! What is done with a message for each recipient: by the recipient's policy, lists and marks.

use super::antivirus::ANTIVIRUS;
use super::scan::ScanResult;
use super::stats::Run;
use crate::Antispam;
use estafette_delivery::Place;
use estafette_directory::{
    Directory, FilterPolicy, FilterScope, Resolution, Services, SpamMode, Targets, Via, matches_entry,
};
use estafette_filter::memory::Correspondence;
use estafette_filter::stages;
use estafette_filter::verdict::{
    Class, DENY_LIST, Effect, Finding, Listed, Terms, Verdict, class_of, decide,
};
use estafette_mailbox::{MailboxName, SpecialUse, Target};
use estafette_types::{AccountId, Address, DomainId, ForwardPath};

/// What is done with a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disposition {
    /// Into the inbox.
    Deliver,
    /// Into the inbox, marked.
    Tag,
    /// Into the Junk folder.
    Junk,
    /// Kept back.
    Quarantine,
    /// Nowhere, as the account wishes.
    Delete,
}

/// Recipients for whom the same is done.
#[derive(Clone, Debug)]
pub struct Group {
    /// Their places in the envelope.
    pub recipients: Vec<usize>,
    /// What is done with the message.
    pub disposition: Disposition,
    /// Their effective policy.
    pub terms: Terms,
    /// The check results that apply to them.
    pub findings: Vec<Finding>,
    /// The classification that follows from those.
    pub verdict: Verdict,
    /// It is no spam whatever the recipient alone lets pass: others may get it through them.
    pub may_spread: bool,
    /// One of them wants mail scanned for viruses.
    pub(crate) wants_scan: bool,
}

/// By whose policy the mail of a recipient is treated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyOwner {
    /// The address is of an account, which may have it sent on; or it leads to one alone.
    Account(AccountId),
    /// An alias leads to several, or elsewhere: that of its domain.
    Domain(Option<DomainId>),
}

/// Where a recipient leads to.
pub struct ResolvedRecipient {
    /// Whose policy applies.
    pub whose: PolicyOwner,
    /// The local accounts that it leads to.
    pub accounts: Vec<u64>,
    /// Others get it too: nobody may delete their mail.
    pub is_shared: bool,
    /// It leads to no account, only elsewhere: the number of the alias or group that does so.
    forwarder: Option<u64>,
}

/// Tells the number of an alias from that of an account.
const OF_ALIAS: u64 = 1 << 63;

impl ResolvedRecipient {
    /// Who counts as having got a message (F-2).
    pub fn counted(&self) -> impl Iterator<Item = u64> {
        self.accounts.iter().copied().chain(self.forwarder)
    }

    /// All who have a say in whether it may be written to: one at least.
    pub(crate) fn asked(&self) -> impl Iterator<Item = PolicyOwner> {
        let accounts = self.accounts.iter().map(|account| PolicyOwner::Account(AccountId(*account)));
        accounts.chain(self.accounts.is_empty().then_some(self.whose))
    }

    /// The one person whom it is for.
    pub fn sole(&self) -> Option<AccountId> {
        self.whose.account().filter(|account| self.accounts == [account.0])
    }
}

impl PolicyOwner {
    /// The account, if the policy is that of one.
    pub fn account(self) -> Option<AccountId> {
        match self {
            PolicyOwner::Account(account) => Some(account),
            PolicyOwner::Domain(_) => None,
        }
    }

    /// The first that says something counts.
    pub(crate) fn policies(self, directory: &Directory) -> Vec<&FilterPolicy> {
        match self {
            PolicyOwner::Account(account) => directory.filter_policies(account).collect(),
            PolicyOwner::Domain(domain) => {
                let scopes = [domain.map(FilterScope::Domain), Some(FilterScope::Cluster)];
                scopes.into_iter().flatten().filter_map(|scope| directory.filter_policy(scope)).collect()
            }
        }
    }

    pub(crate) fn terms(self, directory: &Directory) -> Terms {
        terms_by(&self.policies(directory))
    }
}

impl Group {
    /// What a stage says otherwise for them than for all. Of two it is the later: F-17, which decides alone.
    pub fn own_finding(&self, scan: &ScanResult) -> Option<&Finding> {
        self.findings.iter().rfind(|finding| !scan.findings.contains(finding))
    }

    /// It lies in quarantine as spam, and its sender may be told. A virus stays there, and so does mail of senders that somebody does
    /// not want.
    pub fn may_be_released(&self) -> bool {
        let is_unwanted = matches!(self.terms.listed, Some(Listed::Denied(_)));
        let is_told = self.terms.counts(stages::NOTICES);
        self.disposition == Disposition::Quarantine
            && self.verdict.class == Class::Spam
            && !is_unwanted
            && is_told
    }
}

impl Disposition {
    /// Where delivery puts the message.
    pub fn place(self) -> Place {
        match self {
            Disposition::Deliver => Place::Inbox,
            Disposition::Tag => Place::Aside(Target::Inbox),
            Disposition::Junk => Place::Aside(Target::Use(SpecialUse::Junk)),
            Disposition::Quarantine | Disposition::Delete => {
                Place::Aside(Target::Name { name: MailboxName::quarantine(), create: true })
            }
        }
    }

    /// For people who ask what became of it.
    pub fn done(self, leads: &ResolvedRecipient) -> &'static str {
        let has_no_mailbox = leads.accounts.is_empty();
        match self {
            Disposition::Deliver if has_no_mailbox => "taken to be sent on",
            Disposition::Tag if has_no_mailbox => {
                "not sent on, but delivered to the domain's administrator, marked as spam"
            }
            Disposition::Junk if has_no_mailbox => {
                "not sent on, but put into the Junk folder of the domain's administrator"
            }
            Disposition::Quarantine if has_no_mailbox => {
                "not sent on, but kept in the quarantine of the domain's administrator"
            }
            Disposition::Deliver => "delivered to the inbox",
            Disposition::Tag => "delivered to the inbox, marked as spam",
            Disposition::Junk => "put into the Junk folder",
            Disposition::Quarantine => "kept in quarantine",
            Disposition::Delete => "deleted, as the account wishes",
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

/// Whoever does not want the filter may still want the scanner.
fn counts_for(finding: &Finding, services: Services) -> bool {
    services.filter || (services.antivirus && finding.effect == Effect::Virus)
}

/// The first policy that says something counts.
fn terms_by(policies: &[&FilterPolicy]) -> Terms {
    let mut terms = Terms { off: stages::off_by_default(), ..Terms::default() };
    if let Some(tenths) = policies.iter().find_map(|policy| policy.threshold_tenths) {
        terms.threshold = f64::from(tenths) / 10.0;
    }
    terms.level = policies.iter().find_map(|policy| policy.level).unwrap_or(terms.level);
    for (stage, is_on) in policies.iter().rev().flat_map(|policy| &policy.stages) {
        terms.off.retain(|off| off != stage);
        if !is_on && stage != DENY_LIST {
            terms.off.push(stage.clone());
        }
    }
    terms
}

impl Antispam {
    /// Of a recipient that has these targets.
    pub fn resolved_recipient(&self, path: &ForwardPath, targets: &Targets) -> ResolvedRecipient {
        let domain = || match path {
            ForwardPath::Address(address) => {
                self.directory.read().domain_named(&address.domain).map(|domain| domain.id)
            }
            ForwardPath::Postmaster => None,
        };
        let whose = targets.addressee().map_or_else(|| PolicyOwner::Domain(domain()), PolicyOwner::Account);
        let accounts: Vec<u64> = targets.accounts().into_iter().map(|account| account.0).collect();
        let forwarder =
            targets.outside.first().filter(|_| accounts.is_empty()).map(|target| match target.via {
                Via::Alias(alias) => alias.0 | OF_ALIAS,
                Via::Group(account) | Via::Redirection(account) | Via::Copy(account) => account.0,
            });
        ResolvedRecipient { whose, accounts, is_shared: targets.sole().is_none(), forwarder }
    }

    /// The terms of whose an address is today, without lists, and the services of the account.
    fn terms_at(&self, address: &str) -> (Terms, Option<Services>) {
        let directory = self.directory.read();
        let Ok(address) = Address::parse(address) else {
            return (PolicyOwner::Domain(None).terms(&directory), None);
        };
        let domain = directory.domain_named(&address.domain).map(|domain| domain.id);
        let account = match directory.resolve(&address) {
            Resolution::Deliver(targets) => targets.addressee(),
            _ => None,
        };
        let services = account.and_then(|account| Some(directory.account(account)?.services));
        (account.map_or(PolicyOwner::Domain(domain), PolicyOwner::Account).terms(&directory), services)
    }

    /// What is to be done with spam.
    pub fn spam_disposition(&self, whose: PolicyOwner) -> Disposition {
        let directory = self.directory.read();
        let mode = whose.policies(&directory).into_iter().find_map(|policy| policy.mode);
        Disposition::of(mode.unwrap_or_default())
    }

    /// What is done for a recipient.
    fn decide_one(&self, scan: &ScanResult, sender: &str, address: &str, leads: &ResolvedRecipient) -> Group {
        let whose = leads.whose;
        let mut findings = scan.findings.clone();
        if let Some(own) = scan.for_sender.as_ref().filter(|_| address.eq_ignore_ascii_case(sender)) {
            findings
                .iter_mut()
                .filter(|of_all| of_all.stage == own.stage)
                .for_each(|of_all| of_all.clone_from(own));
        }
        let terms = self.terms_with_lists(scan, sender, whose);
        let services =
            whose.account().and_then(|account| Some(self.directory.read().account(account)?.services));
        let for_others = self.terms_for_others(scan, sender, whose, services);
        let may_spread = for_others.is_none_or(|terms| class_of(&findings, &terms) == Class::Good);
        if let Some(account) = whose.account() {
            self.let_judge(&mut findings, scan, account);
        }
        if let Some(services) = services {
            findings.retain(|finding| counts_for(finding, services));
        }
        let verdict = decide(&findings, &terms);
        let disposition = match verdict.class {
            Class::Good => Disposition::Deliver,
            Class::Virus => Disposition::Quarantine,
            Class::Spam => match self.spam_disposition(whose) {
                Disposition::Delete if leads.is_shared => Disposition::Junk,
                disposition => disposition,
            },
        };
        let wants_scan =
            terms.counts(ANTIVIRUS) && services.is_none_or(|services| services.filter || services.antivirus);
        Group { recipients: Vec::new(), disposition, terms, findings, verdict, may_spread, wants_scan }
    }

    /// What an account lets pass by its own wish is scanned for others by its domain's policy. `None`: it has no wish of its own.
    fn terms_for_others(
        &self,
        scan: &ScanResult,
        sender: &str,
        whose: PolicyOwner,
        services: Option<Services>,
    ) -> Option<Terms> {
        let domain = {
            let (directory, account) = (self.directory.read(), whose.account()?);
            let has_policy = directory.filter_policy(FilterScope::Account(account)).is_some();
            if services.is_none_or(|services| services.filter) && !has_policy {
                return None;
            }
            directory.account(account).and_then(|account| account.domain)
        };
        Some(self.terms_with_lists(scan, sender, PolicyOwner::Domain(domain)))
    }

    /// What a message would be for an address by what was found then, on the terms of today and without some stages.
    pub fn what_if(
        &self,
        address: &str,
        findings: &[Finding],
        threshold: f64,
        without: &[String],
    ) -> Verdict {
        let (mut terms, services) = self.terms_at(address);
        terms.threshold = threshold;
        terms.off.extend_from_slice(without);
        let counts = |finding: &&Finding| services.is_none_or(|services| counts_for(finding, services));
        decide(findings.iter().filter(counts), &terms)
    }

    /// Whether an account would keep a copy if many turned out to have got it and nobody answered for it.
    pub fn would_keep(&self, scan: &ScanResult, sender: &str, account: AccountId) -> bool {
        let whose = PolicyOwner::Account(account);
        let terms = self.terms_with_lists(scan, sender, whose);
        // What speaks for it now may not once people complain.
        let speaks_for_it =
            |finding: &Finding| matches!(finding.effect, Effect::Points(points) if points < 0.0);
        let is_other = |finding: &&Finding| finding.stage != stages::BULK && !speaks_for_it(finding);
        let unanswered = stages::unanswered_bulk();
        let findings = scan.findings.iter().filter(is_other).chain([&unanswered]);
        let is_filtered =
            self.directory.read().account(account).is_some_and(|account| account.services.filter);
        !is_filtered || class_of(findings, &terms) == Class::Good
    }

    /// What the account has taught the statistical judge itself.
    fn let_judge(&self, findings: &mut [Finding], scan: &ScanResult, account: AccountId) {
        let Some((sample, of_all)) = &scan.bayes else { return };
        let Some(own) = self.memory.read().lessons().judge_for(account.0, sample, of_all) else {
            return;
        };
        if let Some(finding) = findings.iter_mut().find(|finding| finding.stage == "bayes") {
            (finding.effect, finding.says) = stages::of_judgement(&own);
            finding.says.push_str(", with what this account has marked itself");
        }
    }

    /// The terms of a domain, or of everybody, for a message that nobody sent, without some stages.
    pub fn terms_for_file(&self, scan: &ScanResult, domain: Option<DomainId>, without: &str) -> Terms {
        let whose = PolicyOwner::Domain(domain);
        let mut terms = whose.terms(&self.directory.read());
        terms.off.extend(without.split(',').filter(|stage| !stage.is_empty()).map(str::to_owned));
        Terms { listed: self.listed(scan, "", whose, &terms), ..terms }
    }

    fn terms_with_lists(&self, scan: &ScanResult, sender: &str, whose: PolicyOwner) -> Terms {
        let terms = whose.terms(&self.directory.read());
        Terms { listed: self.listed(scan, sender, whose, &terms), ..terms }
    }

    /// The entry of the lists that is for the sender or the author (F-25): the account's own first. Nobody who is not
    /// who it says is let pass.
    fn listed(&self, scan: &ScanResult, sender: &str, whose: PolicyOwner, terms: &Terms) -> Option<Listed> {
        if let Some(entry) = scan.wanted_client.clone().filter(|_| terms.counts("allow_list")) {
            return Some(Listed::Allowed(entry));
        }
        let addresses = [sender.to_lowercase(), scan.author.clone()];
        let entry_of = |list: &std::collections::BTreeSet<String>| {
            let is_for = |entry: &&String| {
                addresses.iter().any(|address| !address.is_empty() && matches_entry(entry, address))
            };
            list.iter().find(is_for).cloned()
        };
        let directory = self.directory.read();
        let mut run = Run::default();
        // An entry that does not count must not hide the deny lists behind it.
        let may_allow = !scan.is_forged && terms.counts("allow_list");
        for policy in whose.policies(&directory) {
            if may_allow && let Some(entry) = run.timed("allow_list", || entry_of(&policy.allow)) {
                return Some(Listed::Allowed(entry));
            }
            if let Some(entry) = run.timed(DENY_LIST, || entry_of(&policy.deny)) {
                return Some(Listed::Denied(entry));
            }
        }
        drop(directory);
        let account = whose.account()?;
        let memory = &self.memory;
        let has_written =
            |address: &String| memory.read().has_written(&Correspondence::new(account.0, address));
        let knows =
            || !scan.is_forged && addresses.iter().any(|address| !address.is_empty() && has_written(address));
        run.timed("correspondents", knows).then_some(Listed::Correspondent)
    }

    /// Recipients by what is done for them.
    pub fn decide(
        &self,
        scan: &ScanResult,
        sender: &str,
        addresses: &[String],
        leads: &[ResolvedRecipient],
    ) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for (place, (address, leads)) in addresses.iter().zip(leads).enumerate() {
            let mut new = self.decide_one(scan, sender, address, leads);
            let same = groups.iter_mut().find(|group| {
                (group.disposition, group.may_spread) == (new.disposition, new.may_spread)
                    && (&group.terms, &group.findings) == (&new.terms, &new.findings)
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
