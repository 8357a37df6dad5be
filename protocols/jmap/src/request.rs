//! The request object (RFC 8620 §3.3), and references to earlier results (§3.7).

use crate::limits::{CALLS_MAX, REQUEST_MAX_BYTES, REQUEST_VALUES_MAX, weight};
use crate::patch::unescape;
use crate::{Budget, CreatedIds, Error, Object, Problem};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

/// The longest method name or call ID, in bytes.
const NAME_MAX_BYTES: usize = 1024;
/// The most result references in one call. Each may traverse a whole response.
const REFERENCES_MAX: usize = 16;
/// The longest path of a result reference, in bytes.
const PATH_MAX_BYTES: usize = 512;

/// A capability that the server supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capability {
    /// RFC 8620.
    Core,
    /// Mailboxes, threads, emails and search snippets (RFC 8621 §1.3.1).
    Mail,
    /// Identities and submissions (RFC 8621 §1.3.2).
    Submission,
    /// The vacation response (RFC 8621 §1.3.3).
    Vacation,
    /// RFC 9425.
    Quota,
    /// Read receipts (RFC 9007).
    Mdn,
    /// The methods that this server adds for its webmail.
    Webmail,
    /// The server's key for Web Push (RFC 9749). It belongs to no account.
    WebPush,
}

impl Capability {
    /// All capabilities.
    pub const ALL: [Capability; 8] = [
        Capability::Core,
        Capability::Mail,
        Capability::Submission,
        Capability::Vacation,
        Capability::Quota,
        Capability::Mdn,
        Capability::Webmail,
        Capability::WebPush,
    ];

    /// The identifier in `using` and in the session object.
    pub fn uri(self) -> &'static str {
        match self {
            Capability::Core => "urn:ietf:params:jmap:core",
            Capability::Mail => "urn:ietf:params:jmap:mail",
            Capability::Submission => "urn:ietf:params:jmap:submission",
            Capability::Vacation => "urn:ietf:params:jmap:vacationresponse",
            Capability::Quota => "urn:ietf:params:jmap:quota",
            Capability::Mdn => "urn:ietf:params:jmap:mdn",
            Capability::Webmail => "urn:estafette:jmap:webmail",
            Capability::WebPush => "urn:ietf:params:jmap:webpush-vapid",
        }
    }
}

/// A method call or its response (RFC 8620 §3.2).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invocation {
    /// The name of the method, or `error`.
    pub name: String,
    /// The arguments.
    pub arguments: Object,
    /// The ID that the client gave the call.
    pub id: String,
}

impl Serialize for Invocation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (&self.name, &self.arguments, &self.id).serialize(serializer)
    }
}

/// A request to the API endpoint.
#[derive(Clone, Debug)]
pub struct Request {
    /// The capabilities that the client uses. They always include the core, which aerc leaves out.
    pub using: Vec<Capability>,
    /// The method calls, in order.
    pub calls: Vec<Invocation>,
    /// The creation IDs of earlier requests. If present, the response has them too.
    pub created_ids: Option<CreatedIds>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Wire {
    using: Vec<String>,
    method_calls: Vec<(String, Object, String)>,
    created_ids: Option<CreatedIds>,
}

/// Counts the commas and opening brackets outside strings. Each value but the first follows one.
fn count_values(json: &[u8]) -> usize {
    let mut count = 0;
    let mut in_string = false;
    let mut is_escaped = false;
    for byte in json {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = in_string,
            b'"' => in_string = !in_string,
            b',' | b'[' | b'{' if !in_string => count += 1,
            _ => {}
        }
    }
    count
}

impl Request {
    /// Parses the body of a request.
    ///
    /// # Errors
    /// `notJSON`, `notRequest`, `unknownCapability` or `limit`.
    pub fn parse(body: &[u8]) -> Result<Request, Problem> {
        if body.len() > REQUEST_MAX_BYTES || count_values(body) > REQUEST_VALUES_MAX {
            let detail =
                format!("a request has at most {REQUEST_MAX_BYTES} bytes and {REQUEST_VALUES_MAX} values");
            return Err(Problem::limit(400, "maxSizeRequest", detail));
        }
        let value: Value =
            serde_json::from_slice(body).map_err(|error| Problem::request("notJSON", error))?;
        if !value.is_object() {
            return Err(Problem::request("notRequest", "the request is not a JSON object"));
        }
        let wire: Wire =
            serde_json::from_value(value).map_err(|error| Problem::request("notRequest", error))?;
        if wire.method_calls.len() > CALLS_MAX {
            let detail = format!("a request has at most {CALLS_MAX} method calls");
            return Err(Problem::limit(400, "maxCallsInRequest", detail));
        }
        if wire.method_calls.iter().any(|(name, _, id)| name.len().max(id.len()) > NAME_MAX_BYTES) {
            return Err(Problem::request("notRequest", "a method name or call ID is too long"));
        }
        if wire.created_ids.as_ref().is_some_and(CreatedIds::has_long_id) {
            return Err(Problem::request("notRequest", "an ID in createdIds is too long"));
        }
        let capability = |uri: &String| {
            let unknown = || Problem::request("unknownCapability", format!("{uri} is not supported"));
            Capability::ALL.into_iter().find(|known| known.uri() == uri).ok_or_else(unknown)
        };
        let calls =
            wire.method_calls.into_iter().map(|(name, arguments, id)| Invocation { name, arguments, id });
        Ok(Request {
            using: wire
                .using
                .iter()
                .map(capability)
                .chain([Ok(Capability::Core)])
                .collect::<Result<_, _>>()?,
            calls: calls.collect(),
            created_ids: wire.created_ids,
        })
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Reference {
    result_of: String,
    name: String,
    path: String,
}

/// Replaces each argument `#name` with `name` and the value that it refers to in `responses`.
///
/// # Errors
/// `invalidResultReference`; `invalidArguments` if both forms are present; `requestTooLarge`.
pub fn resolve_references(
    arguments: &mut Object,
    responses: &[Invocation],
    budget: &Budget,
) -> Result<(), Error> {
    let references: Vec<(String, String)> =
        arguments.keys().filter_map(|key| Some((key.clone(), key.strip_prefix('#')?.to_owned()))).collect();
    if references.len() > REFERENCES_MAX {
        return Err(Error::too_large(format!("a call has at most {REFERENCES_MAX} result references")));
    }
    for (key, name) in references {
        if arguments.contains_key(&name) {
            return Err(Error::argument(&name, "given both as a value and as a reference"));
        }
        let invalid = |reason: &str| Error::new("invalidResultReference", format!("{key}: {reason}"));
        let reference: Reference = serde_json::from_value(arguments.remove(&key).unwrap_or_default())
            .map_err(|_| invalid("expected resultOf, name and path"))?;
        let response = responses.iter().find(|response| response.id == reference.result_of);
        let response = response.filter(|response| response.name == reference.name);
        let root = &response.ok_or_else(|| invalid("no earlier response has this ID and name"))?.arguments;
        let value = evaluate(root, &reference.path, budget)?;
        arguments.insert(name, value.ok_or_else(|| invalid("the path does not exist"))?);
    }
    Ok(())
}

/// Evaluates a JSON pointer (RFC 6901) in which `*` maps through an array.
fn evaluate(root: &Object, path: &str, budget: &Budget) -> Result<Option<Value>, Error> {
    if path.is_empty() {
        return budget.charge(root.clone().into()).map(Some);
    }
    let Some(path) = path.strip_prefix('/').filter(|_| path.len() <= PATH_MAX_BYTES) else { return Ok(None) };
    let mut tokens = path.split('/').map(unescape);
    let Some(first) = tokens.next().and_then(|name| root.get(&name)) else { return Ok(None) };
    let mut found = vec![first];
    let mut is_mapped = false;
    for token in tokens {
        let mut next = Vec::new();
        for value in found {
            let child = match value {
                Value::Array(items) if token == "*" => {
                    is_mapped = true;
                    next.extend(items);
                    continue;
                }
                Value::Array(items) => token.parse().ok().and_then(|index: usize| items.get(index)),
                other => other.get(&token),
            };
            let Some(child) = child else { return Ok(None) };
            next.push(child);
        }
        found = next;
    }
    budget.spend(found.iter().copied().map(weight).sum())?;
    if !is_mapped {
        return Ok(found.pop().cloned());
    }
    let flattened = found.into_iter().flat_map(|value| match value {
        Value::Array(items) => items.as_slice(),
        other => std::slice::from_ref(other),
    });
    Ok(Some(flattened.cloned().collect()))
}
