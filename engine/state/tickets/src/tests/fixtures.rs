//! Format fixtures: commands, responses and rows as version 1 encodes them. They must stay readable.
//! Lines may be added to the file, but never changed.

use super::*;
use estafette_storage::{Direction, Read};

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn line<T: Serialize + serde::de::DeserializeOwned + PartialEq + std::fmt::Debug>(
    label: &str,
    value: &T,
) -> String {
    assert_eq!(decode::<T>(&encode(value)).unwrap(), *value);
    format!("{label} {}\n", hex(&encode(value)))
}

#[test]
fn commands_responses_and_rows_keep_their_format() {
    let (account, domain) = (AccountId(258), DomainId(3));
    let add = |id, transition| Command::Comment {
        number: 1,
        comment: Comment { is_staff: true, ..comment(id, Some(transition)) },
    };
    let commands = [
        Command::Open {
            account,
            domain,
            subject: "s".into(),
            category: "c".into(),
            comment: comment(1, None),
        },
        add(2, Transition::Escalate),
        add(3, Transition::Close),
        add(4, Transition::Reopen),
        Command::Configure(Settings { url: Some("u".into()), address: Some("a".into()) }),
        Command::Forget(AccountId(9)),
    ];
    with_transaction(|tx| {
        let mut made = String::new();
        for (time_ms, command) in (300..).zip(commands) {
            made += &line("command", &command);
            made += &line("response", &apply(SHARD, time_ms, command, tx).unwrap());
        }
        for refusal in [Refusal::Unknown, Refusal::TooManyOpen, Refusal::TooManyComments, Refusal::Closed] {
            made += &line("response", &Response::Refused(refusal));
        }
        for row in tx.scan(FAMILY, shard_range(SHARD), Direction::Forward).unwrap() {
            let row = row.unwrap();
            made += &format!("{} {}\n", hex(&row.key), hex(&row.value));
        }
        let file = include_str!("fixtures/formats_1.hex");
        assert!(made == file, "an encoding has changed; this is how it is now:\n{made}");
    });
}
