//! The optional capabilities, and the set of those that an operator has withdrawn.
//!
//! Invariant: a capability is offered only together with all that its RFC builds on.

use crate::codec::command::{AppendPart, CommandBody};
use crate::codec::order::Order;
use std::collections::BTreeSet;

/// The optional capabilities of every state. Some clients read them only before login. One that misses
/// MOVE or UIDPLUS falls back to a plain EXPUNGE, which also removes other `\Deleted` messages.
pub(super) const IN_EVERY_STATE: &[&str] = &[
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

/// The optional capabilities that depend on the state of the session or on other settings.
const CONDITIONAL: &[&str] = &[
    "APPENDLIMIT",
    "SAVELIMIT",
    "COMPRESS=DEFLATE",
    "UNAUTHENTICATE",
    "JMAPACCESS",
    "AUTH=LOGIN",
    "AUTH=SCRAM-SHA-256",
    "AUTH=OAUTHBEARER",
    "AUTH=XOAUTH2",
];

/// The extensions that are a part of IMAP4rev2 (RFC 9051 appendix E).
const PARTS_OF_REV2: &[&str] = &[
    "BINARY",
    "CHILDREN",
    "ENABLE",
    "ESEARCH",
    "IDLE",
    "LIST-EXTENDED",
    "LIST-STATUS",
    "LITERAL+",
    "MOVE",
    "NAMESPACE",
    "SASL-IR",
    "SEARCHRES",
    "SPECIAL-USE",
    "STATUS=SIZE",
    "UIDPLUS",
    "UNSELECT",
];

/// Each capability with those that it needs.
const NEEDS: &[(&str, &[&str])] = &[
    ("IMAP4rev2", PARTS_OF_REV2),
    ("ACL", &["RIGHTS=texk"]),
    ("JMAPACCESS", &["OBJECTID"]),
    ("LIST-MYRIGHTS", &["ACL", "LIST-EXTENDED"]),
    ("LIST-STATUS", &["LIST-EXTENDED"]),
    ("MULTISEARCH", &["ESEARCH"]),
    ("PARTIAL", &["ESEARCH"]),
    ("QRESYNC", &["CONDSTORE", "ENABLE"]),
    ("QUOTA=RES-MESSAGE", &["QUOTA"]),
    ("QUOTA=RES-STORAGE", &["QUOTA"]),
    ("RIGHTS=texk", &["ACL"]),
    ("SEARCHRES", &["ESEARCH"]),
    ("SORT=DISPLAY", &["SORT"]),
    ("UIDONLY", &["ENABLE"]),
    ("UTF8=ACCEPT", &["ENABLE"]),
];

/// The capabilities that a session neither announces nor enables. By default there are none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Withdrawn(BTreeSet<&'static str>);

impl Withdrawn {
    /// The names of all capabilities that can be withdrawn.
    pub fn optional() -> impl Iterator<Item = &'static str> {
        IN_EVERY_STATE.iter().chain(CONDITIONAL).copied()
    }

    /// Finds an optional capability by its name in any case.
    pub fn find(name: &str) -> Option<&'static str> {
        Withdrawn::optional().find(|known| known.eq_ignore_ascii_case(name))
    }

    /// Withdraws the optional capabilities among `names`, and all that need one of them.
    pub fn of<'a>(names: impl IntoIterator<Item = &'a str>) -> Withdrawn {
        let mut all: BTreeSet<&str> = names.into_iter().filter_map(Withdrawn::find).collect();
        while let Some((name, _)) = NEEDS
            .iter()
            .find(|(name, needs)| !all.contains(name) && needs.iter().any(|one| all.contains(one)))
        {
            all.insert(name);
        }
        Withdrawn(all)
    }

    /// Whether a capability is withdrawn. `name` is spelled as the server announces it, without a number.
    pub fn has(&self, name: &str) -> bool {
        self.0.contains(name)
    }

    /// Returns a withdrawn capability that a command needs, if there is one.
    pub(super) fn needed_by(&self, body: &CommandBody) -> Option<&'static str> {
        use CommandBody as C;
        let needed = match body {
            C::Acl { .. } => "ACL",
            C::Append(append) => {
                let mut parts = append.messages.iter().flat_map(|message| &message.content);
                if self.has("CATENATE") && parts.any(|part| matches!(part, AppendPart::Url(_))) {
                    "CATENATE"
                } else if append.messages.len() > 1 {
                    "MULTIAPPEND"
                } else {
                    return None;
                }
            }
            C::Authenticate(what) => Withdrawn::find(&format!("AUTH={}", what.mechanism))?,
            C::Compress => "COMPRESS=DEFLATE",
            C::Enable(_) => "ENABLE",
            C::Expunge(Some(_)) => "UIDPLUS",
            C::Fetch(fetch) if fetch.changed_since.is_some() => "CONDSTORE",
            C::GetJmapAccess => "JMAPACCESS",
            C::GetMetadata(_) | C::SetMetadata(_) => "METADATA",
            C::GetQuota(_) | C::GetQuotaRoot(_) | C::SetQuota { .. } => "QUOTA",
            C::Id(_) => "ID",
            C::Idle => "IDLE",
            C::Move { .. } => "MOVE",
            C::MultiSearch(_) => "MULTISEARCH",
            C::Namespace => "NAMESPACE",
            C::Notify(_) => "NOTIFY",
            C::Order { order: Order::Sort(_), .. } => "SORT",
            C::Order { order: Order::OrderedSubject, .. } => "THREAD=ORDEREDSUBJECT",
            C::Order { order: Order::References, .. } => "THREAD=REFERENCES",
            C::Replace(_) => "REPLACE",
            C::Select(select) | C::Examine(select) if select.condstore => "CONDSTORE",
            C::Store(store) if store.unchanged_since.is_some() => "CONDSTORE",
            C::Unauthenticate => "UNAUTHENTICATE",
            C::Unselect => "UNSELECT",
            _ => return None,
        };
        self.has(needed).then_some(needed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_needs_a_withdrawn_capability_goes_with_it() {
        let all = |name| Withdrawn::of([name]).0.into_iter().collect::<Vec<_>>();
        assert_eq!(all("condstore"), ["CONDSTORE", "QRESYNC"]);
        assert_eq!(all("imap4REV2"), ["IMAP4rev2"]);
        assert_eq!(all("RIGHTS=texk"), ["ACL", "LIST-MYRIGHTS", "RIGHTS=texk"]);
        assert_eq!(all("ENABLE"), ["ENABLE", "IMAP4rev2", "QRESYNC", "UIDONLY", "UTF8=ACCEPT"]);
        assert!(all("IMAP4rev1").is_empty());
    }

    #[test]
    fn dependencies_name_optional_capabilities() {
        for name in NEEDS.iter().flat_map(|(name, needs)| needs.iter().chain([name])) {
            assert_eq!(Withdrawn::find(name), Some(*name));
        }
    }
}
