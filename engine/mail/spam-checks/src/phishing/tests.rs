use super::*;
use image::{GrayImage, ImageFormat, Luma, imageops};
use lopdf::{Dictionary, Stream};
use std::io::{Cursor, Write};
use std::sync::LazyLock;

static DATA: LazyLock<Phishing> = LazyLock::new(|| Phishing::shipped().unwrap());

/// The modules of a QR code for `https://bit.ly/example`.
const QR_CODE: &str = "\
#######..#......#.#######
#.....#.##.##..#..#.....#
#.###.#..###..##..#.###.#
#.###.#.##.#.##.#.#.###.#
#.###.#...#.##..#.#.###.#
#.....#.#.#...###.#.....#
#######.#.#.#.#.#.#######
............#.###........
#####.#####.####.#.#.#.#.
##.##...##....#.#..#...#.
.##.#.#..#.##..##...##.##
#..##..#####....###.....#
#.#.#.#..#.#.##..##.#.###
#...#...###.##...#.#.#.#.
#.#.#.#.#.#...########.##
#.#....###..#..#..###...#
#.#..###..#.###.#####.#..
........##......#...##...
#######.#..##.#.#.#.#.###
#.....#...##..#.#...##...
#.###.#.##.#...######.###
#.###.#.##..##.#..#.#####
#.###.#.#....##.#....##.#
#.....#.#.#.##.###.###..#
#######.###.#.#....######";
const PROGRAM: &[u8] = b"MZ\x90\0 only the first bytes of a program";

fn find(data: &Phishing, message: &[u8]) -> Vec<Finding> {
    let people = Arc::new(["Zoé Martin", "Customer Support"].into_iter().filter_map(person_key).collect());
    let private_addresses =
        Arc::new([(person_key("Zoé Martin").unwrap(), "zoe@gmail.com".to_owned())].into());
    let own =
        Organization { id: 7, domains: vec!["northwind.example".to_owned()], people, private_addresses };
    data.examine(&Message::read(message, true), &[own])
}

fn names(message: &[u8]) -> Vec<&'static str> {
    let mut names: Vec<_> = find(&DATA, message).iter().map(|finding| finding.name).collect();
    names.sort_unstable();
    names
}

fn letter(from: &str, html: &str) -> Vec<u8> {
    format!("From: {from}\r\nContent-Type: text/html; charset=utf-8\r\n\r\n{html}").into_bytes()
}

fn attached(text: &str, name: &str, data: &[u8]) -> Vec<u8> {
    let head = format!(
        "From: a@a.example\r\nContent-Type: multipart/mixed; boundary=cut\r\n\r\n--cut\r\n\r\n{text}\r\n--cut\r\n\
         Content-Type: application/octet-stream; name=\"{name}\"\r\nContent-Transfer-Encoding: binary\r\n\r\n"
    );
    [head.as_bytes(), data, b"\r\n--cut--\r\n"].concat()
}

fn zipped(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, data) in files {
        writer.start_file(*name, zip::write::SimpleFileOptions::default()).unwrap();
        writer.write_all(data).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

fn pdf_stream(keys: &str, content: &[u8]) -> Vec<u8> {
    let mut stream = Stream::new(Dictionary::new(), [content, &[b' '; 99]].concat());
    stream.compress().unwrap();
    let head = format!("%PDF-1.7\n1 0 obj\n<<{keys}/Filter/FlateDecode>>\nstream\n");
    [head.as_bytes(), &stream.content, b"\nendstream\nendobj\n"].concat()
}

fn qr_code(scale: u32) -> GrayImage {
    let rows: Vec<&str> = QR_CODE.lines().collect();
    let side = (u32::try_from(rows.len()).unwrap() + 8) * scale;
    GrayImage::from_fn(side, side, |x, y| {
        let at = |place: u32| ((place / scale) as usize).wrapping_sub(4);
        Luma([if rows.get(at(y)).and_then(|row| row.as_bytes().get(at(x))) == Some(&b'#') { 0 } else { 255 }])
    })
}

/// Compares all cases before it fails.
fn check<'a>(cases: impl IntoIterator<Item = (Vec<u8>, &'a str)>) {
    let found = cases
        .into_iter()
        .enumerate()
        .map(|(at, (message, expected))| (at, names(&message).join(" "), expected));
    let wrong: Vec<_> = found.filter(|(_, found, expected)| found != expected).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_check_has_a_score() {
    assert!(Check::ALL.iter().all(|check| DATA.score(*check) > 0.0));
}

#[test]
fn senders_that_pose_as_others() {
    let cases = [
        ("PayPal Support <a@a.example>", "BRAND_NAME"),
        ("PayPaI <a@a.example>", "BRAND_NAME"),
        ("a@a.example (Crédit Agricole)", "BRAND_NAME"),
        ("P\u{430}yPal <a@a.example>", "BRAND_NAME DISGUISED_HEADER"),
        ("C o i n b a s e <a@gmail.com>", "BRAND_FREEMAIL BRAND_NAME DISGUISED_HEADER"),
        ("PayPal <a@paypal.top>", "BRAND_NAME LOOKALIKE_SENDER"),
        ("PayPal <service@mail.paypal.co.uk>", ""),
        ("Microsoft Alumni Choir <a@a.example>", "BRAND_MENTION"),
        ("Chase Miller <a@a.example>", ""),
        ("a@rnicrosoft.com", "LOOKALIKE_SENDER"),
        ("a@micrsooft.com", "LOOKALIKE_SENDER"),
        ("a@xn--pypal-4ve.com", "LOOKALIKE_SENDER"),
        ("a@paypal.com.account.example", "LOOKALIKE_SENDER"),
        ("a@northvind.example", "LOOKALIKE_OWN_DOMAIN"),
        ("\"northwind.example IT\" <a@a.example>", "OWN_DOMAIN_NAME"),
        ("\"MARTIN, Zoe\" <a@a.example>", "COLLEAGUE_NAME"),
        ("Zoé Martin - CEO <a@a.example>", "COLLEAGUE_NAME"),
        ("\"Dr. Zoé B. Martin (Northwind)\" <a@a.example>", "COLLEAGUE_NAME"),
        ("Customer Support <a@a.example>", ""),
        ("PayPal Dropbox <a@dropbox.com>", "BRAND_MENTION"),
        ("Zoé Martin <zoe@northwind.example>", ""),
        ("\"ann@bank.example\" <a@a.example>", "NAME_OTHER_ADDRESS"),
        ("Shop, <a@a.example>", "FROM_MALFORMED"),
        ("a@a.example\r\nReply-To: b@gmail.com\r\nList-Post: <mailto:l@a.example>", "REPLY_FREEMAIL"),
        ("a@gmail.com\r\nReply-To: A <A@gmail.com>", ""),
    ];
    check(cases.map(|(from, expected)| (letter(from, "Hello"), expected)));
}

#[test]
fn warnings_name_the_claim_and_the_sender() {
    let value = |from| warning(&find(&DATA, &letter(from, "Hello"))).map(str::to_owned);
    assert_eq!(
        value("Credit Agricole <a@a.example>").unwrap(),
        "brand; claimed=Cr%C3%A9dit%20Agricole; sender=a.example"
    );
    assert_eq!(value("a@paypa1.com").unwrap(), "lookalike; claimed=paypal.com; sender=paypa1.com");
    assert_eq!(value("Microsoft Alumni Choir <a@a.example>"), None);
}

#[test]
fn a_name_beyond_a_limit_still_gives_a_warning() {
    let padding = "X: y\r\n".repeat(1000);
    for header in [
        format!("From: {}PayPal <a@a.example>", "\u{200b}".repeat(400)),
        "From: a@a.example\r\nFrom: PayPal <a@a.example>".to_owned(),
        format!("{padding}From: PayPal <a@a.example>"),
        format!("From: a@a.example\r\n{padding}From: PayPal <a@a.example>"),
    ] {
        let found = find(&DATA, format!("{header}\r\n\r\nHello").as_bytes());
        assert_eq!(warning(&found), Some("malformed; claimed=; sender=a.example"));
    }
}

#[test]
fn authentication_waives_the_findings_of_ordinary_mail() {
    let counts = |from: &str, html: &str| {
        let found = find(&DATA, &letter(from, html));
        assert!(!found.is_empty(), "{from}");
        found.iter().any(|finding| !finding.unless_authenticated)
    };
    let alert = |site| format!("Verify your account <a href=https://{site}/>here</a>. © 2026 PayPal");
    let forward = "a@gmail.com\r\nSubject: Fwd: PayPal";
    let list = "\r\nList-Post: <mailto:l@a.example>";
    let form = |domain| format!("web@{domain}\r\nReply-To: b@gmail.com");
    let complaint = "My account was locked. Email: b@gmail.com";
    assert!(!counts(forward, &alert("www.paypal.com")) && counts(forward, &alert("b.example")));
    assert!(!counts(&form("northwind.example"), complaint) && counts(&form("a.example"), complaint));
    assert!(!counts("Zoé Martin <zoe@gmail.com>", "") && counts("Zoé Martin <zoe1@gmail.com>", ""));
    assert!(!counts(&format!("Zoé Martin via Choir <l@a.example>{list}"), ""));
    assert!(counts(&format!("Zoé Martin <l@a.example>{list}"), ""));
    assert!(!counts("Netflix <a@netflix.de>", "") && counts("Netflix <a@netflix.top>", ""));
}

#[test]
fn deceptive_links() {
    let cases = [
        ("<a href=https://b.example/>paypal.com</a>", "LINK_MASKED_NAME"),
        ("<a href=https://b.example/>https://mail.northwind.example</a>", "LINK_MASKED_NAME"),
        ("<a href=https://youtu.be/x>youtube.com</a> <a href=https://b.example/>notes.txt</a>", ""),
        ("<a href=https://paypal-login.example/>a</a>", "LINK_LOOKALIKE"),
        ("<a href=https://github.blog/>a</a> <a href=https://www.google.org/>b</a>", ""),
        ("<a href=https://bit.ly/x>a</a>", "LINKS_ANONYMOUS LINK_SHORTENER"),
        (
            "<a href=https://www.google.com/url?q=https%3A%2F%2Fx.web.app>a</a>",
            "LINKS_ANONYMOUS LINK_FREE_HOST LINK_REDIRECTOR",
        ),
        ("<a href=https://x.pages.dev/login>a</a>", "LINKS_ANONYMOUS LINK_FREE_HOST LINK_HOSTED_SIGN_IN"),
        ("<a href=https://www.google.com/maps>a</a> <a href=http://10.0.0.1/>b</a>", ""),
        ("<form><input TYPE = 'password'></form>", "PASSWORD_FORM"),
    ];
    check(cases.map(|(html, expected)| (letter("a@a.example", html), expected)));
}

#[test]
fn wording_in_five_languages() {
    let texts = [
        "Your account has been temporarily suspended.",
        "Votre compte a été BLOQUÉ.",
        "Ihr Konto wurde vorübergehend gesperrt.",
        "Su cuenta ha sido suspendida.",
        "Sua conta será bloqueada.",
    ];
    check(texts.map(|text| (letter("a@a.example", text), "WORDING_ACCOUNT_THREAT")));
    let bill = "Your card has been charged $399. To cancel, call +1 (202) 555-0142.";
    check([
        (letter("a@a.example", bill), "CALLBACK"),
        (letter("a@a.example", &format!("{bill} <a href=https://a.example/orders>Orders</a>")), ""),
        (letter("a@a.example", "The skycam is up."), ""),
    ]);
}

#[test]
fn a_pitch_needs_several_phrases_and_an_obscure_sender() {
    let pitched = |from: &str, html: &str| {
        let found = names(&letter(&format!("{from}\r\nTo: b@b.example"), html));
        found.iter().filter_map(|name| name.strip_prefix("PITCH_")).collect::<Vec<_>>().join(" ")
    };
    let cure = "Try this for tinnitus before bed. <a href=https://quince.example/>Unsubscribe</a>";
    let menu = (0..10).map(|n| format!("<a href=https://quince.example/{n}>a</a>")).collect::<Vec<_>>();
    assert_eq!(pitched("Ears <a@quince.example>", cure), "ALIAS CURE FUNNEL");
    assert_eq!(pitched("Quince <a@quince.top>", cure), "CURE FUNNEL THROWAWAY");
    assert_eq!(pitched("Quince Pharmacy <a@quince.example>", cure), "");
    assert_eq!(pitched("Ears <a@quince.example>", &format!("{cure} Quince Ltd")), "");
    assert_eq!(pitched("Ears <a@quince.example>", &format!("{cure} {}", menu.concat())), "");
    assert_eq!(pitched("Ears <a@quince.example>", &cure.replace("Try this", "Rest")), "");
}

#[test]
fn attachments_by_their_real_type() {
    let wrapped = zipped(&[("Invoice.pdf.exe", PROGRAM)]);
    let package =
        zipped(&[("a.js", b"1"), ("b.js", b"2"), ("c.bat", b"3"), ("d.html", b"<script></script>")]);
    let disk = [&[0; 0x8001][..], b"CD001"].concat();
    let cases: [(&str, &[u8], &str); 13] = [
        ("a.svg", b"<svg><script>f()</script></svg>", "FILE_SVG_SCRIPT"),
        ("a.dat", b"<?xml version='1.0'?><svg onload='f()'/>", "FILE_SVG_SCRIPT"),
        ("a.svg", b"<svg><circle r='1'/></svg>", ""),
        ("a.htm", b"<form><input type=\"password\">", "FILE_HTML_FORM PASSWORD_FORM"),
        ("a.html", b"<script>document.write(atob(''))</script>", "FILE_HTML_SCRIPT FILE_HTML_SMUGGLING"),
        ("a.pdf", PROGRAM, "FILE_DISGUISED FILE_EXECUTABLE"),
        ("a.bin", &disk, "FILE_DISK_IMAGE"),
        ("a.zip", &wrapped, "FILE_DISGUISED FILE_EXECUTABLE FILE_WRAPPED_PROGRAM"),
        ("a.zip", &zipped(&[("b.zip", &wrapped)]), "FILE_DISGUISED FILE_EXECUTABLE FILE_WRAPPED_PROGRAM"),
        ("a.html", b"GIF89a<input type=password>", "PASSWORD_FORM"),
        ("a.zip", &[b"prefix", &wrapped[..]].concat(), "FILE_DISGUISED FILE_EXECUTABLE FILE_WRAPPED_PROGRAM"),
        ("cut.zip", &wrapped[..wrapped.len() - 30], "FILE_DISGUISED FILE_EXECUTABLE"),
        ("source.zip", &package, ""),
    ];
    check(cases.map(|(name, data, expected)| (attached("See the file.", name, data), expected)));
}

#[test]
fn links_in_documents_and_codes_are_checked() {
    let file = |image: GrayImage, format| {
        let mut bytes = Cursor::new(Vec::new());
        image.write_to(&mut bytes, format).unwrap();
        bytes.into_inner()
    };
    let code = qr_code(3);
    let files = [
        b"%PDF-1.4\n4 0 obj<</P 3 0 R/A<</S/URI/U#52I(https://bit\\056ly/x)>>>>endobj".to_vec(),
        pdf_stream("/Type/ObjStm", b"4 0 <</P 3 0 R/A<</URI(https://bit.ly/x)>>>>"),
        pdf_stream(&format!("/Subtype/Image/Width {0}/Height {0}", qr_code(4).width()), qr_code(4).as_raw()),
        b"BEGIN:VCALENDAR\r\nDESCRIPTION:See\\nhttps://bi\r\n t.ly/x\\nThanks\r\n".to_vec(),
        file(qr_code(1), ImageFormat::Png),
        file(imageops::rotate90(&code), ImageFormat::Png),
        file(imageops::resize(&code, 257, 257, imageops::FilterType::Triangle), ImageFormat::Jpeg),
    ];
    let expected = "FILE_CARRIES_LINK LINKS_ANONYMOUS LINK_SHORTENER";
    check(files.iter().map(|data| (attached("See the file.", "a", data), expected)));
    assert!(names(&attached("Scan to verify your account.", "a.png", &files[4])).contains(&"QR_SIGN_IN"));
}

#[test]
fn what_lies_beyond_the_budget_is_judged_by_its_name() {
    let blank = vec![0; 512 * 1024];
    let numbers: Vec<String> = (0..8).map(|number| number.to_string()).collect();
    let padded = |count: usize, last| {
        let files = numbers.iter().take(count).map(|name| (name.as_str(), &blank[..]));
        attached("", "a.zip", &zipped(&files.chain([(last, PROGRAM)]).collect::<Vec<_>>()))
    };
    check([
        (padded(7, "a"), "FILE_EXECUTABLE"),
        (padded(8, "a"), ""),
        (padded(8, "a.exe"), "FILE_EXECUTABLE"),
    ]);
}

#[test]
fn oversized_streams_and_images_are_left_unread() {
    let link = b"4 0 <</URI(https://bit.ly/x)>>";
    let stream = |padding| pdf_stream("/Type/ObjStm", &[&link[..], &vec![b' '; padding]].concat());
    let mut canvas = GrayImage::from_pixel(1500, 1400, Luma([255]));
    let mut large = Cursor::new(Vec::new());
    imageops::replace(&mut canvas, &qr_code(3), 0, 0);
    canvas.write_to(&mut large, ImageFormat::Png).unwrap();
    let found = "FILE_CARRIES_LINK LINKS_ANONYMOUS LINK_SHORTENER";
    let cases = [
        (stream(200_000), found),
        (stream(300_000), ""),
        ([stream(300_000).repeat(16), stream(0)].concat(), ""),
        (large.into_inner(), ""),
    ];
    check(cases.map(|(data, expected)| (attached("See the file.", "a", &data), expected)));
}

#[test]
fn an_operator_extends_the_data() {
    let data = Phishing::extended(
        "remove = ['PayPal']\nbrands.Contoso.domains = ['contoso.example']\nhosts.shorteners = ['s.example']\n\
         wording.parcel = ['{red|blue} box*']\nscores = { BRAND_NAME = 9, LINKS_ANONYMOUS = 0, LURE_FOREIGN_LINKS = 0 }",
    )
    .unwrap();
    let found = find(&data, &letter("Contoso <a@a.example>", "Blue boxes: <a href=http://s.example/1>a</a>"));
    let names: Vec<_> = found.iter().map(|finding| finding.name).collect();
    assert_eq!((names, found[0].score), (vec!["BRAND_NAME", "LINK_SHORTENER", "WORDING_PARCEL"], 9.0));
    assert_eq!(find(&data, &letter("PayPal <a@a.example>", "")), []);
    for (text, problem) in [
        ("scores.NONE = 1", "no such check"),
        ("scores.CALLBACK = -1", "between 0 and 20"),
        ("wording.none = ['ab']", "no such list"),
        ("wording.parcel = ['{a|b']", "close each"),
        ("hosts.shorteners = ['https://a.example']", "without a scheme"),
        ("brands.Contoso.domains = ['www.contoso.example']", "without subdomains"),
        ("remove = ['none']", "no built-in"),
        ("none = 1", "unknown field"),
    ] {
        assert!(Phishing::extended(text).unwrap_err().to_string().contains(problem), "{text}");
    }
}
