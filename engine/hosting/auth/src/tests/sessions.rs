//! Tests of the session registry.

use super::*;
use estafette_directory::Services;
use estafette_reactor::SessionId;

const CREDENTIALS: Credentials<'static> = Credentials { authzid: "", authcid: NAME, password: RIGHT };

pub(super) fn peer(number: u64) -> Peer {
    let address = (from(), 40_000).into();
    Peer { session: SessionId(number), remote: address, local: address, implicit_tls: false }
}

impl Fixture {
    async fn session(&self, number: u64, purpose: Purpose) -> SessionLogin {
        let mut session = self.auth.new_session(purpose);
        let outcome = self.auth.login_session(&mut session, "imap", &peer(number), CREDENTIALS).await;
        assert_eq!(label(&outcome), "success");
        session
    }

    fn registered(&self) -> usize {
        self.auth.sessions().list(None, |_| true).len()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_changes_that_invalidate_a_login_revoke_it() {
    let fixture = Fixture::new(quick()).await;
    let reading = fixture.session(1, Purpose::Mailbox).await;
    let sending = fixture.session(2, Purpose::Other).await;
    drop(fixture.session(3, Purpose::Mailbox).await);
    fixture.set_disabled(false).await;
    assert_eq!(fixture.registered(), 2);
    let services = Services { mailbox: false, ..Services::default() };
    fixture.change(Change::SetServices { account: fixture.account, services }).await;
    assert_eq!(
        (reading.signal().reason(), sending.signal().reason()),
        (Some(Revocation::MailboxDisabled), None)
    );
    fixture.set_disabled(true).await;
    fixture.set_disabled(false).await;
    assert_eq!((sending.signal().reason(), fixture.registered()), (Some(Revocation::AccountDisabled), 0));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_revokes_the_logins_that_it_invalidates() {
    use estafette_directory::Observer;
    let fixture = Fixture::new(quick()).await;
    let session = fixture.session(1, Purpose::Mailbox).await;
    fixture.auth.sessions().replaced(&fixture.auth.peers.directory().read());
    assert_eq!(session.signal().reason(), None);
    fixture.auth.sessions().replaced(&Directory::default());
    assert_eq!(session.signal().reason(), Some(Revocation::AccountDeleted));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_login_fails_if_the_password_changes_while_it_is_hashed() {
    // The hash must outlast the first poll.
    let fixture = Fixture::new(Settings { argon2_memory: estafette_types::Size::mib(32), ..quick() }).await;
    let auth = Arc::clone(&fixture.auth);
    let peer = peer(1);
    let mut session = auth.new_session(Purpose::Mailbox);
    let mut login = pin!(auth.login_session(&mut session, "imap", &peer, CREDENTIALS));
    assert!(login.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    fixture.set_password("lima8 charlie").await;
    assert_eq!((label(&login.await), fixture.registered()), ("wrong", 0));
    assert_eq!(fixture.login(RIGHT).await, "wrong", "the late hash has not filled the cache");
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_authorization_identity_must_name_the_same_account() {
    let fixture = Fixture::new(quick()).await;
    for (authzid, password, expected, failures) in [
        ("example0001", RIGHT, "success", 0),
        ("other@example.org", RIGHT, "not authorized", 1),
        ("other@example.org", "guess", "wrong", 2),
    ] {
        let mut session = fixture.auth.new_session(Purpose::Other);
        let credentials = Credentials { authzid, authcid: NAME, password };
        let outcome = fixture.auth.login_session(&mut session, "submission", &peer(1), credentials).await;
        assert_eq!((label(&outcome), fixture.failures()), (expected, failures));
        assert_eq!(fixture.registered(), usize::from(expected == "success"));
    }
    fixture.end().await;
}
