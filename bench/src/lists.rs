//! Measures what a page of a list or a search costs in a small and in a large directory.
//!
//! Both servers run at the same time and are asked in turn, so other load affects both alike. The
//! pages are equally long in both, unless a search has fewer matches in the small directory.

use crate::error::BenchError;
use crate::process::number_after;
use crate::report::{Spread, text};
use crate::servers::{Estafette, Server};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use clap::Args;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The accounts of each domain, including its administrator.
const DOMAIN_ACCOUNTS: usize = 50;
/// The number of connections that fill the directory.
const FILLERS: usize = 32;
/// The requests of each kind that are not measured.
const WARM_UP: usize = 10;
/// The time after which no further request of one kind is made.
const KIND_TIME_MAX: Duration = Duration::from_secs(2);
const PASSWORD: &str = "lists benchmark 1";
const GIVEN_NAMES: [&str; 10] =
    ["Anne", "Bruno", "Chloe", "David", "Emma", "Farid", "Greta", "Hugo", "Marie", "Yann"];
const FAMILY_NAMES: [&str; 7] = ["Bernard", "Dubois", "Fischer", "Garcia", "Martin", "Novak", "Rossi"];

/// The requests, and whether the administrator of one domain makes them rather than an operator.
const REQUESTS: &[(&str, bool)] = &[
    ("/accounts?limit=50&sort=address", false),
    ("/accounts?limit=50&sort=used&order=desc", false),
    ("/accounts?limit=50&sort=name&domain=customer7.test", false),
    ("/accounts?limit=50&sort=address&search=a", false),
    ("/accounts?limit=50&sort=address&search=marie", false),
    ("/accounts?limit=10&sort=name&search=yann%20novak", false),
    ("/accounts?limit=50&sort=address&search=admin%40customer7.t", false),
    ("/accounts?limit=50&sort=address&search=nobody", false),
    ("/accounts?limit=50&state=nearly-full", false),
    ("/aliases?limit=50&sort=address", false),
    ("/domains?limit=20&sort=name", false),
    ("/domains?limit=20&sort=name&search=customer7.", false),
    ("/plans", false),
    ("/search?search=martin", false),
    ("/search?search=customer7.test", false),
    ("/status", false),
    ("/domains?limit=20&sort=used&order=desc", false),
    ("/domains/customer7.test", false),
    ("/domains/customer7.test/usage", false),
    ("/domains/customer7.test/administrators", false),
    ("/domains/customer7.test/delegates", false),
    ("/domains/customer7.test/quarantine?limit=50", false),
    ("/accounts/admin@customer7.test/links", false),
    ("/operators", false),
    ("/api-tokens", false),
    ("/deleted/accounts?limit=50", false),
    ("/deleted/domains?limit=50", false),
    ("/audit?limit=50", false),
    ("/audit?limit=50&domain=customer7.test", false),
    ("/sessions?limit=50", false),
    ("/tickets?limit=50", false),
    ("/statistics?storage=true", false),
    ("/statistics?storage=true&by=domain&limit=20", false),
    ("/statistics?storage=true&domain=customer7.test", true),
    ("/statistics?storage=true&domain=customer7.test&by=address&limit=50", true),
    ("/aliases?limit=50&sort=address", true),
    ("/accounts?limit=50&sort=address", true),
    ("/domains?limit=20&sort=name", true),
    ("/search?search=martin", true),
];

/// Compare the time for lists and searches in a small and a large directory.
#[derive(Args, Clone, Debug)]
pub(crate) struct Lists {
    /// Path of the `estafette` executable.
    #[arg(long)]
    program: PathBuf,
    /// Empty working directory.
    #[arg(long)]
    folder: PathBuf,
    /// Number of accounts in the small directory, 50 in each domain.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(400..))]
    small: u32,
    /// Number of accounts in the large directory.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(400..))]
    large: u32,
    /// Number of measured requests of each kind. Fewer are made if they take more than two seconds.
    #[arg(long, default_value_t = 200)]
    requests: usize,
}

impl Lists {
    /// Runs it and prints a table of the median times.
    pub(crate) fn run(self) -> Result<(), BenchError> {
        let mut subjects = [self.start("small", self.small)?, self.start("large", self.large)?];
        let [small, large] = [self.small, self.large].map(|accounts| format!("{accounts} accounts (ms)"));
        let mut table = text::table(&["request", "caller", &small, &large, "ratio"], 2..5);
        for &(path, is_administrator) in REQUESTS {
            let mut times = [Vec::new(), Vec::new()];
            let started = Instant::now();
            for turn in 0..WARM_UP + self.requests {
                if turn >= 2 * WARM_UP && started.elapsed() > KIND_TIME_MAX {
                    break;
                }
                for (subject, times) in subjects.iter_mut().zip(&mut times) {
                    let client =
                        if is_administrator { &mut subject.administrator } else { &mut subject.operator };
                    let began = Instant::now();
                    client.request("GET", path, "")?;
                    times.push(began.elapsed().as_secs_f64() * 1000.0);
                }
            }
            let [small, large] =
                times.map(|mut all| Spread::of(all.split_off(WARM_UP)).map_or(f64::NAN, |ms| ms.median));
            let caller = if is_administrator { "administrator" } else { "operator" };
            let figures = [small, large, large / small].map(|figure| format!("{figure:.2}"));
            table.add_row([path.to_owned(), caller.to_owned()].into_iter().chain(figures));
        }
        let [small, large] = subjects.map(|subject| memory_mib(&subject.server).unwrap_or(0));
        Ok(writeln!(std::io::stdout(), "{table}\nmemory: {small} and {large} MiB")?)
    }

    fn start(&self, name: &str, accounts: u32) -> Result<Subject, BenchError> {
        let folder = self.folder.join(name);
        std::fs::create_dir_all(&folder)?;
        let server = Estafette::start(&self.program, &folder, 0, "auto", "[dkim]\nsign = false\n")?;
        let socket = folder.join("data/control.sock");
        Client::local(&socket).post("/plans", &json!({"name": "open"}))?;
        let domains = accounts as usize / DOMAIN_ACCOUNTS;
        let began = Instant::now();
        std::thread::scope(|scope| {
            let socket = &socket;
            let start = |first| scope.spawn(move || fill(socket, (first..domains).step_by(FILLERS)));
            let fillers: Vec<_> = (0..FILLERS.min(domains)).map(start).collect();
            fillers.into_iter().try_for_each(|filler| filler.join().unwrap_or(Err(BenchError::Stopped)))
        })?;
        writeln!(std::io::stderr(), "created {accounts} accounts in {:.1?}", began.elapsed())?;
        let password = json!({"password": PASSWORD}).to_string();
        Client::local(&socket).request("PUT", "/accounts/admin@customer7.test/password", &password)?;
        let administrator = Client::network(&server, &format!("admin@customer7.test:{PASSWORD}"));
        Ok(Subject { server, operator: Client::local(&socket), administrator })
    }
}

struct Subject {
    server: Estafette,
    operator: Client,
    administrator: Client,
}

/// Creates the domains with these numbers, and their accounts.
fn fill(socket: &Path, numbers: impl Iterator<Item = usize>) -> Result<(), BenchError> {
    let mut client = Client::local(socket);
    for number in numbers {
        let name = format!("customer{number}.test");
        let administrator = json!({"password": null});
        let prefix = format!("c{number}x");
        let domain =
            json!({"name": name, "prefix": prefix, "plan": "open", "new_administrator": administrator});
        client.post("/domains", &domain)?;
        let people = GIVEN_NAMES.iter().cycle().zip(FAMILY_NAMES.iter().cycle().skip(number));
        for (given, family) in people.take(DOMAIN_ACCOUNTS - 1) {
            let address = format!("{given}.{family}@{name}").to_lowercase();
            let account =
                json!({"address": address, "real_name": format!("{given} {family}"), "password": null});
            client.post("/accounts", &account)?;
        }
    }
    Ok(())
}

/// Returns the server's resident memory without mapped files.
fn memory_mib(server: &Estafette) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", server.pids().first()?)).ok()?;
    Some(number_after(&status, "RssAnon:")? / 1024)
}

trait Stream: Read + Write {}

impl<S: Read + Write> Stream for S {}

enum Target {
    Socket(PathBuf),
    Network(String),
}

/// A minimal HTTP/1.1 client. It connects at its first request, because the server closes a
/// connection that stays idle.
pub(crate) struct Client {
    target: Target,
    headers: String,
    stream: Option<BufReader<Box<dyn Stream>>>,
}

impl Client {
    /// A client of the `http` listener, with `login` as `user:password`.
    pub(crate) fn network(server: &Estafette, login: &str) -> Client {
        Client {
            target: Target::Network(server.listener("http").unwrap_or_default()),
            headers: format!("authorization: Basic {}\r\n", BASE64_STANDARD.encode(login)),
            stream: None,
        }
    }

    /// A client of the control socket.
    pub(crate) fn local(socket: &Path) -> Client {
        Client { target: Target::Socket(socket.to_owned()), headers: String::new(), stream: None }
    }

    fn post(&mut self, path: &str, body: &Value) -> Result<(), BenchError> {
        self.request("POST", path, &body.to_string())
    }

    fn request(&mut self, method: &str, path: &str, body: &str) -> Result<(), BenchError> {
        self.send(method, &format!("/api/v1{path}"), body).map(drop)
    }

    /// Makes a request that must succeed, and returns the body of the response.
    pub(crate) fn send(&mut self, method: &str, path: &str, body: &str) -> Result<Vec<u8>, BenchError> {
        let stream = match (&mut self.stream, &self.target) {
            (Some(stream), _) => stream,
            (none, Target::Socket(path)) => none.insert(BufReader::new(Box::new(UnixStream::connect(path)?))),
            (none, Target::Network(to)) => none.insert(BufReader::new(Box::new(TcpStream::connect(to)?))),
        };
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: localhost\r\n{}content-type: application/json\r\n\
             content-length: {}\r\n\r\n{body}",
            self.headers,
            body.len()
        );
        stream.get_mut().write_all(request.as_bytes())?;
        let mut head = String::new();
        while stream.read_line(&mut head)? > "\r\n".len() {}
        let mut content = Vec::new();
        stream.take(number_after(&head, "content-length:").unwrap_or(0)).read_to_end(&mut content)?;
        if head.starts_with("HTTP/1.1 2") {
            return Ok(content);
        }
        let answer = head + &String::from_utf8_lossy(&content);
        Err(BenchError::Answer { sent: format!("{method} {path}"), answer })
    }
}
