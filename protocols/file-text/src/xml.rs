//! The character data of an XML document. Reading ends at the first error, and expands no declared entity.

use quick_xml::Reader;
use quick_xml::escape::resolve_predefined_entity;
use quick_xml::events::Event;

/// The meaning of a document's elements.
#[derive(Clone, Copy)]
pub(crate) enum Dialect {
    /// The parts of an OpenDocument package (OpenDocument 1.3, part 3).
    OpenDocument,
    /// Each element is a value of its own, as in an electronic invoice.
    Data,
}

impl Dialect {
    /// Whether an element can begin or end in the middle of a word.
    fn is_inline(self, name: &str) -> bool {
        let is_mark = ["bookmark", "change", "reference-mark"].iter().any(|start| name.starts_with(start));
        matches!(self, Dialect::OpenDocument) && (is_mark || matches!(name, "span" | "a" | "soft-page-break"))
    }

    /// Whether the content of an element is deleted text, a number format or encoded data.
    fn is_hidden(self, name: &str) -> bool {
        match self {
            Dialect::OpenDocument => {
                matches!(name, "tracked-changes" | "binary-data" | "styles" | "automatic-styles" | "scripts")
            }
            Dialect::Data => name.ends_with("BinaryObject"),
        }
    }
}

pub(crate) fn text_of(document: &[u8], dialect: Dialect) -> String {
    let document = String::from_utf8_lossy(document);
    let mut reader = Reader::from_str(&document);
    let mut text = String::new();
    loop {
        let is_inline = match reader.read_event() {
            Ok(Event::Start(tag)) if dialect.is_hidden(tag.local_name().as_ref()) => {
                if reader.read_to_end(tag.name()).is_err() {
                    return text;
                }
                false
            }
            Ok(Event::Start(tag) | Event::Empty(tag)) => dialect.is_inline(tag.local_name().as_ref()),
            Ok(Event::End(tag)) => dialect.is_inline(tag.local_name().as_ref()),
            Ok(Event::Text(data)) => {
                text.push_str(&data);
                true
            }
            Ok(Event::CData(data)) => {
                text.push_str(&data);
                true
            }
            Ok(Event::GeneralRef(reference)) => {
                text.extend(reference.resolve_char_ref().ok().flatten());
                text.extend(resolve_predefined_entity(&reference));
                true
            }
            Ok(Event::Eof) | Err(_) => return text,
            Ok(_) => true,
        };
        if !is_inline && !text.is_empty() && !text.ends_with(' ') {
            text.push(' ');
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spans_join_and_spaces_divide() {
        let document = "<t:tracked-changes><t:p>gone</t:p></t:tracked-changes>\
            <t:p>fac<t:span>ture</t:span><t:s/>R&amp;D<t:tab/>&#233;t&#xE9;</t:p><t:p>next</t:p>";
        assert_eq!(text_of(document.as_bytes(), Dialect::OpenDocument), "facture R&D été next ");
    }
}
