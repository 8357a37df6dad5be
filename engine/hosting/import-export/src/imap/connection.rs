//! The IMAP connection to the old server: the login, and commands with their responses.
//!
//! Commands are sent in groups, which cost one round trip each (RFC 9051 §5.5).

use super::response::{Response, literal_length};
use crate::Error;
use crate::transport::{COMMAND_TIMEOUT, LOGOUT_TIMEOUT, Stream, plain_response, within, within_login};
use estafette_directory::{ImapSecurity, ImapSource};
use estafette_egress::Net;
use estafette_model::LoginRefusal;
use std::io;
use tokio::io::{AsyncBufReadExt, AsyncReadExt};

/// The maximum size of a response without its literals, and of the literals before the login.
const LINES_MAX_BYTES: u64 = 64 * 1024;

/// Takes the untagged responses of commands.
pub(super) type Receiver<'a> = &'a mut (dyn FnMut(Response) -> Result<(), Error> + Send);

/// A session on the old server. After any error but [`Error::Rejected`] it must be dropped.
pub(crate) struct Client {
    stream: Stream,
    /// The number of commands that were sent, which is the next tag.
    sent: usize,
    /// The number of them that have not completed.
    pending: usize,
    /// The maximum total size of the literals of a response. A larger one is read as `NIL`.
    pub(super) literals_max_bytes: u64,
}

/// Writes a quoted string. The caller has excluded CR, LF and NUL.
pub(super) fn quote(text: &[u8]) -> Vec<u8> {
    let escaped =
        text.iter().flat_map(|byte| b"\"\\".contains(byte).then_some(b'\\').into_iter().chain([*byte]));
    b"\"".iter().copied().chain(escaped).chain(*b"\"").collect()
}

impl Client {
    /// Connects and logs in.
    #[crate::boxed]
    pub(crate) async fn log_in(
        net: &Net,
        source: &ImapSource,
        password: &str,
        message_max_bytes: u64,
    ) -> Result<Client, Error> {
        let session = async {
            let stream = Stream::connect(net, source, (source.port, source.security)).await?;
            let mut client = Client { stream, sent: 0, pending: 0, literals_max_bytes: LINES_MAX_BYTES };
            let mut greeting = match client.read().await? {
                Response::Status { tag: None, status: "OK", text } => text,
                Response::Status { status: "BYE", text, .. } => return Err(Error::Connect(text)),
                _ => return Err(Error::Protocol("no IMAP greeting; check the port")),
            };
            if source.security == ImapSecurity::StartTls {
                client.run(b"STARTTLS", &mut |_| Ok(())).await?;
                client.stream = client.stream.secure(net, &source.host).await?;
                greeting.clear();
            }
            client.authenticate(source, password, &greeting).await?;
            Ok(Client { literals_max_bytes: message_max_bytes, ..client })
        };
        within_login(Box::pin(session)).await
    }

    /// Capabilities in the greeting save up to two round trips (RFC 4959).
    async fn authenticate(
        &mut self,
        source: &ImapSource,
        password: &str,
        greeting: &str,
    ) -> Result<(), Error> {
        let answer = plain_response(source, password)?;
        let offers = |name: &str| greeting.split([' ', ']']).any(|word| word == name);
        let mut has_plain = source.master.is_some() || offers("AUTH=PLAIN");
        if !has_plain {
            self.run(b"CAPABILITY", &mut |response| {
                has_plain |=
                    matches!(response, Response::Data(all) if all.iter().any(|one| one.is("AUTH=PLAIN")));
                Ok(())
            })
            .await?;
        }
        let (command, answer) = if !has_plain {
            let words = [b"LOGIN".to_vec(), quote(source.login.as_bytes()), quote(password.as_bytes())];
            (words.join(&b' '), None)
        } else if offers("SASL-IR") {
            (format!("AUTHENTICATE PLAIN {answer}").into_bytes(), None)
        } else {
            (b"AUTHENTICATE PLAIN".to_vec(), Some(format!("{answer}\r\n")))
        };
        self.send(&[command]).await?;
        match self.exchange(answer, &mut |_| Ok(())).await?.pop().flatten() {
            Some(text) if LoginRefusal::of(&text, false) == LoginRefusal::Temporary => {
                Err(Error::Connect(text))
            }
            Some(text) => Err(Error::Login(text)),
            None => Ok(()),
        }
    }

    /// Waits for the tagged response (RFC 9051 §3.4). The server may still have the mailbox open after its
    /// `BYE`, and the next session would then exceed the limit on its load.
    pub(crate) async fn log_out(mut self) {
        let ending = async {
            self.send(&[b"LOGOUT".to_vec()]).await?;
            while !matches!(self.read().await?, Response::Status { tag: Some(_), .. }) {}
            Ok(())
        };
        drop(within(LOGOUT_TIMEOUT, ending).await);
    }

    /// Runs one command.
    pub(super) async fn run(&mut self, command: &[u8], receive: Receiver<'_>) -> Result<(), Error> {
        self.send(&[command.to_vec()]).await?;
        self.finish(receive).await?.pop().flatten().map_or(Ok(()), |text| Err(Error::Rejected(text)))
    }

    /// Sends a group of commands, after discarding the unread responses to the previous one. The
    /// group must fit into the buffers of the connection, because nothing is read meanwhile.
    pub(super) async fn send(&mut self, commands: &[Vec<u8>]) -> Result<(), Error> {
        self.finish(&mut |_| Ok(())).await?;
        let mut lines = Vec::new();
        for command in commands {
            lines.extend([format!("{} ", self.sent).as_bytes(), command, b"\r\n"].concat());
            self.sent += 1;
        }
        self.pending = commands.len();
        self.stream.write(&lines).await
    }

    /// Reads the responses to a group. Returns for each command the text with which it was rejected.
    pub(super) async fn finish(&mut self, receive: Receiver<'_>) -> Result<Vec<Option<String>>, Error> {
        within(COMMAND_TIMEOUT, Box::pin(self.exchange(None, receive))).await
    }

    /// The commands of a group may complete in any order.
    async fn exchange(
        &mut self,
        mut answer: Option<String>,
        receive: Receiver<'_>,
    ) -> Result<Vec<Option<String>>, Error> {
        let first = self.sent - self.pending;
        let mut rejections = vec![Some(String::new()); self.pending];
        while self.pending > 0 {
            match self.read().await? {
                Response::Continue => {
                    let line = answer.take().ok_or(Error::Protocol("an unexpected continuation request"))?;
                    self.stream.write(line.as_bytes()).await?;
                }
                Response::Status { tag: Some(tag), status, text } => {
                    let number = str::from_utf8(&tag).ok().and_then(|tag| tag.parse::<usize>().ok());
                    let place = number.and_then(|number| rejections.get_mut(number.checked_sub(first)?));
                    *place.ok_or(Error::Protocol("an unknown tag"))? = (status != "OK").then_some(text);
                    self.pending -= 1;
                }
                Response::Status { status: "BYE", text, .. } => return Err(io::Error::other(text).into()),
                other => receive(other)?,
            }
        }
        Ok(rejections)
    }

    async fn read(&mut self) -> Result<Response, Error> {
        let mut bytes = Vec::new();
        let mut lines_left = LINES_MAX_BYTES;
        let mut literals_left = self.literals_max_bytes;
        loop {
            let start = bytes.len();
            lines_left -= (&mut self.stream.0).take(lines_left).read_until(b'\n', &mut bytes).await? as u64;
            let line = bytes.get(start..).unwrap_or_default();
            if !line.ends_with(b"\n") {
                let closed = io::Error::from(io::ErrorKind::UnexpectedEof).into();
                return Err(if lines_left == 0 {
                    Error::Protocol("a line that is too long")
                } else {
                    closed
                });
            }
            let Some((at, length)) = literal_length(line) else { break };
            let mut literal = (&mut self.stream.0).take(length);
            if let Some(left) = literals_left.checked_sub(length) {
                literals_left = left;
                // The rest of the response usually fits in too.
                bytes.reserve_exact(usize::try_from(length).unwrap_or(0) + 128);
                literal.read_to_end(&mut bytes).await?;
            } else {
                bytes.truncate(start + at);
                bytes.extend_from_slice(b"NIL");
                tokio::io::copy(&mut literal, &mut tokio::io::sink()).await?;
            }
        }
        Response::parse(bytes.into()).ok_or(Error::Protocol("a response that is not IMAP; check the port"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::pin;
    use std::task::{Context, Waker};
    use tokio::io::{AsyncWriteExt, BufReader, duplex};

    #[tokio::test]
    async fn a_logout_lasts_until_its_tagged_response() {
        let (near, mut server) = duplex(1024);
        let stream = Stream(BufReader::new(Box::new(near)));
        let client = Client { stream, sent: 0, pending: 0, literals_max_bytes: 0 };
        let mut logout = pin!(client.log_out());
        let mut context = Context::from_waker(Waker::noop());
        server.write_all(b"* BYE Logging out\r\n").await.unwrap();
        assert!(logout.as_mut().poll(&mut context).is_pending());
        server.write_all(b"0 OK Logout completed\r\n").await.unwrap();
        assert!(logout.as_mut().poll(&mut context).is_ready());
    }
}
