//! Tests of the parts of the wire format that serde attributes determine.

use crate::*;
use serde_json::{from_str, from_value, json, to_value};
use utoipa::{IntoParams, PartialSchema};

#[test]
fn null_differs_from_an_omitted_field() {
    for (text, expected) in
        [("{}", None), (r#"{"aliases":null}"#, Some(None)), (r#"{"aliases":1}"#, Some(Some(1)))]
    {
        let update: PlanUpdate = from_str(text).unwrap();
        assert_eq!(update.aliases, expected);
        assert_eq!(from_value::<PlanUpdate>(to_value(&update).unwrap()).unwrap(), update);
    }
}

#[test]
fn requests_reject_unknown_fields_and_responses_accept_them() {
    assert!(from_value::<AccountUpdate>(json!({ "disable": true })).is_err());
    assert!(from_value::<NewAccount>(json!({ "address": "a@example.org", "name": "A" })).is_err());
    assert!(from_value::<NodeRef>(json!({ "node": 1, "added_later": true })).is_ok());
}

#[test]
fn names_of_variants_match_their_json() {
    for role in [Role::Owner, Role::DomainAdministrator, Role::Operator] {
        assert_eq!(to_value(role).unwrap(), role.as_str());
    }
    for algorithm in [DkimAlgorithm::Rsa, DkimAlgorithm::Ed25519] {
        assert_eq!(to_value(algorithm).unwrap(), algorithm.as_str());
    }
    for state in [DkimState::Pending, DkimState::Active, DkimState::Retired, DkimState::Removable] {
        assert_eq!(to_value(state).unwrap(), state.as_str());
    }
    for action in SpamMode::ALL {
        assert_eq!(to_value(action).unwrap(), action.as_str());
    }
    for class in [Class::Ham, Class::Spam, Class::Virus] {
        assert_eq!(to_value(class).unwrap(), class.as_str());
    }
    for health in [StoreHealth::Good, StoreHealth::Full, StoreHealth::Failed] {
        assert_eq!(to_value(health).unwrap(), health.as_str());
    }
}

#[test]
fn a_stage_result_has_a_score_only_if_it_contributes() {
    for (effect, expected) in [
        (
            Effect::Score(1.5),
            json!({ "stage": "s", "effect": "score", "score": 1.5, "description": "d", "phrase": "d" }),
        ),
        (Effect::Deny, json!({ "stage": "s", "effect": "deny", "description": "d", "phrase": "d" })),
    ] {
        let result =
            StageResult { stage: "s".to_owned(), effect, description: "d".to_owned(), phrase: "d".into() };
        assert_eq!(to_value(&result).unwrap(), expected);
        assert_eq!(from_value::<StageResult>(expected).unwrap(), result);
    }
}

#[test]
fn schemas_use_the_names_on_the_wire() {
    let schema = to_value(Attachment::schema()).unwrap();
    assert!(schema["properties"]["type"].is_object() && schema["properties"]["media_type"].is_null());
    assert!(to_value(PlanUpdate::schema()).unwrap()["required"].is_null());
    let parameters = to_value(ImportQuery::into_params(|| None)).unwrap();
    let required = parameters.as_array().unwrap().iter().filter(|parameter| parameter["required"] == true);
    assert_eq!(required.map(|parameter| &parameter["name"]).collect::<Vec<_>>(), ["id"]);
}

#[test]
fn a_batch_round_trips() {
    let body = b"a\n{\xff";
    let header = BatchHeader {
        id: "x\n".to_owned(),
        flags: vec!["\\Seen".to_owned()],
        date_ms: Some(-1),
        size: 4,
        uid: Some(7),
        unique_id: None,
    };
    let encoded = [&batch::header_line(&header)[..], body].concat().repeat(2);
    let message = (header, bytes::Bytes::from_static(body));
    assert_eq!(batch::parse(encoded.into(), 4).unwrap(), [message.clone(), message]);
}
