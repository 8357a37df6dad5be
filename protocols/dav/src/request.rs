//! The XML bodies of PROPFIND, PROPPATCH, MKCOL, MKCALENDAR and REPORT.

use crate::xml::{CALDAV, CALENDAR_SERVER, CARDDAV, DAV, Element};
use crate::{
    Calendar, CalendarFilter, CardFilter, Component, Condition, Error, PrincipalSearch, TimeRange, Zone, card,
};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of properties that a request names.
const PROPERTIES_MAX: usize = 200;

/// The properties that a request asks for (RFC 4918 §14.20).
#[derive(Clone, Debug)]
pub enum Wanted {
    /// `allprop`.
    All,
    /// `propname`.
    Names,
    /// `prop`, without duplicates.
    Some(Vec<Element>),
}

/// A report.
#[derive(Clone, Debug)]
pub enum Report {
    /// `calendar-multiget` and `addressbook-multiget`, with their URLs.
    Multiget(Vec<String>),
    /// `calendar-query`, with the zone for floating times.
    CalendarQuery(CalendarFilter, Option<Zone>),
    /// `addressbook-query`, with its limit.
    CardQuery(CardFilter, Option<usize>),
    /// `sync-collection` (RFC 6578), with its token and its limit.
    Sync(String, Option<usize>),
    /// `free-busy-query`.
    FreeBusy(TimeRange),
    /// A search for principals, with its limit.
    PrincipalSearch(PrincipalSearch, Option<usize>),
    /// `principal-search-property-set` (RFC 3744 §9.5).
    Searchable,
    /// `expand-property` (RFC 3253 §3.8). The children of each property are those that are wanted of the
    /// resources that it names.
    Expand(Vec<Element>),
}

fn count(element: &Element) -> usize {
    element.children.iter().map(|child| 1 + count(child)).sum()
}

fn check_count(count: usize) -> Result<(), Error> {
    if count > PROPERTIES_MAX {
        Err(Error::http(400, "the request names too many properties"))
    } else {
        Ok(())
    }
}

fn expansions(parent: &Element) -> Result<Vec<Element>, Error> {
    let one = |property: &Element| {
        let namespace = property.attribute("namespace").unwrap_or(DAV);
        Ok(Element::named(namespace, property.attribute("name").unwrap_or_default())?
            .with_all(expansions(property)?))
    };
    parent.all(DAV, "property").map(one).collect()
}

impl Wanted {
    /// Asks for this version of vCard wherever `address-data` names none.
    pub fn prefer_version(&mut self, version: &str) {
        let Wanted::Some(names) = self else { return };
        for data in names
            .iter_mut()
            .filter(|one| one.is(CARDDAV, "address-data") && one.attribute("version").is_none())
        {
            data.attributes.push(("version".to_owned(), version.to_owned()));
        }
    }

    fn of(root: &Element) -> Result<Wanted, Error> {
        let Some(list) = root.child(DAV, "prop") else {
            return Ok(if root.child(DAV, "propname").is_some() { Wanted::Names } else { Wanted::All });
        };
        check_count(count(list))?;
        let mut distinct = Vec::<Element>::new();
        for one in &list.children {
            if !distinct.iter().any(|known| known.is(&one.namespace, &one.name)) {
                distinct.push(one.clone());
            }
        }
        Ok(Wanted::Some(distinct))
    }
}

/// Parses the body of PROPFIND, which may be empty.
///
/// # Errors
/// Status 400.
pub fn propfind(body: &[u8]) -> Result<Wanted, Error> {
    if body.trim_ascii().is_empty() {
        return Ok(Wanted::All);
    }
    let root = Element::parse(body)?;
    if root.is(DAV, "propfind") { Wanted::of(&root) } else { Err(Error::http(400, "expected DAV:propfind")) }
}

/// Parses the body of PROPPATCH, MKCOL or MKCALENDAR into properties, each with whether it is set or
/// removed. `root` is the name of the outermost element. An empty body changes nothing.
///
/// # Errors
/// Status 400.
pub fn updates(body: &[u8], root: &str) -> Result<Vec<(Element, bool)>, Error> {
    if body.trim_ascii().is_empty() {
        return Ok(Vec::new());
    }
    let document = Element::parse(body)?;
    if document.name != root {
        return Err(Error::http(400, format!("expected {root}")));
    }
    let mut all = Vec::new();
    for step in document.children.iter().filter(|step| step.is(DAV, "set") || step.is(DAV, "remove")) {
        let properties = step.all(DAV, "prop").flat_map(|list| &list.children);
        all.extend(properties.map(|property| (property.clone(), step.name == "set")));
    }
    check_count(all.len()).map(|()| all)
}

/// Parses the body of REPORT.
///
/// # Errors
/// Status 400, [`Condition::REPORT`], or the precondition of an invalid filter.
pub fn report(body: &[u8]) -> Result<(Report, Wanted), Error> {
    let root = Element::parse(body)?;
    let namespace = root.namespace.as_str();
    let text = |element: &Element| element.text.trim().to_owned();
    let required =
        |name| root.child(namespace, name).ok_or_else(|| Error::http(400, format!("{name} is missing")));
    let limit = root.child(namespace, "limit").and_then(|limit| limit.child(namespace, "nresults"));
    let limit = limit.map(|limit| text(limit).parse().map_err(|_| Error::http(400, "invalid nresults")));
    let report = match (namespace, root.name.as_str()) {
        (CALDAV, "calendar-multiget") | (CARDDAV, "addressbook-multiget") => {
            Report::Multiget(root.all(DAV, "href").map(text).collect())
        }
        (CALDAV, "calendar-query") => {
            let zone = root.child(CALDAV, "timezone").map(|zone| Zone::parse(&zone.text)).transpose()?;
            Report::CalendarQuery(CalendarFilter::parse(required("filter")?)?, zone)
        }
        (CARDDAV, "addressbook-query") => {
            let filter = root.child(CARDDAV, "filter").map(CardFilter::parse).transpose()?;
            Report::CardQuery(filter.unwrap_or_default(), limit.transpose()?)
        }
        (DAV, "sync-collection") => {
            Report::Sync(root.child(DAV, "sync-token").map(text).unwrap_or_default(), limit.transpose()?)
        }
        (CALDAV, "free-busy-query") => Report::FreeBusy(TimeRange::parse(required("time-range")?)?),
        (DAV, "principal-property-search") | (CALENDAR_SERVER, "calendarserver-principal-search") => {
            Report::PrincipalSearch(PrincipalSearch::parse(&root)?, limit.transpose()?)
        }
        (DAV, "principal-search-property-set") => Report::Searchable,
        (DAV, "expand-property") => {
            Report::Expand(check_count(count(&root)).and_then(|()| expansions(&root))?)
        }
        _ => return Err(Condition::REPORT.failed("the report is not supported")),
    };
    let wanted = match (&report, Wanted::of(&root)?) {
        // Python's caldav names the properties after an empty `prop`, instead of inside it.
        (Report::PrincipalSearch(..), Wanted::Some(names)) if names.is_empty() => {
            Wanted::Some(vec![Element::dav("displayname"), Element::new(CALDAV, "calendar-home-set")])
        }
        (_, wanted) => wanted,
    };
    Ok((report, wanted))
}

/// The upper-case names that a `comp` or an `address-data` lists. `None` stands for all.
struct Selection {
    properties: Option<BTreeSet<String>>,
    components: Option<BTreeMap<String, Selection>>,
}

impl Selection {
    fn of(list: &Element) -> Selection {
        let namespace = list.namespace.as_str();
        let name = |one: &Element| one.attribute("name").map(str::to_ascii_uppercase);
        let is_limited = |all| !list.children.is_empty() && list.child(namespace, all).is_none();
        let mut components = BTreeMap::new();
        for child in list.all(namespace, "comp") {
            if let Some(name) = name(child) {
                components.entry(name).or_insert_with(|| Selection::of(child));
            }
        }
        Selection {
            properties: is_limited("allprop").then(|| list.all(namespace, "prop").filter_map(name).collect()),
            components: is_limited("allcomp").then_some(components),
        }
    }

    /// Removes the properties and components that are not listed.
    fn apply(&self, component: &mut Component) {
        if let Some(names) = &self.properties {
            component.properties.retain(|property| names.contains(&property.name));
        }
        if let Some(lists) = &self.components {
            component
                .children
                .retain_mut(|child| lists.get(&child.name).map(|list| list.apply(child)).is_some());
        }
    }
}

/// Converts a card as `address-data` asks. A request that names neither a type nor a version gets the stored
/// one, although RFC 6352 §10.4 implies 3.0: its clients read both, and some compare the bytes.
fn converted(request: &Element, text: String) -> Result<String, Error> {
    let is_vcard =
        |kind: &str| ["text/vcard", "text/x-vcard"].contains(&kind.split(';').next().unwrap_or_default());
    match (request.attribute("content-type"), request.attribute("version")) {
        (None, None) => Ok(text),
        (Some(kind), _) if !is_vcard(&kind.to_ascii_lowercase()) => Err(card::unsupported()),
        (_, version) => card::convert(text, version.unwrap_or("3.0")),
    }
}

/// Shapes a stored object as `calendar-data` (RFC 4791 §9.6) or `address-data` (RFC 6352 §10.4) asks.
/// Without `expand`, a version or a selection, the text is returned unchanged.
///
/// # Errors
/// As [`Calendar::expand`] and [`card::convert`].
pub fn shape(request: &Element, text: String, floating: Option<&Zone>) -> Result<String, Error> {
    let text = if request.namespace == CARDDAV { converted(request, text)? } else { text };
    let expand = request.child(CALDAV, "expand");
    let list = request.child(CALDAV, "comp");
    let (mut component, list) = match (expand, list) {
        _ if request.child(CARDDAV, "prop").is_some() => (card::parse(&text)?, Some(request)),
        (None, None) => return Ok(text),
        (Some(range), _) => {
            (Calendar::parse_message(&text)?.expand(TimeRange::parse(range)?, floating)?, list)
        }
        (None, _) => (Calendar::parse_message(&text)?.root, list),
    };
    if let Some(list) = list {
        Selection::of(list).apply(&mut component);
    }
    Ok(component.to_string())
}
