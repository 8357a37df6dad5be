//! Measures checksums and MinHash sketches: detected duplicates, false matches, time and memory.

use super::copies::{HARDER, KINDS, Stock, copy};
use super::pictures::{Noise, drawn};
use super::{Letter, Row, cpu, each, row, share};
use crate::message::Dice;
use estafette_spam_checks::Message;
use estafette_spam_checks::sketch::{Campaigns, Checksums};
use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

/// Spam of which copies are made, for each kind.
const ORIGINALS: usize = 600;
/// The number of distinct messages compared with each other.
const DIFFERENT: usize = 3000;
/// Different texts of which pictures are made.
const PICTURES: usize = 300;
/// Words that a picture shows.
const PICTURE_WORDS: usize = 60;
const SIZES: [(&str, std::ops::Range<usize>, &str); 2] =
    [("4 KiB", 3500..4700, "50 µs"), ("64 KiB", 45_000..90_000, "500 µs")];

pub(super) fn measure(letters: &[Letter], campaigns: u32) -> Vec<Row> {
    let messages: Vec<(Message<'_>, bool)> =
        letters.iter().map(|letter| (Message::read(&letter.bytes, true), letter.is_spam)).collect();
    let mut rows = found(&messages);
    rows.extend(pictured(&messages));
    rows.extend(confused(&messages));
    for (name, sizes, goal) in SIZES {
        let of_size = letters.iter().zip(&messages).filter(|(letter, _)| sizes.contains(&letter.bytes.len()));
        let of_size: Vec<_> = of_size.map(|(_, (message, _))| message).collect();
        let began = cpu();
        for message in &of_size {
            std::hint::black_box(Checksums::of(message));
        }
        let time = each(cpu() - began, of_size.len());
        rows.push(row(
            format!("checksums and sketch of a message that was read, {name}"),
            format!("{time:?}"),
            goal,
        ));
    }
    rows.extend(kept(&messages, campaigns));
    rows
}

fn stock(messages: &[(Message<'_>, bool)]) -> Stock {
    let good = || messages.iter().filter(|(_, is_spam)| !is_spam).flat_map(|(message, _)| message.shown());
    let words = good().flat_map(|text| text.split(|c: char| !c.is_ascii_alphabetic()));
    let words: BTreeSet<String> =
        words.filter(|word| (4..12).contains(&word.len())).map(str::to_lowercase).collect();
    let prose = good()
        .flat_map(str::split_whitespace)
        .filter(|word| word.bytes().all(|byte| byte.is_ascii_alphabetic()));
    Stock { words: words.into_iter().collect(), prose: prose.map(str::to_owned).collect() }
}

/// Counts the variants that match their original, and those that match another variant.
#[derive(Clone, Copy, Default)]
struct Known {
    copies: usize,
    by_original: usize,
    by_copy: usize,
}

impl Known {
    fn add(&mut self, by_original: bool, by_copy: bool) {
        self.copies += 1;
        self.by_original += usize::from(by_original);
        self.by_copy += usize::from(by_copy);
    }

    fn row(self, measure: impl Into<String>, goal: &str) -> Row {
        let [by_original, by_copy] = [self.by_original, self.by_copy].map(|known| share(known, self.copies));
        row(measure, format!("{by_original:.1} %; by a varied one {by_copy:.1} %"), goal)
    }
}

fn checksums(bytes: &[u8]) -> Checksums {
    Checksums::of(&Message::read(bytes, true))
}

/// Measures how many variants match their original, with the whole corpus indexed.
fn found(messages: &[(Message<'_>, bool)]) -> Vec<Row> {
    let mut campaigns = Campaigns::default();
    for (number, (message, _)) in (1u32..).zip(messages) {
        campaigns.add(number, Checksums::of(message));
    }
    let stock = stock(messages);
    let mut dice = Dice::new(1);
    let spam: Vec<&Message<'_>> =
        messages.iter().filter(|(_, is_spam)| *is_spam).map(|(message, _)| message).collect();
    let mut rows = Vec::new();
    let mut all = Known::default();
    for (kind, does) in KINDS.into_iter().chain(HARDER) {
        let has_goal = !HARDER.contains(&(kind, does));
        let mut known = Known::default();
        for original in (0..ORIGINALS.min(spam.len())).filter_map(|at| spam.get(at * 7 % spam.len())) {
            let [one, another] = [(); 2].map(|()| checksums(&copy(original, kind, &stock, &mut dice)));
            // Require a match with the variant's own original, because the corpus contains
            // duplicates.
            let by_original = campaigns.find(&one).is_some() && is_copy(&one, Checksums::of(original));
            let by_copy = is_copy(&one, another);
            known.add(by_original, by_copy);
            if has_goal {
                all.add(by_original, by_copy);
            }
        }
        rows.push(known.row(format!("  {does}"), if has_goal { "90 %" } else { "" }));
    }
    rows.insert(0, all.row("copies of a mass mail known by the first, all kinds of text", "97 %"));
    rows
}

/// Measures image spam: detected noisy copies, and false matches between different images.
fn pictured(messages: &[(Message<'_>, bool)]) -> [Row; 2] {
    let mut texts = Campaigns::default();
    let mut pictures = Campaigns::default();
    let mut known = Known::default();
    let mut alike = 0;
    let mut dice = Dice::new(3);
    let beginnings = messages.iter().filter(|(_, is_spam)| *is_spam).filter_map(|(message, _)| {
        let words = message.shown().flat_map(str::split_whitespace);
        let words: Vec<&str> = words.filter(|word| word.chars().all(char::is_alphabetic)).collect();
        Some(words.get(..PICTURE_WORDS)?.join(" "))
    });
    for (number, text) in (1u32..).zip(beginnings) {
        let of_text = checksums(format!("\r\n{text}").as_bytes());
        if texts.find(&of_text).is_some() || known.copies == PICTURES {
            continue;
        }
        texts.add(number, of_text);
        let [original, one, another] = [Noise::default(), Noise::by(&mut dice), Noise::by(&mut dice)]
            .map(|noise| checksums(&drawn(&text, &noise, &mut dice).unwrap_or_default()));
        alike += usize::from(pictures.find(&original).is_some());
        pictures.add(number, original);
        known.add(pictures.find(&one).is_some_and(|found| found.campaign == number), is_copy(&one, another));
    }
    let confused = format!("{alike} of {}, beside all others", known.copies);
    [
        known.row("  pictures with specks, other colours, margins, size and format", "90 %"),
        row("pictures of different texts in one layout taken for the same", confused, ""),
    ]
}

fn is_copy(one: &Checksums, of: Checksums) -> bool {
    let mut alone = Campaigns::default();
    alone.add(1, of);
    alone.find(one).is_some()
}

/// Returns whether the texts share half of their word trigrams, and whether they share half of
/// those of the shorter text. The result is independent of the sketches.
fn have_half_in_common(one: &Message<'_>, other: &Message<'_>) -> (bool, bool) {
    let [one, other] = [one, other].map(|message| {
        let words = message.shown().flat_map(|text| text.split(|c: char| !c.is_alphabetic()));
        let words: Vec<String> = words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect();
        words.windows(3).map(|run| run.join(" ")).collect::<HashSet<_>>()
    });
    let common = one.intersection(&other).count();
    (4 * common >= (one.len() + other.len()).max(1), 2 * common >= one.len().min(other.len()).max(1))
}

/// Counts false matches of each ham message against a random one, against all spam, and against all
/// earlier ham.
fn confused(messages: &[(Message<'_>, bool)]) -> [Row; 3] {
    let good = messages.iter().filter(|(_, is_spam)| !is_spam).take(DIFFERENT);
    let good: Vec<_> = good.map(|(message, _)| (message, Checksums::of(message))).collect();
    let mut spam = Campaigns::default();
    for (number, (message, _)) in (1u32..).zip(messages.iter().filter(|(_, is_spam)| *is_spam)) {
        spam.add(number, Checksums::of(message));
    }
    let mut before = Campaigns::default();
    let mut dice = Dice::new(2);
    let mut by_chance = 0;
    let mut as_spam = 0;
    let mut alike = 0;
    let mut carried = 0;
    let mut apart = 0;
    for (number, (message, one)) in (1u32..).zip(&good) {
        let other = good.get(dice.below(good.len())).filter(|(_, other)| !std::ptr::eq(other, one));
        by_chance += usize::from(other.is_some_and(|(_, other)| is_copy(one, other.clone())));
        as_spam += usize::from(spam.find(one).is_some());
        if let Some((first, _)) = before.find(one).and_then(|found| good.get(found.campaign as usize - 1)) {
            match have_half_in_common(message, first) {
                (true, _) => alike += 1,
                (false, true) => carried += 1,
                (false, false) => apart += 1,
            }
        }
        before.add(number, one.clone());
    }
    [
        row(
            "different good mails taken for the same",
            format!("{by_chance} of {} pairs; {as_spam} beside all spam", good.len()),
            "0 of 3,000",
        ),
        row("  beside all before them, with less than half of either in common", apart.to_string(), "0"),
        row(
            "  with half of both the same; with half of the shorter alone",
            format!("{alike}; {carried}"),
            "",
        ),
    ]
}

/// Memory and time with very many campaigns.
fn kept(messages: &[(Message<'_>, bool)], count: u32) -> Vec<Row> {
    let originals: Vec<Checksums> = messages.iter().map(|(message, _)| Checksums::of(message)).collect();
    let resident = || -> u64 {
        let pages = std::fs::read_to_string("/proc/self/statm").unwrap_or_default();
        pages.split(' ').nth(1).and_then(|pages| pages.parse::<u64>().ok()).unwrap_or_default() * 4096
    };
    let before = resident();
    let mut campaigns = Campaigns::default();
    for (number, original) in (1..=count).zip(originals.iter().cycle()) {
        // Derive distinct checksums with the same number of features.
        let mut other = original.clone();
        let turn = number.wrapping_mul(0x9e37_79b1);
        other.sketch.features.iter_mut().for_each(|feature| *feature ^= turn);
        other.sketch.features.sort_unstable();
        other.exact.0.iter_mut().zip(number.to_le_bytes()).for_each(|(byte, more)| *byte ^= more);
        other.content = Some(other.exact);
        campaigns.add(number, other);
    }
    let memory = bytesize::ByteSize(resident().saturating_sub(before));
    let began = cpu();
    for original in &originals {
        std::hint::black_box(campaigns.find(original));
    }
    let time: Duration = each(cpu() - began, originals.len());
    vec![
        row(format!("memory of {count} campaigns"), memory.to_string(), ""),
        row("finding the campaign of a message among them", format!("{time:?}"), ""),
    ]
}
