//! Tests of SCRAM that need no client. `tests/clients/logins/test_scram.py` covers complete
//! exchanges.

use super::sessions::peer;
use super::*;
use estafette_sasl::scram::{ClientFirst, Request};
use estafette_sasl::{Exchange, Step, decode_response};

impl Fixture {
    async fn scram(&self, request: Request) -> ScramOutcome {
        self.auth.login_scram(&mut self.auth.new_session(Purpose::Mailbox), "imap", &peer(1), request).await
    }

    /// Starts an exchange, and returns it with the attributes of the server's first message.
    async fn challenged(&self, name: &str) -> (Exchange, Vec<String>) {
        let first = ClientFirst::parse(&format!("n,,n={name},r=x")).unwrap();
        let outcome = self.scram(Request::Start(Box::new(first))).await;
        let ScramOutcome::Challenge(challenge) = outcome else { panic!("{outcome:?}") };
        let exchange = Exchange::from(challenge);
        let message = String::from_utf8(decode_response(exchange.challenge().as_bytes()).unwrap()).unwrap();
        (exchange, message.split(',').map(str::to_owned).collect())
    }

    async fn salt(&self, name: &str) -> String {
        self.challenged(name).await.1.remove(1)
    }

    async fn wrong_proof(&self) -> &'static str {
        let (exchange, attributes) = self.challenged(NAME).await;
        let last = format!("c=biws,{},p={}=", attributes[0], "A".repeat(43));
        let Ok(Step::Scram(request)) = exchange.advance(last.as_bytes()) else { panic!("malformed: {last}") };
        let ScramOutcome::Done(outcome) = self.scram(request).await else { panic!("the proof was accepted") };
        label(&outcome)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scram_salts_follow_the_spellings_of_known_and_unknown_names_alike() {
    let fixture = Fixture::new(Settings { scram: true, ..quick() }).await;
    let name = estafette_types::Domain::parse("example.net").unwrap();
    fixture.change(Change::AddDomainAlias { domain: fixture.domain, name }).await;
    let mut salts = BTreeSet::new();
    for local in ["admin", "nobody", "somebody"] {
        let salt = fixture.salt(&format!("{local}@example.org")).await;
        for other in [format!("{}@Example.ORG", local.to_uppercase()), format!(" {local}@example.net")] {
            assert_eq!(fixture.salt(&other).await, salt, "{other}");
        }
        assert!(salts.insert(salt));
    }
    fixture.set_password("lima8 charlie").await;
    assert!(salts.contains(&fixture.salt(NAME).await));
    assert_ne!(fixture.challenged(NAME).await.1[0], fixture.challenged(NAME).await.1[0], "a new nonce");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_scram_proofs_count_even_without_a_quorum() {
    let faults = Arc::new(Faults::default());
    let settings = Settings { scram: true, failures_per_address: 2, ..quick() };
    let fixture = Fixture::with_faults(settings, &faults).await;
    assert_eq!(fixture.wrong_proof().await, "wrong");
    *faults.partitioned.lock() = true;
    assert_eq!(fixture.wrong_proof().await, "unavailable");
    assert_eq!(fixture.wrong_proof().await, "rate limited");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_scram_step_alone_logs_nobody_in() {
    let fixture = Fixture::new(Settings { scram: true, ..quick() }).await;
    assert!(matches!(fixture.scram(Request::Finish).await, ScramOutcome::Done(Outcome::InvalidCredentials)));
    fixture.end().await;
}
