//! Extracts the file name of a part in every interpretation that mail clients use.

use crate::content::ContentType;
use crate::words::{decode_extended, decode_words};
use crate::{Parameter, Part};

impl Part {
    /// Returns the possible file names of the part (RFC 2183 §2.3, RFC 2231), each truncated to
    /// `limit` bytes.
    ///
    /// Clients disagree about repeated parameters and inconsistent continuations, so all
    /// interpretations are returned, the most common first. The list can contain duplicates.
    pub fn file_names(&self, limit: usize) -> Vec<String> {
        let disposition = self.disposition.as_ref().map_or(&[][..], |disposition| &disposition.parameters);
        let mut names = file_names_in(disposition, "filename", limit);
        names.extend(file_names_in(&self.parameters, "name", limit));
        names.retain(|name| !name.is_empty());
        names.dedup();
        names
    }
}

/// Returns the values of the parameter `name` in a field value such as that of `Content-Type`, each
/// decoded (RFC 2047, RFC 2231) and truncated to `limit` bytes. Like [`Part::file_names`], it returns
/// all interpretations. Empty values are omitted.
pub fn parameter_values(field: &[u8], name: &str, limit: usize) -> Vec<String> {
    let mut values = file_names_in(&ContentType::parse(field).parameters, name, limit);
    values.retain(|value| !value.is_empty());
    values.dedup();
    values
}

fn file_names_in(parameters: &[Parameter], stem: &str, limit: usize) -> Vec<String> {
    let mut extended = Vec::new();
    let mut plain = Vec::new();
    let mut pieces = Vec::new();
    let mut joined = Joined::default();
    for Parameter { name, value } in parameters {
        let Some((start, tail)) = name.split_at_checked(stem.len()) else { continue };
        if !start.eq_ignore_ascii_case(stem.as_bytes()) {
            continue;
        }
        let text = match tail {
            [.., b'*'] => decode_extended(value, limit),
            _ => decode_words(value, limit).into_owned(),
        };
        match tail {
            b"" => plain.push(text),
            b"*" => extended.push(text),
            // Sections remain only if some are missing or duplicated. They are sorted by number.
            [b'*', number @ ..] => {
                joined.add(number.strip_suffix(b"*").unwrap_or(number), &text);
                pieces.push(text);
            }
            _ => {}
        }
    }
    extended.into_iter().chain(plain).chain([joined.of_first, joined.of_last]).chain(pieces).collect()
}

/// The continuations of a file name, joined up to the first missing section.
#[derive(Default)]
struct Joined {
    /// If a section number is repeated, `of_first` uses the first value and `of_last` the last.
    of_first: String,
    of_last: String,
    /// The offset of the most recent section in `of_last`.
    latest: usize,
    next: u32,
}

impl Joined {
    fn add(&mut self, number: &[u8], piece: &str) {
        let Some(number) = std::str::from_utf8(number).ok().and_then(|n| n.parse::<u32>().ok()) else {
            return;
        };
        if number == self.next {
            self.of_first.push_str(piece);
            self.latest = self.of_last.len();
            self.of_last.push_str(piece);
            self.next += 1;
        } else if number.checked_add(1) == Some(self.next) {
            self.of_last.truncate(self.latest);
            self.of_last.push_str(piece);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::Structure;

    #[test]
    fn all_readings_of_a_file_name_are_returned() {
        let names = |fields: &str| {
            let structure = Structure::of([format!("MIME-Version: 1.0\r\n{fields}\r\n\r\n").as_bytes()]);
            structure.root().map(|part| part.file_names(100)).unwrap_or_default()
        };
        let both = "Content-Type: a/b; name=\"=?utf-8?q?=C3=BC.txt?=\"\r\nContent-Disposition: attachment; \
            filename=ue.txt; filename*=UTF-8'de'%C3%BC.txt";
        assert_eq!(names(both), ["ü.txt", "ue.txt", "ü.txt"]);
        let pieces = "Content-Disposition: attachment; filename*0*=iso-8859-1''%FC; filename*1=\".exe\"";
        assert_eq!(names(pieces), ["ü.exe"]);
        assert_eq!(names("Content-Type: a/b; name*=%41%zz"), ["A%zz"]);
        for odd in [
            "filename*=utf-8''a%2Eexe; filename*=utf-8''a%2Eexe",
            "filename*0=a.exe; filename*2=x",
            "filename*0=a.; FILENAME*1=exe",
            "filename*0=a.; filename*1=exe; filename*3=x",
            "filename*0=a.e; filename*1=xe; filename*0=zz",
            "filename*0=zz; filename*0=a.e; filename*1=xe",
            "filename*0=a.; filename*1=exe; filename*=utf-8''b.txt",
            "filename*0=b.; filename*1=txt; filename*=utf-8''a.exe",
            "filename=c.txt; filename=a.exe; filename=b.txt; filename*3=x",
        ] {
            let names = names(&format!("Content-Disposition: attachment; {odd}"));
            assert!(names.contains(&"a.exe".to_owned()), "{odd} {names:?}");
        }
        assert_eq!(names("Content-Disposition: attachment; filename=\"\""), [""; 0]);
    }
}
