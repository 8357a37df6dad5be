//! The problems and notes of an inventory, each with its place in a file.

use crate::Unreadable;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

/// The most remarks on the files of one customer.
const CUSTOMER_REMARKS_MAX: usize = 1000;
/// The longest part of a file that a remark quotes, in characters.
const QUOTED_MAX: usize = 100;

/// A file, or a line of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The file. For a member of an archive, the path goes on below that of the archive.
    pub file: Arc<Path>,
    /// The line, counted from 1.
    pub line: Option<usize>,
}

impl Place {
    /// A whole file.
    pub fn of(file: &Path) -> Place {
        Place { file: file.into(), line: None }
    }

    /// A line of the same file.
    pub fn at(&self, line: usize) -> Place {
        Place { file: Arc::clone(&self.file), line: Some(line) }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.file.display())?;
        self.line.map_or(Ok(()), |line| write!(f, ":{line}"))
    }
}

/// Something that the operator should know about an entry.
#[derive(Debug)]
pub struct Remark {
    /// Where the entry is.
    pub place: Place,
    /// The address, domain or account that it concerns.
    pub entry: String,
    /// What is the matter.
    pub text: String,
    /// Whether something is lost. Otherwise it is only a note.
    pub is_problem: bool,
}

/// A list of remarks.
#[derive(Debug, Default)]
pub struct Remarks {
    list: Vec<Remark>,
    is_limited: bool,
}

impl Remarks {
    /// A list for the files of one customer, who must not be able to fill the memory.
    pub(crate) fn limited() -> Remarks {
        Remarks { list: Vec::new(), is_limited: true }
    }

    /// The remarks in the order of their discovery.
    pub fn as_slice(&self) -> &[Remark] {
        &self.list
    }

    pub(crate) fn append(&mut self, other: Remarks) {
        self.list.extend(other.list);
    }

    pub(crate) fn problem(&mut self, place: &Place, entry: &str, text: impl ToString) {
        self.push(place, entry, text.to_string(), true);
    }

    pub(crate) fn note(&mut self, place: &Place, entry: &str, text: impl ToString) {
        self.push(place, entry, text.to_string(), false);
    }

    /// Returns what was read. A failure becomes a problem of `entry`.
    pub(crate) fn read<T>(&mut self, entry: &str, result: Result<Option<T>, Unreadable>) -> Option<T> {
        result.unwrap_or_else(|error| {
            self.problem(&Place::of(&error.path), entry, error.reason);
            None
        })
    }

    fn push(&mut self, place: &Place, entry: &str, text: String, is_problem: bool) {
        let remark = Remark { place: place.clone(), entry: quoted(entry), text, is_problem };
        if !self.is_limited || self.list.len() < CUSTOMER_REMARKS_MAX {
            self.list.push(remark);
        } else if self.list.len() == CUSTOMER_REMARKS_MAX {
            let text = format!("the account has over {CUSTOMER_REMARKS_MAX} remarks; the rest is not listed");
            self.list.push(Remark { text, is_problem: true, ..remark });
        }
    }
}

/// Shortens a text from a file for a message.
pub(crate) fn quoted(text: &str) -> String {
    let mut start: String = text.chars().take(QUOTED_MAX).collect();
    if start.len() < text.len() {
        start.push('…');
    }
    start
}
