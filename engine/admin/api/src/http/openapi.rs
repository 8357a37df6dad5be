//! The OpenAPI document, at `/openapi.json`.
//!
//! It is generated from the declarations of the operations. This module adds what all operations
//! share, and corrects the derived schemas where they say less than serde does.

use crate::router::{Route, routes};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_api_types::operations::{self as op, Content, Declaration, Schemas, Served, Subject, Who};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;
use utoipa::PartialSchema;

const SCHEMA_PREFIX: &str = "#/components/schemas/";
const JSON: &str = "application/json";

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ShowOpenapiDocument => show]
}

async fn show() -> Response {
    ([(header::CONTENT_TYPE, JSON)], openapi_document()).into_response()
}

/// Returns the OpenAPI 3.1 document of the API, as indented JSON.
pub fn openapi_document() -> &'static str {
    static DOCUMENT: LazyLock<String> = LazyLock::new(|| format!("{:#}", document()));
    &DOCUMENT
}

fn document() -> Value {
    let mut schemas = Map::new();
    // No declaration refers to these.
    add_schema(&mut schemas, op::describe::<wire::ErrorBody>);
    add_schema(&mut schemas, op::describe::<wire::BatchHeader>);
    let mut paths = Map::new();
    let mut in_requests = BTreeSet::new();
    for declaration in op::all() {
        let operation = operation(declaration, &mut schemas);
        if let Some(body) = operation.get("requestBody") {
            collect_references(body, &schemas, &mut in_requests);
        }
        let Value::Object(item) = paths.entry(declaration.path).or_insert_with(|| json!({})) else {
            continue;
        };
        item.insert(declaration.method.as_str().to_lowercase(), operation.into());
        if declaration.prefix().is_empty() {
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

/// Describes an operation, and adds the schemas that it refers to.
fn operation(declaration: &Declaration, schemas: &mut Map<String, Value>) -> Map<String, Value> {
    let text = join_lines(declaration.text);
    let (summary, description) = text.split_once("\n\n").unwrap_or((&text, ""));
    let parameters = parameters(declaration);
    let request = content(declaration.request, schemas);
    let security = match declaration.who {
        Who::Anybody | Who::Monitoring => Some(json!([{}])),
        Who::Browser => Some(json!([{"session": []}])),
        _ => None,
    };
    let duration = match declaration.duration {
        op::Duration::Short => "short",
        op::Duration::Long => "long",
    };
    let members = [
        ("operationId", Some(json!(declaration.id()))),
        ("tags", Some(json!([declaration.tag]))),
        ("summary", Some(json!(summary))),
        ("description", (!description.is_empty()).then(|| json!(description))),
        ("parameters", (!parameters.is_empty()).then(|| json!(parameters))),
        ("requestBody", request.map(|content| json!({"content": content, "required": true}))),
        ("responses", Some(responses(declaration, schemas))),
        ("security", security),
        ("x-access", Some(json!(declaration.rules()))),
        ("x-duration", Some(json!(duration))),
    ];
    members.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

fn join_lines(lines: &[&str]) -> String {
    lines.iter().map(|line| line.trim()).collect::<Vec<_>>().join("\n")
}

/// Describes the parameters of the path, and then those of the query.
fn parameters(declaration: &Declaration) -> Vec<Value> {
    let of_subject = match declaration.subject {
        Subject::None => "",
        Subject::Account => "The username or an address of the account.",
        Subject::Alias => "The address of the alias.",
        Subject::Domain => "The name of the domain, or a domain alias.",
        Subject::Customer => "The name of the customer.",
    };
    let mut all = Vec::new();
    for parameter in declaration.parameters {
        let text = if parameter.text.is_empty() { of_subject.to_owned() } else { join_lines(parameter.text) };
        let schema = (parameter.schema)();
        all.push(json!({"name": parameter.name, "in": "path", "description": text, "required": true, "schema": schema}));
    }
    for parameter in (declaration.query)() {
        let mut parameter = json!(parameter);
        // A query parameter is text that is present or absent.
        if let Some(schema) = parameter.get_mut("schema") {
            remove_null(schema);
        }
        all.push(parameter);
    }
    all
}

fn responses(declaration: &Declaration, schemas: &mut Map<String, Value>) -> Value {
    let content = content(declaration.response, schemas);
    let mut responses = Map::new();
    for status in declaration.statuses {
        let description = match status {
            200 => "Success.",
            201 => "Created.",
            202 => "Accepted.",
            _ => "Failure.",
        };
        responses.insert(status.to_string(), json!({"description": description, "content": content}));
    }
    let text = json!({"schema": {"type": "string"}});
    let error = match declaration.served {
        Served::AsPage => {
            json!({"description": "An error.", "content": {"text/html": text, "text/plain": text}})
        }
        _ => json!({"$ref": "#/components/responses/Error"}),
    };
    responses.insert("default".to_owned(), error);
    responses.into()
}

/// Describes a body by its media type and its schema.
fn content(content: Content, schemas: &mut Map<String, Value>) -> Option<Value> {
    let (media_type, schema) = match content {
        Content::Nothing => return None,
        Content::Json(describe) => (JSON, reference(&add_schema(schemas, describe))),
        Content::Page(describe) => (JSON, reference(&add_page(schemas, describe))),
        Content::Form(describe) => {
            ("application/x-www-form-urlencoded", reference(&add_schema(schemas, describe)))
        }
        Content::File(JSON) => (JSON, json!({"type": "object"})),
        Content::File(media_type) | Content::Stream(media_type) => (media_type, json!({"type": "string"})),
    };
    Some(json!({media_type: {"schema": schema}}))
}

/// Adds the schema of a type and those that it refers to, and returns its name.
fn add_schema(schemas: &mut Map<String, Value>, describe: op::Describe) -> String {
    let mut found = Schemas::new();
    let name = describe(&mut found);
    for (name, schema) in found {
        // A page inside another type is derived with a copy of its entries' schema.
        let schema = name.strip_prefix("Page_").map_or_else(|| json!(schema), page_of);
        schemas.entry(name).or_insert(schema);
    }
    name
}

fn page_of(entry: &str) -> Value {
    let mut page = json!(wire::Page::<wire::Empty>::schema());
    if let Some(items) = page.pointer_mut("/properties/items/items") {
        *items = reference(entry);
    }
    page
}

/// Adds the schema `Page_T` for entries of the type `T`, and returns its name.
fn add_page(schemas: &mut Map<String, Value>, describe: op::Describe) -> String {
    let entry = add_schema(schemas, describe);
    let name = format!("Page_{entry}");
    schemas.insert(name.clone(), page_of(&entry));
    name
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
