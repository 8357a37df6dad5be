//! Compares the old mailboxes with the room for them: quotas, plans and disks.
//!
//! Mail that an account has here already counts as a part of its copy. The need on a disk is the size of
//! the messages: compression saves space, and the search index takes some.

use super::findings::{Kind, subject};
use super::nodes::NodeReport;
use super::run::{Check, Entry};
use bytesize::ByteSize;
use estafette_import_export::OldMailbox;
use estafette_model::{Phrase, phrase};
use estafette_node::admission::yield_turn;
use estafette_types::CustomerId;
use std::collections::BTreeMap;

/// The needs of a customer's accounts, in bytes.
#[derive(Default)]
struct Needs {
    /// The mail that is still to be copied.
    growth: u64,
    /// The amount by which their quotas must be raised.
    shortfall: u64,
}

fn lacks(needed_bytes: u64, room_bytes: u64) -> Option<Phrase> {
    (needed_bytes > room_bytes).then(|| {
        phrase!(
            "move-needs",
            needed = ByteSize(needed_bytes).to_string(),
            room = ByteSize(room_bytes).to_string()
        )
    })
}

fn add(sum: &mut u64, bytes: u64) {
    *sum = sum.saturating_add(bytes);
}

impl Check {
    /// Returns the size of all mailboxes that are to be moved, in bytes.
    pub(super) async fn room(&self, opened: &[(&Entry, OldMailbox)], reports: &[NodeReport]) -> u64 {
        let mut total = 0;
        let mut customers = BTreeMap::<CustomerId, Needs>::new();
        let mut disks = BTreeMap::<u64, u64>::new();
        for (entry, mailbox) in opened.iter().filter(|(entry, _)| !entry.has_moved) {
            yield_turn();
            let Some(bytes) = mailbox.bytes else {
                self.fault(Kind::SizeUnknown, entry, None);
                continue;
            };
            add(&mut total, bytes);
            let shortfall = self.quota(entry, bytes, mailbox.messages);
            let growth = bytes.saturating_sub(self.api.lists.read().await.used_bytes(entry.account));
            let shard = self.api.mail.account_ref(entry.account).map(|at| at.shard);
            let directory = self.api.directory();
            for node in shard.map(|shard| directory.placement(shard)).unwrap_or_default() {
                add(disks.entry(node.0).or_default(), growth);
            }
            if let Some(customer) = directory.customer_of_account(entry.account) {
                let needs = customers.entry(customer).or_default();
                add(&mut needs.growth, growth);
                add(&mut needs.shortfall, shortfall);
            }
        }
        for (customer, needs) in customers {
            self.plan(customer, &needs).await;
        }
        // The disks are no customer's business, and its plan bounds what it can put on them.
        for report in reports.iter().filter(|_| self.scope.is_for_operator) {
            let Some(disk) = &report.disk else { continue };
            let needed = disks.get(&report.node).copied().unwrap_or(0);
            if let Some(detail) = lacks(needed, disk.free_bytes.saturating_sub(disk.min_free_bytes)) {
                self.findings.add(Kind::Disk, subject(report.name(), Some(detail)));
            }
        }
        total
    }

    /// Returns the number of bytes that do not fit.
    fn quota(&self, entry: &Entry, bytes: u64, messages: u64) -> u64 {
        if let Some(limit) = self.api.mail.message_limit(entry.account).filter(|limit| messages > *limit) {
            let detail = phrase!("move-needs", needed = messages.to_string(), room = limit.to_string());
            self.fault(Kind::MessageLimit, entry, Some(detail));
        }
        let quota = self.api.mail.quota(entry.account).unwrap_or(u64::MAX);
        if let Some(detail) = lacks(bytes, quota) {
            self.fault(Kind::Quota, entry, Some(detail));
        }
        bytes.saturating_sub(quota)
    }

    /// An overcommitted plan limits real use, and any other the sum of the quotas.
    async fn plan(&self, id: CustomerId, needs: &Needs) {
        let index = self.api.lists.read().await;
        let directory = self.api.directory();
        let Some(customer) = directory.customer(id) else { return };
        let detail = match directory.use_limit_bytes(id) {
            Some(limit) => {
                let used = directory.domains_of_customer(id).map(|domain| index.usage(domain).used_bytes);
                lacks(needs.growth, limit.saturating_sub(used.sum()))
            }
            // A batch leaves out the accounts that do not fit, and moves the others.
            None if needs.shortfall == 0 || self.scope.is_batch => None,
            None => {
                let left = directory.customer_info(customer, |_| false).storage_bytes.left;
                left.and_then(|left| lacks(needs.shortfall, left))
            }
        };
        if detail.is_some() {
            self.findings.add(Kind::Plan, subject(&customer.name, detail));
        }
    }
}
