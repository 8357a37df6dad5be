//! ENABLE (RFC 9051 §6.3.1, RFC 5161). Unknown capabilities are ignored.

use super::super::core::{Core, Next, Outcome};
use crate::codec::command::{Enable, Tag};

pub(super) fn start(core: &mut Core, tag: Tag, what: &[Enable]) -> Next {
    let mut now = Vec::new();
    // QRESYNC implies CONDSTORE, which must still be reported if it is named too.
    let (qresync, others): (Vec<_>, Vec<_>) = what.iter().partition(|one| **one == Enable::QResync);
    for one in others.into_iter().chain(qresync) {
        let (on, name) = match one {
            Enable::Imap4Rev2 => (std::mem::replace(&mut core.enabled.rev2, true), "IMAP4rev2"),
            Enable::Utf8Accept => (std::mem::replace(&mut core.enabled.utf8, true), "UTF8=ACCEPT"),
            Enable::UidOnly => (std::mem::replace(&mut core.enabled.uid_only, true), "UIDONLY"),
            Enable::CondStore => (!core.enable_condstore(), "CONDSTORE"),
            Enable::QResync => {
                core.enable_condstore();
                (std::mem::replace(&mut core.enabled.qresync, true), "QRESYNC")
            }
            Enable::Other(_) => continue,
        };
        if !on {
            now.push(name);
        }
    }
    core.encoder.enabled(&now);
    Outcome::ok("ENABLE completed").of(tag)
}
