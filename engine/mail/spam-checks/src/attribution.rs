//! Finds out how the text of a message refers to its own sender (decision 167).
//!
//! Many shops share one template, and so do many domains of one spammer. But each shop puts its own name,
//! prices or links into the template, whereas the spammer sends the same offer from every domain.
//!
//! Invariant: the work is linear in at most `TEXT_MAX_BYTES` of text, and in the number of links.

use crate::identity::domain_of;
use crate::network::to_a_labels;
use estafette_message::{Link, LinkKind, Message, registrable_domain};
use estafette_record::{Decode, Encode};

/// How much of the subject and the displayed text is read.
const TEXT_MAX_BYTES: usize = 24 * 1024;
/// A shorter name occurs by chance.
const NAME_MIN_BYTES: usize = 3;
/// The most characters of a name that are compared, and of a gap between two of its words.
const NAME_MAX_CHARS: usize = 32;
const GAP_MAX_CHARS: usize = 3;
/// The words of a display name that are compared. Further ones often name a department.
const NAME_WORDS_MAX: usize = 2;
/// Unrelated people write the same text if it has fewer words than this.
const WORDS_MIN: usize = 16;
/// A text with fewer words than this may be a sign-in code, which has so many digits.
const CODE_WORDS_MAX: usize = 60;
const CODE_DIGITS: std::ops::RangeInclusive<usize> = 4..=8;

/// The form of a campaign's text. Copies are the same text only if they have the same variant.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Variant {
    /// A hash of the prices in the text, and of the sender's display name if the text has it.
    #[n(0)] pub details: u32,
    /// Whether the text may be a password reset or a sign-in code. It then leads to the sender's own
    /// domain, or it is short and has no link.
    #[n(1)] pub may_be_transactional: bool,
}

/// What the text of a message says about its sender.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attribution {
    /// The registrable domain of the From address, in A-labels. It is empty if there is no address.
    pub site: String,
    /// Whether the words spell the name of that domain, as "Blue Bikes" does for `blue-bikes.example`.
    pub names_site: bool,
    /// Whether a link or an address in the text is in that domain. Links to unsubscribe do not count.
    pub leads_to_site: bool,
    /// The form of the text.
    pub variant: Variant,
    /// A hash of the text and its links if it may be transactional, and otherwise 0.
    pub body: u32,
    /// Whether the message is a post to a mailing list or an invitation. Unrelated senders share the
    /// texts of both.
    pub is_post_or_invitation: bool,
}

impl Attribution {
    /// Examines a message. `is_shared` tells whether anyone can get an address in its From domain, whose
    /// name then says nothing about the sender.
    pub fn of(message: &Message<'_>, is_shared: bool) -> Attribution {
        let author = message.authors().first().map_or("", String::as_str);
        let site = registrable_domain(&to_a_labels(domain_of(author))).to_owned();
        let text = lower_case_text(message);
        let links = || message.links().iter().filter(|link| is_clickable(link));
        let has_own_site = !is_shared && !site.is_empty();
        let label = site.split('.').next().unwrap_or_default();
        let names_site = has_own_site && has_name(&text, &letters(label));
        let is_own_link = |link: &Link| link.site() == site && !is_opt_out(&link.target);
        let is_own_word = |word: &str| word.contains(&site) && !is_opt_out(word) && !word.contains("://");
        let is_mentioned = || text.contains(&site) && text.split_whitespace().any(is_own_word);
        let leads_to_site = has_own_site && (links().any(is_own_link) || is_mentioned());
        let may_be_transactional = leads_to_site || (links().next().is_none() && is_code_or_greeting(&text));

        let mut details = blake3::Hasher::new();
        let name = display_name(message, author);
        if has_name(&text, &name) {
            details.update(name.as_bytes());
        }
        for price in prices(&text) {
            details.update(b" ").update(price);
        }
        let variant = Variant { details: short(&details), may_be_transactional };
        let body = if may_be_transactional { body_hash(&text, links()) } else { 0 };
        let is_invitation = message.files().iter().any(|file| file.media_type == "text/calendar")
            || message.texts().iter().any(|text| is_calendar(&text.source));
        let is_post_or_invitation = message.has("list-post") || is_invitation;
        Attribution { site, names_site, leads_to_site, variant, body, is_post_or_invitation }
    }
}

fn is_calendar(text: &str) -> bool {
    text.starts_with("BEGIN:VCALENDAR")
}

fn is_clickable(link: &Link) -> bool {
    link.kind != LinkKind::Image && !link.site().is_empty()
}

fn is_opt_out(target: &str) -> bool {
    target.contains("unsub") || target.contains("Unsub")
}

fn short(hasher: &blake3::Hasher) -> u32 {
    hasher.finalize().as_bytes().first_chunk().copied().map_or(0, u32::from_le_bytes)
}

fn body_hash<'a>(text: &str, links: impl Iterator<Item = &'a Link>) -> u32 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(text.as_bytes());
    for link in links {
        hasher.update(link.target.as_bytes());
    }
    short(&hasher)
}

/// Returns the beginning of the subject and the displayed text. Only ASCII letters are in lower case.
fn lower_case_text(message: &Message<'_>) -> String {
    let mut text = String::new();
    for part in std::iter::once(message.subject()).chain(message.shown()) {
        let room = TEXT_MAX_BYTES.saturating_sub(text.len());
        text.push_str(part.get(..part.floor_char_boundary(room)).unwrap_or_default());
        text.push('\n');
    }
    text.make_ascii_lowercase();
    text
}

/// Returns the first letters and digits of a name, in the case of [`lower_case_text`].
fn letters(name: &str) -> String {
    let letters = name.chars().filter(|sign| sign.is_alphanumeric()).take(NAME_MAX_CHARS);
    letters.map(|letter| letter.to_ascii_lowercase()).collect()
}

/// Returns the [`letters`] of the first words of the From header that are not its address.
fn display_name(message: &Message<'_>, author: &str) -> String {
    let from = message.field("from").unwrap_or_default();
    let words = from.split(|sign: char| sign.is_whitespace() || "<>\"()".contains(sign));
    let words =
        words.filter(|word| word.contains(char::is_alphanumeric) && !word.eq_ignore_ascii_case(author));
    letters(&words.take(NAME_WORDS_MAX).collect::<String>())
}

/// Returns whether words of `text` spell `name`, which consists of [`letters`]. The parts of a URL or an
/// address are no words.
fn has_name(text: &str, name: &str) -> bool {
    let Some(first) = name.chars().next().filter(|_| name.len() >= NAME_MIN_BYTES) else { return false };
    text.match_indices(first).any(|(at, _)| {
        let (before, rest) = text.split_at_checked(at).unwrap_or_default();
        let is_inside =
            before.ends_with(|sign: char| sign.is_ascii_alphanumeric() || "@/.=-_".contains(sign));
        !is_inside && after_name(rest, name).is_some_and(|after| !continues_word(after))
    })
}

/// Returns what follows `name` if `text` begins with it. Short gaps between its letters are ignored.
fn after_name<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let mut rest = text.chars();
    for letter in name.chars() {
        let found = rest.by_ref().take(GAP_MAX_CHARS + 1).find(|sign| sign.is_alphanumeric())?;
        if found != letter {
            return None;
        }
    }
    Some(rest.as_str())
}

/// Returns whether `after` continues a word, a host name or an address.
fn continues_word(after: &str) -> bool {
    let after = after.strip_prefix(['.', '@']).unwrap_or(after);
    after.starts_with(|sign: char| sign.is_ascii_alphanumeric())
}

/// Yields the numbers with two decimals, such as `12.50` or `12,50`. Dates and versions are left out.
fn prices(text: &str) -> impl Iterator<Item = &[u8]> {
    const DIGITS_MAX: usize = 9;
    let text = text.as_bytes();
    memchr::memchr2_iter(b'.', b',', text).filter_map(|at| {
        let (before, after) = text.split_at_checked(at)?;
        let units = before.iter().rev().take(DIGITS_MAX).take_while(|byte| byte.is_ascii_digit()).count();
        let [_, tenths, hundredths, rest @ ..] = after else { return None };
        let goes_on = rest.strip_prefix(b".").unwrap_or(rest).first().is_some_and(u8::is_ascii_digit);
        let is_price = units > 0 && tenths.is_ascii_digit() && hundredths.is_ascii_digit() && !goes_on;
        text.get(at - units..at + 3).filter(|_| is_price)
    })
}

/// Returns whether a text is very short, or is short and has a number that may be a code.
fn is_code_or_greeting(text: &str) -> bool {
    let words = || text.split(|sign: char| !sign.is_alphanumeric()).filter(|word| !word.is_empty());
    let is_code = |word: &str| CODE_DIGITS.contains(&word.len()) && word.bytes().all(|b| b.is_ascii_digit());
    // Chinese and Japanese have no blanks between their words, and few characters in each.
    let unspaced = text.chars().filter(|sign| *sign >= '\u{3000}').take(2 * CODE_WORDS_MAX).count() / 2;
    let count = words().take(CODE_WORDS_MAX).count() + unspaced;
    count < WORDS_MIN || (count < CODE_WORDS_MAX && words().any(is_code))
}

#[cfg(test)]
mod tests {
    use super::*;

    const OFFER: &str = "Wooden benches, folding chairs and sturdy tables leave the factory this weekend at \
        half their former price, so come and bring your friends along.";

    fn of(from: &str, text: &str) -> Attribution {
        let bytes = format!("From: {from}\r\nSubject: Hello\r\n\r\n{text}\r\n");
        Attribution::of(&Message::read(bytes.as_bytes(), true), false)
    }

    #[test]
    fn a_domain_is_named_by_words_and_not_by_links_or_addresses() {
        for (text, names_site, leads_to_site) in [
            ("Thank you for your order at Blue Bikes.", true, false),
            ("[BLUEBIKES] See https://www.blue-bikes.example/1", true, true),
            ("See https://blue-bikes.example/1", false, true),
            ("Write to help@blue-bikes.example", false, true),
            ("Visit blue-bikes.example today", false, true),
            ("See https://other.example/?from=blue-bikes.example", false, false),
            ("Leave at https://blue-bikes.example/unsubscribe", false, false),
            ("We have blue bikeshed paint", false, false),
        ] {
            let found = of("<orders@mail.blue-bikes.example>", text);
            assert_eq!((found.names_site, found.leads_to_site), (names_site, leads_to_site), "{text}");
        }
    }

    #[test]
    fn names_and_prices_make_a_variant_and_hash_busters_do_not() {
        let variant =
            |from: &str, more: &str| of(from, &format!("{OFFER} https://other.example/ {more}")).variant;
        let plain = variant("Ann <a@one.example>", "");
        assert_eq!(variant("Bob <b@two.example>", "Dear Eve, qzx 48213 v1.10.3 on 01.02.2027."), plain);
        assert_ne!(variant("Ann <a@one.example>", "Total: 12,50 EUR"), plain);
        let signed = variant("\"Café Noir Orders\" <a@one.example>", "Yours, Café Noir");
        assert_ne!(signed, plain);
        assert_eq!(variant("Café Noir <b@two.example>", "Yours, Café Noir"), signed);
    }

    #[test]
    fn codes_greetings_and_own_links_may_be_transactional() {
        for (text, expected) in [
            (format!("{OFFER} Your code is 482913."), true),
            ("Happy new year!".to_owned(), true),
            (format!("{OFFER} https://one.example/reset"), true),
            (OFFER.to_owned(), false),
            ("Look at 482913: https://other.example/".to_owned(), false),
        ] {
            assert_eq!(of("a@one.example", &text).variant.may_be_transactional, expected, "{text}");
        }
    }

    proptest::proptest! {
        #[test]
        fn no_text_causes_a_panic(from in "\\PC{0,30}", text in "[a-cé日 .,@/0-9]{0,60}") {
            of(&format!("{from} <a@abc.example>"), &text);
            of(&from, &text);
        }
    }
}
