//! Reads the files of one collection, and the files in which other programs keep its properties.

use super::store::Wanted;
use super::{APPLE, COMPONENT_SET, PROPERTIES, Run, taken_over};
use crate::collection::DEFAULT;
use estafette_dav::Error;
use estafette_dav::xml::{CALDAV, DAV, Element};
use estafette_model::DavKind;
use std::collections::BTreeMap;

/// The folder of an archive with the files that describe the collection.
const PROPERTIES_FOLDER: &str = ".properties/";
/// The maximum size of such a file.
const PROPERTIES_MAX_BYTES: usize = 64 * 1024;

/// The name and the content of each file of a tar archive.
fn unpack(body: &[u8]) -> Option<Vec<(String, &[u8])>> {
    let mut archive = tar::Archive::new(body);
    let mut files = Vec::new();
    for entry in archive.entries().ok()? {
        let entry = entry.ok()?;
        let kind = entry.header().entry_type();
        // A sparse file could claim any size.
        if !kind.is_file() && !kind.is_dir() {
            return None;
        }
        let start = usize::try_from(entry.raw_file_position()).ok()?;
        let size = usize::try_from(entry.size()).ok()?;
        let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        files.extend(kind.is_file().then_some((name, body.get(start..)?.get(..size)?)));
    }
    Some(files)
}

/// Reads `.Radicale.props`, whose keys are the names of properties with a prefix.
fn radicale(content: &[u8]) -> Vec<Element> {
    let values: BTreeMap<String, String> = serde_json::from_slice(content).unwrap_or_default();
    let property = |(key, value): (String, String)| {
        let local = key.rsplit(':').next()?;
        let (namespace, name) = PROPERTIES.into_iter().find(|(_, name)| *name == local)?;
        let component = |name: &str| Element::new(CALDAV, "comp").with_attribute("name", name.trim());
        Some(match name {
            COMPONENT_SET => Element::new(namespace, name)
                .with_all(value.split(',').filter(|one| !one.is_empty()).map(component)),
            _ => Element::new(namespace, name).with_text(value),
        })
    };
    values.into_iter().filter_map(property).collect()
}

/// The properties in a file of a vdir, of Radicale, or of this server's export.
fn properties_in(name: &str, content: &[u8]) -> Vec<Element> {
    let text = || String::from_utf8_lossy(content).trim().to_owned();
    match name {
        _ if content.len() > PROPERTIES_MAX_BYTES => Vec::new(),
        "displayname" => vec![Element::new(DAV, name).with_text(text())],
        "color" => vec![Element::new(APPLE, "calendar-color").with_text(text())],
        ".Radicale.props" => radicale(content),
        "export.xml" => Element::parse(content).map(|all| all.children).unwrap_or_default(),
        _ => Vec::new(),
    }
}

pub(super) fn import(
    run: &mut Run,
    kind: DavKind,
    into: Option<String>,
    body: &[u8],
    is_archive: bool,
) -> Result<(), Error> {
    let files = if is_archive { unpack(body) } else { Some(vec![("file".to_owned(), body)]) };
    let files = files.ok_or_else(|| Error::http(422, "the body is no tar archive of plain files"))?;
    let described: BTreeMap<&str, &[u8]> = files
        .iter()
        .filter_map(|(name, content)| Some((name.strip_prefix(PROPERTIES_FOLDER)?, *content)))
        .collect();
    let found = described.into_iter().flat_map(|(name, content)| properties_in(name, content));
    let properties = taken_over(kind, &Element::dav("prop").with_all(found)).to_document();
    let name = into.unwrap_or_else(|| DEFAULT.to_owned());
    let wanted = Wanted { kind, name, properties, default_of: None, source: [0; 16], deletes: false };
    let Some(mut filling) = run.open(wanted)? else { return Ok(()) };
    for (name, content) in files.iter().filter(|(name, _)| !name.starts_with(PROPERTIES_FOLDER)) {
        run.add(&mut filling, name, content, None)?;
    }
    run.close(filling)
}
