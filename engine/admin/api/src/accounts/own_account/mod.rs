//! Handlers for what an owner manages in an account, and an administrator on the owner's behalf.
//!
//! Work on stored mail is bounded per request. The client continues it with further requests, which
//! any node can answer.

pub(crate) mod disposables;
pub(crate) mod history;
pub(crate) mod messages;
pub(crate) mod rule_runs;
pub(crate) mod rules;
pub(crate) mod scripts;
pub(crate) mod settings;
pub(crate) mod storage;

pub(crate) use rules::parse_script;

pub(crate) use scripts::checked_script;

use crate::http::caller::Caller;
use crate::{Api, ApiError};
use estafette_directory::{Change, OwnerChange, Reply};
use estafette_types::AccountId;

async fn commit(
    api: &Api,
    caller: Caller,
    account: AccountId,
    change: OwnerChange,
) -> Result<Reply, ApiError> {
    api.change_forwards(caller, Change::Owner { account, change }).await
}
