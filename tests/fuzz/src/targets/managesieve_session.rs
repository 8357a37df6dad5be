//! Runs a ManageSieve session. Its output does not depend on segmentation or on backend latency, no
//! script is touched before a login, and GETSCRIPT returns exactly what PUTSCRIPT stored.

use crate::{Backend, Driver, End, Latency, bounded, head, play, play_with_events};
use estafette_managesieve::{Code, Config, Request, Response, Session};
use std::collections::BTreeMap;
use std::sync::Arc;

const LOGIN: &[u8] = b"AUTHENTICATE \"PLAIN\" \"AHUAcA==\"\r\n";
/// Small, so that the fuzzer reaches the limit.
const SCRIPT_MAX_BYTES: usize = 200;
const SCRIPTS_MAX: usize = 3;
const NAME_MAX_BYTES: usize = 20;

#[derive(Clone, Debug, Default, PartialEq)]
struct Store {
    is_logged_in: bool,
    scripts: BTreeMap<String, String>,
    active: Option<String>,
}

impl Backend<Session> for Store {
    fn answer(&mut self, ask: Request) -> Response {
        assert_eq!(matches!(ask, Request::Authenticate(_)), !self.is_logged_in, "{ask:?}");
        let unknown = |name| Response::Refused(Some(Code::Nonexistent), name);
        match ask {
            Request::Authenticate(given) => {
                self.is_logged_in = given.authcid == "u" && given.password.0 == "p";
                if self.is_logged_in { Response::LoggedIn(given.authcid) } else { Response::LoginFailed }
            }
            Request::Sasl(_) => Response::LoginFailed,
            Request::Put { name, .. } if self.scripts.len() >= SCRIPTS_MAX || name.len() > NAME_MAX_BYTES => {
                Response::Refused(Some(Code::MaxScripts), name)
            }
            Request::Put { name, script } => {
                assert!((1..=SCRIPT_MAX_BYTES).contains(&script.len()));
                self.scripts.insert(name, script);
                Response::Done
            }
            Request::List => Response::Scripts {
                names: self.scripts.keys().cloned().collect(),
                active: self.active.clone(),
            },
            Request::Get(name) => self.scripts.get(&name).cloned().map_or(unknown(name), Response::Script),
            Request::Delete(name) => self.scripts.remove(&name).map_or(unknown(name), |_| Response::Done),
            Request::SetActive(name) => {
                self.active = name;
                Response::Done
            }
            Request::Check(script) => Response::Warning(script),
            Request::HaveSpace { .. } | Request::Rename { .. } => Response::Done,
        }
    }
}

pub(super) fn run(data: &[u8]) {
    let (settings, rng, input) = head(data);
    let prelude: &[u8] = if settings & 1 == 0 { b"" } else { LOGIN };
    let talk = [prelude, input].concat();
    let config = Arc::new(Config {
        require_tls_for_auth: settings & 2 != 0,
        script_max_bytes: SCRIPT_MAX_BYTES,
        errors_max: 5,
        ..Config::default()
    });
    let end = End::of(settings >> 3 & 3);
    let driver = || Driver::new(Session::new(Arc::clone(&config)), Store::default(), false);

    bounded(1024 * 1024 + 300 * input.len(), || {
        let late = play(driver(), &talk, Some(rng.clone()), Latency::Late(rng.clone()), end);
        let whole = play(driver(), &talk, None, Latency::AtOnce, end);
        assert_eq!(String::from_utf8_lossy(&late.output), str::from_utf8(&whole.output).unwrap());
        assert_eq!((late.closed, &late.backend), (whole.closed, &whole.backend));
        assert!(whole.output.ends_with(b"\r\n"));
        if settings & 128 != 0 {
            play_with_events(driver(), &talk, rng);
        }
    });

    // The driver would take `<TLS>` in the script for a handshake.
    let script = String::from_utf8_lossy(input).replace('<', "(");
    if settings & 2 == 0 && (1..=SCRIPT_MAX_BYTES).contains(&script.len()) {
        let size = script.len();
        let commands = format!("PUTSCRIPT \"a\" {{{size}+}}\r\n{script}\r\nGETSCRIPT \"a\"\r\n");
        let stored =
            play(driver(), &[LOGIN, commands.as_bytes()].concat(), None, Latency::AtOnce, End::Nothing);
        assert!(stored.output.ends_with(format!("\r\n{{{size}}}\r\n{script}\r\nOK \"Done\"\r\n").as_bytes()));
    }
}
