//! Encodes the purpose of a request in the 64 bits of `user_data` that its completions return.

/// The purpose of a request. The number is a key into one of the driver's tables, and is not reused
/// before the request's last completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token {
    /// The poll of the thread's eventfd.
    EventFd,
    /// An accept on a listener.
    Accept(usize),
    /// A receive on a socket.
    Recv(usize),
    /// A copying send on a socket.
    Send(usize),
    /// A zero-copy send.
    ZeroCopy(usize),
    /// The shutdown of a socket's sending side.
    End(usize),
    /// The installation of an adopted socket.
    Adopt(usize),
    /// A request whose completion is ignored.
    Ignored,
}

impl Token {
    pub(super) fn encode(self) -> u64 {
        let (kind, key) = match self {
            Token::EventFd => (0_u64, 0),
            Token::Accept(key) => (1, key),
            Token::Recv(key) => (2, key),
            Token::Send(key) => (3, key),
            Token::ZeroCopy(key) => (4, key),
            Token::End(key) => (5, key),
            Token::Adopt(key) => (6, key),
            Token::Ignored => (7, 0),
        };
        kind << 56 | key as u64
    }

    pub(super) fn decode(data: u64) -> Token {
        let key = usize::try_from(data & ((1 << 56) - 1)).unwrap_or(usize::MAX);
        match data >> 56 {
            0 => Token::EventFd,
            1 => Token::Accept(key),
            2 => Token::Recv(key),
            3 => Token::Send(key),
            4 => Token::ZeroCopy(key),
            5 => Token::End(key),
            6 => Token::Adopt(key),
            _ => Token::Ignored,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_round_trip() {
        let key = 0xABCD_EF01;
        for token in [
            Token::EventFd,
            Token::Accept(key),
            Token::Recv(key),
            Token::Send(key),
            Token::ZeroCopy(key),
            Token::End(key),
            Token::Adopt(key),
            Token::Ignored,
        ] {
            assert_eq!(Token::decode(token.encode()), token);
        }
    }
}
