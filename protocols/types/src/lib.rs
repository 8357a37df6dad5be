//! The basic types of mail, named as in the standards.
//!
//! Values are valid by construction: a `Domain` is in canonical form, and a `Uid` is never zero.
//! This crate performs no I/O, and parses no protocol grammar other than addresses.
//!
//! ```
//! use estafette_types::Address;
//!
//! let address = Address::parse("Ann@Example.ORG").unwrap();
//! assert_eq!(address.to_string(), "Ann@example.org");
//! ```
#![forbid(unsafe_code)]

mod address;
mod envelope;
mod folder_naming;
mod ids;
mod keyword;
mod mailbox_name;
mod network;
mod rights;
pub mod setting;
mod status;
mod uid_set;

pub use address::{Address, AddressError, DOMAIN_MAX, Domain, LOCAL_PART_MAX, LocalPart};
pub use envelope::{BodyType, DsnNotify, DsnReturn, Envelope, ForwardPath, Recipient, ReversePath};
pub use folder_naming::{FolderNaming, NamingError, OTHER_USERS};
pub use ids::{
    AccountId, CustomerId, DomainId, EmailId, MailboxId, ModSeq, ShardId, ThreadId, Uid, UidValidity,
    Username, UsernameError,
};
pub use keyword::{KEYWORD_MAX_BYTES, Keyword, KeywordError};
pub use mailbox_name::{LEVEL_MAX_BYTES, LEVELS_MAX, MailboxName, NAME_MAX_BYTES, NameError, SEPARATOR};
pub use network::{Network, NetworkError, Networks, client_network};
pub use rights::{MailRights, Rights, RightsEdit, UnknownRight};
pub use setting::{Current, Endpoint, OutOfRange, Secret, Size, TimeSpan, check_range};
pub use status::{EnhancedStatus, StatusClass};
pub use uid_set::UidSet;
