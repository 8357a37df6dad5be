//! The records of an account in readable forms: JSON for its owner's export, and text for a dump.
//!
//! Invariant: both forms cover every declared table, after its `secrets` function. A table without a
//! JSON form is exported as text.

use crate::DataKey;
use crate::account::acl::{AclRecord, Shared};
use crate::account::user_rules::{AutoReplyRule, UserRules};
use crate::login::credentials::AccountCredentials;
use crate::login::sign_in::SignInRecord;
use crate::model::{Account, Destination, Forwarding};
use crate::policy::filter::FilterScope;
use crate::policy::filter_lists::PolicyView;
use crate::policy::sending::SendingLimit;
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record};
use aws_lc_rs::digest::{SHA256, digest};
use estafette_types::AccountId;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// One row in a dump. It reveals no secret.
#[derive(Debug, serde::Serialize)]
pub struct DumpedRow {
    /// The state machine and the table, such as `directory/UserRules`.
    pub table: String,
    /// The key, as text or in hexadecimal.
    pub key: String,
    /// A hash of the value in hexadecimal. It does not depend on the key that seals the secrets.
    pub digest: String,
    /// The decoded value in an unstable notation; empty if the table has none.
    pub text: String,
}

fn texts<T: ToString>(items: impl IntoIterator<Item = T>) -> Value {
    items.into_iter().map(|item| item.to_string()).collect()
}

fn limits(limits: &BTreeMap<SendingLimit, u64>) -> Value {
    limits.iter().map(|(limit, value)| (format!("{limit:?}"), *value)).collect()
}

fn filter(policy: PolicyView<'_>) -> Value {
    let options = &policy.options;
    json!({
        "mode": policy.mode, "threshold_tenths": policy.threshold_tenths, "level": policy.level,
        "stages": policy.stages, "allow": policy.allow, "deny": policy.deny, "no_warning": policy.no_warning,
        "subject_tag": options.subject_tag, "warning_text": options.warning_text,
        "junk_days": options.junk_days, "quota_warning_percent": options.quota_warning_percent,
        "allowlist_on_release": options.allowlist_on_release, "quarantine_digest": options.quarantine_digest,
        "ignore_inherited_allowlists": options.ignore_inherited_allowlists,
    })
}

fn credentials(all: &AccountCredentials) -> Value {
    let app_passwords = all.app_passwords.iter().map(|one| {
        json!({
            "name": one.name, "protocols": one.protocols, "created_ms": one.created_ms,
            "used_ms": one.used_ms,
        })
    });
    let passkeys = all.passkeys.iter().map(|one| {
        json!({"name": one.name, "host": one.host, "created_ms": one.created_ms, "used_ms": one.used_ms})
    });
    json!({
        "app_passwords": Value::from_iter(app_passwords), "passkeys": Value::from_iter(passkeys),
        "recovery_address": all.recovery_address.as_ref().map(ToString::to_string),
        "must_change_password": all.must_change_password,
    })
}

impl Directory {
    /// All records of an account, of its domain and of its customer. `data_key` is the cluster's.
    pub fn dump(&self, account: &Account, data_key: &DataKey) -> Vec<DumpedRow> {
        let own = Owner::Account(account.id);
        let owners =
            [self.customer_of_owner(own).map(Owner::Customer), account.domain.map(Owner::Domain), Some(own)];
        let describe = |record: Record| {
            let table = format!("directory/{}", record.table_name());
            let (_, mut value) = record.row();
            let digest = match data_key.reseal(&DataKey::default(), &mut value) {
                Ok(_) => hex::encode(digest(&SHA256, &value)),
                Err(error) => error.to_string(),
            };
            let key = record.name().map(|name| format!("{name:?}")).unwrap_or_default();
            // Decoding the record again drops the caches that it has in memory.
            let public = record.without_secrets().map(|record| record.row());
            let public = public.and_then(|(key, value)| Record::read(&key, &value).ok());
            DumpedRow { table, key, digest, text: public.map(|one| format!("{one:?}")).unwrap_or_default() }
        };
        owners
            .into_iter()
            .flatten()
            .flat_map(|owner| self.records_of(owner, |_, _| true))
            .map(describe)
            .collect()
    }

    /// The records of an account without their secrets, by the name of their table.
    pub fn export_settings(&self, id: AccountId) -> BTreeMap<&'static str, Vec<Value>> {
        let mut tables = BTreeMap::<_, Vec<Value>>::new();
        for record in self.records_of(Owner::Account(id), |_, _| true).filter_map(Record::without_secrets) {
            if let Some(value) = self.record_json(&record) {
                tables.entry(record.table_name()).or_default().push(value);
            }
        }
        tables.extend(self.filter_policy(FilterScope::Account(id)).map(|one| ("Filter", vec![filter(one)])));
        tables
    }

    fn record_json(&self, record: &Record) -> Option<Value> {
        Some(match record {
            Record::Account(_, account) => self.account_json(account),
            // The settings and the lists are exported as one object.
            Record::Filter(..) | Record::FilterEntry(..) => return None,
            Record::OwnerSettings(_, own) => json!({
                "preferences": own.preferences, "webmail": own.webmail,
                "folder_separator": own.folder_naming.as_ref().map(|naming| naming.separator()),
                "folder_prefix": own.folder_naming.as_ref().map(|naming| naming.prefix()),
                "paused_forward": own.paused_forwarding.as_ref().map(|one| self.forward_json(one)),
            }),
            Record::UserRules(_, rules) => self.rules_json(rules),
            Record::ScriptLibrary(_, all) => json!({
                "active_name": all.active_name, "previous": all.history.previous,
                "inactive": Value::from_iter(all.inactive.iter().map(|(name, one)| (name, one.text()))),
            }),
            Record::Permissions(_, choices) | Record::PermissionCeiling(_, choices) => {
                json!({"switches": Vec::from_iter(&choices.switches), "aliases": choices.aliases})
            }
            Record::AccountSending(_, sending) => json!({
                "operator_limits": limits(&sending.limits.operator),
                "administrator_limits": limits(&sending.limits.administrator), "hold": sending.hold,
            }),
            Record::Delegated(_, set) => {
                json!({"has_set_password": set.password, "forwards": self.addresses_json(&set.forwards)})
            }
            Record::LoginNames(_, names) => json!({"names": names}),
            Record::SendAs(_, grants) => json!({"senders": texts(grants.keys())}),
            Record::Acl(_, acl) => self.acl_json(acl),
            Record::Credentials(_, all) => credentials(all),
            Record::SignIn(_, record) => self.sign_in_json(record),
            Record::Disposable(id, one) => json!({
                "address": self.alias(*id).map(|alias| self.alias_address(alias)), "note": one.fields.note,
                "expires_ms": one.fields.expires_ms, "enabled": one.fields.enabled,
            }),
            Record::ImapImport(_, job) => json!({
                "host": job.source.host, "port": job.source.port, "login": job.source.login,
                "state": job.state, "started_ms": job.started_ms,
            }),
            Record::Migration(_, row) => json!({"phase": row.phase, "login": row.login}),
            Record::Redirects(_, all) => json!({"addresses": texts(all.keys())}),
            Record::Restrictions(_, all) => json!({"restrictions": texts(all)}),
            Record::AllowedSenders(_, all) => json!({"senders": self.sender_names(all.entries.iter())}),
            Record::GroupPolicy(_, one) => {
                json!({"writers": one.writers, "members_send_as": one.members_send_as})
            }
            Record::RetentionRules(_, rules) => json!({"rules": rules}),
            Record::MailingList(_, list) => json!({"enabled": list.is_enabled, "removed": list.removed}),
            Record::OpenIdBinding(_, one) => {
                json!({"issuer": one.issuer, "subject": one.subject, "created_ms": one.created_ms})
            }
            Record::LdapLink(_, link) => json!({"has_left": link.has_left, "names": link.names}),
            Record::ForwardPause(_, pause) => json!({
                "since_ms": pause.since_ms, "addresses": pause.addresses,
                "covers_computed": pause.covers_computed,
            }),
            Record::Declines(_, all) => {
                let owners = all.keys().filter_map(|owner| Some(&self.account(*owner)?.username));
                json!({"owners": texts(owners)})
            }
            Record::IssuedPassword(_, one) => json!({
                "time_ms": one.time_ms, "by_invitation": one.by_invitation, "is_replaced": one.is_replaced,
            }),
            // The authors may be staff of the provider, whom only administrators see.
            Record::QuotaState(..) | Record::Authors(..) => return None,
            // The owner must not learn of a legal hold.
            Record::LegalHold(..) | Record::LegalHoldUsage(..) => return None,
            // These describe pending work of the server, and may name the records of others.
            Record::Announcements(..) | Record::ShardMove(..) | Record::Detached(..) => return None,
            other => format!("{other:?}").into(),
        })
    }

    fn addresses_json<'a>(&self, all: impl IntoIterator<Item = &'a Destination>) -> Value {
        texts(all.into_iter().filter_map(|to| self.destination_address(to)))
    }

    fn forward_json(&self, forward: &Forwarding) -> Value {
        json!({"to": self.addresses_json(&forward.to), "keep_copy": forward.keep_copy})
    }

    fn account_json(&self, account: &Account) -> Value {
        let addresses =
            account.addresses.iter().map(|one| json!({"name": one.local, "enabled": one.enabled}));
        let group = account.group.as_ref().map(
            |group| json!({"members": self.addresses_json(&group.members), "keep_copy": group.keep_copy}),
        );
        json!({
            "username": account.username, "real_name": account.real_name,
            "address": self.primary_address(account).map(|address| address.to_string()),
            "addresses": Value::from_iter(addresses), "quota_bytes": account.quota_bytes,
            "role": account.role, "services": account.services, "disabled": account.disabled,
            "locked": account.locked, "group": group, "created_ms": account.created_ms,
            "forward": account.forwarding.as_ref().map(|one| self.forward_json(one)),
        })
    }

    fn rules_json(&self, rules: &UserRules) -> Value {
        let reply = |one: &AutoReplyRule| {
            json!({
                "enabled": one.enabled, "from_ms": one.from_ms, "until_ms": one.until_ms, "words": one.words,
                "subject": one.subject, "reply_to": texts(&one.reply_to), "text": one.text,
                "is_html": one.is_html, "files": one.files, "per_day": one.per_day,
                "interval_ms": one.interval_ms, "max_tracked": one.max_tracked,
                "forward_to": self.addresses_json(&one.forward_to),
            })
        };
        json!({
            "bcc": Value::from_iter(rules.bcc.iter().map(|(name, to)| (name, self.addresses_json(to)))),
            "auto_replies": Value::from_iter(rules.responders.iter().map(|(name, one)| (name, reply(one)))),
            "active_script": rules.rules.as_ref().map(|script| script.text()),
        })
    }

    fn acl_json(&self, acl: &AclRecord) -> Value {
        let grants = acl.grants.iter().filter_map(|((on, grantee), rights)| {
            let (kind, name) = match (on, on.calendar_name()) {
                (Shared::Mail, _) => ("folder", json!("*")),
                (Shared::Mailbox(id), _) => ("folder", json!(id.0)),
                (Shared::Collection(_), Some(name)) => ("calendar", json!(name)),
                (Shared::Collection(_), None) => ("address_book", json!(on.address_book_name())),
            };
            Some(json!({kind: name, "grantee": self.grantee_name(*grantee)?, "rights": rights.to_string()}))
        });
        json!({"grants": Value::from_iter(grants)})
    }

    fn sign_in_json(&self, record: &SignInRecord) -> Value {
        let tokens = record.tokens.iter().map(|one| json!({"name": one.name, "expires_ms": one.expires_ms}));
        let links = record.links.iter().filter_map(|link| Some(&self.account(link.to)?.username));
        json!({
            "single_session": record.single_session, "api_tokens": Value::from_iter(tokens),
            "linked_accounts": texts(links),
        })
    }
}
