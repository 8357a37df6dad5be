//! Compares the matcher of LIST patterns with a reference implementation.

use crate::head;
use estafette_imap::codec::pattern::Pattern;

/// The reference matcher, by dynamic programming.
fn matches(pattern: &[char], name: &[char]) -> bool {
    // `rows[i][j]`: the pattern from i matches the name from j.
    let mut rows = vec![vec![false; name.len() + 1]; pattern.len() + 1];
    rows[pattern.len()][name.len()] = true;
    for i in (0..pattern.len()).rev() {
        for j in (0..=name.len()).rev() {
            let goes_on = j < name.len();
            rows[i][j] = match pattern[i] {
                '*' => rows[i + 1][j] || (goes_on && rows[i][j + 1]),
                '%' => rows[i + 1][j] || (goes_on && name[j] != '/' && rows[i][j + 1]),
                c => goes_on && name[j] == c && rows[i + 1][j + 1],
            };
        }
    }
    rows[0][0]
}

/// INBOX is case-insensitive when it is a whole hierarchy level.
fn fold_inbox(pattern: &mut [char]) {
    if pattern.len() >= 5
        && pattern[..5].iter().zip("INBOX".chars()).all(|(a, b)| a.eq_ignore_ascii_case(&b))
        && matches!(pattern.get(5), None | Some('*' | '%' | '/'))
    {
        pattern[..5].iter_mut().for_each(|c| *c = c.to_ascii_uppercase());
    }
}

pub(super) fn run(data: &[u8]) {
    let (_, _, input) = head(data);
    let text = String::from_utf8_lossy(input);
    let mut parts = text.splitn(3, '\n');
    let mut next = || parts.next().unwrap_or_default();
    let name = next();
    let reference = next();
    let pattern = next();
    let mut chars: Vec<char> = reference.chars().chain(pattern.chars()).collect();
    if chars.len() * name.len() > 100_000 {
        return;
    }
    fold_inbox(&mut chars);
    let ours = Pattern::new(reference, pattern, '/');
    let found = ours.matches(name);
    assert_eq!(found, matches(&chars, &name.chars().collect::<Vec<_>>()), "{chars:?} {name:?}");
}
