//! The `X-Gmail-Labels` field of Google Takeout, which holds the folders and the state of a message.
//!
//! System labels are written in the language of the account. A label that is not recognized becomes
//! a folder, and every message gets at least one folder, so an unknown language loses no mail.

use estafette_mime::decode_words;
use estafette_types::Keyword;

/// Only this much of the decoded field is read.
const VALUE_MAX_BYTES: usize = 16 * 1024;

#[derive(Clone, Copy)]
enum Meaning {
    /// The label is the mailbox with this name.
    Folder(&'static str),
    Flag(&'static str),
    Unread,
    /// The label only states the absence of another one.
    Nothing,
}

/// The system labels in lower case: English, German, French, Spanish, Italian, Dutch, Portuguese,
/// Polish, Russian and Japanese.
const SYSTEM_LABELS: [(Meaning, &str); 10] = [
    (
        Meaning::Folder("INBOX"),
        "inbox|posteingang|boîte de réception|recibidos|posta in arrivo|postvak in|caixa de entrada|\
         odebrane|входящие|受信トレイ",
    ),
    (
        Meaning::Folder("Sent"),
        "sent|gesendet|envoyé|envoyés|messages envoyés|enviado|enviados|inviati|posta inviata|verzonden|\
         wysłane|отправленные|送信済み",
    ),
    (
        Meaning::Folder("Drafts"),
        "draft|drafts|entwurf|entwürfe|brouillon|brouillons|borrador|borradores|bozze|concepten|rascunhos|\
         wersje robocze|черновики|下書き",
    ),
    (Meaning::Folder("Junk"), "spam|спам|迷惑メール"),
    (
        Meaning::Folder("Trash"),
        "trash|bin|papierkorb|corbeille|papelera|cestino|prullenbak|lixeira|kosz|корзина|ゴミ箱",
    ),
    (
        Meaning::Flag("\\Flagged"),
        "starred|markiert|favoris|suivis|messages suivis|destacado|destacados|speciali|met ster|com estrela|\
         oznaczone gwiazdką|помеченные|スター付き",
    ),
    (
        Meaning::Flag("$Important"),
        "important|wichtig|importante|importantes|importanti|belangrijk|ważne|важные|重要",
    ),
    (
        Meaning::Unread,
        "unread|ungelesen|non lu|non lus|no leído|no leídos|da leggere|non letti|ongelezen|não lida|não lidas|\
         nieprzeczytane|непрочитанные|未読",
    ),
    (
        Meaning::Nothing,
        "opened|geöffnet|ouvert|ouverts|abierto|abiertos|aperto|aperti|geopend|aberto|abertos|otwarte|открытые|\
         開封済み",
    ),
    (
        Meaning::Nothing,
        "archived|archiviert|archivé|archivés|archivado|archivados|archiviati|gearchiveerd|arquivado|arquivados|\
         arquivadas|zarchiwizowane|アーカイブ済み",
    ),
];

/// The first words of the labels of Gmail's automatic categories, such as `Category Promotions`.
const CATEGORY_WORDS: [&str; 8] =
    ["category", "kategorie", "catégorie", "categoría", "categoria", "categorie", "kategoria", "категория"];

/// The meaning of a message's labels.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Labels {
    /// The folders of the message, with `/` between levels. There is at least one: `Archive` stands
    /// in for none. A message in `Junk` or `Trash` is in no other folder, as in Gmail.
    pub folders: Vec<String>,
    /// IMAP flags and keywords.
    pub flags: Vec<String>,
    /// The automatic categories, which are not folders in Gmail's IMAP either.
    pub categories: Vec<String>,
}

impl Labels {
    /// Parses the raw value of the field. The whole list may be in encoded words (RFC 2047), and a
    /// label with a comma is in double quotes.
    pub fn parse(value: &[u8]) -> Labels {
        let mut labels = Labels::default();
        let mut unread = false;
        for label in split(&decode_words(value, VALUE_MAX_BYTES)) {
            let lower = label.to_lowercase();
            let system = SYSTEM_LABELS.iter().find(|(_, names)| names.split('|').any(|name| name == lower));
            let first_word = lower.split_once([' ', ':', '\u{a0}']).map(|(word, _)| word);
            // Gmail keeps the keywords of IMAP clients as hidden labels.
            let keyword = label.strip_prefix("IMAP_").filter(|keyword| Keyword::parse(keyword).is_ok());
            match (system.map(|(meaning, _)| *meaning), keyword) {
                (Some(Meaning::Folder(name)), _) => labels.folders.push(name.to_owned()),
                (Some(Meaning::Flag(flag)), _) | (None, Some(flag)) => labels.flags.push(flag.to_owned()),
                (Some(Meaning::Unread), _) => unread = true,
                (Some(Meaning::Nothing), _) => {}
                (None, None) if first_word.is_some_and(|word| CATEGORY_WORDS.contains(&word)) => {
                    labels.categories.push(label);
                }
                (None, None) => labels.folders.push(label),
            }
        }
        let has = |name: &str| labels.folders.iter().any(|folder| folder == name);
        let only = ["Trash", "Junk"].into_iter().find(|name| has(name));
        let flags = [(!unread, "\\Seen"), (has("Drafts"), "\\Draft")];
        labels.flags.extend(flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag.to_owned()));
        if let Some(only) = only.or(labels.folders.is_empty().then_some(ARCHIVE)) {
            labels.folders = vec![only.to_owned()];
        }
        labels
    }
}

/// The folder of messages that have no other.
pub const ARCHIVE: &str = "Archive";

/// Splits a list at the commas outside double quotes.
fn split(list: &str) -> Vec<String> {
    let mut labels = Vec::new();
    let mut label = String::new();
    let mut quoted = false;
    let mut chars = list.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' | '\\' if quoted && chars.peek() == Some(&'"') => label.extend(chars.next()),
            '"' if quoted || label.trim().is_empty() => quoted = !quoted,
            ',' if !quoted => labels.push(std::mem::take(&mut label)),
            c => label.push(c),
        }
    }
    labels.push(label);
    labels.iter().map(|label| label.trim().to_owned()).filter(|label| !label.is_empty()).collect()
}
