//! ENABLE (RFC 9051 §6.3.1, RFC 5161). Unknown and withdrawn capabilities are ignored.

use super::super::core::{Core, Next, Outcome};
use crate::codec::command::{Enable, Tag};

pub(super) fn start(core: &mut Core, tag: Tag, what: &[Enable]) -> Next {
    let mut now = Vec::new();
    // QRESYNC implies CONDSTORE, which must still be reported if it is named too.
    let (qresync, others): (Vec<_>, Vec<_>) = what.iter().partition(|one| **one == Enable::QResync);
    for one in others.into_iter().chain(qresync) {
        let name = match one {
            Enable::Imap4Rev2 => "IMAP4rev2",
            Enable::Utf8Accept => "UTF8=ACCEPT",
            Enable::UidOnly => "UIDONLY",
            Enable::CondStore => "CONDSTORE",
            Enable::QResync => "QRESYNC",
            Enable::Other(_) => continue,
        };
        if !core.config.withdrawn.has(name) && enable(core, one) {
            now.push(name);
        }
    }
    core.encoder.enabled(&now);
    Outcome::ok("ENABLE completed").of(tag)
}

/// Returns false if the capability was already enabled.
fn enable(core: &mut Core, capability: &Enable) -> bool {
    let flag = match capability {
        Enable::Imap4Rev2 => &mut core.enabled.rev2,
        Enable::Utf8Accept => &mut core.enabled.utf8,
        Enable::UidOnly => &mut core.enabled.uid_only,
        Enable::CondStore => return core.enable_condstore(),
        Enable::QResync => {
            core.enable_condstore();
            &mut core.enabled.qresync
        }
        Enable::Other(_) => return false,
    };
    !std::mem::replace(flag, true)
}
