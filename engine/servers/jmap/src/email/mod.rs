//! Emails, threads and search snippets (RFC 8621 §3 to §5).

mod authors;
pub(crate) mod destroyed;
mod get;
mod query;
mod set;
mod sort;

pub(crate) use get::{get, get_threads, parse};
pub(crate) use query::{get_snippets, query, query_changes};
pub(crate) use set::{import, set};

use estafette_mailbox::{Flags, SystemFlags};
use estafette_types::Keyword;

/// The keywords that are system flags in IMAP (RFC 8621 §4.1.1).
const SYSTEM_KEYWORDS: [(&str, SystemFlags); 4] = [
    ("$seen", SystemFlags::SEEN),
    ("$flagged", SystemFlags::FLAGGED),
    ("$answered", SystemFlags::ANSWERED),
    ("$draft", SystemFlags::DRAFT),
];

fn system_flag(keyword: &Keyword) -> Option<SystemFlags> {
    SYSTEM_KEYWORDS.iter().find(|(name, _)| *name == keyword.as_str()).map(|(_, flag)| *flag)
}

pub(crate) fn flags_of(keywords: Vec<Keyword>) -> Flags {
    let mut flags = Flags::default();
    for keyword in keywords {
        match system_flag(&keyword) {
            Some(flag) => flags.system = flags.system.with(flag),
            None if flags.keywords.contains(&keyword) => {}
            None => flags.keywords.push(keyword),
        }
    }
    flags
}

pub(crate) fn has_keyword(flags: &Flags, keyword: &Keyword) -> bool {
    system_flag(keyword).map_or_else(|| flags.keywords.contains(keyword), |flag| flags.system.has(flag))
}

/// An IMAP keyword that is spelled like one of [`SYSTEM_KEYWORDS`] is not that flag, and is left out.
fn keywords_of(flags: &Flags) -> impl Iterator<Item = String> {
    let system = SYSTEM_KEYWORDS.iter().filter(|(_, flag)| flags.system.has(*flag));
    let others = flags.keywords.iter().map(|keyword| keyword.as_str().to_ascii_lowercase());
    let others = others.filter(|keyword| SYSTEM_KEYWORDS.iter().all(|(name, _)| name != keyword));
    system.map(|(name, _)| (*name).to_owned()).chain(others)
}
