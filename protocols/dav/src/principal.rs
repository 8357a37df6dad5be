//! The searches for principals: `principal-property-search` (RFC 3744 §9.4), and Apple's
//! `calendarserver-principal-search`.

use crate::Error;
use crate::xml::{CALDAV, CALENDAR_SERVER, DAV, Element};

/// The most texts that one search looks for.
const TERMS_MAX: usize = 16;
/// The properties that can be searched, with their descriptions.
const SEARCHABLE: [(&str, &str, &str); 4] = [
    (DAV, "displayname", "Name"),
    (CALDAV, "calendar-user-address-set", "Calendar user address"),
    (CALENDAR_SERVER, "email-address-set", "Mail address"),
    (CALDAV, "calendar-user-type", "Calendar user type"),
];

#[derive(Clone, Debug)]
struct Term {
    text: String,
    in_name: bool,
    in_address: bool,
    in_type: bool,
    compare: fn(&str, &str) -> bool,
}

/// A search among names, addresses and calendar user types, which ignores case and accents.
#[derive(Clone, Debug)]
pub struct PrincipalSearch {
    terms: Vec<Term>,
    needs_all: bool,
    /// The only calendar user type that Apple's attributes `context` and `type` admit.
    only_type: Option<String>,
}

fn fold(text: &str) -> String {
    estafette_fold::fold(text.trim()).into_owned()
}

fn term(search: &Element) -> Option<Term> {
    let wanted = search.child(DAV, "match")?;
    let list = search.child(DAV, "prop")?;
    let names = |names: &[&str]| list.children.iter().any(|one| names.contains(&one.name.as_str()));
    let compare: fn(&str, &str) -> bool = match wanted.attribute("match-type") {
        Some("equals") => |value, text| value == text,
        Some("starts-with") => {
            |value, text| value.starts_with(text) || value.split(' ').any(|word| word.starts_with(text))
        }
        _ => |value, text| value.contains(text),
    };
    let in_name = names(&["displayname", "first-name", "last-name"]);
    let in_address = names(&["calendar-user-address-set", "email-address-set"]);
    Some(Term {
        text: fold(&wanted.text).trim_start_matches("mailto:").to_owned(),
        in_name,
        in_address,
        in_type: names(&["calendar-user-type"]),
        compare,
    })
}

impl PrincipalSearch {
    pub(crate) fn parse(root: &Element) -> Result<PrincipalSearch, Error> {
        let token = |token: &Element| Term {
            text: fold(&token.text),
            in_name: true,
            in_address: true,
            in_type: false,
            compare: |value, text| value.contains(text),
        };
        let terms = root.all(DAV, "property-search").filter_map(term);
        let terms: Vec<_> = terms.chain(root.all(CALENDAR_SERVER, "search-token").map(token)).collect();
        if terms.len() > TERMS_MAX {
            return Err(Error::http(400, format!("a search has at most {TERMS_MAX} texts")));
        }
        let needs_all = terms.is_empty() || root.attribute("test") != Some("anyof");
        let only_type = match root.attribute("context") {
            Some("location") => Some("ROOM"),
            Some("resource") => Some("RESOURCE"),
            _ => root.attribute("type"),
        };
        Ok(PrincipalSearch { terms, needs_all, only_type: only_type.map(fold) })
    }

    /// Whether the principal with this name, these mail addresses and this `calendar-user-type` matches.
    pub fn matches(&self, name: &str, addresses: &[String], user_type: &str) -> bool {
        let user_type = fold(user_type);
        let name = fold(name);
        let addresses = addresses.iter().map(|address| fold(address)).collect::<Vec<_>>();
        let is_found = |term: &Term| {
            let values = term.in_name.then_some(&name).into_iter();
            values
                .chain(addresses.iter().filter(|_| term.in_address))
                .chain(term.in_type.then_some(&user_type))
                .any(|value| (term.compare)(value, &term.text))
        };
        let mut terms = self.terms.iter();
        self.only_type.as_ref().is_none_or(|only| *only == user_type)
            && if self.needs_all { terms.all(is_found) } else { terms.any(is_found) }
    }

    /// The answer to `principal-search-property-set` (RFC 3744 §9.5).
    pub fn searchable() -> Element {
        let describe = |(namespace, name, description)| {
            Element::dav("principal-search-property")
                .with(Element::dav("prop").with(Element::new(namespace, name)))
                .with(Element::dav("description").with_attribute("xml:lang", "en").with_text(description))
        };
        Element::dav("principal-search-property-set").with_all(SEARCHABLE.map(describe))
    }
}
