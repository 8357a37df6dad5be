//! Tests of the session proxy, with two nodes, real listeners and a real mesh.

use super::*;
use crate::config::Listen;
use crate::services::{Foundation, construct};
use crate::shared_state::SharedStateMachine;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_auth::CredentialCache;
use estafette_controller::Membership;
use estafette_directory::Change;
use estafette_mailbox::{AccountRef, MailboxName, read};
use estafette_mesh::{Authority, ClusterId};
use estafette_node::job::Jobs;
use estafette_raft::{GroupId, NodeId};
use estafette_settings::ClusterSettings;
use estafette_test_support::{Options, TestNode, connect_all, write_identity};
use estafette_types::ShardId;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

const SHARD: ShardId = ShardId(1);
const NAME: &str = "admin@example.org";
const PASSWORD: &str = "kilo7 bravo";

/// A node with a private directory whose contents equal those of the other node.
struct TestServer {
    node: TestNode,
    at: AccountRef,
    bound: Bound,
    stop: watch::Sender<bool>,
    jobs: Jobs,
}

fn settings() -> Config {
    let any = |name: &str| vec![Endpoint::try_from(name.to_owned()).unwrap()];
    let mut config = Config {
        login: estafette_auth::Settings {
            allow_plaintext: true,
            argon2_memory: estafette_types::Size::kib(8),
            argon2_passes: 1,
            failure_delay: estafette_types::TimeSpan::ZERO,
            ..estafette_auth::Settings::default()
        },
        listen: Listen {
            smtp: Vec::new(),
            submission: Vec::new(),
            submissions: Vec::new(),
            lmtp: Vec::new(),
            imap: any("127.0.0.1:0"),
            imaps: Vec::new(),
            pop3: any("127.0.0.1:0"),
            pop3s: Vec::new(),
            managesieve: Vec::new(),
            http: any("127.0.0.1:0"),
            https: Vec::new(),
            ..Listen::default()
        },
        ..Config::default()
    };
    config.node.hostname = "mail.example.org".to_owned();
    config.node.threads = 2;
    config.sessions.drain_timeout = estafette_types::TimeSpan::seconds(5);
    config
}

impl TestServer {
    /// Starts node `id`, which hosts the shard if `has_shard` is true.
    async fn new(authority: &Authority, id: u64, has_shard: bool, config: Config) -> TestServer {
        let folder = tempfile::tempdir().unwrap();
        write_identity(folder.path(), authority, NodeId(id));
        let mut node = TestNode::start(Options { folder: Some(folder), ..Options::default() }).await;
        let services = Arc::new(services(&mut node, &config).await);
        if has_shard {
            node.open_shard(SHARD).await;
        }
        let (_, account) = node.create_example_domain(&[SHARD]).await;
        let password_hash = Some(services.auth.hasher().hash(PASSWORD).unwrap());
        node.change(Change::SetPassword { account, password_hash }).await;
        let (stop, stopping) = watch::channel(false);
        let mut jobs = services.mail.job_runner();
        let data = node.folder.path();
        let io = config.node.io.wanted().choose(1000).unwrap().io;
        let threads = Threads::start(2, io, 1000, &tokio::runtime::Handle::current()).unwrap();
        let sessions = config.sessions.share(threads, stopping);
        let protocols = super::Protocols::new(&services, &config);
        let bound = start(&services, &config, &protocols, sessions, data, &mut jobs).unwrap();
        TestServer { node, at: AccountRef { shard: SHARD, account }, bound, stop, jobs }
    }

    /// Starts a proxy node and a backend node. Only the backend hosts the shard.
    async fn pair() -> [TestServer; 2] {
        TestServer::pair_with(settings()).await
    }

    /// Starts a proxy node, and a backend node with the settings `config`.
    async fn pair_with(config: Config) -> [TestServer; 2] {
        let authority = Authority::create(ClusterId([7; 16])).unwrap();
        let one = TestServer::new(&authority, 2, false, settings()).await;
        let two = TestServer::new(&authority, 1, true, config).await;
        assert_eq!(one.at, two.at);
        connect_all(&[&one.node, &two.node]).await;
        [one, two]
    }

    async fn client(&self, listener: &str) -> Client {
        let address = self.bound.addresses().remove(listener).unwrap();
        Client(BufReader::new(TcpStream::connect(address).await.unwrap()))
    }

    /// Returns an authenticated IMAP client.
    async fn imap(&self) -> Client {
        let mut client = self.client("imap").await;
        client.line("* OK ").await;
        client.send(&format!("in LOGIN {NAME} \"{PASSWORD}\"")).await;
        client.line("in OK [CAPABILITY ").await;
        client
    }

    /// Sends an API request below the account's path, and returns the status and the body.
    async fn request(&self, method: &str, path: &str, body: &str) -> (u16, serde_json::Value) {
        let mut client = self.client("http").await;
        let login = BASE64_STANDARD.encode(format!("{NAME}:{PASSWORD}"));
        let path = format!("/api/v1/accounts/{}{path}", NAME.replace('@', "%40"));
        let head = format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n");
        let length = body.len();
        client.send(&format!("{head}Connection: close\r\nContent-Length: {length}\r\n\r\n{body}")).await;
        let mut answer = String::new();
        timeout(TIMEOUT, client.0.read_to_string(&mut answer)).await.expect("no answer").unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        (status, serde_json::from_str(body).unwrap())
    }

    /// Counts the messages in this node's replica of the inbox.
    fn messages(&self) -> u32 {
        let inbox = read::mailbox_by_name(self.node.mail.store(), self.at, &MailboxName::inbox()).unwrap();
        inbox.map_or(0, |(_, row)| row.exists)
    }

    /// Signals shutdown and waits until the sessions have drained.
    async fn stops(&mut self) {
        self.stop.send(true).unwrap();
        timeout(TIMEOUT, self.bound.drained()).await.expect("sessions stay");
    }

    async fn end(mut self) {
        self.stops().await;
        self.jobs.shutdown().await;
        self.node.stop().await;
    }
}

const TIMEOUT: Duration = Duration::from_secs(10);

/// Builds the services on the node's groups, and gives the node their mail store.
async fn services(node: &mut TestNode, config: &Config) -> Services {
    let machine = SharedStateMachine::default();
    let views = machine.views();
    let foundation = Foundation {
        store: node.mail.store().clone(),
        peers: Arc::clone(&node.peers),
        membership: Membership::new(
            Arc::clone(&node.peers),
            Arc::clone(&node.network),
            config.cluster.clone(),
        ),
        settings: ClusterSettings::new(
            Config::catalogue(),
            [].into(),
            Box::new(|all| Ok(all.clone())),
            &node.peers,
        ),
        credentials: Arc::new(CredentialCache::new(&config.login).unwrap()),
        shared_state: node.open(GroupId::SHARED_STATE, machine).await,
        views,
    };
    let services = construct(config, node.folder.path(), foundation).unwrap();
    node.mail = Arc::clone(&services.mail);
    services
}

struct Client(BufReader<TcpStream>);

impl Client {
    async fn send(&mut self, line: &str) {
        self.0.write_all(format!("{line}\r\n").as_bytes()).await.unwrap();
    }

    /// Reads one line and asserts its prefix.
    async fn line(&mut self, beginning: &str) -> String {
        let mut line = String::new();
        timeout(TIMEOUT, self.0.read_line(&mut line)).await.expect("nothing comes").unwrap();
        assert!(line.starts_with(beginning), "{line:?} is not {beginning:?}");
        line
    }

    /// Reads lines up to and including the first one with the given prefix.
    async fn until(&mut self, beginning: &str) -> Vec<String> {
        let mut lines = Vec::new();
        loop {
            let line = self.line("").await;
            assert!(!line.is_empty(), "the end, after {lines:?}");
            lines.push(line);
            if lines.last().is_some_and(|line| line.starts_with(beginning)) {
                return lines;
            }
        }
    }

    async fn expect_eof(&mut self) {
        let mut rest = String::new();
        let ended = timeout(TIMEOUT, self.0.read_to_string(&mut rest)).await;
        ended.expect("it is still open").unwrap();
        assert_eq!(rest, "");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn imap_sessions_are_proxied_to_the_shard() {
    let [one, two] = TestServer::pair().await;
    let mut client = one.client("imap").await;
    client.line("* OK ").await;
    // The commands are pipelined, and the last one is invalid.
    client.send(&format!("a LOGIN {NAME} \"{PASSWORD}\"\r\nb APPEND INBOX {{5+}}\r\n1\r\n23\r\nc SEL")).await;
    let response = client.line("a OK [CAPABILITY ").await;
    let limit = settings().imap.max_append_size.bytes();
    assert!(
        response.contains(&format!(" APPENDLIMIT={limit}")) && response.ends_with("Logged in\r\n"),
        "{response}"
    );
    client.line("b OK [APPENDUID ").await;
    client.line("c BAD ").await;
    client.send("d SELECT INBOX").await;
    assert!(client.until("d OK [READ-WRITE]").await.contains(&"* 1 EXISTS\r\n".to_owned()));
    assert_eq!((one.messages(), two.messages()), (0, 1));
    client.send("e IDLE").await;
    client.line("+ ").await;
    let mut other = two.imap().await;
    other.send("a APPEND INBOX {3+}\r\nnew").await;
    other.line("a OK").await;
    client.line("* 2 EXISTS").await;
    client.line("* 2 RECENT").await;
    client.send("DONE\r\nf FETCH 1 BODY[]\r\ng LOGOUT").await;
    client.line("e OK").await;
    client.line("* 1 FETCH (").await;
    client.until("f OK").await;
    client.line("* BYE ").await;
    client.line("g OK").await;
    client.expect_eof().await;
    one.end().await;
    two.end().await;
}

/// A node that does not host the account's shard must proxy the request instead of returning 503.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn api_requests_are_proxied_to_the_shard() {
    let [one, two] = TestServer::pair().await;
    let large = "x".repeat(2_000_000);
    let (status, files) = one.request("PUT", "/files/map.txt", &large).await;
    assert_eq!((status, &files["items"][0]["name"]), (200, &"map.txt".into()), "{files}");
    for world in [&one, &two] {
        assert_eq!(world.request("GET", "/files", "").await, (200, files.clone()));
    }
    for world in [&one, &two] {
        let (status, response) =
            world.request("PUT", "/files/large", &"x".repeat(10 * 1024 * 1024 + 1)).await;
        assert_eq!((status, &response["code"]), (413, &"too-large".into()));
    }
    // The backend's errors are passed through.
    let (status, response) = one.request("DELETE", "/files/plan.txt", "").await;
    assert_eq!((status, &response["code"]), (404, &"unknown-file".into()));
    assert_eq!(one.request("GET", "/quarantine", "").await.0, 200);
    assert_eq!(one.request("POST", "/quarantine/7/release", "").await.0, 404);
    two.end().await;
    let (status, response) = one.request("GET", "/files", "").await;
    assert_eq!((status, &response["code"]), (503, &"unavailable".into()));
    one.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pop3_sessions_are_proxied_to_the_shard() {
    let [one, two] = TestServer::pair().await;
    let mut imap = one.imap().await;
    imap.send("a APPEND INBOX {5+}\r\nhello").await;
    imap.line("a OK").await;
    let mut client = one.client("pop3").await;
    client.line("+OK ").await;
    client.send(&format!("USER {NAME}\r\nPASS {PASSWORD}\r\nSTAT\r\nRETR 1")).await;
    client.line("+OK").await;
    client.line("+OK 1 messages (").await;
    client.line("+OK 1 ").await;
    client.line("+OK ").await;
    client.line("hello").await;
    client.line(".").await;
    client.send("DELE 1\r\nQUIT").await;
    client.line("+OK").await;
    client.line("+OK Logging out, messages deleted: 1").await;
    client.expect_eof().await;
    assert_eq!(two.messages(), 0);
    // The proxy node rejects a wrong password itself.
    let mut client = one.client("pop3").await;
    client.line("+OK ").await;
    client.send(&format!("USER {NAME}\r\nPASS wrong")).await;
    client.until("-ERR [AUTH]").await;
    one.end().await;
    two.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_response_and_pipelined_commands_do_not_deadlock() {
    const BYTES: usize = 8 << 20;
    let [one, two] = TestServer::pair().await;
    let mut client = one.imap().await;
    client.send(&format!("a APPEND INBOX {{{BYTES}+}}")).await;
    client.0.write_all(&vec![b'x'; BYTES]).await.unwrap();
    client.send("\r\nb SELECT INBOX").await;
    client.line("a OK").await;
    client.until("b OK").await;
    let (mut reader, mut writer) = client.0.into_inner().into_split();
    let sending = tokio::spawn(async move {
        writer.write_all(b"f FETCH 1 BODY[]\r\n").await.unwrap();
        for number in 0..20_000 {
            writer.write_all(format!("n{number} NOOP\r\n").as_bytes()).await.unwrap();
        }
        writer.write_all(b"z LOGOUT\r\n").await.unwrap();
        writer
    });
    let mut received = Vec::new();
    timeout(Duration::from_secs(60), reader.read_to_end(&mut received))
        .await
        .expect("it stands still")
        .unwrap();
    let text = String::from_utf8(received).unwrap();
    assert!(text.len() > BYTES && text.ends_with("z OK LOGOUT completed\r\n"));
    assert!(text.contains("\r\nn19999 OK"));
    drop(sending.await.unwrap());
    one.end().await;
    two.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn login_fails_quickly_without_a_backend() {
    let mut config = settings();
    config.sessions.max = 1;
    let [one, mut two] = TestServer::pair_with(config).await;
    let _only = one.imap().await;
    let refused = async |login: &str, words: &str, listener: &str| {
        let mut client = one.client(listener).await;
        client.line("").await;
        let began = Instant::now();
        client.send(login).await;
        client.until(words).await;
        assert!(began.elapsed() < estafette_mailstore::PROXY_TIMEOUT, "{:?}", began.elapsed());
    };
    let imap = format!("a LOGIN {NAME} \"{PASSWORD}\"");
    let pop3 = format!("USER {NAME}\r\nPASS {PASSWORD}");
    refused(&imap, "a NO [UNAVAILABLE]", "imap").await;
    refused(&pop3, "-ERR [SYS/TEMP]", "pop3").await;
    // The backend no longer hosts the shard.
    two.node.mail.shards().remove(SHARD);
    refused(&imap, "a NO [UNAVAILABLE]", "imap").await;
    // The backend is shutting down.
    two.stops().await;
    refused(&imap, "a NO [UNAVAILABLE]", "imap").await;
    // The backend is unreachable.
    two.node.network.shutdown().await;
    refused(&imap, "a NO [UNAVAILABLE]", "imap").await;
    one.end().await;
    two.jobs.shutdown().await;
    two.node.peers.raft().shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shutdown_of_either_node_sends_bye() {
    let [mut one, mut two] = TestServer::pair().await;
    let mut client = one.imap().await;
    client.send("a SELECT INBOX").await;
    client.until("a OK").await;
    let mut silent = one.imap().await;
    let mut idle = one.imap().await;
    idle.send("a SELECT INBOX\r\nb IDLE").await;
    idle.until("+ ").await;
    two.stops().await;
    for client in [&mut client, &mut silent, &mut idle] {
        client.line("* BYE [UNAVAILABLE] Server shutting down").await;
        client.expect_eof().await;
    }
    one.stops().await;
    one.end_after_stop().await;
    two.end_after_stop().await;

    let [mut one, two] = TestServer::pair().await;
    let mut idle = one.imap().await;
    idle.send("a SELECT INBOX\r\nb IDLE").await;
    idle.until("+ ").await;
    let mut silent = one.imap().await;
    one.stops().await;
    for client in [&mut idle, &mut silent] {
        client.line("* BYE [UNAVAILABLE] Server shutting down").await;
        client.expect_eof().await;
    }
    one.end_after_stop().await;
    two.end().await;
}

impl TestServer {
    async fn end_after_stop(mut self) {
        self.jobs.shutdown().await;
        self.node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn loss_of_the_backend_sends_bye() {
    let [one, two] = TestServer::pair().await;
    let mut client = one.imap().await;
    client.send("a SELECT INBOX").await;
    client.until("a OK").await;
    // Simulate a crash, in which no stream is closed cleanly.
    two.node.network.shutdown().await;
    client.line("* BYE [UNAVAILABLE] Connection to the backend server lost").await;
    client.expect_eof().await;
    one.end().await;
    two.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_ends_when_the_shard_leaves_its_node() {
    let [one, two] = TestServer::pair().await;
    let mut own = two.imap().await;
    let mut proxied = one.imap().await;
    for client in [&mut own, &mut proxied] {
        client.send("a SELECT INBOX").await;
        client.until("a OK").await;
    }
    let mut idle = one.imap().await;
    idle.send("a SELECT INBOX\r\nb IDLE").await;
    idle.until("+ ").await;
    let mut pop3 = two.client("pop3").await;
    pop3.send(&format!("USER {NAME}\r\nPASS {PASSWORD}")).await;
    pop3.until("+OK 0 messages").await;
    two.node.mail.release_shard(SHARD);
    own.send("b NOOP").await;
    proxied.send("b NOOP").await;
    pop3.send("RETR 1").await;
    pop3.until("-ERR").await;
    // The idling client is notified too.
    for client in [&mut own, &mut proxied, &mut idle] {
        client.line("* BYE [UNAVAILABLE] Account moved to another server").await;
        client.expect_eof().await;
    }
    one.end().await;
    two.end().await;
}
