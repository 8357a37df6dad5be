//! Classifies a line of message data while it arrives, without keeping it.
//!
//! The result does not depend on how the line is segmented.

/// How far a line has matched `name *WSP ":"` (RFC 5322 §3.6.8 and §4.5).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Field {
    Start,
    Name,
    BeforeColon,
    /// The line is a header field, or continues one.
    Yes,
    No,
}

/// What is known of a line, without its line end.
#[derive(Clone, Copy, Debug)]
pub(super) struct LineShape {
    field: Field,
    has_dot: bool,
    has_nul: bool,
    /// The line has a byte other than a dot or NUL.
    has_other: bool,
}

impl LineShape {
    /// The first line always counts as header, because it may be an mbox separator.
    pub(super) fn first() -> LineShape {
        LineShape { field: Field::Yes, ..LineShape::in_body() }
    }

    pub(super) fn in_header() -> LineShape {
        LineShape { field: Field::Start, ..LineShape::in_body() }
    }

    pub(super) fn in_body() -> LineShape {
        LineShape { field: Field::No, has_dot: false, has_nul: false, has_other: false }
    }

    /// Notes the dot that was removed from the start of the line.
    pub(super) fn stuffed_dot(&mut self) {
        self.has_dot = true;
    }

    /// Reads the next bytes of the line, but only as many as can change the result.
    pub(super) fn extend(&mut self, run: &[u8]) {
        for byte in run {
            if self.has_other && matches!(self.field, Field::Yes | Field::No) {
                return;
            }
            match byte {
                b'.' => self.has_dot = true,
                0 => self.has_nul = true,
                _ => self.has_other = true,
            }
            self.field = match (self.field, byte) {
                (Field::Yes, _) | (Field::Start, b' ' | b'\t') | (Field::Name | Field::BeforeColon, b':') => {
                    Field::Yes
                }
                (Field::Start | Field::Name, b'!'..=b'9' | b';'..=b'~') => Field::Name,
                (Field::Name | Field::BeforeColon, b' ' | b'\t') => Field::BeforeColon,
                _ => Field::No,
            };
        }
    }

    /// Whether the line is known to belong to the header.
    pub(super) fn is_header_line(self) -> bool {
        self.field == Field::Yes
    }

    /// Whether a server that ignores NUL could take the line for the end of DATA.
    pub(super) fn resembles_terminator(self) -> bool {
        self.has_dot && self.has_nul && !self.has_other
    }
}
