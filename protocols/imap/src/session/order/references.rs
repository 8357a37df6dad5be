//! The REFERENCES threading algorithm. The steps are numbered as in RFC 5256 §3.

use super::Summary;
use crate::codec::order::ThreadItem;
use estafette_types::Uid;
use foldhash::fast::RandomState;
use std::collections::HashMap;

/// The average number of ancestors per message that the tests for loops may visit. Beyond it, a link
/// that needs the test is not made.
const LOOP_STEPS_PER_MESSAGE: usize = 1000;

/// Threads messages, which come by ascending UID.
pub(super) fn threads(messages: &[Summary]) -> Vec<ThreadItem<Uid>> {
    let mut forest = Forest::pruned(&Links::of(messages).containers);
    forest.sort();
    forest.merge_subjects();
    forest.sort();
    forest.items()
}

/// A message, or a dummy for an ID that is only referred to.
#[derive(Clone, Copy, Default)]
struct Container<'a> {
    message: Option<&'a Summary>,
    parent: Option<usize>,
    children: usize,
}

/// Step 1: the containers with their parents. The links never form a loop.
struct Links<'a> {
    containers: Vec<Container<'a>>,
    by_id: HashMap<u64, usize, RandomState>,
    steps_left: usize,
}

impl<'a> Links<'a> {
    fn of(messages: &'a [Summary]) -> Links<'a> {
        let steps_left = messages.len().saturating_mul(LOOP_STEPS_PER_MESSAGE);
        // Most references name a message of the mailbox, so there are few dummies.
        let expected = messages.len() + messages.len() / 4;
        let by_id = HashMap::with_capacity_and_hasher(expected, RandomState::default());
        let mut links = Links { containers: Vec::with_capacity(expected), by_id, steps_left };
        for message in messages {
            // A message without an ID, or with that of an earlier one, cannot be referred to.
            let named = message.message_id.map(|id| links.named(id));
            let own = named.filter(|own| links.get(*own).message.is_none()).unwrap_or_else(|| links.add());
            links.update(own, |container| container.message = Some(message));
            let mut parent = None;
            for id in &message.references {
                let child = links.named(*id);
                links.link(parent, child);
                parent = Some(child);
            }
            // The message's own header overrides what the headers of others imply.
            if links.get(own).parent != parent {
                links.unlink(own);
                links.link(parent, own);
            }
        }
        links
    }

    fn get(&self, index: usize) -> Container<'a> {
        self.containers.get(index).copied().unwrap_or_default()
    }

    fn update(&mut self, index: usize, change: impl FnOnce(&mut Container<'a>)) {
        if let Some(container) = self.containers.get_mut(index) {
            change(container);
        }
    }

    fn add(&mut self) -> usize {
        self.containers.push(Container::default());
        self.containers.len() - 1
    }

    fn named(&mut self, id: u64) -> usize {
        let next = self.containers.len();
        let index = *self.by_id.entry(id).or_insert(next);
        if index == next { self.add() } else { index }
    }

    /// Makes a link, unless the child has a parent or the link might close a loop.
    fn link(&mut self, parent: Option<usize>, child: usize) {
        let Some(parent) = parent.filter(|parent| *parent != child) else { return };
        let below = self.get(child);
        if below.parent.is_some() {
            return;
        }
        let mut ancestor = self.get(parent).parent.filter(|_| below.children > 0);
        while let Some(index) = ancestor {
            if index == child || self.steps_left == 0 {
                return;
            }
            self.steps_left -= 1;
            ancestor = self.get(index).parent;
        }
        self.update(child, |container| container.parent = Some(parent));
        self.update(parent, |container| container.children += 1);
    }

    fn unlink(&mut self, child: usize) {
        if let Some(parent) = self.get(child).parent {
            self.update(parent, |container| container.children -= 1);
            self.update(child, |container| container.parent = None);
        }
    }
}

/// The threads. Only a root can be a dummy, and it then has at least two children.
struct Forest<'a> {
    /// The message of each node; `None` for a dummy.
    messages: Vec<Option<&'a Summary>>,
    children: Vec<Vec<usize>>,
    roots: Vec<usize>,
}

impl<'a> Forest<'a> {
    /// Steps 2 and 3: hangs each message under its nearest ancestor that is a message or a root.
    fn pruned(containers: &[Container<'a>]) -> Forest<'a> {
        let mut forest = Forest {
            messages: containers.iter().map(|container| container.message).collect(),
            children: vec![Vec::new(); containers.len()],
            roots: Vec::new(),
        };
        // A dummy that has been passed points to the end of its path, so no path is walked twice.
        let mut parents: Vec<Option<usize>> = containers.iter().map(|container| container.parent).collect();
        let mut passed = Vec::new();
        for (index, container) in containers.iter().enumerate() {
            let (Some(mut anchor), Some(_)) = (container.parent, container.message) else { continue };
            while let (None, Some(&Some(above))) = (forest.message(anchor), parents.get(anchor)) {
                passed.push(anchor);
                anchor = above;
            }
            for dummy in passed.drain(..) {
                if let Some(parent) = parents.get_mut(dummy) {
                    *parent = Some(anchor);
                }
            }
            forest.adopt(anchor, [index]);
        }
        for (index, container) in containers.iter().enumerate().filter(|(_, one)| one.parent.is_none()) {
            match (container.message, forest.children(index)) {
                (None, []) => {}
                (None, &[only]) => forest.roots.push(only),
                _ => forest.roots.push(index),
            }
        }
        forest
    }

    fn message(&self, node: usize) -> Option<&'a Summary> {
        self.messages.get(node).copied().flatten()
    }

    fn children(&self, node: usize) -> &[usize] {
        self.children.get(node).map_or(&[], Vec::as_slice)
    }

    fn adopt(&mut self, parent: usize, new: impl IntoIterator<Item = usize>) {
        if let Some(children) = self.children.get_mut(parent) {
            children.extend(new);
        }
    }

    /// The message that gives a thread its date and subject: for a dummy, the first child.
    fn leader(&self, root: usize) -> Option<&'a Summary> {
        self.message(root).or_else(|| self.message(*self.children(root).first()?))
    }

    /// Steps 4 and 6.
    fn sort(&mut self) {
        let messages = &self.messages;
        for children in &mut self.children {
            children.sort_unstable_by_key(|child| messages.get(*child).copied().flatten().map(Summary::rank));
        }
        let mut roots = std::mem::take(&mut self.roots);
        roots.sort_by_cached_key(|root| self.leader(*root).map(Summary::rank));
        self.roots = roots;
    }

    /// Step 5: joins the threads that have the same base subject.
    fn merge_subjects(&mut self) {
        let subject_of = |root: &usize| (*root, self.leader(*root).map_or("", Summary::subject));
        let roots: Vec<(usize, &str)> = self.roots.iter().map(subject_of).collect();
        let mut table = HashMap::with_capacity_and_hasher(roots.len(), RandomState::default());
        for &(root, subject) in roots.iter().filter(|(_, subject)| !subject.is_empty()) {
            let head = table.entry(subject).or_insert(root);
            let is_better = match (self.message(*head), self.message(root)) {
                (None, _) => false,
                (Some(_), None) => true,
                (Some(head), Some(current)) => head.is_reply && !current.is_reply,
            };
            if is_better {
                *head = root;
            }
        }
        self.roots.clear();
        for (root, subject) in roots {
            let Some(head) = table.get_mut(subject) else {
                self.roots.push(root);
                continue;
            };
            match (self.message(*head), self.message(root)) {
                _ if *head == root => {}
                (_, None) => {
                    let orphans = self.children(root).to_vec();
                    self.adopt(*head, orphans);
                }
                (Some(first), Some(current)) if first.is_reply || !current.is_reply => {
                    self.messages.push(None);
                    self.children.push(vec![*head, root]);
                    *head = self.messages.len() - 1;
                }
                _ => self.adopt(*head, [root]),
            }
        }
        self.roots.extend(table.into_values());
    }

    /// An only child continues the list of its parent. Siblings each get a list of their own.
    fn items(&self) -> Vec<ThreadItem<Uid>> {
        let mut items = Vec::new();
        // `Some` opens the list of a node, and `None` closes one.
        let mut stack: Vec<Option<usize>> = self.roots.iter().rev().copied().map(Some).collect();
        while let Some(next) = stack.pop() {
            let Some(mut node) = next else {
                items.push(ThreadItem::Close);
                continue;
            };
            items.push(ThreadItem::Open);
            loop {
                items.extend(self.message(node).map(|message| ThreadItem::Message(message.uid)));
                let &[only] = self.children(node) else { break };
                node = only;
            }
            stack.push(None);
            stack.extend(self.children(node).iter().rev().copied().map(Some));
        }
        items
    }
}
