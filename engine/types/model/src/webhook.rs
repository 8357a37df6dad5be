//! The types of webhook events, and the state of an endpoint.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// The `type` of a webhook event.
    pub enum WebhookEventType {
        /// A customer was created.
        CustomerCreated = (0, "customer.created"),
        /// The name, the plan, the extras, the pool or the reseller of a customer changed.
        CustomerUpdated = (1, "customer.updated"),
        /// A customer was suspended.
        CustomerSuspended = (2, "customer.suspended"),
        /// The suspension of a customer ended.
        CustomerResumed = (3, "customer.resumed"),
        /// A customer was deleted.
        CustomerDeleted = (4, "customer.deleted"),
        /// The erasure of a customer began.
        CustomerErased = (5, "customer.erased"),
        /// A customer used up the storage of an overcommitted plan.
        CustomerStorageFull = (6, "customer.storage_full"),
        /// A customer has free storage again.
        CustomerStorageAvailable = (7, "customer.storage_available"),
        /// A domain was created.
        DomainCreated = (8, "domain.created"),
        /// The name, the domain aliases or the settings of a domain changed.
        DomainUpdated = (9, "domain.updated"),
        /// A domain was suspended.
        DomainSuspended = (10, "domain.suspended"),
        /// The suspension of a domain ended.
        DomainResumed = (11, "domain.resumed"),
        /// A domain was deleted with its accounts and aliases.
        DomainDeleted = (12, "domain.deleted"),
        /// A domain was restored with its accounts and aliases.
        DomainRestored = (13, "domain.restored"),
        /// An account was created, or came from another customer.
        AccountCreated = (14, "account.created"),
        /// The addresses, the quota or the settings of an account changed.
        AccountUpdated = (15, "account.updated"),
        /// The login of an account was disabled.
        AccountDisabled = (16, "account.disabled"),
        /// The login of an account was enabled.
        AccountEnabled = (17, "account.enabled"),
        /// An account was deleted, or left for another customer.
        AccountDeleted = (18, "account.deleted"),
        /// An account was restored.
        AccountRestored = (19, "account.restored"),
        /// The erasure of an account began.
        AccountErased = (20, "account.erased"),
        /// A mailbox is above its warning level, but not full.
        AccountQuotaWarning = (21, "account.quota_warning"),
        /// A mailbox is full.
        AccountQuotaFull = (22, "account.quota_full"),
        /// A mailbox is below its warning level again.
        AccountQuotaOk = (23, "account.quota_ok"),
        /// The outgoing mail of an account is held.
        AccountSendingHeld = (24, "account.sending_held"),
        /// The hold on the outgoing mail of an account ended.
        AccountSendingReleased = (25, "account.sending_released"),
        /// An alias was created.
        AliasCreated = (26, "alias.created"),
        /// The destinations or the options of an alias changed.
        AliasUpdated = (27, "alias.updated"),
        /// An alias was deleted.
        AliasDeleted = (28, "alias.deleted"),
        /// A plan was created.
        PlanCreated = (29, "plan.created"),
        /// A plan changed.
        PlanUpdated = (30, "plan.updated"),
        /// A plan was deleted.
        PlanDeleted = (31, "plan.deleted"),
    }
}

named_enum! {
    /// Whether a webhook gets its events.
    pub enum WebhookState {
        /// Events are sent, and the last one was accepted.
        Active = (0, "active"),
        /// Events are sent, but the receiver is unavailable or rejects some.
        Failing = (1, "failing"),
        /// The webhook is switched off. Its events wait.
        Paused = (2, "paused"),
        /// The server was restored from a backup. Events wait until the secret is rotated.
        NeedsSecret = (3, "needs-secret"),
        /// Its account is no longer a reseller that can log in. Its events wait.
        Suspended = (4, "suspended"),
    }
}

/// An event that a webhook will never get.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct GivenUpEvent {
    /// The `webhook-id` of the event.
    #[n(0)] pub id: String,
    /// Its type; `null` for an unknown number of events that expired with the audit log.
    #[n(1)] pub event_type: Option<WebhookEventType>,
    /// The time of the event, in milliseconds since the Unix epoch.
    #[n(2)] pub time_ms: u64,
}
