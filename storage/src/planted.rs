//! Deliberate bugs that the simulator must detect: `estafette-chaos sim --planted NAME`. They are
//! compiled only with the `planted` feature, which releases never enable.
//!
//! A bug is inactive until the program calls [`activate`], and only the simulator does. The quick
//! build of the server can therefore share this crate with the tests (decision 082).

use std::sync::OnceLock;

/// The name of the bug that is active in this process.
static ACTIVE: OnceLock<String> = OnceLock::new();

/// The names of all planted bugs.
pub const NAMES: [&str; 28] = [
    "answer-before-write",
    "applied-not-noted",
    "body-not-sent",
    "content-not-synced",
    "cut-link-stays",
    "delivery-forgotten",
    "final-pass-skipped",
    "fresh-does-not-ask",
    "holds-stay-after-truncation",
    "lead-returns-at-once",
    "local-clock",
    "local-uids",
    "modseq-stands",
    "one-clock-purges",
    "probe-is-small",
    "ready-without-leader-link",
    "recent-outlives-snapshot",
    "redo-not-replayed",
    "reference-stays",
    "repair-never-rewinds",
    "rollback-ignored",
    "slow-disk-leads",
    "snapshot-without-queue",
    "sync-left-out",
    "uncallable-node-leads",
    "verdict-ignored",
    "vote-not-stored",
    "wrong-clock-stamps",
];

/// Activates one of [`NAMES`] until the process ends. Later calls have no effect.
pub fn activate(name: &str) {
    ACTIVE.get_or_init(|| name.to_owned());
}

/// Returns whether the named bug is active in this process.
#[must_use]
pub fn is(name: &str) -> bool {
    ACTIVE.get().is_some_and(|active| active == name)
}
