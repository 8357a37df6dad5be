//! The lines ORGANIZER and ATTENDEE, and the parameters in which the server keeps its state.

use super::{DEFERRED, NO_AUTHORITY};
use crate::calendar::sequence;
use crate::{Component, Property};
use percent_encoding::percent_decode_str;
use std::collections::BTreeMap;

pub(super) const STATUS: &str = "SCHEDULE-STATUS";
pub(super) const FORCE: &str = "SCHEDULE-FORCE-SEND";
pub(super) const AGENT: &str = "SCHEDULE-AGENT";
/// The DTSTAMP of a party's latest message, by which an older one is recognised (RFC 5546 §2.1.5).
pub(super) const STAMP: &str = "X-REPLY-DTSTAMP";
/// The comment of an attendee's latest reply.
pub(super) const COMMENT: &str = "X-RESPONSE-COMMENT";
/// On ORGANIZER: the SEQUENCE that last asked for answers, if it is lower than that of the component.
pub(super) const ASKED: &str = "X-ASKED-SEQUENCE";
/// The parameters that a reply sets.
pub(super) const ANSWER_PARAMETERS: [&str; 6] = ["PARTSTAT", "RSVP", "DELEGATED-TO", STAMP, COMMENT, STATUS];
/// The most lines of one user in a component that are answered or kept.
pub(super) const OWN_LINES_MAX: usize = 16;
pub(super) const UNANSWERED: &str = "NEEDS-ACTION";
const ANSWERS: [&str; 7] =
    [UNANSWERED, "ACCEPTED", "DECLINED", "TENTATIVE", "DELEGATED", "COMPLETED", "IN-PROCESS"];

/// The address of a `mailto:` URI (RFC 6068 §2), in lower case.
fn mailto(uri: &str) -> Option<String> {
    let (scheme, rest) = uri.trim().split_once(':')?;
    let rest = rest.split('?').next().filter(|_| scheme.eq_ignore_ascii_case("mailto"))?;
    plain(&percent_decode_str(rest).decode_utf8().ok()?)
}

/// An address in lower case, if it can be written into a content line as it is.
fn plain(address: &str) -> Option<String> {
    let is_plain = address.contains('@') && !address.contains(|one: char| one.is_control() || one == '"');
    is_plain.then(|| address.trim().to_lowercase())
}

/// The mail address of a party in lower case: that of its URI, or else its EMAIL (RFC 7986 §6.2).
pub(crate) fn address(party: &Property) -> Option<String> {
    if !matches!(party.name.as_str(), "ORGANIZER" | "ATTENDEE") {
        return None;
    }
    let bare = || plain(party.value()).filter(|_| !party.value().contains([':', '/']));
    mailto(party.value()).or_else(|| plain(party.parameter("EMAIL")?)).or_else(bare)
}

/// The URI of an address.
pub(super) fn uri(address: &str) -> String {
    format!("mailto:{}", address.replace('%', "%25").replace('?', "%3F"))
}

/// The addresses in a parameter such as MEMBER or DELEGATED-TO.
pub(super) fn listed<'a>(party: &'a Property, name: &'a str) -> impl Iterator<Item = String> + 'a {
    party.parameters(name).flat_map(|list| list.split("\",\"")).filter_map(mailto)
}

pub(super) fn is_scheduled(party: &Property) -> bool {
    party.parameter(AGENT).is_none_or(|agent| agent.eq_ignore_ascii_case("SERVER"))
}

pub(super) fn is_unsent(party: &Property) -> bool {
    matches!(party.parameter(STATUS), Some(DEFERRED | NO_AUTHORITY))
}

pub(super) fn is_attendee(party: &Property, wanted: &str) -> bool {
    party.name == "ATTENDEE" && address(party).is_some_and(|own| own == wanted)
}

pub(super) fn attendee<'a>(item: &'a Component, wanted: &str) -> Option<&'a Property> {
    item.properties.iter().find(|one| is_attendee(one, wanted))
}

pub(super) fn attendee_mut<'a>(item: &'a mut Component, wanted: &str) -> Option<&'a mut Property> {
    item.properties.iter_mut().find(|one| is_attendee(one, wanted))
}

/// The position of each attendee's first line among the properties, by address.
pub(super) fn positions(item: &Component) -> BTreeMap<String, usize> {
    let lines = item.properties.iter().enumerate().rev().filter(|(_, line)| line.name == "ATTENDEE");
    lines.filter_map(|(at, line)| Some((address(line)?, at))).collect()
}

pub(super) fn organizer_mut(item: &mut Component) -> Option<&mut Property> {
    item.properties.iter_mut().find(|one| one.name == "ORGANIZER")
}

/// Makes the line of an attendee who was reached through `by`, which is the parameter `how`.
pub(super) fn indirect(address: &str, how: &str, by: &str) -> Property {
    let mut party = Property::new("ATTENDEE", uri(address));
    party.set_text_parameter(how, &uri(by));
    unanswer(&mut party);
    party
}

/// The PARTSTAT.
pub(crate) fn answer(party: &Property) -> &'static str {
    let given = party.parameter("PARTSTAT").unwrap_or_default();
    ANSWERS.into_iter().find(|known| known.eq_ignore_ascii_case(given)).unwrap_or(UNANSWERED)
}

/// Asks an attendee for a new answer.
pub(super) fn unanswer(party: &mut Property) {
    party.set_parameter("PARTSTAT", Some(UNANSWERED));
    party.set_parameter("RSVP", Some("TRUE"));
    party.set_parameter(COMMENT, None);
}

/// Removes an answer that somebody else has given for an attendee.
pub(super) fn withdraw(party: &mut Property) {
    unanswer(party);
    party.set_parameter("DELEGATED-TO", None);
}

/// The lowest SEQUENCE to which an answer still counts.
pub(super) fn asked(item: &Component) -> u32 {
    let noted = item.get("ORGANIZER").and_then(|line| line.parameter(ASKED)?.parse().ok());
    noted.unwrap_or(u32::MAX).min(sequence(item))
}

pub(super) fn is_cancelled(item: &Component) -> bool {
    item.has("STATUS", "CANCELLED")
}
