//! Tests the conversion of vCards.

use super::{accepted_version, convert};

fn card(version: &str, lines: &str) -> String {
    format!("BEGIN:VCARD\nVERSION:{version}\nUID:a\nFN:Zoé\nN:Z;Zoé;;;\n{lines}\nEND:VCARD\n")
        .replace('\n', "\r\n")
}

#[test]
fn each_difference_is_converted_both_ways() {
    for (four, three) in [
        (
            "KIND:group\nMEMBER:urn:uuid:1",
            "X-ADDRESSBOOKSERVER-KIND:group\nX-ADDRESSBOOKSERVER-MEMBER:urn:uuid:1",
        ),
        ("KIND:org", "X-ABSHOWAS:COMPANY"),
        ("PHOTO:data:image/png;base64,iVBOR", "PHOTO;ENCODING=b;TYPE=PNG:iVBOR"),
        ("KEY:data:application/pgp-keys;base64,mQ==", "KEY;ENCODING=b;TYPE=PGP:mQ=="),
        ("LOGO:https://a.example/l.png", "LOGO;VALUE=uri:https://a.example/l.png"),
        ("g.EMAIL;TYPE=work;PREF=1:a@b\nEMAIL;PREF=2:c@d", "g.EMAIL;TYPE=work,pref:a@b\nEMAIL;X-PREF=2:c@d"),
        ("TEL;TYPE=cell;VALUE=uri:tel:+1-555-0100;ext=5", "TEL;TYPE=cell:+1-555-0100;ext=5"),
        ("TEL:+33 1 23", "TEL:+33 1 23"),
        ("BDAY:--0229", "BDAY;X-APPLE-OMIT-YEAR=1604:1604-02-29"),
        ("BDAY:19850412", "BDAY:1985-04-12"),
        ("BDAY;VALUE=text:circa 1800", "BDAY;VALUE=text:circa 1800"),
        (
            "item1.URL:a\nANNIVERSARY:20100605",
            "item1.URL:a\nitem2.X-ABDATE:2010-06-05\nitem2.X-ABLABEL:_$!<Anniversary>!$_",
        ),
        ("GEO:geo:48.8,-2.3", "GEO:48.8;-2.3"),
        ("TZ;VALUE=utc-offset:-0500", "TZ:-05:00"),
        ("TZ:Europe/Paris", "TZ;VALUE=text:Europe/Paris"),
        ("GENDER:F\nx-odd;altid=1:a\n b", "GENDER:F\nx-odd;altid=1:a\n b"),
    ] {
        let four = card("4.0", four);
        let three = card("3.0", three);
        assert_eq!(convert(four.clone(), "3.0").unwrap(), three);
        assert_eq!(convert(three, "4.0").unwrap(), four);
    }
}

#[test]
fn the_spellings_of_real_clients_are_read() {
    for (from, written, to, expected) in [
        ("3.0", "TEL;type=CELL;type=pref:1", "4.0", "TEL;TYPE=CELL;PREF=1:1"),
        ("3.0", "PHOTO;ENCODING=B:/9j/ 4A", "4.0", "PHOTO:data:image/jpeg;base64,/9j/4A"),
        ("3.0", "BDAY;value=date:1604-04-12", "4.0", "BDAY:--0412"),
        ("4.0", "TEL;TYPE=\"work,voice\":1", "3.0", "TEL;TYPE=work,voice:1"),
        ("4.0", "PHOTO;VALUE=URL:data:image/jpeg;base64\\,/9j/", "3.0", "PHOTO;ENCODING=b;TYPE=JPEG:/9j/"),
        (
            "2.1",
            "NOTE;CHARSET=ISO-8859-1;QUOTED-PRINTABLE:=E9t=\n=E9, a;=0D=0Ab",
            "3.0",
            "NOTE:été\\, a\\;\\nb",
        ),
        (
            "2.1",
            "TEL;CELL;PREF:1\nPHOTO;ENCODING=BASE64;JPEG:/9\n  j/\n",
            "4.0",
            "TEL;TYPE=CELL;PREF=1:1\nPHOTO:data:image/jpeg;base64,/9j/",
        ),
    ] {
        assert_eq!(convert(card(from, written), to).unwrap(), card(to, expected));
    }
}

#[test]
fn a_group_gets_the_name_that_version_3_requires() {
    let group = "BEGIN:VCARD\nVERSION:4.0\nUID:a\nKIND:group\nFN:Team\nEND:VCARD\n";
    assert!(convert(group.to_owned(), "3.0").unwrap().contains("\r\nN:Team;;;;\r\n"));
    assert_eq!(convert(group.to_owned(), "4.0").unwrap(), group);
    assert_eq!(convert(group.to_owned(), "2.1").unwrap_err().status(), 403);
}

#[test]
fn accept_chooses_a_version_by_its_quality() {
    for (accept, expected) in [
        ("text/vcard;version=4.0, text/vcard;charset=utf-8;q=0.8", Some("4.0")),
        ("text/vcard; version=4.0; q=0.5, Text/vCard; version=\"3.0\"", Some("3.0")),
        ("text/vcard;version=3.0, text/vcard;version=4.0", None),
        ("text/vcard;version=3.0;q=0, */*", None),
    ] {
        assert_eq!(accepted_version(accept), expected, "{accept}");
    }
}
