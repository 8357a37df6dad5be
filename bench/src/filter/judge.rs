//! Measures the Bayes classifier's detection rate at given false positive rates, its speed, and the
//! time of the filter pipeline.

use super::{Letter, Row, cpu, each, per_second, row, share};
use estafette_spam_checks::bayes::{Example, Excerpt, Model, Sample};
use estafette_spam_checks::builtin_rules::matching_builtins;
use estafette_spam_checks::evidence::{History, Lookups};
use estafette_spam_checks::phishing::{Organization, Phishing, person_key};
use estafette_spam_checks::rules::Rules;
use estafette_spam_checks::sketch::Checksums;
use estafette_spam_checks::verdict::{EffectivePolicy, decide};
use estafette_spam_checks::{Evidence, Message, stages};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

/// The range of sizes that count as 4 KiB.
const ABOUT_4_KIB: std::ops::Range<usize> = 3500..4700;

fn mixed(seed: u64, hash: u64) -> u64 {
    let mixed = (hash ^ seed.wrapping_mul(0x9e37_79b9_7f4a_7c15)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed ^ mixed >> 31
}

struct Caught {
    few: f64,
    some: f64,
    usual: f64,
    false_alarms: f64,
}

/// Returns the percentage of spam detected at the false positive rate `rate`.
fn caught_at(rate: f64, good: &[f64], spam: &[f64]) -> f64 {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        clippy::cast_precision_loss,
        reason = "a place in a list"
    )]
    let allowed = (good.len() as f64 * rate) as usize;
    let limit = good.get(allowed).copied().unwrap_or_default();
    share(spam.iter().filter(|probability| **probability > limit).count(), spam.len())
}

/// Trains a model from excerpts, as a server does.
fn trained<'a>(letters: impl Iterator<Item = &'a Letter>) -> Model {
    let sample = |letter: &Letter| Sample::of_excerpt(&Excerpt::of(&Message::read(&letter.bytes, true)));
    let samples: Vec<(Sample, bool)> = letters.map(|letter| (sample(letter), letter.is_spam)).collect();
    Model::fit(samples.iter().map(|(sample, is_spam)| Example { sample, is_spam: *is_spam, supplier: 0 }))
}

fn split(letters: &[Letter], seed: u64, times: &mut (Duration, Duration, usize, usize)) -> Caught {
    let is_learned = |letter: &&Letter| mixed(seed, letter.hash) >> 33 & 1 == 0;
    let learned: Vec<&Letter> = letters.iter().filter(is_learned).collect();
    let began = cpu();
    let model = trained(learned.iter().copied());
    times.0 += cpu() - began;
    times.2 += learned.len();
    let mut good = Vec::new();
    let mut spam = Vec::new();
    let mut caught = 0;
    let mut alarms = 0;
    let began = cpu();
    for letter in letters.iter().filter(|letter| !is_learned(letter)) {
        let judged = model.classify(&Sample::of(&Message::read(&letter.bytes, true)));
        let (all, junked) = if letter.is_spam { (&mut spam, &mut caught) } else { (&mut good, &mut alarms) };
        all.push(judged.probability);
        *junked += usize::from(judged.calibrated().is_ok_and(|probability| probability >= 0.75));
    }
    times.1 += cpu() - began;
    times.3 += good.len() + spam.len();
    good.sort_by(|a, b| b.total_cmp(a));
    Caught {
        few: caught_at(0.001, &good, &spam),
        some: caught_at(0.005, &good, &spam),
        usual: share(caught, spam.len()),
        false_alarms: share(alarms, good.len()),
    }
}

fn spread(mut values: Vec<f64>) -> String {
    values.sort_by(f64::total_cmp);
    let at = |place: usize| values.get(place).copied().unwrap_or_default();
    let median = at(values.len() / 2);
    format!("{median:.1} % ({:.1} to {:.1})", at(0), at(values.len().saturating_sub(1)))
}

pub(super) fn measure(letters: &[Letter], splits: u64) -> Vec<Row> {
    let mut times = (Duration::ZERO, Duration::ZERO, 0, 0);
    let all: Vec<Caught> = (0..splits).map(|seed| split(letters, seed, &mut times)).collect();
    let of = |figure: fn(&Caught) -> f64| spread(all.iter().map(figure).collect());
    let mut rows = vec![
        row("spam caught with 0.1 % false alarms: median of splits (range)", of(|caught| caught.few), "97 %"),
        row("spam caught with 0.5 % false alarms", of(|caught| caught.some), "99 %"),
        row("spam caught at the usual level", of(|caught| caught.usual), ""),
        row("false alarms at the usual level", of(|caught| caught.false_alarms), ""),
        row("messages judged in a second of a processor", per_second(times.1, times.3), "5,000"),
        row("messages learned and cross-validated in a second", per_second(times.0, times.2), "3,000"),
    ];
    rows.push(row("all stages without network, 4 KiB", format!("{:?}", pipeline(letters)), "300 µs"));
    rows
}

/// Times the filter pipeline for a 4 KiB message, without network lookups or shared state.
fn pipeline(letters: &[Letter]) -> Duration {
    let Ok(rules) = Rules::shipped() else { return Duration::MAX };
    let Ok(phishing) = Phishing::shipped() else { return Duration::MAX };
    let people = std::sync::Arc::new(person_key("Ann Lee").into_iter().collect());
    let organizations =
        [Organization { id: 1, domains: vec!["example.org".to_owned()], people, ..Organization::default() }];
    let model = trained(letters.iter().take(2000));
    let small: Vec<&Letter> =
        letters.iter().filter(|letter| ABOUT_4_KIB.contains(&letter.bytes.len())).collect();
    let turn = || {
        let began = cpu();
        for letter in &small {
            let message = Message::read(&letter.bytes, true);
            let hits = rules.hits(&message, &matching_builtins(&message));
            let checksums = Checksums::of(&message);
            let bayes = Some(model.classify(&Sample::of(&message)));
            let history = History { bayes, ..History::default() };
            let results = stages::evaluate(&Evidence {
                client: IpAddr::V4(Ipv4Addr::LOCALHOST),
                hello: "mail.example.org",
                sender: "a@example.org",
                recipients: &[],
                message: &message,
                hits: &hits,
                phishing: &phishing.examine(&message, &organizations),
                lookups: &Lookups::default(),
                history: &history,
                sealers: &[],
            });
            std::hint::black_box((decide(&results, &EffectivePolicy::default()), checksums));
        }
        each(cpu() - began, small.len())
    };
    // The first pass compiles the automata of the rules.
    turn();
    turn()
}
