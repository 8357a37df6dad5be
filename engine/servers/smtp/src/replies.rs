//! Maps delivery problems and internal errors to SMTP replies.

use estafette_delivery::Problem;
use estafette_mailstore::Error;
use estafette_raft::Obstacle;
use estafette_smtp::Reply;
use std::sync::Arc;

/// Returns the SMTP or LMTP reply for a failed recipient.
pub(crate) fn of_problem(problem: &Problem) -> Reply {
    match problem {
        Problem::Unknown => Reply::new(550, (5, 1, 1), "Recipient address rejected: User unknown"),
        Problem::NotLocal => Reply::new(550, (5, 7, 1), "Relay access denied"),
        Problem::Disabled => Reply::new(550, (5, 2, 1), "Recipient address rejected: Mailbox disabled"),
        Problem::Suspended => {
            Reply::new(450, (4, 2, 1), "Recipient address rejected: Domain suspended, try again later")
        }
        Problem::Bounce => Reply::new(550, (5, 7, 1), "Recipient address rejected: Access denied"),
        Problem::Restricted => Reply::new(
            550,
            (5, 7, 2),
            "Recipient address rejected: Sender is not allowed to write to this list",
        ),
        Problem::Rejected(reason) => Reply::new(550, (5, 7, 1), reason.clone()),
        Problem::Unverified => {
            Reply::new(450, (4, 1, 1), "Recipient address rejected: unverified address, try again later")
        }
        Problem::RelayLoop => {
            Reply::new(450, (4, 4, 6), "Routing loop detected: mail returns from the old server")
        }
        Problem::Unfiltered => Reply::new(451, (4, 3, 0), "Content filter unavailable, try again later"),
        Problem::Loop | Problem::TooMany => {
            Reply::new(550, (5, 4, 6), "Recipient address rejected: Mail forwarding loop")
        }
        Problem::Srs(error) => Reply::new(550, (5, 1, 1), format!("Recipient address rejected: {error}")),
        Problem::OverQuota => over_quota(),
        Problem::MailboxFull => Reply::new(452, (4, 2, 2), "Mailbox full, try again later"),
        Problem::SendingLimit => Reply::new(450, (4, 4, 5), "Forwarding limit exceeded, try again later"),
        Problem::JournalFull => Reply::new(452, (4, 3, 1), "The mail cannot be archived, try again later"),
        Problem::DiskFull => disk_full(),
        Problem::Fault(error) => {
            match error.is_fatal() {
                true => tracing::error!(%error, "cannot accept message"),
                false => tracing::warn!(%error, "message deferred"),
            }
            temporary()
        }
    }
}

/// The client is to name the recipient in another transaction (RFC 5321 §4.5.3.1.10).
pub(crate) fn separate_transaction() -> Reply {
    Reply::new(452, (4, 5, 3), "Too many recipients: send to this one in a separate transaction")
}

/// Ordinary mail to an SRS address is not relayed.
pub(crate) fn not_a_bounce() -> Reply {
    Reply::new(550, (5, 7, 1), "Recipient address rejected: SRS addresses accept only bounces")
}

/// The reply for a failure of the store or of a shard.
pub(crate) fn of_error(error: Error) -> Reply {
    of_problem(&if error.is_disk_full() { Problem::DiskFull } else { Problem::Fault(Arc::new(error)) })
}

/// The local directory replica may lag, and the read barrier failed (4.4.3, directory server
/// failure).
pub(crate) fn directory_unavailable(error: &estafette_raft::Error) -> Reply {
    tracing::warn!(%error, "directory read barrier failed");
    Reply::new(451, (4, 4, 3), "Temporary lookup failure, try again later")
}

/// This node defers all mail, because of its health (4.3.2, system not accepting network messages) or
/// else because it has no quorum (4.4.1, no answer from host).
pub(crate) fn deferred(obstacle: Option<Obstacle>) -> Reply {
    match obstacle {
        Some(Obstacle::SlowDisk { .. }) => {
            Reply::new(451, (4, 3, 2), "Service unavailable: slow disk, try another server")
        }
        Some(Obstacle::WrongClock { .. }) => {
            Reply::new(451, (4, 3, 2), "Service unavailable: wrong clock, try another server")
        }
        _ => Reply::new(451, (4, 4, 1), "Service unavailable: no cluster quorum, try another server"),
    }
}

/// The server hosts no domain (4.3.5, system incorrectly configured). It may have lost its data, so a
/// permanent refusal could bounce mail that another node would take.
pub(crate) fn no_domains() -> Reply {
    Reply::new(451, (4, 3, 5), "Server configuration problem: no domain is hosted, try again later")
}

/// Credentials cannot be verified at the moment (RFC 4954 §6).
pub(crate) fn login_unavailable() -> Reply {
    Reply::new(454, (4, 7, 0), "Temporary authentication failure")
}

/// The account is over quota. The text is part of the product's documented behaviour.
pub(crate) fn over_quota() -> Reply {
    Reply::new(452, (4, 2, 2), "temporary failure: user overquota")
}

/// The disk is nearly full. Mail is deferred, while reads continue.
pub(crate) fn disk_full() -> Reply {
    Reply::new(452, (4, 3, 1), "Insufficient system storage")
}

/// A transient internal error.
pub(crate) fn temporary() -> Reply {
    Reply::new(451, (4, 3, 0), "Temporary local problem, try again later")
}
