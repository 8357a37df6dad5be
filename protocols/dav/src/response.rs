//! Reads the multistatus (RFC 4918 §13) of another server, one resource at a time, so that a listing of
//! any length needs little more memory than its text.

use crate::Error;
use crate::xml::{DAV, Element};

/// What a multistatus says about one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// Its URL or path, as it is written.
    pub href: String,
    /// Its own status, which a response with properties does not have.
    pub status: Option<u16>,
    /// A `DAV:prop` with the properties that were found.
    pub properties: Element,
}

impl Response {
    /// The URLs in a property, as they are written.
    pub fn hrefs(&self, namespace: &str, name: &str) -> Vec<&str> {
        let all = self.properties.all(namespace, name).flat_map(|property| property.all(DAV, "href"));
        all.map(|href| href.text.trim()).filter(|href| !href.is_empty()).collect()
    }

    /// Whether its `DAV:resourcetype` has this element.
    pub fn is(&self, namespace: &str, name: &str) -> bool {
        self.properties.all(DAV, "resourcetype").any(|kinds| kinds.child(namespace, name).is_some())
    }
}

fn status(parent: &Element) -> Option<u16> {
    parent.child(DAV, "status")?.text.split_whitespace().nth(1)?.parse().ok()
}

fn response(element: Element) -> Option<Response> {
    let href = element.child(DAV, "href")?.text.trim().to_owned();
    let own = status(&element);
    let found =
        element.children.into_iter().filter(|one| one.is(DAV, "propstat") && status(one) == Some(200));
    let lists = found.flat_map(|propstat| propstat.children).filter(|one| one.is(DAV, "prop"));
    let properties = Element::dav("prop").with_all(lists.flat_map(|list| list.children));
    Some(Response { href, status: own, properties })
}

/// Passes each response of a multistatus to `each`.
///
/// # Errors
/// Status 400 if the document is malformed or no multistatus. `each` may have been called before.
pub fn read(bytes: &[u8], each: &mut dyn FnMut(Response)) -> Result<(), Error> {
    let root = Element::parse_sifting(bytes, |child| {
        if let Some(found) = Some(child).filter(|child| child.is(DAV, "response")).and_then(response) {
            each(found);
        }
        None
    })?;
    if root.is(DAV, "multistatus") { Ok(()) } else { Err(Error::http(400, "the body is no multistatus")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listing_may_exceed_the_elements_of_a_request() {
        let one = "<response><href> /a </href><propstat><prop><getetag/></prop><status>HTTP/1.1 200 OK</status>\
                   </propstat><propstat><prop><owner/></prop><status>HTTP/1.1 404 No</status></propstat></response>";
        let text = format!("<multistatus xmlns='DAV:'>{}</multistatus>", one.repeat(6000));
        let mut all = Vec::new();
        read(text.as_bytes(), &mut |one| all.push(one)).unwrap();
        let properties = Element::dav("prop").with(Element::dav("getetag"));
        assert_eq!(all, vec![Response { href: "/a".into(), status: None, properties }; 6000]);
        assert!(Element::parse(text.as_bytes()).is_err() && read(b"<html/>", &mut |_| {}).is_err());
    }
}
