use super::*;

impl Config {
    fn parse(text: &str) -> Result<Config, ConfigError> {
        Config::from_values(&Config::catalogue().parse(text)?)
    }
}

/// Returns the example file with every setting uncommented.
fn uncommented() -> String {
    Config::catalogue()
        .example()
        .lines()
        .map(|line| match line.strip_prefix("#") {
            Some(rest) if !rest.starts_with(' ') => rest,
            _ => line,
        })
        .collect::<Vec<_>>()
        .join("\n")
}

#[test]
fn the_example_shows_the_defaults() {
    assert_eq!(Config::parse(&Config::catalogue().example()).unwrap(), Config::default());
    let all = Config::parse(&uncommented()).unwrap();
    let mut expected = Config::default();
    expected.tls.certificates = all.tls.certificates.clone();
    assert_eq!(all.tls.certificates.len(), 1);
    let recipient_domains = vec!["example.net".to_owned()];
    expected.relay.routes =
        vec![estafette_outbound::RouteSettings { recipient_domains, ..Default::default() }];
    all.relay.check().unwrap();
    all.shaping.check().unwrap();
    expected.shaping.providers = all.shaping.providers.clone();
    expected.shaping.pools = all.shaping.pools.clone();
    expected.shaping.replies.clone_from(&all.shaping.replies);
    expected.filter.feeds = all.filter.feeds.clone();
    expected.smtp.milters = all.smtp.milters.clone();
    assert_eq!(all, expected);
}

#[test]
fn every_choice_is_a_value_of_its_type() {
    let catalogue = Config::catalogue();
    let fields = catalogue.declarations().flat_map(|setting| match &setting.kind {
        Kind::Tables(section) => section.settings.as_slice(),
        _ => &[],
    });
    for setting in catalogue.declarations().chain(fields) {
        let Kind::Choice(choices) = setting.kind else { continue };
        for choice in choices {
            assert_eq!((setting.normalize)((*choice).into()), Ok((*choice).into()), "{}", setting.key);
        }
    }
}

#[test]
fn no_shared_setting_names_a_file() {
    for setting in Config::catalogue().declarations() {
        let names_file = setting.name.ends_with("_file") || setting.name == "ca";
        assert!(!names_file || setting.scope != estafette_types::setting::Scope::Cluster, "{}", setting.key);
    }
}

#[test]
fn listeners_that_collide_are_found() {
    let check = |text: &str| {
        let config = Config::parse(&format!("[listen]\n{text}")).unwrap();
        config.listen.check_collisions(config.cluster.listen).map_err(|error| error.to_string())
    };
    assert_eq!(check(""), Ok(()));
    let public = check("http_public = ['*:80']").unwrap_err();
    assert!(public.starts_with("listen.http and listen.http_public both use port 80"), "{public}");
    assert!(check("smtp = ['0.0.0.0:7400']").unwrap_err().contains("cluster.listen"));
    assert!(check("imap = ['[::]:24']").is_err());
    assert_eq!(check("http_public = ['192.0.2.1:80', '[::1]:80']\nimap = ['*:0']\npop3 = ['*:0']"), Ok(()));
}

#[test]
fn invalid_settings_are_explained() {
    let error = |text: &str| Config::parse(text).unwrap_err().to_string();
    assert_eq!(
        error("[smtp]\nmax_message_siz = 1"),
        "unknown setting 'smtp.max_message_siz'; did you mean 'smtp.max_message_size'?"
    );
    assert_eq!(error("[stmp]\n"), "unknown setting 'stmp'; did you mean 'smtp'?");
    assert_eq!(error("zzzzqqqq = 1"), "unknown setting 'zzzzqqqq'");
    assert!(error("[node]\nshards = 257").contains("node.shards"));
    let low = error("[storage]\nmin_free_space = 134217727");
    assert!(low.contains("'storage.min_free_space' must be at least 128MiB"), "{low}");
    let short = error("[storage]\ngc_grace = '4999ms'");
    assert!(short.contains("'storage.gc_grace' must be at least 5s"), "{short}");
    assert!(Config::parse("[storage]\ngc_grace = '5s'").is_ok());
    assert!(error("[listen]\nsmtp = [\"nowhere\"]").contains("is not a listen address"));
    assert!(error("[node\n").contains("not valid TOML"));
}

#[test]
fn sizes_and_durations_have_units() {
    let config =
        Config::parse("[storage]\ncache_size = '1.5GiB'\nscrub_rate = 7\n[login]\ncache_ttl = 0").unwrap();
    assert_eq!((config.storage.cache_size, config.storage.scrub_rate.bytes()), (Size::mib(1536), 7));
    assert_eq!(config.login.cache_ttl, TimeSpan::ZERO);
    let error = |text: &str| Config::parse(text).unwrap_err().to_string();
    let bare = error("[queue]\nlifetime = 5");
    assert!(bare.contains("needs a unit") && bare.contains("queue.lifetime"), "{bare}");
    assert!(error("[filter]\njunk_retention = '30m'").contains("0, or between 1d"));
}

#[test]
fn proxy_from_accepts_addresses_and_networks() {
    let config = Config::parse("[listen]\nproxy_from = [\"192.0.2.0/24\", \"2001:db8::7\"]").unwrap();
    let trusts = |address: &str| config.listen.proxy_from.contain(address.parse().unwrap());
    assert!(trusts("192.0.2.9") && trusts("2001:db8::7") && !trusts("127.0.0.1"));
    assert!(Config::default().listen.proxy_from.is_empty(), "no proxy is trusted by default");
    let bad = Config::parse("[listen]\nproxy_from = [\"192.0.2.1/24\"]").unwrap_err().to_string();
    assert!(bad.contains("the network is '192.0.2.0/24'"), "{bad}");
}

#[test]
fn the_port_offset_shifts_only_default_ports() {
    let mut config = Config::parse("[listen]\nimap = [\"127.0.0.1:7143\"]").unwrap();
    config.listen.shift_default_ports(10_000).unwrap();
    config.listen.restrict_to_loopback();
    assert_eq!(String::from(config.listen.smtp[0]), "127.0.0.1:10025");
    assert_eq!(String::from(config.listen.imap[0]), "127.0.0.1:7143");
}

#[test]
fn the_port_offset_cannot_overflow() {
    let mut config = Config::default();
    assert!(config.listen.shift_default_ports(61_346).unwrap_err().to_string().contains("--port-offset"));
    assert!(Config::default().listen.shift_default_ports(61_345).is_ok());
}

#[test]
fn raft_delays_are_bounded() {
    let delay = |ms: u64| {
        Config::parse(&format!("[raft]\nbatch_delay = '{ms}ms'\n")).map(|c| c.raft.batch_delay.millis())
    };
    assert_eq!(delay(1_000).unwrap(), 1_000);
    assert!(delay(1_001).unwrap_err().to_string().contains("at most 1s"));
    assert!(
        Config::parse("[raft]\ncommit_notify_delay = '101ms'\n")
            .unwrap_err()
            .to_string()
            .contains("at most 100ms")
    );
}

#[test]
fn a_wildcard_address_cannot_be_advertised() {
    let advertised = |listen: &str, advertise: &str| {
        let listen = estafette_types::Endpoint::try_from(listen.to_owned()).unwrap();
        estafette_node::Settings {
            listen,
            advertise: advertise.to_owned(),
            ..estafette_node::Settings::default()
        }
        .advertised()
    };
    for all in ["*:7400", "0.0.0.0:7400", "[::]:7400"] {
        assert_eq!(advertised(all, ""), Err(all.to_owned()));
        assert_eq!(advertised("192.0.2.1:7400", all), Err(all.to_owned()));
        assert_eq!(advertised(all, "mx1.example.org:7400"), Ok("mx1.example.org:7400".to_owned()));
    }
    assert_eq!(advertised("[2001:db8::1]:7400", ""), Ok("[2001:db8::1]:7400".to_owned()));
    assert_eq!(estafette_node::Settings::default().advertised(), Ok("127.0.0.1:7400".to_owned()));
}
