//! Sending settings, limits and holds: `/domains/{domain}/sending` and `/senders`.

use crate::nullable;
use crate::{ScheduledMessage, SendingHold, SentCounts};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::{IntoParams, ToSchema};

/// A limit of a customer, a domain or an account, and its use.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SendingLimit {
    /// `messages_per_hour`, `messages_per_day`, `recipients_per_hour`, `recipients_per_day`,
    /// `new_recipients_per_hour`, `new_recipients_per_day`, `forwarded_recipients_per_hour`,
    /// `forwarded_recipients_per_day`, or for a domain `max_message_size`.
    pub name: String,
    /// The limit in force; `null` means unlimited.
    pub limit: Option<u64>,
    /// The highest value that a domain administrator may set; `null` means unlimited.
    pub ceiling: Option<u64>,
    /// Who set the limit in force: `default`, `plan`, `operator` or `administrator`.
    pub source: String,
    /// For a domain, the limit of its parent domain or its customer if that is lower than `limit`.
    pub shared_limit: Option<u64>,
    /// The amount used in the last hour or 24 hours; `null` for the message size.
    pub used: Option<u64>,
}

/// A requested limit: a positive number, `"default"` or `"unlimited"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum LimitValue {
    /// A number of messages, recipients or bytes.
    Number(u64),
    /// A limit that is given by name.
    Named(NamedLimit),
}

/// The named values of a [`LimitValue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NamedLimit {
    /// The limit of the settings file. For a domain administrator, the operator's limit.
    Default,
    /// No limit.
    Unlimited,
}

/// The sending settings of a domain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DomainSending {
    /// The name of the domain.
    pub domain: String,
    /// The default language of DSNs and service mail, such as `fr`.
    pub language: String,
    /// The source address pool; `null` for the default pool.
    pub pool: Option<String>,
    /// The pool to which an operator has moved the customer. It overrides `pool`.
    pub customer_pool: Option<String>,
    /// The mode of the published MTA-STS policy: `none`, `testing` or `enforce`.
    pub mta_sts_mode: String,
    /// How long other servers may cache that policy.
    pub mta_sts_max_age_seconds: u32,
    /// What became of the mail of the last seven days, including that of subdomains.
    pub week: crate::SendingOutcomes,
    /// The limits on all accounts of the domain and of its subdomains together.
    pub limits: Vec<SendingLimit>,
    /// Whether the limits on rates are enforced, by the setting `limits.enabled`.
    pub enforced: bool,
}

/// The body of `PATCH /domains/{domain}/sending`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DomainSendingUpdate {
    /// The default language of DSNs and service mail, such as `fr`.
    pub language: Option<String>,
    /// The source address pool, or `null` for the default pool. Only operators may set it.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub pool: Option<Option<String>>,
    /// The mode of the published MTA-STS policy: `none`, `testing` or `enforce`.
    pub mta_sts_mode: Option<String>,
    /// How long other servers may cache that policy, up to one year.
    pub mta_sts_max_age_seconds: Option<u32>,
    /// New limits, by name. Only operators may exceed a limit's ceiling.
    pub limits: BTreeMap<String, LimitValue>,
}

/// The sending limits and the source address pool of a customer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CustomerSending {
    /// The name of the customer.
    pub customer: String,
    /// The source address pool of all its mail; `null` if the pools of its domains apply.
    pub pool: Option<String>,
    /// The limits on all its domains together.
    pub limits: Vec<SendingLimit>,
    /// Whether the limits are enforced, by the setting `limits.enabled`.
    pub enforced: bool,
}

/// An account as a sender of mail to other servers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Sender {
    /// The `id` of the account.
    pub id: u64,
    /// The username.
    pub username: String,
    /// The primary address.
    pub address: Option<String>,
    /// The hold on its outgoing mail, if any.
    pub hold: Option<SendingHold>,
    /// The proof that the caller needs to confirm the held mailing. Only `GET /senders/{account}` gives
    /// it, and only for a confirmable hold.
    pub proof: Option<MailingProof>,
    /// Its mail in the last hour.
    pub hour: SentCounts,
    /// Its mail in the last 24 hours.
    pub day: SentCounts,
    /// The most first-time recipients on one earlier day.
    pub busiest_day: u32,
    /// Its own limits. Those of its domain apply as well.
    pub limits: Vec<SendingLimit>,
    /// The next 100 messages that it has scheduled. Only `GET /senders/{account}` gives them, and only
    /// to a caller who may read the account's message log, while its shard is available.
    pub scheduled: Option<Vec<ScheduledMessage>>,
    /// The number of all its scheduled messages; `null` if `scheduled` is.
    pub scheduled_count: Option<u64>,
    /// Whether mail is counted and the limits are enforced, by the setting `limits.enabled`.
    pub enforced: bool,
}

/// Selects the senders to list.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct SenderQuery {
    /// Restricts the list to the accounts of this domain.
    pub domain: Option<String>,
    /// Restricts the list to held accounts.
    pub held: bool,
    /// The maximum number of accounts. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// The proof that a caller needs to confirm a held mailing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MailingProof {
    /// The caller's login suffices.
    Login,
    /// The caller must give a code of their second factor.
    Code,
    /// The caller cannot confirm the mailing, and must ask another administrator or an operator.
    OtherAdministrator,
}

/// The body of `POST /senders/{account}/confirm`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MailingConfirmation {
    /// A code of the second factor or a recovery code, if the mailing is the caller's own.
    pub code: Option<String>,
    /// The `since_ms` of the hold that the caller has examined. A different hold is not ended.
    pub since_ms: Option<u64>,
}

/// The body of `PATCH /customers/{customer}/sending`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CustomerSendingUpdate {
    /// New limits, by name.
    pub limits: BTreeMap<String, LimitValue>,
    /// The source address pool of all its mail, including queued mail; `null` for those of its domains.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub pool: Option<Option<String>>,
}

/// The body of `PATCH /senders/{account}`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SenderUpdate {
    /// New limits, by name. Only operators may exceed a limit's ceiling.
    pub limits: BTreeMap<String, LimitValue>,
}

/// The body of `PUT /senders/{account}/hold`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewHold {
    /// The reason, for other operators.
    pub reason: String,
}

/// The effect of a hold, a release or a purge on the queue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SenderQueueChange {
    /// The number of queue entries that this request changed.
    pub entries: u64,
    /// The number of scheduled messages that a purge cancelled, or that a release freed after a restore.
    pub scheduled: u64,
    /// The shards that are unreachable. A hold or a release takes effect there when they return,
    /// but a purge must be repeated.
    pub missing_shards: Vec<u32>,
}

/// Selects the rates of bounces and complaints.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct SendingRateQuery {
    /// What to sum by. The default is `customer`.
    #[param(inline)]
    pub by: crate::RateGrouping,
    /// The number of days in UTC, including today. The default is 7.
    #[param(minimum = 1, maximum = 30)]
    pub days: Option<u32>,
    /// The maximum number of rows. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// The bounces and complaints of a sender or of a receiving provider.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SendingRate {
    /// The customer, domain, username or provider. The empty name stands for all other receivers.
    pub name: String,
    /// The recipients that were accepted, or refused permanently.
    pub recipients: u32,
    /// The recipients that were refused, or for which a bounce came back.
    pub bounces: u32,
    /// The recipients that have reported the mail as spam.
    pub complaints: u32,
    /// The share of the recipients that bounced, from 0 to 100.
    pub bounce_percent: f64,
    /// The share of the recipients that complained, from 0 to 100.
    pub complaint_percent: f64,
}
