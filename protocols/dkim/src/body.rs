//! Hashes a body in relaxed form (RFC 6376 §3.4.4).
//!
//! Invariant: white space is withheld until text follows it, so that white space at the end of a
//! line or of the body is never hashed, wherever the body is cut into pieces.

use aws_lc_rs::digest::{Context, SHA256};
use memchr::memmem::Finder;
use std::sync::LazyLock;

static TWO_SPACES: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("  "));

/// Computes the SHA-256 hash of a body that arrives in pieces.
pub(crate) struct BodyHasher {
    context: Context,
    has_text: bool,
    /// The number of line endings since the last text.
    withheld_lines: u64,
    /// Whether a space or a tab has followed the last text or line ending.
    withheld_space: bool,
}

impl BodyHasher {
    pub(crate) fn new() -> BodyHasher {
        BodyHasher {
            context: Context::new(&SHA256),
            has_text: false,
            withheld_lines: 0,
            withheld_space: false,
        }
    }

    /// Reads the next piece of the body.
    pub(crate) fn update(&mut self, piece: &[u8]) {
        let mut start = 0;
        for end in memchr::memchr3_iter(b'\t', b'\r', b'\n', piece) {
            self.add_words(piece.get(start..end).unwrap_or_default());
            match piece.get(end) {
                Some(b'\t') => self.withheld_space = true,
                Some(b'\n') => {
                    self.withheld_lines += 1;
                    self.withheld_space = false;
                }
                _ => {}
            }
            start = end + 1;
        }
        self.add_words(piece.get(start..).unwrap_or_default());
    }

    /// Reads text whose only white space is spaces. Most lines are hashed in one call.
    fn add_words(&mut self, mut words: &[u8]) {
        loop {
            let spaces = words.iter().take_while(|byte| **byte == b' ').count();
            self.withheld_space |= spaces > 0;
            words = words.get(spaces..).unwrap_or_default();
            if words.is_empty() {
                return;
            }
            let last_end = words.strip_suffix(b" ").unwrap_or(words).len();
            let (text, rest) = words.split_at(TWO_SPACES.find(words).unwrap_or(last_end));
            self.add_text(text);
            words = rest;
        }
    }

    /// Hashes the withheld white space, and then text that is already in relaxed form.
    fn add_text(&mut self, text: &[u8]) {
        for _ in 0..std::mem::take(&mut self.withheld_lines) {
            self.context.update(b"\r\n");
        }
        if std::mem::take(&mut self.withheld_space) {
            self.context.update(b" ");
        }
        self.context.update(text);
        self.has_text = true;
    }

    /// Returns the hash after the last piece.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        if self.has_text {
            self.context.update(b"\r\n");
        }
        self.context.finish().as_ref().to_vec()
    }
}
