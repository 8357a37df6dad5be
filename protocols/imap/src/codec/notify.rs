//! The arguments of NOTIFY (RFC 5465 §8) and of ESEARCH (RFC 7377 §4), which share their mailbox
//! filters.

use super::command::Mailbox;
use super::fetch::FetchAttribute;
use super::search::Search;

/// The names of the supported events, for BADEVENT.
pub const EVENT_NAMES: &str = "MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange \
    MailboxMetadataChange ServerMetadataChange";

/// A set of events (RFC 5465 §5).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Events(u8);

impl Events {
    /// `NONE`
    pub const NONE: Events = Events(0);
    /// `MessageNew` and `MessageExpunge`, which are always requested together.
    pub const MESSAGES: Events = Events(1);
    /// `FlagChange`; never without [`Events::MESSAGES`].
    pub const FLAGS: Events = Events(2);
    /// `MailboxName`
    pub const NAMES: Events = Events(4);
    /// `SubscriptionChange`
    pub const SUBSCRIPTIONS: Events = Events(8);
    /// `MailboxMetadataChange`
    pub const MAILBOX_METADATA: Events = Events(16);
    /// `ServerMetadataChange`
    pub const SERVER_METADATA: Events = Events(32);

    /// The union of both sets.
    #[must_use]
    pub fn with(self, other: Events) -> Events {
        Events(self.0 | other.0)
    }

    /// Whether all events of `other` are in this set.
    pub fn has(self, other: Events) -> bool {
        self.with(other) == self
    }
}

/// `filter-mailboxes-other` (RFC 5465 §6)
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MailboxFilter {
    /// `personal`, and also `inboxes`, because Sieve can deliver to any mailbox (RFC 5465 §6.3).
    Personal,
    /// `subscribed`
    Subscribed,
    /// `subtree`: these mailboxes and their descendants.
    Subtree(Vec<Mailbox>),
    /// `subtree-one`: these mailboxes and their children. Only ESEARCH has it.
    SubtreeOne(Vec<Mailbox>),
    /// `mailboxes`: exactly these names, without wildcards.
    Mailboxes(Vec<Mailbox>),
}

impl MailboxFilter {
    /// The names in the filter.
    pub fn names(&self) -> &[Mailbox] {
        match self {
            MailboxFilter::Personal | MailboxFilter::Subscribed => &[],
            MailboxFilter::Subtree(names)
            | MailboxFilter::SubtreeOne(names)
            | MailboxFilter::Mailboxes(names) => names,
        }
    }
}

/// `notify-set = "SET" [SP "STATUS"] SP event-groups`
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NotifySet {
    /// `STATUS`: the counters of the watched mailboxes are sent at once.
    pub status: bool,
    /// The events of the selected mailbox; `None` if there are none.
    pub selected: Option<SelectedEvents>,
    /// The other event groups.
    pub groups: Vec<(MailboxFilter, Events)>,
}

/// The group `selected` or `selected-delayed`. It always has `MessageNew` and `MessageExpunge`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectedEvents {
    /// `selected-delayed`: expunges wait for a command that allows them.
    pub delayed: bool,
    /// `FlagChange`
    pub flags: bool,
    /// The items to send for each new message, without duplicates; possibly none.
    pub attributes: Vec<FetchAttribute>,
}

/// `esearch = "ESEARCH" [SP "IN" SP "(" source-mbox ")"] [SP search-return-opts] SP search-program`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MultiSearch {
    /// `selected`, which is the default without `IN`.
    pub selected: bool,
    /// The other filters.
    pub filters: Vec<MailboxFilter>,
    /// The result options and the criteria.
    pub search: Search,
}
