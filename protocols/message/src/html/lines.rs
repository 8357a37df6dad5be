//! Collects the first lines of an HTML document for its preview, with what the markup says of each.

use super::{A, BLOCKS, Name, Reader, name};
use crate::entities;
use crate::preview::Line;

/// Reading stops after this many letters outside links and quotations, which fill several previews.
const LETTERS_MAX: usize = 1500;
/// The most lines that are collected.
const LINES_MAX: usize = 400;

const BREAK: Name = name("br");
const QUOTATION: Name = name("blockquote");
/// Word keeps its settings in this element.
const XML: Name = name("xml");

/// The lines so far, and the elements that are open.
#[derive(Default)]
pub(super) struct Lines {
    done: Vec<Line>,
    current: Line,
    letters: usize,
    quotations: usize,
    is_in_link: bool,
    /// Whether the open link is already counted in the current line.
    is_link_counted: bool,
    is_in_xml: bool,
}

/// Returns the first lines of a document, hidden ones included. An empty line separates blocks.
pub(crate) fn first_lines(html: &str) -> Vec<Line> {
    let mut links = Vec::new();
    let mut reader = Reader::new(html, &mut links);
    reader.lines = Some(Lines::default());
    while reader.step() && !reader.lines.as_ref().is_some_and(Lines::is_full) {}
    let mut lines = reader.lines.unwrap_or_default();
    lines.end_line();
    lines.done
}

impl Lines {
    fn is_full(&self) -> bool {
        self.letters >= LETTERS_MAX || self.done.len() >= LINES_MAX
    }

    pub(super) fn text(&mut self, html: &str, is_seen: bool) {
        if self.is_in_xml || (self.current.text.is_empty() && html.trim_ascii().is_empty()) {
            return;
        }
        let mut text = String::new();
        entities::push_text(html, &mut text);
        let letters = text.chars().filter(|sign| sign.is_alphanumeric()).count();
        if letters > 0 && self.current.is_hidden == is_seen {
            self.end_line();
            self.current.is_hidden = !is_seen;
        }
        self.current.text.push_str(&text);
        self.current.is_quoted = self.quotations > 0;
        if letters > 0 && self.is_in_link {
            self.current.links += usize::from(!self.is_link_counted);
            self.is_link_counted = true;
        } else if letters > 0 {
            self.current.has_unlinked_text = true;
            self.letters += if self.quotations == 0 && is_seen { letters } else { 0 };
        }
    }

    pub(super) fn start_tag(&mut self, name: Name, attributes: &str) {
        if name == BREAK && !self.current.text.trim().is_empty() {
            self.end_line();
        } else if BLOCKS.contains(&name) {
            self.end_block();
        }
        match name {
            A => {
                let is_target = |(attribute, _): (&str, &str)| attribute.eq_ignore_ascii_case("href");
                self.is_in_link = super::Attributes(attributes).any(is_target);
                self.is_link_counted = false;
            }
            QUOTATION => self.quotations += 1,
            XML => self.is_in_xml = true,
            super::BODY => self.is_in_xml = false,
            _ => {}
        }
    }

    pub(super) fn end_tag(&mut self, name: Name) {
        if BLOCKS.contains(&name) {
            self.end_block();
        }
        match name {
            A => self.is_in_link = false,
            QUOTATION => self.quotations = self.quotations.saturating_sub(1),
            XML => self.is_in_xml = false,
            _ => {}
        }
    }

    fn end_line(&mut self) {
        let mut line = std::mem::take(&mut self.current);
        // Some mailers quote in HTML as they do in plain text.
        line.is_quoted |= line.text.trim_start().starts_with("> ");
        self.is_link_counted = false;
        // One line stands for a quotation, however long it is.
        let continues_quotation = line.is_quoted && self.done.last().is_some_and(|last| last.is_quoted);
        if !line.text.trim().is_empty() && !continues_quotation {
            self.done.push(line);
        }
    }

    fn end_block(&mut self) {
        self.end_line();
        if self.quotations == 0 && self.done.last().is_some_and(|last| !last.text.is_empty()) {
            self.done.push(Line::default());
        }
    }
}
