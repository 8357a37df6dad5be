//! The row format of records, and the traits through which rows are read and written.
//!
//! A key is [`SPACE`], the kind's byte, and a big-endian ID or a name. A value is a version byte
//! followed by postcard. Rows are loaded in key order, so a kind must come after the kinds that it
//! refers to.

use crate::account::acl::AclRecord;
use crate::account::imap_import::ImapImport;
use crate::account::owner::{Disposable, OwnerSettings, SieveHistory};
use crate::account::scripts::ScriptLibrary;
use crate::account::send_as::SendAsRecord;
use crate::account::user_rules::UserRulesRecord;
use crate::audit::AuditEntry;
use crate::cluster::{Cluster, ClusterNode, FormerNode, JoinToken, Migration, Placement, Rebalancing};
use crate::domain::certificates::{CertificateKey, CertificateRecord};
use crate::domain::dkim::DkimRecord;
use crate::domain::srs::SrsSettings;
use crate::error::Error;
use crate::hosting::{HostingKey, HostingRecord};
use crate::login::credentials::{AccountCredentials, ClusterCredentials};
use crate::login::scram::{ScramParameters, ScramVerifiers};
use crate::login::sign_in::SignInRecord;
use crate::model::{Account, Alias, AliasId, Counters, HostedDomain, Plan, PlanId, Prefix, Settings};
use crate::policy::filter::{FilterRecord, FilterScope};
use crate::policy::permissions::{Delegated, DomainAccess, PermissionChoices};
use crate::policy::sending::{AccountSending, DomainSending};
use crate::store::encoding::decode;
use estafette_raft::NodeId;
use estafette_record::encode;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Domain, DomainId, ShardId};
use std::ops::Range;

/// The first byte of every directory key.
const SPACE: u8 = b'd';
/// A destination for rows: the transaction of a log entry.
pub trait Rows {
    /// Writes a row.
    ///
    /// # Errors
    /// If the store fails.
    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) -> Result<(), Error>;
    /// Deletes a row.
    ///
    /// # Errors
    /// If the store fails.
    fn delete(&mut self, key: Vec<u8>) -> Result<(), Error>;
    /// Deletes all rows in a key range.
    ///
    /// # Errors
    /// If the store fails.
    fn delete_range(&mut self, range: Range<Vec<u8>>) -> Result<(), Error>;
}

/// A callback that gets a key and a value, and returns whether to continue.
pub type Visit<'a> = dyn FnMut(&[u8], &[u8]) -> Result<bool, Error> + 'a;

/// A source of rows.
pub trait RowSource {
    /// Calls `visit` for each row in the range, in key order or backwards, until it returns false.
    ///
    /// # Errors
    /// If the store or `visit` fails.
    fn scan(&self, range: Range<Vec<u8>>, backwards: bool, visit: &mut Visit<'_>) -> Result<(), Error>;
}

/// The key range of the whole directory, including the audit log.
pub fn key_range() -> Range<Vec<u8>> {
    vec![SPACE]..vec![SPACE + 1]
}

/// Whether a row describes the nodes of a cluster or their work. Without these rows, a directory is
/// that of a standalone node.
pub fn is_membership_key(key: &[u8]) -> bool {
    MEMBERSHIP.into_iter().any(|kind| key.starts_with(&[SPACE, kind as u8]))
}

const MEMBERSHIP: [Kind; 6] =
    [Kind::Cluster, Kind::Node, Kind::FormerNode, Kind::JoinToken, Kind::Placement, Kind::Migration];

/// The key ranges of the rows for which [`is_membership_key`] is true.
pub(crate) fn membership_ranges() -> [Range<Vec<u8>>; 6] {
    MEMBERSHIP.map(|kind| kind.key(&[])..vec![SPACE, kind as u8 + 1])
}

/// Decodes a row that was decoded before, or encoded by this program, and so cannot be invalid.
pub(crate) fn decode_record<T: estafette_record::Record>(value: &[u8]) -> Option<T> {
    decode("a record", value).inspect_err(|error| debug_assert!(false, "{error}")).ok()
}

#[derive(Clone, Copy)]
#[repr(u8)]
enum Kind {
    Counters = 1,
    Settings = 2,
    Shards = 3,
    Plan = 4,
    Prefix = 5,
    Domain = 6,
    DomainAlias = 7,
    Account = 8,
    Alias = 9,
    Audit = 10,
    AuditIndex = 44,
    DomainAccess = 40,
    Permissions = 41,
    Delegated = 42,
    Cluster = 11,
    Node = 12,
    FormerNode = 13,
    JoinToken = 14,
    Placement = 15,
    Migration = 16,
    LastShard = 17,
    MigrationRate = 18,
    LastMigration = 19,
    Filter = 20,
    UserRules = 21,
    SendAs = 22,
    DomainSending = 23,
    AccountSending = 24,
    Dkim = 25,
    Srs = 26,
    Certificate = 30,
    Hosting = 45,
    Credentials = 31,
    ClusterCredentials = 32,
    Scram = 33,
    ScramParameters = 34,
    OwnerSettings = 50,
    Disposable = 51,
    SieveHistory = 52,
    ScriptLibrary = 53,
    Acl = 54,
    SignIn = 36,
    DomainEpoch = 37,
    ImapImport = 60,
    Format = 61,
    Rebalancing = 62,
}

impl Kind {
    fn of(byte: u8) -> Option<Kind> {
        use Kind::*;
        let mail = [Counters, Settings, Shards, Plan, Prefix, Domain, DomainAlias, Account, Alias, Audit];
        let cluster = [
            Certificate,
            Credentials,
            ClusterCredentials,
            Scram,
            ScramParameters,
            Cluster,
            Node,
            FormerNode,
            JoinToken,
            Placement,
            Migration,
            LastShard,
            MigrationRate,
            LastMigration,
        ];
        let later = [Hosting, Filter, UserRules, SendAs, DomainSending, AccountSending, Dkim, Srs];
        let owner = [OwnerSettings, Disposable, SieveHistory, ScriptLibrary, Acl];
        let access = [DomainAccess, Permissions, Delegated, AuditIndex];
        mail.into_iter()
            .chain(access)
            .chain(cluster)
            .chain(later)
            .chain([SignIn, DomainEpoch, Kind::ImapImport, Format, Kind::Rebalancing])
            .chain(owner)
            .find(|kind| *kind as u8 == byte)
    }

    fn key(self, rest: &[u8]) -> Vec<u8> {
        let mut key = Vec::with_capacity(2 + rest.len());
        key.push(SPACE);
        key.push(self as u8);
        key.extend_from_slice(rest);
        key
    }
}

/// The content of one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Record {
    Counters(Counters),
    Settings(Settings),
    Shards(Vec<ShardId>),
    Plan(Plan),
    Prefix(Prefix),
    Domain(HostedDomain),
    DomainAlias(DomainAlias),
    Account(Account),
    Alias(Alias),
    Hosting(HostingRecord),
    DomainAccess(DomainId, DomainAccess),
    Permissions(AccountId, PermissionChoices),
    Delegated(AccountId, Delegated),
    Certificate(CertificateRecord),
    Credentials(AccountId, AccountCredentials),
    ClusterCredentials(ClusterCredentials),
    Scram(AccountId, ScramVerifiers),
    ScramParameters(ScramParameters),
    Cluster(Cluster),
    Node(ClusterNode),
    FormerNode(FormerNode),
    JoinToken(JoinToken),
    Placement(Placement),
    Migration(Migration),
    /// The highest shard ID ever used.
    LastShard(ShardId),
    /// In KiB per second.
    MigrationRate(u32),
    /// The `started_ms` of the latest migration.
    LastMigration(u64),
    /// The active cluster format.
    Format(u32),
    Rebalancing(Rebalancing),
    Filter(FilterRecord),
    UserRules(UserRulesRecord),
    OwnerSettings(AccountId, OwnerSettings),
    Disposable(Disposable),
    SieveHistory(AccountId, SieveHistory),
    ScriptLibrary(AccountId, ScriptLibrary),
    Acl(AclRecord),
    Dkim(DkimRecord),
    SignIn(AccountId, SignInRecord),
    /// The session epoch of a domain.
    DomainEpoch(DomainId, u64),
    Srs(SrsSettings),
    SendAs(SendAsRecord),
    DomainSending(DomainId, DomainSending),
    AccountSending(AccountId, AccountSending),
    ImapImport(Box<ImapImport>),
}

/// An alternative name of a domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DomainAlias {
    #[n(0)] pub(crate) name: Domain,
    #[n(1)] pub(crate) domain: DomainId,
}

/// Identifies a record to delete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RecordName {
    Plan(PlanId),
    Domain(DomainId),
    DomainAlias(Domain),
    Dkim(Domain),
    SignIn(AccountId),
    DomainEpoch(DomainId),
    Account(AccountId),
    Alias(AliasId),
    Hosting(HostingKey),
    DomainAccess(DomainId),
    Permissions(AccountId),
    Delegated(AccountId),
    Certificate(CertificateKey),
    Credentials(AccountId),
    Scram(AccountId),
    Node(NodeId),
    JoinToken([u8; 32]),
    Placement(ShardId),
    Migration(AccountId),
    Filter(FilterScope),
    UserRules(AccountId),
    OwnerSettings(AccountId),
    Disposable(AliasId),
    SieveHistory(AccountId),
    ScriptLibrary(AccountId),
    Acl(AccountId),
    SendAs(AccountId),
    DomainSending(DomainId),
    AccountSending(AccountId),
    ImapImport(AccountId),
}

impl RecordName {
    pub(crate) fn key(&self) -> Vec<u8> {
        match self {
            RecordName::Plan(id) => Kind::Plan.key(&id.0.to_be_bytes()),
            RecordName::Domain(id) => Kind::Domain.key(&id.0.to_be_bytes()),
            RecordName::DomainAlias(name) => Kind::DomainAlias.key(name.as_str().as_bytes()),
            RecordName::Dkim(name) => Kind::Dkim.key(name.as_str().as_bytes()),
            RecordName::Account(id) => Kind::Account.key(&id.0.to_be_bytes()),
            RecordName::Alias(id) => Kind::Alias.key(&id.0.to_be_bytes()),
            RecordName::Certificate(key) => Kind::Certificate.key(&key.bytes()),
            RecordName::Credentials(id) => Kind::Credentials.key(&id.0.to_be_bytes()),
            RecordName::Scram(id) => Kind::Scram.key(&id.0.to_be_bytes()),
            RecordName::Hosting(key) => Kind::Hosting.key(&key.bytes()),
            RecordName::SignIn(id) => Kind::SignIn.key(&id.0.to_be_bytes()),
            RecordName::DomainEpoch(id) => Kind::DomainEpoch.key(&id.0.to_be_bytes()),
            RecordName::DomainAccess(id) => Kind::DomainAccess.key(&id.0.to_be_bytes()),
            RecordName::Permissions(id) => Kind::Permissions.key(&id.0.to_be_bytes()),
            RecordName::Delegated(id) => Kind::Delegated.key(&id.0.to_be_bytes()),
            RecordName::Node(id) => Kind::Node.key(&id.0.to_be_bytes()),
            RecordName::JoinToken(secret_hash) => Kind::JoinToken.key(secret_hash),
            RecordName::Placement(shard) => Kind::Placement.key(&shard.0.to_be_bytes()),
            RecordName::Migration(account) => Kind::Migration.key(&account.0.to_be_bytes()),
            RecordName::Filter(scope) => {
                let (kind, id) = match scope {
                    FilterScope::Cluster => (0, 0),
                    FilterScope::Domain(domain) => (1, domain.0),
                    FilterScope::Account(account) => (2, account.0),
                };
                Kind::Filter.key(&[&[kind][..], &id.to_be_bytes()].concat())
            }
            RecordName::UserRules(account) => Kind::UserRules.key(&account.0.to_be_bytes()),
            RecordName::OwnerSettings(account) => Kind::OwnerSettings.key(&account.0.to_be_bytes()),
            RecordName::Disposable(alias) => Kind::Disposable.key(&alias.0.to_be_bytes()),
            RecordName::SieveHistory(account) => Kind::SieveHistory.key(&account.0.to_be_bytes()),
            RecordName::ScriptLibrary(account) => Kind::ScriptLibrary.key(&account.0.to_be_bytes()),
            RecordName::Acl(account) => Kind::Acl.key(&account.0.to_be_bytes()),
            RecordName::SendAs(account) => Kind::SendAs.key(&account.0.to_be_bytes()),
            RecordName::DomainSending(domain) => Kind::DomainSending.key(&domain.0.to_be_bytes()),
            RecordName::AccountSending(account) => Kind::AccountSending.key(&account.0.to_be_bytes()),
            RecordName::ImapImport(account) => Kind::ImapImport.key(&account.0.to_be_bytes()),
        }
    }
}

impl Record {
    /// Encodes the record as a key and a value.
    #[allow(clippy::too_many_lines, reason = "one arm for each kind")]
    pub(crate) fn row(&self) -> Result<(Vec<u8>, Vec<u8>), Error> {
        Ok(match self {
            Record::Counters(r) => (Kind::Counters.key(&[]), encode(r)),
            Record::Settings(r) => (Kind::Settings.key(&[]), encode(r)),
            Record::Shards(r) => (Kind::Shards.key(&[]), encode(r)),
            Record::Plan(r) => (RecordName::Plan(r.id).key(), encode(r)),
            Record::Prefix(r) => (Kind::Prefix.key(r.name.as_bytes()), encode(r)),
            Record::Domain(r) => (RecordName::Domain(r.id).key(), encode(r)),
            Record::DomainAlias(r) => {
                let key = RecordName::DomainAlias(r.name.clone()).key();
                (key, encode(r))
            }
            Record::Dkim(r) => (RecordName::Dkim(r.name.clone()).key(), encode(r)),
            Record::SignIn(id, r) => (RecordName::SignIn(*id).key(), encode(&(id, r))),
            Record::DomainEpoch(id, r) => (RecordName::DomainEpoch(*id).key(), encode(&(id, r))),
            Record::Srs(r) => (Kind::Srs.key(&[]), encode(r)),
            Record::Account(r) => (RecordName::Account(r.id).key(), encode(r)),
            Record::Alias(r) => (RecordName::Alias(r.id).key(), encode(r)),
            Record::Certificate(r) => (RecordName::Certificate(r.key()).key(), encode(r)),
            Record::Credentials(id, r) => (RecordName::Credentials(*id).key(), encode(&(id, r))),
            Record::ClusterCredentials(r) => (Kind::ClusterCredentials.key(&[]), encode(r)),
            Record::Scram(id, r) => (RecordName::Scram(*id).key(), encode(&(id, r))),
            Record::ScramParameters(r) => (Kind::ScramParameters.key(&[]), encode(r)),
            Record::Hosting(r) => (RecordName::Hosting(r.key()).key(), encode(r)),
            Record::Cluster(r) => (Kind::Cluster.key(&[]), encode(r)),
            Record::DomainAccess(id, r) => (RecordName::DomainAccess(*id).key(), encode(&(id, r))),
            Record::Permissions(id, r) => (RecordName::Permissions(*id).key(), encode(&(id, r))),
            Record::Delegated(id, r) => (RecordName::Delegated(*id).key(), encode(&(id, r))),
            Record::Node(r) => (RecordName::Node(r.id).key(), encode(r)),
            Record::FormerNode(r) => (Kind::FormerNode.key(&r.id.0.to_be_bytes()), encode(r)),
            Record::JoinToken(r) => (RecordName::JoinToken(r.secret_hash).key(), encode(r)),
            Record::Placement(r) => (RecordName::Placement(r.shard).key(), encode(r)),
            Record::Migration(r) => (RecordName::Migration(r.account).key(), encode(r)),
            Record::LastShard(r) => (Kind::LastShard.key(&[]), encode(r)),
            Record::MigrationRate(r) => (Kind::MigrationRate.key(&[]), encode(r)),
            Record::LastMigration(r) => (Kind::LastMigration.key(&[]), encode(r)),
            Record::Format(r) => (Kind::Format.key(&[]), encode(r)),
            Record::Rebalancing(r) => (Kind::Rebalancing.key(&[]), encode(r)),
            Record::Filter(r) => (RecordName::Filter(r.scope).key(), encode(r)),
            Record::UserRules(r) => (RecordName::UserRules(r.account).key(), encode(r)),
            Record::OwnerSettings(id, r) => (RecordName::OwnerSettings(*id).key(), encode(&(id, r))),
            Record::Disposable(r) => (RecordName::Disposable(r.alias).key(), encode(r)),
            Record::SieveHistory(id, r) => (RecordName::SieveHistory(*id).key(), encode(&(id, r))),
            Record::ScriptLibrary(id, r) => (RecordName::ScriptLibrary(*id).key(), encode(&(id, r))),
            Record::ImapImport(r) => (RecordName::ImapImport(r.account).key(), encode(r)),
            Record::Acl(r) => (RecordName::Acl(r.owner).key(), encode(r)),
            Record::SendAs(r) => (RecordName::SendAs(r.account).key(), encode(r)),
            Record::DomainSending(id, r) => (RecordName::DomainSending(*id).key(), encode(&(id, r))),
            Record::AccountSending(id, r) => (RecordName::AccountSending(*id).key(), encode(&(id, r))),
        })
    }

    /// Decodes a row. Returns `None` for audit entries, which are not held in memory.
    pub(crate) fn read(key: &[u8], value: &[u8]) -> Result<Option<Record>, Error> {
        let kind = match key {
            [SPACE, kind, ..] => Kind::of(*kind),
            _ => None,
        };
        let row = |reason| Error::Row { key: key.to_vec(), reason };
        let kind = kind.ok_or_else(|| row(None))?;
        Record::of_kind(kind, value).map_err(|error| row(Some(Box::new(error))))
    }

    #[allow(clippy::too_many_lines, reason = "one arm for each kind")]
    fn of_kind(kind: Kind, value: &[u8]) -> Result<Option<Record>, Error> {
        Ok(Some(match kind {
            Kind::Counters => Record::Counters(decode("the row of counters", value)?),
            Kind::Settings => Record::Settings(decode("the row of settings", value)?),
            Kind::Shards => Record::Shards(decode("the row of shards", value)?),
            Kind::Plan => Record::Plan(decode("a plan", value)?),
            Kind::Prefix => Record::Prefix(decode("a prefix", value)?),
            Kind::Domain => Record::Domain(decode("a domain", value)?),
            Kind::DomainAlias => Record::DomainAlias(decode("a domain alias", value)?),
            Kind::Account => Record::Account(decode("an account", value)?),
            Kind::Alias => Record::Alias(decode("an alias", value)?),
            Kind::Dkim => Record::Dkim(decode("DKIM keys", value)?),
            Kind::Srs => Record::Srs(decode("the SRS settings", value)?),
            Kind::Hosting => Record::Hosting(decode("a hosting record", value)?),
            Kind::SignIn => decode("tokens", value).map(|(id, r)| Record::SignIn(id, r))?,
            Kind::DomainEpoch => decode("an epoch", value).map(|(id, r)| Record::DomainEpoch(id, r))?,
            Kind::Audit | Kind::AuditIndex => return Ok(None),
            Kind::Certificate => Record::Certificate(decode("a certificate", value)?),
            Kind::Credentials => decode("credentials", value).map(|(id, r)| Record::Credentials(id, r))?,
            Kind::ClusterCredentials => Record::ClusterCredentials(decode("credentials", value)?),
            Kind::Scram => decode("SCRAM verifiers", value).map(|(id, r)| Record::Scram(id, r))?,
            Kind::ScramParameters => Record::ScramParameters(decode("the SCRAM parameters", value)?),
            Kind::Cluster => Record::Cluster(decode("the row of the cluster", value)?),
            Kind::DomainAccess => decode("delegates", value).map(|(id, r)| Record::DomainAccess(id, r))?,
            Kind::Permissions => decode("permissions", value).map(|(id, r)| Record::Permissions(id, r))?,
            Kind::Delegated => decode("what delegates set", value).map(|(id, r)| Record::Delegated(id, r))?,
            Kind::Node => Record::Node(decode("a node", value)?),
            Kind::FormerNode => Record::FormerNode(decode("a former node", value)?),
            Kind::JoinToken => Record::JoinToken(decode("a join token", value)?),
            Kind::Placement => Record::Placement(decode("a placement", value)?),
            Kind::Migration => Record::Migration(decode("a migration", value)?),
            Kind::LastShard => Record::LastShard(decode("the last shard", value)?),
            Kind::MigrationRate => Record::MigrationRate(decode("the migration rate", value)?),
            Kind::LastMigration => Record::LastMigration(decode("the last migration", value)?),
            Kind::Format => Record::Format(decode("the cluster format", value)?),
            Kind::Rebalancing => Record::Rebalancing(decode("the rebalancing settings", value)?),
            Kind::Filter => Record::Filter(decode("a filter policy", value)?),
            Kind::UserRules => Record::UserRules(decode("the user rules of an account", value)?),
            Kind::OwnerSettings => {
                decode("preferences", value).map(|(id, r)| Record::OwnerSettings(id, r))?
            }
            Kind::Disposable => Record::Disposable(decode("a disposable alias", value)?),
            Kind::SieveHistory => {
                decode("a Sieve history", value).map(|(id, r)| Record::SieveHistory(id, r))?
            }
            Kind::ScriptLibrary => {
                decode("Sieve scripts", value).map(|(id, r)| Record::ScriptLibrary(id, r))?
            }
            Kind::ImapImport => Record::ImapImport(decode("an import", value)?),
            Kind::Acl => Record::Acl(decode("grants on folders", value)?),
            Kind::SendAs => Record::SendAs(decode("send-as grants", value)?),
            Kind::DomainSending => {
                decode("sending settings", value).map(|(id, r)| Record::DomainSending(id, r))?
            }
            Kind::AccountSending => {
                decode("sending settings", value).map(|(id, r)| Record::AccountSending(id, r))?
            }
        }))
    }
}

/// The key ranges around the audit log and its index.
pub(crate) fn record_ranges() -> [Range<Vec<u8>>; 3] {
    let after_index = vec![SPACE, Kind::AuditIndex as u8 + 1];
    [vec![SPACE]..Kind::Audit.key(&[]), audit_end()..audit_index_key(&[]), after_index..key_range().end]
}

/// The key of a row of the audit log's index; see [`crate::audit`].
pub(crate) fn audit_index_key(rest: &[u8]) -> Vec<u8> {
    Kind::AuditIndex.key(rest)
}

fn audit_end() -> Vec<u8> {
    vec![SPACE, Kind::Audit as u8 + 1]
}

fn audit_key(time_ms: u64, sequence: u64) -> Vec<u8> {
    let mut rest = time_ms.to_be_bytes().to_vec();
    rest.extend_from_slice(&sequence.to_be_bytes());
    Kind::Audit.key(&rest)
}

/// The key range of audit entries from `from_ms` up to, but excluding, a time and sequence number.
pub(crate) fn audit_range(from_ms: u64, before: Option<(u64, u64)>) -> Range<Vec<u8>> {
    let end = match before {
        Some((time_ms, sequence)) => audit_key(time_ms, sequence),
        None => audit_end(),
    };
    audit_key(from_ms, 0)..end
}

pub(crate) fn audit_row(entry: &AuditEntry) -> Result<(Vec<u8>, Vec<u8>), Error> {
    Ok((audit_key(entry.time_ms, entry.sequence), encode(entry)))
}

pub(crate) fn read_audit(value: &[u8]) -> Result<AuditEntry, Error> {
    decode("an audit entry", value)
}
