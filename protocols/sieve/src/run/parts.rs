//! Selects header fields by name, index (RFC 5260 §6) and MIME part (RFC 5703), and extracts the text
//! of a part.

use super::body::{is_html, is_of_type, slice};
use super::{BYTES_PER_STEP, Problem, Run, STRING_STEPS};
use crate::VARIABLE_MAX_BYTES;
use crate::header::{FIELD_MAX_BYTES, Header, decoded};
use crate::script::{Fields, Index, MimeOption, Parts, Text};
use estafette_mime::Structure;
use std::ops::Range;
use std::rc::Rc;

/// The cost of parsing one MIME part, in steps.
const PART_STEPS: usize = 100;

/// Returns the item that `index` selects, if there is one, or all items without an index.
pub(super) fn picked<T>(items: &[T], index: Option<Index>) -> &[T] {
    let Some(Index { number, from_last }) = index else { return items };
    let number = usize::try_from(number).unwrap_or(usize::MAX);
    let at = if from_last { items.len().checked_sub(number) } else { number.checked_sub(1) };
    at.and_then(|at| items.get(at)).map(std::slice::from_ref).unwrap_or_default()
}

impl Run<'_> {
    pub(super) fn structure(&mut self) -> Result<Rc<Structure>, Problem> {
        if let Some(structure) = &self.structure {
            return Ok(Rc::clone(structure));
        }
        self.spend(self.mail.message.len() / BYTES_PER_STEP)?;
        let structure = Rc::new(Structure::without_envelopes([self.mail.message]));
        self.spend(structure.parts().len() * PART_STEPS)?;
        Ok(Rc::clone(self.structure.insert(structure)))
    }

    /// Returns the indexes of the current part and its descendants.
    pub(super) fn subtree(&mut self) -> Result<Range<u32>, Problem> {
        let current = self.part.unwrap_or(0);
        Ok(current..self.structure()?.at(current).map_or(current, |part| part.subtree_end))
    }

    fn part_header(&mut self, index: u32) -> Result<Rc<Header>, Problem> {
        self.spend(STRING_STEPS)?;
        if index == 0 {
            return Ok(Rc::clone(&self.header));
        }
        if let Some(header) = self.part_headers.get(&index) {
            return Ok(Rc::clone(header));
        }
        let range = self.structure()?.at(index).map(|part| part.header_range()).unwrap_or_default();
        let block = slice(self.mail.message, range);
        self.spend(block.len())?;
        let header = Rc::new(Header::of(block));
        self.part_headers.insert(index, Rc::clone(&header));
        Ok(header)
    }

    fn part_headers(&mut self, parts: Parts) -> Result<Vec<Rc<Header>>, Problem> {
        match parts {
            Parts::Message => Ok(vec![Rc::clone(&self.header)]),
            Parts::Current => Ok(vec![self.part_header(self.part.unwrap_or(0))?]),
            Parts::AnyChild => self.subtree()?.map(|index| self.part_header(index)).collect(),
        }
    }

    /// Returns whether one of the parts has all of these fields (RFC 5703 §4.3).
    pub(super) fn exists(&mut self, names: &[Text], parts: Parts) -> Result<bool, Problem> {
        let names = self.expand_all(names)?;
        for header in self.part_headers(parts)? {
            self.spend(names.iter().map(|name| name.len() + STRING_STEPS).sum())?;
            if names.iter().all(|name| !header.spans(name).is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns what `read` makes of the name and the raw value of each selected field. It may pass
    /// over a value `passes` times.
    pub(super) fn fields(
        &mut self,
        fields: &Fields,
        passes: usize,
        read: impl Fn(&str, &[u8]) -> Vec<String>,
    ) -> Result<Vec<String>, Problem> {
        let names = self.expand_all(&fields.names)?;
        let mut values = Vec::new();
        for header in self.part_headers(fields.parts)? {
            let mut found = Vec::new();
            for name in &names {
                self.spend(header.cost(name).saturating_mul(passes))?;
                found.extend(header.spans(name).iter().map(|span| (name, header.value(span))));
            }
            values.extend(picked(&found, fields.index).iter().flat_map(|(name, value)| read(name, value)));
        }
        Ok(values)
    }

    /// Returns the values of a `header` test.
    pub(super) fn header_values(
        &mut self,
        fields: &Fields,
        option: Option<&MimeOption>,
    ) -> Result<Vec<String>, Problem> {
        match option {
            None => self.fields(fields, 1, |_, value| vec![decoded(value)]),
            Some(MimeOption::Parameters(names)) => {
                let names = self.expand_all(names)?;
                self.fields(fields, names.len(), |_, value| {
                    let values =
                        |name: &String| estafette_mime::parameter_values(value, name, FIELD_MAX_BYTES);
                    names.iter().flat_map(values).collect()
                })
            }
            Some(option) => self.fields(fields, 1, |name, value| vec![media_type(option, name, value)]),
        }
    }

    /// Returns the visible text of the current part, which is empty unless it is a text part.
    pub(super) fn extract_text(&mut self, first: Option<u64>) -> Result<String, Problem> {
        let structure = self.structure()?;
        let part = self.part.and_then(|index| structure.at(index));
        let Some(part) = part.filter(|part| is_of_type(part, "text") || is_html(part)) else {
            return Ok(String::new());
        };
        let most = first.and_then(|first| usize::try_from(first).ok()).unwrap_or(usize::MAX);
        Ok(self.visible(&part)?.chars().take(most.min(VARIABLE_MAX_BYTES)).collect())
    }
}

/// Extracts the type, the subtype or both from the field `name` (RFC 5703 §4.1).
fn media_type(option: &MimeOption, name: &str, value: &[u8]) -> String {
    let mut text = String::new();
    let mut comments = 0_usize;
    for letter in String::from_utf8_lossy(value).chars() {
        match letter {
            '(' => comments += 1,
            ')' => comments = comments.saturating_sub(1),
            _ if comments > 0 || letter.is_whitespace() => {}
            ';' => break,
            _ => text.push(letter),
        }
    }
    let (main, sub) = text.split_once('/').unwrap_or((&text, ""));
    let portion = match (name.to_ascii_lowercase().as_str(), option) {
        ("content-type", MimeOption::Type) => main,
        ("content-type", MimeOption::Subtype) => sub,
        ("content-type" | "content-disposition", MimeOption::Type | MimeOption::ContentType) => &text,
        _ => "",
    };
    portion.to_owned()
}
