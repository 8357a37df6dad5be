//! The OpenAPI document, at `/openapi.json`.
//!
//! It is assembled from the same routers that serve the requests. This module adds what all
//! operations share, and corrects the derived schemas where they say less than serde does.

use crate::http::endpoint::routes;
use crate::{Api, directory_paths, mailbox_paths, node_paths, root_paths};
use axum::http::header;
use axum::response::IntoResponse;
use estafette_api_types as wire;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;
use utoipa::OpenApi;
use utoipa_axum::router::OpenApiRouter;

const SCHEMA_PREFIX: &str = "#/components/schemas/";

/// The names and descriptions of the path parameters that annotations need not declare.
const COMMON_PARAMETERS: [(&str, &str); 3] = [
    ("customer", "The name of the customer."),
    ("account", "The username or an address of the account."),
    ("domain", "The name of the domain, or a domain alias."),
];

/// The schemas that no annotation refers to.
#[derive(OpenApi)]
#[openapi(components(schemas(wire::ErrorBody, wire::BatchHeader)))]
struct Base;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show))
}

/// Returns the OpenAPI document of this API.
#[utoipa::path(
    get, path = "/openapi.json", operation_id = "show_openapi_document", tag = "monitoring",
    responses((status = 200, description = "The document.", body = Object)),
    security(()),
)]
pub(crate) async fn show() -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], openapi_document())
}

/// Returns the OpenAPI 3.1 document of the API, as indented JSON.
pub fn openapi_document() -> &'static str {
    static DOCUMENT: LazyLock<String> = LazyLock::new(|| format!("{:#}", document()));
    &DOCUMENT
}

fn document() -> Value {
    let root = root_paths();
    let outside: BTreeSet<String> = root.get_openapi().paths.paths.keys().cloned().collect();
    let groups = [directory_paths(), mailbox_paths(), node_paths(), root];
    let all = groups.into_iter().fold(OpenApiRouter::with_openapi(Base::openapi()), OpenApiRouter::merge);
    let mut derived = json!(all.into_openapi());
    let mut take = |pointer| match derived.pointer_mut(pointer).map(Value::take) {
        Some(Value::Object(map)) => map,
        _ => Map::new(),
    };
    let (mut paths, mut schemas) = (take("/paths"), take("/components/schemas"));
    name_page_entries(&mut schemas);
    let mut in_requests = BTreeSet::new();
    for (path, item) in &mut paths {
        let Value::Object(item) = item else { continue };
        for operation in item.values_mut().filter_map(Value::as_object_mut) {
            add_path_parameters(path, operation);
            complete_operation(operation);
            if let Some(body) = operation.get("requestBody") {
                collect_references(body, &schemas, &mut in_requests);
            }
        }
        if outside.contains(path) {
            item.insert("servers".to_owned(), json!([{"url": "/"}]));
        }
    }
    for (name, schema) in &mut schemas {
        correct_schema(schema, !in_requests.contains(name) && name != "BatchHeader");
    }
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Estafette",
            "description": "The HTTP API of the Estafette mail server.",
            "version": env!("CARGO_PKG_VERSION"),
        },
        "servers": [{"url": wire::BASE_PATH}],
        "security": [{"password": []}, {"token": []}, {"session": []}],
        "paths": paths,
        "components": {
            "schemas": schemas,
            "responses": {"Error": {
                "description": "The request failed.",
                "content": {"application/json": {"schema": reference("ErrorBody")}},
            }},
            "securitySchemes": {
                "password": {"type": "http", "scheme": "basic"},
                "token": {"type": "http", "scheme": "bearer"},
                "session": {"type": "apiKey", "in": "cookie", "name": "__Host-estafette"},
            },
        },
    })
}

fn reference(name: &str) -> Value {
    json!({"$ref": format!("{SCHEMA_PREFIX}{name}")})
}

/// Makes `Page_T` refer to the schema of `T`, of which it is derived with a copy.
fn name_page_entries(schemas: &mut Map<String, Value>) {
    let mut entries = Vec::new();
    for (name, page) in schemas.iter_mut() {
        if let Some(entry) = name.strip_prefix("Page_")
            && let Some(copy) = page.pointer_mut("/properties/items/items")
            && copy.get("$ref").is_none()
        {
            entries.push((entry.to_owned(), std::mem::replace(copy, reference(entry))));
        }
    }
    for (name, schema) in entries {
        schemas.entry(name).or_insert(schema);
    }
}

/// Adds the [`COMMON_PARAMETERS`] that the path has and the operation does not declare.
fn add_path_parameters(path: &str, operation: &mut Map<String, Value>) {
    let names = path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
    for (position, name) in names.enumerate() {
        let Some((_, text)) = COMMON_PARAMETERS.into_iter().find(|(common, _)| *common == name) else {
            continue;
        };
        let Value::Array(all) = operation.entry("parameters").or_insert_with(|| json!([])) else { continue };
        let has = |one: &Value, key: &str, value: &str| one.get(key).and_then(Value::as_str) == Some(value);
        if !all.iter().any(|one| has(one, "name", name) && has(one, "in", "path")) {
            let parameter = json!({
                "name": name, "in": "path", "description": text, "required": true, "schema": {"type": "string"},
            });
            all.insert(position.min(all.len()), parameter);
        }
    }
}

/// Adds the error response, and describes query parameters as text that is present or absent.
fn complete_operation(operation: &mut Map<String, Value>) {
    if let Some(Value::Object(responses)) = operation.get_mut("responses") {
        responses.entry("default").or_insert_with(|| json!({"$ref": "#/components/responses/Error"}));
    }
    let parameters = operation.get_mut("parameters").and_then(Value::as_array_mut);
    for schema in parameters.into_iter().flatten().filter_map(|parameter| parameter.get_mut("schema")) {
        remove_null(schema);
    }
}

fn remove_null(schema: &mut Value) {
    if let Some(kind) = schema.get_mut("type")
        && let Some(plain) = kind.as_array().and_then(|kinds| kinds.iter().find(|kind| *kind != "null"))
    {
        *kind = plain.clone();
    }
    if let Some([first, second]) = schema.get("oneOf").and_then(Value::as_array).map(Vec::as_slice)
        && (is_nullable(first) || is_nullable(second))
    {
        *schema = if is_nullable(first) { second } else { first }.clone();
    }
}

fn is_nullable(schema: &Value) -> bool {
    match (schema.get("type"), schema.get("oneOf")) {
        (Some(Value::Array(kinds)), _) => kinds.iter().any(|kind| kind == "null"),
        (Some(kind), _) => kind == "null",
        (None, Some(Value::Array(choices))) => choices.iter().any(is_nullable),
        (None, _) => false,
    }
}

/// Adds the names of all schemas that `value` refers to, directly or indirectly.
fn collect_references(value: &Value, schemas: &Map<String, Value>, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(map) => map.values().for_each(|inner| collect_references(inner, schemas, found)),
        Value::Array(items) => items.iter().for_each(|inner| collect_references(inner, schemas, found)),
        Value::String(text) => {
            if let Some(name) = text.strip_prefix(SCHEMA_PREFIX)
                && found.insert(name.to_owned())
                && let Some(schema) = schemas.get(name)
            {
                collect_references(schema, schemas, found);
            }
        }
        _ => {}
    }
}

/// Removes the defaults, because an omitted field of an update means "unchanged" rather than the
/// default of its Rust type. In a response, an `Option` is written as `null` and never omitted, so
/// its field is required. A field that serde skips is annotated as not nullable.
fn correct_schema(schema: &mut Value, is_response: bool) {
    let Value::Object(schema) = schema else { return };
    schema.remove("default");
    for combinator in ["allOf", "oneOf"] {
        for part in schema.get_mut(combinator).and_then(Value::as_array_mut).into_iter().flatten() {
            correct_schema(part, is_response);
        }
    }
    let listed = schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    let mut required = Vec::new();
    for (name, property) in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten()
    {
        correct_schema(property, is_response);
        if listed.iter().any(|listed| listed == name) || (is_response && is_nullable(property)) {
            required.push(name.clone());
        }
    }
    if !required.is_empty() {
        schema.insert("required".to_owned(), json!(required));
    }
}
