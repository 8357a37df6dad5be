//! Deliberate bugs that the simulator must detect: `estafette-chaos sim --planted NAME`. They are
//! compiled only with the `planted` feature, which releases never enable.

use std::sync::OnceLock;

/// The environment variable that selects the bug.
const VARIABLE: &str = "ESTAFETTE_PLANTED";

/// The names of all planted bugs.
pub const NAMES: [&str; 18] = [
    "answer-before-write",
    "applied-not-noted",
    "body-not-sent",
    "delivery-forgotten",
    "final-pass-skipped",
    "fresh-does-not-ask",
    "holds-stay-after-truncation",
    "local-clock",
    "local-uids",
    "modseq-stands",
    "recent-outlives-snapshot",
    "reference-stays",
    "repair-never-rewinds",
    "rollback-ignored",
    "snapshot-without-queue",
    "sync-left-out",
    "verdict-ignored",
    "vote-not-stored",
];

/// Returns whether the named bug is active in this process.
#[must_use]
pub fn is(name: &str) -> bool {
    static PLANTED: OnceLock<Option<String>> = OnceLock::new();
    PLANTED.get_or_init(|| std::env::var(VARIABLE).ok()).as_deref() == Some(name)
}
