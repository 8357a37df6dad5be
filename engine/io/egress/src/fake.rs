//! A recursive resolver on loopback whose records a test sets. All TTLs are one minute.

use crate::{DnsSettings, EgressSettings, Error, Net};
use estafette_types::Networks;
use hickory_proto::op::{Message, OpCode, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use parking_lot::Mutex;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::task::JoinSet;

const TTL: u32 = 60;
const DATAGRAM_MAX_BYTES: usize = 1232;
const ALIASES_MAX: usize = 20;
const BIND_ATTEMPTS_MAX: usize = 100;

#[derive(Debug, Default)]
struct State {
    records: Vec<Record>,
    signed: Vec<Name>,
    failing: Vec<Name>,
    queries: usize,
}

/// A running name server. It stops when it is dropped.
#[derive(Debug)]
pub struct FakeDns {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
    _tasks: JoinSet<io::Result<()>>,
}

impl FakeDns {
    /// Starts a server without records, on a free UDP and TCP port.
    ///
    /// # Errors
    /// If no port is free.
    pub async fn start() -> io::Result<FakeDns> {
        for _ in 0..BIND_ATTEMPTS_MAX {
            let listener = TcpListener::bind("127.0.0.1:0").await?;
            let address = listener.local_addr()?;
            let Ok(socket) = UdpSocket::bind(address).await else { continue };
            let state = Arc::default();
            let mut tasks = JoinSet::new();
            tasks.spawn(serve_udp(socket, Arc::clone(&state)));
            tasks.spawn(serve_tcp(listener, Arc::clone(&state)));
            return Ok(FakeDns { address, state, _tasks: tasks });
        }
        Err(io::ErrorKind::AddrInUse.into())
    }

    /// Adds a record in zone file syntax, such as `MX 10 mx.example.org.` or `TXT "v=spf1 -all"`.
    ///
    /// # Panics
    /// If the record is malformed.
    pub fn add(&self, name: &str, record: &str) {
        let data = record
            .split_once(' ')
            .and_then(|(kind, data)| RData::try_from_str(kind.parse().ok()?, data).ok());
        assert!(data.is_some(), "malformed record: {record}");
        self.state.lock().records.extend(data.map(|data| Record::from_rdata(absolute(name), TTL, data)));
    }

    /// Removes the records of a name, and ends its failure.
    pub fn clear(&self, name: &str) {
        let name = absolute(name);
        let mut state = self.state.lock();
        state.records.retain(|record| record.name != name);
        state.failing.retain(|failing| *failing != name);
    }

    /// Sets the AD bit for all names at and below `zone`.
    pub fn sign(&self, zone: &str) {
        self.state.lock().signed.push(absolute(zone));
    }

    /// Answers SERVFAIL for all names at and below `name`.
    pub fn fail(&self, name: &str) {
        self.state.lock().failing.push(absolute(name));
    }

    /// Returns the number of queries so far.
    pub fn queries(&self) -> usize {
        self.state.lock().queries
    }

    /// Returns settings that name this server as the only resolver.
    pub fn settings(&self) -> DnsSettings {
        DnsSettings { resolvers: vec![self.address], ..DnsSettings::default() }
    }

    /// Returns a [`Net`] that uses this server, and may connect to loopback and private networks.
    ///
    /// # Errors
    /// As [`Net::new`].
    pub fn net(&self) -> Result<Net, Error> {
        let egress = EgressSettings { allow_networks: Networks::private(), ..EgressSettings::default() };
        Net::new(&self.settings(), &egress)
    }
}

fn absolute(name: &str) -> Name {
    let mut name = Name::from_ascii(name).unwrap_or_default();
    name.set_fqdn(true);
    name
}

impl State {
    fn respond(&mut self, request: &[u8]) -> Option<Message> {
        let request = Message::from_vec(request).ok()?;
        let query = request.queries.first()?;
        self.queries += 1;
        let mut response = Message::response(request.metadata.id, OpCode::Query);
        response.add_query(query.clone());
        response.metadata.recursion_available = true;
        response.metadata.authentic_data = request.metadata.authentic_data;
        let mut name = query.name.clone();
        for _ in 0..ALIASES_MAX {
            response.metadata.authentic_data &= self.signed.iter().any(|zone| zone.zone_of(&name));
            if self.failing.iter().any(|zone| zone.zone_of(&name)) {
                response.metadata.response_code = ResponseCode::ServFail;
            } else if !name.is_root() && !self.records.iter().any(|record| name.zone_of(&record.name)) {
                response.metadata.response_code = ResponseCode::NXDomain;
            }
            let kinds = [query.query_type, RecordType::CNAME];
            let is_wanted = |record: &&Record| record.name == name && kinds.contains(&record.record_type());
            let found: Vec<Record> = self.records.iter().filter(is_wanted).cloned().collect();
            response.add_answers(found.clone());
            match found.first().map(|record| &record.data) {
                Some(RData::CNAME(target)) if query.query_type != RecordType::CNAME => {
                    name = target.0.clone()
                }
                _ => break,
            }
        }
        Some(response)
    }
}

async fn serve_udp(socket: UdpSocket, state: Arc<Mutex<State>>) -> io::Result<()> {
    let mut buffer = vec![0; DATAGRAM_MAX_BYTES];
    loop {
        let (length, client) = socket.recv_from(&mut buffer).await?;
        let Some(response) = state.lock().respond(buffer.get(..length).unwrap_or_default()) else { continue };
        let mut bytes = response.to_vec().map_err(io::Error::other)?;
        if bytes.len() > DATAGRAM_MAX_BYTES {
            bytes = response.truncate().to_vec().map_err(io::Error::other)?;
        }
        socket.send_to(&bytes, client).await?;
    }
}

async fn serve_tcp(listener: TcpListener, state: Arc<Mutex<State>>) -> io::Result<()> {
    loop {
        // A client that gives up does not end the server.
        answer_stream(listener.accept().await?.0, &state).await.ok();
    }
}

async fn answer_stream(mut stream: TcpStream, state: &Mutex<State>) -> io::Result<()> {
    let mut request = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut request).await?;
    let Some(response) = state.lock().respond(&request) else { return Ok(()) };
    let bytes = response.to_vec().map_err(io::Error::other)?;
    stream.write_u16(u16::try_from(bytes.len()).map_err(io::Error::other)?).await?;
    stream.write_all(&bytes).await
}
