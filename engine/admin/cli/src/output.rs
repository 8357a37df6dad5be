//! Prints results, as tables and sentences or as JSON.
//!
//! Subjects, names and SMTP replies come from untrusted sources, so all text output is sanitized
//! before it reaches the terminal.

use crate::CliError;
use bytesize::ByteSize;
use comfy_table::{Table, presets};
use serde::Serialize;
use std::io::Write;
use time::OffsetDateTime;
use time::macros::format_description;

/// Writes results to standard output in the selected format.
#[derive(Clone, Copy, Debug)]
pub struct Output {
    json: bool,
}

/// The heading of a table column, and the function that renders its cell for an entry.
pub type Column<T> = (&'static str, fn(&T) -> String);

impl Output {
    pub(crate) fn new(json: bool) -> Output {
        Output { json }
    }

    /// Whether `--json` was given.
    pub fn is_json(self) -> bool {
        self.json
    }

    /// Prints a table, or a JSON array.
    ///
    /// # Errors
    /// Fails if standard output cannot be written.
    pub fn list<T: Serialize>(self, items: &[T], columns: &[Column<T>]) -> Result<(), CliError> {
        if self.json {
            return print_json(&items);
        }
        let mut cells = Vec::new();
        for (name, _) in columns {
            cells.push((*name).to_owned());
        }
        for item in items {
            for (_, cell) in columns {
                cells.push(cell(item));
            }
        }
        print_table(&cells, columns.len())
    }

    /// Begins a list that is printed in parts, because it may not fit into memory.
    pub(crate) fn pages<T>(self, columns: &[Column<T>]) -> Pages<'_, T> {
        Pages { output: self, columns, is_empty: true }
    }

    /// Prints one line for each field that is not empty, or a JSON object.
    pub(crate) fn fields<T: Serialize>(self, value: &T, fields: &[Column<T>]) -> Result<(), CliError> {
        self.cells(value, fields.iter().map(|(name, cell)| (*name, cell(value))))
    }

    /// [`Output::fields`] with the names and texts given.
    pub(crate) fn cells(
        self,
        value: &impl Serialize,
        mut cells: impl Iterator<Item = (&'static str, String)>,
    ) -> Result<(), CliError> {
        if self.json { print_json(value) } else { print_fields(&mut cells) }
    }

    /// Prints `sentence`, or `value` as JSON.
    ///
    /// # Errors
    /// Fails if standard output cannot be written.
    pub fn done(self, value: &impl Serialize, sentence: &str) -> Result<(), CliError> {
        if self.json { print_json(value) } else { self.line(sentence) }
    }

    /// Prints additional lines. A line break within one is replaced, like other control characters.
    ///
    /// # Errors
    /// If the standard output cannot be written.
    pub fn lines(self, lines: &[String]) -> Result<(), CliError> {
        lines.iter().try_for_each(|line| self.line(line))
    }

    /// Prints an additional line, which JSON output omits.
    ///
    /// # Errors
    /// Fails if standard output cannot be written.
    pub fn line(self, text: &str) -> Result<(), CliError> {
        if self.json { Ok(()) } else { print_lines(&[sanitize(text)]) }
    }
}

/// A list that is printed in parts: one table for each part, or a single JSON array.
pub(crate) struct Pages<'a, T> {
    output: Output,
    columns: &'a [Column<T>],
    is_empty: bool,
}

impl<T: Serialize> Pages<'_, T> {
    pub(crate) fn print(&mut self, items: &[T]) -> Result<(), CliError> {
        if !self.output.json && !items.is_empty() {
            return self.output.list(items, self.columns);
        }
        let mut out = std::io::BufWriter::new(std::io::stdout().lock());
        for item in items {
            writeln!(out, "{}", if std::mem::take(&mut self.is_empty) { "[" } else { "," })?;
            out.write_all(&serde_json::to_vec_pretty(item).map_err(std::io::Error::from)?)?;
        }
        Ok(out.flush()?)
    }

    pub(crate) fn finish(self) -> Result<(), CliError> {
        if !self.output.json {
            return Ok(());
        }
        print_lines(&[if self.is_empty { "[]" } else { "\n]" }.to_owned()])
    }
}

/// Prints an error to standard error, as a sentence or as one line of JSON in the format of the
/// API's errors. Standard output stays free for a result that precedes the error.
pub fn print_error(code: &str, message: &str, json: bool) {
    let body = estafette_api_types::ErrorBody::new(code, message);
    let line = json.then(|| serde_json::to_string(&body).ok()).flatten();
    let _ = writeln!(std::io::stderr(), "{}", line.unwrap_or_else(|| format!("error: {message}")));
}

/// Prints a value as JSON.
///
/// # Errors
/// Fails if standard output cannot be written.
pub fn print_json(value: &impl Serialize) -> Result<(), CliError> {
    print_lines(&[serde_json::to_string_pretty(value).map_err(std::io::Error::from)?])
}

/// Prints cells in rows of `width` columns.
fn print_table(cells: &[String], width: usize) -> Result<(), CliError> {
    print_lines(&table(cells.chunks(width.max(1)).map(|row| row.iter().map(|cell| sanitize(cell)).collect())))
}

fn print_fields(fields: &mut dyn Iterator<Item = (&'static str, String)>) -> Result<(), CliError> {
    let shown = fields.filter(|(_, text)| !text.is_empty());
    print_table(&shown.flat_map(|(name, text)| [name.to_owned(), text]).collect::<Vec<_>>(), 2)
}

fn print_lines(lines: &[String]) -> Result<(), CliError> {
    let mut out = std::io::stdout().lock();
    Ok(lines.iter().try_for_each(|line| writeln!(out, "{line}"))?)
}

/// Lays out rows without borders, with two spaces between columns.
fn table(rows: impl IntoIterator<Item = Vec<String>>) -> Vec<String> {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).add_rows(rows);
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    table.lines().map(|line| line.trim_end().to_owned()).collect()
}

/// Replaces control characters and bidirectional overrides.
fn sanitize(text: &str) -> String {
    let is_unsafe = |c: char| {
        c.is_control()
            || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    text.chars().map(|c| if is_unsafe(c) { '\u{fffd}' } else { c }).collect()
}

/// Renders a boolean as `yes` or `no`.
pub fn yes_no(value: bool) -> String {
    if value { "yes" } else { "no" }.to_owned()
}

/// Renders an absent value as an empty cell.
pub(crate) fn optional(value: Option<impl ToString>) -> String {
    value.map_or_else(String::new, |value| value.to_string())
}

/// Renders an absent limit as `unlimited`.
pub(crate) fn limit(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "unlimited".to_owned(), |value| value.to_string())
}

/// Renders a size in binary units.
pub(crate) fn bytes(bytes: u64) -> String {
    ByteSize(bytes).display().iec().to_string()
}

pub(crate) fn joined(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

/// Lists the names of the flags that are set.
pub(crate) fn set_flags(flags: &[(bool, &str)]) -> String {
    joined(flags.iter().filter(|(is_set, _)| *is_set).map(|(_, name)| name))
}

/// Renders milliseconds since the Unix epoch in UTC. Zero, which means never, gives an empty cell.
pub fn timestamp(ms: u64) -> String {
    let format = format_description!("[year]-[month]-[day] [hour]:[minute]:[second]");
    let seconds = i64::try_from(ms / 1000).ok().filter(|_| ms > 0);
    optional(
        seconds.and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok()?.format(format).ok()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_and_texts_are_clean() {
        let row = |cells: [&str; 2]| cells.map(str::to_owned).to_vec();
        assert_eq!(table([row(["NAME", "X"]), row(["a", "ü"])]), ["NAME  X", "a     ü"]);
        assert_eq!(table([row(["台北", "1"]), row(["abcd", ""])]), ["台北  1", "abcd"]);
        assert_eq!(sanitize("a\x1b[31m\u{202e}b\n"), "a\u{fffd}[31m\u{fffd}b\u{fffd}");
    }

    #[test]
    fn fields_become_texts() {
        assert_eq!(joined(["x", "1"]), "x, 1");
        assert_eq!(optional(None::<u64>), "");
        assert_eq!(limit(None::<u64>), "unlimited");
        assert_eq!(timestamp(0), "");
        assert_eq!(timestamp(86_400_000), "1970-01-02 00:00:00");
    }

    #[test]
    fn bytes_are_shown_in_the_largest_unit() {
        assert_eq!(bytes(1023), "1023 B");
        assert_eq!(bytes(1536), "1.5 KiB");
        assert_eq!(bytes(3 << 30), "3.0 GiB");
    }
}
