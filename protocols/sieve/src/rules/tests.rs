//! Rules survive being written and read, and mean what they say.

use super::*;
use crate::{Action, Mail, Script};
use proptest::prelude::*;

/// Texts made of everything that has a meaning in Sieve.
fn hostile() -> impl Strategy<Value = String> {
    let pieces = vec![
        "\"",
        "\\",
        "*",
        "?",
        "${1}",
        "${hex:22}",
        "#",
        "# Rule: x",
        "/*",
        "*/",
        "} ",
        "\"; stop; #",
        "text:",
        "false",
        "é",
        "\u{2028}x",
        "a b",
        "from",
        "]",
    ];
    let piece = prop_oneof![prop::sample::select(pieces).prop_map(str::to_owned), "\\PC"];
    prop::collection::vec(piece, 1..6).prop_map(|pieces| pieces.concat())
}

fn condition() -> impl Strategy<Value = Condition> {
    use Comparison::{Contains, EndsWith, Is, IsNot, NotContains, StartsWith};
    let fields = vec![Field::Sender, Field::Recipient, Field::Subject];
    let field =
        prop_oneof![prop::sample::select(fields), "[A-Z\"\\\\#][!-9;-~]{0,8}".prop_map(Field::Header)];
    let comparison = prop::sample::select(vec![Contains, NotContains, Is, IsNot, StartsWith, EndsWith]);
    let search = prop::sample::select(vec![Contains, NotContains]);
    let compare = |(field, comparison, value)| Condition::Compare { field, comparison, value };
    prop_oneof![
        4 => (field, comparison, hostile()).prop_map(compare),
        1 => (Just(Field::Text), search, hostile()).prop_map(compare),
        1 => any::<(bool, u64)>().prop_map(|(over, bytes)| Condition::Size { over, bytes }),
    ]
}

prop_compose! {
    fn rule()(
        name in hostile(),
        conditions in prop::collection::vec(condition(), 0..4),
        move_to in prop::option::of(hostile()),
        labels in prop::collection::vec("[a-z$#;}\\[]{1,5}", 0..3),
        forward_to in prop::collection::vec("[a-z#*]{1,5}@x\\.example", 0..3),
        switches in any::<[bool; 6]>(),
    ) -> Rule {
        let [enabled, any, flag, mark_read, discard, stop] = switches;
        let discard = discard && move_to.is_none();
        let mut actions = Actions { move_to, labels, flag, mark_read, forward_to, discard, stop };
        actions.stop |= actions == Actions::default();
        Rule { name: format!("{name}.").trim().to_owned(), enabled, any, conditions, actions }
    }
}

fn discard_if(field: Field, comparison: Comparison, value: &str) -> Rule {
    let conditions = vec![Condition::Compare { field, comparison, value: value.to_owned() }];
    let actions = Actions { discard: true, ..Actions::default() };
    Rule { name: "Test".to_owned(), enabled: true, any: false, conditions, actions }
}

fn run(rule: Rule, header: &str) -> Vec<Action> {
    let header = format!("{header}\r\n\r\n");
    let script = write(&[rule]).unwrap();
    let message = format!("{header}Your invoice\r\n");
    let mail = Mail {
        header: header.as_bytes(),
        message: message.as_bytes(),
        size: 100,
        sender: "",
        recipient: "",
        now_ms: 0,
        separator: None,
        html_to_text: &str::to_owned,
        context: &(),
    };
    script.parse::<Script>().unwrap().run(&mail).actions
}

proptest! {
    #[test]
    fn rules_survive_writing_and_reading(rules in prop::collection::vec(rule(), 0..4)) {
        let script = write(&rules).unwrap();
        prop_assert_eq!(script.parse::<Script>().unwrap().steps.len(), rules.len());
        let with_crlf = script.replace('\n', "\r\n");
        prop_assert_eq!(read(&with_crlf), Some(rules.clone()));
        prop_assert_eq!(read(&script), Some(rules));
    }

    #[test]
    fn an_edited_script_is_read_completely_or_not_at_all(
        rule in rule(), extra in hostile(), place in any::<prop::sample::Index>(),
    ) {
        let mut script = write(&[rule]).unwrap();
        script.insert_str(script.floor_char_boundary(place.index(script.len())), &extra);
        if let Some(rules) = read(&script) {
            let again = write(&rules).unwrap();
            prop_assert_eq!(again.trim_end(), script.trim_end());
        }
    }

    #[test]
    fn values_are_literal(value in hostile()) {
        let value = format!("<{value}>");
        for comparison in [Comparison::Contains, Comparison::Is, Comparison::StartsWith, Comparison::EndsWith] {
            let rule = discard_if(Field::Subject, comparison, &value);
            let header = format!("Subject: {value}");
            prop_assert!(run(rule.clone(), &header).is_empty());
            prop_assert!(!run(rule, "Subject: <other words>").is_empty());
        }
    }
}

#[test]
fn conditions_examine_their_fields() {
    let header = "From: Ann Lee <ann@y.example>\r\nCc: bob@x.example\r\nList-Id: <news.y.example>";
    for (field, comparison, value, matches) in [
        (Field::Sender, Comparison::Contains, "ann lee", true),
        (Field::Sender, Comparison::Is, "ANN@y.example", true),
        (Field::Sender, Comparison::IsNot, "ann@y.example", false),
        (Field::Sender, Comparison::EndsWith, "@y.example", true),
        (Field::Recipient, Comparison::StartsWith, "bob@", true),
        (Field::Recipient, Comparison::Contains, "ann", false),
        (Field::Subject, Comparison::NotContains, "a", true),
        (Field::Header("List-Id".into()), Comparison::Contains, "news", true),
        (Field::Text, Comparison::Contains, "INVOICE", true),
    ] {
        let rule = discard_if(field, comparison, value);
        assert_eq!(run(rule.clone(), header).is_empty(), matches, "{rule:?}");
        assert!(!run(Rule { enabled: false, ..rule }, header).is_empty());
    }
}

#[test]
fn conditions_ignore_the_case_of_all_letters() {
    let header = "Content-Type: text/plain; charset=utf-8\r\nFrom: Éloïse <e@y.example>\r\n\
        Subject: =?utf-8?Q?=C3=89ch=C3=A9ance_de_l'=C3=89T=C3=89?=\r\n\r\nПривет";
    for (field, comparison, value, matches) in [
        (Field::Subject, Comparison::Contains, "échéance", true),
        (Field::Subject, Comparison::NotContains, "échéance", false),
        (Field::Subject, Comparison::Contains, "echeance", false),
        (Field::Subject, Comparison::Is, "ÉCHÉANCE DE L'été", true),
        (Field::Subject, Comparison::StartsWith, "éch", true),
        (Field::Subject, Comparison::EndsWith, "été", true),
        (Field::Sender, Comparison::Contains, "éLOÏSE", true),
        (Field::Text, Comparison::Contains, "пРИВЕТ", true),
    ] {
        let rule = discard_if(field, comparison, value);
        assert_eq!(run(rule.clone(), header).is_empty(), matches, "{rule:?}");
    }
}

#[test]
fn a_moved_message_has_the_flags_of_its_rule() {
    let labels = vec!["Work".to_owned()];
    let actions = Actions { move_to: Some("Bills".into()), labels, mark_read: true, ..Actions::default() };
    let rule = Rule { actions, ..discard_if(Field::Text, Comparison::Contains, "invoice") };
    let flags = vec!["Work".to_owned(), SEEN.to_owned()];
    assert_eq!(run(rule, "Subject: a"), [Action::FileInto { mailbox: "Bills".into(), flags }]);
}

#[test]
fn invalid_rules_name_their_part() {
    let good = discard_if(Field::Subject, Comparison::Is, "a");
    let with = |actions| Rule { actions, ..good.clone() };
    for (rule, part) in [
        (Rule { name: "a\nkeep;".into(), ..good.clone() }, Part::Name),
        (discard_if(Field::Subject, Comparison::Is, "a\n# Rule: b"), Part::Value(0)),
        (discard_if(Field::Header("a b".into()), Comparison::Is, "a"), Part::Header(0)),
        (discard_if(Field::Text, Comparison::Is, "a"), Part::Comparison(0)),
        (with(Actions::default()), Part::Actions),
        (with(Actions { labels: vec!["\\Deleted".into()], ..Actions::default() }), Part::Label),
        (with(Actions { forward_to: vec!["nobody".into()], ..Actions::default() }), Part::Forward),
    ] {
        assert_eq!(write(&[good.clone(), rule]), Err(Invalid { rule: 1, part }));
    }
    assert_eq!(write(&vec![good; RULES_MAX + 1]), Err(Invalid { rule: RULES_MAX, part: Part::Size }));
}
