//! Tests of calls between nodes that are connected in memory.

use super::*;
use crate::{Handlers, Network};
use estafette_directory::DirectoryMachine;
use estafette_raft::{Call, GroupClient, GroupId, Node, Timeouts};
use estafette_storage::Store;
use tempfile::TempDir;

const TIMEOUT: Duration = Duration::from_millis(50);
const SUBTRACT: PeerCall<u64, Option<u64>> = PeerCall::new("subtract", Channel::Entries, TIMEOUT);
const SAME_NAME: PeerCall<String, ()> = PeerCall::new("subtract", Channel::Entries, TIMEOUT);

/// A node's ID, and the handlers of the nodes 0 to 2.
struct Memory(usize, Arc<[Handlers; 3]>);

impl Network for Memory {
    fn local_node(&self) -> Option<NodeId> {
        Some(NodeId(self.0 as u64))
    }

    fn nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }

    fn set_nodes(&self, _: Vec<(NodeId, String)>) {}

    fn is_connected(&self, _: NodeId) -> bool {
        true
    }

    fn send(&self, to: NodeId, _: Channel, request: Vec<Bytes>) -> Call {
        match self.1.get(usize::try_from(to.0).unwrap()) {
            Some(handlers) => handlers.dispatch(NodeId(self.0 as u64), &request.concat()).map(Ok).boxed(),
            None => Box::pin(async { Err(TransportError::NotSent) }),
        }
    }

    fn handlers(&self) -> &Handlers {
        &self.1[self.0]
    }
}

/// Three nodes, each of which subtracts the request from its ID.
async fn nodes() -> ([Arc<Peers>; 3], TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(&folder.path().join("store"), Default::default()).unwrap();
    let settings = estafette_raft::Settings::new(folder.path().join("snapshots"));
    let raft = Arc::new(Node::start(store, NodeId(1), settings).unwrap());
    let machine = DirectoryMachine::default();
    let handlers = Arc::default();
    let directory = machine.view();
    let control = raft.open(GroupId::CONTROL, Box::new(machine)).await.unwrap();
    let nodes = std::array::from_fn(|id| {
        let network = Arc::new(Memory(id, Arc::clone(&handlers)));
        let control = GroupClient::new(control.clone(), Timeouts::default());
        let peers =
            Peers::new(&crate::Settings::default(), network, Arc::clone(&raft), control, directory.clone());
        peers.serve(SUBTRACT, &peers, |peers, _, number| async move { peers.id().0.checked_sub(number) });
        peers
    });
    raft.shutdown().await;
    (nodes, folder)
}

#[tokio::test]
async fn a_request_reaches_only_the_live_handler_of_its_call() {
    const ECHO: PeerCall<AsJson<Vec<u8>>, (NodeId, Vec<u8>)> = PeerCall::new("sub", Channel::Bulk, TIMEOUT);
    let ([_, one, two], _folder) = nodes().await;
    let owner = Arc::new(());
    let echo = async || one.call(ECHO, two.id(), &AsJson(vec![0, 7])).await;
    assert_eq!(echo().await, Err(CallError::Unsupported));
    two.serve(ECHO, &owner, |_, from, request| async move { (from, request.0) });
    assert_eq!(echo().await, Ok((one.id(), vec![0, 7])));
    drop(owner);
    assert_eq!(echo().await, Err(CallError::Unsupported));
    assert_eq!(one.call(SAME_NAME, two.id(), &String::new()).await, Err(CallError::Unsupported));
    assert_eq!(one.call(SUBTRACT, NodeId(9), &0).await, Err(TransportError::NotSent.into()));
    assert_eq!(two.network().handlers().dispatch(one.id(), b"").await, "");
}

#[tokio::test]
async fn the_timeout_applies_to_other_nodes() {
    const SLOW: PeerCall<(), ()> = PeerCall::new("slow", Channel::Urgent, TIMEOUT);
    let ([_, one, two], _folder) = nodes().await;
    one.serve_blocking(SLOW, &one, |_, ()| std::thread::sleep(TIMEOUT * 2));
    two.serve(SLOW, &two, |_, _, ()| std::future::pending());
    assert_eq!(one.call(SLOW, one.id(), &()).await, Ok(()));
    assert_eq!(one.call(SLOW, two.id(), &()).await, Err(CallError::TimedOut));
}

#[tokio::test]
async fn calls_to_several_nodes_pass_over_those_without_a_response() {
    let ([_zero, one, _two], _folder) = nodes().await;
    let all = || [9, 0, 1, 2].map(NodeId).to_vec();
    assert_eq!(one.call_all(SUBTRACT, all(), &1).await, (vec![None, Some(0), Some(1)], vec![NodeId(9)]));
    assert_eq!(one.call_any(SUBTRACT, all(), &1).await, Some(0));
    assert_eq!(one.call_any(SUBTRACT, all(), &3).await, None);
}

#[cfg(debug_assertions)]
#[tokio::test]
#[should_panic = "declared twice"]
async fn a_name_has_one_declaration() {
    let ([node, ..], _folder) = nodes().await;
    node.serve(SAME_NAME, &node, |_, _, _| async {});
}

#[cfg(debug_assertions)]
#[tokio::test]
#[should_panic = "outlasts its lane"]
async fn a_timeout_fits_its_lane() {
    let ([node, ..], _folder) = nodes().await;
    node.serve(PeerCall::new("long", Channel::Entries, Duration::from_secs(25)), &node, |_, _, ()| async {});
}
