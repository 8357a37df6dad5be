//! Turns a command into writes. The same code validates before a proposal and applies after the
//! commit.
//!
//! Deciding only reads the directory and writes to a [`Draft`], so a refused command has no effect.
//! The result may depend only on the directory, the log time and the command.

pub(crate) mod limits;

use crate::audit::{AuditDraft, AuditEntry, AuditScope, audit_row, expired_index, index_key};
use crate::command::{Actor, Applied, At, Change, Command, Origin, Reply};
use crate::destinations::follow::NameChanges;
use crate::error::Error;
use crate::model::{Account, Alias, AliasId, Counters, Destination, HostedDomain, PlanId, Role};
use crate::policy::rights::account_of;
use crate::refusal::Refusal;
use crate::store::indexes::{DomainEntry, LocalPartEntry};
use crate::store::rows::{Rows, audit_range};
use crate::store::tables::{Directory, Record, RecordName};
use crate::view::View;
use estafette_record::format::ClusterFormat;
use estafette_types::{AccountId, DomainId, LocalPart, ShardId};
use std::sync::Arc;

/// The name of the control socket as an actor, in the audit log and as the creator of a record.
pub(crate) const CONSOLE: &str = "console";

/// The longest name or description, in bytes.
pub(crate) const TEXT_MAX: usize = 1_000;
/// The most writes under one hold of the directory's write lock.
pub(crate) const SLICE_WRITES: usize = 128;
pub(crate) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

#[allow(clippy::large_enum_variant, reason = "most writes are puts, and they are short-lived")]
pub(crate) enum Write {
    Put(Record),
    Remove(RecordName),
}

/// What remains of a command after its writes: the audit entry and the reply.
pub(crate) struct Conclusion {
    counters: Counters,
    actor: String,
    audit: AuditDraft,
    reply: Reply,
    names: NameChanges,
}

impl Conclusion {
    /// Adds the audit entry to the history of each deleted or restored account, and writes the other rows
    /// of the audit log. There can be many, and this needs no lock.
    pub(crate) fn index_accounts(&self, at: &At, rows: &mut impl Rows) -> Result<(), Error> {
        for (key, value) in self.audit.rows.iter().cloned() {
            match value {
                Some(value) => rows.put(key, value)?,
                None => rows.delete(key)?,
            }
        }
        let key = |id: &AccountId| index_key(AuditScope::Account(*id), (at.time_ms, self.counters.audit));
        self.audit.deleted_or_restored.iter().try_for_each(|id| rows.put(key(id), Vec::new()))
    }
}

impl View {
    /// [`Directory::apply`] on the shared directory, which only the caller changes.
    ///
    /// The decision needs no write lock. Many writes, as for a large domain, are made in slices, between
    /// which readers see a part of them. So a command that keeps an object writes its new record before
    /// it removes the old one.
    pub(crate) fn apply(&self, at: &At, command: &Command, rows: &mut impl Rows) -> Result<Applied, Error> {
        if let Some(parts) = command.parts() {
            return apply_each(parts, |part| self.apply(at, part, rows));
        }
        let decided = self.read().decide_all(at, command);
        let (mut writes, conclusion) = match decided {
            Ok(decided) => decided,
            Err(refusal) => return Ok(Err(refusal)),
        };
        conclusion.index_accounts(at, rows)?;
        if writes.len() > SLICE_WRITES {
            self.write_in_slices(std::mem::take(&mut writes), &command.change, rows)?;
        }
        let write = |directory: &mut Directory| {
            directory.changing.clear();
            directory.write_all(writes.into_iter(), rows)?;
            directory.conclude(at, command, conclusion, rows)
        };
        if command.change.is_webmail_preference() {
            self.change_without_revision(write)
        } else {
            self.change(write)
        }
    }

    pub(crate) fn write_in_slices(
        &self,
        writes: Vec<Write>,
        change: &Change,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        let domain_of = |write: &Write| match write {
            Write::Put(Record::Domain(_, domain)) => Some(domain.id),
            Write::Remove(RecordName::Domain(id)) => Some(*id),
            _ => None,
        };
        let changing = writes.iter().filter_map(domain_of).collect();
        self.change(|directory| directory.changing = changing);
        let mut writes = writes.into_iter();
        while writes.len() > 0 {
            self.change(|directory| directory.write_all(writes.by_ref().take(SLICE_WRITES), rows))?;
        }
        if matches!(change, Change::Hosting(_)) {
            let (ready, emptied) = self.read().detached();
            for id in ready {
                self.change(|directory| directory.reattach_account(id, &emptied, rows))?;
            }
        }
        Ok(())
    }
}

/// Applies the parts of a batch, each of which sees the effects of the earlier ones.
fn apply_each(
    parts: impl Iterator<Item = (u32, Command)>,
    mut apply: impl FnMut(&Command) -> Result<Applied, Error>,
) -> Result<Applied, Error> {
    let mut refused = Vec::new();
    for (position, part) in parts {
        refused.extend(apply(&part)?.is_err().then_some(position));
    }
    Ok(Ok(Reply::Refused(refused)))
}

/// The pending writes of a command.
pub(crate) struct Draft<'a> {
    pub(crate) directory: &'a Directory,
    pub(crate) time_ms: u64,
    /// See [`At::time_in_doubt`].
    pub(crate) time_in_doubt: bool,
    pub(crate) author: Actor,
    /// The name of the author.
    pub(crate) actor: String,
    /// Whether the actor has the permissions of an operator.
    pub(crate) by_operator: bool,
    /// The actor, if it is a reseller.
    pub(crate) reseller: Option<AccountId>,
    /// Whether the actor has presented an API token.
    pub(crate) by_token: bool,
    /// The credential of the actor, if it is an account and the directory has cut-offs.
    pub(crate) issuer: Option<crate::Issuer>,
    /// Whether the actor is the server itself.
    pub(crate) by_system: bool,
    pub(crate) counters: Counters,
    pub(crate) writes: Vec<Write>,
    pub(crate) audit: AuditDraft,
}

impl Directory {
    /// Checks a command before it is proposed. [`Directory::apply`] checks it again, because
    /// another command may be committed first, and because token expiry depends on log time.
    ///
    /// # Errors
    /// The [`Refusal`] that the command would get now.
    pub fn validate(&self, command: &Command) -> Result<(), Refusal> {
        self.decide(At::default(), command).map(drop)
    }

    /// Like [`Directory::validate`], but also returns the bytes of the rows of customers that the
    /// command would write.
    ///
    /// # Errors
    /// The [`Refusal`] that the command would get now.
    pub fn weigh(&self, command: &Command) -> Result<u64, Refusal> {
        self.decide(At::default(), command).map(|(draft, _)| draft.written_bytes())
    }

    /// Applies a committed command, or refuses it and changes nothing. The result is deterministic.
    ///
    /// # Errors
    /// If a row cannot be written. Memory and rows may then differ, so the directory
    /// must be loaded again.
    pub fn apply(&mut self, at: &At, command: &Command, rows: &mut impl Rows) -> Result<Applied, Error> {
        if let Some(parts) = command.parts() {
            return apply_each(parts, |part| self.apply(at, part, rows));
        }
        let (writes, conclusion) = match self.decide_all(at, command) {
            Ok(decided) => decided,
            Err(refusal) => return Ok(Err(refusal)),
        };
        conclusion.index_accounts(at, rows)?;
        self.write_all(writes.into_iter(), rows)?;
        self.conclude(at, command, conclusion, rows)
    }

    pub(crate) fn decide_all(&self, at: &At, command: &Command) -> Result<(Vec<Write>, Conclusion), Refusal> {
        let (Draft { counters, writes, mut audit, actor, .. }, reply) = self.decide(*at, command)?;
        audit.events.extend(self.events_of(&writes));
        let names = self.name_changes(&writes);
        Ok((writes, Conclusion { counters, names, actor, audit, reply }))
    }

    pub(crate) fn write_all(
        &mut self,
        mut writes: impl Iterator<Item = Write>,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        writes.try_for_each(|write| match write {
            Write::Put(record) => self.put(record, rows),
            Write::Remove(name) => self.remove(&name, rows),
        })
    }

    pub(crate) fn conclude(
        &mut self,
        at: &At,
        command: &Command,
        conclusion: Conclusion,
        rows: &mut impl Rows,
    ) -> Result<Applied, Error> {
        let Conclusion { mut counters, names, actor, audit, reply } = conclusion;
        if matches!(command.change, Change::Hosting(_)) {
            self.reattach(rows)?;
        }
        self.follow_names(names, at.time_ms, rows)?;
        if let Reply::Removed(purged) = &reply {
            for one in purged {
                self.drop_references(one.account, rows)?;
            }
        }
        if command.change.is_bookkeeping() {
            return Ok(Ok(reply));
        }
        let entry = AuditEntry {
            time_ms: at.time_ms,
            sequence: counters.audit,
            actor,
            actor_account: match command.actor {
                Actor::Account(id) => Some(id),
                Actor::System | Actor::Console => None,
            },
            origin: command.origin,
            action: command.change.code().to_owned(),
            object: audit.object,
            domain: audit.domain,
            fields: audit.fields,
            events: self.with_resellers(audit.events),
        };
        counters.audit = counters.audit.saturating_add(1);
        let (key, value) = audit_row(&entry);
        rows.put(key, value)?;
        let domains = [entry.domain, audit.parent].into_iter().flatten().map(AuditScope::Domain);
        for scope in domains.chain(audit.account.map(AuditScope::Account)) {
            rows.put(index_key(scope, (entry.time_ms, entry.sequence)), Vec::new())?;
        }
        if !at.time_in_doubt {
            self.expire_audit(at.time_ms, &mut counters, rows)?;
        }
        self.put(Record::Counters(counters), rows)?;
        Ok(Ok(reply))
    }

    /// Deletes old audit entries, at most once per day of log time.
    pub(crate) fn expire_audit(
        &self,
        now_ms: u64,
        counters: &mut Counters,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        let kept_ms = u64::from(self.settings.audit_days).saturating_mul(DAY_MS);
        let from_ms = now_ms.saturating_sub(kept_ms);
        if from_ms >= counters.audit_from_ms.saturating_add(DAY_MS) {
            rows.delete_range(audit_range(0, Some((from_ms, 0))))?;
            rows.delete_range(expired_index(from_ms))?;
            counters.audit_from_ms = from_ms;
        }
        Ok(())
    }

    pub(crate) fn decide(&self, at: At, command: &Command) -> Result<(Draft<'_>, Reply), Refusal> {
        let At { time_ms, time_in_doubt, .. } = at;
        let actor = match command.actor {
            Actor::System => "system".to_owned(),
            _ if matches!(command.change, Change::ColdTier(crate::ColdTierChange::Init { .. })) => {
                return Err(Refusal::NotAllowed);
            }
            Actor::Console => CONSOLE.to_owned(),
            Actor::Account(id) => {
                self.allowed(id, &command.change)?;
                self.need_account(id)?.username.to_string()
            }
        };
        self.need_format(command.change.format())?;
        let audit = self.audit_draft(&command.change);
        let by_operator = match command.actor {
            _ if matches!(&command.change, Change::Ldap(_, change) if change.is_of_sync()) => false,
            Actor::System | Actor::Console => true,
            Actor::Account(_) if matches!(command.origin, Origin::DomainToken(..)) => false,
            Actor::Account(id) => self.need_account(id)?.role == Role::Operator,
        };
        let reseller = match command.actor {
            Actor::Account(id) => self.allowance(id).map(|_| id),
            Actor::System | Actor::Console => None,
        };
        let counters = self.counters;
        let writes = Vec::new();
        let by_token = matches!(command.origin, Origin::Token(..) | Origin::DomainToken(..));
        let mut draft = Draft {
            directory: self,
            time_ms,
            time_in_doubt,
            author: command.actor,
            actor,
            by_operator,
            reseller,
            by_system: command.actor == Actor::System,
            by_token,
            issuer: self.issuer_of(command)?,
            counters,
            writes,
            audit,
        };
        draft.check_forward_outside(&command.change)?;
        let reply = draft.change(&command.change)?;
        // The steps below would take a resealed secret for a new one.
        if matches!(command.change, Change::DataKey(_)) {
            return Ok((draft, reply));
        }
        draft.check_logins(&command.change)?;
        draft.check_legal_holds()?;
        draft.track_roles(&command.change)?;
        draft.check_member_senders(command)?;
        draft.track_restrictions(command)?;
        draft.follow_ldap(&command.change)?;
        draft.track_redirects(&command.change);
        draft.check_last_administrator(command.actor)?;
        draft.end_powers();
        if let Reply::Account { id, .. } = reply {
            draft.audit.account = Some(id);
        }
        draft.check_owner_limits(command)?;
        draft.track_delegates(command);
        draft.revoke_delegated();
        draft.pause_forwards(&command.change);
        draft.track_authors(command);
        draft.track_administrators(command);
        draft.delete_obsolete_verifiers();
        draft.end_sign_ins(command);
        draft.end_openid_bindings(&command.change);
        draft.track_password_issuers(&command.change);
        draft.announce(command);
        draft.keep_identities();
        draft.check_token(&command.change)?;
        draft.track_old_logins();
        draft.retire_logins();
        draft.end_idle_finishing();
        draft.check_budget(command)?;
        Ok((draft, reply))
    }

    /// Begins the audit entry of a change with the account or domain that it affects.
    pub(crate) fn audit_draft(&self, change: &Change) -> AuditDraft {
        let account = account_of(change).and_then(|id| self.account(id));
        let deleted = |id| self.deleted_domain(id).map(|deleted| &deleted.domain);
        let domain = self.domain_of(change).and_then(|id| self.domain(id).map(AsRef::as_ref).or(deleted(id)));
        let object = account.map(|account| account.username.to_string());
        AuditDraft {
            object: object.or_else(|| domain.map(|domain| domain.name.to_string())).unwrap_or_default(),
            account: account.map(|account| account.id),
            domain: domain.map(|domain| domain.id),
            parent: domain.map(|domain| self.root_of(domain)),
            ..AuditDraft::default()
        }
    }

    /// Refuses a value that a replica with an older cluster format could not read.
    pub(crate) fn need_format(&self, format: u32) -> Result<(), Refusal> {
        if format > self.format() { Err(Refusal::FormatNotActive { format }) } else { Ok(()) }
    }

    pub(crate) fn need_account(&self, id: AccountId) -> Result<&Arc<Account>, Refusal> {
        self.account(id).ok_or(Refusal::UnknownAccount)
    }

    pub(crate) fn need_domain(&self, id: DomainId) -> Result<&DomainEntry, Refusal> {
        self.domains.get(&id).ok_or(Refusal::UnknownDomain)
    }

    /// Looks up an account that has a mailbox, and its domain.
    pub(crate) fn need_mailbox(&self, id: AccountId) -> Result<(&Arc<Account>, &DomainEntry), Refusal> {
        let account = self.need_account(id)?;
        let domain = account.domain.ok_or(Refusal::NoMailbox)?;
        Ok((account, self.need_domain(domain)?))
    }

    pub(crate) fn need_alias(&self, id: AliasId) -> Result<&Arc<Alias>, Refusal> {
        self.alias(id).ok_or(Refusal::UnknownAlias)
    }

    pub(crate) fn need_shard(&self, shard: ShardId) -> Result<(), Refusal> {
        if self.shards.contains(&shard) { Ok(()) } else { Err(Refusal::UnknownShard { shard: shard.0 }) }
    }

    /// Refuses a change after which no operator could log in. `stays` says which operators still
    /// could.
    pub(crate) fn need_operator(&self, stays: impl Fn(&Account) -> bool) -> Result<(), Refusal> {
        let working =
            self.operators.iter().filter_map(|id| self.account(*id)).filter(|a| self.block(a).is_none());
        let mut before = false;
        let mut after = false;
        for account in working {
            before = true;
            after |= stays(account);
        }
        if before && !after { Err(Refusal::LastOperator) } else { Ok(()) }
    }
}

impl Draft<'_> {
    #[allow(clippy::too_many_lines, reason = "one arm for each command")]
    pub(crate) fn change(&mut self, change: &Change) -> Result<Reply, Refusal> {
        match change {
            Change::Certificate(change) => self.change_certificate(change),
            Change::Credential(change) => self.change_credential(change),
            Change::Hosting(change) => self.change_hosting(change),
            Change::Permissions(change) => self.change_access(change),
            Change::Customer(change) => self.change_customer(change),
            Change::Role(change) => self.change_role(change),
            Change::Migration(change) => self.change_migration(change),
            Change::Webhook(change) => self.change_webhook(change),
            Change::Ldap(customer, change) => self.change_ldap(*customer, change),
            Change::OpenId(change) => self.change_openid(change),
            Change::Erasure(subject, step) => self.change_erasure(*subject, step),
            Change::CreatePlan(fields) => self.create_plan(fields),
            Change::ChangePlan { plan, fields } => self.change_plan(*plan, fields),
            Change::DeletePlan { plan } => self.delete_plan(*plan),
            Change::Claim(change) => self.change_claim(change),
            Change::CreateDomain(new) => self.create_domain(new),
            Change::ChangeDomain { domain, change } => self.change_domain(*domain, change),
            Change::DeleteDomain { domain } => self.delete_domain(*domain),
            Change::AddDomainAlias { domain, name } => self.add_domain_alias(*domain, name),
            Change::RemoveDomainAlias { name } => self.remove_domain_alias(name),
            Change::CreateAccount { domain, account } => self.create_account(*domain, account, None),
            Change::Team(change) => self.change_team(change),
            Change::CreateOperator { username, real_name, password_hash } => {
                self.create_operator(username, real_name, password_hash.as_ref())
            }
            Change::ChangeAccount { account, change } => self.change_account(*account, change),
            Change::DeleteAccount { account } => self.delete_account(*account, None),
            Change::AddAddress { account, local } => self.add_address(*account, local),
            Change::EnableAddress { account, local, enabled } => {
                self.enable_address(*account, local, *enabled)
            }
            Change::RemoveAddress { account, local } => self.remove_address(*account, local),
            Change::SetPassword { account, password_hash } => {
                self.set_password(*account, password_hash.as_ref())
            }
            Change::SetServices { account, services } => self.set_services(*account, *services),
            Change::SetForwarding { account, forwarding } => {
                self.set_forwarding(*account, forwarding.as_ref())
            }
            Change::ChangeMembers { group, add, remove, keep_copy } => {
                self.change_members(*group, add, remove, *keep_copy)
            }
            Change::CreateAlias(new) => self.create_alias(new),
            Change::ChangeAlias { alias, destinations, options } => {
                self.change_alias(*alias, destinations, *options)
            }
            Change::DeleteAlias { alias } => self.delete_alias(*alias),
            Change::List(change) => self.change_list(change),
            Change::SetRetention(owner, rules) => self.set_retention(*owner, rules),
            Change::SetCatchAll { domain, to } => self.set_catch_all(*domain, *to),
            Change::Dkim { name, change } => self.change_dkim(name, change),
            Change::Srs(change) => self.change_srs(change),
            Change::SignIn { account, change } => self.change_sign_in(*account, change),
            Change::SetShards { shards } => self.set_shards(shards),
            Change::AssignShard { account, shard } => self.assign_shard(*account, *shard),
            Change::SetSettings(settings) => self.set_settings(settings),
            Change::InitCluster(new) => self.init_cluster(new),
            Change::CreateJoinToken { secret_hash, valid_ms, zone } => {
                self.create_token(secret_hash, *valid_ms, zone.as_deref())
            }
            Change::RevokeJoinToken { secret_hash } => self.revoke_token(secret_hash),
            Change::AdmitNode { secret_hash, key_hash, address, zone } => {
                self.admit_node(secret_hash, key_hash, address, zone)
            }
            Change::ChangeNode { node, change } => self.change_node(*node, change),
            Change::RemoveNode { node } => self.remove_node(*node),
            Change::SetClusterSettings { replicas, replace_after_ms } => {
                self.set_cluster_settings(*replicas, *replace_after_ms)
            }
            Change::PlaceShard { shard, replicas } => self.place_shard(*shard, replicas),
            Change::AddShards { total } => self.add_shards(*total),
            Change::StartShardMove { account, to } => self.start_shard_move(*account, *to),
            Change::FinishShardMove(shard_move) => self.finish_shard_move(*shard_move),
            Change::AbortShardMove(shard_move) => self.abort_shard_move(*shard_move),
            Change::RestartShardMove(shard_move) => self.restart_shard_move(*shard_move),
            Change::SetShardMoveRate { kib_per_second } => self.set_shard_move_rate(*kib_per_second),
            Change::ActivateFormat { format } => Ok(self.activate_format(*format)),
            Change::SetRebalancing(rebalancing) => self.set_rebalancing(rebalancing),
            Change::SharedSettings(change) => self.change_shared_settings(change),
            Change::Shard(shard, change) => self.change_shard(*shard, change),
            Change::RememberRepository(repository) => Ok(self.remember_repository(repository)),
            Change::Restore(change) => self.change_restore(change),
            Change::DataKey(change) => self.change_data_key(change),
            Change::LegalHold(account, change) => self.change_legal_hold(*account, change),
            Change::PublishDns(change) => self.publish_dns(change),
            Change::ColdTier(change) => self.change_cold_tier(*change),
            Change::ChangeFilter { scope, change } => self.change_filter(*scope, change),
            Change::SetBcc { account, local, to } => self.set_bcc(*account, local, to),
            Change::SetResponder { account, name, responder } => {
                self.set_responder(*account, name, responder.as_deref())
            }
            Change::SetSieve { account, rules } => self.set_sieve(*account, rules.as_deref()),
            Change::Owner { account, change } => self.change_owner(*account, change),
            Change::SetSendAs { account, sender, granted } => self.set_send_as(*account, sender, *granted),
            Change::ChangeDomainSending { domain, change } => self.change_domain_sending(*domain, change),
            Change::ChangeAccountLimits { account, limits } => self.change_account_limits(*account, limits),
            Change::ChangeCustomerLimits { customer, limits } => {
                self.change_customer_limits(*customer, limits)
            }
            Change::HoldSending { account, reason } => self.hold_sending(*account, reason, false),
            Change::HoldMailing { account, reason } => self.hold_sending(*account, reason, true),
            Change::ConfirmMailing { account, since_ms, end } => {
                self.confirm_mailing(*account, *since_ms, *end)
            }
            Change::SetCustomerPool(customer, pool) => self.set_customer_pool(*customer, pool.as_deref()),
            Change::Branding(customer, change) => self.change_branding(*customer, change),
            Change::ReleaseSending { account } => self.release_sending(*account),
            Change::ImapImport { account, change } => self.change_imap_import(*account, change),
            Change::RenameDomain { domain, name } => self.rename_domain(*domain, name),
            Change::MoveAccount { account, domain, local } => self.move_account(*account, *domain, local),
        }
    }

    pub(crate) fn put(&mut self, record: impl Into<Record>) {
        self.writes.push(Write::Put(record.into()));
    }

    pub(crate) fn remove(&mut self, name: RecordName) {
        self.writes.push(Write::Remove(name));
    }

    pub(crate) fn next_plan(&mut self) -> Result<PlanId, Refusal> {
        let id = PlanId(self.counters.plan);
        self.counters.plan = id.0.checked_add(1).ok_or(Refusal::Exhausted)?;
        Ok(id)
    }

    pub(crate) fn next_domain(&mut self) -> Result<DomainId, Refusal> {
        let id = DomainId(self.counters.domain);
        self.counters.domain = id.0.checked_add(1).ok_or(Refusal::Exhausted)?;
        Ok(id)
    }

    pub(crate) fn next_account(&mut self) -> Result<AccountId, Refusal> {
        let id = AccountId(self.counters.account);
        self.counters.account = id.0.checked_add(1).ok_or(Refusal::Exhausted)?;
        Ok(id)
    }

    pub(crate) fn next_alias(&mut self) -> Result<AliasId, Refusal> {
        let id = AliasId(self.counters.alias);
        self.counters.alias = id.0.checked_add(1).ok_or(Refusal::Exhausted)?;
        Ok(id)
    }

    /// Creates an alias from a default address to an account.
    pub(crate) fn put_default_alias(
        &mut self,
        domain: DomainId,
        local: LocalPart,
        to: AccountId,
    ) -> Result<(), Refusal> {
        let alias = Alias {
            id: self.next_alias()?,
            domain,
            local,
            destinations: vec![Destination::Account(to)],
            options: crate::model::AliasOptions::default(),
            created_ms: self.time_ms,
        };
        self.put(alias);
        Ok(())
    }
}

pub(crate) fn check_range(field: &str, number: u64, min: u64, max: u64) -> Result<(), Refusal> {
    if (min..=max).contains(&number) {
        return Ok(());
    }
    Err(Refusal::OutOfRange { field: field.to_owned(), min, max })
}

/// Checks the length and characters of a name or description.
pub(crate) fn check_text(field: &str, text: &str, may_be_empty: bool) -> Result<(), Refusal> {
    let bad_char = |c: char| c.is_control() && c != '\n';
    let empty = text.trim().is_empty() && !may_be_empty;
    if empty || text.len() > TEXT_MAX || text.chars().any(bad_char) {
        return Err(Refusal::InvalidText { field: field.to_owned() });
    }
    Ok(())
}

pub(crate) fn at(local: &LocalPart, domain: &HostedDomain) -> String {
    format!("{local}@{}", domain.name)
}

impl Directory {
    /// Whether an account can take an address: no account has it, nor an alias without local delivery,
    /// nor one whose members send from it.
    pub(crate) fn is_free(&self, entry: &DomainEntry, local: &LocalPart) -> bool {
        let holder = self.holder_in(entry, local);
        let alias = holder.alias.and_then(|id| self.alias(id));
        holder.account.is_none()
            && alias.is_none_or(|alias| alias.options.deliver_locally && !alias.options.members_send_as)
    }

    pub(crate) fn holder_in(&self, entry: &DomainEntry, local: &LocalPart) -> LocalPartEntry {
        self.holder(entry.record.id, &local.folded())
    }
}
