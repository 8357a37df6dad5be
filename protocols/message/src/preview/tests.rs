use super::*;

fn of(message: &str) -> String {
    let offset = |at: u64| usize::try_from(at).unwrap();
    let read = |range: Range<u64>| Ok::<_, !>(&message.as_bytes()[offset(range.start)..offset(range.end)]);
    let Ok(preview) = Preview::of(&Structure::of([message]), read);
    preview.text
}

fn of_plain(text: &str) -> String {
    of(&format!("Subject: x\r\n\r\n{}", text.replace('\n', "\r\n")))
}

fn of_html(html: &str) -> String {
    of(&format!("MIME-Version: 1.0\r\nContent-Type: text/html; charset=utf-8\r\n\r\n{html}"))
}

fn of_both(plain: &str, html: &str) -> String {
    of(&format!(
        "MIME-Version: 1.0\r\nContent-Type: multipart/alternative; boundary=b\r\n\r\n\
        --b\r\n\r\n{plain}\r\n--b\r\nContent-Type: text/html\r\n\r\n{html}\r\n--b--\r\n"
    ))
}

#[test]
fn plain_text_loses_its_quotes_and_is_cut_between_characters() {
    assert_eq!(of_plain("> Lunch?\n\nYes,\t at\nnoon.\n"), "Yes, at noon.");
    assert_eq!(of_plain("Ann wrote:\n> Only a quote\n"), "Only a quote");
    assert_eq!(of_plain(&"é".repeat(300)), "é".repeat(200));
    assert_eq!(of("Content-Type: image/png\r\n\r\nPNG data"), "");
}

#[test]
fn links_and_rules_are_left_out_unless_they_are_all() {
    let notice = "[image: Our shop] <https://a.example/>\n-----\nOrder<https://a.example/1> 2 - 3 ?";
    assert_eq!(of_plain(notice), "Order 2 - 3 ?");
    assert_eq!(of_plain("https://a.example/\n"), "https://a.example/");
    assert_eq!(of_html("<a href=https://a.example/>Confirm your address</a>"), "Confirm your address");
    assert_eq!(of_html("<a href=https://a.example/>View in browser</a><img src=a.png>"), "");
}

#[test]
fn the_inline_body_wins_over_attachments() {
    let message = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n\
        --b\r\nContent-Disposition: attachment\r\n\r\nattached\r\n\
        --b\r\nContent-Type: message/rfc822\r\n\r\nSubject: y\r\n\r\nenclosed\r\n\
        --b\r\n\r\n \r\n\r\n\
        --b\r\nContent-Type: text/html; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
        <title>Title</title><p style=3D\"display:none\">hidden</p><p>C<b>af</b>=E9 &amp; tea</p>\r\n--b--\r\n";
    assert_eq!(of(message), "Café & tea");
}

#[test]
fn the_senders_summary_is_the_preview() {
    let html = "<div style='display:none'>Your parcel arrives on Friday&zwnj;&nbsp;&#847;&#10240;</div>\
        <a href=https://a.example/>View in browser</a><p>Thank you for your order.";
    assert_eq!(of_both("[Logo] View in browser Men Women", html), "Your parcel arrives on Friday");
    assert_eq!(
        of_html("<b hidden>Good news</b><p>It has shipped.<b hidden>for phones only"),
        "Good news It has shipped."
    );
    assert_eq!(of_html("<b hidden>*|PREVIEW_TEXT|*</b><p>It has shipped."), "It has shipped.");
    assert_eq!(of_html("<b hidden>It has shipped - - - - -</b>"), "It has shipped");
    assert_eq!(of_both("It has shipped.", "<img src=a.png>"), "It has shipped.");
}

#[test]
fn boilerplate_is_left_out_in_each_language() {
    for boilerplate in [
        "Having trouble viewing this email? <a href=x>Click here</a>.",
        "Si ce message ne s’affiche pas correctement, <a href=x>consultez la version en ligne</a>.",
        "Wird diese E-Mail nicht richtig dargestellt? <a href=x>Zur Webansicht</a>",
        "Kunt u deze nieuwsbrief niet goed lezen? <a href=x>Bekijk hem online</a>",
        "<a href=x>Men</a> | <a href=y>Women</a> | <a href=z>Gift cards</a>",
        "Ajoutez news@a.example à votre carnet d’adresses pour recevoir nos e-mails.",
        "CAUTION: This email originated outside the firm. Do not click links or open attachments.",
        "Bitte antworten Sie nicht auf diese Nachricht.",
        "Monday, 4 January 2027",
        "Kun je deze mail niet lezen? <a href=x>Klik hier</a>",
        "No images? <a href=x>Click here</a>",
        "Suivez-nous sur",
        "NEW<br>SALE<br>TOP 10",
    ] {
        let text = "The winter sale begins today in all of our shops.";
        assert_eq!(of_html(&format!("<p>{boilerplate}<p>{text}")), text);
    }
}

#[test]
fn a_persons_words_stay() {
    for text in [
        "I cannot see this email in my browser. Ann",
        "Can you read the contract online before the meeting? Ann",
        "You received this refund because the flight was cancelled. Ann",
        "Vous avez reçu ce virement car votre dossier est accepté. Ann",
        "Unsubscribe",
        "Use a[i] where x < y, and ask <ann@example.org>.",
        "482913",
        "4 January 2027",
        "On 4 January we need the following:",
        "👍",
    ] {
        assert_eq!(of_plain(text), text);
    }
    assert_eq!(of_plain("Look: https://a.example/\n\nBob"), "Look: Bob");
}

#[test]
fn a_converter_leaves_nothing_in_plain_text() {
    let text = "[Logo]\n\nMen ( https://a.example/m )\n\n**Earn** 500 miles<sup style=\"color:red\">®</sup>&nbsp;with \
        [our card](https://a.example/c) ![Card](https://a.example/c.png)";
    assert_eq!(of_plain(text), "Earn 500 miles® with our card");
}

#[test]
fn a_reply_ends_before_what_it_quotes() {
    for rest in [
        "On 4 Jan 2027, at 10:00, Ann <ann@example.org> wrote:\n> Lunch?",
        "On Mon, Jan 4, 2027 at 10:00 AM Ann <\nann@example.org> wrote:\n\n> Lunch?",
        "Le 04/01/2027 à 10:00, Ann a écrit\u{a0}:\n> Lunch?",
        "Am 04.01.27 um 10:00 schrieb Ann:\n> Lunch?",
        "Op 4 jan. 2027 om 10:00 heeft Ann het volgende geschreven:\n> Lunch?",
        "2027年1月4日(月) 10:00 Ann <ann@example.org>:\n> Lunch?",
        "Ann writes:\n> Lunch?",
        "-----Original Message-----\nFrom: Ann\nSent: Monday\n\nLunch?",
        "De : Ann <ann@example.org>\nEnvoyé : lundi\n\nLunch?",
        "Sent from my iPhone",
        "-- \nBob, Sales",
    ] {
        assert_eq!(of_plain(&format!("Yes.\n\n{rest}")), "Yes.", "{rest}");
    }
    let html = "<div>Yes.</div><div>On Mon, 4 Jan 2027, Ann &lt;<a href=mailto:a@b>a@b</a>&gt; wrote:<br></div>\
        <blockquote><p>Lunch?</p></blockquote>";
    assert_eq!(of_html(html), "Yes.");
    let forwarded = "---- Forwarded message ----\nFrom: Ann <ann@example.org>\nSubject: Lunch\n\nAt noon?";
    assert_eq!(of_plain(forwarded), "At noon?");
}
