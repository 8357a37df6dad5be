//! The migration of a domain from another server, one account at a time.

use crate::{ImapSecurity, named_enum};
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// Which server is responsible for the mail of a domain.
    #[derive(Default)]
    pub enum DomainState {
        /// Accounts can be set up and filled, but mail follows the MX records.
        Preparing = (1, "preparing"),
        /// The mail and logins of unmoved accounts and unknown names go to the old server.
        Migrating = (2, "migrating"),
        /// This server has all accounts.
        #[default]
        Live = (0, "live"),
    }
}

named_enum! {
    /// How far an account has come on its way from the old server.
    #[derive(Default)]
    pub enum MigrationPhase {
        /// The account is on the old server.
        #[default]
        Unmoved = (0, "unmoved"),
        /// The account waits for its turn.
        Queued = (1, "queued"),
        /// Its mail is being copied, while it stays in use on the old server.
        Copying = (2, "copying"),
        /// The rest is being copied and compared. New mail and logins wait.
        Switching = (3, "switching"),
        /// The account is on this server.
        Moved = (4, "moved"),
        /// The copy or the comparison has failed, and the account stays on the old server.
        Failed = (5, "failed"),
    }
}

named_enum! {
    /// How far the move of all domains of an old server has come.
    #[derive(Default)]
    pub enum WavesPhase {
        /// No move was requested, or it was cancelled.
        #[default]
        Idle = (0, "idle"),
        /// The accounts are being moved, wave after wave.
        Moving = (1, "moving"),
        /// No account is copied. Late arrivals are still collected.
        Paused = (2, "paused"),
        /// Every account was tried.
        Ended = (3, "ended"),
    }
}

impl MigrationPhase {
    /// Whether a move has begun and not ended.
    pub fn is_active(self) -> bool {
        matches!(self, MigrationPhase::Queued | MigrationPhase::Copying | MigrationPhase::Switching)
    }
}

/// The IMAP, POP3 or submission service of an old server.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct OldService {
    /// The TCP port.
    #[n(0)] pub port: u16,
    /// The protection of the connection.
    #[n(1)] pub security: ImapSecurity,
}
