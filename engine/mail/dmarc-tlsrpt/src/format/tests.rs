//! Tests of the formats, with the faults that real reporters' files have.

use super::*;
use crate::Error;
use estafette_types::Address;
use std::io::Write;

const XML: &str = "<?xml version=\"1.0\"?><feedback><report_metadata><org_name>A &amp; B</org_name>\
    <email>reports@receiver.example</email><report_id>17@receiver.example</report_id>\
    <date_range><begin>1700006400</begin><end>1700092799</end></date_range></report_metadata>\
    <policy_published><domain>example.org</domain><p>reject</p></policy_published>\
    <record><row><source_ip>2001:db8::1</source_ip><count>3</count><policy_evaluated>\
    <disposition>quarantine</disposition><dkim>pass</dkim><spf>fail</spf>\
    <reason><type>local_policy</type></reason></policy_evaluated></row>\
    <identifiers><header_from>news.example.org</header_from></identifiers><auth_results>\
    <dkim><domain>example.org</domain><selector>s1</selector><result>pass</result></dkim>\
    <spf><domain>list.example</domain><result>softfail</result></spf></auth_results></record></feedback>";

const JSON: &str = r#"{"organization-name": "Receiver", "contact-info": "tls@receiver.example",
    "date-range": {"start-datetime": "2023-11-15T00:00:00Z", "end-datetime": "2023-11-15T23:59:59Z"},
    "report-id": "18@receiver.example", "policies": [{
    "policy": {"policy-type": "sts", "policy-string": ["version: STSv1", "mode: enforce"],
        "policy-domain": "example.org", "mx-host": ["mx.example.org"]},
    "summary": {"total-successful-session-count": 9, "total-failure-session-count": 2},
    "failure-details": [{"result-type": "certificate-expired", "failed-session-count": 2}]}]}"#;

fn one(file: impl AsRef<[u8]>) -> Report {
    let [report] = <[Report; 1]>::try_from(read_file(file.as_ref()).unwrap()).unwrap();
    report
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn zip(files: &[&[u8]]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (number, file) in files.iter().enumerate() {
        writer.start_file(number.to_string(), zip::write::SimpleFileOptions::default()).unwrap();
        writer.write_all(file).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

#[test]
fn a_dmarc_report_is_read() {
    let report = one(XML);
    assert_eq!((report.organization.as_str(), report.begin_ms), ("A & B", 1_700_006_400_000));
    assert_eq!(report.dmarc_policy.unwrap().p, "reject");
    let [record] = report.dmarc_records.as_slice() else { panic!("{:?}", report.dmarc_records) };
    assert_eq!((record.count, record.dkim_aligned, record.spf_aligned), (3, true, false));
    assert_eq!((&*record.dkim[0].selector, &*record.spf[0].result), ("s1", "softfail"));
    assert_eq!((&*record.reasons[0].kind, &*record.header_from), ("local_policy", "news.example.org"));
}

#[test]
fn faults_of_reporters_do_not_change_a_dmarc_report() {
    for (from, to) in [
        ("<feedback>", "<xs:schema xmlns:xs=\"x\"><feedback xmlns=\"urn:ietf:params:xml:ns:dmarc-2.0\">"),
        ("<?xml", "\u{feff}\r\n <?xml"),
        (">pass<", ">\n Pass <"),
        ("A &amp; B", "A & B"),
        ("A &amp; B", "<![CDATA[A & B]]>"),
        ("A &amp; B", "A &#38; B"),
        ("reports@receiver.example", "<reports@receiver.example>"),
        ("</p>", "</p>11<sp/><unknown><p>none</p></unknown>"),
        ("<domain>example.org<", "<domain>Example.ORG.<"),
        ("2001:db8::1", "2001:0DB8:0:0:0:0:0:1"),
        ("1700006400", "1700006400.0"),
        ("<reason>", "<reason><type></type></reason><reason>"),
        ("identifiers>", "identities>"),
        ("count>", "d:count>"),
        ("</feedback>", "<record><row><count>0</count></row></record></feedback>\0"),
    ] {
        let changed =
            XML.replace(from, to).replace("<d:count>3</d:count>", "<d:count xmlns:d=\"x\">3</d:count>");
        assert_ne!(changed, XML);
        assert_eq!(one(changed), one(XML), "{to}");
    }
    let utf16: Vec<u8> = format!("\u{feff}{XML}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(one(utf16), one(XML));
    assert_eq!(one(XML.replace("news.", "news<")).dmarc_records[0].count, 3);
}

#[test]
fn faults_of_reporters_do_not_change_a_tls_report() {
    let report = one(JSON);
    assert_eq!((report.begin_ms, report.tls_policies[0].failures[0].count), (1_700_006_400_000, 2));
    for (from, to) in [
        (r#"["mx.example.org"]"#, r#""mx.example.org""#),
        (r#"["version: STSv1", "mode: enforce"]"#, r#""version: STSv1\r\nmode: enforce""#),
        (r#"count": 9"#, r#"count": "9""#),
        (r#""result-type""#, r#""receiving-ip": null, "result-type""#),
        ("T00:00:00Z", "T01:00:00.000+01:00"),
        ("T00:00:00Z", "T00:00:00"),
    ] {
        assert_ne!(JSON.replace(from, to), JSON);
        assert_eq!(one(JSON.replace(from, to)), report, "{to}");
    }
}

#[test]
fn policies_of_different_domains_are_kept_apart() {
    let both =
        JSON.replace(r#""policies": ["#, r#""policies": [{"policy": {"policy-domain": "example.net"}},"#);
    let reports = read_file(both.as_bytes()).unwrap();
    assert_eq!((&*reports[0].domain, &reports[1]), ("example.net", &one(JSON)));
}

#[test]
fn the_header_supplies_a_missing_policy_domain() {
    let file = JSON.replace(r#""policy-domain": "example.org","#, "");
    assert!(read_file(file.as_bytes()).is_err());
    let message = format!("TLS-Report-Domain: Example.org\r\n\r\n{file}");
    assert_eq!(read_message(message.as_bytes(), "other.example").unwrap(), [one(JSON)]);
}

#[test]
fn compression_is_recognized_by_content() {
    let xml = XML.as_bytes();
    for file in
        [gzip(xml), [gzip(xml), b"\r\n".to_vec()].concat(), zip(&[b"read me", xml]), zip(&[&gzip(xml)])]
    {
        assert_eq!(one(file), one(XML));
    }
}

#[test]
fn limits_and_damage_are_errors() {
    let error = |file: &[u8]| read_file(file).unwrap_err().to_string();
    let xml = XML.as_bytes();
    let large = gzip(&vec![b' '; 17 << 20]);
    assert!(error(&zip(&[&large, &large])).contains("decompressed size"));
    assert!(error(&gzip(&gzip(&gzip(xml)))).contains("layers"));
    assert!(error(&zip(&[xml; 17])).contains("number of files"));
    assert!(error(XML.replace("<row>", &"<a>".repeat(40)).as_bytes()).contains("depth"));
    assert!(error(&xml[..xml.len() - 11]).contains("is missing"));
    assert!(error(&gzip(xml)[..100]).contains("malformed"));
    assert!(matches!(read_message(b"Subject: Hello\r\n\r\n<p>Hello</p>\r\n", ""), Err(Error::NoReport)));
    let declared = XML.replace("<feedback>", "<!DOCTYPE feedback [<!ENTITY e \"text\">]><feedback>");
    assert_eq!(one(declared.replace("A &amp; B", "&e;")).organization, "&e;");
}

#[test]
fn what_is_written_is_read_back() {
    for (report, is_dmarc) in [(one(XML), true), (one(JSON), false)] {
        let to = Address::parse("rua@bücher.example").unwrap();
        let (envelope, pieces) = mail::compose(&report, &mail::compressed(&report), &to, 0);
        assert!(!envelope.smtputf8);
        let message = String::from_utf8(pieces.concat()).unwrap();
        assert!(message.is_ascii() && !message.contains("=?"));
        assert!(
            message.contains("Subject: Report Domain: example.org Submitter: receiver.example Report-ID:")
        );
        assert_eq!(message.contains("TLS-Report-Domain: example.org\r\n"), !is_dmarc);
        assert_eq!(read_message(message.as_bytes(), "other.example").unwrap(), std::slice::from_ref(&report));
        assert!(!write(&report).contains("null"));
    }
}

#[test]
fn destinations_are_taken_as_published() {
    let of = |kind, record: &str| {
        let show = |one: &Destination| format!("{} {}", one.target, one.max_bytes.unwrap_or(0));
        destinations(kind, record).map(|found| Vec::from_iter(found.iter().map(show)).join(", "))
    };
    let tls = "v=TLSRPTv1;rua=https://r.example/in?id=42&a=B%2C , mailto:Tls=42@r.example";
    assert_eq!(
        of(ReportKind::Tls, tls).unwrap(),
        "https://r.example/in?id=42&a=B%2C 0, mailto:Tls=42@r.example 0"
    );
    let dmarc = "v=DMARC1; p=none; RUA = MAILTO:a%21b@r.example!10M, https://r.example/, c@r.example, \
                 mailto:d@r.example?cc=e@r.example, mailto:d@r.example, mailto:f%0D%0A@r.example, mailto:g@[192.0.2.1]";
    assert_eq!(of(ReportKind::Dmarc, dmarc).unwrap(), "mailto:a!b@r.example 10485760, mailto:d@r.example 0");
    assert_eq!((of(ReportKind::Dmarc, tls), of(ReportKind::Dmarc, "v=DMARC1")), (None, Some(String::new())));
}
