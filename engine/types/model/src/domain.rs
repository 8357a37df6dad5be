//! Plans, domains and aliases.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// A service for which a domain can have its own host name. The name is the customary first label.
    #[derive(Default)]
    pub enum HostService {
        /// The manager, the webmail, and all else that uses HTTPS.
        #[default]
        Webmail = (0, "webmail"),
        /// IMAP and ManageSieve.
        Imap = (1, "imap"),
        /// POP3.
        Pop = (2, "pop"),
        /// Submission.
        Smtp = (3, "smtp"),
    }
}

/// The body of `POST /plans`. An omitted limit means unlimited.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(deny_unknown_fields)]
#[schema(as = NewPlan)]
pub struct PlanFields {
    /// The name, unique regardless of case.
    #[n(0)] pub name: String,
    /// The limit on the sum of all account quotas, in bytes.
    #[n(1)] pub storage_bytes: Option<u64>,
    /// The limit on the number of accounts, not counting the customer's administrator.
    #[n(2)] pub mailboxes: Option<u32>,
    /// The limit on the number of subdomains.
    #[n(3)] pub subdomains: Option<u32>,
    /// The limit on the number of aliases.
    #[n(4)] pub aliases: Option<u32>,
    /// Whether `storage_bytes` limits real use, so that the sum of quotas may exceed it.
    #[serde(default)]
    #[n(5)] pub overcommit: bool,
    /// The limit on the domains of a customer, not counting subdomains and domain aliases.
    #[n(6)] pub max_domains: Option<u32>,
    /// The features that the plan leaves out. No domain or account on the plan can have them.
    #[serde(default)]
    #[cbor(n(7), default)] pub disabled_features: std::collections::BTreeSet<crate::Feature>,
    /// The sending limits of each account.
    #[serde(default)]
    #[cbor(n(8), default)] pub account_limits: crate::PlanRates,
    /// The sending limits of all domains of a customer together.
    #[serde(default)]
    #[cbor(n(9), default)] pub customer_limits: crate::PlanRates,
}

/// A plan. A limit of `null` means unlimited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Plan)]
pub struct PlanInfo {
    /// The identifier.
    pub id: u32,
    /// The name, unique regardless of case.
    pub name: String,
    /// The limit on the sum of all account quotas, in bytes.
    pub storage_bytes: Option<u64>,
    /// The limit on the number of accounts, not counting the customer's administrator.
    pub mailboxes: Option<u32>,
    /// The limit on the number of subdomains.
    pub subdomains: Option<u32>,
    /// The limit on the number of aliases, not counting the default addresses.
    pub aliases: Option<u32>,
    /// Whether `storage_bytes` limits real use, so that the sum of quotas may exceed it.
    pub overcommit: bool,
    /// The number of domains on this plan.
    pub domains: usize,
    /// The limit on the domains of a customer, not counting subdomains and domain aliases.
    pub max_domains: Option<u32>,
    /// The features that the plan leaves out.
    pub disabled_features: std::collections::BTreeSet<crate::Feature>,
    /// The sending limits of each account.
    pub account_limits: crate::PlanRates,
    /// The sending limits of all domains of a customer together.
    pub customer_limits: crate::PlanRates,
}

/// The use of one limit of a plan, summed over all domains of a customer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PlanUsage {
    /// The amount in use.
    pub used: u64,
    /// The limit; `null` means unlimited.
    pub allowed: Option<u64>,
    /// The remainder, which is 0 when the limit is exceeded; `null` means unlimited.
    pub left: Option<u64>,
}

impl PlanUsage {
    /// The use of a limit, which is `None` if there is none.
    pub fn new(used: u64, allowed: Option<u64>) -> PlanUsage {
        PlanUsage { used, allowed, left: allowed.map(|allowed| allowed.saturating_sub(used)) }
    }
}

named_enum! {
    /// The reason why a name counts as that of its customer.
    pub enum ProofMethod {
        /// The name has had the customer's TXT record.
        Txt = (0, "txt"),
        /// An MX record has named this server, and no other customer has had or claimed the name.
        Mx = (1, "mx"),
        /// The name lies below a domain of the customer that is in service.
        Parent = (2, "parent"),
        /// An operator in person has waived the proof.
        Operator = (3, "operator"),
        /// The allowance of the customer's reseller waives the proof.
        Reseller = (4, "reseller"),
        /// The domain was live or migrating before proofs were recorded.
        Earlier = (5, "earlier"),
    }
}

/// A TXT record that proves a name for one customer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProofRecord {
    /// The name of the record, in A-labels and without a final dot.
    pub name: String,
    /// The text of the record.
    pub value: String,
}

/// Whether a domain is known to belong to its customer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DomainProof {
    /// The proof or the waiver; `null` while the domain is only a claim.
    pub method: Option<ProofMethod>,
    /// The time of the proof or the waiver, in milliseconds since the Unix epoch.
    pub time_ms: Option<u64>,
    /// The username of the operator who has waived the proof, or `console`.
    pub waived_by: Option<String>,
    /// The name that the domain gets with its proof, if it has a provisional name meanwhile.
    pub claimed_name: Option<String>,
    /// The records that would prove the claim, one for each of its names. Empty for a proven domain.
    pub records: Vec<ProofRecord>,
}

/// A hosted domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Domain)]
pub struct DomainInfo {
    /// The identifier.
    pub id: u64,
    /// The primary name.
    pub name: String,
    /// The domain aliases, which receive mail for the same addresses.
    pub aliases: Vec<String>,
    /// The prefix of the usernames of its accounts.
    pub prefix: String,
    /// The name of its customer.
    pub customer: String,
    /// The name of its customer's plan.
    pub plan: String,
    /// The parent, if this is a subdomain.
    pub subdomain_of: Option<String>,
    /// Free text.
    pub description: String,
    /// The address of a contact person.
    pub contact: Option<String>,
    /// The quota of accounts that are created without one, in bytes.
    pub default_quota_bytes: u64,
    /// The username of its administrator.
    pub administrator: String,
    /// The language of its service mail; `null` follows the parent domain, or else the server.
    pub language: Option<crate::Language>,
    /// Which server is responsible for its mail.
    pub state: crate::DomainState,
    /// Whether it is known to belong to its customer.
    pub proof: DomainProof,
    /// Whether mail and logins are rejected.
    pub suspended: bool,
    /// The name of the customer or the parent domain whose suspension covers this domain.
    pub suspended_with: Option<String>,
    /// The account or alias that receives mail for unknown addresses.
    pub catch_all: Option<String>,
    /// The domain's own host name for the manager.
    pub manager_host: Option<String>,
    /// The domain's own host name for IMAP.
    pub imap_host: Option<String>,
    /// The domain's own host name for POP3.
    pub pop_host: Option<String>,
    /// The domain's own host name for submission.
    pub smtp_host: Option<String>,
    /// Those of its host names that lead here and have a certificate. Only these are announced.
    pub working_hosts: Vec<String>,
    /// Whether its accounts see each other in a read-only address book.
    pub address_book: bool,
    /// Whether the storage of its plan limits real use instead of the sum of quotas.
    pub overcommit: bool,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The username of the creator, or `console` or `system`.
    pub created_by: String,
}

/// A domain with its use of the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DomainDetails {
    /// The domain.
    pub domain: DomainInfo,
    /// The number of accounts, with or without a mailbox.
    pub accounts: usize,
    /// The number of aliases, including the default addresses.
    pub aliases: usize,
    /// The customer's accounts, not counting its administrator.
    pub mailboxes: PlanUsage,
    /// The sum of all account quotas, in bytes.
    pub storage_bytes: PlanUsage,
    /// Subdomains.
    pub subdomains: PlanUsage,
    /// Aliases, not counting the default addresses.
    pub plan_aliases: PlanUsage,
    /// The default addresses and their destinations.
    pub default_addresses: Vec<DefaultAddress>,
}

named_enum! {
    /// Who may write to an alias or a group. A sender counts after a login, or if SPF or DKIM proves an
    /// address that is not hosted here.
    #[derive(Default)]
    pub enum Writers {
        /// Anyone.
        #[default]
        Anyone = (0, "anyone"),
        /// The accounts of the domain.
        Domain = (1, "domain"),
        /// The members, including those of nested aliases and groups.
        Members = (2, "members"),
        /// The allowed senders.
        Listed = (3, "listed"),
    }
}

/// Controls how an alias handles mail. All options are off by default.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(default)]
pub struct AliasOptions {
    /// Also deliver to the account that has the same address.
    #[n(0)] pub deliver_locally: bool,
    /// Reject mail.
    #[n(1)] pub bounce: bool,
    /// Also deliver to every person of the domain.
    #[n(2)] pub everyone: bool,
    /// Who may write to the alias.
    #[cbor(n(3), default)] pub writers: Writers,
    /// Whether the accounts that it delivers to directly may send from its address.
    #[cbor(n(4), default)] pub members_send_as: bool,
}

/// An alias.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Alias)]
pub struct AliasInfo {
    /// The identifier.
    pub id: u64,
    /// The full address.
    pub address: String,
    /// The usernames and addresses that receive its mail.
    pub destinations: Vec<String>,
    /// The destinations within the customer that are deleted, disabled or reject all mail.
    pub dead_destinations: Vec<String>,
    /// The delivery options.
    pub options: AliasOptions,
    /// The addresses and `@domain` entries that may write to it, if `writers` is `listed`.
    pub allowed_senders: Vec<String>,
    /// Whether this is one of the domain's default addresses, which cannot be deleted.
    pub default: bool,
    /// Whether an LDAP sync maintains it, and so overwrites its destinations.
    pub ldap: bool,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
}

named_enum! {
    /// The type of a DKIM key.
    #[derive(Default)]
    pub enum DkimAlgorithm {
        /// RSA, which all receivers support.
        #[default]
        Rsa = (0, "rsa"),
        /// Ed25519, which signs in addition to RSA.
        Ed25519 = (1, "ed25519"),
    }
}

/// An address that every domain has, such as `postmaster@` (RFC 2142).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DefaultAddress {
    /// The full address.
    pub address: String,
    /// The usernames and addresses that receive its mail.
    pub destinations: Vec<String>,
}

named_enum! {
    /// The status of a check, from best to worst.
    #[derive(Default)]
    pub enum DnsStatus {
        /// The published record works, although it may differ from the suggested one.
        #[default]
        Ok = (0, "ok"),
        /// Mail works, but an optional record is absent or something is inadvisable.
        Warning = (1, "warning"),
        /// A DNS look-up failed, so the record could not be judged.
        Unknown = (2, "unknown"),
        /// A required record is absent.
        Missing = (3, "missing"),
        /// The published record does not work.
        Wrong = (4, "wrong"),
    }
}

named_enum! {
    /// The stage in the life of a DKIM key.
    pub enum DkimState {
        /// The key becomes active when its record appears in the DNS.
        Pending = (0, "pending"),
        /// The key signs mail.
        Active = (1, "active"),
        /// The key was replaced. Mail in transit may still need its record.
        Retired = (2, "retired"),
        /// The key was replaced long enough ago that its record can be deleted.
        Removable = (3, "removable"),
    }
}

named_enum! {
    /// The kind of a report.
    pub enum ReportKind {
        /// A DMARC aggregate report.
        Dmarc = (0, "dmarc"),
        /// A TLS report.
        Tls = (1, "tls"),
    }
}

/// The body of `PATCH /plans/{plan}`. Omitted fields are unchanged; `null` removes a limit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PlanUpdate {
    /// The new name.
    pub name: Option<String>,
    /// The limit on the sum of all account quotas, in bytes.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub storage_bytes: Option<Option<u64>>,
    /// The limit on the number of accounts, not counting the customer's administrator.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub mailboxes: Option<Option<u32>>,
    /// The limit on the number of subdomains.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub subdomains: Option<Option<u32>>,
    /// The limit on the number of aliases.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub aliases: Option<Option<u32>>,
    /// Whether `storage_bytes` limits real use, so that the sum of quotas may exceed it.
    pub overcommit: Option<bool>,
    /// The limit on the domains of a customer, not counting subdomains and domain aliases.
    #[serde(deserialize_with = "crate::nullable", skip_serializing_if = "Option::is_none")]
    pub max_domains: Option<Option<u32>>,
    /// Replaces the features that the plan leaves out.
    pub disabled_features: Option<std::collections::BTreeSet<crate::Feature>>,
    /// Replaces all sending limits of each account.
    pub account_limits: Option<crate::PlanRates>,
    /// Replaces all sending limits of a customer.
    pub customer_limits: Option<crate::PlanRates>,
}

impl PlanUpdate {
    /// Returns `before` with the given fields replaced.
    pub fn apply(self, before: PlanFields) -> PlanFields {
        PlanFields {
            name: self.name.unwrap_or(before.name),
            storage_bytes: self.storage_bytes.unwrap_or(before.storage_bytes),
            mailboxes: self.mailboxes.unwrap_or(before.mailboxes),
            subdomains: self.subdomains.unwrap_or(before.subdomains),
            aliases: self.aliases.unwrap_or(before.aliases),
            max_domains: self.max_domains.unwrap_or(before.max_domains),
            overcommit: self.overcommit.unwrap_or(before.overcommit),
            disabled_features: self.disabled_features.unwrap_or(before.disabled_features),
            account_limits: self.account_limits.unwrap_or(before.account_limits),
            customer_limits: self.customer_limits.unwrap_or(before.customer_limits),
        }
    }
}
