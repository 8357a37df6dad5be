//! The mailbox hierarchy of an account, for LIST and LSUB.
//!
//! The tree contains every ancestor of every name, even one that is not a mailbox. Names are
//! sorted, so a parent precedes its children.

use super::cost;
use super::request::MailboxInfo;
use crate::codec::command::Mailbox;
use crate::codec::pattern::Pattern;
use estafette_types::FolderNaming;
use std::collections::BTreeMap;

/// The cost of one word of a pattern for one byte of a name.
const MATCH_COST: usize = 2;
/// The cost of the responses for one name, without the name itself.
const RESPONSE_COST: usize = 1_500;

/// A node of the hierarchy.
#[derive(Debug, Default)]
pub(crate) struct Named<'a> {
    /// The mailbox of this name, or the subscription to it.
    pub(crate) info: Option<&'a MailboxInfo>,
    /// There are mailboxes below it.
    pub(crate) has_children: bool,
    /// Whether the name matches the selection options.
    pub(crate) chosen: bool,
    /// Whether a descendant matches them.
    pub(crate) chosen_below: bool,
    /// The index of its own entry in the list, or else of that of a descendant.
    source: usize,
}

#[derive(Debug)]
pub(crate) struct Names<'a> {
    nodes: BTreeMap<&'a str, Named<'a>>,
}

/// Gives the mailboxes the names that the client sees, because a prefix changes the hierarchy.
pub(crate) fn with_client_names(mailboxes: Vec<MailboxInfo>, naming: &FolderNaming) -> Vec<MailboxInfo> {
    if naming.is_default() {
        return mailboxes;
    }
    let renamed =
        |info: MailboxInfo| Some(MailboxInfo { name: Mailbox::new(&info.name.to_client(naming))?, ..info });
    mailboxes.into_iter().filter_map(renamed).collect()
}

impl<'a> Names<'a> {
    /// Builds the tree. `choose` applies the selection options.
    pub(crate) fn new(
        mailboxes: &'a [MailboxInfo],
        delimiter: char,
        choose: impl Fn(&MailboxInfo) -> bool,
    ) -> Names<'a> {
        let mut nodes: BTreeMap<&str, Named<'_>> = BTreeMap::new();
        for (source, info) in mailboxes.iter().enumerate() {
            let name = info.name.as_str();
            let chosen = choose(info);
            let node = nodes.entry(name).or_default();
            node.info = Some(info);
            node.chosen = chosen;
            node.source = source;
            for (end, _) in name.match_indices(delimiter).filter(|(end, _)| *end > 0) {
                let Some(level) = name.get(..end) else { continue };
                let above = nodes.entry(level).or_insert(Named { source, ..Named::default() });
                above.has_children |= info.id.is_some();
                above.chosen_below |= chosen;
            }
        }
        Names { nodes }
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Named<'a>> {
        self.nodes.get(name)
    }
}

/// A node of a [`Walk`]. Its name is the first `length` bytes of that of the entry `source`.
#[derive(Clone, Copy, Debug)]
struct Node {
    source: usize,
    length: usize,
    has_children: bool,
    chosen: bool,
    chosen_below: bool,
    matches: bool,
    /// Whether a chosen descendant matches no pattern.
    above_unmatched: bool,
}

impl Node {
    fn name(self, mailboxes: &[MailboxInfo]) -> &str {
        mailboxes.get(self.source).and_then(|info| info.name.as_str().get(..self.length)).unwrap_or_default()
    }
}

/// A name that matches a pattern.
pub(crate) struct Match<'a> {
    pub(crate) name: &'a str,
    pub(crate) node: Named<'a>,
    /// Whether a chosen descendant matches no pattern. It is false unless the walk is recursive.
    pub(crate) above_unmatched: bool,
}

/// A search of the hierarchy that proceeds in steps, because its time is the product of the names and
/// the patterns. A first pass tests each name, and a second one reports the matches.
#[derive(Debug, Default)]
pub(crate) struct Walk {
    mailboxes: Vec<MailboxInfo>,
    nodes: Vec<Node>,
    patterns: Vec<Pattern>,
    delimiter: char,
    is_recursive: bool,
    /// The number of nodes that each pass has finished.
    tested: usize,
    reported: usize,
    /// The cost of testing one byte of a name.
    byte_cost: usize,
    cost_left: usize,
}

impl Walk {
    /// `choose` applies the selection options. `is_recursive` asks for [`Match::above_unmatched`].
    pub(crate) fn new(
        mailboxes: Vec<MailboxInfo>,
        patterns: Vec<Pattern>,
        delimiter: char,
        is_recursive: bool,
        choose: impl Fn(&MailboxInfo) -> bool,
    ) -> Walk {
        let detach = |(name, named): (&str, Named<'_>)| Node {
            source: named.source,
            length: name.len(),
            has_children: named.has_children,
            chosen: named.chosen,
            chosen_below: named.chosen_below,
            matches: false,
            above_unmatched: false,
        };
        let nodes: Vec<Node> =
            Names::new(&mailboxes, delimiter, choose).nodes.into_iter().map(detach).collect();
        let byte_cost = patterns.iter().map(Pattern::words).sum::<usize>() * MATCH_COST + cost::TEXT_BYTE;
        let cost_left = nodes.iter().map(|node| test_cost(node, byte_cost) + report_cost(node)).sum();
        Walk {
            mailboxes,
            nodes,
            patterns,
            delimiter,
            is_recursive,
            tested: 0,
            reported: 0,
            byte_cost,
            cost_left,
        }
    }

    /// The estimated cost of the next step.
    pub(crate) fn cost(&self) -> usize {
        self.cost_left.min(cost::LONG_STEP)
    }

    /// Does one step, which reports matches in the order of their names. Returns true at the end.
    pub(crate) fn step(&mut self, mut report: impl FnMut(Match<'_>)) -> bool {
        let mut spent = 0;
        while spent < cost::LONG_STEP {
            if let Some(node) = self.nodes.get(self.tested).copied() {
                spent += test_cost(&node, self.byte_cost);
                self.test(node);
                self.tested += 1;
                continue;
            }
            let Some(node) = self.nodes.get(self.reported).copied() else { return true };
            spent += report_cost(&node);
            self.reported += 1;
            if node.matches {
                let Node { source, length, has_children, chosen, chosen_below, above_unmatched, .. } = node;
                let info = self.mailboxes.get(source).filter(|info| info.name.as_str().len() == length);
                let named = Named { info, has_children, chosen, chosen_below, source };
                report(Match { name: node.name(&self.mailboxes), node: named, above_unmatched });
            }
        }
        self.cost_left = self.cost_left.saturating_sub(spent);
        false
    }

    /// Tests the next node of the first pass.
    fn test(&mut self, node: Node) {
        let name = node.name(&self.mailboxes);
        let matches = self.patterns.iter().any(|pattern| pattern.matches(name));
        if let Some(node) = self.nodes.get_mut(self.tested) {
            node.matches = matches;
        }
        if matches || !node.chosen || !self.is_recursive {
            return;
        }
        for ancestor in name.match_indices(self.delimiter).filter_map(|(end, _)| name.get(..end)) {
            let index = self.nodes.binary_search_by(|node| node.name(&self.mailboxes).cmp(ancestor));
            if let Some(node) = index.ok().and_then(|index| self.nodes.get_mut(index)) {
                node.above_unmatched = true;
            }
        }
    }
}

fn test_cost(node: &Node, byte_cost: usize) -> usize {
    (node.length + 1) * byte_cost
}

fn report_cost(node: &Node) -> usize {
    RESPONSE_COST + node.length * cost::TEXT_BYTE
}
