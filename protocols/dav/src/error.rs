//! The errors of requests, and the preconditions that name them (RFC 4918 §16).

use crate::xml::{CALDAV, CARDDAV, DAV, Element};

/// A precondition: the HTTP status, and the namespace and name of its element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Condition(pub u16, pub &'static str, pub &'static str);

impl Condition {
    /// RFC 4791 §5.3.2.1: the text is not valid iCalendar.
    pub const CALENDAR_DATA: Condition = Condition(403, CALDAV, "valid-calendar-data");
    /// RFC 4791 §5.3.2.1: the object breaks a rule of §4.1.
    pub const CALENDAR_OBJECT: Condition = Condition(403, CALDAV, "valid-calendar-object-resource");
    /// RFC 4791 §5.3.2.1: the calendar does not take this type of component.
    pub const COMPONENT: Condition = Condition(403, CALDAV, "supported-calendar-component");
    /// RFC 4791 §5.3.2.1: the event has too many attendees.
    pub const ATTENDEES: Condition = Condition(403, CALDAV, "max-attendees-per-instance");
    /// RFC 7529 §5: a rule counts in a calendar other than the Gregorian.
    pub const SCALE: Condition = Condition(403, CALDAV, "supported-rscale");
    /// RFC 6352 §6.3.2.1: the text is not a valid vCard.
    pub const ADDRESS_DATA: Condition = Condition(403, CARDDAV, "valid-address-data");
    /// RFC 3744 §7.1.1: the user may not do this.
    pub const PRIVILEGES: Condition = Condition(403, DAV, "need-privileges");
    /// RFC 4331 §6: the account is full.
    pub const QUOTA: Condition = Condition(507, DAV, "quota-not-exceeded");
    /// RFC 4791 §7.8: the result is too large.
    pub const LIMITS: Condition = Condition(507, DAV, "number-of-matches-within-limits");
    /// RFC 6578 §3.2: the token is unknown or too old.
    pub const SYNC_TOKEN: Condition = Condition(403, DAV, "valid-sync-token");
    /// RFC 3253 §3.6: the resource has no such report.
    pub const REPORT: Condition = Condition(403, DAV, "supported-report");

    /// Makes the error, with an explanation for people.
    pub fn failed(self, detail: impl Into<String>) -> Error {
        Error::Precondition(self, detail.into())
    }
}

/// The reason why a request fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// An HTTP status and its explanation.
    #[error("{1}")]
    Status(u16, String),
    /// A precondition and its explanation.
    #[error("{1}")]
    Precondition(Condition, String),
    /// `no-uid-conflict` in a namespace, with the URL of the object that has the UID.
    #[error("the UID conflicts with that of {1}")]
    UidConflict(&'static str, String),
}

impl Error {
    /// Makes an error without a precondition.
    pub fn http(status: u16, detail: impl Into<String>) -> Error {
        Error::Status(status, detail.into())
    }

    /// The HTTP status.
    pub fn status(&self) -> u16 {
        match self {
            Error::Status(status, _) | Error::Precondition(Condition(status, ..), _) => *status,
            Error::UidConflict(..) => 409,
        }
    }

    /// The element of the precondition, if there is one.
    pub fn condition(&self) -> Option<Element> {
        match self {
            Error::Status(..) => None,
            Error::Precondition(Condition(_, namespace, name), _) => Some(Element::new(namespace, name)),
            Error::UidConflict(namespace, href) => {
                Some(Element::new(namespace, "no-uid-conflict").with(Element::href(href)))
            }
        }
    }

    /// The body of the response.
    pub fn to_xml(&self) -> String {
        let description = Element::dav("responsedescription").with_text(self.to_string());
        Element::dav("error").with_all(self.condition()).with(description).to_document()
    }
}
