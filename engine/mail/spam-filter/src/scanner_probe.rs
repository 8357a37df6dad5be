//! Probes the virus scanner for the health checks, which must not wait for it.

use crate::SpamFilter;
use crate::antivirus::ANTIVIRUS;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_spam_checks::antivirus::Scanner;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

const PROBE_INTERVAL: Duration = Duration::from_secs(15);
/// The message that the probe has scanned.
const PROBE: &[u8] = b"Subject: Probe\r\n\r\nThe mail server checks that its virus scanner responds.\r\n";

/// The result of the last probe of the virus scanner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScannerState {
    /// No probe has ended yet.
    #[default]
    Unprobed,
    /// The scanner has examined the message.
    Responding,
    /// The probe has failed with this error.
    Failing(String),
}

impl SpamFilter {
    /// The result of the last probe; `None` if this node uses no virus scanner.
    pub fn scanner_state(&self) -> Option<ScannerState> {
        self.is_available(ANTIVIRUS).then(|| self.scanner_state.lock().clone())
    }
}

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, jobs: &mut Jobs) {
    jobs.add(Job::every("virus-scanner-probe", PROBE_INTERVAL).at_once(), spam_filter, probe);
}

/// Has the scanner examine a message, because a quiet server would otherwise not notice its failure.
async fn probe(spam_filter: Arc<SpamFilter>) -> JobResult {
    let settings = spam_filter.settings();
    let state = match Scanner::parse(&settings.antivirus) {
        None => ScannerState::Unprobed,
        Some(scanner) => {
            let message = futures_util::stream::iter([Ok::<_, std::io::Error>(PROBE.to_vec())]);
            let scanned =
                Box::pin(scanner.scan(message, PROBE.len(), settings.antivirus_timeout.get())).await;
            scanned
                .map_or_else(|error| ScannerState::Failing(error.to_string()), |_| ScannerState::Responding)
        }
    };
    *spam_filter.scanner_state.lock() = state;
    Ok(Done)
}
