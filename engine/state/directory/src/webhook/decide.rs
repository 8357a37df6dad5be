//! Authorizes and decides the changes of webhooks.

use super::{EventPosition, Webhook, WebhookChange, WebhookEventType, WebhookFields, WebhookProgress};
use crate::command::Reply;
use crate::decide::{DAY_MS, Draft, check_range, check_text};
use crate::model::{Account, Role};
use crate::refusal::Refusal;
use crate::seal::Sealed;
use crate::store::tables::{Directory, RecordName};
use estafette_types::AccountId;
use std::collections::BTreeSet;

/// The most webhooks of the provider, and of one reseller. Each can hold one connection.
const PROVIDER_MAX: usize = 20;
const RESELLER_MAX: usize = 5;
/// The longest time for which a replaced secret signs as well.
const OVERLAP_MAX_MS: u64 = 30 * DAY_MS;

impl Webhook {
    /// The host that gets the events.
    pub fn host(&self) -> &str {
        host(&self.url).unwrap_or_default()
    }
}

impl Directory {
    /// Operators manage all webhooks, and a reseller its own.
    pub(crate) fn allowed_webhook(&self, actor: &Account, change: &WebhookChange) -> Result<(), Refusal> {
        let owner = match change {
            WebhookChange::Create { reseller, .. } => *reseller,
            WebhookChange::Update(id, _) | WebhookChange::Rotate { id, .. } | WebhookChange::Delete(id) => {
                self.webhook(id).and_then(|webhook| webhook.reseller)
            }
            WebhookChange::Progress(..) | WebhookChange::QuotaLevel(..) => return Err(Refusal::NotAllowed),
        };
        let is_own = owner == Some(actor.id) && self.may_own_webhooks(actor.id);
        if is_own || actor.role == Role::Operator { Ok(()) } else { Err(Refusal::NotAllowed) }
    }
}

impl Draft<'_> {
    pub(crate) fn change_webhook(&mut self, change: &WebhookChange) -> Result<Reply, Refusal> {
        match change {
            WebhookChange::Create { id, reseller, fields, secret } => {
                let webhook = self.new_webhook(id, *reseller, secret)?;
                self.update_webhook(webhook, fields)?;
            }
            WebhookChange::Update(id, fields) => {
                let webhook = self.edit_webhook(id)?;
                self.update_webhook(webhook, fields)?;
            }
            WebhookChange::Rotate { id, secret, overlap_ms } => {
                let mut webhook = self.edit_webhook(id)?;
                check_range("overlap_ms", *overlap_ms, 0, OVERLAP_MAX_MS)?;
                let previous = webhook.secret.replace(secret.clone()).filter(|_| *overlap_ms > 0);
                webhook.previous_secret = previous.map(|old| (old, self.time_ms.saturating_add(*overlap_ms)));
                self.put(webhook);
            }
            WebhookChange::Delete(id) => {
                let webhook = self.edit_webhook(id)?;
                self.audit.changed("host", host(&webhook.url), None);
                self.remove(RecordName::Webhook(webhook.id));
            }
            WebhookChange::Progress(id, progress) => {
                let webhook = self.directory.webhook(id).ok_or(Refusal::UnknownWebhook)?;
                self.put(Webhook { progress: progress.clone(), ..Webhook::clone(webhook) });
            }
            WebhookChange::QuotaLevel(account, used_bytes) => self.set_quota_level(*account, *used_bytes)?,
        }
        Ok(Reply::Done)
    }

    /// Builds a webhook that has no URL yet.
    fn new_webhook(
        &mut self,
        id: &str,
        reseller: Option<AccountId>,
        secret: &Sealed,
    ) -> Result<Webhook, Refusal> {
        let directory = self.directory;
        check_text("id", id, false)?;
        if directory.webhook(id).is_some() {
            return Err(Refusal::NameTaken { name: id.to_owned() });
        }
        if let Some(reseller) = reseller {
            if !directory.may_own_webhooks(reseller) {
                return Err(Refusal::InvalidText { field: "reseller".to_owned() });
            }
            self.audit.set("for-reseller", directory.need_account(reseller)?.username.as_str());
        }
        let max = if reseller.is_some() { RESELLER_MAX } else { PROVIDER_MAX };
        if directory.webhooks().filter(|other| other.reseller == reseller).count() >= max {
            return Err(Refusal::TooMany { field: "webhooks".to_owned(), max: max as u64 });
        }
        id.clone_into(&mut self.audit.object);
        let cursor = EventPosition { time_ms: self.time_ms, sequence: self.counters.audit, index: 0 };
        Ok(Webhook {
            id: id.to_owned(),
            reseller,
            url: String::new(),
            description: String::new(),
            events: BTreeSet::new(),
            enabled: true,
            secret: Some(secret.clone()),
            previous_secret: None,
            created_ms: self.time_ms,
            revision: self.counters.audit,
            progress: WebhookProgress { cursor, ..WebhookProgress::default() },
        })
    }

    /// Returns a copy of a webhook for updating, with a new revision.
    fn edit_webhook(&mut self, id: &str) -> Result<Webhook, Refusal> {
        let webhook = self.directory.webhook(id).ok_or(Refusal::UnknownWebhook)?;
        id.clone_into(&mut self.audit.object);
        Ok(Webhook { revision: self.counters.audit, ..Webhook::clone(webhook) })
    }

    fn update_webhook(&mut self, mut webhook: Webhook, fields: &WebhookFields) -> Result<(), Refusal> {
        if let Some(url) = fields.url.as_ref().filter(|url| **url != webhook.url) {
            self.audit.changed("host", host(&webhook.url), host(url));
            webhook.url.clone_from(url);
            webhook.progress.failing_since_ms = None;
            webhook.progress.last_error = None;
        }
        check_text("url", &webhook.url, false)?;
        if let Some(description) = &fields.description {
            check_text("description", description, true)?;
            self.audit.changed("description", Some(&webhook.description), Some(description));
            webhook.description.clone_from(description);
        }
        if let Some(events) = &fields.events {
            self.audit.changed("event-types", names(&webhook.events), names(events));
            webhook.events.clone_from(events);
        }
        if let Some(enabled) = fields.enabled {
            self.audit.changed("enabled", Some(webhook.enabled), Some(enabled));
            webhook.enabled = enabled;
        }
        self.put(webhook);
        Ok(())
    }
}

/// The audit log shows only the host of a URL, because the path may serve as a password.
fn host(url: &str) -> Option<&str> {
    url.split('/').nth(2)
}

fn names(events: &BTreeSet<WebhookEventType>) -> Option<String> {
    let names: Vec<&str> = events.iter().map(|kind| kind.as_str()).collect();
    (!names.is_empty()).then(|| names.join(" "))
}
