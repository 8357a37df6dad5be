//! Recognizes sentences that are about the message as a medium, and say nothing of its subject.
//!
//! A rule names concepts, not phrases, so it holds for any word order and in each language of the
//! vocabulary: English, French, German, Dutch, Spanish and Italian. A sentence in the first person
//! singular is somebody's own, and matches no rule.

use std::collections::HashMap;
use std::sync::LazyLock;

/// A set of concepts.
type Concepts = u64;

const VIEW: Concepts = 1 << 0;
const WEB: Concepts = 1 << 1;
const BROWSER: Concepts = 1 << 2;
const MAIL: Concepts = 1 << 3;
const THIS: Concepts = 1 << 4;
const TROUBLE: Concepts = 1 << 5;
const NOT: Concepts = 1 << 6;
const VERSION: Concepts = 1 << 7;
const LEAVE: Concepts = 1 << 8;
const ADD: Concepts = 1 << 9;
const CONTACTS: Concepts = 1 << 10;
const REPLY: Concepts = 1 << 11;
const RECEIVE: Concepts = 1 << 12;
const BECAUSE: Concepts = 1 << 13;
const OUTSIDE: Concepts = 1 << 14;
const CAUTION: Concepts = 1 << 15;
const CLICK: Concepts = 1 << 16;
const HERE: Concepts = 1 << 17;
const FILES: Concepts = 1 << 18;
const SENT: Concepts = 1 << 19;
const DEVICE: Concepts = 1 << 20;
const FORMAT: Concepts = 1 << 21;
const PLACEHOLDER: Concepts = 1 << 22;
const AUTOMATIC: Concepts = 1 << 23;
const ABOVE: Concepts = 1 << 24;
const LINE: Concepts = 1 << 25;
const IMAGES: Concepts = 1 << 26;
const MONTH: Concepts = 1 << 27;
const FORWARDED: Concepts = 1 << 28;
const FIRST_PERSON: Concepts = 1 << 29;
const RIGHTS: Concepts = 1 << 30;
const YOU: Concepts = 1 << 31;
const SHARE: Concepts = 1 << 32;
const ON: Concepts = 1 << 33;

/// The words of each concept, in lower case. Apostrophes and hyphens separate words.
const VOCABULARY: &[(Concepts, &str)] = &[
    (
        VIEW,
        "view viewing viewed read reading open see seeing display displays displayed displaying showing \
        rendering voir voyez consulter consultez affiche affichent afficher affichez affichage visualiser \
        visualisez lire lisez ouvrir ouvrez ansehen anschauen sehen anzeigen angezeigt dargestellt lesen \
        öffnen bekijk bekijken lees lezen openen zien weergegeven ver verlo leer visualizar visualizza \
        visualizzi visualizzare leggi vedi",
    ),
    (WEB, "online web webpage ligne línea"),
    (WEB | BROWSER, "browser webbrowser internetbrowser navigateur navegador"),
    (
        WEB | VERSION,
        "webversion onlineversion browserversion webansicht onlineansicht browseransicht webversie",
    ),
    (VERSION, "version ansicht versie versión versione"),
    (
        MAIL,
        "mail mails email emails mailing message messages newsletter newsletters courriel infolettre \
        nachricht bericht nieuwsbrief correo mensaje messaggio",
    ),
    (THIS, "this these ce cet cette ceci dies diese dieser diesen deze dit este questa questo"),
    (
        TROUBLE,
        "trouble problem problems issues difficulty difficulties correctly properly unable problème \
        problèmes difficultés correctement mal probleme richtig korrekt fehlerhaft problemen goed correct \
        problemas correctamente correttamente",
    ),
    (
        TROUBLE | VIEW,
        "lisible illisible lesbar darstellungsprobleme darstellungsproblemen leesbaar onleesbaar",
    ),
    (NOT, "not t cannot no never pas nicht keine niet geen non"),
    (
        LEAVE,
        "unsubscribe désabonner désinscrire désinscription désabonnement abbestellen abmelden afmelden \
        uitschrijven disiscriviti",
    ),
    (ADD, "add adding ajoutez ajouter fügen nehmen hinzufügen voeg toevoegen añade agrega aggiungi"),
    (
        CONTACTS,
        "book contacts senders whitelist carnet expéditeurs adressbuch kontakten adresboek contacten \
        contactos rubrica",
    ),
    (
        REPLY,
        "reply respond replies répondre répondez réponse antworten antwort beantwoorden beantwoord \
        antwoorden antwoord reageren responda responder rispondere",
    ),
    (RECEIVE, "receiving received getting recevez reçu erhalten ontvangt ontvang recibes recibe ricevi"),
    (BECAUSE, "because car parce weil omdat porque perché"),
    (OUTSIDE, "outside external externe extérieur außerhalb extern externen buiten externo esterna"),
    (
        CAUTION,
        "caution warning originated attention prudence provient achtung vorsicht warnung stammt \
        waarschuwing afkomstig precaución attenzione",
    ),
    (CLICK, "click cliquez cliquer klicken klick klik clic clicca"),
    (HERE, "here ici hier aquí qui"),
    (FILES, "attachments jointes anhänge bijlagen adjuntos allegati"),
    (SENT, "sent envoyé gesendet verzonden verstuurd enviado inviato"),
    (DEVICE, "iphone ipad android smartphone galaxy outlook"),
    (FORMAT, "html plain mime"),
    (PLACEHOLDER, "preheader previewtext lorem"),
    (
        AUTOMATIC,
        "automated automatically automatique automatiquement automatisch automatische automático \
        automatico automaticamente",
    ),
    (ABOVE, "above dessus oberhalb über boven encima sopra"),
    (LINE, "line ligne zeile linie regel lijn línea riga"),
    (IMAGES, "images pictures bilder afbeeldingen imágenes immagini"),
    (
        MONTH,
        "january february march april may june july august september october november december janvier \
        février mars avril mai juin juillet août septembre octobre novembre décembre januar februar märz \
        juni juli oktober dezember januari februari maart mei augustus",
    ),
    (FORWARDED, "forwarded transféré weitergeleitet doorgestuurd reenviado inoltrato"),
    // The French "je" is the Dutch "you", so its commonest verbs stand for it.
    (FIRST_PERSON, "i me j moi peux veux suis vais ich mich mir ik mij"),
    (YOU, "you vous sie du u je jij"),
    (SHARE, "share follow partager partagez suivez teilen folgen folge delen deel volg compartir condividi"),
    (ON, "on us sur nous auf uns op ons en su"),
    (RIGHTS, "copyright reserved réservés vorbehalten voorbehouden"),
];

/// A sentence is boilerplate if it has all these concepts, and at most so many words.
struct Rule {
    concepts: Concepts,
    words_max: usize,
    /// Whether its paragraph must have a link. A person could write the same words without one.
    needs_link: bool,
}

const fn rule(concepts: Concepts, words_max: usize) -> Rule {
    Rule { concepts, words_max, needs_link: false }
}

const fn linked(concepts: Concepts, words_max: usize) -> Rule {
    Rule { concepts, words_max, needs_link: true }
}

const RULES: &[Rule] = &[
    // The version on the web: "View in browser", "Trouble viewing this email?".
    rule(VIEW | BROWSER, 8),
    rule(VIEW | WEB, 3),
    rule(WEB | VERSION, 4),
    rule(VIEW | WEB | MAIL | THIS, 12),
    rule(VIEW | TROUBLE | MAIL, 9),
    rule(VIEW | NOT | IMAGES, 6),
    rule(NOT | IMAGES, 2),
    linked(VIEW | BROWSER, 25),
    linked(VIEW | WEB, 6),
    linked(WEB | VERSION, 12),
    linked(VIEW | WEB | MAIL, 25),
    linked(VIEW | TROUBLE | MAIL, 30),
    linked(VIEW | TROUBLE, 5),
    linked(VIEW | NOT | MAIL | THIS, 20),
    linked(VIEW | NOT | IMAGES, 20),
    linked(CLICK | HERE, 4),
    // "Your program cannot display HTML."
    rule(FORMAT | MAIL | VIEW, 25),
    rule(FORMAT | MAIL | NOT, 14),
    rule(FORMAT | MAIL | THIS, 10),
    linked(FORMAT | VERSION, 8),
    // The subscription: "Add us to your address book", "You are receiving this email because".
    linked(LEAVE, 25),
    rule(ADD | CONTACTS | MAIL, 30),
    rule(YOU | RECEIVE | THIS | MAIL | BECAUSE, 45),
    linked(YOU | RECEIVE | THIS | BECAUSE, 45),
    rule(SENT | THIS | MAIL, 8),
    rule(SHARE | ON, 4),
    linked(FORWARDED | THIS | MAIL, 8),
    linked(RIGHTS, 12),
    // "Do not reply to this message", "Reply above this line".
    rule(NOT | REPLY | MAIL | THIS, 16),
    linked(REPLY | MAIL | THIS, 16),
    rule(AUTOMATIC | MAIL | THIS, 12),
    rule(REPLY | ABOVE | LINE, 12),
    // The banner of a gateway: "Caution: external email. Do not click links or open attachments."
    rule(CAUTION | OUTSIDE | MAIL, 25),
    rule(OUTSIDE | MAIL, 3),
    rule(NOT | CLICK | FILES, 30),
    // "Sent from my iPhone", and the sample text of a template.
    rule(SENT | DEVICE, 6),
    rule(PLACEHOLDER, 25),
];

/// No rule concerns a longer sentence.
const WORDS_MAX: usize = 45;
/// The most words of a date, with its weekday.
const DATE_WORDS_MAX: usize = 4;

static CONCEPTS: LazyLock<HashMap<&str, Concepts>> = LazyLock::new(|| {
    let mut all = HashMap::new();
    for (concepts, words) in VOCABULARY {
        for word in words.split(' ') {
            *all.entry(word).or_default() |= concepts;
        }
    }
    all
});

/// Returns the concepts of a sentence.
fn concepts(sentence: &[String]) -> Concepts {
    let of_word = |word: &String| {
        let word = word.to_lowercase();
        // The parts of an address or a host name are no words.
        let parts = word.split(|sign: char| !sign.is_alphanumeric()).filter(|_| !word.contains('@'));
        parts.filter_map(|part| CONCEPTS.get(part)).fold(0, |all, one| all | one)
    };
    sentence.iter().map(of_word).fold(0, |all, one| all | one)
}

/// Whether a sentence is boilerplate. `has_link` says whether its paragraph has a link.
pub(super) fn is_boilerplate(sentence: &[String], has_link: bool) -> bool {
    let words = sentence.iter().filter(|word| word.contains(char::is_alphanumeric)).count();
    if words > WORDS_MAX {
        return false;
    }
    let found = concepts(sentence);
    let matches = |rule: &Rule| {
        found & rule.concepts == rule.concepts && words <= rule.words_max && (has_link || !rule.needs_link)
    };
    found & FIRST_PERSON == 0 && RULES.iter().any(matches)
}

/// Whether a line is only a date with its year, as in the masthead of a newsletter.
pub(super) fn is_date(words: &[String]) -> bool {
    let is_year = |word: &String| word.len() == 4 && word.bytes().all(|byte| byte.is_ascii_digit());
    let numbers = words.iter().filter(|word| word.starts_with(|sign: char| sign.is_ascii_digit())).count();
    words.len() <= DATE_WORDS_MAX
        && numbers == 2
        && words.last().is_some_and(is_year)
        && concepts(words) & MONTH != 0
}
