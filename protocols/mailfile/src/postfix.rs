//! A reader for the text form of Postfix's lookup tables, such as virtual(5).
//!
//! A line that begins with white space continues the one before. Empty lines, and lines whose first
//! other character is `#`, are ignored.

/// A logical line of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableEntry<'a> {
    /// The line on which the entry starts, counted from 1.
    pub line: usize,
    /// The pattern.
    pub key: &'a str,
    /// The results, which commas or white space separate.
    pub values: Vec<&'a str>,
}

/// Reads all entries of a table.
pub fn table(text: &str) -> Vec<TableEntry<'_>> {
    let mut entries: Vec<TableEntry<'_>> = Vec::new();
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim_start().starts_with('#')) {
        let mut words = text.split(|c: char| c == ',' || c.is_whitespace()).filter(|word| !word.is_empty());
        if let Some(entry) = entries.last_mut().filter(|_| text.starts_with(char::is_whitespace)) {
            entry.values.extend(words);
        } else if let Some(key) = words.next() {
            entries.push(TableEntry { line, key, values: words.collect() });
        }
    }
    entries
}
