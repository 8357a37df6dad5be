//! Runs MX, submission and LMTP sessions. Replies and deliveries do not depend on segmentation or
//! on backend latency, replies are well-formed, and memory is bounded.

use crate::{Backend, Driver, End, Latency, bounded, head, play, play_with_events, wire};
use estafette_machine::SpoolHandle;
use estafette_smtp::Reply;
use estafette_smtp::codec::BodyLimits;
use estafette_smtp::server::{
    Delivery, Identity, Kind, Limits, Request, Response, ServerConfig, Session, TlsMode,
};
use estafette_types::{AccountId, BodyType, ForwardPath, ReversePath, Username};
use std::sync::Arc;

/// The constant part of a session's memory bound, in bytes.
const MEMORY: usize = 1024 * 1024;

struct Mailer {
    limits: Limits,
    delivered: Vec<Delivery>,
}

impl Backend<Session> for Mailer {
    fn answer(&mut self, ask: Request) -> Response {
        match ask {
            Request::Authenticate { authcid, .. } if authcid == "late" => Response::Accepted,
            Request::Authenticate { authcid, password, .. } if authcid == "test" && password.0 == "1234" => {
                let username = Username::parse("test").unwrap();
                Response::LoggedIn(Identity { account: AccountId(1), username })
            }
            Request::Authenticate { .. } | Request::Sasl(_) => Response::Refused(Reply::login_failed()),
            Request::Mail { envelope, .. } => match &envelope.reverse_path {
                ReversePath::Address(from) => verdict(from.local.as_str()),
                ReversePath::Null => Response::Accepted,
            },
            Request::Rcpt { recipient, envelope, .. } => {
                assert!(envelope.recipients.len() < self.limits.recipients);
                verdict(local(&recipient.path))
            }
            Request::Data { envelope, .. } => {
                assert!(!envelope.recipients.is_empty());
                match envelope.recipients.iter().any(|to| local(&to.path) == "disk") {
                    true => Response::Refused(Reply::new(452, (4, 3, 1), "insufficient system storage")),
                    false => Response::Accepted,
                }
            }
            Request::Restart => Response::Accepted,
            Request::Record(rejection) => {
                assert!(rejection.reply.code >= 400);
                Response::Accepted
            }
            Request::Part(part) => {
                let mut kept = part.spool_handle.and_then(SpoolHandle::open::<Vec<u8>>).unwrap_or_default();
                kept.extend_from_slice(&part.pieces.concat());
                Response::Spooled(SpoolHandle::new(*kept))
            }
            Request::Deliver(mut delivery) => {
                if let Some(kept) = delivery.spool_handle.take().and_then(SpoolHandle::open::<Vec<u8>>) {
                    delivery.body.insert(0, (*kept).into());
                }
                self.check(&delivery);
                let replies = delivery.envelope.recipients.iter().map(|to| match local(&to.path) {
                    "later" => Reply::new(451, (4, 3, 0), "later"),
                    "last" => Reply::new(421, (4, 3, 0), "going\r\n250 down"),
                    name => Reply::new(250, (2, 0, 0), format!("taken for {name}")),
                });
                let replies = replies.collect();
                self.delivered.push(*delivery);
                Response::Delivered(replies)
            }
        }
    }
}

impl Mailer {
    fn check(&self, delivery: &Delivery) {
        let envelope = &delivery.envelope;
        let limits = &self.limits.body;
        assert!((1..=self.limits.recipients).contains(&envelope.recipients.len()));
        let body = delivery.body.concat();
        assert_eq!(body.len() as u64, delivery.size);
        assert!(delivery.size <= limits.size);
        if envelope.body_type != BodyType::BinaryMime {
            wire::assert_line_ends(&body);
            assert!(body.split(|byte| *byte == b'\n').all(|line| line.len() <= limits.line + 1));
        }
    }
}

fn verdict(local: &str) -> Response {
    match local {
        "unknown" => Response::Refused(Reply::new(550, (5, 1, 1), "no such user\nnowhere")),
        "full" => Response::Refused(Reply::new(452, (4, 2, 2), "temporary failure: user overquota")),
        "odd" => Response::Delivered(Vec::new()),
        "gone" => Response::Refused(Reply::new(421, (4, 3, 2), "closing")),
        _ => Response::Accepted,
    }
}

fn local(path: &ForwardPath) -> &str {
    match path {
        ForwardPath::Postmaster => "postmaster",
        ForwardPath::Address(address) => address.local.as_str(),
    }
}

fn config(settings: u8) -> ServerConfig {
    let mut config = match settings & 3 {
        0 => ServerConfig::new(Kind::Mx, "mx.example.org"),
        1 => ServerConfig::new(Kind::Submission, "mx.example.org"),
        2 => ServerConfig::new(Kind::Lmtp, "mx.example.org"),
        _ => ServerConfig { require_tls: true, ..ServerConfig::new(Kind::Mx, "mx.example.org") },
    };
    config.require_tls_for_auth = settings & 4 == 0;
    if settings & 8 != 0 {
        config.tls = TlsMode::Implicit;
    }
    if settings & 16 != 0 {
        let body = BodyLimits { size: 300, header: 80, line: 40, swallow: 100, ..config.limits.body };
        config.limits = Limits {
            command_line: 60,
            body,
            part_from: 0,
            recipients: 3,
            mails: 2,
            bad_commands: 4,
            idle_commands: 5,
            auth_failures: 2,
        };
    }
    config
}

pub(super) fn run(data: &[u8]) {
    let (settings, rng, input) = head(data);
    let config = Arc::new(config(settings));
    let end = End::of(settings >> 5 & 3);
    let driver = || {
        let mailer = Mailer { limits: config.limits, delivered: Vec::new() };
        let mut session = Session::new(Arc::clone(&config));
        estafette_machine::SessionMachine::trust_proxy(&mut session);
        Driver::new(session, mailer, config.tls == TlsMode::Implicit)
    };
    let mut others = Vec::new();
    let whole = bounded(MEMORY + 3 * 40 * input.len(), || {
        others.push(play(driver(), input, Some(rng.clone()), Latency::Late(rng.clone()), end));
        match settings & 128 {
            0 => others.push(play(driver(), input, Some(rng.clone()), Latency::AtOnce, end)),
            _ => play_with_events(driver(), input, rng),
        }
        play(driver(), input, None, Latency::AtOnce, end)
    });
    wire::assert_line_ends(&whole.output);
    assert!(whole.output.is_ascii());
    for line in whole.output.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        assert!(
            line.len() <= 512 && (line.starts_with(b"[TLS]") || line[..3].iter().all(u8::is_ascii_digit))
        );
    }
    for other in &others {
        assert_eq!(String::from_utf8_lossy(&other.output), String::from_utf8_lossy(&whole.output));
        assert_eq!(other.closed, whole.closed);
        assert_eq!(other.backend.delivered.len(), whole.backend.delivered.len());
        for (one, two) in other.backend.delivered.iter().zip(&whole.backend.delivered) {
            assert_eq!(one.body.concat(), two.body.concat());
            assert_eq!((&one.envelope, one.protocol), (&two.envelope, two.protocol));
        }
    }
}
