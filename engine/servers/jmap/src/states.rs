//! The states that a `StateChange` reports (RFC 8620 §7.1), for the event source and for subscriptions.

use crate::{identity, quota, submission, vacation};
use estafette_mailbox::{AccountView, DataType};
use estafette_mailstore::MailStore;
use std::collections::BTreeMap;

/// State strings by the names of their types.
pub(crate) type States = BTreeMap<&'static str, String>;

/// The states of all types in a user's own account.
pub(crate) fn of_account(mail: &MailStore, view: &AccountView) -> States {
    let logged = [
        ("Mailbox", DataType::Mailbox),
        ("Thread", DataType::Thread),
        ("Email", DataType::Email),
        ("Snooze", crate::snooze::SNOOZES),
        ("EmailDelivery", DataType::Delivery),
        ("EmailSubmission", submission::SUBMISSIONS),
    ];
    let derived = [
        ("Identity", identity::state(mail, view)),
        ("VacationResponse", vacation::state(mail, view.at().account)),
        ("Quota", quota::state(mail, view)),
        ("MailSettings", crate::settings::state(mail, view.at().account)),
    ];
    logged.into_iter().map(|(name, of)| (name, view.states().of(of).to_string())).chain(derived).collect()
}
