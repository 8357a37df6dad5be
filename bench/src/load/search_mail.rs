//! The messages of the search benchmark: those of a corpus, or generated ones with a large
//! vocabulary.

use crate::corpus::Letter;
use crate::message::Dice;
use std::fmt::Write;

/// The defaults of the texts that are searched. One generated message in [`PLANTED_SHARE`] has them.
pub(super) const WORD: &str = "mortgage";
pub(super) const PHRASE: &str = "open source";
pub(super) const SUBJECT: &str = "razor";
pub(super) const AUTHOR: &str = "fool.com";
const PLANTED_SHARE: usize = 100;
/// The words in the body of a generated message.
const BODY_WORDS: usize = 100;
/// The messages in a generated thread.
const THREAD_MESSAGES: usize = 4;
const SYLLABLES: [&str; 16] =
    ["ba", "ce", "di", "fo", "gu", "ha", "ke", "li", "mo", "nu", "pa", "re", "si", "to", "vu", "wa"];

/// Returns message `number` with CRLF line endings. A corpus is repeated as often as necessary, with
/// a header that makes each copy distinct.
pub(super) fn message(corpus: &[Letter], number: usize) -> Vec<u8> {
    let Some(letter) = corpus.get(number % corpus.len().max(1)) else { return generated(number).into() };
    let mut message = format!("X-Copy: {}\r\n", number / corpus.len()).into_bytes();
    let lines = letter.bytes.split(|byte| *byte == b'\n');
    for line in lines.skip(letter.bytes.starts_with(b"From ").into()) {
        message.extend(line.iter().filter(|byte| !matches!(byte, 0 | b'\r')));
        message.extend_from_slice(b"\r\n");
    }
    message
}

/// One of 131,072 words. As in real text, the frequency of a word falls with its rank.
fn word(dice: &mut Dice) -> String {
    let limit = 2 << dice.below(17);
    let digits =
        std::iter::successors(Some(dice.below(limit)), |rank| Some(rank / 16).filter(|rest| *rest > 0));
    digits.filter_map(|rank| SYLLABLES.get(rank % 16).copied()).collect()
}

fn generated(number: usize) -> String {
    let root = number - number % THREAD_MESSAGES;
    let mut dice = Dice::new(number as u64);
    let mut topic = Dice::new(!(root as u64) >> 1);
    let is_planted = number.is_multiple_of(PLANTED_SHARE);
    let (domain, tag) = if is_planted { (AUTHOR, SUBJECT) } else { ("load.test", "") };
    let subject = [(); 4].map(|()| word(&mut topic)).join(" ");
    let author = word(&mut dice);
    let day = 1 + dice.below(28);
    let year = 2000 + dice.below(26);
    let hour = dice.below(24);
    let minute = dice.below(60);
    let mut message = format!(
        "From: {author} <{author}@{domain}>\r\nTo: reader@load.test\r\nSubject: {subject} {tag}\r\n\
         Date: {day} Mar {year} {hour:02}:{minute:02}:00 +0000\r\nMessage-ID: <{number}@load.test>\r\n"
    );
    // Writing to a string cannot fail.
    if number != root {
        let _ = write!(message, "References: <{root}@load.test>\r\n");
    }
    for position in 0..BODY_WORDS {
        message.push_str(if position % 10 == 0 { "\r\n" } else { " " });
        message.push_str(&word(&mut dice));
    }
    if is_planted {
        let _ = write!(message, " {WORD} {PHRASE}");
    }
    message + "\r\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_generated_message_in_a_hundred_matches() {
        let messages: Vec<String> = (0..300).map(generated).collect();
        for text in [WORD, PHRASE, SUBJECT, AUTHOR] {
            assert_eq!(messages.iter().filter(|message| message.contains(text)).count(), 3, "{text}");
        }
    }

    #[test]
    fn copies_of_a_corpus_differ_and_are_valid_literals() {
        let corpus = [Letter { bytes: b"From a\nTo: b\r\n\nc\0".to_vec(), is_spam: false, hash: 0 }];
        assert_eq!(message(&corpus, 2), b"X-Copy: 2\r\nTo: b\r\n\r\nc\r\n");
    }
}
