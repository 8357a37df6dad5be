//! Commands that violate the grammar, but have only one meaning.

use super::*;

#[test]
fn sloppy_commands_mean_the_same_as_correct_ones() {
    for (sloppy, correct) in [
        ("FETCH  1,  ( UID  FLAGS ) ()", "FETCH 1 (UID FLAGS)"),
        ("FETCH 1 (UID)(CHANGEDSINCE  1 )", "FETCH 1 UID (CHANGEDSINCE 1)"),
        ("FETCH 1 BODY[HEADER.FIELDS ( To )]", "FETCH 1 BODY[HEADER.FIELDS (To)]"),
        ("STORE 1 +FLAGS ( )", "STORE 1 +FLAGS ()"),
        ("STATUS \"a\"(MESSAGES )", "STATUS a (MESSAGES)"),
        ("SELECT a ()", "SELECT a"),
        ("CREATE 100%", "CREATE \"100%\""),
        ("LOGIN a\\b p*ss", "LOGIN \"a\\\\b\" \"p*ss\""),
        ("LIST \"\" R&*  RETURN  ( CHILDREN )", "LIST \"\" R&-* RETURN (CHILDREN)"),
        ("SEARCH  OR  ( 1 )(2) NOT  SEEN", "SEARCH OR 1 2 UNSEEN"),
        ("SEARCH UID \"1:2\" LARGER \"9\" ON \" 1-Feb-2026\"", "SEARCH UID 1:2 LARGER 9 ON 1-Feb-2026"),
        ("SEARCH TEXT \"é\"", "SEARCH TEXT {2}\r\né"),
        (
            "APPEND a  \"04-Mar-2026 10:00:00 GMT\" {1}\r\nx",
            "APPEND a \" 4-Mar-2026 10:00:00 +0000\" {1}\r\nx",
        ),
        ("ID", "ID NIL"),
    ] {
        assert_eq!(parse(sloppy), Ok(parse(correct).unwrap()), "{sloppy}");
    }
}

#[test]
fn ambiguous_commands_are_refused() {
    for text in
        ["RENAME \"a\"b", "DELETE \"a\\b\"", "DELETE a b", "EXPUNGE 1:2", "UID EXPUNGE ,", "SEARCH ( )"]
    {
        assert!(parse(text).is_err(), "{text}");
    }
}

#[test]
fn search_strings_are_converted_to_utf8() {
    let text = |keys: &[u8]| match parse_in(&[b"a SEARCH ", keys, b"\r\n"].concat(), Dialect::Ascii) {
        Ok(Command { body: CommandBody::Search { search, .. }, .. }) => search.key,
        other => panic!("{other:?}"),
    };
    for keys in [
        &b"CHARSET ISO-8859-1 TEXT \"caf\xe9\""[..],
        b"CHARSET macintosh TEXT {4}\r\ncaf\x8e",
        b"CHARSET US-ASCII TEXT \"caf\xc3\xa9\"",
        b"TEXT \"caf\xe9\"",
    ] {
        assert_eq!(text(keys), crate::codec::search::SearchKey::Text("café".to_owned()));
    }
}
