//! Reads the customers, domains, mailboxes and forwarders of an old server from its files (decision 174).
//!
//! [`cpanel`] reads a server of cPanel or the backups of its accounts. [`passwd`] reads Dovecot's
//! passwd-files with the alias tables of Postfix, whose lines [`table`] parses. The result is an
//! [`Inventory`]. This crate does not talk to the server.
//!
//! Invariants:
//! - Every mailbox and every forwarder of a [`MailDomain`] has an address in that domain.
//! - A domain occurs only once, and no file of a home decides to whom it belongs.
//! - A home is hostile input. No link in it is followed, and memory and time are bounded.
//! - Whatever is left out is named, with its file and its line. No text quotes a hash.

#![forbid(unsafe_code)]

mod archive;
pub mod cpanel;
mod domain_forwarders;
mod folder;
pub mod passwd;
mod remarks;
mod sieve;
pub mod table;

pub use folder::Unreadable;
pub use remarks::{Place, Remark, Remarks};

use estafette_types::{Address, Domain};

/// What an old server has.
#[derive(Default)]
pub struct Inventory {
    /// The owners of its domains.
    pub customers: Vec<Customer>,
    /// What was left out, or deserves a note.
    pub remarks: Remarks,
}

/// The owner of some domains.
pub struct Customer {
    /// The name of the cPanel account; `None` for a domain that is its own customer.
    pub name: Option<String>,
    /// The file that describes it.
    pub place: Place,
    /// The administrator, in the first domain. Unless a mailbox has this address, it is a new account.
    pub administrator: Address,
    /// Whether the provider has suspended it.
    pub is_suspended: bool,
    /// Whether the provider has stopped its outgoing mail.
    pub is_sending_held: bool,
    /// Its domains, of which there is at least one. A parent precedes its subdomains.
    pub domains: Vec<MailDomain>,
}

/// A domain with its addresses.
pub struct MailDomain {
    /// The name.
    pub name: Domain,
    /// The line that names it.
    pub place: Place,
    /// The domain of the same customer of which it is a subdomain.
    pub parent: Option<Domain>,
    /// The further names that receive mail for the same addresses.
    pub aliases: Vec<DomainForwarder>,
    /// The mailboxes.
    pub mailboxes: Vec<Mailbox>,
    /// The forwarders, and the catch-all.
    pub forwarders: Vec<Forwarder>,
}

impl MailDomain {
    fn new(name: Domain, place: Place) -> MailDomain {
        MailDomain {
            name,
            place,
            parent: None,
            aliases: Vec::new(),
            mailboxes: Vec::new(),
            forwarders: Vec::new(),
        }
    }

    /// The addresses of its mailboxes and forwarders. One may occur twice.
    pub fn addresses(&self) -> impl Iterator<Item = &Address> {
        let forwarded = self.forwarders.iter().filter_map(Forwarder::address);
        self.mailboxes.iter().map(|mailbox| &mailbox.address).chain(forwarded)
    }
}

/// The storage limit of a mailbox on the old server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quota {
    /// The files do not say.
    Unknown,
    /// There is no limit.
    Unlimited,
    /// A limit in bytes, which is not 0.
    Bytes(u64),
}

impl Quota {
    /// Dovecot and cPanel write 0 for no limit.
    fn from_bytes(bytes: u64) -> Quota {
        if bytes == 0 { Quota::Unlimited } else { Quota::Bytes(bytes) }
    }
}

/// A user with a mailbox. It has no `Debug`, which would show the hash.
pub struct Mailbox {
    /// The line that names it.
    pub place: Place,
    /// The address.
    pub address: Address,
    /// The name under which the old server knows it, if that is not the address.
    pub login_name: Option<String>,
    /// The person's name.
    pub real_name: String,
    /// The hash of the password, as `{SCHEME}hash`.
    pub hash: Option<String>,
    /// The storage limit.
    pub quota: Quota,
    /// Whether its logins are refused.
    pub is_disabled: bool,
    /// Its Sieve scripts.
    pub scripts: Vec<Script>,
    /// Its autoresponder.
    pub auto_reply: Option<AutoReply>,
    /// What its line has that cannot be kept.
    pub problems: Vec<String>,
}

impl Mailbox {
    fn new(address: Address, place: Place) -> Mailbox {
        Mailbox {
            place,
            address,
            login_name: None,
            real_name: String::new(),
            hash: None,
            quota: Quota::Unknown,
            is_disabled: false,
            scripts: Vec::new(),
            auto_reply: None,
            problems: Vec::new(),
        }
    }
}

/// A Sieve script.
#[derive(Debug)]
pub struct Script {
    /// Its file.
    pub place: Place,
    /// The name, without `.sieve`.
    pub name: String,
    /// The source.
    pub text: String,
    /// Whether it is the active one.
    pub is_active: bool,
}

/// An autoresponder.
#[derive(Debug)]
pub struct AutoReply {
    /// Its file.
    pub place: Place,
    /// The subject; `None` if it depends on the incoming message.
    pub subject: Option<String>,
    /// The body.
    pub text: String,
    /// Whether the body is HTML.
    pub is_html: bool,
    /// The start of its period, in milliseconds since the Unix epoch.
    pub from_ms: Option<u64>,
    /// The end of its period, in milliseconds since the Unix epoch.
    pub until_ms: Option<u64>,
    /// The least time between two replies to one address, in milliseconds.
    pub interval_ms: Option<u64>,
}

/// The recipients to which a forwarder applies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// One address.
    Address(Address),
    /// The unknown addresses of a domain.
    CatchAll(Domain),
}

impl Source {
    /// The domain of the recipients.
    pub fn domain(&self) -> &Domain {
        match self {
            Source::Address(address) => &address.domain,
            Source::CatchAll(domain) => domain,
        }
    }
}

/// Whether a mailbox at the address of a forwarder gets the mail too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalCopy {
    /// It does not, as in Postfix.
    No,
    /// It does if it exists, as in cPanel.
    IfMailbox,
    /// It does, and must exist: the forwarder lists its own address, or cPanel has that mailbox.
    Required,
}

/// A line of an alias table.
#[derive(Clone, Debug)]
pub struct Forwarder {
    /// The line.
    pub place: Place,
    /// The recipients.
    pub source: Source,
    /// The other addresses that get their mail.
    pub destinations: Vec<Address>,
    /// Whether a mailbox with the same address gets it too.
    pub local_copy: LocalCopy,
    /// Whether the mail is rejected. There are no destinations then.
    pub rejects: bool,
    /// What the line has that cannot be kept.
    pub problems: Vec<String>,
}

impl Forwarder {
    /// The address; `None` for a catch-all.
    pub fn address(&self) -> Option<&Address> {
        match &self.source {
            Source::Address(address) => Some(address),
            Source::CatchAll(_) => None,
        }
    }
}

/// A line that passes the mail of a domain to the same addresses in another.
#[derive(Clone, Debug)]
pub struct DomainForwarder {
    /// The line.
    pub place: Place,
    /// The domain to which the mail is addressed.
    pub name: Domain,
    /// The domain that gets it.
    pub target: Domain,
}
