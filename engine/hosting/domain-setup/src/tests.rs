use super::*;
use estafette_api_types::{DnsCheck, DnsPurpose, DnsStatus};
use estafette_egress::fake::FakeDns;

/// The fake's guard allows this network, so its addresses count as public.
const OWN: &str = "10.0.0.1";

fn setup() -> Setup {
    let host = "mail.example.net".to_owned();
    Setup {
        domain: "example.org".to_owned(),
        mx_hosts: vec![host.clone()],
        senders: vec![Sender { ehlo: host.clone(), address: None }],
        client_host: host,
        ..Setup::default()
    }
}

/// Publishes the server's address and `records`, and returns the result for one purpose.
async fn checked(setup: &Setup, purpose: DnsPurpose, records: &[(&str, &str)]) -> DnsCheck {
    let dns = FakeDns::start().await.unwrap();
    dns.add("mail.example.net", &format!("A {OWN}"));
    dns.fail("broken.example");
    for (name, record) in records {
        dns.add(name, record);
    }
    let all = check(setup, &dns.net().unwrap()).await;
    all.records.into_iter().find(|record| record.purpose == purpose).unwrap().check.unwrap()
}

fn assert_result(check: &DnsCheck, status: DnsStatus, text: &str) {
    assert!(check.status == status && format!("{:?}", check.problems).contains(text), "{text}: {check:#?}");
}

#[tokio::test]
async fn spf_is_judged_by_its_effect() {
    use DnsStatus::{Ok, Unknown, Warning, Wrong};
    let eleven = format!("v=spf1 ip4:{OWN} {}-all", "mx ".repeat(11));
    let ten = format!("v=spf1 {}-all a", "mx ".repeat(10));
    for (text, status, said) in [
        ("V=SPF1  MX -ALL", Ok, ""),
        ("v=spf1 a:near.example/24//64 exp=why.example x=y", Ok, ""),
        ("v=spf1 ip6:2001:db8::/32 +ip4:10.0.0.9/8 ?all", Ok, ""),
        ("v=spf1 redirect=spf.example ip4:192.0.2.1", Ok, ""),
        ("v=spf1 include:deny.example include:spf.example. -all", Ok, ""),
        (&ten, Ok, ""),
        (&eleven, Wrong, "more than 10 DNS look-ups"),
        ("v=spf1 include:example.org", Wrong, "more than 10 DNS look-ups"),
        ("v=spf1 a:near.example -all", Wrong, "Add ip4:10.0.0.1 after"),
        ("v=spf1 -include:spf.example mx", Wrong, "does not authorize"),
        ("v=spf1 -all mx", Wrong, "does not authorize"),
        ("v=spf1 redirect=spf.example -all", Wrong, "does not authorize"),
        ("v=spf1 mx include:none.example", Wrong, "but there are 0"),
        ("v=spf1 mx a:a.example a:b.example a", Wrong, "More than two"),
        ("v=spf1 mx -all ip:10.0.0.1", Wrong, "'ip:10.0.0.1'"),
        ("v=spf1 ip4:10.0.0.1/33", Wrong, "malformed"),
        ("v=spf1 a:10.0.0.1", Wrong, "malformed"),
        ("v=spf1 all", Wrong, "every host"),
        ("v=spf1mx", Wrong, "does not begin with"),
        ("v=spf1 exists:%{i}.spf.example -all", Warning, "unless exists:"),
        ("v=spf1 include:broken.example -all", Unknown, "SERVFAIL"),
    ] {
        let records = [
            ("example.org", &*format!("TXT \"{text}\"")),
            ("example.org", "TXT site-verification"),
            ("example.org", "MX 10 mail.example.net."),
            ("near.example", "A 10.0.0.200"),
            ("spf.example", "TXT \"v=spf1 a:mail.example.net -all\""),
            ("deny.example", "TXT \"v=spf1 -all\""),
        ];
        assert_result(&checked(&setup(), DnsPurpose::Spf, &records).await, status, said);
    }
}

#[tokio::test]
async fn with_a_relay_host_spf_must_include_its_record() {
    let relayed = Setup { senders: Vec::new(), spf_include: Some("spf.example".to_owned()), ..setup() };
    let relay = ("spf.example", "TXT \"v=spf1 ip4:192.0.2.1\"");
    let with = "TXT \"v=spf1 include:spf.example ~all\"";
    let without = "TXT \"v=spf1 ~all\"";
    assert_result(
        &checked(&relayed, DnsPurpose::Spf, &[relay, ("example.org", with)]).await,
        DnsStatus::Ok,
        "",
    );
    let check = checked(&relayed, DnsPurpose::Spf, &[relay, ("example.org", without)]).await;
    assert_result(&check, DnsStatus::Wrong, "Add include:spf.example");
}

#[tokio::test]
async fn mx_hosts_are_judged_by_where_they_lead() {
    use DnsStatus::{Missing, Ok, Unknown, Warning, Wrong};
    for (values, status, said) in [
        (&["MX 5 MAIL.example.net."][..], Ok, ""),
        (&["MX 10 own.example.org."], Ok, ""),
        (&[], Missing, "not published"),
        (&["MX 0 ."], Wrong, "null MX"),
        (&["MX 10 10.0.0.1."], Wrong, "must be a name"),
        (&["MX 10 alias.example.org."], Wrong, "is a CNAME"),
        (&["MX 10 none.example.org."], Wrong, "no A or AAAA"),
        (&["MX 10 mail.example.net.", "MX 10 other.example."], Wrong, "Mail goes to other.example"),
        (&["MX 10 mail.example.net.", "MX 20 other.example."], Warning, "backup"),
        (&["MX 10 broken.example."], Unknown, "SERVFAIL"),
    ] {
        let mut records = vec![
            ("own.example.org", "A 10.0.0.1"),
            ("alias.example.org", "CNAME mail.example.net."),
            ("other.example", "A 10.0.0.2"),
        ];
        records.extend(values.iter().map(|value| ("example.org", *value)));
        assert_result(&checked(&setup(), DnsPurpose::Mx, &records).await, status, said);
    }
}

#[tokio::test]
async fn an_enforced_policy_must_name_every_mx_host() {
    let text = "version: STSv1\r\nmode: enforce\r\nmx: mail.example.net\r\nmax_age: 60\r\n".to_owned();
    let setup = Setup { policy: Some(Policy { id: "1".to_owned(), text }), ..setup() };
    let records = [
        ("example.org", "MX 10 own.example.org."),
        ("own.example.org", "A 10.0.0.1"),
        ("_mta-sts.example.org", "TXT \"v=STSv1; id=1\""),
    ];
    assert_result(&checked(&setup, DnsPurpose::Mx, &records[..2]).await, DnsStatus::Ok, "");
    assert_result(&checked(&setup, DnsPurpose::Mx, &records).await, DnsStatus::Wrong, "does not allow");
}

#[tokio::test]
async fn dmarc_accepts_any_valid_policy_including_an_inherited_one() {
    use DnsStatus::{Ok, Warning, Wrong};
    let setup = Setup { domain: "sub.example.org".to_owned(), ..setup() };
    for (name, text, status, said) in [
        ("_dmarc.sub.example.org", "v = DMARC1;p=Reject; x=y; rua=mailto:a@example.org!10m;", Ok, ""),
        ("_dmarc.example.org", "v=DMARC1; p=none; rua=mailto:a@agreed.example", Ok, ""),
        ("_dmarc.example.org", "v=DMARC1; p=none; rua=mailto:a@other.example", Warning, "has not agreed"),
        ("_dmarc.sub.example.org", "v=DMARC1; p=none; rua=a@example.org", Warning, "mailto:"),
        ("_dmarc.sub.example.org", "v=DMARC1; p=block", Wrong, "p=block"),
        ("_dmarc.sub.example.org", "v=DMARC1", Wrong, "no policy"),
        ("_dmarc.sub.example.org", "v=dmarc1; p=none", Wrong, "does not begin with"),
    ] {
        let records = [
            (name, &*format!("TXT \"{text}\"")),
            ("example.org._report._dmarc.agreed.example", "TXT v=DMARC1"),
        ];
        assert_result(&checked(&setup, DnsPurpose::Dmarc, &records).await, status, said);
    }
}

#[tokio::test]
async fn spf_lists_source_addresses_and_stays_within_the_limit_on_look_ups() {
    let dns = FakeDns::start().await.unwrap();
    let spf = async |setup: &Setup| records(setup, &dns.net().unwrap()).await.records[1].values[0].clone();
    let mut setup = setup();
    for (ehlo, address) in [("out.example.net", "fd00::1"), ("nat.example.net", "198.18.0.1")] {
        setup.senders.push(Sender { ehlo: ehlo.to_owned(), address: address.parse().ok() });
    }
    assert_eq!(spf(&setup).await, "v=spf1 ip6:fd00::1 a:mail.example.net a:nat.example.net ~all");
    assert_eq!(dns.queries(), 0);
    setup.senders.clear();
    for node in 1..=12 {
        dns.add(&format!("n{node}.example.net"), &format!("A 10.0.0.{node}"));
        setup.senders.push(Sender { ehlo: format!("n{node}.example.net"), address: None });
    }
    let many = spf(&setup).await;
    assert!(many.matches("ip4:").count() == 12 && !many.contains("a:"), "{many}");
}
