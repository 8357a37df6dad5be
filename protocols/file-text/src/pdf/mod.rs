//! PDF (ISO 32000-1). lopdf parses and decrypts the file, and maps character codes to Unicode.
//!
//! `page` follows the positions of the glyphs to find the gaps between words, with the widths from
//! `font`. `words` repairs hyphenated and letter-spaced words.

mod font;
mod page;
mod words;

use crate::xml::{self, Dialect};
use crate::{Error, UNPACKED_MAX_BYTES};
use lopdf::{Dictionary, Document, LoadOptions, Object, decode_text_string};
use std::io::Write;

pub(crate) fn extract(file: &[u8], out: &mut dyn Write) -> Result<(), Error> {
    let options = LoadOptions::with_max_decompressed_size(UNPACKED_MAX_BYTES);
    let document = Document::load_mem_with_options(file, options).map_err(Error::unreadable)?;
    // A file with an empty user password has been decrypted.
    if document.is_encrypted() {
        return Err(Error::unreadable("it is encrypted"));
    }
    let mut fonts = font::Fonts::default();
    for id in document.page_iter() {
        writeln!(out, "{}", words::repaired(&page::text_of(&document, id, &mut fonts)))?;
        for annotation in document.get_page_annotations(id).unwrap_or_default() {
            write_string(&document, annotation, b"Contents", out)?;
        }
    }
    for object in document.objects.values() {
        match object {
            // The value of a form field, which need not have an appearance (§12.7.3).
            Object::Dictionary(field) if field.has(b"T") || field.has(b"FT") => {
                write_string(&document, field, b"V", out)?;
            }
            // The data of an electronic invoice, such as Factur-X.
            Object::Stream(stream) if stream.dict.has_type(b"EmbeddedFile") => {
                let content = stream.get_plain_content_with_limit(UNPACKED_MAX_BYTES).unwrap_or_default();
                let content = content.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(&content);
                if content.trim_ascii_start().starts_with(b"<") {
                    writeln!(out, "{}", xml::text_of(content, Dialect::Data))?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn write_string(document: &Document, of: &Dictionary, key: &[u8], out: &mut dyn Write) -> Result<(), Error> {
    if let Ok(text) = of.get_deref(key, document).and_then(decode_text_string) {
        writeln!(out, "{text}")?;
    }
    Ok(())
}

fn dictionary<'a>(document: &'a Document, of: &'a Dictionary, key: &[u8]) -> Option<&'a Dictionary> {
    of.get_deref(key, document).and_then(Object::as_dict).ok()
}

fn array<'a>(document: &'a Document, of: &'a Dictionary, key: &[u8]) -> &'a [Object] {
    of.get_deref(key, document).and_then(Object::as_array).map_or(&[], Vec::as_slice)
}

fn resolved<'a>(document: &'a Document, object: &'a Object) -> &'a Object {
    document.dereference(object).map_or(object, |(_, target)| target)
}

fn number(document: &Document, object: &Object) -> Option<f32> {
    resolved(document, object).as_float().ok()
}
