//! The account-wide API of the mail store, and its agreement with IMAP sessions.

use super::*;
use estafette_mailbox::{
    DataType, Edit, FlagChange, Keyword, Listener, MailboxName, MailboxRef, Notification, Object, ObjectKind,
    Outcome, Patch, Refusal, Topic,
};
use estafette_mailstore::{AppendBatch, Error, FeedbackObserver, LineEndings};
use estafette_types::{EmailId, MailboxId, ThreadId};
use std::sync::Mutex;

const INBOX: MailboxId = MailboxId(1);
const JUNK: MailboxId = MailboxId(4);

#[derive(Default)]
struct Recorder(Mutex<Vec<String>>);

impl FeedbackObserver for Recorder {
    fn moved(self: Arc<Self>, from: MailboxRef, to: MailboxRef, uids: &UidSet) {
        self.0.lock().unwrap().push(format!("{} from {} to {}", uids.len(), from.mailbox, to.mailbox));
    }

    fn keywords_changed(
        self: Arc<Self>,
        _: MailboxRef,
        uids: &UidSet,
        change: FlagChange,
        words: &[Keyword],
    ) {
        self.0.lock().unwrap().push(format!("{} {change:?} {}", uids.len(), words[0]));
    }

    fn answered(self: Arc<Self>, _: MailboxRef, uids: &UidSet) {
        self.0.lock().unwrap().push(format!("{} answered", uids.len()));
    }
}

impl Listener for Recorder {
    fn changed(&self, _: u64, notification: Notification) {
        assert_eq!(notification.topic, Topic::Account(AT.account));
        self.0.lock().unwrap().push(notification.modseq.to_string());
    }
}

async fn batch(session: &AccountSession, texts: &[String]) -> AppendBatch {
    let mut batch = AppendBatch::default();
    for text in texts {
        let pieces = vec![Bytes::from(text.clone())];
        session.stage(&mut batch, Default::default(), None, None, pieces, LineEndings::Crlf).await.unwrap();
    }
    batch
}

#[tokio::test]
async fn an_edit_reaches_sessions_watchers_and_the_filter() {
    let feedback = Arc::new(Recorder::default());
    let feed = Arc::new(Recorder::default());
    let fixture = Fixture::with(Options { feedback: Some(feedback.clone()), ..Options::default() }).await;
    let mail = &fixture.mail;
    let mut client = fixture.session();
    for text in ["Subject: a\r\nMessage-ID: <1@a>\r\n\r\n", "Subject: Re: a\r\nReferences: <1@a>\r\n\r\n"] {
        client.append("INBOX", Flags::default(), text).await;
    }
    let selected = client.select("INBOX").await;
    let watch = mail.watch_account(AT.account);
    let _all = mail.watch_all_accounts(feed.clone());
    let mut add = estafette_mailbox::Flags::default();
    ["$Junk", "\\Answered"].into_iter().for_each(|flag| add.add(flag).unwrap());
    let report = |id| Edit::UpdateEmail {
        id: EmailId(id),
        flags: Patch { add: add.clone(), ..Patch::default() },
        mailboxes: Patch::replace(vec![JUNK]),
    };
    let edited = mail.edit(AT, None, [1, 2, 3].map(report).into(), Vec::new()).await.unwrap();
    assert_eq!(edited.outcomes, [Outcome::Done, Outcome::Done, Outcome::Refused(Refusal::NotFound)]);
    assert!(watch.changed().await);
    assert_eq!(*feed.0.lock().unwrap(), [edited.after.last.to_string()]);
    assert_eq!(*feedback.0.lock().unwrap(), ["2 from 1 to 4", "2 Add $Junk", "2 answered"]);
    let thread = mail.read_account(AT, |view| Ok(view.thread(ThreadId(1))?)).await.unwrap();
    assert_eq!(thread, [EmailId(1), EmailId(2)]);
    let session = client.0.session.as_ref().unwrap();
    assert_eq!(session.vanished(selected.id, ModSeq(1)).await.unwrap(), range(1, 2));
    fixture.end().await;
}

#[tokio::test]
async fn many_heavy_edits_take_several_commands() {
    let fixture = Fixture::new().await;
    let kind = ObjectKind::Identity;
    let of = DataType::Object(ObjectKind::Identity);
    let edits: Vec<Edit> =
        (0..70).map(|id| Edit::PutObject { kind, id, object: Object::default() }).collect();
    let edited = fixture.mail.edit(AT, Some((of, 0)), edits.clone(), Vec::new()).await.unwrap();
    assert_eq!(edited.outcomes, [Outcome::Done; 70]);
    assert_eq!((edited.before.of(of), edited.after), (0, fixture.mail.account_view(AT).unwrap().states()));
    let stale = fixture.mail.edit(AT, Some((of, 0)), edits, Vec::new()).await;
    assert!(matches!(stale, Err(Error::Refused(Refusal::StateMismatch))), "{stale:?}");
    fixture.end().await;
}

#[tokio::test]
async fn a_batch_is_appended_whole_and_a_message_is_replaced() {
    let fixture = Fixture::new().await;
    let mut session = AccountSession::new(Arc::clone(&fixture.mail), AT);
    let inbox = MailboxName::inbox();
    // The later messages are spooled, and the last two are equal.
    let text = |number: u32| format!("Subject: a\nReferences: <1@a>\n\n{number}{}", "x".repeat(200_000));
    let texts: Vec<String> = (0..9).chain([8]).map(text).collect();
    let staged = batch(&session, &texts).await;
    assert_eq!(session.append_all(&inbox, staged).await.unwrap().1, range(1, 10));
    let staged = batch(&session, &["Subject: b\r\n\r\n".to_owned()]).await;
    assert_eq!(session.replace(INBOX, uid(1), &inbox, staged).await.unwrap().uid, uid(11));
    let view = fixture.mail.account_view(AT).unwrap();
    let thread = view.thread(ThreadId(1)).unwrap();
    assert_eq!(thread, (2..=10).map(EmailId).collect::<Vec<_>>());
    for (id, text) in thread.into_iter().zip(&texts[1..]) {
        let blob = fixture.mail.blob(&view.email(id).unwrap().unwrap().blob).unwrap();
        assert!(blob.all().unwrap().concat() == text.replace('\n', "\r\n").as_bytes());
    }
    session.set_annotations(Some(&inbox), vec![("/private/A".to_owned(), Some(vec![1]))]).await.unwrap();
    assert_eq!(session.annotations(Some(&inbox)).await.unwrap(), [("/private/a".to_owned(), vec![1])]);
    assert_eq!(session.annotations(None).await.unwrap(), []);
    drop(view);
    fixture.end().await;
}
