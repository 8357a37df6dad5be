"""The messages and commands that test_dovecot.py sends to Estafette and to Dovecot.

A script is a list of commands for one session. Lone surrogates stand for bytes that are not UTF-8.
"""

import base64


def message(header, body):
    return f"{header}\n\n{body}".replace("\n", "\r\n").encode()


def multipart(header, subtype, *parts):
    body = "".join(f"--b\n{part}\n" for part in parts) + "--b--\n"
    return message(f"{header}\nMIME-Version: 1.0\nContent-Type: multipart/{subtype}; boundary=b", body)


def literal(text, charset="utf-8"):
    data = text.encode(charset)
    return f"{{{len(data)}+}}\r\n" + data.decode(errors="surrogateescape")


def b64(text):
    return base64.b64encode(text.encode()).decode()


def lines(text):
    """Splits a script. ␣ stands for a trailing space, which an editor might remove."""
    return text.strip("\n").replace("␣", " ").split("\n")


DATE = "Date: Tue, 3 Mar 2026 10:00:00 +0100"
MESSAGES = [
    message(f"{DATE}\nFrom: Bob Stone <bob@example.net>\nTo: ann@example.org\nSubject: plain   spaced\n\tfolded\n"
            "Message-ID: <one@example.net>\nX-Empty:", "first line\nsecond line\n.dot\n"),
    message(f"{DATE}\nFrom: =?iso-8859-1?q?Ren=E9?= <rene@example.net>\n"
            'To: "Doe, Jane" <jane@example.org>, team: kim@example.org, lee @ example.org (Lee);\n'
            "Cc: max(home)@example.org\nBcc: \"o'neil x\"@example.org\nReply-To: desk@example.net\n"
            f"Subject: =?utf-8?b?{b64('ΟΔΟΣ café Straße Привет')}?=\nMIME-Version: 1.0\n"
            "Content-Type: text/plain; charset=iso-8859-1\nContent-Transfer-Encoding: quoted-printable",
            "cr=E8me br=FBl=\n=E9e 100%\n"),
    multipart(f"{DATE}\nFrom: MAILER-DAEMON@example.net\nSubject: bounce", "report", "\nNot delivered.",
              "Content-Type: message/delivery-status\n\nReporting-MTA: dns; mx.example.net\n\n"
              "Final-Recipient: rfc822; gone@example.net\nStatus: 5.1.1",
              "Content-Type: text/rfc822-headers\n\nSubject: returned",
              "Content-Type: message/disposition-notification\n\nDisposition: manual-action; displayed",
              "Content-Type: message/feedback-report\n\nFeedback-Type: abuse",
              "Content-Type: message/global-delivery-status\nContent-Transfer-Encoding: base64\n\n"
              + b64("Final-Recipient: utf-8; zoë@example.net")),
    multipart(f"{DATE}\nFrom: bob@example.net\nSubject: attachments", "mixed",
              "Content-Type: text/html; charset=utf-8\n\n<p>hyper<b>text</b> οδός</p>",
              "Content-Type: application/octet-stream\nContent-Disposition: attachment; filename=ledger.bin\n"
              f"Content-Transfer-Encoding: base64\n\n{b64('opaque')}",
              "Content-Type: message/rfc822\n\nFrom: inner@example.net\nSubject: enclosed\n\nforwarded words",
              "Content-Type: message/global\nContent-Disposition: attachment; filename=global.eml\n\n"
              "Subject: worldwide\n\ninternational words"),
    message(f"{DATE}\nSubject: no boundary\nMIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=b",
            "stranded text\n"),
]

SEARCH = lines(r'''
SEARCH ALL
search all
SEARCH ALL␣␣
SEARCH  ALL
SEARCH ALL  UNSEEN
SEARCH (ALL )
SEARCH ( ALL)
SEARCH (ALL)(UNSEEN)
SEARCH (ALL)UNSEEN
SEARCH ((ALL))
SEARCH ()
SEARCH
SEARCH NOT(ALL)
SEARCH NOT  SEEN
SEARCH NOT NOT 2
SEARCH OR 1 2
SEARCH OR (1)(2)
SEARCH OR  1  2
SEARCH OR 1
SEARCH "ALL"
SEARCH NONSENSE
SEARCH 1:9
SEARCH 9
SEARCH 9:*
SEARCH 6:9,2
SEARCH NOT 4:9
SEARCH 0
SEARCH *
SEARCH 4:2
SEARCH 1:4294967295
SEARCH 1,
UID SEARCH 1:9
UID SEARCH UID 9:*
UID SEARCH UID 0:*
UID SEARCH UID "1:2"
UID  SEARCH ALL
SEARCH SUBJECT "café"
SEARCH SUBJECT café
SEARCH CHARSET UTF-8 SUBJECT "café"
SEARCH CHARSET "utf-8" SUBJECT "CAFÉ"
SEARCH CHARSET UTF8 SUBJECT "café"
SEARCH CHARSET US-ASCII SUBJECT "café"
SEARCH CHARSET UTF-8 SUBJECT café
SEARCH CHARSET UTF-8 SUBJECT cafe
SEARCH CHARSET UTF-8 SUBJECT "οδος"
SEARCH CHARSET UTF-8 SUBJECT "οδοσ"
SEARCH CHARSET UTF-8 BODY "ΟΔΌΣ"
SEARCH CHARSET UTF-8 SUBJECT "привет"
SEARCH CHARSET UTF-8 SUBJECT "STRAßE"
SEARCH CHARSET UTF-8 SUBJECT STRASSE
SEARCH CHARSET UTF-8 BODY "brûlée"
SEARCH CHARSET ISO-8859-1 SUBJECT plain
SEARCH CHARSET X-NONE SUBJECT plain
SEARCH CHARSET UTF-8
SEARCH (CHARSET UTF-8 ALL)
SEARCH SUBJECT ""
SEARCH SUBJECT "plain spaced"
SEARCH SUBJECT "plain   spaced"
SEARCH SUBJECT "spaced folded"
SEARCH SUBJECT NIL
SEARCH BODY "first  line"
SEARCH SUBJECT "pl\ain"
SEARCH BODY 100%
SEARCH BODY a*b
SEARCH BODY a\b
SEARCH TO "<ann@example.org>"
SEARCH TO ann@example.org
SEARCH TO "<kim@example.org>"
SEARCH TO lee@example.org
SEARCH TO "Doe, Jane"
SEARCH TO "\"Doe, Jane\" <jane@example.org>"
SEARCH TO "Doe, Jane <jane@example.org>"
SEARCH TO team
SEARCH TO "Lee <lee@example.org>"
SEARCH TO ""
SEARCH CC max@example.org
SEARCH CC home
SEARCH BCC "o'neil"
SEARCH FROM "Bob Stone <bob@example.net>"
SEARCH FROM "\"Bob Stone\" <bob@example.net>"
SEARCH FROM "<bob@example.net>"
SEARCH FROM "René <rene@"
SEARCH FROM MISSING
SEARCH FROM inner
SEARCH HEADER To "<ann@example.org>"
SEARCH HEADER Reply-To "<desk@example.net>"
SEARCH HEADER Message-ID <one@example.net>
SEARCH HEADER X-Empty ""
SEARCH HEADER X-Absent ""
SEARCH HEADER "" ""
SEARCH HEADER Subject: plain
SEARCH BODY gone@example.net
SEARCH TEXT gone@example.net
SEARCH BODY returned
SEARCH BODY manual-action
SEARCH BODY Feedback-Type
SEARCH BODY "zoë@"
SEARCH BODY opaque
SEARCH BODY ledger.bin
SEARCH TEXT ledger.bin
SEARCH BODY enclosed
SEARCH TEXT enclosed
SEARCH BODY forwarded
SEARCH BODY international
SEARCH BODY worldwide
SEARCH BODY "<b>"
SEARCH BODY stranded
SEARCH BODY ""
SEARCH TEXT ""
SEARCH TEXT "Subject: bounce"
SEARCH TEXT "spaced folded"
SEARCH SINCE 1-Feb-2026
SEARCH SINCE "01-feb-2026"
SEARCH SINCE " 1-Feb-2026"
SEARCH SINCE 1-Feb-26
SEARCH SINCE 1-February-2026
SEARCH SINCE 2026-02-01
SEARCH SINCE 31-Feb-2026
SEARCH SINCE "1-Feb-2026 00:00:00 +0000"
SEARCH ON 4-Mar-2026
SEARCH BEFORE 4-Mar-2026
SEARCH SENTON 3-Mar-2026
SEARCH SENTBEFORE 3-Mar-2026
SEARCH LARGER 400
SEARCH LARGER "400"
SEARCH SMALLER 0
SEARCH LARGER -1
SEARCH YOUNGER 0
SEARCH OLDER 1
SEARCH KEYWORD $Label1
SEARCH UNKEYWORD "$Label1"
SEARCH KEYWORD \Seen
SEARCH KEYWORD "two words"
SEARCH RETURN () ALL
SEARCH RETURN (MIN MAX COUNT ALL) 2:4
SEARCH RETURN ( MIN ) ALL
SEARCH RETURN(MIN) ALL
SEARCH RETURN (MIN) DELETED
SEARCH RETURN (NONSENSE) ALL
SEARCH RETURN (COUNT) CHARSET UTF-8 ALL
SEARCH RETURN (SAVE) 2:9
SEARCH $
SEARCH RETURN (ALL) MODSEQ 1
SEARCH MODSEQ 1
SEARCH MODSEQ "/flags/\\seen" all 1
''') + [
    f"SEARCH CHARSET {charset} SUBJECT {literal(word, charset)}"
    for charset, word in [("ISO-8859-1", "café"), ("WINDOWS-1252", "CAFÉ"), ("KOI8-R", "привет"),
                          ("ISO-8859-7", "οδος"), ("ISO-2022-JP", "Привет"), ("UTF-8", "café")]
] + ['SEARCH CHARSET ISO-8859-1 SUBJECT "caf\udce9"', 'SEARCH CHARSET UTF-8 SUBJECT "caf\udce9"']

FETCH = lines(r'''
FETCH 1 (UID FLAGS )
FETCH 1 ( UID FLAGS)
FETCH 1 (UID  FLAGS)
FETCH  1  UID␣
FETCH 1(UID)
FETCH 1 UID FLAGS
FETCH 1 ()
FETCH 1 (UID UID)
FETCH 1 (UID
FETCH 1 ((UID))
FETCH 1 (UID) ()
FETCH 1 FAST
FETCH 1 (FAST)
FETCH 1 (UID ALL)
FETCH 1 full
FETCH "1" UID
FETCH 01 UID
FETCH 0 UID
FETCH 9 UID
FETCH 4:9 UID
FETCH 9:* UID
FETCH *:4 UID
FETCH 2,1,2 UID
FETCH 1, UID
FETCH 1,,2 UID
UID FETCH 9:* FLAGS
UID FETCH 9 FLAGS
UID FETCH 0 FLAGS
UID FETCH 0:* FLAGS
UID FETCH 1:4294967295 FLAGS
UID FETCH 1:4294967296 FLAGS
FETCH 1:* (ENVELOPE INTERNALDATE RFC822.SIZE)
FETCH 1:3 (BODY BODYSTRUCTURE)
FETCH 4 BODYSTRUCTURE
FETCH 4 BODY
FETCH 5 BODYSTRUCTURE
FETCH 5 BODY.PEEK[1]
FETCH 5 BODY.PEEK[1.MIME]
FETCH 5 BODY.PEEK[TEXT]
FETCH 1:4 (BODY.PEEK[] BODY.PEEK[HEADER] BODY.PEEK[TEXT] BODY.PEEK[1] BODY.PEEK[1.MIME])
FETCH 4 (BODY.PEEK[3] BODY.PEEK[3.HEADER] BODY.PEEK[3.TEXT] BODY.PEEK[3.1] BODY.PEEK[3.MIME])
FETCH 4 (BODY.PEEK[4] BODY.PEEK[4.MIME])
FETCH 4 (BODY.PEEK[4.1] BODY.PEEK[4.HEADER] BODY.PEEK[4.TEXT])
FETCH 1 BODY.PEEK[2]
FETCH 1 BODY.PEEK[1.1]
FETCH 1 BODY.PEEK[0]
FETCH 1 BODY.PEEK[1.]
FETCH 1 BODY.PEEK[MIME]
FETCH 1 BODY.PEEK[1.TEXT]
FETCH 1 body.peek[header.fields (subject)]
FETCH 1 BODY.PEEK[HEADER.FIELDS ("Subject" To )]
FETCH 1 (BODY.PEEK[HEADER.FIELDS ( Subject  To)])
FETCH 1 BODY.PEEK[HEADER.FIELDS(Subject)]
FETCH 1 BODY.PEEK[HEADER.FIELDS ()]
FETCH 1 BODY.PEEK[HEADER.FIELDS (X-Absent)]
FETCH 1 BODY.PEEK[HEADER.FIELDS.NOT (Subject)]<5.20>
FETCH 1 BODY.PEEK[]<0.10>
FETCH 1 BODY.PEEK[]<9999.10>
FETCH 1 BODY.PEEK[]<0.0>
FETCH 1 BODY.PEEK[]<200>
FETCH 1 BODY.PEEK
FETCH 1 RFC822.HEADER
FETCH 1 RFC822.PEEK
FETCH 4 (BINARY.PEEK[2] BINARY.SIZE[2])
FETCH 2 BINARY.PEEK[1]<2.5>
FETCH 1 NONSENSE
FETCH 1 (FLAGS) (CHANGEDSINCE 0)
FETCH 1 (FLAGS)(CHANGEDSINCE 1 )
''')

STORE = lines(r'''
STORE 1 +FLAGS (\Seen )
STORE 1 +FLAGS ( \Flagged  \Draft)
STORE 1 -FLAGS \Flagged \Draft␣
STORE 1 +flags (\ANSWERED)
STORE 1 FLAGS ()
STORE 1 +FLAGS(\Seen)
STORE 1 FLAGS (\Seen)
STORE 1 +FLAGS ("\\Flagged")
STORE 1 FLAGS.SILENT (\Seen)
STORE 1 +FLAGS ("quoted")
STORE 1 FLAGS.SILENT (\Seen)
STORE 1 +FLAGS ($Label1 NonJunk)
STORE 1 +FLAGS (\Nonsense)
STORE 1 +FLAGS (\*)
STORE 1 +FLAGS.SILENT (\Recent)
STORE 1 +FLAGS.SILENT ()
STORE 1 +FLAGS.SILENT (a]b)
STORE 1 +FLAGS.SILENT (café)
STORE 1 FLAGS.SILENT NIL
STORE 1 FLAGS.SILENT
STORE 9 +FLAGS (\Seen)
UID STORE 9 +FLAGS (\Seen)
STORE 2 +FLAGS.SILENT (\Deleted)
COPY 1:2  "Trash"␣
COPY 9 Trash
COPY 1 Absent
UID COPY 9 Trash
UID EXPUNGE 9
UID EXPUNGE
EXPUNGE␣
EXPUNGE 1
MOVE 1 Trash
CHECK
STATUS Trash (MESSAGES )
STATUS Trash ( MESSAGES  UIDNEXT)
STATUS "Trash"(MESSAGES)
STATUS Trash MESSAGES
STATUS Trash ()
STATUS Absent (MESSAGES)
CLOSE␣
FETCH 1 UID
SELECT inbox ()
EXAMINE  "INBOX" ( CONDSTORE )
SELECT INBOX/
SELECT ""
UNSELECT
''') + [
    f"APPEND Drafts{arguments} {literal('Subject: x' + chr(13) + chr(10))}"
    for arguments in ["", " ()", r" (\Seen )", " ", ' "4-Mar-2026 10:00:00 +0100"', ' "04-mar-2026 10:00:00 +0100"',
                      ' "04-Mar-2026 10:00:00"', ' "04-Mar-2026 10:00:00 GMT"', ' "04-Mar-2026"', " NIL", ' () ""']
]

MAILBOXES = lines(r'''
LIST "" *
LIST "" ""
LIST "" inbox
LIST  ""  "Sent"␣
LIST NIL Sent
LIST ""
LSUB "" Sent
NAMESPACE
CREATE a
CREATE a/b
CREATE a/b
CREATE a/c/
CREATE INBOX
CREATE ""
CREATE /top
CREATE a//d
CREATE "100% done"
CREATE "5* hotels"
CREATE "R&-D"
CREATE "Q&A"
CREATE "Entw&APw-rfe"
CREATE "Büro"
CREATE "say \"hi\""
CREATE "back\\slash"
CREATE v1.2
CREATE x[Gmail]
CREATE " padded "
CREATE empty ()
LIST "" "100% done"
LIST "" 100*
LIST "" "5* h%"
STATUS "100% done" (MESSAGES)
STATUS "100%" (MESSAGES)
RENAME "100% done" "50% done"
SUBSCRIBE "50% done"
LSUB "" 50*
UNSUBSCRIBE "50% done"
DELETE "5%"
DELETE "50% done"
LIST "" "R&*"
LIST "" "R&-*"
LIST "" "Entw&APw*"
LIST "" "Entw&APw-*"
LSUB "" "R&*"
LIST "R&" *
LIST "" "say*"
LIST "" "back*"
LIST "" x[Gmail]
LIST "" " p*"
LIST a/ b
LIST a /b
LIST a ""
LIST "" a/
LIST "" %/b
SUBSCRIBE a/b
SUBSCRIBE Absent
UNSUBSCRIBE Absent
LSUB "" a*
LSUB "" a%
LSUB "" ""
LIST (SUBSCRIBED) "" a*
LIST (SUBSCRIBED RECURSIVEMATCH) "" (a a/b) RETURN (CHILDREN)
LIST (SUBSCRIBED RECURSIVEMATCH) "" a% RETURN (CHILDREN)
LIST (SUBSCRIBED RECURSIVEMATCH) "" a* RETURN (CHILDREN)
LIST (RECURSIVEMATCH) "" *
LIST (SPECIAL-USE ) "" *
LIST () "" Sent RETURN ()
LIST "" (Sent Trash ) RETURN ( CHILDREN )
LIST "" ()
LIST "" Sent RETURN (STATUS (MESSAGES UNSEEN))
LIST "" Sent  RETURN  (SUBSCRIBED)
CREATE #news
CREATE ~home
CREATE ..
CREATE "tab	name"
RENAME a/b a/e
RENAME a/e a/f/
RENAME Absent other
RENAME v1.2 Sent
DELETE Absent
DELETE INBOX
DELETE v1.2␣
ENABLE NONSENSE
ENABLE  CONDSTORE␣
ENABLE
NOOP now
CAPABILITY now
NONSENSE
''')

# Each entry is a session of its own. Further lines of a command answer continuation requests.
BEFORE_LOGIN = [
    ["ID NIL", "ID ()", 'ID ("name" "x" )', 'ID ("name" NIL)', "ID (name x)", 'ID ("name" "café")', 'ID ("name")',
     "ID", "NOOP ", "SELECT INBOX"],
    ["ID (" + " ".join(f'"field{n}" "{"x" * 1000}"' for n in range(30)) + ")", "NOOP"],
    ["ID (" + " ".join(f'"field{n}" "x"' for n in range(40)) + ")", "NOOP"],
    ["ID (" + " ".join(f'"field{n}" {literal("x")}' for n in range(30)) + ")", "NOOP"],
    ["LOGIN <user>", 'LOGIN  "<user>"  "<password>" ', "LOGIN <user> <password>"],
    ["AUTHENTICATE NONSENSE", "AUTHENTICATE PLAIN\n*", "authenticate plain\n<plain>"],
    ["AUTHENTICATE LOGIN\n<user64>\n*", "AUTHENTICATE LOGIN\n<user64>\n<password64>", "STATUS Junk (MESSAGES)"],
    ["AUTHENTICATE LOGIN <user64>\n<password64>"],
]

POP3 = lines('''
STAT
stat
STAT␣
STAT 1
LIST
LIST␣
LIST 1
LIST 1␣
LIST  1
LIST 01
LIST 1 2
LIST 0
LIST 9
LIST x
RETR 1
RETR 1␣
RETR  1
RETR 1 2
RETR 5
RETR
RETR -1
TOP 1 0
TOP 1 1
TOP 1 99
TOP 1  1
TOP 1 1␣
TOP 1 99999999999
TOP 1 -1
TOP 1
UIDL
UIDL␣
UIDL 2
UIDL 9
DELE 2
DELE 2
RETR 2
LIST 2
LIST
STAT
RSET
STAT
RSET 1
NOOP␣
NOOP now
LAST
USER again
NONSENSE
QUIT␣
''')
