//! The `[login]` section of the settings.

use estafette_types::{OutOfRange, check_range};
use serde::{Deserialize, Serialize};

/// Authenticator.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Allow passwords on connections without TLS.
    pub allow_plaintext: bool,
    /// Failed logins from one address within the window after which it is refused.
    pub failures_per_address: u32,
    /// The window in which failures count.
    pub failure_window_seconds: u64,
    /// The answer to a failed login is held back by this, doubled with each further failure.
    pub failure_delay_ms: u64,
    /// At most this.
    pub failure_delay_max_ms: u64,
    /// Passwords that may be checked at the same time; each check takes the memory below.
    pub checks_at_once: usize,
    /// How long a password that was right is known without another check; 0 turns that off.
    pub cache_seconds: u64,
    /// Accounts of which it is known.
    pub cache_entries: usize,
    /// Memory of one password hash (Argon2id).
    pub argon2_memory_kib: u32,
    /// Passes of one password hash.
    pub argon2_passes: u32,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            allow_plaintext: false,
            failures_per_address: 20,
            failure_window_seconds: 900,
            failure_delay_ms: 500,
            failure_delay_max_ms: 8_000,
            checks_at_once: 2,
            cache_seconds: 300,
            cache_entries: 100_000,
            argon2_memory_kib: 19_456,
            argon2_passes: 2,
        }
    }
}

impl Settings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// The first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("login.checks_at_once", self.checks_at_once >= 1, "1 or more")?;
        check_range("login.cache_seconds", self.cache_seconds <= 86_400, "0 to 86400")?;
        check_range("login.cache_entries", self.cache_entries <= 10_000_000, "0 to 10000000")?;
        check_range(
            "login.argon2_memory_kib",
            (8..=4_194_304).contains(&self.argon2_memory_kib),
            "8 to 4194304",
        )?;
        check_range("login.argon2_passes", (1..=100).contains(&self.argon2_passes), "1 to 100")
    }
}
