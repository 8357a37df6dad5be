//! The workers on which the commands of sessions do what takes too long for a session thread.

use crate::{Error, MailStore};
use estafette_node::admission::{Claimant, Shares, Workers, is_abandoned, yield_turn};
use estafette_types::AccountId;
use std::sync::LazyLock;

/// Concurrent steps of commands. Further ones wait.
const COMMAND_PLACES: Shares = Shares::new(128, 32).per_account(8);

static COMMANDS: LazyLock<Workers> = LazyLock::new(|| Workers::new("commands", COMMAND_PLACES));

impl MailStore {
    /// Runs one step of a command on a worker, in the share of the account's customer. All clients
    /// without an account have one share together.
    ///
    /// # Errors
    /// Those of `work`; [`Error::Unexpected`] if it has panicked, which has been logged.
    pub async fn compute<T: Send + 'static>(
        &self,
        account: Option<AccountId>,
        work: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let claimant = account.map_or(Claimant::SERVER, |account| self.peers().claimant(account));
        // Boxed, because most callers seldom get here.
        Box::pin(COMMANDS.run(claimant, work)).await.unwrap_or(Err(Error::Unexpected))
    }
}

/// Lets other work have its turn. A long read on a worker calls this between its items.
///
/// # Errors
/// [`Error::Abandoned`] if the session has ended.
pub(crate) fn checkpoint() -> Result<(), Error> {
    yield_turn();
    if is_abandoned() { Err(Error::Abandoned) } else { Ok(()) }
}
