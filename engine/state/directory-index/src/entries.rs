//! What the index keeps of an account, an alias and a domain: their sort keys and searchable texts.

use crate::fold;
use crate::table::{Entry, Key, Term};
use estafette_directory::{Account, Alias, Directory, HostedDomain, PlanId};
pub use estafette_model::{AccountKind, AccountState};
use estafette_types::DomainId;

/// The share of its quota from which a mailbox is nearly full.
pub const NEARLY_FULL_PERCENT: u64 = 90;
/// Precedes each name in the text of a domain, so that a search can be anchored there. Folded texts
/// contain no control characters.
pub(crate) const NAME_START: char = '\x02';
/// The unit of a share of the quota.
const MILLIONTHS: u64 = 1_000_000;

/// What a shard knows of an account. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// The total size of its messages, in bytes.
    pub used_bytes: u64,
    /// The time of its last successful sign-in, or 0.
    pub last_sign_in_ms: u64,
    /// The time when it last received mail, or 0.
    pub last_received_ms: u64,
}

/// The sums over the accounts of a domain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DomainUsage {
    /// The number of accounts.
    pub accounts: u64,
    /// The total size of their messages, in bytes.
    pub used_bytes: u64,
    /// The number of those that are nearly full.
    pub nearly_full: u64,
}

/// A sort key of accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountSort {
    /// The ID, which is the order of creation.
    Created,
    /// The primary address.
    Address,
    /// The username.
    Username,
    /// The person's name.
    Name,
    /// The quota, with no limit as the greatest.
    Quota,
    /// Enabled accounts, then locked ones, then disabled ones.
    State,
    /// The size of the messages.
    Used,
    /// The share of the quota that is used, which is 0 without a limit.
    Usage,
    /// The last successful sign-in.
    LastSignIn,
    /// The last mail received.
    LastReceived,
}

/// A sort key of aliases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AliasSort {
    /// The ID, which is the order of creation.
    Created,
    /// The address.
    Address,
}

/// A sort key of domains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DomainSort {
    /// The ID, which is the order of creation.
    Created,
    /// The name.
    Name,
    /// The name of the plan.
    Plan,
    /// The number of accounts.
    Accounts,
    /// The size of the messages.
    Used,
}

fn lines(texts: impl Iterator<Item = String>) -> Box<str> {
    texts.collect::<Vec<_>>().join("\n").into()
}

fn line(text: &str, number: usize) -> &str {
    text.split('\n').nth(number).unwrap_or_default()
}

#[derive(Clone)]
pub(crate) struct AccountEntry {
    id: u64,
    pub(crate) domain: Option<DomainId>,
    address: Box<str>,
    /// The username, the person's name, and each local part followed by `@`.
    text: Box<str>,
    quota_bytes: Option<u64>,
    kind: AccountKind,
    has_mailbox: bool,
    disabled: bool,
    locked: bool,
    pub(crate) activity: Activity,
}

impl AccountEntry {
    pub(crate) fn new(directory: &Directory, account: &Account, activity: Activity) -> AccountEntry {
        let names = [fold(account.username.as_str()), fold(&account.real_name)];
        let locals = account.addresses.iter().map(|address| fold(address.local.as_str()) + "@");
        let address = directory.primary_address(account).map(|address| fold(&address.to_string()));
        AccountEntry {
            id: account.id.0,
            domain: account.domain,
            address: address.unwrap_or_default().into(),
            text: lines(names.into_iter().chain(locals)),
            quota_bytes: account.quota_bytes,
            kind: account.kind(),
            has_mailbox: account.services.mailbox,
            disabled: account.disabled,
            locked: account.locked,
            activity,
        }
    }

    /// The share of the quota that is used, in millionths.
    fn share(&self) -> u64 {
        let used = u128::from(self.activity.used_bytes) * u128::from(MILLIONTHS);
        let share = self.quota_bytes.map_or(0, |quota| used / u128::from(quota.max(1)));
        u64::try_from(share).unwrap_or(u64::MAX)
    }

    pub(crate) fn is_nearly_full(&self) -> bool {
        self.has_mailbox && self.share() >= MILLIONTHS / 100 * NEARLY_FULL_PERCENT
    }
}

impl Entry for AccountEntry {
    type Sort = AccountSort;
    const SORTS: &'static [AccountSort] = &[
        AccountSort::Created,
        AccountSort::Address,
        AccountSort::Username,
        AccountSort::Name,
        AccountSort::Quota,
        AccountSort::State,
        AccountSort::Used,
        AccountSort::Usage,
        AccountSort::LastSignIn,
        AccountSort::LastReceived,
    ];

    fn id(&self) -> u64 {
        self.id
    }

    fn key(&self, sort: AccountSort) -> Key<'_> {
        match sort {
            AccountSort::Created => (0, ""),
            AccountSort::Address => (0, &self.address),
            AccountSort::Username => (0, line(&self.text, 0)),
            AccountSort::Name => (0, line(&self.text, 1)),
            AccountSort::Quota => (self.quota_bytes.unwrap_or(u64::MAX), ""),
            AccountSort::State => (u64::from(self.disabled) * 2 + u64::from(self.locked), ""),
            AccountSort::Used => (self.activity.used_bytes, ""),
            AccountSort::Usage => (self.share(), ""),
            AccountSort::LastSignIn => (self.activity.last_sign_in_ms, ""),
            AccountSort::LastReceived => (self.activity.last_received_ms, ""),
        }
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn tags(&self) -> Vec<Term> {
        let states = [
            Some(if self.disabled { AccountState::Disabled } else { AccountState::Enabled }),
            self.locked.then_some(AccountState::Locked),
            self.is_nearly_full().then_some(AccountState::NearlyFull),
        ];
        states
            .into_iter()
            .flatten()
            .map(Term::State)
            .chain([Term::Kind(self.kind)])
            .chain(self.domain.map(|id| Term::Domain(id.0)))
            .collect()
    }
}

pub(crate) struct AliasEntry {
    id: u64,
    domain: DomainId,
    /// The address, and the destinations.
    text: Box<str>,
}

impl AliasEntry {
    pub(crate) fn new(directory: &Directory, alias: &Alias) -> AliasEntry {
        let info = directory.alias_info(alias);
        let texts = [&info.address].into_iter().chain(&info.destinations);
        AliasEntry { id: info.id, domain: alias.domain, text: lines(texts.map(|text| fold(text))) }
    }
}

impl Entry for AliasEntry {
    type Sort = AliasSort;
    const SORTS: &'static [AliasSort] = &[AliasSort::Created, AliasSort::Address];

    fn id(&self) -> u64 {
        self.id
    }

    fn key(&self, sort: AliasSort) -> Key<'_> {
        match sort {
            AliasSort::Created => (0, ""),
            AliasSort::Address => (0, line(&self.text, 0)),
        }
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn tags(&self) -> Vec<Term> {
        vec![Term::Domain(self.domain.0)]
    }
}

#[derive(Clone)]
pub(crate) struct DomainEntry {
    id: u64,
    /// The name and the domain aliases, each after [`NAME_START`], and the description.
    text: Box<str>,
    plan: Option<PlanId>,
    plan_name: Box<str>,
    pub(crate) usage: DomainUsage,
}

impl DomainEntry {
    pub(crate) fn new(directory: &Directory, domain: &HostedDomain, usage: DomainUsage) -> DomainEntry {
        let info = directory.domain_info(domain);
        let names = [&info.name].into_iter().chain(&info.aliases);
        let names = names.map(|name| format!("{NAME_START}{}", fold(name)));
        DomainEntry {
            id: info.id,
            text: lines(names.chain([fold(&info.description)])),
            plan: directory.plan_of(domain).map(|plan| plan.id),
            plan_name: fold(&info.plan).into(),
            usage,
        }
    }
}

impl Entry for DomainEntry {
    type Sort = DomainSort;
    const SORTS: &'static [DomainSort] =
        &[DomainSort::Created, DomainSort::Name, DomainSort::Plan, DomainSort::Accounts, DomainSort::Used];

    fn id(&self) -> u64 {
        self.id
    }

    fn key(&self, sort: DomainSort) -> Key<'_> {
        match sort {
            DomainSort::Created => (0, ""),
            DomainSort::Name => (0, line(&self.text, 0)),
            DomainSort::Plan => (0, &self.plan_name),
            DomainSort::Accounts => (self.usage.accounts, ""),
            DomainSort::Used => (self.usage.used_bytes, ""),
        }
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn tags(&self) -> Vec<Term> {
        self.plan.map(|plan| Term::Plan(plan.0)).into_iter().collect()
    }
}
