//! Checksums and sketches: copies that are found, different mails that are confused, time and memory.

use super::copies::{KINDS, copy};
use super::{Letter, Row, cpu, each, row, share};
use crate::message::Dice;
use estafette_filter::Message;
use estafette_filter::sketch::{Campaigns, Checksums};
use std::collections::BTreeSet;
use std::time::Duration;

/// Spam of which copies are made, for each kind.
const ORIGINALS: usize = 600;
/// Different mails that are held against one another.
const DIFFERENT: usize = 3000;
const SIZES: [(&str, std::ops::Range<usize>, &str); 2] =
    [("4 KiB", 3500..4700, "50 µs"), ("64 KiB", 45_000..90_000, "500 µs")];

pub(super) fn measure(letters: &[Letter], campaigns: u32) -> Vec<Row> {
    let messages: Vec<(Message<'_>, bool)> =
        letters.iter().map(|letter| (Message::read(&letter.bytes, true), letter.is_spam)).collect();
    let mut rows = found(&messages);
    rows.push(confused(&messages));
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

fn vocabulary(messages: &[(Message<'_>, bool)]) -> Vec<String> {
    let good = messages.iter().filter(|(_, is_spam)| !is_spam).flat_map(|(message, _)| message.shown());
    let words = good.flat_map(|text| text.split(|c: char| !c.is_ascii_alphabetic()));
    words
        .filter(|word| (4..12).contains(&word.len()))
        .map(str::to_lowercase)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}

/// Copies that are known by the first, beside all good mail.
fn found(messages: &[(Message<'_>, bool)]) -> Vec<Row> {
    let mut campaigns = Campaigns::default();
    for (number, (message, _)) in (1u32..).zip(messages) {
        campaigns.add(number, Checksums::of(message));
    }
    let (words, mut dice) = (vocabulary(messages), Dice::new(1));
    let spam: Vec<&Message<'_>> =
        messages.iter().filter(|(_, is_spam)| *is_spam).map(|(message, _)| message).collect();
    let (mut rows, mut all) = (Vec::new(), (0, 0));
    for (kind, does) in KINDS {
        let originals = (0..ORIGINALS.min(spam.len())).filter_map(|at| spam.get(at * 7 % spam.len()));
        let (mut known, mut count) = (0, 0);
        for original in originals {
            let bytes = copy(original, kind, &words, &mut dice);
            let copy = Checksums::of(&Message::read(&bytes, true));
            // By its own first copy too: the corpus has others of many a spam.
            known += usize::from(campaigns.find(&copy).is_some() && is_copy(&copy, Checksums::of(original)));
            count += 1;
        }
        all = (all.0 + known, all.1 + count);
        rows.push(row(
            format!("  copies known by the first: {does}"),
            format!("{:.1} %", share(known, count)),
            "90 %",
        ));
    }
    rows.insert(
        0,
        row(
            "copies of a mass mail that are known by the first, of all kinds",
            format!("{:.1} %", share(all.0, all.1)),
            "97 %",
        ),
    );
    rows
}

fn is_copy(one: &Checksums, of: Checksums) -> bool {
    let mut alone = Campaigns::default();
    alone.add(1, of);
    alone.find(one).is_some()
}

/// Good mails that are taken for another: each is held against one by chance, against all before it, and against all spam.
fn confused(messages: &[(Message<'_>, bool)]) -> Row {
    let good: Vec<Checksums> = messages
        .iter()
        .filter(|(_, is_spam)| !is_spam)
        .take(DIFFERENT)
        .map(|(message, _)| Checksums::of(message))
        .collect();
    let mut dice = Dice::new(2);
    let mut by_chance = 0;
    for one in &good {
        let Some(other) = good.get(dice.below(good.len())).filter(|other| !std::ptr::eq(*other, one)) else {
            continue;
        };
        by_chance += usize::from(is_copy(one, other.clone()));
    }
    let (mut all, mut alike) = (Campaigns::default(), 0);
    for (number, one) in (1u32..).zip(&good) {
        alike += usize::from(all.find(one).is_some());
        all.add(number, one.clone());
    }
    let mut spam = Campaigns::default();
    for (number, (message, _)) in (1u32..).zip(messages.iter().filter(|(_, is_spam)| *is_spam)) {
        spam.add(number, Checksums::of(message));
    }
    let as_spam = good.iter().filter(|one| spam.find(one).is_some()).count();
    let measured =
        format!("{by_chance} of {} pairs; {as_spam} beside all spam; {alike} beside all others", good.len());
    row(
        "different good mails taken for the same (replies and series of a kind are some)",
        measured,
        "0 of 3,000",
    )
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
        // Others that have as much to say, but not the same.
        let mut other = original.clone();
        let turn = number.wrapping_mul(0x9e37_79b1);
        other.sketch.features.iter_mut().for_each(|feature| *feature ^= turn);
        other.sketch.features.sort_unstable();
        other.exact.0.iter_mut().zip(number.to_le_bytes()).for_each(|(byte, more)| *byte ^= more);
        other.content = Some(other.exact);
        campaigns.add(number, other);
    }
    let memory = resident().saturating_sub(before) / (1 << 20);
    let began = cpu();
    for original in &originals {
        std::hint::black_box(campaigns.find(original));
    }
    let time: Duration = each(cpu() - began, originals.len());
    vec![
        row(format!("memory of {count} campaigns"), format!("{memory} MiB"), ""),
        row("finding the campaign of a message among them", format!("{time:?}"), ""),
    ]
}
