//! Decides changes to the sending settings of customers, domains and accounts.

use crate::command::{Actor, Change, Command, Reply};
use crate::decide::{Draft, Write, check_range, check_text};
use crate::login::credentials::{CredentialChange, CredentialEdit};
use crate::model::Role;
use crate::policy::sending::{
    AccountSending, DomainSending, DomainSendingChange, LimitChanges, MTA_STS_AGE_MAX_SECONDS, MailingEnd,
    POOL_NAME_MAX_BYTES, SendingHold, SendingLimit, SendingLimits, UNLIMITED,
};
use crate::refusal::Refusal;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, CustomerId, DomainId};

/// The lowest size limit. Every server must accept messages of 64 KiB (RFC 5321 §4.5.3.1.7).
const MESSAGE_SIZE_MIN_BYTES: u64 = 64 * 1024;

impl Draft<'_> {
    pub(crate) fn change_domain_sending(
        &mut self,
        id: DomainId,
        change: &DomainSendingChange,
    ) -> Result<Reply, Refusal> {
        self.audit.object = self.directory.need_domain(id)?.record.name.to_string();
        let before = self.directory.domain_sending(id);
        let mut after = before.clone();
        self.change_limits(&mut after.limits, &change.limits)?;
        if let Some(pool) = &change.pool {
            pool.as_deref().map(check_pool).transpose()?;
            after.pool.clone_from(pool);
        }
        after.language = change.language.or(after.language);
        after.mta_sts.mode = change.mta_sts_mode.unwrap_or(after.mta_sts.mode);
        if let Some(seconds) = change.mta_sts_max_age_seconds {
            check_range("mta_sts_max_age_seconds", seconds.into(), 1, MTA_STS_AGE_MAX_SECONDS.into())?;
            after.mta_sts.max_age_seconds = seconds;
        }
        self.audit.changed("language", before.language, after.language);
        self.audit.changed("pool", before.pool.as_ref(), after.pool.as_ref());
        let old = before.mta_sts;
        let new = after.mta_sts;
        self.audit.changed("mta-sts-mode", Some(old.mode.as_str()), Some(new.mode.as_str()));
        self.audit.changed("mta-sts-max-age-seconds", Some(old.max_age_seconds), Some(new.max_age_seconds));
        if after == DomainSending::default() {
            self.remove(RecordName::DomainSending(id));
        } else {
            self.put(Record::DomainSending(id, after));
        }
        Ok(Reply::Done)
    }

    pub(crate) fn change_account_limits(
        &mut self,
        id: AccountId,
        changes: &LimitChanges,
    ) -> Result<Reply, Refusal> {
        let mut sending = self.sending_of_account(id)?;
        require_rates(changes)?;
        self.change_limits(&mut sending.limits, changes)?;
        Ok(self.put_account_sending(id, sending))
    }

    pub(crate) fn change_customer_limits(
        &mut self,
        id: CustomerId,
        changes: &LimitChanges,
    ) -> Result<Reply, Refusal> {
        self.edit_customer(id)?;
        require_rates(changes)?;
        let mut limits = self.directory.customer_limits(id).clone();
        self.change_limits(&mut limits, changes)?;
        if limits == SendingLimits::default() {
            self.remove(RecordName::CustomerSending(id));
        } else {
            self.put(Record::CustomerSending(id, limits));
        }
        Ok(Reply::Done)
    }

    pub(crate) fn set_customer_pool(&mut self, id: CustomerId, pool: Option<&str>) -> Result<Reply, Refusal> {
        let mut customer = self.edit_customer(id)?;
        pool.map(check_pool).transpose()?;
        self.audit.changed("pool", customer.pool.as_deref(), pool);
        customer.pool = pool.map(str::to_owned);
        self.put(customer);
        Ok(Reply::Done)
    }

    /// A second hold keeps the time and reason of the first, unless it rules out a confirmation.
    pub(crate) fn hold_sending(
        &mut self,
        id: AccountId,
        reason: &str,
        confirmable: bool,
    ) -> Result<Reply, Refusal> {
        let mut sending = self.sending_of_account(id)?;
        check_text("reason", reason, true)?;
        if sending.hold.as_ref().is_none_or(|hold| hold.confirmable && !confirmable) {
            self.audit.set("reason", reason);
            let since_ms = self.time_ms;
            let by = self.actor.clone();
            sending.hold = Some(SendingHold { since_ms, by, reason: reason.to_owned(), confirmable });
        }
        Ok(self.put_account_sending(id, sending))
    }

    pub(crate) fn release_sending(&mut self, id: AccountId) -> Result<Reply, Refusal> {
        let mut sending = self.sending_of_account(id)?;
        if let Some(hold) = sending.hold.take() {
            self.audit.changed("reason", Some(hold.reason), None);
            sending.released_ms = self.time_ms;
        }
        Ok(self.put_account_sending(id, sending))
    }

    /// Unlike a release, a confirmation begins no grace period.
    pub(crate) fn confirm_mailing(
        &mut self,
        id: AccountId,
        since_ms: u64,
        end: MailingEnd,
    ) -> Result<Reply, Refusal> {
        let mut sending = self.sending_of_account(id)?;
        let hold = sending.hold.take().filter(|hold| hold.confirmable && hold.since_ms == since_ms);
        hold.ok_or(Refusal::NotAllowed)?;
        sending.confirmed = Some(end);
        Ok(self.put_account_sending(id, sending))
    }

    /// Derives [`AccountSending::appointed_ms`] from the pending writes, so that no route can omit it.
    pub(crate) fn track_administrators(&mut self, command: &Command) {
        if self.by_operator {
            return;
        }
        let directory = self.directory;
        let appointed = |write: &Write| match write {
            Write::Put(Record::Account(id, new))
                if new.role != Role::Owner || directory.is_administrator(*id) =>
            {
                let is_own = command.actor == Actor::Account(*id)
                    && matches!(
                        command.change,
                        Change::SetPassword { .. }
                            | Change::Credential(CredentialChange::Account(
                                _,
                                CredentialEdit::ReplacePassword(_)
                            ))
                    );
                let is_unchanged = directory.kept_account(*id).is_some_and(|old| {
                    old.role == new.role && (is_own || old.password_ms == new.password_ms)
                });
                (!is_unchanged).then_some(*id)
            }
            Write::Put(Record::Domain(id, new)) => {
                (directory.domain(*id)?.administrator != new.administrator).then_some(new.administrator)
            }
            _ => None,
        };
        for id in self.writes.iter().filter_map(appointed).collect::<Vec<_>>() {
            let sending = directory.account_sending(id).clone();
            self.put_account_sending(id, AccountSending { appointed_ms: Some(self.time_ms), ..sending });
        }
    }

    fn sending_of_account(&mut self, id: AccountId) -> Result<AccountSending, Refusal> {
        self.audit.object = self.directory.need_account(id)?.username.to_string();
        Ok(self.directory.account_sending(id).clone())
    }

    fn put_account_sending(&mut self, id: AccountId, sending: AccountSending) -> Reply {
        if sending == AccountSending::default() {
            self.remove(RecordName::AccountSending(id));
        } else {
            self.put(Record::AccountSending(id, sending));
        }
        Reply::Done
    }

    /// An operator's change also removes the administrator's value, so that it takes effect.
    fn change_limits(&mut self, limits: &mut SendingLimits, changes: &LimitChanges) -> Result<(), Refusal> {
        let shown = |value: Option<u64>| match value? {
            UNLIMITED => Some("unlimited".to_owned()),
            value => Some(value.to_string()),
        };
        for &(limit, value) in changes {
            if let (SendingLimit::MessageSize, Some(bytes)) = (limit, value) {
                check_range(limit.as_str(), bytes, MESSAGE_SIZE_MIN_BYTES, UNLIMITED)?;
            }
            let mut before = limits.administrator.remove(&limit);
            let own = if self.by_operator { &mut limits.operator } else { &mut limits.administrator };
            before = before.or(own.remove(&limit));
            own.extend(value.map(|value| (limit, value)));
            self.audit.changed(&limit.as_str().replace('_', "-"), shown(before), shown(value));
        }
        Ok(())
    }
}

/// Only a domain has a limit on the message size.
fn require_rates(changes: &LimitChanges) -> Result<(), Refusal> {
    if changes.iter().any(|(limit, _)| *limit == SendingLimit::MessageSize) {
        return Err(Refusal::InvalidText { field: SendingLimit::MessageSize.as_str().to_owned() });
    }
    Ok(())
}

fn check_pool(name: &str) -> Result<(), Refusal> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if (1..=POOL_NAME_MAX_BYTES).contains(&name.len()) && name.bytes().all(is_allowed) {
        return Ok(());
    }
    Err(Refusal::InvalidText { field: "pool".to_owned() })
}
