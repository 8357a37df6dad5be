//! The deletion of an account's rows, when a restore overtakes it.

use estafette_mailbox::{AccountRef, AccountState, Action, read};
use estafette_test_support::{Options, TestNode};
use estafette_types::ShardId;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_delayed_deletion_spares_a_restored_account() {
    let node = TestNode::start(Options::default()).await;
    let shard = ShardId(1);
    node.open_shard(shard).await;
    let (_, account) = node.create_example_domain(&[shard]).await;
    let at = AccountRef { shard, account };
    let locator = node.mail.locator();
    let state = || read::state(locator.store(), at).unwrap().unwrap();
    locator.mailbox(at, Action::Ensure, Vec::new()).await.unwrap();
    for has_arrived_before in [false, true] {
        let delete = Action::DeleteAccount { fence: Some(state().1) };
        if has_arrived_before {
            locator.remove(at, delete.clone()).await.unwrap();
            assert_eq!(state().0, AccountState::Gone);
        }
        // The ID of an installation is its time in ms.
        tokio::time::sleep(std::time::Duration::from_millis(2)).await;
        node.mail.start_empty(account, estafette_storage::now_ms()).await.unwrap();
        locator.remove(at, delete).await.unwrap();
        assert_eq!(state().0, AccountState::Live);
    }
    node.stop().await;
}
