//! Faults that send signals to the server process.

use crate::error::Stop;
use crate::node::Node;
use crate::world::{World, until};
use std::time::Duration;

/// Inverse probability that the node is killed again during startup.
const AGAIN_ONE_IN: u64 = 3;

pub(super) async fn kill(world: &mut World, node: Node) -> Result<Node, Stop> {
    let load = world.load(&node)?;
    world.some_time(&load).await;
    node.kill();
    world.end_load(load).await;
    while world.random.one_in(AGAIN_ONE_IN) {
        let data = world.data.clone();
        let mut process = world.plan(&data).spawn()?;
        let ms = world.random.within(0..400);
        tokio::time::sleep(Duration::from_millis(ms)).await;
        process.kill();
    }
    let mut node = world.start("after SIGKILL").await?;
    world.verify(&mut node).await?;
    Ok(node)
}

pub(super) async fn term(world: &mut World, node: Node) -> Result<Node, Stop> {
    let load = world.load(&node)?;
    world.some_time(&load).await;
    let ended = node.stop().await;
    world.end_load(load).await;
    ended?;
    let mut node = world.start("after SIGTERM").await?;
    world.verify(&mut node).await?;
    Ok(node)
}

pub(super) async fn pause(world: &mut World, mut node: Node) -> Result<Node, Stop> {
    let load = world.load(&node)?;
    for _ in 0..world.random.within(1..4) {
        world.some_time(&load).await;
        node.pause();
        let ms = world.random.within(10..3000);
        tokio::time::sleep(Duration::from_millis(ms)).await;
        node.go_on();
    }
    let before = load.acknowledged();
    let served = until(Duration::from_secs(20), || load.acknowledged() > before).await;
    world.end_load(load).await;
    node.alive()?;
    if !served {
        let answers = node.log();
        return Err(crate::finding::Finding::NoService { after: "within 20 s of a pause", answers }.into());
    }
    world.verify(&mut node).await?;
    Ok(node)
}
