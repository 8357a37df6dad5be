use super::*;
use crate::fake::FakeDns;
use estafette_types::TimeSpan;
use hickory_proto::op::{Message, OpCode};
use hickory_proto::rr::Record;
use std::net::SocketAddr;
use tokio::net::UdpSocket;

fn resolver(addresses: &[SocketAddr], timeout_ms: u64) -> Resolver {
    let timeout = TimeSpan::from_millis(timeout_ms);
    Resolver::new(&DnsSettings { resolvers: addresses.to_vec(), trust_ad: false, timeout })
}

async fn fake() -> (FakeDns, Resolver) {
    let dns = FakeDns::start().await.unwrap();
    let resolver = Resolver::new(&dns.settings());
    (dns, resolver)
}

#[tokio::test]
async fn records_absence_and_failure_are_told_apart() {
    let (dns, resolver) = fake().await;
    dns.add("example.org", "MX 10 MX.Example.org.");
    dns.add("null.example.org", "MX 0 .");
    dns.add("alias.example.org", "CNAME mx.example.net.");
    dns.add("mx.example.net", "A 192.0.2.1");
    dns.add("mx.example.net", "AAAA 2001:db8::1");
    dns.add("_25._tcp.example.org", "TLSA 3 1 1 abcd");
    dns.add("1.2.0.192.in-addr.arpa", "PTR mx.example.net.");
    dns.add("loop.example.org", "CNAME loop.example.org.");
    dns.sign("example.org");
    dns.fail("broken.example.org");

    let mx = resolver.mx("Example.ORG.").await.unwrap();
    assert_eq!((mx.records, mx.secure), (vec![Mx { preference: 10, host: "mx.example.org".into() }], true));
    assert!(resolver.mx("null.example.org").await.unwrap().records[0].is_null());
    let ips = resolver.ips("alias.example.org").await.unwrap();
    assert_eq!((ips.records.len(), ips.name.as_str(), ips.secure), (2, "mx.example.net", false));
    let alias = resolver.cname("alias.example.org").await.unwrap();
    assert_eq!((alias.records, alias.secure), (vec!["mx.example.net".to_owned()], true));
    let tlsa = resolver.tlsa("_25._tcp.example.org").await.unwrap().records;
    assert_eq!(tlsa, [Tlsa { usage: 3, selector: 1, matching: 1, data: vec![0xab, 0xcd] }]);
    assert_eq!(resolver.ptr(ips.records[0]).await.unwrap().records, ["mx.example.net"]);

    let no_data = resolver.txt("example.org").await.unwrap();
    let no_name = resolver.txt("no.example.org").await.unwrap();
    assert!(no_data.records.is_empty() && no_data.exists && no_data.secure);
    assert!(no_name.records.is_empty() && !no_name.exists && no_name.secure);
    let failed = resolver.mx("broken.example.org").await.unwrap_err();
    assert_eq!(failed.to_string(), "DNS look-up of broken.example.org (type MX) failed: SERVFAIL");
    assert!(matches!(resolver.ips("loop.example.org").await, Err(DnsError::Failed { .. })));
    for name in ["", ".", &"a".repeat(64), &"abc.".repeat(70)] {
        assert!(matches!(resolver.mx(name).await, Err(DnsError::InvalidName(_))), "{name}");
    }
}

#[tokio::test]
async fn answers_are_shared_and_cached_but_failures_are_not() {
    let (dns, resolver) = fake().await;
    dns.fail("example.org");
    let (one, two) = tokio::join!(resolver.a("example.org"), resolver.a("EXAMPLE.org"));
    assert!(one.is_err() && two.is_err());
    assert_eq!(dns.queries(), 1);
    dns.clear("example.org");
    dns.add("example.org", "A 192.0.2.1");
    assert_eq!(resolver.a("example.org").await.unwrap().records.len(), 1);
    dns.add("example.org", "A 192.0.2.2");
    assert_eq!(resolver.a("example.org").await.unwrap().records.len(), 1);
    assert_eq!(resolver.uncached().a("example.org").await.unwrap().records.len(), 2);
}

#[tokio::test]
async fn a_truncated_response_is_fetched_over_tcp() {
    let (dns, resolver) = fake().await;
    let part = "x".repeat(250);
    dns.add("example.org", &format!("TXT {}", [part.as_str(); 8].join(" ")));
    assert_eq!(resolver.txt("example.org").await.unwrap().records, [part.repeat(8)]);
}

#[tokio::test]
async fn stray_datagrams_are_ignored_and_the_ttl_ends_caching() {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let resolver = resolver(&[socket.local_addr().unwrap()], 20_000);
    tokio::spawn(async move {
        let mut buffer = [0; 512];
        for round in 1..100 {
            let (length, client) = socket.recv_from(&mut buffer).await.unwrap();
            let request = Message::from_vec(&buffer[..length]).unwrap();
            let id = request.metadata.id;
            let query = &request.queries[0];
            let other = Query::query(Name::root(), RecordType::A);
            for (id, question, last) in [(id ^ 1, query, 200), (id, &other, 201), (id, query, round)] {
                let mut response = Message::response(id, OpCode::Query);
                let data = RData::A(Ipv4Addr::new(192, 0, 2, last).into());
                response.add_query(question.clone()).add_answer(Record::from_rdata(
                    query.name.clone(),
                    0,
                    data,
                ));
                socket.send_to(&response.to_vec().unwrap(), client).await.unwrap();
            }
        }
    });
    let first = resolver.a("example.org").await.unwrap().records[0].octets()[3];
    let second = resolver.a("example.org").await.unwrap().records[0].octets()[3];
    assert!(first < second && second < 100, "{first} {second}");
}

#[tokio::test]
async fn a_silent_resolver_times_out_and_the_next_one_is_asked() {
    let dns = FakeDns::start().await.unwrap();
    let silent = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let silent = silent.local_addr().unwrap();
    let error = resolver(&[silent], 100).mx("example.org").await.unwrap_err();
    assert!(error.to_string().ends_with("timed out"), "{error}");
    assert!(resolver(&[silent, dns.settings().resolvers[0]], 2000).mx("example.org").await.is_ok());
}

#[test]
fn a_referral_is_no_absence_and_an_untrusted_ad_bit_does_not_count() {
    let query = Query::query(parse("example.org.").unwrap(), RecordType::MX);
    let mut message = Message::response(1, OpCode::Query);
    assert!(response::interpret(&query, &message, true).is_err());
    message.metadata.recursion_available = true;
    message.metadata.authentic_data = true;
    assert!(response::interpret(&query, &message, true).unwrap().secure);
    assert!(!response::interpret(&query, &message, false).unwrap().secure);
}

#[test]
fn trust_comes_from_loopback_resolv_conf_or_the_setting() {
    let chosen = |settings: &DnsSettings, system: &str| {
        let servers = Servers::new(settings, system);
        let addresses: Vec<String> = servers.list.iter().map(|server| server.address.to_string()).collect();
        format!("{} {}", addresses.join(" "), servers.are_trusted)
    };
    let default = DnsSettings::default();
    let remote = "nameserver 192.0.2.1 # office\n# options trust-ad\n";
    assert_eq!(chosen(&default, ""), "127.0.0.1:53 true");
    assert_eq!(chosen(&default, remote), "192.0.2.1:53 false");
    assert_eq!(chosen(&default, &format!("{remote}nameserver ::1")), "[::1]:53 true");
    let trusting = format!("{remote}options edns0 trust-ad");
    assert_eq!(chosen(&default, &trusting), "192.0.2.1:53 true");
    let listed = DnsSettings { resolvers: vec!["192.0.2.2:53".parse().unwrap()], ..default };
    assert_eq!(chosen(&listed, &trusting), "192.0.2.2:53 false");
    assert_eq!(chosen(&DnsSettings { trust_ad: true, ..listed }, ""), "192.0.2.2:53 true");
}

#[tokio::test]
async fn neither_a_failed_probe_nor_failover_weakens_dnssec() {
    let validating = FakeDns::start().await.unwrap();
    let plain = FakeDns::start().await.unwrap();
    let first = validating.settings().resolvers[0];
    let second = plain.settings().resolvers[0];
    validating.sign(".");
    validating.fail(".");
    let alone = resolver(&[first], 20_000);
    assert!(!alone.probe().await);
    validating.clear(".");
    assert!(alone.mx("example.org").await.unwrap().secure && alone.dnssec() == Dnssec::Unknown);

    let both = resolver(&[first, second], 20_000);
    assert!(both.probe().await);
    validating.fail(".");
    assert!(!both.probe().await && both.dnssec() == Dnssec::Available);
    assert!(both.mx("example.org").await.is_err(), "the resolver that does not validate is not asked");

    let unvalidated = resolver(&[second], 20_000);
    assert!(unvalidated.probe().await && unvalidated.dnssec() == Dnssec::NotValidating);
}
