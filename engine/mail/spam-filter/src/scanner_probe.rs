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
    jobs.restart_on(&spam_filter.scanner_changed, spam_filter, |spam_filter, jobs| {
        jobs.add(Job::every("virus-scanner-probe", PROBE_INTERVAL).at_once(), spam_filter, probe);
    });
}

/// Has the scanner examine a message, because a quiet server would otherwise not notice its failure.
async fn probe(spam_filter: Arc<SpamFilter>) -> JobResult {
    let settings = spam_filter.settings();
    let state = if settings.antivirus.is_empty() {
        ScannerState::Unprobed
    } else {
        test_scanner(&settings).await.map_or_else(ScannerState::Failing, |_| ScannerState::Responding)
    };
    *spam_filter.scanner_state.lock() = state;
    Ok(Done)
}

/// Has the scanner of `settings` examine a harmless message. Returns the result in a sentence.
///
/// # Errors
/// A sentence that says why the scan has failed.
#[crate::boxed]
pub async fn test_scanner(settings: &crate::Settings) -> Result<String, String> {
    let scanner = Scanner::parse(&settings.antivirus).ok_or("filter.antivirus is empty")?;
    let message = futures_util::stream::iter([Ok::<_, std::io::Error>(PROBE.to_vec())]);
    let scanned = scanner.scan(message, PROBE.len(), settings.antivirus_timeout.get()).await;
    scanned.map_err(|error| error.to_string())?;
    Ok(format!("clamd at {} has scanned a test message.", settings.antivirus))
}
