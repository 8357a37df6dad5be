//! The state that all commands of a session share: settings, authentication, the selected mailbox
//! and the output.
//!
//! Invariant: a mailbox can be selected only after login. This module contains no logic of
//! individual commands.

use super::commands::Pending;
use super::commands::notify::Notify;
use super::compression::Compression;
use super::config::Config;
use super::flags::{Flags, SystemFlags};
use super::progress::Running;
use super::request::{Failure, Request, Response};
use super::view::View;
use crate::codec::Dialect;
use crate::codec::command::Tag;
use crate::codec::encode::Encoder;
use crate::codec::fault::Fault;
use crate::codec::fetch_encode::FetchWriter;
use crate::codec::flag::Keyword;
use crate::codec::response::{Code, Condition};
use crate::codec::sequence::NumberSet;
use bytes::Bytes;
use estafette_machine::{Now, SpoolHandle, Tls};
use estafette_sasl::Exchange;
use estafette_types::{FolderNaming, ModSeq, Rights, Uid, UidSet};
use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::Arc;

/// The hierarchy delimiter of stored names. The codec translates those of the client.
pub(crate) const DELIMITER: char = '/';

/// The part of a session that its commands work with.
#[derive(Debug)]
pub(crate) struct Core {
    pub(crate) config: Arc<Config>,
    pub(crate) now: Now,
    /// The output of the current step.
    pub(crate) encoder: Encoder,
    /// Output that precedes the contents of the encoder.
    pieces: Vec<Bytes>,
    /// The bytes passed to the driver since its buffer last drained.
    pub(crate) unsent: usize,
    pub(crate) tls: Option<Tls>,
    /// Present after COMPRESS.
    pub(crate) compression: Option<Box<Compression>>,
    /// Whether one node has authenticated the client and another one serves it.
    pub(crate) proxied: bool,
    /// Whether ID may name the client, which ends with the login.
    pub(crate) trusts_proxy: bool,
    /// The client that ID has named, until the driver takes it.
    pub(crate) named_client: Option<Box<SocketAddr>>,
    /// Present after the login.
    pub(crate) account: Option<Account>,
    /// The selected mailbox.
    pub(crate) view: Option<View>,
    pub(crate) enabled: Enabled,
    /// Present after the first NOTIFY.
    pub(crate) notify: Option<Box<Notify>>,
    /// Present during a command that may need INPROGRESS.
    pub(crate) running: Option<Box<Running>>,
    pub(crate) login_failures: u32,
    pub(crate) bad_commands: u32,
    /// The spools of the messages in the command that is being read.
    pub(crate) spool_handles: Vec<SpoolHandle>,
    /// The reason why the backend could not spool the last part.
    pub(crate) spool_failure: Option<Fault>,
}

/// The authenticated account.
#[derive(Debug)]
pub(crate) struct Account {
    /// The largest message that APPEND takes.
    pub(crate) append_limit: u64,
    /// Whether the credentials are also valid for JMAP.
    pub(crate) jmap_access: bool,
}

/// The extensions that the client has enabled, by ENABLE (RFC 5161) or implicitly.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Enabled {
    pub(crate) condstore: bool,
    pub(crate) qresync: bool,
    pub(crate) rev2: bool,
    pub(crate) utf8: bool,
    pub(crate) uid_only: bool,
}

/// The action that follows a step of a command.
#[derive(Debug)]
pub(crate) enum Next {
    /// Send pending mailbox updates, then the tagged response.
    Finish(Finished),
    /// Send the tagged response; the updates have been sent.
    Done(Finished),
    /// The tagged response has been sent.
    Completed(Condition),
    /// Send a request to the backend.
    Request(Request, Pending),
    /// Send the challenge and read one line (AUTHENTICATE).
    Challenge(Tag, Exchange),
    /// Wait for changes and for DONE.
    Idle(Tag),
    /// Continue in a new piece of work, once the client has read enough of the output.
    Drain(Pending),
    /// Start the TLS handshake.
    StartTls,
    /// Send the output, and then start compression.
    Compress,
    /// Send the output, and then treat the connection as a new one.
    Unauthenticated,
    /// Send BYE and the tagged OK, then close.
    Logout(Tag),
    /// Send BYE with this text and close.
    Bye(&'static str),
    /// Close without BYE, because the last response is incomplete.
    Abort,
}

/// A completed command whose tagged response has not been sent.
#[derive(Debug)]
pub(crate) struct Finished {
    pub(crate) tag: Tag,
    pub(crate) outcome: Outcome,
    /// Whether EXPUNGE responses may precede it (RFC 9051 §7.5.1).
    pub(crate) expunges: bool,
    /// How to check for mailbox changes.
    pub(crate) sync_mode: SyncMode,
}

/// When and how the backend is queried for mailbox changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SyncMode {
    /// Only if changes are known to be pending.
    IfPending,
    /// Always, from this node's state.
    Local,
    /// Always, with a linearizable read, because the client is polling.
    Linearizable,
}

/// The condition, code and text of a tagged response.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) condition: Condition,
    pub(crate) code: Option<Code>,
    pub(crate) text: Cow<'static, str>,
}

impl Outcome {
    pub(crate) fn ok(text: &'static str) -> Outcome {
        Outcome { condition: Condition::Ok, code: None, text: text.into() }
    }

    pub(crate) fn no(code: Option<Code>, text: &'static str) -> Outcome {
        Outcome { condition: Condition::No, code, text: text.into() }
    }

    pub(crate) fn bad(text: &'static str) -> Outcome {
        Outcome { condition: Condition::Bad, code: None, text: text.into() }
    }

    pub(crate) fn with(self, code: Code) -> Outcome {
        Outcome { code: Some(code), ..self }
    }

    /// Ends the command.
    pub(crate) fn of(self, tag: Tag) -> Next {
        Next::Finish(self.finished(tag))
    }

    pub(crate) fn finished(self, tag: Tag) -> Finished {
        Finished { tag, outcome: self, expunges: true, sync_mode: SyncMode::IfPending }
    }
}

impl Finished {
    /// Defers EXPUNGE responses, because the command used sequence numbers.
    pub(crate) fn deferring_expunges(self, hold: bool) -> Finished {
        Finished { expunges: !hold, ..self }
    }

    /// Marks the command as a poll for updates.
    pub(crate) fn polling(self) -> Finished {
        Finished { sync_mode: SyncMode::Linearizable, ..self }
    }
}

/// Completes a command whose backend request failed or got an unexpected response.
pub(crate) fn refused(tag: Tag, response: &Response) -> Next {
    match response {
        Response::Failed(Failure::MailboxGone) => Next::Bye("Selected mailbox was deleted"),
        Response::Failed(failure) => failure_outcome(*failure, false).of(tag),
        _ => failure_outcome(Failure::Internal, false).of(tag),
    }
}

/// Like [`refused`], but a missing destination mailbox gives TRYCREATE.
pub(crate) fn refused_target(tag: Tag, response: &Response) -> Next {
    match response {
        Response::Failed(Failure::NonExistent) => failure_outcome(Failure::NonExistent, true).of(tag),
        other => refused(tag, other),
    }
}

/// The most damaged messages that a response names.
const DAMAGED_NAMED_MAX: u32 = 32;

/// Names the messages that a command has left out (RFC 5530 §3).
pub(crate) fn damage_outcome(mut uids: UidSet, is_temporary: bool) -> Outcome {
    let named = uids.split_off_first(DAMAGED_NAMED_MAX);
    let more = if uids.is_empty() { "" } else { " and others" };
    let (code, kind) =
        if is_temporary { (Code::Unavailable, "Unavailable") } else { (Code::Corruption, "Damaged") };
    let text = format!("{kind} messages were skipped: UID {named}{more}").into();
    Outcome { condition: Condition::No, code: Some(code), text }
}

pub(crate) fn failure_outcome(failure: Failure, target: bool) -> Outcome {
    let (code, text) = match failure {
        Failure::NonExistent if target => (Code::TryCreate, "Mailbox doesn't exist"),
        Failure::NonExistent => (Code::NonExistent, "Mailbox doesn't exist"),
        Failure::AlreadyExists => (Code::AlreadyExists, "Mailbox already exists"),
        Failure::HasChildren => (Code::HasChildren, "Mailbox has children, delete them first"),
        Failure::Cannot => (Code::Cannot, "Invalid mailbox name or operation"),
        Failure::UseAttribute => (Code::UseAttr, "Special-use attribute is unsupported or already in use"),
        Failure::NoPermission => (Code::NoPerm, "Permission denied"),
        Failure::UnknownIdentifier => (Code::Cannot, "No such user in this organization"),
        Failure::OwnerRights => (Code::Cannot, "The owner of a mailbox always has all rights"),
        Failure::WholeMailboxRights => (Code::Cannot, "A grant on the whole mailbox gives these rights"),
        Failure::NoPrivateEntries => (Code::MetadataNoPrivate, "Shared mailboxes have no private entries"),
        Failure::OverQuota => (Code::OverQuota, "Quota exceeded"),
        Failure::TooManyMessages => (Code::OverQuota, "Quota exceeded: limit on the number of messages"),
        Failure::DirectoryBudget => (Code::Limit, "The directory budget is used up"),
        Failure::SortMemoryInUse => (Code::Unavailable, "The memory for sorting is in use, try again later"),
        Failure::SortTooLarge => (Code::Limit, "The command exceeds the limit on memory for sorting"),
        Failure::TooBig => (Code::TooBig, "Message too big"),
        Failure::EmptyMessage => return Outcome::no(None, "Cannot save a zero byte message"),
        Failure::ValueTooLarge { max_bytes } => (Code::MetadataMaxSize(max_bytes), "Value too large"),
        Failure::TooManyEntries => (Code::MetadataTooMany, "Too many or too large entries"),
        Failure::Limit => (Code::Limit, "Server limit reached"),
        Failure::ExpungeIssued => (Code::ExpungeIssued, "Some of the requested messages no longer exist"),
        Failure::MailboxGone => (Code::NonExistent, "Mailbox was deleted"),
        Failure::Remote => (Code::Unavailable, "Account moved to another server"),
        Failure::Unavailable => (Code::Unavailable, "Temporary failure, try again later"),
        Failure::MessageUnavailable => (Code::Unavailable, "A message is unavailable, try again later"),
        Failure::Damaged => (Code::Corruption, "A message is damaged"),
        Failure::Internal => (Code::ServerBug, "Internal error occurred, refer to the server log"),
    };
    Outcome::no(Some(code), text)
}

impl Core {
    /// Names the messages that a search could not read, if there are any.
    pub(crate) fn warn_of_damage(&mut self, uids: UidSet) {
        if !uids.is_empty() {
            let Outcome { condition, code, text } = damage_outcome(uids, false);
            self.encoder.untagged(condition, code.as_ref(), &text);
        }
    }

    pub(crate) fn new(config: Arc<Config>) -> Core {
        Core {
            config,
            now: Now::default(),
            encoder: Encoder::default(),
            pieces: Vec::new(),
            unsent: 0,
            tls: None,
            compression: None,
            proxied: false,
            trusts_proxy: false,
            named_client: None,
            account: None,
            view: None,
            enabled: Enabled::default(),
            notify: None,
            running: None,
            login_failures: 0,
            bad_commands: 0,
            spool_handles: Vec::new(),
            spool_failure: None,
        }
    }

    /// Appends raw bytes to the output.
    pub(crate) fn send(&mut self, bytes: Bytes) {
        self.pieces.extend(self.encoder.take());
        self.pieces.push(bytes);
    }

    /// The size of the output that [`Core::take_output`] would take, before compression.
    pub(crate) fn buffered_bytes(&self) -> usize {
        self.encoder.len() + self.pieces.iter().map(Bytes::len).sum::<usize>()
    }

    /// Takes the output of this step, and switches the encoder to the current dialect.
    pub(crate) fn take_output(&mut self) -> Vec<Bytes> {
        let mut fresh = Encoder::new(self.dialect());
        std::mem::swap(&mut fresh.naming, &mut self.encoder.naming);
        let mut pieces = std::mem::take(&mut self.pieces);
        pieces.extend(std::mem::replace(&mut self.encoder, fresh).into_pieces());
        let count: usize = pieces.iter().map(Bytes::len).sum();
        self.unsent = self.unsent.saturating_add(count);
        match &mut self.compression {
            Some(compression) if count > 0 => vec![compression.deflate(&pieces)],
            _ => pieces,
        }
    }

    /// The account's separator and prefix at the time of the login.
    pub(crate) fn naming(&self) -> &FolderNaming {
        &self.encoder.naming
    }

    pub(crate) fn dialect(&self) -> Dialect {
        if self.enabled.rev2 || self.enabled.utf8 { Dialect::Utf8 } else { Dialect::Ascii }
    }

    /// True when passwords may be sent.
    pub(crate) fn may_log_in(&self) -> bool {
        self.tls.is_some() || self.config.login_without_tls
    }

    pub(crate) fn can_start_tls(&self) -> bool {
        self.tls.is_none() && self.config.starttls && self.account.is_none()
    }

    /// The JMAP session resource, if the client's credentials are valid there (RFC 9698 §3).
    pub(crate) fn jmap_url(&self) -> Option<&str> {
        self.config
            .jmap_url
            .as_deref()
            .filter(|_| self.account.as_ref().is_some_and(|account| account.jmap_access))
    }

    /// Enables CONDSTORE (RFC 7162 §3.1). Returns false if it was already enabled, or is withdrawn.
    pub(crate) fn enable_condstore(&mut self) -> bool {
        if self.config.withdrawn.has("CONDSTORE") {
            return false;
        }
        let first = !std::mem::replace(&mut self.enabled.condstore, true);
        if first {
            self.send_highest_modseq();
        }
        first
    }

    /// Tells the client up to which mod-sequence it knows the selected mailbox.
    pub(crate) fn send_highest_modseq(&mut self) {
        if let Some(view) = &self.view {
            let code = Code::HighestModSeq(view.reported_modseq().max(ModSeq(1)));
            self.encoder.untagged(Condition::Ok, Some(&code), "Highest modification sequence");
        }
    }

    /// The present in seconds since 1970-01-01 UTC.
    pub(crate) fn unix_seconds(&self) -> i64 {
        i64::try_from(self.now.unix_ms / 1000).unwrap_or(i64::MAX)
    }

    /// The largest message that APPEND takes, in bytes.
    pub(crate) fn append_limit(&self) -> u64 {
        let own = self.config.limits.append;
        self.account.as_ref().map_or(own, |account| account.append_limit.min(own))
    }

    /// Sends FLAGS and PERMANENTFLAGS for the selected mailbox.
    pub(crate) fn send_flags(&mut self) {
        let Some(view) = &self.view else { return };
        let mut all = Flags::system(SystemFlags::ALL);
        all.keywords.clone_from(&view.keywords);
        self.encoder.flags(&all.to_list());
        let kept = all.permitted(view.rights()).to_list();
        let new_keywords = view.allows_new_keywords && view.rights().has(Rights::WRITE);
        let code = Code::PermanentFlags { flags: kept, new_keywords };
        let text = if view.read_only { "Read-only mailbox" } else { "Flags permitted" };
        self.encoder.untagged(Condition::Ok, Some(&code), text);
    }

    /// Sends FLAGS again if any of `keywords` is new to the client.
    pub(crate) fn learn_keywords(&mut self, keywords: &[Keyword]) {
        let Some(view) = &mut self.view else { return };
        let known = view.keywords.len();
        keywords.iter().for_each(|keyword| view.learn(keyword));
        if view.keywords.len() > known {
            self.send_flags();
        }
    }

    /// Whether a message is shown with `\Recent`, which IMAP4rev2 does not have.
    pub(crate) fn is_recent(&self, uid: Uid) -> bool {
        !self.enabled.rev2 && self.view.as_ref().is_some_and(|view| view.recent().contains(uid))
    }

    /// Begins the FETCH or UIDFETCH response of a message; `None` if the view lacks the message.
    /// `with_uid` adds the item UID, which UIDFETCH does not need.
    pub(crate) fn begin_fetch(&mut self, uid: Uid, with_uid: bool) -> Option<FetchWriter<'_>> {
        let number = self.view.as_ref()?.uids().sequence_of(uid)?;
        if self.enabled.uid_only {
            return Some(self.encoder.uid_fetch(uid));
        }
        let mut line = self.encoder.fetch(number);
        if with_uid {
            line.uid(uid);
        }
        Some(line)
    }

    /// Sends a flag update: `* n FETCH (UID … FLAGS … MODSEQ …)`.
    pub(crate) fn send_flag_update(&mut self, changed: &super::request::Changed, uid: bool, flags: bool) {
        if flags {
            self.learn_keywords(&changed.flags.keywords);
        }
        let condstore = self.enabled.condstore;
        let recent = self.is_recent(changed.uid);
        let Some(mut line) = self.begin_fetch(changed.uid, uid) else { return };
        if flags {
            line.flags(changed.flags.names(), recent);
        }
        if condstore {
            line.mod_seq(changed.modseq);
        }
        line.finish();
    }
}

/// UIDs as the codec prints them.
pub(crate) fn uid_numbers(uids: &UidSet) -> NumberSet {
    NumberSet::from_ranges(uids.runs().map(|(first, last)| (first.value(), last.value())).collect())
}

/// The sequence numbers of UIDs, all of which are in the view.
pub(crate) fn sequence_numbers(view: &View, uids: &UidSet) -> NumberSet {
    let place = |uid: Uid| view.uids().sequence_of(uid);
    let runs = uids.runs().filter_map(|(first, last)| Some((place(first)?, place(last)?)));
    NumberSet::from_ranges(runs.collect())
}
