use super::*;
use crate::policy::Level;
use estafette_egress::fake::FakeDns;

async fn resolve(dns: &FakeDns, domain: &str) -> Result<Route, String> {
    let router = Router::new(dns.net().unwrap(), Routing::new("mail.example.org")).unwrap();
    let found = router.resolve(&Domain::parse(domain).unwrap(), None, None, &mut Transcript::default()).await;
    found.map_err(|failure| format!("{} {}", failure.reply.status.unwrap(), failure.is_permanent))
}

#[tokio::test]
async fn mx_records_are_sorted_and_checked() {
    let dns = FakeDns::start().await.unwrap();
    for (domain, records) in [
        ("many.test", &["20 c.test.", "10 B.test.", "10 a.test.", "30 a.test.", "0 ."][..]),
        ("null.test", &["0 ."]),
        ("best.test", &["10 mail.example.org.", "10 a.test.", "20 b.test."]),
        ("backup.test", &["5 z.test.", "10 mail.example.org.", "10 a.test.", "20 b.test."]),
        ("xn--bcher-kva.test", &["10 a.test."]),
    ] {
        records.iter().for_each(|record| dns.add(domain, &format!("MX {record}")));
    }
    dns.add("bare.test", "A 192.0.2.1");
    dns.fail("broken.test");
    for (domain, expected) in [
        ("many.test", Ok("a.test b.test c.test")),
        ("backup.test", Ok("z.test")),
        ("bücher.test", Ok("a.test")),
        ("bare.test", Ok("bare.test")),
        ("[IPv6:2001:db8::1]", Ok("2001:db8::1")),
        ("null.test", Err("5.1.10 true")),
        ("best.test", Err("5.4.6 true")),
        ("absent.test", Err("5.1.2 true")),
        ("broken.test", Err("4.4.3 false")),
    ] {
        let hosts = resolve(&dns, domain).await.map(|route| route.hosts().collect::<Vec<_>>().join(" "));
        assert_eq!(hosts.as_deref().map_err(String::as_str), expected, "{domain}");
    }
    let route = resolve(&dns, "many.test").await.unwrap();
    let order = || route.as_direct().unwrap().in_order().iter().map(|mx| &mx.host[..1]).collect::<String>();
    let orders: std::collections::BTreeSet<String> = (0..64).map(|_| order()).collect();
    assert_eq!(Vec::from_iter(orders), ["abc", "bac"]);
}

#[tokio::test]
async fn a_failed_policy_lookup_spares_only_mail_that_waives_the_policy() {
    let dns = FakeDns::start().await.unwrap();
    dns.add("a.test", "MX 10 mx.a.test.");
    dns.fail("_mta-sts.a.test");
    let route = resolve(&dns, "a.test").await.unwrap();
    let is_usable =
        |requirement| route.check(&route.policy("mx.a.test", None, requirement), requirement).is_ok();
    assert!(!is_usable(TlsRequirement::Default) && is_usable(TlsRequirement::Optional));
    assert_eq!(route.policy("mx.a.test", None, TlsRequirement::Required).level(), Level::Authenticated);
}

#[test]
fn the_first_matching_rule_chooses_the_relay_host() {
    let rule = |recipients: &[&str], senders: &[&str], host: &str| RouteSettings {
        recipient_domains: recipients.iter().map(ToString::to_string).collect(),
        sender_domains: senders.iter().map(ToString::to_string).collect(),
        host: host.into(),
        username: "u".into(),
        ..RouteSettings::default()
    };
    let routes = vec![
        rule(&["a.test"], &["s.test"], "both:1"),
        rule(&["a.test"], &[], ""),
        rule(&[], &["s.test"], "from:2"),
    ];
    let mut settings = RelaySettings { host: "[::1]:25".into(), routes, ..RelaySettings::default() };
    let net = Net::new(&Default::default(), &Default::default()).unwrap();
    let router = Router::new(net, settings.routing("h", &DeliverySettings::default()).unwrap()).unwrap();
    for (to, reroute, from, site) in [
        ("a.test", None, Some("s.test"), Some("u@both:1")),
        ("a.test", None, None, None),
        ("b.test", None, Some("s.test"), Some("u@from:2")),
        ("b.test", None, None, Some("[::1]:25")),
        ("a.test", Some("FROM:2"), None, Some("u@from:2")),
        ("a.test", Some("from:3"), Some("s.test"), Some("from:3")),
    ] {
        let from = from.map(|from| Domain::parse(from).unwrap());
        let route = router.relay_for(&Domain::parse(to).unwrap(), reroute, from.as_ref());
        assert_eq!(route.as_ref().map(Route::site), site);
    }
    settings.routes = vec![rule(&[], &[], "all:25")];
    assert!(matches!(settings.check(), Err(Error::RelayRoute(1))));
    settings.routes = vec![rule(&["*"], &[], "all:25")];
    assert!(matches!(settings.check(), Err(Error::RelayDomain(_))));
}
