//! Repairs the words that the layout of a page has divided.
//!
//! A hyphen at the end of a line may belong to the word or not. The likelier form takes its place in the
//! text, so that phrases match, and the other follows the page.

/// Stands for a gap that has no space character, and is either a space or the spacing of letters.
pub(super) const NARROW_GAP: char = '\u{2009}';
const HYPHENS: [char; 4] = ['-', '\u{AD}', '\u{2010}', '\u{2011}'];
/// The fewest single letters in a row that are also taken for a word.
const SPACED_LETTERS_MIN: usize = 4;

/// Returns the words of a page with single spaces between them, followed by their other forms.
pub(super) fn repaired(page: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    let mut other_forms = Vec::new();
    for line in page.lines() {
        let mut own = line.split([' ', '\u{A0}']).flat_map(divided);
        let Some(first) = own.next() else { continue };
        match words.last_mut().and_then(|last| Some((rejoined(last, &first)?, last))) {
            Some(([likely, other], last)) => {
                *last = likely;
                other_forms.push(other);
            }
            None => words.push(first),
        }
        words.extend(own);
    }
    let is_letter = |word: &String| word.chars().count() == 1 && word.chars().all(char::is_alphabetic);
    let runs = words.split(|word| !is_letter(word));
    other_forms.extend(runs.filter(|run| run.len() >= SPACED_LETTERS_MIN).map(<[String]>::concat));
    words.extend(other_forms);
    words.join(" ")
}

/// Divides a text at its narrow gaps, unless most of them lie between single characters.
fn divided(text: &str) -> Vec<String> {
    let pieces: Vec<&str> = text.split(NARROW_GAP).filter(|piece| !piece.is_empty()).collect();
    let characters: usize = pieces.iter().map(|piece| piece.chars().count()).sum();
    if characters < 2 * pieces.len() {
        return vec![pieces.concat()];
    }
    pieces.into_iter().map(str::to_owned).collect()
}

/// Joins the last word of a line and the first of the next, if a hyphen divides them. The likelier form
/// comes first.
fn rejoined(last: &str, first: &str) -> Option<[String; 2]> {
    let start = last.strip_suffix(HYPHENS).filter(|start| start.ends_with(char::is_alphanumeric))?;
    let with_hyphen = format!("{start}-{first}");
    let without = format!("{start}{first}");
    let is_syllable = start.ends_with(char::is_lowercase) && first.starts_with(char::is_lowercase);
    Some(if is_syllable { [without, with_hyphen] } else { [with_hyphen, without] })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_with_a_hyphen_at_the_end_of_a_line_has_both_forms() {
        assert_eq!(
            repaired("la prépa-\nration de FA-\n2027 -\nfin"),
            "la préparation de FA-2027 - fin prépa-ration FA2027"
        );
    }

    #[test]
    fn spaced_letters_are_a_word_and_narrow_spaces_are_spaces() {
        let gaps = |text: &str| repaired(&text.replace('|', "\u{2009}"));
        assert_eq!(gaps("FA|C|T|U|R|E| |N|°|7"), "FACTURE N°7");
        assert_eq!(gaps("il|y|a|une|facture"), "il y a une facture");
        assert_eq!(gaps("D E V I S 1 2 3 4"), "D E V I S 1 2 3 4 DEVIS");
    }
}
