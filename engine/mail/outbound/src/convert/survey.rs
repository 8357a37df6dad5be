//! Finds, in one streaming pass, the properties of a message that a server may be unable to take.

use super::LINE_MAX_BYTES;
use estafette_smtp::client::Scanned;

/// The properties of a message that decide whether it must be converted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Survey {
    /// Where it has 8-bit data.
    pub scanned: Scanned,
    /// Whether it is binary data in the sense of RFC 2045 §2.9: it has a NUL, a bare CR or LF, or a
    /// line of more than 998 bytes.
    pub is_binary: bool,
}

impl Survey {
    /// Surveys a text that is in memory.
    pub fn of(text: &[u8]) -> Survey {
        let mut surveying = Surveying::default();
        surveying.see(text);
        surveying.end()
    }
}

/// An incremental [`Survey`].
#[derive(Clone, Copy, Debug)]
pub struct Surveying {
    scanning: estafette_smtp::client::Scanning,
    is_binary: bool,
    /// The length of the current line so far.
    column: usize,
    /// Whether the last byte was a CR.
    after_cr: bool,
}

impl Default for Surveying {
    fn default() -> Surveying {
        Surveying { scanning: Scanned::begin(), is_binary: false, column: 0, after_cr: false }
    }
}

impl Surveying {
    /// Scans the next piece of the message.
    pub fn see(&mut self, mut piece: &[u8]) {
        self.scanning.see(piece);
        while !self.is_binary && !piece.is_empty() {
            let run = memchr::memchr3(b'\r', b'\n', 0, piece).unwrap_or(piece.len());
            let control = piece.get(run).copied();
            let is_line_end = self.after_cr && run == 0 && control == Some(b'\n');
            self.column = if is_line_end { 0 } else { self.column + run };
            self.is_binary = self.column > LINE_MAX_BYTES
                || (!is_line_end && (self.after_cr || matches!(control, Some(b'\n' | 0))));
            self.after_cr = control == Some(b'\r');
            piece = piece.get(run + 1..).unwrap_or_default();
        }
    }

    /// Returns the result after the last piece.
    pub fn end(self) -> Survey {
        Survey { scanned: self.scanning.end(), is_binary: self.is_binary || self.after_cr }
    }
}
