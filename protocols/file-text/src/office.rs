//! Office files. office_oxide reads the formats of Microsoft, and [`crate::xml`] those of OpenDocument.
//!
//! The readers of each format are called directly. The library's general reader would start a thread,
//! which the confined process may not do.

use crate::xml::{self, Dialect};
use crate::{Error, UNPACKED_MAX_BYTES};
use office_oxide::cfb::CfbReader;
use office_oxide::doc::DocDocument;
use office_oxide::docx::DocxDocument;
use office_oxide::ppt::PptDocument;
use office_oxide::pptx::PptxDocument;
use office_oxide::xls::XlsDocument;
use office_oxide::xlsx::XlsxDocument;
use std::io::{Cursor, Read, Write};
use zip::ZipArchive;

/// The members of an OpenDocument package that have text. Headers and footers are among the styles.
const OPEN_DOCUMENT_MEMBERS: [&str; 2] = ["content.xml", "styles.xml"];

pub(crate) fn extract_zip(file: &[u8], out: &mut dyn Write) -> Result<(), Error> {
    let reader = Cursor::new(file);
    let mut archive = ZipArchive::new(reader.clone()).map_err(Error::unreadable)?;
    let mut has = |name: &str| archive.by_name(name).is_ok();
    let text = if has("xl/workbook.xml") {
        return Ok(XlsxDocument::from_reader(reader).map_err(Error::unreadable)?.write_plain_text(out)?);
    } else if has("ppt/presentation.xml") {
        PptxDocument::from_reader(reader).map_err(Error::unreadable)?.plain_text()
    } else if has("[Content_Types].xml") {
        // The main part of a Word document has no fixed name.
        DocxDocument::from_reader(reader).map_err(Error::unreadable)?.plain_text()
    } else if has("content.xml") {
        return extract_open_document(&mut archive, out);
    } else {
        return Err(Error::UnknownFormat);
    };
    Ok(out.write_all(text.as_bytes())?)
}

fn extract_open_document(archive: &mut ZipArchive<Cursor<&[u8]>>, out: &mut dyn Write) -> Result<(), Error> {
    for name in OPEN_DOCUMENT_MEMBERS {
        let Ok(member) = archive.by_name(name) else { continue };
        let mut content = Vec::new();
        member.take(UNPACKED_MAX_BYTES as u64).read_to_end(&mut content).map_err(Error::unreadable)?;
        out.write_all(xml::text_of(&content, Dialect::OpenDocument).as_bytes())?;
    }
    Ok(())
}

pub(crate) fn extract_compound(file: &[u8], out: &mut dyn Write) -> Result<(), Error> {
    let reader = Cursor::new(file);
    let streams = CfbReader::new(reader.clone()).map_err(Error::unreadable)?;
    let text = if streams.has_stream("WordDocument") {
        DocDocument::from_reader(reader).map_err(Error::unreadable)?.plain_text()
    } else if streams.has_stream("Workbook") || streams.has_stream("Book") {
        XlsDocument::from_reader(reader).map_err(Error::unreadable)?.plain_text()
    } else if streams.has_stream("PowerPoint Document") {
        PptDocument::from_reader(reader).map_err(Error::unreadable)?.plain_text()
    } else {
        return Err(Error::UnknownFormat);
    };
    Ok(out.write_all(text.as_bytes())?)
}
