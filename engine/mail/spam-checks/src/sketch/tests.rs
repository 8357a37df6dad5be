//! Tests of which messages count as copies of each other.

use super::*;

const TEXT: &str = "Our clinic offers every patient a free consultation about modern pain relief this month. \
    Order three bottles today and receive another one without any charge, delivered within two working days. \
    Thousands of satisfied customers already wrote to us about their experience with this remarkable remedy.";
const ANSWER: &str = "I never asked for this and want to be taken off whatever list my address has come to. \
    Please confirm that nobody will write to me again, and tell me who sold you our customer records, \
    since our lawyer has questions about where they came from and would like an answer before Friday.";

fn sums(head: &str, text: &str) -> Checksums {
    let bytes = format!("From: <a@example.org>\r\nSubject: An offer\r\n{head}\r\n{text}\r\n");
    Checksums::of(&Message::read(bytes.as_bytes(), true))
}

/// Inserts a unique word after every `every` words.
fn varied(text: &str, every: usize, seed: usize) -> String {
    let words = text.split_whitespace().enumerate();
    let words = words.map(|(at, word)| {
        if at % every == 0 { format!("{word} other{}word ", seed * 1000 + at) } else { format!("{word} ") }
    });
    words.collect()
}

fn is_copy(of: &Checksums, one: &Checksums) -> bool {
    let mut campaigns = Campaigns::default();
    campaigns.add(1, of.clone());
    campaigns.find(one).is_some()
}

/// Copies with the same Message-ID must not be treated as one thread.
#[test]
fn copies_may_have_the_same_identifier() {
    let head = "Message-ID: <1@example.org>\r\nReferences: <0@example.org>\r\n";
    let first = sums(head, TEXT);
    assert!(is_copy(&first, &sums(head, &varied(TEXT, 4, 1))));
    assert!(is_copy(&first, &sums("Message-ID: <2@example.org>\r\n", &varied(TEXT, 4, 2))));
}

/// A spammer can give every copy the same `References` header.
#[test]
fn forged_references_hide_no_copy() {
    let head = |id: usize| format!("Message-ID: <{id}@example.org>\r\nReferences: <0@example.org>\r\n");
    let first = sums(&head(1), TEXT);
    let copy = sums(&head(2), &varied(TEXT, 4, 1));
    assert!(is_copy(&first, &copy));
}

#[test]
fn the_first_copy_may_be_padded_too() {
    let padded = |by: &str| {
        let letters = |number: u8| [number / 26, number % 26].map(|at| char::from(b'a' + at));
        let padding = (0..200).map(letters).map(|[one, two]| format!("{by}{one}o{two} "));
        sums("", &format!("{TEXT}\r\n{}", padding.collect::<String>()))
    };
    assert!(is_copy(&padded("ra"), &padded("mu")));
}

#[test]
fn the_first_copy_may_have_synonyms_too() {
    let spun = |first: usize, by: &str| {
        let mut long = 0;
        let words = TEXT.split_whitespace().chain(ANSWER.split_whitespace()).map(|word| {
            long += usize::from(word.len() > 4);
            if word.len() > 4 && long % 4 == first { format!("{by}{word}") } else { word.to_owned() }
        });
        sums("", &words.collect::<Vec<_>>().join(" "))
    };
    assert!(is_copy(&spun(0, "ra"), &spun(2, "mu")));
}

/// Builds a sketch with `common` shared features and the features in `own`.
fn sharing(common: u32, own: std::ops::Range<u32>) -> Sketch {
    Sketch { features: (0..common).chain(own).collect(), ..Sketch::default() }
}

#[test]
fn two_replies_need_more_in_common() {
    let one = sharing(30, 100..110);
    let other = sharing(30, 200..266);
    let similarity = |answers: [&[u32]; 2]| {
        let [one, other] = [(&one, answers[0]), (&other, answers[1])]
            .map(|(sketch, answers)| Sketch { answers: answers.to_vec(), ..sketch.clone() });
        one.similarity_by(&other, |_| 1.0)
    };
    assert!(similarity([&[], &[]]) >= SIMILARITY_MIN && similarity([&[7], &[]]) >= SIMILARITY_MIN);
    assert!(similarity([&[7], &[8]]) < SIMILARITY_MIN);
}

#[test]
fn text_or_picture_is_enough() {
    let with = |sketch: Sketch, look: u64| Sketch { picture: Some(ImageHash(look)), ..sketch };
    let is_like = |other: Sketch| with(sharing(15, 0..0), 0).similarity_by(&other, |_| 1.0) >= SIMILARITY_MIN;
    assert!(is_like(with(sharing(15, 0..0), u64::MAX)) && is_like(with(sharing(0, 100..115), 1)));
    assert!(!is_like(with(sharing(0, 100..115), u64::MAX)));
}

/// A list of names has no stop words, but is not a hash buster.
#[test]
fn other_names_under_one_introduction_are_no_copy() {
    let list = |by: &str| {
        let names = ('a'..='z')
            .map(|letter| format!("{by}{letter}on {by}{letter}ia\r\n{by}{letter}us {by}{letter}er\r\n"));
        sums(
            "",
            &format!(
                "Please check who attends your course, and return this sheet to our office:\r\n{}",
                names.collect::<String>()
            ),
        )
    };
    assert!(!is_copy(&list("Ra"), &list("Mu")));
}

#[test]
fn a_reply_is_no_copy_of_its_original() {
    let first = sums("Message-ID: <1@example.org>\r\n", TEXT);
    let answer = format!("{ANSWER}\r\n\r\n{TEXT}");
    assert!(!is_copy(
        &first,
        &sums("Message-ID: <2@example.net>\r\nIn-Reply-To: <1@example.org>\r\n", &answer)
    ));
    assert!(!is_copy(&first, &sums("Message-ID: <3@example.net>\r\n", ANSWER)));
}

#[test]
fn a_removed_campaign_is_not_found() {
    let mut campaigns = Campaigns::default();
    (1..200).for_each(|number| {
        campaigns.add(number, sums("", &varied(ANSWER, 1, usize::try_from(number).unwrap())));
    });
    campaigns.add(200, sums("", TEXT));
    let copy = sums("", &varied(TEXT, 5, 1));
    assert_eq!(campaigns.find(&copy).map(|found| found.campaign), Some(200));
    campaigns.remove(200);
    assert_eq!(campaigns.find(&copy), None);
}

#[test]
fn a_short_reply_is_no_copy_of_its_quote() {
    let quoted: String = varied(TEXT, 1000, 0).replace(". ", ".\r\n> ");
    let head = "Message-ID: <2@example.net>\r\nIn-Reply-To: <0@example.org>\r\n";
    let answer = sums(head, &format!("No thanks.\r\n> {quoted}"));
    assert!(!is_copy(&sums("Message-ID: <1@example.org>\r\n", TEXT), &answer));
    // Quoting does not hide copies, whether or not they claim to be replies.
    assert!(is_copy(&sums("", TEXT), &sums("", &format!("No thanks.\r\n> {quoted}"))));
    assert!(is_copy(&answer, &sums(head, &format!("Look here:\r\n> {quoted}"))));
}

#[test]
fn short_replies_to_one_message_are_no_copies() {
    let quoted: String = varied(TEXT, 1000, 0).replace(". ", ".\r\n> ");
    let answer = |own: &str| sums("In-Reply-To: <0@example.org>\r\n", &format!("{own}\r\n> {quoted}"));
    assert!(!is_copy(&answer("That never worked for us."), &answer("Which colours do they have?")));
    // Content that is meant to be read has no quote markers.
    let forged = |own: &str| {
        let text = format!("{own}\r\n-----Original Message-----\r\n{TEXT}");
        sums("In-Reply-To: <0@example.org>\r\n", &text)
    };
    assert!(is_copy(&forged("Have a look at this."), &forged("What do you think?")));
}

/// A long shared subject must not outweigh a very short reply.
#[test]
fn a_shared_subject_does_not_make_replies_similar() {
    let answer = |own: &str| {
        let subject = "Re: Plans for moving the annual garden party to another weekend during early autumn";
        let bytes = format!("Subject: {subject}\r\n\r\n{own}\r\n");
        Checksums::of(&Message::read(bytes.as_bytes(), true))
    };
    assert!(!is_copy(&answer("Agreed."), &answer(ANSWER)));
}

/// Random two-letter tokens are not stop words, and `Re:` alone does not make a thread.
#[test]
fn short_tokens_and_reply_prefixes_hide_no_copy() {
    let with_tokens = |by: char| {
        let tokens = ('a'..='z').flat_map(|letter| [format!("{by}{letter} "), format!("{letter}{by} ")]);
        sums("", &format!("{TEXT} {}", tokens.collect::<String>()))
    };
    assert!(is_copy(&with_tokens('q'), &with_tokens('x')));
    let parcel = |name: &str| {
        let text = "your parcel is held at our depot. Pay the small customs fee today to release it.";
        let bytes = format!("Subject: Re: Delivery notice\r\n\r\nDear {name}, {text}\r\n");
        Checksums::of(&Message::read(bytes.as_bytes(), true))
    };
    assert!(is_copy(&parcel("Walrus Orchard"), &parcel("Cinema Harbour")));
}

/// Newsletter issues can have little content in a large shared template.
#[test]
fn newsletters_with_one_template_are_no_copies() {
    let issue = |news: &str| sums("", &format!("{news}\r\n{}\r\n{TEXT}", "=".repeat(72)));
    let monday = "Rain floods harbour towns while ministers argue about dykes; museum reopens after repairs";
    let tuesday = "Striking pilots ground flights across Europe; farmers celebrate record harvest of apples";
    assert!(!is_copy(&issue(monday), &issue(tuesday)));
    // Content disguised as a footer still matches.
    assert!(is_copy(&sums("", TEXT), &issue("Best regards from somebody else")));
}

#[test]
fn reply_prefixes_and_list_tags_are_stripped() {
    assert_eq!(plain_subject("[list] Re: RE[2]: Fwd: [x] An offer: now"), ("An offer: now", true));
    assert_eq!(plain_subject("[list] Are you: there"), ("Are you: there", false));
    assert_eq!(plain_subject(""), ("", false));
}

/// The search for a colon must not rescan the subject after each list tag.
#[test]
fn hostile_subjects_take_linear_time() {
    let hostile = format!("{}:", "[]".repeat(1_000_000));
    assert_eq!(plain_subject(&hostile), (":", false));
}

#[test]
fn a_varied_html_attachment_matches() {
    let message = |cover: &str, page: &str| {
        let bytes = format!(
            "Content-Type: multipart/mixed; boundary=m\r\n\r\n--m\r\n\r\n{cover}\r\n--m\r\n\
             Content-Type: text/html; name=a.html\r\nContent-Disposition: attachment\r\n\r\n{page}\r\n--m--\r\n"
        );
        let message = Message::read(bytes.as_bytes(), true);
        let files: Vec<_> =
            counted_files(&message, &Checksums::of(&message)).map(|(_, checksums)| checksums).collect();
        (Checksums::of(&message), files)
    };
    let (one, files) = message(ANSWER, &format!("{TEXT}{TEXT}"));
    let (another, varied) = message("See the file.", &format!("<p>{}{TEXT}", varied(TEXT, 4, 1)));
    assert!(is_copy(&files[0], &varied[0]) && !is_copy(&one, &another));
    // An attachment does not prevent the text from matching.
    assert!(is_copy(&one, &sums("", ANSWER)));
}

proptest::proptest! {
    #[test]
    fn shared_features_are_those_of_both(both in proptest::array::uniform2(proptest::collection::btree_set(0u32..200, 0..=FEATURES_MAX))) {
        let [own, others] = both.map(Vec::from_iter);
        let bits = own.iter().rev().fold(0, |bits, feature| bits << 1 | u128::from(others.contains(feature)));
        assert_eq!(shared(&own, &others), bits);
    }

    #[test]
    fn the_smallest_are_found_however_hashes_are_spread(mut all in proptest::collection::vec(0u32.., 0..2000), set: u32, shift in 0..32) {
        all.iter_mut().for_each(|hash| *hash = *hash >> shift | set);
        let sorted = std::collections::BTreeSet::from_iter(all.iter().copied());
        assert_eq!(smallest(&all), (sorted.iter().copied().take(FEATURES_MAX).collect(), sorted.len() > FEATURES_MAX));
    }
}
