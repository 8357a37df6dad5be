//! Tests of training, readiness and the personal models.

use super::*;
use crate::stages::bayes_result;
use crate::verdict::{BAYES, Class, EffectivePolicy, StageResult, class_of};

const USUAL: &str = "To: a@example.org\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n";

fn sample(header: &str, text: &str) -> Sample {
    let header = header.as_bytes().to_vec();
    Sample::of_excerpt(&Excerpt {
        header,
        texts: vec![(text.starts_with('<'), text.to_owned())],
        ..Excerpt::default()
    })
}

fn numbered(text: &str, count: u32) -> Vec<Sample> {
    (0..count).map(|number| sample(USUAL, &format!("{text} {number}"))).collect()
}

fn examples<'a>(spam: &'a [Sample], ham: &'a [Sample]) -> Vec<Example<'a>> {
    let of = |samples: &'a [Sample], is_spam| {
        samples.iter().map(move |sample| Example { sample, is_spam, supplier: 0 })
    };
    of(spam, true).chain(of(ham, false)).collect()
}

/// Returns whether the classifier alone makes a message spam under the strictest policy.
fn decides_spam(model: &Model, text: &str) -> bool {
    let (effect, description) = bayes_result(&model.classify(&sample(USUAL, text)), false);
    let result = StageResult { stage: BAYES.to_owned(), effect, description };
    class_of([&result], &EffectivePolicy { threshold: 1.0, level: 1, ..EffectivePolicy::default() })
        == Class::Spam
}

#[test]
fn headers_and_text_are_scored_separately() {
    let same = "Subject: cheap pills for you\r\n";
    let model = Model::fit(examples(&[sample("", same)], &[sample("", "see you at lunch")]));
    let neutral = model.classify(&sample("", "")).probability;
    assert_eq!(model.classify(&sample(same, "")).probability, neutral, "a text tells nothing of headers");
    let by_text = model.classify(&sample("", same));
    assert!(by_text.probability > neutral && by_text.is_by_text);
}

#[test]
fn the_order_of_training_does_not_matter() {
    // More words than an account's table holds, so that some are evicted.
    let long =
        |from: u32| sample(USUAL, &String::from_iter((from..from + 500).map(|word| format!("w{word} "))));
    let samples = Vec::from_iter((0..20).map(|number| long(number * 300)));
    let forward = examples(&samples[..10], &samples[10..]);
    let backward = Vec::from_iter(forward.iter().rev().copied());
    assert!(Model::fit(forward.clone()).encode() == Model::fit(backward.clone()).encode());
    assert!(Personal::fit(forward).words.entries().eq(Personal::fit(backward).words.entries()));
}

#[test]
fn deciding_alone_takes_enough_messages_accounts_and_html_ham() {
    let plain = "verify your account now or lose it";
    let html = "<p>verify your account now or lose it</p>";
    let spam = [numbered(plain, READY_MIN / 2), numbered(html, READY_MIN / 2)].concat();
    let letters = numbered("minutes of the meeting", READY_MIN);
    let verdicts = |model: Model| [plain, html].map(|text| decides_spam(&model, text));
    let fit = |ham: &[Sample]| Model::fit(examples(&spam, ham));
    assert_eq!(verdicts(fit(&letters[1..])), [false, false]);
    assert_eq!(verdicts(fit(&letters)), [true, false]);
    let model = fit(&[letters, numbered("<p>your parcel has left</p>", HTML_HAM_MIN)].concat());
    assert_eq!(verdicts(model.clone().reported_by(ACCOUNTS_MIN, ACCOUNTS_MIN - 1, false)), [false, false]);
    assert_eq!(verdicts(model.reported_by(ACCOUNTS_MIN, ACCOUNTS_MIN, false)), [true, true]);
}

/// After a single spam report, common header words must not make all mail look like spam.
#[test]
fn one_personal_report_has_no_effect() {
    let ham = numbered("see you at lunch", PERSONAL_MIN);
    let spam = numbered("buy cheap pills", PERSONAL_MIN);
    let neutral = Model::default().classify(&ham[0]);
    assert_eq!(Personal::fit(examples(&spam[..1], &[])).classify(&ham[0], &neutral), neutral);
    let personal = Personal::fit(examples(&spam, &ham));
    let probability = |sample| personal.classify(sample, &neutral).probability;
    assert!(probability(&spam[0]) > neutral.probability && probability(&ham[0]) < neutral.probability);
}

#[test]
fn a_personal_model_with_little_ham_adds_little() {
    let text = "you can unsubscribe from this newsletter at any time";
    let spam = numbered(text, 100);
    let neutral = Prediction::new([1.0, 1.0], None, None);
    let with = |ham| {
        Personal::fit(examples(&spam, &numbered("lunch", ham))).classify(&sample(USUAL, text), &neutral)
    };
    assert!(with(3).probability < 0.55 && with(50).probability > 0.75);
}

#[test]
fn a_corpus_is_a_set_and_round_trips() {
    let mut corpus = Corpus::default();
    for (text, is_spam) in [("pills", true), ("pills", true), ("lunch", true), ("lunch", false)] {
        corpus.add(format!("Subject: s\r\n\r\n{text}").as_bytes(), is_spam);
    }
    assert_eq!(corpus.fit().census(), Census { spam: 1, ham: 1, ..Census::default() });
    let bytes = corpus.encode();
    assert_eq!(Corpus::decode(&bytes).unwrap(), corpus);
    assert!((0..bytes.len()).all(|length| Corpus::decode(&bytes[..length]).is_err()));
}

/// Returns `count` messages of 40 senders. `text` receives the number of the sender.
fn of_senders(name: &str, count: u32, text: impl Fn(u32) -> String) -> Vec<Sample> {
    let one = |number: u32| Excerpt {
        header: USUAL.into(),
        texts: vec![(false, format!("{} {number}", text(number % 40)))],
        author: format!("a{number}@mail{number}.{name}{}.com", number % 40),
        ..Excerpt::default()
    };
    (0..count).map(|number| Sample::of_excerpt(&one(number))).collect()
}

const PITCH: &str = "verify your account now or lose it";
const LETTER: &str = "minutes of the meeting";

#[test]
fn a_model_that_only_recognizes_senders_fails_the_cross_validation() {
    let own_words = |sender: u32| blake3::hash(&sender.to_le_bytes()).to_hex().replace(['0', '1'], " ");
    let spam = of_senders("spam", 200, own_words);
    let model = Model::fit(examples(&spam, &of_senders("ham", 200, |sender| own_words(sender + 40))));
    let Calibration { ham, spam: tested, .. } = model.calibration();
    assert!(model.classify(&spam[0]).probability > 0.8);
    assert!(tested.messages == 200 && tested.as_spam < 40 && ham.as_spam <= 2, "{tested:?} {ham:?}");
    assert_eq!(Model::decode(&model.encode()).unwrap().calibration(), model.calibration());
}

#[test]
fn ham_that_resembles_spam_raises_the_cutoff_unless_one_supplier_has_it_all() {
    let spam = of_senders("spam", 200, |_| PITCH.into());
    let ham = [of_senders("ham", 200, |_| LETTER.into()), of_senders("odd", 6, |_| PITCH.into())].concat();
    let caught = |liars: u64| {
        let mut all = examples(&spam, &ham);
        for (number, example) in (0..).zip(&mut all) {
            example.supplier = number % if number < 400 { 6 } else { liars };
        }
        Model::fit(all).calibration().spam.as_spam
    };
    assert!(caught(1) > 170 && caught(6) < 150, "{} {}", caught(1), caught(6));
}

#[test]
fn a_novel_text_counts_neither_as_spam_nor_as_ham() {
    let spam = of_senders("spam", 200, |_| PITCH.into());
    let model = Model::fit(examples(&spam, &of_senders("ham", 200, |_| LETTER.into())));
    let classify = |text: &str| model.classify(&sample(USUAL, text));
    let novel = String::from_iter((0..20).map(|word| format!("w{word} ")));
    let mixed = classify(&format!("{PITCH} {novel}"));
    assert_eq!((mixed.cutoff, mixed.calibrated()), (Some(f32::INFINITY), Err(Abstention::Unsure)));
    assert_eq!(classify(&novel).calibrated(), Err(Abstention::Unfamiliar));
    assert!(classify(PITCH).calibrated().unwrap() > 0.75 && classify(LETTER).calibrated().unwrap() < 0.1);
}

#[test]
fn the_words_of_a_single_letter_are_not_kept() {
    let ham = [numbered(LETTER, 2), numbered("project bluebird", 1)].concat();
    let model = Model::fit(examples(&numbered(PITCH, 2), &ham));
    let known = |text| model.words.score(&sample("", text).text.words, (2, 3)).1.ham_share();
    assert_eq!((known(LETTER), known("project bluebird")), (1.0, 0.0));
}
