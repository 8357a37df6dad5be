## Folders

wm-folders = Ordner
wm-folder = Ordner
wm-folder-inbox = Posteingang
wm-folder-snoozed = Zurückgestellt
wm-folder-templates = Vorlagen
wm-folder-drafts = Entwürfe
wm-folder-sent = Gesendet
wm-folder-archive = Archiv
wm-folder-junk = Spam
wm-folder-trash = Papierkorb
wm-compose = Neue Nachricht
wm-new-folder = Neuer Ordner
wm-new-subfolder = Neuer Unterordner
wm-rename = Umbenennen oder verschieben
wm-parent = Übergeordneter Ordner
wm-top-level = Keiner
wm-folder-slash = Ein Name darf kein „/“ enthalten. Für einen Unterordner wählen Sie unten den übergeordneten Ordner.
wm-subfolders = Ordner in { $name }
wm-hide-folder = Ausblenden (abbestellen)
wm-subscribe = Einblenden (abonnieren)
wm-show-others = Ausgeblendete ({ $count })
wm-hide-others = Nur abonnierte Ordner
wm-share = Freigeben
wm-share-all = Ganzes Postfach freigeben
wm-shared-by = Freigegeben von { $address }
wm-shared-read-only = Freigegeben von { $address }, nur zum Lesen
wm-not-shared = Dieses Postfach ist nicht oder nicht mehr für Sie freigegeben.
wm-search-incomplete = In diesen Ergebnissen fehlen die E-Mails von { $addresses }, die nicht durchsucht werden konnten.
wm-mark-all-read = Alle als gelesen markieren
wm-marked-read = { $count ->
    [one] { $count } Nachricht als gelesen markiert.
   *[other] { $count } Nachrichten als gelesen markiert.
}
wm-empty = Leeren
wm-empty-title = { $folder } leeren?
wm-delete-folder-title = Ordner { $folder } löschen?
wm-loses = { $count ->
    [0] Er enthält keine Nachrichten.
    [one] { $count } Nachricht darin wird gelöscht.
   *[other] { $count } Nachrichten darin werden gelöscht.
}
wm-nearly-full = Ihr Postfach ist fast voll. Schaffen Sie Platz, bevor E-Mails abgewiesen werden.
wm-full = Ihr Postfach ist voll, und neue E-Mails werden abgewiesen. Schaffen Sie Platz.

## The list

wm-messages = Nachrichten
wm-list-changed = Die Liste hat sich geändert. Wählen Sie die Nachrichten erneut aus.
wm-resize-folders = Breite der Seitenleiste
wm-resize-list = Größe der Liste
wm-refresh = Aktualisieren
wm-sort = Sortieren nach
wm-sort-receivedAt = Datum
wm-sort-from = Absender oder Empfänger
wm-sort-subject = Betreff
wm-sort-size = Größe
wm-sort-up = Aufsteigend
wm-sort-down = Absteigend
wm-me = ich
wm-to-names = An: { $names }
wm-no-recipient = Kein Empfänger
wm-no-sender = Kein Absender
wm-unread = Ungelesen
wm-flagged = Markiert
wm-answered = Beantwortet
wm-forwarded = Weitergeleitet
wm-draft = Entwurf
wm-draft-by = Entwurf von { $name }
wm-filter = Liste filtern
wm-filter-empty = Keine Nachricht passt zu diesem Filter
wm-show-all = Alle Nachrichten
wm-show-unread = Nur ungelesene
wm-show-flagged = Nur markierte
wm-show-files = Nur mit Anhang
wm-found-in-file = In einem Anhang gefunden
wm-has-attachment = Mit Anhang
wm-folder-empty = Keine Nachrichten
wm-folder-empty-help = Ziehen Sie Nachrichten auf diesen Ordner oder verschieben Sie sie hierher.
wm-inbox-empty-help = Neue E-Mails erscheinen hier, sobald sie eintreffen.
wm-choose = Wählen Sie eine Nachricht zum Lesen aus
wm-choose-help = Drücken Sie ?, um die Tastenkürzel zu sehen.

## Search

wm-search = E-Mails suchen
wm-search-end = Suche beenden
wm-search-form = Erweiterte Suche
wm-results = Suchergebnisse
wm-words = Wörter
wm-words-help = Setzen Sie eine Wortfolge in Anführungszeichen. Ein Minus vor einem Wort schließt es aus, und OR findet eines von zwei Wörtern.
wm-everywhere = Alle Ordner
wm-after = Ab dem
wm-before = Vor dem
wm-larger = Größer als
wm-file-name = Name eines Anhangs
wm-search-save = Suche speichern
wm-search-edit = Gespeicherte Suche bearbeiten
wm-search-terms = Suchbegriffe
wm-search-name-taken = Eine andere gespeicherte Suche hat diesen Namen.
wm-search-removed = Die gespeicherte Suche wurde entfernt. Die Nachrichten bleiben erhalten.
wm-invalid = { $term } wurde nicht verstanden
wm-no-match-help = Versuchen Sie andere Wörter oder entfernen Sie einen Filter.
error-search-unavailable = Diese Suche muss eine Nachricht lesen, die vorübergehend nicht verfügbar ist. Suchen Sie nach einzelnen Wörtern oder versuchen Sie es später erneut.
wm-invalid-in = Es gibt keinen Ordner mit diesem Namen.
wm-invalid-mailbox = Schreiben Sie „me“ oder die Adresse eines für Sie freigegebenen Postfachs.
wm-invalid-label = Es gibt kein Label mit diesem Namen.
wm-invalid-has = Schreiben Sie has:attachment.
wm-invalid-is = Schreiben Sie is:unread, is:read, is:flagged, is:answered oder is:draft.
wm-invalid-before = Schreiben Sie ein Datum wie before:2026-03-31.
wm-invalid-after = Schreiben Sie ein Datum wie after:2026-03-31.
wm-invalid-age = Schreiben Sie eine Anzahl von Stunden, Tagen, Wochen, Monaten oder Jahren, etwa newer_than:7d oder older_than:1y.
wm-invalid-operator = Um nach diesem Text zu suchen, setzen Sie ihn in Anführungszeichen. Die Operatoren sind { $operators }
wm-invalid-syntax = Ein Wort oder eine Klammer fehlt. Schreiben Sie zum Beispiel from:(anna OR jan) oder setzen Sie den Text in Anführungszeichen.
wm-invalid-larger = Schreiben Sie eine Größe wie larger:500k oder larger:5M.
wm-invalid-smaller = Schreiben Sie eine Größe wie smaller:500k oder smaller:5M.

## Actions

wm-more = Weitere Aktionen
wm-archive = Archivieren
wm-to-inbox = In den Posteingang
wm-move = Verschieben
wm-copy = In einen Ordner kopieren
wm-pick-move = Verschieben nach
wm-pick-copy = Kopieren nach
wm-pick-go = Zu einem Ordner wechseln
wm-pick-filter = Ordnernamen eingeben
wm-pick-create = Ordner „{ $name }“ erstellen
wm-moved = { $count ->
    [one] Nach „{ $folder }“ verschoben.
   *[other] { $count } Nachrichten nach „{ $folder }“ verschoben.
}
wm-copied = { $count ->
    [one] Nach „{ $folder }“ kopiert.
   *[other] { $count } Nachrichten nach „{ $folder }“ kopiert.
}
wm-destroy = Endgültig löschen
wm-destroy-title = { $count ->
    [one] Diese Nachricht endgültig löschen?
   *[other] { $count } Nachrichten endgültig löschen?
}
wm-destroy-body = Solange der Server gelöschte E-Mails aufbewahrt, können Sie sie in Ihrem Konto unter „Wiederherstellen“ zurückholen oder ganz entfernen.
wm-destroy-shared = Das löscht für alle, die den Ordner nutzen. Nur sein Inhaber oder ein Administrator kann gelöschte E-Mails wiederherstellen, solange der Server sie aufbewahrt.
wm-destroy-full = Im Papierkorb ist kein Platz. Solange der Server gelöschte E-Mails aufbewahrt, können Sie sie in Ihrem Konto unter „Wiederherstellen“ zurückholen oder ganz entfernen.
wm-spam = Als Spam melden
wm-not-spam = Kein Spam
wm-keep = Das ist kein Spam
wm-forget = Spam-Meldung zurücknehmen
wm-forgotten = Der Filter vergisst Ihre Meldung.
wm-partly-changed = { $count ->
    [one] Nur eine von { $total } Nachrichten wurde geändert.
   *[other] Nur { $count } von { $total } Nachrichten wurden geändert.
}
wm-mark-read = Als gelesen markieren
wm-mark-unread = Als ungelesen markieren
wm-flag = Markieren
wm-unflag = Markierung entfernen
wm-labels = Labels
wm-no-labels = Sie haben noch keine Labels. Erstellen Sie welche in den Einstellungen.
wm-edit-labels = Labels bearbeiten
wm-snooze = Zurückstellen
wm-snoozed-until = Zurückstellen bis
wm-snooze-help = Die Nachricht kehrt ungelesen in den Posteingang zurück, auch wenn diese Seite geschlossen ist.
wm-snooze-past = Wählen Sie einen Zeitpunkt in der Zukunft.
wm-until-later = In ein paar Stunden
wm-until-evening = Heute Abend
wm-until-tomorrow = Morgen
wm-until-weekend = Samstag
wm-until-week = Nächsten Montag
wm-until-other = Anderer Zeitpunkt
wm-returned = Wieder im Posteingang: { $subject }
wm-reply = Antworten
wm-reply-this = Auf diese Nachricht antworten
wm-reply-all = Allen antworten
wm-reply-list = Der Liste antworten
wm-forward = Weiterleiten
wm-forward-attached = Als Anhang weiterleiten
wm-edit-as-new = Als neue Nachricht bearbeiten
wm-continue = Entwurf bearbeiten
wm-add-contact = Absender als Kontakt speichern
wm-block = Absender blockieren
wm-blocked = Weitere E-Mails von { $address } werden als Spam behandelt.
wm-block-refused = Diese Adresse enthält einen Platzhalter. Blockieren Sie sie in den Spam-Einstellungen.
wm-rule = Regel erstellen
wm-print = Drucken
wm-print-folded = { $count ->
    [one] Eine eingeklappte Nachricht dieser Konversation wird nicht gedruckt.
   *[other] { $count } eingeklappte Nachrichten dieser Konversation werden nicht gedruckt.
}
wm-print-loading = Diese Nachricht war beim Drucken noch nicht geladen.
wm-open-all = Alle Nachrichten ausklappen
wm-font-fixed = Festbreitenschrift verwenden
wm-font-normal = Normale Schrift verwenden
wm-source = Quelltext der Nachricht

## Reading

wm-reader = Lesebereich
wm-back = Zurück zur Liste
wm-gone = Diese Nachricht existiert nicht mehr
wm-earlier = Frühere Nachrichten anzeigen ({ $count })
wm-message-actions = Aktionen für diese Nachricht
wm-sender = Gesendet von
wm-via = über { $domain }
wm-reply-to = Antwort an
wm-bcc = Bcc
wm-content = Inhalt der Nachricht
wm-quoted = Zitierter Text
wm-truncated = Nur der Anfang wird angezeigt. Laden Sie die Nachricht herunter, um sie ganz zu lesen.
wm-not-shown = Dieser Text kann nicht angezeigt werden. Laden Sie die Nachricht herunter, um ihn zu lesen.
wm-remote = Externe Bilder sind blockiert.
wm-remote-always-short = Immer
wm-remote-missing = { $count ->
    [one] Ein Bild konnte nicht geladen werden.
   *[other] { $count } Bilder konnten nicht geladen werden.
}
wm-remote-load = Bilder laden
wm-remote-always = Immer bei diesem Absender
wm-attachments = { $count ->
    [one] { $count } Anhang
   *[other] { $count } Anhänge
}
wm-attachments-file = Anhänge
wm-unnamed = Anhang
wm-download-file = { $name } herunterladen
wm-download-all = Alle herunterladen
wm-more-files = { $count ->
    [one] { $count } weiterer
   *[other] { $count } weitere
}
wm-preview-text = Inhalt der Datei
wm-preview-cut = Nur der Anfang wird angezeigt. Laden Sie die Datei herunter, um sie ganz zu lesen.
wm-preview-failed = Diese Datei lässt sich hier nicht öffnen. Laden Sie sie herunter.
wm-signed = Diese Nachricht hat eine digitale Signatur, die nicht geprüft wurde.
wm-encrypted = Diese Nachricht ist verschlüsselt. Öffnen Sie sie in einem E-Mail-Programm, das Ihren Schlüssel hat.
wm-outlook-item = { $kind ->
    [appointment] Dies ist ein Outlook-Termin. Die Details stehen in winmail.dat.
    [task] Dies ist eine Outlook-Aufgabe. Die Details stehen in winmail.dat.
    [contact] Dies ist ein Outlook-Kontakt. Die Details stehen in winmail.dat.
    [contactList] Dies ist eine Outlook-Kontaktliste. Die Mitglieder stehen in winmail.dat.
    [readReceipt] Dies ist eine Lesebestätigung aus Outlook.
    [damaged] Ein Teil dieser Outlook-Nachricht war nicht lesbar. Das Original ist winmail.dat.
   *[other] Dies ist ein Outlook-Element. Die Details stehen in winmail.dat.
}
wm-report-action = { $action ->
    [failed] Nicht zugestellt an { $recipient }
    [delayed] Noch nicht zugestellt an { $recipient }
    [relayed] An den Server von { $recipient } übergeben
   *[delivered] Zugestellt an { $recipient }
}
wm-report-cause = { $cause ->
    [recipient] Die Adresse existiert nicht oder empfängt keine E-Mails mehr.
    [quota] Das Postfach ist voll.
    [size] Die Nachricht ist zu groß.
    [reputation] Der Server des Empfängers blockiert oder begrenzt E-Mails dieses Absenders.
    [authentication] Der Server des Empfängers konnte den Absender nicht überprüfen.
    [tls] Zum Server des Empfängers kam keine sichere Verbindung zustande.
    [connection] Der Server des Empfängers war nicht erreichbar.
   *[policy] Eine Regel auf dem Server des Empfängers hat die Nachricht abgewiesen.
}
wm-report-retries = Der Server versucht es weiter. Sie müssen die Nachricht nicht erneut senden.
wm-report-text = Vollständiger Bericht
wm-not-parsable = Diese Datei lässt sich nicht als Nachricht lesen. Laden Sie sie herunter.
wm-unverified-title = Der Absender konnte nicht überprüft werden
wm-unverified = Die Domain der Absenderadresse hat diese Nachricht nicht bestätigt. Sie kann also von jemand anderem stammen.
wm-fraud-title = Diese Nachricht könnte Betrug sein
wm-fraud-brand = Sie verwendet den Namen { $claimed }, kam aber von { $sender }. Eine Verbindung zwischen beiden ist nicht bekannt.
wm-fraud-colleague = { $claimed } heißt jemand in Ihrer Organisation, aber diese Nachricht kam von außen ({ $sender }).
wm-fraud-domain = Sie stammt angeblich von { $claimed }, kam aber von { $sender }.
wm-fraud-forged = Sie stammt angeblich von { $claimed }, aber diese Domain hat sie nicht autorisiert.
wm-fraud-lookalike = Die Absenderdomain { $sender } sieht aus wie { $claimed }, ist aber eine andere Domain.
wm-fraud-other = Der Absender ist vielleicht nicht der, für den er sich ausgibt.
wm-fraud-dismiss = Ich kenne diesen Absender
wm-fraud-dismiss-title = Nicht mehr vor { $address } warnen?
wm-fraud-dismiss-body = Tun Sie das nur, wenn Sie die Adresse auf anderem Weg geprüft haben, und nie, weil eine Nachricht Sie dazu auffordert. In Ihren Spam-Einstellungen können Sie die Warnung wieder einschalten.
wm-fraud-dismiss-action = Nicht mehr warnen
wm-fraud-dismissed = Sie werden nicht mehr vor { $address } gewarnt.
wm-fraud-advice = Öffnen Sie keine Links oder Dateien darin und senden Sie weder Geld noch Passwörter.
wm-unsubscribe = Abbestellen
wm-unsubscribe-title = Diese Liste abbestellen?
wm-unsubscribe-body = Der Server bittet { $host }, Ihre Adresse zu entfernen.
wm-unsubscribe-failed = Der Server konnte das nicht für Sie erledigen.
wm-unsubscribe-page = Die Liste hat bei { $host } eine Seite zum Abbestellen.
wm-unsubscribed = Die Liste hat Ihre Abbestellung angenommen.
wm-open-page = Seite öffnen

## Why a message is where it is

wm-in-junk = Diese Nachricht liegt im Ordner Spam.
wm-why = Warum ist sie hier?

## The keyboard

wm-shortcuts = Tastenkürzel
wm-keys-list = In der Liste navigieren Sie mit den Pfeiltasten, Pos1 und Ende. Die Eingabetaste öffnet, die Leertaste wählt aus, und die Umschalttaste erweitert die Auswahl.
wm-keys-on = Kürzel aus einem Zeichen verwenden
wm-keycap-escape = Esc
wm-keycap-delete = Entf
wm-key-next = Nächste Nachricht
wm-key-previous = Vorherige Nachricht
wm-key-open = Öffnen
wm-key-open-alone = Ohne Liste öffnen
wm-key-back = Zurück zur Liste
wm-key-select = Auswählen
wm-key-all = Alle auswählen
wm-key-go = Zu einem Ordner wechseln
wm-key-search = Suchen
wm-key-refresh = Aktualisieren
wm-key-compose = Neue Nachricht
wm-key-reply = Antworten
wm-key-reply-all = Allen antworten
wm-key-forward = Weiterleiten
wm-key-archive = Archivieren
wm-key-delete = Löschen
wm-key-spam = Spam oder kein Spam
wm-key-move = Verschieben
wm-key-labels = Labels
wm-key-snooze = Zurückstellen
wm-key-flag = Markieren
wm-key-read = Als gelesen markieren
wm-key-unread = Als ungelesen markieren
wm-key-undo = Rückgängig
wm-key-help = Diese Liste
wm-receipt-asked = { $list } bittet um eine Lesebestätigung.
wm-receipt-elsewhere = Die Nachricht kommt nicht von dort. Eine Bestätigung würde verraten, dass Ihre Adresse genutzt wird.
wm-receipt-send = Bestätigung senden
wm-receipt-decline = Ignorieren
wm-receipt-sent = Die Bestätigung wurde gesendet.
wm-receipt-answered = Diese Anfrage wurde bereits beantwortet oder ignoriert.
wm-receipt-subject = Gelesen: { $subject }
wm-receipt-text = Ihre Nachricht an { $address } wurde angezeigt. Das bedeutet nicht, dass sie gelesen oder verstanden wurde.
wm-receipt = { $kind ->
    [displayed] { $address } hat Ihre Nachricht geöffnet.
    [deleted] Ihre Nachricht an { $address } wurde gelöscht.
   *[other] Ihre Nachricht an { $address } wurde empfangen, aber vielleicht nicht geöffnet.
}
wm-no-identity = Dieses Konto hat keine Absenderadresse.
wm-redirect = Umleiten
wm-redirect-help = Die Nachricht wird unverändert weitergesendet. Antworten gehen an ihren Verfasser.
wm-redirect-unverified = Der Server kann für den Verfasser dieser Nachricht nicht bürgen. Sie kann von { $address } unter dem Namen des Verfassers gesendet werden. Antworten gehen weiterhin an den Verfasser.
wm-redirect-replace = Von meiner Adresse umleiten
wm-redirected = Umgeleitet an { $list }.
wm-redirected-by = Umgeleitet von

## Team mailboxes and retention

wm-sent-by = Gesendet von { $name }
wm-answer-sent-by = Beantwortet von { $name }
wm-writing = { $count ->
    [one] { $name } schreibt eine Antwort
   *[other] { $name } schreiben Antworten
}
wm-somebody = Jemand
wm-team-settings = Team-Einstellungen
wm-retention = { $count ->
    [one] Nachrichten werden { $count } Tag nach ihrem Eingang in diesem Ordner gelöscht.
   *[other] Nachrichten werden { $count } Tage nach ihrem Eingang in diesem Ordner gelöscht.
}
