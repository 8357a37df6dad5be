use crate::form::{is_caseless, is_folded, push_composed, push_decomposed};
use crate::*;
use proptest::prelude::*;

const PIECES: &str =
    "[aeIİ =ßςéœﬁ東가かйи’\u{ad}\u{301}\u{306}\u{307}\u{323}\u{338}\u{11ab}\u{212a}\u{3099}]{0,12}";

/// The first step, without its shortcuts.
fn slowly(text: &str) -> String {
    let mut letters = String::new();
    let mut folded = String::new();
    push_decomposed(text, &mut letters);
    push_composed(&letters, &mut folded);
    folded
}

proptest! {
    #[test]
    fn folding_by_runs_equals_folding_the_whole(text in PIECES) {
        prop_assert_eq!(fold_keeping_accents(&text).into_owned(), slowly(&text));
    }

    #[test]
    fn a_text_can_be_folded_letter_by_letter(text in PIECES) {
        let chars: Vec<char> = text.chars().collect();
        let letters = chars.chunk_by(|_, next| continues_letter(*next));
        let joined: String = letters.map(|letter| fold(&String::from_iter(letter)).into_owned()).collect();
        prop_assert_eq!(joined, fold(&text).into_owned());
    }
}

#[test]
fn the_vectors_of_the_pages_hold() {
    let vectors = include_str!("../../../tests/data/folding.tsv");
    for line in vectors.lines().filter(|line| !line.starts_with('#')) {
        let (text, expected) = line.split_once('\t').unwrap();
        assert_eq!(fold(text), expected, "{text}");
    }
}

#[test]
fn other_letters_are_not_found() {
    for (text, wanted) in [
        ("사강", "사가"),
        ("かぎ", "かき"),
        ("パス", "バス"),
        ("мой", "мои"),
        ("її", "іі"),
        ("ไม้", "ไม่"),
        ("कील", "कल"),
    ] {
        assert!(!contains(text, wanted), "{wanted} in {text}");
        assert!(contains(&decomposed(text), text), "{text}");
    }
}

#[test]
fn the_shortcuts_agree_with_the_tables() {
    for c in '\0'..='\u{ffff}' {
        assert!(!is_caseless(c) || (c.to_lowercase().eq([c]) && c.to_uppercase().eq([c])), "{c}");
        assert!(!is_folded(c) || (slowly(&c.to_string()) == c.to_string() && !continues_letter(c)), "{c}");
    }
}

#[test]
fn all_cases_of_a_letter_fold_alike() {
    for c in '\0'..='\u{2fff}' {
        let upper = c.to_uppercase().to_string();
        let lower = c.to_lowercase().to_string();
        assert_eq!(fold_keeping_accents(&upper), fold_keeping_accents(&lower), "{c}");
    }
}

#[test]
fn removing_accents_leaves_none_and_no_punctuation() {
    for c in '\u{80}'..='\u{ffff}' {
        let text = c.to_string();
        let accented = fold_keeping_accents(&text);
        let plain = without_accents(&accented);
        let punctuation = |text: &str| text.chars().filter(|c| c.is_ascii() && !c.is_alphanumeric()).count();
        assert!(!has_accents(&plain) && punctuation(&plain) == punctuation(&accented), "{c}");
        assert_eq!(has_accents(&accented), plain != accented, "{c}");
    }
}
