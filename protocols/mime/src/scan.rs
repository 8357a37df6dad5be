//! Builds a [`Structure`] from a message in a single pass. Headers and lines that may be boundaries
//! are read one by one, and all other lines are only counted.
//!
//! Invariants: `open` is the path from the root to the current part, so its length is the depth.
//! Every entry of `boundaries` belongs to a part in `open`, outermost first. The work per line is
//! bounded by its length and by [`NESTING_MAX`] comparisons of [`BOUNDARY_MAX_BYTES`].

use crate::content::ContentType;
use crate::gather::{Budget, Gathered};
use crate::part::Printed;
use crate::{
    BOUNDARY_MAX_BYTES, FIELD_MAX_BYTES, HEADER_KEPT_MAX_BYTES, HeaderBlock, Kind, NESTING_MAX, PARTS_MAX,
    Part, Structure,
};
use bytes::Bytes;
use memchr::memmem::Finder;
use std::sync::LazyLock;

/// The length of the buffered prefix of a body line. It suffices to detect a closing boundary.
const BODY_LINE_KEPT_BYTES: usize = BOUNDARY_MAX_BYTES + 16;

/// The initial capacity of the header buffer.
const USUAL_HEADER_BYTES: usize = 4096;

/// Finds the end of the line before a possible boundary.
static BEFORE_DASHES: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(b"\n--"));

/// An incremental MIME parser that accepts a message in chunks of any size.
#[derive(Debug)]
pub struct Scanner {
    parts: Vec<Part>,
    open: Vec<Open>,
    boundaries: Vec<Boundary>,
    /// `Some` while the header of the innermost open part is read.
    header: Option<Gathered>,
    budget: Budget,
    /// Whether envelopes are collected.
    has_envelopes: bool,
    /// The header block of the message as far as it was read; `None` once it is too long.
    block: Option<Vec<u8>>,
    /// The offset of the current line. `lines` counts the line feeds before it.
    offset: u64,
    lines: u64,
    /// The length (0, 1 or 2) of the preceding line ending that a boundary on this line would
    /// exclude from the part.
    line_end_before: u64,
    /// The prefix of an incomplete line. The next two fields hold its full length and last byte.
    line: Vec<u8>,
    line_length: u64,
    line_last: u8,
}

/// A part that is not closed yet.
#[derive(Debug)]
struct Open {
    part: usize,
    lines_before_body: u64,
    digest: bool,
}

#[derive(Debug)]
struct Boundary {
    /// The index in `open` of the multipart that owns this boundary.
    depth: usize,
    value: Bytes,
}

/// A line of the message.
struct Line<'a> {
    /// The content without the line ending, possibly truncated.
    content: &'a [u8],
    /// The offset after the line ending.
    end: u64,
    /// The length of the line ending: 0 (end of message), 1 (LF) or 2 (CRLF).
    line_end: u64,
}

impl Default for Scanner {
    fn default() -> Scanner {
        Scanner::new()
    }
}

impl Structure {
    /// Parses a complete message from its chunks.
    pub fn of<C: AsRef<[u8]>>(chunks: impl IntoIterator<Item = C>) -> Structure {
        Scanner::new().scan(chunks)
    }

    /// Parses only the parts of a message. The result has no envelopes and no stored header block.
    pub fn without_envelopes<C: AsRef<[u8]>>(chunks: impl IntoIterator<Item = C>) -> Structure {
        Scanner::start(false).scan(chunks)
    }
}

impl Scanner {
    /// Creates a scanner for one message.
    pub fn new() -> Scanner {
        Scanner::start(true)
    }

    fn scan<C: AsRef<[u8]>>(mut self, chunks: impl IntoIterator<Item = C>) -> Structure {
        chunks.into_iter().for_each(|chunk| self.feed(chunk.as_ref()));
        self.finish()
    }

    fn start(has_envelopes: bool) -> Scanner {
        let mut scanner = Scanner {
            parts: Vec::new(),
            open: Vec::new(),
            boundaries: Vec::new(),
            header: None,
            budget: Budget::new(),
            has_envelopes,
            block: has_envelopes.then(|| Vec::with_capacity(USUAL_HEADER_BYTES)),
            offset: 0,
            lines: 0,
            line_end_before: 0,
            line: Vec::new(),
            line_length: 0,
            line_last: 0,
        };
        scanner.open_part(0, false, true);
        scanner
    }

    /// Processes the next chunk of the message.
    pub fn feed(&mut self, mut chunk: &[u8]) {
        loop {
            if self.header.is_none() && self.line_length == 0 {
                chunk = self.skip_content(chunk);
            }
            let Some(at) = memchr::memchr(b'\n', chunk) else { break };
            let (piece, rest) = chunk.split_at_checked(at.saturating_add(1)).unwrap_or((chunk, &[]));
            chunk = rest;
            if self.line_length == 0 {
                self.whole_line(piece);
            } else {
                self.keep(piece);
                self.end_line(true);
            }
        }
        self.keep(chunk);
    }

    /// Counts the complete lines before the next one that may be a boundary, and returns the rest.
    fn skip_content<'a>(&mut self, chunk: &'a [u8]) -> &'a [u8] {
        let before_dashes = match self.boundaries.is_empty() {
            true => None,
            false if chunk.starts_with(b"--") => return chunk,
            false => BEFORE_DASHES.find(chunk),
        };
        let Some(at) = before_dashes.or_else(|| memchr::memrchr(b'\n', chunk)) else { return chunk };
        let (lines, rest) = chunk.split_at_checked(at.saturating_add(1)).unwrap_or((chunk, &[]));
        let count = u64::try_from(memchr::memchr_iter(b'\n', lines).count()).unwrap_or(u64::MAX);
        self.offset = self.offset.saturating_add(length(lines));
        self.lines = self.lines.saturating_add(count);
        self.line_end_before = if lines.ends_with(b"\r\n") { 2 } else { 1 };
        rest
    }

    /// Whether the input so far ends inside the content of a part with `Content-Transfer-Encoding:
    /// binary`, where CR and LF are data (RFC 2045 §2.9).
    pub fn is_in_binary_content(&self) -> bool {
        let is_binary = |part: &Part| {
            part.kind == Kind::Single
                && part.encoding.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(b"binary"))
        };
        self.header.is_none()
            && self.open.last().and_then(|open| self.parts.get(open.part)).is_some_and(is_binary)
            && self.boundary_of(&self.line).is_none()
    }

    /// Ends the input and returns the structure.
    pub fn finish(mut self) -> Structure {
        if self.line_length > 0 {
            self.end_line(false);
        }
        while self.header.is_some() {
            self.end_header(self.offset, self.lines, false);
        }
        self.close_to(0, self.offset, self.lines);
        let header = match self.block {
            Some(block) => HeaderBlock::Kept(Bytes::from(block)),
            None => HeaderBlock::InMessage,
        };
        Structure { parts: self.parts, header, printed: Printed::default() }
    }

    /// Appends bytes to the incomplete line.
    fn keep(&mut self, piece: &[u8]) {
        let Some(last) = piece.last() else { return };
        self.line_last = match piece {
            // The byte before the LF decides whether the line ends in CRLF.
            [.., before, b'\n'] => *before,
            [b'\n'] => self.line_last,
            _ => *last,
        };
        self.line_length = self.line_length.saturating_add(length(piece));
        let limit = if self.header.is_some() { FIELD_MAX_BYTES } else { BODY_LINE_KEPT_BYTES };
        let room = limit.saturating_sub(self.line.len());
        self.line.extend_from_slice(piece.get(..room.min(piece.len())).unwrap_or_default());
    }

    fn end_line(&mut self, terminated: bool) {
        let line = std::mem::take(&mut self.line);
        let total = std::mem::take(&mut self.line_length);
        let line_end = match (terminated, std::mem::take(&mut self.line_last)) {
            (false, _) => 0,
            (true, b'\r') if total > 1 => 2,
            (true, _) => 1,
        };
        let content = usize::try_from(total.saturating_sub(line_end)).unwrap_or(usize::MAX).min(line.len());
        let end = self.offset.saturating_add(total);
        self.on_line(&Line { content: line.get(..content).unwrap_or_default(), end, line_end });
        self.line = line;
        self.line.clear();
    }

    fn whole_line(&mut self, piece: &[u8]) {
        let end = self.offset.saturating_add(length(piece));
        let line = match piece {
            [content @ .., b'\r', b'\n'] => Line { content, end, line_end: 2 },
            [content @ .., b'\n'] => Line { content, end, line_end: 1 },
            content => Line { content, end, line_end: 0 },
        };
        self.on_line(&line);
    }

    fn on_line(&mut self, line: &Line<'_>) {
        if let Some((boundary, closing)) = self.boundary_of(line.content) {
            self.at_boundary(boundary, closing, line);
        } else if self.header.is_some() {
            self.header_line(line);
        } else {
            self.line_end_before = line.line_end;
        }
        self.offset = line.end;
        self.lines = self.lines.saturating_add(u64::from(line.line_end > 0));
    }

    fn header_line(&mut self, line: &Line<'_>) {
        if self.open.len() == 1
            && let Some(block) = self.block.as_mut()
        {
            block.extend_from_slice(line.content);
            let line_end: &[u8] = match line.line_end {
                0 => b"",
                1 => b"\n",
                _ => b"\r\n",
            };
            block.extend_from_slice(line_end);
            if length(block) != line.end || block.len() > HEADER_KEPT_MAX_BYTES {
                self.block = None;
            }
        }
        if line.content.is_empty() && line.line_end > 0 {
            let lines = self.lines.saturating_add(1);
            return self.end_header(line.end, lines, true);
        }
        self.line_end_before = line.line_end;
        if let Some(header) = self.header.as_mut() {
            header.line(line.content, &mut self.budget);
        }
    }

    /// If the line is a boundary, returns its index in `boundaries` and whether it is a closing
    /// one. A prefix match suffices. The longest match wins, and the innermost one breaks a tie.
    fn boundary_of(&self, content: &[u8]) -> Option<(usize, bool)> {
        let rest = content.strip_prefix(b"--")?;
        if self.boundaries.is_empty() || self.parts.len() >= PARTS_MAX {
            return None;
        }
        let mut best: Option<(usize, &Bytes)> = None;
        for (place, boundary) in self.boundaries.iter().enumerate().rev() {
            let longer = best.is_none_or(|(_, known)| known.len() < boundary.value.len());
            if longer && rest.starts_with(&boundary.value) {
                best = Some((place, &boundary.value));
            }
        }
        let (place, value) = best?;
        Some((place, rest.get(value.len()..).is_some_and(|after| after.starts_with(b"--"))))
    }

    fn at_boundary(&mut self, place: usize, closing: bool, line: &Line<'_>) {
        // The line end before a boundary belongs to it (RFC 2046 §5.1.1).
        let taken = self.line_end_before;
        let end = self.offset.saturating_sub(taken);
        let lines = self.lines.saturating_sub(u64::from(taken > 0));
        while self.header.is_some() {
            self.end_header(end, lines, false);
        }
        let Some(depth) = self.boundaries.get(place).map(|b| b.depth) else { return };
        self.close_to(depth.saturating_add(1), end, lines);
        self.boundaries.truncate(if closing { place } else { place.saturating_add(1) });
        self.line_end_before = 0;
        if !closing && line.line_end > 0 {
            self.open_part(line.end, true, false);
        }
    }

    /// Opens a child of the innermost open part and starts reading its header.
    fn open_part(&mut self, header_start: u64, in_multipart: bool, message: bool) {
        let parent = self.open.last().and_then(|open| u32::try_from(open.part).ok());
        let part = self.parts.len();
        self.parts.push(Part::at(parent, header_start));
        self.open.push(Open { part, lines_before_body: 0, digest: false });
        self.header = Some(Gathered::new(in_multipart, message && self.has_envelopes));
        self.line_end_before = 0;
    }

    /// Ends the header of the innermost part. `complete` means that an empty line ended it.
    fn end_header(&mut self, body_start: u64, lines_before_body: u64, complete: bool) {
        let Some(mut gathered) = self.header.take() else { return };
        gathered.end_field(&mut self.budget);
        self.line_end_before = 0;
        let digest =
            self.open.len().checked_sub(2).and_then(|at| self.open.get(at)).is_some_and(|o| o.digest);
        let depth = self.open.len();
        let full = self.parts.len() >= PARTS_MAX || depth >= NESTING_MAX;
        let Some(open) = self.open.last_mut() else { return };
        let Some(part) = self.parts.get_mut(open.part) else { return };
        open.lines_before_body = lines_before_body;
        part.body_start = body_start;
        let content_type = gathered.content_type.take();
        let boundary = content_type.as_ref().and_then(ContentType::boundary);
        gathered.fill(part);
        part.take_type(content_type, digest);
        if full && part.kind != Kind::Single {
            part.flatten();
        }
        match part.kind {
            Kind::Message => self.open_part(body_start, false, true),
            Kind::Multipart => {
                open.digest = part.subtype.eq_ignore_ascii_case(b"digest");
                if let (true, Some(value)) = (complete, boundary) {
                    self.boundaries.push(Boundary { depth: depth.saturating_sub(1), value });
                }
            }
            Kind::Single => {}
        }
    }

    /// Closes the parts deeper than `depth`.
    fn close_to(&mut self, depth: usize, end: u64, lines: u64) {
        let subtree_end = u32::try_from(self.parts.len()).unwrap_or(u32::MAX);
        for open in self.open.drain(depth.min(self.open.len())..) {
            if let Some(part) = self.parts.get_mut(open.part) {
                part.body_end = end.max(part.body_start);
                part.lines = lines.saturating_sub(open.lines_before_body);
                part.subtree_end = subtree_end;
            }
        }
    }
}

fn length(bytes: &[u8]) -> u64 {
    u64::try_from(bytes.len()).unwrap_or(u64::MAX)
}

impl Part {
    /// Creates an empty `text/plain` part at the given offset.
    fn at(parent: Option<u32>, header_start: u64) -> Part {
        Part {
            kind: Kind::Single,
            parent,
            subtree_end: 0,
            header_start,
            body_start: header_start,
            body_end: header_start,
            lines: 0,
            media_type: Bytes::from_static(b"text"),
            subtype: Bytes::from_static(b"plain"),
            parameters: Vec::new(),
            id: None,
            description: None,
            encoding: None,
            md5: None,
            disposition: None,
            language: Vec::new(),
            location: None,
            envelope: None,
        }
    }

    /// Sets the content type and the kind. In a digest, the default is `message/rfc822`
    /// (RFC 2046 §5.1.5).
    fn take_type(&mut self, found: Option<ContentType>, in_digest: bool) {
        let message = match &found {
            Some(found) => found.is("message", "rfc822") || found.is("message", "global"),
            None => in_digest,
        };
        if message {
            self.kind = Kind::Message;
            self.media_type = Bytes::from_static(b"message");
            self.subtype = Bytes::from_static(b"rfc822");
        } else if found.as_ref().is_some_and(ContentType::is_multipart) {
            self.kind = Kind::Multipart;
        }
        if let Some(found) = found {
            if !found.is("message", "rfc822") {
                self.media_type = found.media_type;
                self.subtype = found.subtype;
            }
            self.parameters = found.parameters;
        }
    }

    /// Turns a container into an opaque leaf part when a limit is reached.
    fn flatten(&mut self) {
        self.kind = Kind::Single;
        self.media_type = Bytes::from_static(b"application");
        self.subtype = Bytes::from_static(b"octet-stream");
    }
}

#[cfg(test)]
mod tests;
