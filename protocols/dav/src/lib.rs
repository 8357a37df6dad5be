//! The formats of CardDAV (RFC 6352) and CalDAV (RFC 4791): WebDAV's XML, vCard and iCalendar, query
//! filters, recurrence, and the messages of iTIP (RFC 5546). The crate does no I/O and reads no clock.
//!
//! Invariants:
//! - Objects are parsed to validate, search and expand them. A line that is not edited is written as
//!   it was read.
//! - The depth and size of every tree, and the work on every recurrence, have a named limit.
//!
//! ```
//! use estafette_dav::{Calendar, TimeRange};
//!
//! let text = "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nDTSTART;TZID=Europe/Paris:20270327T090000\n\
//!             RRULE:FREQ=DAILY;COUNT=2\nEND:VEVENT\nEND:VCALENDAR\n";
//! let expanded = Calendar::parse(text)?.expand(TimeRange::ALL, None)?.to_string();
//! assert!(expanded.contains("DTSTART:20270327T080000Z") && expanded.contains("DTSTART:20270328T070000Z"));
//! # Ok::<(), estafette_dav::Error>(())
//! ```
#![forbid(unsafe_code)]

mod birthday;
mod calendar;
pub mod card;
mod content;
mod error;
mod extent;
mod file;
mod filter;
pub mod itip;
pub mod multistatus;
pub mod path;
mod principal;
mod privacy;
mod recurrence;
pub mod repair;
pub mod request;
pub mod response;
mod rule;
pub mod split;
#[cfg(test)]
mod tests;
mod time;
pub mod xml;
mod zone;

pub use birthday::Birthday;
pub use calendar::{COMPONENTS, Calendar, INSTANCES_MAX, free_busy};
pub use content::{Component, Property};
pub use error::{Condition, Error};
pub use extent::Extent;
pub use file::CalendarFile;
pub use filter::{CalendarFilter, CardFilter, SEARCH_COLLATION};
pub use principal::PrincipalSearch;
pub use time::{TimeRange, http_date};
pub use zone::Zone;
