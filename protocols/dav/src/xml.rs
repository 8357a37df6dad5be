//! A small tree of XML elements with namespaces.
//!
//! Invariant: whatever was parsed is written well-formed and can be parsed again, which stored
//! properties rely on. Document types are rejected, so no entity is ever defined or fetched.

use crate::Error;
use quick_xml::events::{BytesStart, Event};
use quick_xml::name::ResolveResult;
use quick_xml::{NsReader, XmlVersion, escape};

/// The namespace of WebDAV (RFC 4918).
pub const DAV: &str = "DAV:";
/// The namespace of CalDAV (RFC 4791).
pub const CALDAV: &str = "urn:ietf:params:xml:ns:caldav";
/// The namespace of CardDAV (RFC 6352).
pub const CARDDAV: &str = "urn:ietf:params:xml:ns:carddav";
/// The namespace of `getctag`.
pub const CALENDAR_SERVER: &str = "http://calendarserver.org/ns/";
/// The namespace of the properties that only this server has.
pub const ESTAFETTE: &str = "urn:estafette:dav";

const PREFIXES: [(&str, &str); 3] = [(DAV, "D:"), (CALDAV, "C:"), (CARDDAV, "A:")];
pub(crate) const PROLOG: &str = "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n";
pub(crate) const DECLARATIONS: &str =
    r#" xmlns:D="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav" xmlns:A="urn:ietf:params:xml:ns:carddav""#;
/// The maximum nesting of elements.
const DEPTH_MAX: usize = 32;
/// The maximum number of elements in a document.
const ELEMENTS_MAX: usize = 50_000;
/// The maximum number of attributes that an element keeps.
const ATTRIBUTES_MAX: usize = 64;
/// The maximum number of its other attributes. Writing adds namespace declarations, so they count apart.
const IGNORED_ATTRIBUTES_MAX: usize = 64;
/// The maximum length of a name or a namespace.
const NAME_MAX_BYTES: usize = 200;

/// An element. Its text comes before its children.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Element {
    /// The namespace; empty if it has none.
    pub namespace: String,
    /// The local name.
    pub name: String,
    /// The attributes without a prefix, and `xml:lang`.
    pub attributes: Vec<(String, String)>,
    /// All of its own character data.
    pub text: String,
    /// The child elements.
    pub children: Vec<Element>,
}

fn malformed(reason: impl std::fmt::Display) -> Error {
    Error::http(400, format!("the body is not valid XML: {reason}"))
}

fn is_name(name: &str) -> bool {
    name.len() <= NAME_MAX_BYTES
        && name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

/// Whether XML 1.0 §2.2 allows a character.
pub(crate) fn is_allowed(character: char) -> bool {
    matches!(character, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..)
}

fn open(reader: &NsReader<&[u8]>, start: &BytesStart<'_>) -> Result<Element, Error> {
    let (namespace, name) = reader.resolver().resolve_element(start.name());
    let namespace = match namespace {
        ResolveResult::Bound(namespace) => escape::unescape(namespace.0).map_err(malformed)?,
        ResolveResult::Unbound => "".into(),
        ResolveResult::Unknown(_) => return Err(malformed("a prefix is not declared")),
    };
    let mut element = Element::named(&namespace, name.into_inner())?;
    let mut ignored = 0;
    for attribute in start.attributes() {
        let attribute = attribute.map_err(malformed)?;
        let key = attribute.key.0;
        if key == "xml:lang" || (is_name(key) && key != "xmlns") {
            let value = attribute.normalized_value(XmlVersion::Explicit1_0).map_err(malformed)?;
            element.attributes.push((key.to_owned(), value.into_owned()));
        } else {
            ignored += 1;
        }
        if element.attributes.len() > ATTRIBUTES_MAX || ignored > IGNORED_ATTRIBUTES_MAX {
            return Err(malformed("an element has too many attributes"));
        }
    }
    Ok(element)
}

impl Element {
    /// Parses a document in UTF-8.
    ///
    /// # Errors
    /// Status 400 if it is malformed, too deep or has too many elements.
    pub fn parse(bytes: &[u8]) -> Result<Element, Error> {
        Element::parse_sifting(bytes, Some)
    }

    /// As [`Element::parse`]. Each child of the root passes through `sift`, which returns all of them or
    /// none. In the second case, the limit on elements applies to each child.
    pub(crate) fn parse_sifting(
        bytes: &[u8],
        mut sift: impl FnMut(Element) -> Option<Element>,
    ) -> Result<Element, Error> {
        let mut reader = NsReader::from_str(std::str::from_utf8(bytes).map_err(malformed)?);
        reader.config_mut().expand_empty_elements = true;
        let mut stack = Vec::<Element>::new();
        let mut count = 0;
        loop {
            let text = match reader.read_event().map_err(malformed)? {
                Event::Start(_) if stack.len() == DEPTH_MAX || count == ELEMENTS_MAX => {
                    return Err(malformed("it is too deep or has too many elements"));
                }
                Event::Start(start) => {
                    count += 1;
                    stack.push(open(&reader, &start)?);
                    continue;
                }
                Event::End(_) => {
                    let done = stack.pop().ok_or_else(|| malformed("an end tag has no start"))?;
                    let is_top = stack.len() == 1;
                    let Some(parent) = stack.last_mut() else { return Ok(done) };
                    match if is_top { sift(done) } else { Some(done) } {
                        Some(child) => parent.children.push(child),
                        None => count = 1,
                    }
                    continue;
                }
                Event::Text(text) => text.xml10_content(),
                Event::CData(text) => text.xml10_content(),
                Event::GeneralRef(name) => {
                    let reference = format!("&{};", name.into_inner());
                    escape::unescape(&reference).map_err(malformed)?.into_owned().into()
                }
                Event::DocType(_) => return Err(malformed("a document type is not allowed")),
                Event::Eof => return Err(malformed("it ends early")),
                _ => continue,
            };
            if let Some(parent) = stack.last_mut() {
                parent.text.push_str(&text);
            }
        }
    }

    /// Makes an empty element.
    pub fn new(namespace: &str, name: &str) -> Element {
        Element { namespace: namespace.to_owned(), name: name.to_owned(), ..Element::default() }
    }

    /// Makes an empty element whose name a client has chosen.
    pub(crate) fn named(namespace: &str, name: &str) -> Result<Element, Error> {
        let reserved = ["http://www.w3.org/XML/1998/namespace", "http://www.w3.org/2000/xmlns/"];
        let is_writable = namespace.len() <= NAME_MAX_BYTES && namespace.chars().all(is_allowed);
        if !is_writable || reserved.contains(&namespace) || !is_name(name) {
            return Err(malformed("the name of an element is invalid"));
        }
        Ok(Element::new(namespace, name))
    }

    /// Makes an empty element of WebDAV.
    pub fn dav(name: &str) -> Element {
        Element::new(DAV, name)
    }

    /// Makes a `DAV:href`.
    pub fn href(url: &str) -> Element {
        Element::dav("href").with_text(url)
    }

    /// Sets the text.
    pub fn with_text(self, text: impl Into<String>) -> Element {
        Element { text: text.into(), ..self }
    }

    /// Adds a child.
    pub fn with(self, child: Element) -> Element {
        self.with_all([child])
    }

    /// Adds children.
    pub fn with_all(mut self, children: impl IntoIterator<Item = Element>) -> Element {
        self.children.extend(children);
        self
    }

    /// Adds an attribute.
    pub fn with_attribute(mut self, name: &str, value: &str) -> Element {
        self.attributes.push((name.to_owned(), value.to_owned()));
        self
    }

    /// An empty element of the same name.
    pub fn emptied(&self) -> Element {
        Element::new(&self.namespace, &self.name)
    }

    /// Whether the element has this namespace and name.
    pub fn is(&self, namespace: &str, name: &str) -> bool {
        self.name == name && self.namespace == namespace
    }

    /// The children of a name.
    pub fn all<'a>(&'a self, namespace: &str, name: &str) -> impl Iterator<Item = &'a Element> {
        self.children.iter().filter(move |child| child.is(namespace, name))
    }

    /// The first child of a name.
    pub fn child(&self, namespace: &str, name: &str) -> Option<&Element> {
        self.children.iter().find(|child| child.is(namespace, name))
    }

    /// The value of an attribute.
    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Serializes the element as a whole document.
    pub fn to_document(&self) -> String {
        let mut out = PROLOG.to_owned();
        self.write(&mut out, DECLARATIONS);
        out
    }

    pub(crate) fn write(&self, out: &mut String, declarations: &str) {
        let prefix = PREFIXES.iter().find(|(known, _)| *known == self.namespace).map_or("", |pair| pair.1);
        out.extend(["<", prefix, &self.name, declarations]);
        let namespace = prefix.is_empty().then_some(("xmlns", &self.namespace));
        for (key, value) in namespace.into_iter().chain(self.attributes.iter().map(|(k, v)| (k.as_str(), v)))
        {
            out.extend([" ", key, "=\""]);
            write_text(out, value, true);
            out.push('"');
        }
        if self.text.is_empty() && self.children.is_empty() {
            return out.push_str("/>");
        }
        out.push('>');
        write_text(out, &self.text, false);
        self.children.iter().for_each(|child| child.write(out, ""));
        out.extend(["</", prefix, &self.name, ">"]);
    }
}

fn write_text(out: &mut String, text: &str, is_attribute: bool) {
    for character in text.chars() {
        match character {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' if is_attribute => out.push_str("&quot;"),
            // A parser would drop a literal CR, and so change the object.
            '\r' => out.push_str("&#13;"),
            _ if is_allowed(character) => out.push(character),
            _ => out.push(char::REPLACEMENT_CHARACTER),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_that_cannot_be_written_is_rejected() {
        for namespace in ["urn:\u{e}", "urn:&#14;"] {
            assert!(Element::parse(format!("<a xmlns='{namespace}'/>").as_bytes()).is_err());
        }
    }

    #[test]
    fn the_most_attributes_survive_being_written() {
        let parse = |prefix: &str, count: usize| {
            let attributes: String = (0..count).map(|number| format!(" {prefix}n{number}='u'")).collect();
            Element::parse(format!("<a{attributes}/>").as_bytes())
        };
        let element = parse("", ATTRIBUTES_MAX).unwrap();
        assert_eq!(Element::parse(element.to_document().as_bytes()).unwrap(), element);
        assert!(parse("", ATTRIBUTES_MAX + 1).is_err());
        assert!(parse("xmlns:", IGNORED_ATTRIBUTES_MAX + 1).is_err());
    }
}
