//! Rebuilds the cluster's Bayes model in the background after its training data has changed.
//!
//! Invariant: the state is locked only to take a snapshot and to install the result. The previous
//! model classifies mail in the meantime.

use crate::StateView;
use std::time::Duration;

/// The interval between checks for new training data.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The pause after a refit for each message in the model. It bounds the share of CPU time.
const PAUSE_PER_MESSAGE: Duration = Duration::from_millis(5);

/// Keeps the model up to date until the node stops.
pub(crate) async fn run(state: StateView) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if !state.read().training().is_stale() {
            continue;
        }
        let Some(refit) = state.write().training_mut().take_refit() else { continue };
        match tokio::task::spawn_blocking(|| refit.run()).await {
            Ok(fitted) => state.write().training_mut().install(fitted),
            Err(error) => tracing::error!(%error, "cannot rebuild the Bayes model, keeping the previous one"),
        }
        let (spam, ham) = state.read().training().learned();
        tokio::time::sleep(PAUSE_PER_MESSAGE.saturating_mul(spam.saturating_add(ham))).await;
    }
}
