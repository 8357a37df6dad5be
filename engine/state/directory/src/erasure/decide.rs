//! Decides the steps of an erasure. A step that comes too late, as from a former leader, does nothing.

use super::{Erasure, ErasureStep};
use crate::audit::{audit_row, identity_key};
use crate::command::Reply;
use crate::customer::{CustomerFields, CustomerRefusal};
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, Address, CustomerId, Domain};
use std::collections::BTreeSet;

impl Draft<'_> {
    pub(crate) fn change_erasure(&mut self, subject: Owner, step: &ErasureStep) -> Result<Reply, Refusal> {
        let Some(mut erasure) = self.directory.erasure(subject).cloned() else {
            let ErasureStep::Begin(created_ms) = step else { return Err(Refusal::NotAllowed) };
            return self.begin_erasure(subject, *created_ms);
        };
        self.audit.object = Erasure::id_of(subject);
        let is_clearing = erasure.is_purged && erasure.cleared_ms.is_none();
        match (step, subject) {
            (ErasureStep::Purged(members), Owner::Customer(id)) if !erasure.is_purged => {
                if self.directory.customer(id).is_some() {
                    self.change_customer(&crate::CustomerChange::Delete(id))?;
                }
                erasure
                    .members
                    .extend(members.iter().filter(|(one, _)| self.directory.identity(**one).is_none()));
                erasure.is_purged = true;
            }
            (ErasureStep::GroupCleared(group), _) if is_clearing => erasure.cleared_groups.extend([*group]),
            (ErasureStep::ForgetNames(names), _) if is_clearing => self.forget_names(&erasure, names),
            (ErasureStep::Redact(entries), _) if is_clearing => {
                let kept = entries.iter().filter(|entry| entry.time_ms >= self.counters.audit_from_ms);
                self.audit.rows.extend(kept.map(audit_row).map(|(key, value)| (key, Some(value))));
                return Ok(Reply::Done);
            }
            (ErasureStep::Cleared(rows), _) if is_clearing => {
                self.audit
                    .rows
                    .extend(rows.iter().map(|(period, owner)| (identity_key(*period, *owner), None)));
                erasure.members.keys().for_each(|owner| self.remove(RecordName::Tombstone(*owner)));
                erasure.cleared_ms = Some(self.time_ms);
                erasure.cleared_groups = BTreeSet::new();
            }
            (ErasureStep::NodeWiped(node), _) if erasure.cleared_ms.is_some() => {
                erasure.wiped_nodes.insert(*node);
                if self.directory.nodes().all(|node| erasure.wiped_nodes.contains(&node.id)) {
                    erasure.finished_ms.get_or_insert(self.time_ms);
                }
            }
            _ => return Ok(Reply::Done),
        }
        self.put(Record::Erasure(subject, erasure));
        Ok(Reply::Done)
    }

    fn begin_erasure(&mut self, subject: Owner, created_ms: u64) -> Result<Reply, Refusal> {
        let reply = match subject {
            Owner::Account(id) => self.erase_account(id)?,
            Owner::Customer(id) => self.erase_customer(id)?,
            Owner::Domain(_) => return Err(Refusal::NotAllowed),
        };
        self.audit.domain = self.directory.identity(subject).and_then(|identity| identity.domain);
        self.audit.object = Erasure::id_of(subject);
        self.audit.fields = Vec::new();
        let erasure = Erasure {
            subject,
            members: [(subject, created_ms)].into(),
            requested_ms: self.time_ms,
            is_purged: matches!(subject, Owner::Account(_)),
            cleared_groups: BTreeSet::new(),
            cleared_ms: None,
            wiped_nodes: BTreeSet::new(),
            finished_ms: None,
        };
        self.put(Record::Erasure(subject, erasure));
        Ok(reply)
    }

    fn erase_account(&mut self, id: AccountId) -> Result<Reply, Refusal> {
        let directory = self.directory;
        if directory.account(id).is_some() {
            return self.delete_account(id, None);
        }
        let Some(deleted) = directory.deleted_account(id) else {
            return if id.0 < self.counters.account { Ok(Reply::Done) } else { Err(Refusal::UnknownAccount) };
        };
        let home = deleted.account.domain.and_then(|domain| directory.deleted_domain(domain));
        match home.filter(|home| home.domain.administrator == id) {
            Some(home) => Err(Refusal::AdministratorNeeded { domain: home.domain.name.to_string() }),
            None => Ok(Reply::Removed(self.purge_account(deleted))),
        }
    }

    fn erase_customer(&mut self, id: CustomerId) -> Result<Reply, Refusal> {
        if id.0 >= self.counters.customer {
            return Err(Refusal::Customer(CustomerRefusal::Unknown));
        }
        self.directory.require_no_legal_holds_of(id)?;
        if let Some(customer) = self.directory.customer(id).cloned() {
            self.update_customer(customer, &CustomerFields { suspended: Some(true), ..Default::default() })?;
        }
        Ok(Reply::Done)
    }

    fn forget_names(&mut self, erasure: &Erasure, names: &BTreeSet<String>) {
        let directory = self.directory;
        for address in names.iter().filter_map(|name| Address::parse(name).ok()) {
            let deleted = || directory.deleted_domains().find(|one| one.domain.name == address.domain);
            let domain = directory.names.get(&address.domain).copied().or_else(|| Some(deleted()?.domain.id));
            domain
                .into_iter()
                .for_each(|id| self.remove(RecordName::FormerName((id, address.local.folded()))));
        }
        for ((domain, owner), former) in &directory.former_names_by_age {
            if owner.is_some_and(|id| erasure.members.contains_key(&Owner::Account(id))) {
                former
                    .iter()
                    .for_each(|(_, local)| self.remove(RecordName::FormerName((*domain, local.clone()))));
            }
        }
        for host in directory.certificates.keys() {
            let parent = host.split_once('.').map_or("", |(_, parent)| parent);
            // The provider's own hosts may lie in the domain of a customer.
            let is_of_node = directory.node_names.values().any(|node| {
                let mut own = node.certificate_names.iter().chain([&node.hostname]);
                own.any(|name| {
                    name == host || host.strip_prefix('*').is_some_and(|rest| name.ends_with(rest))
                })
            });
            let is_hosted = Domain::parse(host).is_ok_and(|name| directory.is_local_domain(&name));
            if (names.contains(host) || names.contains(parent)) && !is_of_node && !is_hosted {
                self.remove(RecordName::Certificate(host.clone()));
            }
        }
    }
}
