//! CAPABILITY (RFC 9051 §6.1.1). The list depends on the state of the session.

use super::super::core::{Core, Next, Outcome};
use crate::codec::command::Tag;
use estafette_sasl::Mechanism;

/// The capabilities in every state. Some clients read them only before login. One that misses MOVE
/// or UIDPLUS falls back to a plain EXPUNGE, which also removes other `\Deleted` messages.
const ALWAYS: &[&str] = &[
    "IMAP4rev1",
    "IMAP4rev2",
    "LITERAL+",
    "SASL-IR",
    "ID",
    "ENABLE",
    "IDLE",
    "NAMESPACE",
    "UNSELECT",
    "UIDPLUS",
    "MOVE",
    "CHILDREN",
    "LIST-EXTENDED",
    "LIST-STATUS",
    "SPECIAL-USE",
    "CREATE-SPECIAL-USE",
    "STATUS=SIZE",
    "ESEARCH",
    "SEARCHRES",
    "WITHIN",
    "SORT",
    "SORT=DISPLAY",
    "THREAD=REFERENCES",
    "THREAD=ORDEREDSUBJECT",
    "PARTIAL",
    "MULTISEARCH",
    "NOTIFY",
    "INPROGRESS",
    "MULTIAPPEND",
    "CATENATE",
    "REPLACE",
    "BINARY",
    "PREVIEW",
    "METADATA",
    "ACL",
    "RIGHTS=texk",
    "LIST-MYRIGHTS",
    "CONDSTORE",
    "QRESYNC",
    "UIDONLY",
    "OBJECTID",
    "SAVEDATE",
    "UTF8=ACCEPT",
    "QUOTA",
    "QUOTA=RES-STORAGE",
    "QUOTA=RES-MESSAGE",
];

/// The capabilities in the state of the session.
pub(in super::super) fn names(core: &Core) -> Vec<String> {
    let mut names: Vec<String> = ALWAYS.iter().map(|name| (*name).to_owned()).collect();
    if core.account.is_some() {
        names.push(format!("APPENDLIMIT={}", core.append_limit()));
        let optional = [
            ("COMPRESS=DEFLATE", core.config.compress),
            ("UNAUTHENTICATE", core.can_unauthenticate()),
            ("JMAPACCESS", core.jmap_url().is_some()),
        ];
        names.extend(optional.iter().filter(|(_, offered)| *offered).map(|(name, _)| (*name).to_owned()));
        return names;
    }
    if core.can_start_tls() {
        names.push("STARTTLS".to_owned());
    }
    if core.may_log_in() {
        names.extend(
            Mechanism::names(core.config.offer_scram && !core.config.hide_scram, core.config.offer_bearer)
                .iter()
                .map(|name| format!("AUTH={name}")),
        );
    } else {
        names.push("LOGINDISABLED".to_owned());
    }
    names
}

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    let names = names(core);
    core.encoder.capability(&names);
    Outcome::ok("CAPABILITY completed").of(tag)
}
