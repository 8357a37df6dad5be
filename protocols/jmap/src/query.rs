//! Filters, sort orders and paging of `/query` and `/queryChanges` (RFC 8620 §5.5 and §5.6).

use crate::limits::{COMPARATORS_MAX, FILTER_NODES_MAX, FILTER_TEXT_MAX_BYTES, QUERY_IDS_MAX};
use crate::{Error, Fields, Id, Object, object};
use serde::Deserialize;
use serde_json::{Value, json};
use std::cmp::Ordering;
use std::collections::BTreeSet;
use unicode_normalization::UnicodeNormalization;

/// The only collation (RFC 5051).
pub const COLLATION: &str = "i;unicode-casemap";

/// The form of a text by which [`COLLATION`] compares it.
pub fn collation_key(text: &str) -> String {
    text.to_uppercase().nfkd().collect()
}

/// A filter over conditions of the type `C`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Filter<C> {
    /// All must match. Without operands, everything matches.
    And(Vec<Filter<C>>),
    /// One must match.
    Or(Vec<Filter<C>>),
    /// None may match.
    Not(Vec<Filter<C>>),
    /// One property of a filter condition.
    Is(C),
}

/// Reads the named property from a filter condition; `None` if it is unknown.
type Condition<'a, C> = &'a dyn Fn(&str, &mut Fields) -> Result<Option<C>, Error>;

fn unsupported(reason: impl ToString) -> Error {
    Error::new("unsupportedFilter", reason)
}

fn is_too_long(value: &Value) -> bool {
    match value {
        Value::String(text) => text.len() > FILTER_TEXT_MAX_BYTES,
        Value::Array(items) => items.len() > FILTER_NODES_MAX || items.iter().any(is_too_long),
        _ => false,
    }
}

impl<C> Filter<C> {
    /// Reads the argument `filter`. `condition` reads one property of a filter condition, and returns
    /// `None` for an unknown one.
    ///
    /// # Errors
    /// `invalidArguments` or `unsupportedFilter`.
    pub fn parse(arguments: &mut Fields, condition: Condition<'_, C>) -> Result<Filter<C>, Error> {
        let mut room = FILTER_NODES_MAX;
        Filter::node(arguments.or_default("filter")?, condition, &mut room)
    }

    fn node(mut node: Object, condition: Condition<'_, C>, room: &mut usize) -> Result<Filter<C>, Error> {
        let too_large = || unsupported(format!("a filter has at most {FILTER_NODES_MAX} conditions"));
        *room = room.checked_sub(node.len().max(1)).ok_or_else(too_large)?;
        if let Some(operator) = node.remove("operator") {
            let Some(Value::Array(operands)) = node.remove("conditions") else {
                return Err(Error::argument("filter", "an operator needs a list of conditions"));
            };
            let operands = operands.into_iter().map(|operand| match operand {
                Value::Object(operand) => Filter::node(operand, condition, room),
                _ => Err(Error::argument("filter", "a condition must be an object")),
            });
            let operands = operands.collect::<Result<_, _>>()?;
            return match operator.as_str() {
                Some("AND") => Ok(Filter::And(operands)),
                Some("OR") => Ok(Filter::Or(operands)),
                Some("NOT") => Ok(Filter::Not(operands)),
                _ => Err(Error::argument("filter", "the operator must be AND, OR or NOT")),
            };
        }
        if node.values().any(is_too_long) {
            return Err(unsupported("a text or a list in the filter is too long"));
        }
        let names: Vec<String> = node.keys().cloned().collect();
        let mut fields = Fields::arguments(node);
        let read = |name: &String| {
            let unknown = || unsupported(format!("the condition {name} is unknown"));
            condition(name, &mut fields)?.map(Filter::Is).ok_or_else(unknown)
        };
        names.iter().map(read).collect::<Result<_, _>>().map(Filter::And)
    }

    /// Evaluates the filter.
    pub fn matches(&self, test: &dyn Fn(&C) -> bool) -> bool {
        match self {
            Filter::And(all) => all.iter().all(|one| one.matches(test)),
            Filter::Or(all) => all.iter().any(|one| one.matches(test)),
            Filter::Not(all) => !all.iter().any(|one| one.matches(test)),
            Filter::Is(condition) => test(condition),
        }
    }

    /// Whether any of the conditions, wherever it stands, satisfies `test`.
    pub fn mentions(&self, test: &dyn Fn(&C) -> bool) -> bool {
        match self {
            Filter::And(all) | Filter::Or(all) | Filter::Not(all) => all.iter().any(|one| one.mentions(test)),
            Filter::Is(condition) => test(condition),
        }
    }

    /// The filters that must all match for this one to match.
    pub fn conjuncts(&self) -> Vec<&Filter<C>> {
        match self {
            Filter::And(all) => all.iter().flat_map(Filter::conjuncts).collect(),
            other => vec![other],
        }
    }
}

/// One criterion of a sort order. Unknown members are ignored, because some clients add their own.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Comparator {
    /// The property to compare.
    pub property: String,
    is_ascending: Option<bool>,
    collation: Option<String>,
    /// The argument of the keyword properties of emails (RFC 8621 §4.4.2).
    pub keyword: Option<String>,
}

impl Comparator {
    /// Reads the argument `sort`.
    ///
    /// # Errors
    /// `invalidArguments`, or `unsupportedSort` for a property that is not in `known`.
    pub fn parse(arguments: &mut Fields, known: &[&str]) -> Result<Vec<Comparator>, Error> {
        let all: Vec<Comparator> = arguments.or_default("sort")?;
        let reason = if all.len() > COMPARATORS_MAX {
            format!("a sort order has at most {COMPARATORS_MAX} comparators")
        } else if let Some(one) = all.iter().find(|one| !known.contains(&one.property.as_str())) {
            format!("cannot sort by {}", one.property)
        } else if all.iter().any(|one| one.collation.as_ref().is_some_and(|name| name != COLLATION)) {
            format!("the only collation is {COLLATION}")
        } else {
            return Ok(all);
        };
        Err(Error::new("unsupportedSort", reason))
    }

    /// Whether the smallest value comes first.
    pub fn is_ascending(&self) -> bool {
        self.is_ascending.unwrap_or(true)
    }

    /// Compares two objects by a sort order. `ascending` compares them by the comparator with the
    /// given index and property.
    pub fn compare(all: &[Comparator], ascending: impl Fn(usize, &str) -> Ordering) -> Ordering {
        let mut orders = all.iter().enumerate().map(|(index, one)| {
            let order = ascending(index, &one.property);
            if one.is_ascending() { order } else { order.reverse() }
        });
        orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    }
}

/// The part of the results that a `/query` asks for.
#[derive(Debug)]
pub struct Window {
    of: Id,
    position: i64,
    /// The number of the anchor, if it is a valid ID, and the offset.
    anchor: Option<(Option<u64>, i64)>,
    limit: Option<usize>,
    calculate_total: bool,
}

impl Window {
    /// Reads `position`, `anchor`, `anchorOffset`, `limit` and `calculateTotal`.
    ///
    /// # Errors
    /// `invalidArguments`.
    pub fn parse(arguments: &mut Fields, of: Id) -> Result<Window, Error> {
        let offset = arguments.or_default("anchorOffset")?;
        Ok(Window {
            of,
            position: arguments.or_default("position")?,
            anchor: arguments.take::<String>("anchor")?.map(|anchor| (of.parse(&anchor), offset)),
            limit: arguments.take("limit")?,
            calculate_total: arguments.or_default("calculateTotal")?,
        })
    }

    /// Starts collecting results. `total` is their number, if it is known without counting.
    pub fn page(self, total: Option<usize>) -> Page {
        Page { window: self, total, ids: Vec::new(), anchor_index: None }
    }

    /// Answers the call from all results.
    ///
    /// # Errors
    /// As [`Page::finish`].
    pub fn among(self, ids: &[u64], state: &str) -> Result<Object, Error> {
        let mut page = self.page(Some(ids.len()));
        let _ = ids.iter().all(|id| page.push(*id));
        page.finish(state)
    }
}

/// Collects the results of a query, and no more of them than its window needs.
#[derive(Debug)]
pub struct Page {
    window: Window,
    total: Option<usize>,
    ids: Vec<u64>,
    anchor_index: Option<usize>,
}

fn moved(index: usize, offset: i64) -> usize {
    let distance = usize::try_from(offset.unsigned_abs()).unwrap_or(usize::MAX);
    if offset < 0 { index.saturating_sub(distance) } else { index.saturating_add(distance) }
}

impl Page {
    fn limit(&self) -> usize {
        self.window.limit.map_or(QUERY_IDS_MAX, |limit| limit.min(QUERY_IDS_MAX))
    }

    /// The index of the first ID to return, once it is known.
    fn start(&self) -> Option<usize> {
        match self.window.anchor {
            Some((_, offset)) => Some(moved(self.anchor_index?, offset)),
            None if self.window.position < 0 => Some(moved(self.total?, self.window.position)),
            None => Some(moved(0, self.window.position)),
        }
    }

    /// Adds the next result. Returns whether further results are needed.
    pub fn push(&mut self, id: u64) -> bool {
        if self.window.anchor.is_some_and(|(anchor, _)| anchor == Some(id)) {
            self.anchor_index = Some(self.ids.len());
        }
        self.ids.push(id);
        (self.window.calculate_total && self.total.is_none())
            || self.start().is_none_or(|start| self.ids.len() < start.saturating_add(self.limit()))
    }

    /// Builds the response, after the last result or after [`Page::push`] has returned false.
    ///
    /// # Errors
    /// `anchorNotFound`.
    pub fn finish(mut self, state: &str) -> Result<Object, Error> {
        self.total = self.total.or(Some(self.ids.len()));
        let start = self.start().ok_or_else(|| Error::new("anchorNotFound", "the anchor is not a result"))?;
        let ids = self.window.of.list(self.ids.iter().copied().skip(start).take(self.limit()));
        let mut response =
            object(json!({"queryState": state, "canCalculateChanges": true, "position": start, "ids": ids}));
        if self.window.calculate_total {
            response.insert("total".to_owned(), self.total.into());
        }
        if self.window.limit != Some(self.limit()) {
            response.insert("limit".to_owned(), self.limit().into());
        }
        Ok(response)
    }
}

/// The arguments of `/queryChanges`, apart from the query.
#[derive(Debug)]
pub struct QueryChanges {
    of: Id,
    /// `sinceQueryState`.
    pub since: String,
    max: Option<usize>,
    /// Whether the response has the number of results.
    pub calculate_total: bool,
}

impl QueryChanges {
    /// Reads `sinceQueryState`, `maxChanges`, `calculateTotal`, and `upToId`, which has no effect.
    ///
    /// # Errors
    /// `invalidArguments`.
    pub fn parse(arguments: &mut Fields, of: Id) -> Result<QueryChanges, Error> {
        arguments.take::<String>("upToId")?;
        Ok(QueryChanges {
            of,
            since: arguments.require("sinceQueryState")?,
            max: arguments.take("maxChanges")?,
            calculate_total: arguments.or_default("calculateTotal")?,
        })
    }

    /// Builds the response. `touched` are all objects whose place in the results may have changed,
    /// and `created` those of them that did not exist. `results` must reach the last touched result.
    ///
    /// # Errors
    /// `tooManyChanges`.
    pub fn response(
        &self,
        state: &str,
        (touched, created): (&BTreeSet<u64>, &[u64]),
        (results, total): (&[u64], usize),
    ) -> Result<Object, Error> {
        let created: BTreeSet<u64> = created.iter().copied().collect();
        let removed = self.of.list(touched.difference(&created).copied());
        let added = results.iter().enumerate().filter(|(_, id)| touched.contains(id));
        let added: Vec<Value> =
            added.map(|(index, id)| json!({"id": self.of.of(*id), "index": index})).collect();
        if self.max.is_some_and(|max| removed.len() + added.len() > max) {
            return Err(Error::new("tooManyChanges", "there are more changes than maxChanges"));
        }
        let mut response = object(
            json!({"oldQueryState": self.since, "newQueryState": state, "removed": removed, "added": added}),
        );
        if self.calculate_total {
            response.insert("total".to_owned(), total.into());
        }
        Ok(response)
    }
}
