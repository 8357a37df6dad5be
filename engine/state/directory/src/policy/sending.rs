//! The sending settings of domains and accounts: limits, DSN language, source address pool, MTA-STS
//! policy, and the hold on an account's outgoing mail.
//!
//! Invariants:
//! - The default limits are in each node's settings file, so no decision here depends on them.
//! - A domain administrator's limit is kept apart from the operator's, and the lower one applies. An
//!   administrator can therefore never raise a limit, whatever the defaults are.
//! - Settings that equal the defaults have no row.

use crate::store::tables::Directory;
pub use estafette_model::{Language, SendingHold};
use estafette_record::{Decode, Encode, nested_option};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::collections::BTreeMap;

/// The value of a limit that is never reached.
pub const UNLIMITED: u64 = u64::MAX;
/// The largest `max_age` of an MTA-STS policy (RFC 8461 §3.2).
pub(crate) const MTA_STS_AGE_MAX_SECONDS: u32 = 31_557_600;
/// The longest name of a source address pool, in bytes.
pub(crate) const POOL_NAME_MAX_BYTES: usize = 64;

static NO_LIMITS: SendingLimits = SendingLimits::NONE;
static DOMAIN_DEFAULTS: DomainSending = DomainSending::DEFAULT;
static ACCOUNT_DEFAULTS: AccountSending = AccountSending {
    limits: SendingLimits::NONE,
    hold: None,
    released_ms: 0,
    confirmed: None,
    appointed_ms: None,
};

/// A quantity that can be limited.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum SendingLimit {
    /// Messages with at least one remote recipient, in one hour.
    #[n(0)] MessagesPerHour,
    /// Messages with at least one remote recipient, in 24 hours.
    #[n(1)] MessagesPerDay,
    /// Remote recipients in one hour.
    #[n(2)] RecipientsPerHour,
    /// Remote recipients in 24 hours.
    #[n(3)] RecipientsPerDay,
    /// Remote recipients that the sending account has not written to before, in one hour.
    #[n(4)] NewRecipientsPerHour,
    /// Remote recipients that the sending account has not written to before, in 24 hours.
    #[n(5)] NewRecipientsPerDay,
    /// The size in bytes of a message to or from a domain. Accounts have no such limit.
    #[n(6)] MessageSize,
    /// Remote recipients of forwards, aliases, Bcc lists, redirects and automatic mail, in one hour.
    #[n(7)] ForwardedRecipientsPerHour,
    /// Remote recipients of forwards, aliases, Bcc lists, redirects and automatic mail, in 24 hours.
    #[n(8)] ForwardedRecipientsPerDay,
}

impl SendingLimit {
    /// The limits on rates, which are all except [`SendingLimit::MessageSize`].
    pub const RATES: [SendingLimit; 8] = [
        SendingLimit::MessagesPerHour,
        SendingLimit::MessagesPerDay,
        SendingLimit::RecipientsPerHour,
        SendingLimit::RecipientsPerDay,
        SendingLimit::NewRecipientsPerHour,
        SendingLimit::NewRecipientsPerDay,
        SendingLimit::ForwardedRecipientsPerHour,
        SendingLimit::ForwardedRecipientsPerDay,
    ];

    /// The name in the API, the settings file and the audit log, such as `messages_per_hour`.
    pub fn as_str(self) -> &'static str {
        match self {
            SendingLimit::MessagesPerHour => "messages_per_hour",
            SendingLimit::MessagesPerDay => "messages_per_day",
            SendingLimit::RecipientsPerHour => "recipients_per_hour",
            SendingLimit::RecipientsPerDay => "recipients_per_day",
            SendingLimit::NewRecipientsPerHour => "new_recipients_per_hour",
            SendingLimit::NewRecipientsPerDay => "new_recipients_per_day",
            SendingLimit::MessageSize => "max_message_size",
            SendingLimit::ForwardedRecipientsPerHour => "forwarded_recipients_per_hour",
            SendingLimit::ForwardedRecipientsPerDay => "forwarded_recipients_per_day",
        }
    }
}

/// The limits that are set for one customer, domain or account.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SendingLimits {
    /// Set by an operator. Each replaces the default of the settings file.
    #[n(0)] pub operator: BTreeMap<SendingLimit, u64>,
    /// Set by a domain administrator. Each applies only while it is lower than the operator's.
    #[n(1)] pub administrator: BTreeMap<SendingLimit, u64>,
}

impl SendingLimits {
    const NONE: SendingLimits = SendingLimits { operator: BTreeMap::new(), administrator: BTreeMap::new() };

    /// The limit that the operator allows, given the `default` of the settings file.
    pub fn ceiling(&self, limit: SendingLimit, default: u64) -> u64 {
        self.operator.get(&limit).copied().unwrap_or(default)
    }

    /// The limit in force, given the `default` of the settings file. It may be [`UNLIMITED`].
    pub fn effective(&self, limit: SendingLimit, default: u64) -> u64 {
        self.ceiling(limit, default).min(self.administrator.get(&limit).copied().unwrap_or(UNLIMITED))
    }
}

/// New values of limits. `None` removes the value that the actor's role has set.
pub type LimitChanges = Vec<(SendingLimit, Option<u64>)>;

/// The `mode` of an MTA-STS policy (RFC 8461 §5).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum MtaStsMode {
    /// Senders treat the domain as having no policy.
    #[n(0)] None,
    /// Senders report TLS failures, but deliver nevertheless.
    #[default]
    #[n(1)] Testing,
    /// Senders deliver only over TLS with a valid certificate.
    #[n(2)] Enforce,
}

impl MtaStsMode {
    /// The word in a policy file.
    pub fn as_str(self) -> &'static str {
        match self {
            MtaStsMode::None => "none",
            MtaStsMode::Testing => "testing",
            MtaStsMode::Enforce => "enforce",
        }
    }
}

/// The MTA-STS policy that is published for a hosted domain (RFC 8461 §3.2).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MtaSts {
    /// What senders do when TLS fails.
    #[n(0)] pub mode: MtaStsMode,
    /// How long senders may cache the policy. The default is one week.
    #[n(1)] pub max_age_seconds: u32,
}

/// The sending settings of a domain. A subdomain has its own.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DomainSending {
    /// The limits on the domain and its subdomains together, and on the message size.
    #[n(0)] pub limits: SendingLimits,
    /// The default language of DSNs and service mail; `None` for the server's.
    #[n(1)] pub language: Option<Language>,
    /// The name of the source address pool; `None` for the default pool.
    #[n(2)] pub pool: Option<String>,
    /// The published MTA-STS policy.
    #[n(3)] pub mta_sts: MtaSts,
}

impl DomainSending {
    const DEFAULT: DomainSending = DomainSending {
        limits: SendingLimits::NONE,
        language: None,
        pool: None,
        mta_sts: MtaSts { mode: MtaStsMode::Testing, max_age_seconds: 7 * 24 * 3600 },
    };
}

impl Default for DomainSending {
    fn default() -> DomainSending {
        DomainSending::DEFAULT
    }
}

/// The fields of [`DomainSending`] to update. `None` leaves a field unchanged.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct DomainSendingChange {
    /// The limits to set or remove.
    #[n(0)] pub limits: LimitChanges,
    /// The default language of DSNs and service mail.
    #[n(1)] pub language: Option<Language>,
    /// The source address pool, which only an operator may choose. `Some(None)` is the default pool.
    #[cbor(n(2), with = "nested_option")] pub pool: Option<Option<String>>,
    /// The mode of the MTA-STS policy.
    #[n(3)] pub mta_sts_mode: Option<MtaStsMode>,
    /// The lifetime of the MTA-STS policy.
    #[n(4)] pub mta_sts_max_age_seconds: Option<u32>,
}

/// The sending settings of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct AccountSending {
    /// The account's limits. Those of its domain apply as well.
    #[n(0)] pub limits: SendingLimits,
    /// The hold on its outgoing mail, if any.
    #[n(1)] pub hold: Option<SendingHold>,
    /// The log time at which an operator last ended a hold; 0 for never.
    #[n(2)] pub released_ms: u64,
    /// The end of the last mailing that was confirmed.
    #[n(3)] pub confirmed: Option<MailingEnd>,
    /// The log time at which somebody other than an operator last made the account an administrator, or
    /// replaced this administrator's password without knowing it.
    #[n(4)] pub appointed_ms: Option<u64>,
}

/// The position in an account's counts up to which its new recipients are confirmed.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MailingEnd {
    /// The start of the slot of counts that holds the position, in milliseconds since the Unix epoch.
    #[n(0)] pub slot_ms: u64,
    /// The new recipients of that slot before the position.
    #[n(1)] pub new_recipients: u32,
}

impl Directory {
    /// The sending settings of a domain, which are the defaults if none were changed.
    pub fn domain_sending(&self, domain: DomainId) -> &DomainSending {
        self.domain_sending.get(&domain).unwrap_or(&DOMAIN_DEFAULTS)
    }

    /// [`Directory::domain_sending`] by name or domain alias; `None` if the domain is not hosted.
    pub fn sending_of(&self, name: &Domain) -> Option<&DomainSending> {
        self.proven_domain(name).map(|domain| self.domain_sending(domain.id))
    }

    /// The sending settings of an account, which are the defaults if none were changed.
    pub fn account_sending(&self, account: AccountId) -> &AccountSending {
        self.account_sending.get(&account).unwrap_or(&ACCOUNT_DEFAULTS)
    }

    /// The hold on an account's outgoing mail, if there is one.
    pub fn sending_hold(&self, account: AccountId) -> Option<&SendingHold> {
        self.account_sending(account).hold.as_ref()
    }

    /// Whether no mail may leave on an account's behalf, because it is held or its domain is suspended.
    pub fn is_sending_stopped(&self, account: AccountId) -> bool {
        let domain = self.account(account).and_then(|account| account.domain);
        self.sending_hold(account).is_some() || domain.is_some_and(|domain| self.is_suspended(domain))
    }

    /// The limits that an operator has set on all domains of a customer together.
    pub fn customer_limits(&self, customer: CustomerId) -> &SendingLimits {
        self.customer_sending.get(&customer).unwrap_or(&NO_LIMITS)
    }

    /// The lowest limit on submissions that is set for an account, its domain, that domain's parent, the
    /// customer or its plan; `None` if only the defaults of the settings apply.
    pub fn lowest_own_limit(&self, domain: DomainId, account: Option<AccountId>) -> Option<u64> {
        use SendingLimit::{ForwardedRecipientsPerDay, ForwardedRecipientsPerHour};
        let domain = self.domain(domain)?;
        let domains = domain.parent.into_iter().chain([domain.id]).map(|id| &self.domain_sending(id).limits);
        let own = account.map(|id| &self.account_sending(id).limits);
        let rates = SendingLimit::RATES
            .into_iter()
            .filter(|limit| !matches!(limit, ForwardedRecipientsPerHour | ForwardedRecipientsPerDay));
        let plans = self.customer_plan(domain.customer).into_iter();
        let of_plan = plans.flat_map(|plan| [plan.account_limits, plan.customer_limits]);
        domains
            .chain(own)
            .chain([self.customer_limits(domain.customer)])
            .flat_map(|limits| rates.clone().map(|limit| limits.effective(limit, UNLIMITED)))
            .chain(of_plan.flat_map(|plan| rates.clone().filter_map(move |limit| limit.in_plan(plan))))
            .filter(|allowed| *allowed != UNLIMITED)
            .min()
    }

    /// The pool to which an operator has moved the customer of the `sender` domain, or else of the `author`.
    pub fn customer_pool(&self, sender: Option<&Domain>, author: Option<AccountId>) -> Option<&str> {
        let of_sender = sender.and_then(|name| Some(self.proven_domain(name)?.customer));
        let of_author = author.and_then(|id| self.customer_of_account(id));
        [of_sender, of_author].into_iter().find_map(|id| self.customer(id?)?.pool.as_deref())
    }

    /// All accounts whose outgoing mail is held, in ID order.
    pub fn sending_holds(&self) -> impl Iterator<Item = (AccountId, &SendingHold)> {
        self.account_sending.iter().filter_map(|(account, sending)| Some((*account, sending.hold.as_ref()?)))
    }
}
