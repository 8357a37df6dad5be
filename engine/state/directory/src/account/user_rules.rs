//! User rules: an account's Bcc lists, autoresponders and Sieve script, stored as one record.
//!
//! The proposing node parses a script first. A node of another version that cannot parse it skips
//! the script and delivers to the inbox.

use crate::model::Destination;
use crate::store::references::{IdMap, References};
use estafette_record::{Decode, Encode};
use estafette_sieve::Script;
use estafette_types::Address;
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The most autoresponders of one account.
pub(crate) const RESPONDERS_MAX: usize = 100;
/// The longest reply text, in bytes.
pub(crate) const TEXT_MAX_BYTES: usize = 32 * 1024;
/// The largest encoded size of an account's user rules, in bytes.
pub(crate) const USER_RULES_MAX_BYTES: usize = 256 * 1024;
/// The most Bcc recipients of one address.
pub(crate) const BCC_MAX: usize = 100;
/// The most keywords of an autoresponder.
pub(crate) const WORDS_MAX: usize = 100;
/// The highest limit on daily replies to one address.
pub(crate) const PER_DAY_MAX: u32 = 100;
/// The most addresses that an autoresponder may track.
pub const TRACKED_MAX: u32 = 1000;
/// The most attachments of a reply.
pub(crate) const FILES_MAX: usize = 20;

/// The rules that are applied to an account's incoming mail.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct UserRules {
    /// The Bcc recipients of each address, by lower-case local part.
    #[n(0)] pub bcc: BTreeMap<String, Vec<Destination>>,
    /// The autoresponders, by name.
    #[n(1)] pub responders: BTreeMap<String, AutoReplyRule>,
    /// The account's active Sieve script; see [`crate::SieveScripts`] for the others.
    #[n(2)] pub rules: Option<SieveScript>,
}

/// An autoresponder (RFC 3834).
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AutoReplyRule {
    /// Whether replies are sent.
    #[n(0)] pub enabled: bool,
    /// The start of the active period, in milliseconds since the Unix epoch.
    #[n(1)] pub from_ms: Option<u64>,
    /// The exclusive end of the active period, in milliseconds since the Unix epoch.
    #[n(2)] pub until_ms: Option<u64>,
    /// Reply only if the subject or text contains one of these keywords. If empty, reply to all
    /// mail.
    #[n(3)] pub words: Vec<String>,
    /// The reply's subject. If `None`, it is derived from the original subject.
    #[n(4)] pub subject: Option<String>,
    /// The reply's `Reply-To` address.
    #[n(5)] pub reply_to: Option<Address>,
    /// The reply's body.
    #[n(6)] pub text: String,
    /// Whether the body is HTML.
    #[n(7)] pub is_html: bool,
    /// The names of the account's stored files to attach.
    #[n(8)] pub files: Vec<String>,
    /// The most replies to one address per day.
    #[n(9)] pub per_day: u32,
    /// The minimum interval between replies to one address, in milliseconds.
    #[n(10)] pub interval_ms: u64,
    /// The most addresses for which past replies are tracked.
    #[n(11)] pub max_tracked: u32,
    /// A recipient who also gets the mail while the autoresponder is active.
    #[n(12)] pub forward_to: Option<Destination>,
}

impl Default for AutoReplyRule {
    fn default() -> AutoReplyRule {
        AutoReplyRule {
            enabled: true,
            from_ms: None,
            until_ms: None,
            words: Vec::new(),
            subject: None,
            reply_to: None,
            text: String::new(),
            is_html: false,
            files: Vec::new(),
            per_day: 10,
            interval_ms: 10 * 60 * 1000,
            max_tracked: 1000,
            forward_to: None,
        }
    }
}

impl AutoReplyRule {
    /// Whether the autoresponder is enabled and within its active period.
    pub fn is_due(&self, now_ms: u64) -> bool {
        let has_begun = self.from_ms.is_none_or(|from| from <= now_ms);
        self.enabled && has_begun && self.until_ms.is_none_or(|until| now_ms < until)
    }
}

/// A Sieve script (RFC 5228), parsed on first use.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub struct SieveScript {
    #[n(0)] text: String,
    #[cbor(skip)] script: OnceLock<Option<Script>>,
}

impl SieveScript {
    /// Wraps the source text without parsing it.
    pub fn new(text: String) -> SieveScript {
        SieveScript { text, script: OnceLock::new() }
    }

    /// The source text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether [`SieveScript::script`] has been called. The first call can take tens of milliseconds.
    pub fn is_parsed(&self) -> bool {
        self.script.get().is_some()
    }

    /// The parsed script; `None` if this version cannot parse it.
    pub fn script(&self) -> Option<&Script> {
        self.script.get_or_init(|| self.text.parse().ok()).as_ref()
    }
}

impl PartialEq for SieveScript {
    fn eq(&self, other: &SieveScript) -> bool {
        self.text == other.text
    }
}

impl Eq for SieveScript {}

impl UserRules {
    /// All Bcc recipients and autoresponder forwards.
    pub(crate) fn destinations(&self) -> impl Iterator<Item = &Destination> {
        let forwards = self.responders.values().filter_map(|responder| responder.forward_to.as_ref());
        self.bcc.values().flatten().chain(forwards)
    }

    /// The encoded size in bytes.
    pub(crate) fn bytes(&self) -> usize {
        estafette_record::encode(self).len()
    }

    /// Whether no rule is set.
    pub(crate) fn is_empty(&self) -> bool {
        self.bcc.is_empty() && self.responders.is_empty() && self.rules.is_none()
    }
}

impl References for UserRules {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.bcc.retain(|_, to| to.translate(ids) && !to.is_empty());
        self.responders.values_mut().all(|rule| rule.forward_to.translate(ids)) && !self.is_empty()
    }
}
