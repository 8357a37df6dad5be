//! Runs blocking disk work on Tokio's blocking thread pool.
//!
//! In manual commit mode ([`Store::is_manual`]) the work runs inline, so that a simulation stays
//! single-threaded and deterministic.

use estafette_storage::Store;

/// The work did not finish, because it panicked or the runtime is shutting down.
#[derive(Debug, thiserror::Error)]
#[error("the work on a blocking thread did not finish; see the log")]
pub struct Cancelled;

/// Runs `work` on a blocking thread, or in place if `store` belongs to a simulation.
///
/// # Errors
/// [`Cancelled`] if the work panicked or the runtime is shutting down.
pub async fn blocking<T: Send + 'static>(
    store: &Store,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Cancelled> {
    if store.is_manual() {
        return Ok(work());
    }
    tokio::task::spawn_blocking(work).await.map_err(|_| Cancelled)
}
