//! Chooses the quotas of imported accounts, so that the storage of a plan keeps none of them out.
//!
//! A quota is a number of bytes, or `None` for no limit.

use super::session::{Report, Session};
use crate::CliError;
use crate::output::bytes;
use estafette_api_types as wire;
use estafette_inventory::{Mailbox, Quota};

/// The storage that a customer can still give to accounts.
#[derive(Clone, Copy)]
pub(crate) struct Room {
    /// `None` if the plan does not limit the sum of the quotas.
    pub(crate) left_bytes: Option<u64>,
    /// The quota of an account whose own does not fit.
    pub(crate) default_bytes: u64,
}

impl Room {
    pub(crate) fn of(details: &wire::DomainDetails) -> Room {
        let left_bytes = details.storage_bytes.left.filter(|_| !details.domain.overcommit);
        Room { left_bytes, default_bytes: details.domain.default_quota_bytes }
    }

    /// Lowers the wanted quotas of those mailboxes that have no account yet, until all of them fit.
    pub(crate) fn allot<'a>(
        self,
        session: &mut Session,
        wanted: impl Iterator<Item = (&'a Mailbox, &'a mut Option<u64>)>,
    ) -> Result<(), CliError> {
        let Some(left_bytes) = self.left_bytes else { return Ok(()) };
        let mut new = Vec::new();
        for (mailbox, quota) in wanted {
            if !session.is_planned(&mailbox.address) && session.find_account(&mailbox.address)?.is_none() {
                new.push(quota);
            }
        }
        fit(&mut new, left_bytes, self.default_bytes);
        Ok(())
    }
}

/// Each account is sure of an equal share. What remains lets the earlier ones keep a larger quota.
fn fit(quotas: &mut [&mut Option<u64>], left_bytes: u64, default_bytes: u64) {
    let share = left_bytes.checked_div(quotas.len() as u64).unwrap_or(0).min(default_bytes).max(1);
    let assured: u64 = quotas.iter().map(|quota| quota.map_or(share, |bytes| bytes.min(share))).sum();
    let mut spare = left_bytes.saturating_sub(assured);
    for quota in quotas {
        match quota.and_then(|bytes| spare.checked_sub(bytes.saturating_sub(share))) {
            Some(rest) => spare = rest,
            None => **quota = Some(share),
        }
    }
}

/// The quota on the old server, if the files have it.
pub(crate) fn old(mailbox: &Mailbox) -> Option<Option<u64>> {
    match mailbox.quota {
        Quota::Unknown => None,
        Quota::Unlimited => Some(None),
        Quota::Bytes(bytes) => Some(Some(bytes)),
    }
}

pub(crate) fn to_wire(quota: Option<u64>) -> wire::Quota {
    quota.map_or(wire::Quota::Named(wire::NamedQuota::Unlimited), wire::Quota::Bytes)
}

pub(crate) fn describe(quota: Option<u64>) -> String {
    quota.map_or_else(|| "an unlimited quota".to_owned(), |size| format!("a quota of {}", bytes(size)))
}

/// Reports the creation of an account, with its quota unless that is the old one.
pub(crate) fn report_creation(report: &mut Report, action: &str, mailbox: &Mailbox, quota: Option<u64>) {
    if old(mailbox) == Some(quota) {
        return report.did(action);
    }
    report.did(format!("{action} with {}", describe(quota)));
    if let Some(old) = old(mailbox) {
        report.problem(format!("it has {}, as the plan has no room for {}", describe(quota), describe(old)));
    }
}

#[cfg(test)]
mod tests {
    use super::fit;

    #[test]
    fn every_account_gets_room_and_as_many_as_possible_keep_their_quota() {
        let fitted = |mut quotas: Vec<Option<u64>>, left, default| {
            fit(&mut quotas.iter_mut().collect::<Vec<_>>(), left, default);
            quotas.into_iter().flatten().collect::<Vec<_>>()
        };
        assert_eq!(fitted(vec![Some(25), Some(1), Some(4)], 30, 3), [25, 1, 4]);
        assert_eq!(fitted(vec![Some(15), Some(15), Some(15)], 30, 3), [15, 3, 3]);
        assert_eq!(fitted(vec![None, Some(u64::MAX), Some(2)], 30, 3), [3, 3, 2]);
        assert_eq!(fitted(vec![None, None, None], 6, 3), [2, 2, 2]);
    }
}
