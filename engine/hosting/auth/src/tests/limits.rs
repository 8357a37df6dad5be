//! Tests of the limits on failed logins.

use super::*;

impl Fixture {
    async fn login_from(&self, client: &str, name: &str, password: &str) -> &'static str {
        label(&self.auth.login("imap", name, password, client.parse().unwrap()).await)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stale_password_blocks_only_its_own_address_and_name() {
    let fixture = Fixture::new(Settings { failures_per_address: 3, ..quick() }).await;
    for expected in ["wrong", "wrong", "wrong", "rate limited", "rate limited"] {
        assert_eq!(fixture.login_from("192.0.2.1", "gone@example.org", "stale").await, expected);
    }
    assert_eq!(fixture.login_from("192.0.2.1", "GONE@example.org", "stale").await, "rate limited");
    assert_eq!(fixture.login(RIGHT).await, "success");
    for name in [NAME, "example0001", "Admin@Example.org"] {
        assert_eq!(fixture.login_from("2001:db8::1", name, "stale").await, "wrong");
    }
    assert_eq!(fixture.login_from("2001:db8::2", NAME, RIGHT).await, "rate limited", "the same /64");
    assert_eq!(fixture.login_from("2001:db8:1::1", NAME, RIGHT).await, "success");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn spraying_blocks_the_address_until_the_block_is_lifted() {
    let fixture = Fixture::new(Settings { failures_per_address: 3, ..quick() }).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    for name in ["a", "b", "a"] {
        assert_eq!(fixture.login_from("192.0.2.1", name, "guess").await, "wrong");
        fixture.auth.flush().await.unwrap();
    }
    assert_eq!((fixture.login(RIGHT).await, fixture.auth.blocks()), ("success", vec![]));
    assert_eq!(fixture.login_from("192.0.2.1", "c", "guess").await, "wrong");
    assert_eq!(fixture.login(RIGHT).await, "rate limited");
    assert_eq!(
        fixture.auth.blocks(),
        [Block { address: Some(from()), site: None, subject: None, failures: 4 }]
    );
    fixture.auth.reset_failures(Some(from()), Some(fixture.account)).await.unwrap();
    assert_eq!(fixture.login(RIGHT).await, "rate limited", "the failures concern other names");
    fixture.auth.reset_failures(Some(from()), None).await.unwrap();
    assert_eq!((fixture.login(RIGHT).await, fixture.auth.blocks()), ("success", vec![]));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn distributed_guessing_blocks_new_addresses_but_not_the_owner() {
    let fixture = Fixture::new(Settings { addresses_per_account: 3, ..quick() }).await;
    assert_eq!(fixture.login(RIGHT).await, "success");
    for name in [NAME, "nobody@example.org"] {
        for client in ["198.51.100.1", "198.51.100.2", "198.51.100.3"] {
            assert_eq!(fixture.login_from(client, name, "guess").await, "wrong");
        }
        assert_eq!(fixture.login_from("198.51.100.4", name, RIGHT).await, "rate limited", "{name}");
    }
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.auth.flush().await.unwrap();
    let block =
        Block { address: None, site: None, subject: Some(Subject::Account(fixture.account)), failures: 3 };
    assert!(fixture.auth.blocks().contains(&block));
    fixture.auth.reset_failures(None, Some(fixture.account)).await.unwrap();
    assert_eq!(fixture.login_from("198.51.100.4", NAME, RIGHT).await, "success");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_ipv6_site_blocks_an_account_only_for_itself() {
    let fixture = Fixture::new(Settings { addresses_per_account: 3, ..quick() }).await;
    for client in ["2001:db8:1:1::1", "2001:db8:1:2::1", "2001:db8:1:3::1"] {
        assert_eq!(fixture.login_from(client, NAME, "guess").await, "wrong");
    }
    assert_eq!(fixture.login_from("2001:db8:1:4::1", NAME, RIGHT).await, "rate limited");
    for client in ["2001:db8:2::1", "198.51.100.1"] {
        assert_eq!(fixture.login_from(client, NAME, RIGHT).await, "success", "{client}");
    }
    fixture.auth.flush().await.unwrap();
    let site = "2001:db8:1::".parse().ok();
    let subject = Some(Subject::Account(fixture.account));
    assert_eq!(fixture.auth.blocks(), [Block { address: None, site, subject, failures: 3 }]);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exempt_network_is_neither_counted_nor_blocked() {
    let exempt_networks = ["192.0.2.0/24".parse().unwrap()].into_iter().collect();
    let settings = Settings { failures_per_address: 2, addresses_per_account: 2, exempt_networks, ..quick() };
    let fixture = Fixture::new(settings).await;
    for name in [NAME, NAME, NAME, "a", "b", "c"] {
        assert_eq!(fixture.login_from("192.0.2.1", name, "guess").await, "wrong");
    }
    assert!(fixture.auth.unreplicated().is_empty());
    for client in ["198.51.100.1", "198.51.100.2"] {
        assert_eq!(fixture.login_from(client, NAME, "guess").await, "wrong");
    }
    assert_eq!(fixture.login_from("198.51.100.3", NAME, RIGHT).await, "rate limited");
    assert_eq!(fixture.login(RIGHT).await, "success");
    fixture.end().await;
}
