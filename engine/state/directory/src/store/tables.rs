//! The directory in memory: records by ID, and the indexes derived from them.
//!
//! Invariant: every index is a function of the records. Applying a command and loading rows update
//! the indexes through the same functions.

use crate::account::acl::AclTables;
use crate::account::owner::OwnerTables;
use crate::account::send_as::{Grants, SendAsRecord};
use crate::account::user_rules::{UserRules, UserRulesRecord};
use crate::cluster::ClusterTables;
use crate::domain::certificates::CertificateTables;
use crate::domain::dkim::{DkimKey, DkimRecord};
use crate::domain::srs::SrsSettings;
use crate::error::Error;
use crate::hosting::HostingTables;
use crate::login::credentials::CredentialTables;
use crate::login::sign_in::SignInTables;
use crate::model::{
    Account, Alias, AliasId, Counters, Destination, HostedDomain, Plan, PlanId, PlanSource, Prefix, Role,
    Settings,
};
use crate::policy::filter::{FilterPolicy, FilterRecord, FilterScope};
use crate::policy::permissions::AccessTables;
use crate::policy::sending::{AccountSending, DomainSending};
use crate::store::compact::{IdSet, NameIndex, Table};
use crate::store::journal::Journal;
use crate::store::rows::{DomainAlias, Record, RecordName, RowSource, Rows, record_ranges};
use estafette_types::{AccountId, Domain, DomainId, ShardId};
use std::collections::{BTreeMap, BTreeSet, HashMap};

use std::sync::Arc;

/// All directory records and their indexes.
#[derive(Debug, Default, PartialEq)]
pub struct Directory {
    pub(crate) counters: Counters,
    pub(crate) settings: Settings,
    pub(crate) shards: Vec<ShardId>,
    pub(crate) plans: BTreeMap<PlanId, Plan>,
    /// The domains of each plan, without their subdomains.
    pub(crate) plan_domains: BTreeMap<PlanId, BTreeSet<DomainId>>,
    pub(crate) journal: Journal,
    /// The domains that a command in slices has only partly written. Their mail is deferred.
    pub(crate) changing: Vec<DomainId>,
    pub(crate) prefixes: BTreeMap<String, Prefix>,
    pub(crate) domains: BTreeMap<DomainId, DomainEntry>,
    pub(crate) accounts: Table<Account>,
    pub(crate) aliases: Table<Alias>,
    /// Accounts by username.
    pub(crate) usernames: NameIndex,
    /// Accounts by domain ID and lower-case local part.
    pub(crate) account_addresses: NameIndex,
    /// Aliases, likewise.
    pub(crate) alias_addresses: NameIndex,
    /// Domain names and domain aliases.
    pub(crate) names: HashMap<Domain, DomainId>,

    /// All operators, with or without a mailbox.
    pub(crate) operators: BTreeSet<AccountId>,
    /// For each account, the records that name it as a destination.
    pub(crate) mentions: BTreeMap<AccountId, BTreeSet<Referrer>>,
    /// For each domain name, the records that have an address in it as a destination.
    pub(crate) domain_mentions: BTreeMap<Domain, BTreeSet<Referrer>>,
    pub(crate) shard_load: BTreeMap<ShardId, u64>,
    pub(crate) access: AccessTables,
    pub(crate) certificates: CertificateTables,
    pub(crate) cluster: ClusterTables,
    pub(crate) hosting: HostingTables,
    pub(crate) credentials: CredentialTables,
    pub(crate) dkim: HashMap<Domain, Vec<DkimKey>>,
    pub(crate) srs: SrsSettings,
    pub(crate) sign_in: SignInTables,
    pub(crate) filters: BTreeMap<FilterScope, Arc<FilterPolicy>>,
    pub(crate) user_rules: BTreeMap<AccountId, Arc<UserRules>>,
    pub(crate) owner: OwnerTables,
    pub(crate) acls: AclTables,
    pub(crate) send_as: BTreeMap<AccountId, Grants>,
    pub(crate) domain_sending: HashMap<DomainId, DomainSending>,
    pub(crate) account_sending: BTreeMap<AccountId, AccountSending>,
    pub(crate) imap_imports: BTreeMap<AccountId, crate::ImapImport>,
}

/// A domain and its indexes.
#[derive(Debug, PartialEq)]
pub(crate) struct DomainEntry {
    pub(crate) record: Arc<HostedDomain>,
    pub(crate) accounts: IdSet<AccountId>,
    pub(crate) aliases: IdSet<AliasId>,
    pub(crate) domain_aliases: BTreeSet<Domain>,
    pub(crate) subdomains: BTreeSet<DomainId>,
    pub(crate) usage: Usage,
}

/// The account and alias that have a local part. Both are set for an alias with local delivery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LocalPartEntry {
    pub(crate) account: Option<AccountId>,
    pub(crate) alias: Option<AliasId>,
}

/// A domain's usage of its plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    pub(crate) mailboxes: u64,
    /// Sum of the quotas of accounts with a mailbox.
    pub(crate) quota_bytes: u64,
    /// Accounts with a mailbox and no quota.
    pub(crate) unlimited: u64,
    /// Aliases, excluding default addresses.
    pub(crate) aliases: u64,
}

impl Usage {
    pub(crate) fn plus(self, other: Usage) -> Usage {
        Usage {
            mailboxes: self.mailboxes.saturating_add(other.mailboxes),
            quota_bytes: self.quota_bytes.saturating_add(other.quota_bytes),
            unlimited: self.unlimited.saturating_add(other.unlimited),
            aliases: self.aliases.saturating_add(other.aliases),
        }
    }

    pub(crate) fn minus(self, other: Usage) -> Usage {
        Usage {
            mailboxes: self.mailboxes.saturating_sub(other.mailboxes),
            quota_bytes: self.quota_bytes.saturating_sub(other.quota_bytes),
            unlimited: self.unlimited.saturating_sub(other.unlimited),
            aliases: self.aliases.saturating_sub(other.aliases),
        }
    }

    pub(crate) fn of_account(account: &Account) -> Usage {
        let counted = u64::from(account.services.mailbox && account.domain.is_some());
        Usage {
            mailboxes: counted,
            quota_bytes: if counted == 1 { account.quota_bytes.unwrap_or(0) } else { 0 },
            unlimited: if account.quota_bytes.is_none() { counted } else { 0 },
            aliases: 0,
        }
    }

    pub(crate) fn of_alias(alias: &Alias) -> Usage {
        Usage { aliases: u64::from(!alias.is_default()), ..Usage::default() }
    }
}

/// A record that has destinations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Referrer {
    /// An account's group or forward.
    Account(AccountId),
    Alias(AliasId),
    /// An account's Bcc lists and autoresponder forwards.
    UserRules(AccountId),
}

impl Directory {
    /// The filter policy that is set at exactly this scope.
    pub fn filter_policy(&self, scope: FilterScope) -> Option<&FilterPolicy> {
        self.filters.get(&scope).map(AsRef::as_ref)
    }

    /// The policies of an account, its domain and the cluster, in that order of precedence.
    pub fn filter_policies(&self, account: AccountId) -> impl Iterator<Item = &FilterPolicy> {
        let domain = self.account(account).and_then(|account| account.domain);
        let scopes = [
            Some(FilterScope::Account(account)),
            domain.map(FilterScope::Domain),
            Some(FilterScope::Cluster),
        ];
        scopes.into_iter().flatten().filter_map(|scope| self.filter_policy(scope))
    }

    /// The user rules of an account, if it has any.
    pub fn user_rules(&self, account: AccountId) -> Option<&UserRules> {
        self.user_rules.get(&account).map(AsRef::as_ref)
    }

    /// [`Directory::user_rules`] as a handle that outlives the read lock.
    pub fn shared_user_rules(&self, account: AccountId) -> Option<Arc<UserRules>> {
        self.user_rules.get(&account).cloned()
    }

    /// Loads the directory from its rows.
    ///
    /// # Errors
    /// If the store fails, a row cannot be decoded, or a record refers to one that does not exist.
    pub fn load(rows: &dyn RowSource) -> Result<Directory, Error> {
        let mut directory = Directory::default();
        directory.name_indexes().into_iter().for_each(NameIndex::begin_load);
        for range in record_ranges() {
            rows.scan(range, false, &mut |key, value| {
                if let Some(record) = Record::read(key, value)? {
                    directory.set(record, value)?;
                }
                Ok(true)
            })?;
        }
        directory.name_indexes().into_iter().for_each(NameIndex::end_load);
        directory.domains.values_mut().for_each(|entry| entry.accounts.shrink());
        // Collecting fills the nodes of a tree, which insertions in order leave half empty.
        directory.domains = std::mem::take(&mut directory.domains).into_iter().collect();
        directory.prefixes = std::mem::take(&mut directory.prefixes).into_iter().collect();
        Ok(directory)
    }

    fn name_indexes(&mut self) -> [&mut NameIndex; 3] {
        [&mut self.usernames, &mut self.account_addresses, &mut self.alias_addresses]
    }

    /// Writes a record to its row and to memory, replacing the previous version.
    pub(crate) fn put(&mut self, record: Record, rows: &mut impl Rows) -> Result<(), Error> {
        let (key, value) = record.row()?;
        self.set(record, &value)?;
        rows.put(key, value)
    }

    fn set(&mut self, record: Record, row: &[u8]) -> Result<(), Error> {
        self.note_set(&record);
        match record {
            Record::Counters(counters) => self.counters = counters,
            Record::Settings(settings) => self.settings = settings,
            Record::Shards(shards) => self.shards = shards,
            Record::Plan(plan) => drop(self.plans.insert(plan.id, plan)),
            Record::Prefix(record) => drop(self.prefixes.insert(record.name.clone(), record)),
            Record::Domain(domain) => self.set_domain(domain)?,
            Record::DomainAlias(DomainAlias { name, domain }) => {
                self.entry(domain)?.domain_aliases.insert(name.clone());
                self.names.insert(name, domain);
            }
            Record::Account(account) => {
                if let Some(old) = self.accounts.set(account.id.0, row) {
                    self.unlink_account(&old);
                }
                self.link_account(&account)?;
            }
            Record::Alias(alias) => {
                if let Some(old) = self.aliases.set(alias.id.0, row) {
                    self.unlink_alias(&old);
                }
                self.link_alias(&alias)?;
            }
            Record::Dkim(DkimRecord { name, keys }) => drop(self.dkim.insert(name, keys)),
            Record::Srs(srs) => self.srs = srs,
            Record::SignIn(id, record) => self.sign_in.set(id, Some(record)),
            Record::Delegated(id, set) => drop(self.access.delegated.insert(id, set)),
            Record::DomainEpoch(id, epoch) => drop(self.sign_in.domains.insert(id, epoch)),
            Record::Certificate(record) => self.certificates.set(record),
            Record::Credentials(id, all) => drop(self.credentials.accounts.insert(id, all)),
            Record::ClusterCredentials(all) => self.credentials.cluster = all,
            Record::Scram(id, all) => drop(self.credentials.scram.insert(id, all)),
            Record::ScramParameters(parameters) => self.credentials.scram_parameters = Some(parameters),
            Record::Hosting(record) => self.hosting.set(record),
            Record::Cluster(cluster) => self.cluster.cluster = Some(cluster),
            Record::DomainAccess(domain, access) => self.access.set_domain(domain, Some(access)),
            Record::Permissions(account, choices) => drop(self.access.accounts.insert(account, choices)),
            Record::Node(node) => drop(self.cluster.nodes.insert(node.id, node)),
            Record::FormerNode(node) => drop(self.cluster.former_nodes.insert(node.id, node)),
            Record::JoinToken(token) => drop(self.cluster.tokens.insert(token.secret_hash, token)),
            Record::Placement(placed) => drop(self.cluster.placements.insert(placed.shard, placed)),
            Record::Migration(migration) => {
                self.cluster.migrations.insert(migration.account, migration);
            }
            Record::LastShard(shard) => self.cluster.last_shard = Some(shard),
            Record::MigrationRate(kib) => self.cluster.migration_rate_kib = Some(kib),
            Record::LastMigration(name) => self.cluster.last_migration = Some(name),
            Record::Format(format) => self.cluster.format = Some(format),
            Record::Rebalancing(rebalancing) => self.cluster.rebalancing = rebalancing,
            Record::Filter(FilterRecord { scope, policy }) => {
                drop(self.filters.insert(scope, Arc::new(policy)));
            }
            Record::UserRules(UserRulesRecord { account, user_rules }) => {
                self.forget_user_rules(account);
                self.mention(user_rules.destinations(), Referrer::UserRules(account));
                self.user_rules.insert(account, Arc::new(user_rules));
            }
            Record::OwnerSettings(account, settings) => drop(self.owner.settings.insert(account, settings)),
            Record::Disposable(record) => self.owner.set_disposable(record),
            Record::SieveHistory(account, history) => drop(self.owner.sieve.insert(account, history)),
            Record::ScriptLibrary(id, library) => drop(self.owner.libraries.insert(id, Arc::new(library))),
            Record::ImapImport(job) => drop(self.imap_imports.insert(job.account, *job)),
            Record::Acl(record) => self.acls.set(record),
            Record::SendAs(SendAsRecord { account, grants }) => drop(self.send_as.insert(account, grants)),
            Record::DomainSending(domain, sending) => drop(self.domain_sending.insert(domain, sending)),
            Record::AccountSending(account, sending) => drop(self.account_sending.insert(account, sending)),
        }
        Ok(())
    }

    /// Deletes a record from its row and from memory.
    pub(crate) fn remove(&mut self, name: &RecordName, rows: &mut impl Rows) -> Result<(), Error> {
        rows.delete(name.key())?;
        self.note_removal(name);
        match name {
            RecordName::Plan(id) => drop(self.plans.remove(id)),
            RecordName::Domain(id) => self.remove_domain(*id),
            RecordName::DomainAlias(name) => {
                if let Some(entry) = self.names.remove(name).and_then(|id| self.domains.get_mut(&id)) {
                    entry.domain_aliases.remove(name);
                }
            }
            RecordName::Account(id) => {
                if let Some(old) = self.accounts.set(id.0, &[]) {
                    self.unlink_account(&old);
                }
            }
            RecordName::Alias(id) => {
                if let Some(old) = self.aliases.set(id.0, &[]) {
                    self.unlink_alias(&old);
                }
            }
            RecordName::Dkim(name) => drop(self.dkim.remove(name)),
            RecordName::SignIn(id) => self.sign_in.set(*id, None),
            RecordName::Delegated(id) => drop(self.access.delegated.remove(id)),
            RecordName::DomainEpoch(id) => drop(self.sign_in.domains.remove(id)),
            RecordName::Certificate(key) => self.certificates.remove(key),
            RecordName::Credentials(id) => drop(self.credentials.accounts.remove(id)),
            RecordName::Scram(id) => drop(self.credentials.scram.remove(id)),
            RecordName::Hosting(key) => self.hosting.remove(*key),
            RecordName::DomainAccess(domain) => self.access.set_domain(*domain, None),
            RecordName::Permissions(account) => drop(self.access.accounts.remove(account)),
            RecordName::Node(id) => drop(self.cluster.nodes.remove(id)),
            RecordName::JoinToken(secret_hash) => drop(self.cluster.tokens.remove(secret_hash)),
            RecordName::Placement(shard) => drop(self.cluster.placements.remove(shard)),
            RecordName::Migration(account) => drop(self.cluster.migrations.remove(account)),
            RecordName::Filter(scope) => drop(self.filters.remove(scope)),
            RecordName::UserRules(account) => self.forget_user_rules(*account),
            RecordName::OwnerSettings(account) => drop(self.owner.settings.remove(account)),
            RecordName::Disposable(alias) => self.owner.remove_disposable(*alias),
            RecordName::SieveHistory(account) => drop(self.owner.sieve.remove(account)),
            RecordName::ScriptLibrary(account) => drop(self.owner.libraries.remove(account)),
            RecordName::ImapImport(account) => drop(self.imap_imports.remove(account)),
            RecordName::Acl(owner) => self.acls.remove(*owner),
            RecordName::SendAs(account) => drop(self.send_as.remove(account)),
            RecordName::DomainSending(domain) => drop(self.domain_sending.remove(domain)),
            RecordName::AccountSending(account) => drop(self.account_sending.remove(account)),
        }
        Ok(())
    }

    fn forget_user_rules(&mut self, account: AccountId) {
        if let Some(old) = self.user_rules.remove(&account) {
            self.unmention(old.destinations(), Referrer::UserRules(account));
        }
    }

    fn entry(&mut self, id: DomainId) -> Result<&mut DomainEntry, Error> {
        self.domains.get_mut(&id).ok_or(Error::Dangling { what: "a record of domain", id: id.0 })
    }

    /// A domain's prefix and parent never change, so an update reindexes only its name.
    fn set_domain(&mut self, domain: HostedDomain) -> Result<(), Error> {
        let id = domain.id;
        if let Some(entry) = self.domains.get_mut(&id) {
            self.names.remove(&entry.record.name);
            self.names.insert(domain.name.clone(), id);
            entry.record = Arc::new(domain);
            return Ok(());
        }
        if let PlanSource::Subdomain { of } = domain.plan_source {
            self.entry(of)?.subdomains.insert(id);
        }
        self.names.insert(domain.name.clone(), id);
        let entry = DomainEntry {
            record: Arc::new(domain),
            accounts: IdSet::new(),
            aliases: IdSet::new(),
            domain_aliases: BTreeSet::new(),
            subdomains: BTreeSet::new(),
            usage: Usage::default(),
        };
        self.domains.insert(id, entry);
        Ok(())
    }

    fn remove_domain(&mut self, id: DomainId) {
        let Some(entry) = self.domains.remove(&id) else { return };
        self.names.remove(&entry.record.name);
        if let PlanSource::Subdomain { of } = entry.record.plan_source
            && let Some(above) = self.domains.get_mut(&of)
        {
            above.subdomains.remove(&id);
        }
    }

    fn link_account(&mut self, account: &Account) -> Result<(), Error> {
        let id = account.id;
        if let Some(domain) = account.domain {
            let entry = self.entry(domain)?;
            entry.accounts.insert(id);
            entry.usage = entry.usage.plus(Usage::of_account(account));
            for address in &account.addresses {
                self.account_addresses.insert((domain, address.local.folded().as_str()), id.0);
            }
        }
        self.usernames.insert(account.username.as_str(), id.0);
        if account.role == Role::Operator {
            self.operators.insert(id);
        }
        if let Some(shard) = account.shard {
            *self.shard_load.entry(shard).or_default() += 1;
        }
        self.mention(destinations_of(account), Referrer::Account(id));
        Ok(())
    }

    fn unlink_account(&mut self, account: &Account) {
        let id = account.id;
        if let Some(entry) = account.domain.and_then(|domain| self.domains.get_mut(&domain)) {
            entry.accounts.remove(&id);
            entry.usage = entry.usage.minus(Usage::of_account(account));
            for address in &account.addresses {
                self.account_addresses.remove((entry.record.id, address.local.folded().as_str()), id.0);
            }
        }
        self.usernames.remove(account.username.as_str(), id.0);
        self.operators.remove(&id);
        if let Some(shard) = account.shard
            && let Some(load) = self.shard_load.get_mut(&shard)
        {
            *load = load.saturating_sub(1);
            if *load == 0 {
                self.shard_load.remove(&shard);
            }
        }
        self.unmention(destinations_of(account), Referrer::Account(id));
    }

    fn link_alias(&mut self, alias: &Alias) -> Result<(), Error> {
        let entry = self.entry(alias.domain)?;
        entry.aliases.insert(alias.id);
        entry.usage = entry.usage.plus(Usage::of_alias(alias));
        self.alias_addresses.insert((alias.domain, alias.local.folded().as_str()), alias.id.0);
        self.mention(alias.destinations.iter(), Referrer::Alias(alias.id));
        Ok(())
    }

    fn unlink_alias(&mut self, alias: &Alias) {
        if let Some(entry) = self.domains.get_mut(&alias.domain) {
            entry.aliases.remove(&alias.id);
            entry.usage = entry.usage.minus(Usage::of_alias(alias));
            self.alias_addresses.remove((alias.domain, alias.local.folded().as_str()), alias.id.0);
        }
        self.unmention(alias.destinations.iter(), Referrer::Alias(alias.id));
    }

    fn mention<'a>(&mut self, to: impl Iterator<Item = &'a Destination>, by: Referrer) {
        for destination in to {
            match destination {
                Destination::Account(id) => self.mentions.entry(*id).or_default().insert(by),
                Destination::Address(to) => {
                    self.domain_mentions.entry(to.domain.clone()).or_default().insert(by)
                }
            };
        }
    }

    fn unmention<'a>(&mut self, to: impl Iterator<Item = &'a Destination>, by: Referrer) {
        for destination in to {
            match destination {
                Destination::Account(id) => remove_mention(&mut self.mentions, id, by),
                Destination::Address(to) => remove_mention(&mut self.domain_mentions, &to.domain, by),
            }
        }
    }
}

fn remove_mention<K: Ord>(mentions: &mut BTreeMap<K, BTreeSet<Referrer>>, of: &K, by: Referrer) {
    if mentions.get_mut(of).is_some_and(|set| set.remove(&by) && set.is_empty()) {
        mentions.remove(of);
    }
}

/// The group members and forward destinations of an account, even if those services are disabled.
pub(crate) fn destinations_of(account: &Account) -> impl Iterator<Item = &Destination> {
    let members = account.group.iter().flat_map(|group| group.members.iter());
    members.chain(account.forwarding.iter().flat_map(|forwarding| forwarding.to.iter()))
}
