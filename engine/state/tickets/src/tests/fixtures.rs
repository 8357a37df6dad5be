//! Format fixtures of commands, responses and rows.

use super::*;
use estafette_fixture as fixture;
use estafette_storage::{Direction, Read};

fn commands() -> Vec<Command> {
    let account = AccountId(258);
    let domain = DomainId(3);
    let add = |id, transition| Command::Comment {
        number: 1,
        comment: Comment { is_staff: true, ..comment(id, Some(transition)) },
    };
    vec![
        Command::Open {
            account,
            domain,
            subject: "s".into(),
            category: "c".into(),
            comment: comment(1, None),
        },
        add(2, TicketAction::Escalate),
        add(3, TicketAction::Close),
        add(4, TicketAction::Reopen),
        Command::Configure(SupportSettings { url: None, address: Some("a".into()) }),
        Command::Forget(AccountId(9)),
    ]
}

#[test]
fn commands_responses_and_rows_keep_their_format() {
    with_transaction(|tx| {
        let mut made = Vec::new();
        for (time_ms, command) in (300..).zip(commands()) {
            made.push(fixture::record(&command, &command));
            let response = apply(SHARD, time_ms, command, tx).unwrap();
            made.push(fixture::record(&response, &response));
        }
        for refusal in [Refusal::Unknown, Refusal::TooManyOpen, Refusal::TooManyComments, Refusal::Closed] {
            let response = Response::Refused(refusal);
            made.push(fixture::record(&response, &response));
        }
        for row in tx.scan(FAMILY, shard_range(SHARD), Direction::Forward).unwrap() {
            let row = row.unwrap();
            made.push(fixture::row(&row.key, &row.value));
        }
        fixture::check("src/tests/fixtures/formats.hex", made);
    });
}

#[test]
fn no_command_fails_at_the_boundaries() {
    with_transaction(|tx| {
        let empty = tx.savepoint();
        for mut case in estafette_fixture::boundaries::cases(100) {
            let mut last = 0;
            case.raise(&mut last);
            tx.put(FAMILY, crate::rows::key(SHARD, crate::rows::LAST_NUMBER, &[]), encode(&last));
            for sample in commands().iter().cycle().take(12).chain([&Command::Forget(AccountId(258))]) {
                apply(SHARD, case.time_ms(), case.vary(sample), tx).unwrap();
            }
            tx.rollback_to(empty);
        }
    });
}
