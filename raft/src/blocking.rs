//! Work that waits for the disk, on threads kept for it.
//!
//! Where commits are made by hand ([`Store::is_by_hand`]), it is done in place: there one thread does all, and what other
//! threads are ready with must not decide in which order things go on.

use estafette_storage::Store;

/// The work was given up on its thread, because the program ends or it panicked.
#[derive(Debug)]
pub struct GivenUp;

/// Runs `work` on a blocking thread, or in place if `store` belongs to a simulation.
///
/// # Errors
/// [`GivenUp`] if the work panicked or the runtime is shutting down.
pub async fn blocking<T: Send + 'static>(
    store: &Store,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, GivenUp> {
    if store.is_by_hand() {
        return Ok(work());
    }
    tokio::task::spawn_blocking(work).await.map_err(|_| GivenUp)
}
