//! A POP3 client that reads only listings and headers (RFC 1939), so that no message counts as read.

use crate::Error;
use crate::pass::Transfer;
use crate::steps::HEAD_BYTES;
use crate::transport::{COMMAND_TIMEOUT, LOGOUT_TIMEOUT, Stream, plain_response, within, within_login};
use estafette_directory::ImapSecurity;
use estafette_mailbox::UNIQUE_ID_MAX_BYTES;
use estafette_model::LoginRefusal;
use std::collections::BTreeMap;
use std::io;
use tokio::io::{AsyncBufReadExt, AsyncReadExt};

/// A longer line is read in pieces of this size.
const LINE_MAX_BYTES: u64 = 8 << 10;
/// The most entries and bytes of a listing.
const LISTING_MAX: usize = 500_000;
const LISTING_MAX_BYTES: u64 = 32 << 20;
/// The most characters of a server's text that are kept.
const TEXT_MAX_CHARS: usize = 200;
/// The most commands that are sent at once (RFC 2449 §6.6).
const PIPELINED_MAX: usize = 256;

/// A session on the old server. After any error but [`Error::Rejected`] it must be dropped.
pub(crate) struct Pop3(Stream);

/// Splits a line of the response to `UIDL` or `LIST` into the number of a message and its unique ID
/// or size; `None` if the line is malformed.
pub fn listing_entry(line: &[u8]) -> Option<(u32, &str)> {
    let mut words = str::from_utf8(line).ok()?.split_ascii_whitespace();
    let number = words.next()?.parse().ok()?;
    let value = words.next()?;
    let is_valid = value.len() <= UNIQUE_ID_MAX_BYTES && value.bytes().all(|byte| byte.is_ascii_graphic());
    is_valid.then_some((number, value))
}

fn is_temporary(text: &str, has_auth_code: bool) -> bool {
    LoginRefusal::of(text, has_auth_code) == LoginRefusal::Temporary
}

impl Pop3 {
    /// Connects and logs in. A master user needs SASL (RFC 5034).
    pub(crate) async fn log_in(transfer: Transfer<'_>, service: (u16, ImapSecurity)) -> Result<Pop3, Error> {
        let Transfer { importer, source, password, .. } = transfer;
        let session = async {
            let answer = plain_response(source, password)?;
            let mut client = Pop3(Stream::connect(&importer.net, source, service).await?);
            client.status().await?;
            if service.1 == ImapSecurity::StartTls {
                client.run("STLS").await?;
                client.0 = client.0.secure(&importer.net, &source.host).await?;
            }
            let (command, secret) = match source.master {
                Some(_) => ("AUTH PLAIN".to_owned(), answer),
                None => (format!("USER {}", source.login), format!("PASS {password}")),
            };
            let has_auth_code = client.offers("AUTH-RESP-CODE").await?;
            client.run(&command).await?;
            match client.run(&secret).await {
                Err(Error::Rejected(text)) if is_temporary(&text, has_auth_code) => Err(Error::Connect(text)),
                Err(Error::Rejected(text)) => Err(Error::Pop3Denied(text)),
                other => other.map(|()| client),
            }
        };
        within_login(Box::pin(session)).await.map_err(|error| match error {
            Error::Rejected(text) if is_temporary(&text, false) => Error::Connect(text),
            Error::Connect(text) if !text.starts_with("POP3: ") => Error::Connect(format!("POP3: {text}")),
            Error::Unusable(text) => Error::Unusable(format!("POP3: {text}")),
            error => error,
        })
    }

    pub(crate) async fn log_out(mut self) {
        drop(within(LOGOUT_TIMEOUT, self.run("QUIT")).await);
    }

    /// Runs `UIDL` or `LIST`, and returns the value of each message by its number.
    pub(crate) async fn listing(&mut self, command: &str) -> Result<BTreeMap<u32, String>, Error> {
        self.run(command).await?;
        let text = within(COMMAND_TIMEOUT, self.text(LISTING_MAX_BYTES)).await?;
        let lines = text.split_inclusive(|byte| *byte == b'\n');
        if text.len() as u64 >= LISTING_MAX_BYTES || lines.clone().count() > LISTING_MAX {
            return Err(Error::Protocol("a POP3 listing that is too long"));
        }
        let entries = lines.map(|line| listing_entry(line).map(|(number, value)| (number, value.to_owned())));
        entries.collect::<Option<_>>().ok_or(Error::Protocol("a malformed POP3 listing"))
    }

    /// Passes the header of each message to `receive`, unless the server refuses to send it.
    pub(crate) async fn headers(
        &mut self,
        numbers: &[u32],
        receive: &mut (dyn FnMut(u32, &[u8]) + Send),
    ) -> Result<(), Error> {
        let pipelines = self.offers("PIPELINING").await?;
        for group in numbers.chunks(if pipelines { PIPELINED_MAX } else { 1 }) {
            let commands: String = group.iter().map(|number| format!("TOP {number} 0\r\n")).collect();
            self.0.write(commands.as_bytes()).await?;
            for number in group {
                if let Some(header) = self.optional_text().await? {
                    receive(*number, &header);
                }
            }
        }
        Ok(())
    }

    /// Whether the server announces a capability (RFC 2449 §5).
    async fn offers(&mut self, name: &str) -> Result<bool, Error> {
        self.0.write(b"CAPA\r\n").await?;
        let capabilities = self.optional_text().await?.unwrap_or_default();
        Ok(String::from_utf8_lossy(&capabilities).lines().any(|line| line.eq_ignore_ascii_case(name)))
    }

    async fn run(&mut self, command: &str) -> Result<(), Error> {
        self.0.write(format!("{command}\r\n").as_bytes()).await?;
        self.status().await
    }

    async fn status(&mut self) -> Result<(), Error> {
        let line = within(COMMAND_TIMEOUT, self.line()).await?;
        match line.first().filter(|_| line.ends_with(b"\n")) {
            Some(b'+') => Ok(()),
            Some(b'-') => {
                let text = String::from_utf8_lossy(&line).replace(char::is_control, "");
                Err(Error::Rejected(format!("POP3: {text:.TEXT_MAX_CHARS$}")))
            }
            _ => Err(Error::Protocol("a response that is not POP3; check the port")),
        }
    }

    /// Reads the start of a multi-line response; `None` for a negative one.
    async fn optional_text(&mut self) -> Result<Option<Vec<u8>>, Error> {
        match self.status().await {
            Ok(()) => within(COMMAND_TIMEOUT, self.text(HEAD_BYTES)).await.map(Some),
            Err(Error::Rejected(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Reads the lines of a multi-line response, and discards those that begin after `max_bytes`.
    async fn text(&mut self, max_bytes: u64) -> Result<Vec<u8>, Error> {
        let mut text = Vec::new();
        let mut is_start = true;
        loop {
            let line = self.line().await?;
            let unstuffed = line.strip_prefix(b".").filter(|_| is_start);
            if matches!(unstuffed, Some(b"\r\n" | b"\n")) {
                return Ok(text);
            }
            if (text.len() as u64) < max_bytes {
                text.extend_from_slice(unstuffed.unwrap_or(&line));
            }
            is_start = line.ends_with(b"\n");
        }
    }

    async fn line(&mut self) -> Result<Vec<u8>, Error> {
        let mut line = Vec::new();
        match (&mut self.0.0).take(LINE_MAX_BYTES).read_until(b'\n', &mut line).await? {
            0 => Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
            _ => Ok(line),
        }
    }
}
