## Shared
own-switch-on = Einschalten
own-switch-off = Ausschalten
own-switched-on = Eingeschaltet: { $name }.
own-switched-off = Ausgeschaltet: { $name }.
own-forbidden = Nur Ihr Administrator kann das umschalten.
own-irreversible = Das lässt sich nicht rückgängig machen.
own-restorable = Solange der Server gelöschte E-Mails aufbewahrt, kann ihr Inhaber sie unter „Wiederherstellen“ zurückholen oder ganz entfernen.
own-delete-title = { $name } löschen?
own-preview = Vorschau
own-every-message = Jede Nachricht
own-no-subject = (kein Betreff)
own-folder = Ordner
own-folder-inbox = Posteingang
own-folder-drafts = Entwürfe
own-folder-sent = Gesendet
own-folder-archive = Archiv
own-folder-junk = Spam
own-folder-trash = Papierkorb
own-folder-snoozed = Zurückgestellt
own-folder-templates = Vorlagen
own-folder-files = Anhänge automatischer Antworten

## Home
own-home-help = Das Postfach auf einen Blick, und was mit eingehenden E-Mails geschieht.
own-no-mailbox = Dieses Konto verwaltet den Server und hat kein Postfach.
own-address-main = Hauptadresse
own-services = Dienste
own-services-help = Ein ausgeschalteter Dienst behält seine Einstellungen.
own-service-mailbox = Postfach
own-service-mailbox-help = Speichert E-Mails hier. Ohne Postfach werden sie nur weitergeleitet.
own-service-mailbox-link = Speicher ansehen
own-service-forward = Weiterleitung und Kopien
own-service-forward-link = Weiterleitung einrichten
own-service-forward-off = Der Dienst für Weiterleitungen ist aus. Nichts wird weitergeleitet oder kopiert.
own-service-group = Gruppe
own-service-group-link = Mitglieder auswählen
own-service-auto_reply = Automatische Antworten
own-service-auto_reply-link = Antwort schreiben
own-service-auto_reply-off = Der Dienst für automatische Antworten ist aus. Es wird keine Antwort gesendet.
own-service-filter = Spamfilter
own-service-filter-help = Hält unerwünschte E-Mails vom Posteingang fern.
own-service-filter-link = Filter anpassen
own-service-antivirus = Virenprüfung
own-service-antivirus-help = Prüft Anhänge auf Viren.
own-service-antivirus-link = Einstellungen ansehen
own-mailbox-off = Postfach ausschalten?
own-mailbox-off-help = Neue E-Mails werden dann nur noch an { $to } weitergeleitet. E-Mail-Apps können dieses Postfach nicht mehr öffnen.
own-mailbox-off-nowhere = Ohne Postfach hätten E-Mails kein Ziel. Leiten Sie sie zuerst an eine andere Adresse weiter.
own-mailbox-off-mail = Das Postfach enthält { $count ->
    [one] { $count } Nachricht
   *[other] { $count } Nachrichten
} ({ $size })
own-mailbox-off-keep = E-Mails behalten
own-mailbox-off-keep-help = Sie sind wieder da, wenn das Postfach eingeschaltet wird.
own-mailbox-off-delete = E-Mails löschen
own-permissions = Was der Benutzer darf
own-permissions-help = Das entscheidet der Administrator der Domain.
own-may-password = Passwort ändern
own-may-forward = An externe Adressen weiterleiten
own-may-services = Dienste ein- und ausschalten
own-may-filter = Spamfilter ändern
own-up-to = Bis zu { $count }

## Forwarding
own-forwarding-help = Leiten Sie eingehende E-Mails an andere Adressen weiter.
own-forward = Alle E-Mails weiterleiten
own-forward-help = Um Ihre E-Mails unter einer anderen Adresse zu lesen.
own-forward-enabled = Neue E-Mails weiterleiten
own-forward-enabled-help = Solange dies aus ist, bleiben die Adressen für später gespeichert.
own-forward-to = Weiterleiten an
own-forward-to-missing = Geben Sie mindestens eine Adresse ein oder schalten Sie dies aus.
own-forward-no-copy = Neue E-Mails erscheinen nicht in diesem Postfach. Prüfen Sie die Adressen sorgfältig.
own-forward-inside-only = Ihr Administrator erlaubt keine Weiterleitung an externe Adressen.
own-dead-destinations = An { $names } wird nichts weitergeleitet. Das Ziel ist gelöscht oder nimmt keine E-Mails an. Entfernen Sie es aus Ihren Weiterleitungen und Regeln.
own-paused = Die Weiterleitung nach außen ist angehalten
own-paused-help = Das Konto wurde am { $date } deaktiviert oder zurückgeholt. Diese Ziele erhalten keine E-Mails; sie bleiben stattdessen im Postfach.
own-paused-ask = Entfernen Sie unbekannte Ziele und bitten Sie einen Administrator, die übrigen zu bestätigen.
own-paused-computed = Adressen, die ein Sieve-Skript berechnet
own-paused-confirm = Bestätigen
own-paused-confirm-one = { $address } bestätigen
own-paused-confirm-all = Alle bestätigen
own-paused-confirm-title = E-Mails wieder weiterleiten?
own-paused-confirm-body = Neue E-Mails dieses Kontos gehen an: { $list }.
own-paused-confirmed = Die Weiterleitung läuft wieder.
error-not-paused = Dieses Ziel ist nicht mehr angehalten oder lässt sich nur mit allen anderen bestätigen.
own-forward-save = Weiterleitung speichern
own-list-help = Geben oder fügen Sie Adressen ein, getrennt durch Leerzeichen oder Kommas.
own-keep-copy = Kopie in diesem Postfach behalten
own-keep-copy-help = Kopien belegen Speicher. Bei vollem Postfach werden E-Mails weiterhin weitergeleitet, aber ihre Kopien warten nur begrenzte Zeit und werden dann verworfen.
own-keep-copy-off = Das Postfach ist ausgeschaltet und behält daher nichts.
own-copies = Kopien (Bcc)
own-copies-help = Andere erhalten eine Kopie dessen, was eine Adresse empfängt. Absender sehen das nicht, und Spam wird nie kopiert.
own-copies-to = E-Mails für { $address } kopieren an
own-copies-save = Kopien speichern
own-group-help = Für die gemeinsame Adresse eines Teams: Jedes Mitglied erhält jede Nachricht.
own-group-enabled = E-Mails an die Mitglieder verteilen
own-group-members = Mitglieder
own-group-keep-copy = E-Mails der Gruppe auch hier behalten
own-group-save = Gruppe speichern

## Automatic replies
own-replies-help = Antworten Sie automatisch. Mailinglisten, Spam und andere automatische E-Mails erhalten nie eine Antwort.
own-vacation = Abwesenheit
own-vacation-help = Teilen Sie anderen mit, dass Sie abwesend sind. Sie erhalten deren E-Mails weiterhin.
own-vacation-enabled = Abwesenheitsnotiz senden
own-vacation-example = Ich bin bis Montag abwesend und antworte nach meiner Rückkehr.
own-reply-enabled = Diese Antwort senden
own-reply-enabled-help = Solange dies aus ist, bleibt der Text für später gespeichert.
own-reply-first = Erster Tag
own-reply-first-help = Leer lassen, um sofort zu beginnen.
own-reply-last = Letzter Tag
own-reply-last-help = Bis Mitternacht ({ $zone }). Für unbefristet leer lassen.
own-reply-past = Dieser Tag ist vorbei. Wählen Sie einen späteren oder leeren Sie das Feld.
own-reply-subject-help = Wenn leer, wiederholt die Antwort den Betreff des Absenders nach „Auto:“.
own-reply-text = Nachricht
own-reply-more = Weitere Optionen
own-reply-new = Neue Antwort
own-reply-name-help = Nur Sie sehen den Namen.
own-reply-name-taken = Eine andere Antwort hat diesen Namen. Wählen Sie einen anderen.
own-reply-html = Die Nachricht ist in HTML geschrieben
own-reply-files-none = Um eine Datei anzuhängen, laden Sie sie zuerst auf dieser Seite unter „Anhänge“ hoch.
own-reply-words = Nur wenn Betreff oder Text enthält
own-reply-words-help = Ein Wort oder eine Wortfolge pro Zeile; ein Treffer genügt. Leer lassen, um jede Nachricht zu beantworten.
own-reply-to = Antwortadresse
own-reply-to-help = Dorthin schreibt, wer auf diese Antwort reagiert.
own-reply-forward = Währenddessen weiterleiten an
own-reply-forward-help = Solange die Antwort aktiv ist, erhält auch diese Adresse die E-Mails.
own-reply-limits = Limits pro Absender
own-reply-limits-help = So erhält jemand, der oft schreibt, die Antwort nicht jedes Mal.
own-reply-per-day = Antworten pro Tag
own-reply-interval = Abstand in Minuten
own-reply-tracked = Gemerkte Absender
own-reply-preview = Das erhalten die Absender
own-reply-preview-html = Dies ist der Text ohne Formatierung. E-Mail-Apps zeigen die formatierte Fassung.
own-reply-active = Jetzt aktiv
own-reply-planned = Ab { $date }
own-reply-ended = Beendet
own-reply-answers = Antwortet auf
own-others = Weitere Antworten
own-others-help = Jede kann eigene Zeiträume, Stichwörter und Anhänge haben.
own-others-none = Keine weiteren Antworten
own-others-none-help = Fügen Sie eine hinzu, etwa um auf Anfrage eine Preisliste zu senden.
own-files = Anhänge
own-files-help = Dateien für Antworten, jeweils bis 10 MB. Eine neue Datei ersetzt eine gleichnamige.
own-file-add = Datei hinzufügen
own-file-upload = Hochladen
own-file-in-use = { $count ->
    [one] { $count } Antwort hängt
   *[other] { $count } Antworten hängen
} diese Datei an.

## Rules
own-rules-help = Sortieren Sie E-Mails beim Eingang, für alle Ihre Geräte zugleich.
own-rules-order = Regeln laufen von oben nach unten, für jede neue Nachricht außer Spam.
own-rules-none = Noch keine Regeln
own-rules-none-help = Eine Regel kann Newsletter in einen Ordner verschieben oder E-Mails eines wichtigen Absenders markieren.
own-rule-new = Neue Regel
own-rule-edit = Regel bearbeiten
own-rule-example = Rechnungen
own-rule-if = Wenn
own-rule-then = Dann
own-rule-up = Nach oben
own-rule-down = Nach unten
own-rule-match = Zu erfüllende Bedingungen
own-rule-all = Alle Bedingungen sind erfüllt
own-rule-any = Mindestens eine Bedingung ist erfüllt
own-rule-no-conditions = Ohne Bedingung gilt die Regel für jede Nachricht.
own-rule-run = Nach dem Speichern anbieten, die Regel auf vorhandene E-Mails anzuwenden
own-rule-gone = Diese Regel wurde an anderer Stelle geändert oder gelöscht. Beim Speichern wird Ihre Version als neue Regel hinzugefügt.
own-and = und
own-or = oder
own-condition-add = Bedingung hinzufügen
own-condition-remove = Bedingung { $number } entfernen
own-condition-field = Bedingung { $number }: Teil der Nachricht
own-condition-header = Bedingung { $number }: Name der Kopfzeile
own-condition-comparison = Bedingung { $number }: Vergleich
own-condition-value = Bedingung { $number }: Wert
own-field-sender = Absender
own-field-recipient = Empfänger
own-field-subject = Betreff
own-field-text = Text
own-field-header = Kopfzeile
own-field-size = Größe
own-compare-contains = enthält
own-compare-not-contains = enthält nicht
own-compare-is = ist
own-compare-is-not = ist nicht
own-compare-starts-with = beginnt mit
own-compare-ends-with = endet mit
own-compare-over = ist größer als
own-compare-under = ist kleiner als
own-action-place = Ziel der Nachricht
own-action-stay = Im Posteingang lassen
own-action-new = In neuen Ordner verschieben…
own-action-new-name = Name des neuen Ordners
own-action-discard = Verwerfen
own-action-discard-help = Verworfene E-Mails sind endgültig verloren, und der Absender erfährt nichts davon. Der Papierkorb ist sicherer.
own-action-read = Als gelesen markieren
own-action-flag = Markieren
own-action-labels = Labels hinzufügen
own-action-labels-help = Einzelne Wörter ohne Umlaute und Akzente. Webmail zeigt nur die Labels aus seinen Einstellungen. Schreiben Sie das Label „Zu erledigen“ als zu_erledigen.
own-action-forward = Kopie weiterleiten an
own-action-stop = Folgende Regeln überspringen
own-action-stop-help = Sonst kann eine spätere Regel eine zweite Kopie in einem anderen Ordner ablegen.
own-does-move = Nach „{ $folder }“ verschieben
own-does-label = Mit { $labels } kennzeichnen
own-does-forward = An { $to } weiterleiten
own-run = Auf vorhandene E-Mails anwenden
own-run-title = Vorhandene E-Mails, die zu „{ $name }“ passen
own-run-found = { $matched } Treffer in { $examined ->
    [one] { $examined } Nachricht
   *[other] { $examined } Nachrichten
}.
own-run-more = { $count ->
    [one] { $count } ältere Nachricht
   *[other] { $count } ältere Nachrichten
} durchsuchen
own-run-skipped = { $count ->
    [one] { $count } Nachricht konnte
   *[other] { $count } Nachrichten konnten
} nicht geprüft werden.
own-preview-help = Eine Vorschau ändert nichts.
own-apply = Regel anwenden
own-apply-title = Regel auf den ganzen Ordner { $folder } anwenden?
own-apply-help = Passende Nachrichten werden verschoben und markiert; zurücklegen können Sie sie nur selbst. Nichts wird weitergeleitet, und was die Regel verwirft, kommt in den Papierkorb.
own-applying = Regel wird angewendet: { $count ->
    [one] { $count } Nachricht
   *[other] { $count } Nachrichten
} geprüft. Zum Abbrechen schließen Sie diesen Dialog.
own-applied = Die Regel wurde auf { $count ->
    [one] { $count } Nachricht
   *[other] { $count } Nachrichten
} angewendet.
own-script = Skript (für Fortgeschrittene)
own-script-source = Sieve-Skript
own-script-help = Die Regeln werden als Skript in der Sprache Sieve gespeichert. Wenn Sie etwas ergänzen, das die Liste nicht darstellen kann, arbeiten Sie hier weiter.
own-script-edit = Skript bearbeiten
own-script-conflict = Dieses Skript ist derzeit gespeichert. Erneutes Speichern ersetzt es durch Ihres.
own-script-previous = Vorheriges Skript
own-script-previous-help = Es wird nicht verwendet. Um es zurückzuholen, übernehmen Sie es in den Editor und speichern Sie.
own-script-restore = In den Editor übernehmen
own-hand-written = Diese Regeln wurden von Hand geschrieben
own-hand-written-help = Die Liste kann das Skript nicht darstellen und überschreibt es nicht. E-Mail-Apps schreiben das Skript beim Speichern neu.
own-start-over = Mit leerer Liste beginnen
own-start-over-help = Das Skript sortiert dann keine E-Mails mehr. Es bleibt als vorheriges Skript erhalten, sodass Sie es zurückholen können.
own-rules-unused = Diese Regeln sind ausgeschaltet und sortieren keine E-Mails.
own-rules-displaced = Statt dieser Regeln sortiert das Skript „{ $name }“ die E-Mails. Sie gelten nur, wenn es sie einbindet.
own-rules-use = Diese Regeln verwenden
own-scripts = Weitere Skripte
own-scripts-help = E-Mail-Apps können eigene Skripte speichern. Es ist immer nur ein Skript aktiv.
own-scripts-state = Status
own-scripts-active = Aktiv
own-scripts-inactive = Nicht aktiv
own-scripts-show = Anzeigen
own-scripts-delete = Skript „{ $name }“ löschen?
own-scripts-delete-help = Es bleibt bis zur nächsten Änderung als vorheriges Skript erhalten. Ein Skript, das es einbindet, funktioniert vielleicht nicht mehr.

## Addresses
own-disposables = Wegwerfadressen
own-addresses-help = Die Adressen, die zu diesem Konto gehören.
own-disposables-help = Geben Sie jedem Shop und jeder Website eine eigene Adresse. Die E-Mails kommen in diesem Postfach an, und wenn die Adresse Spam anzieht, schalten Sie sie aus.
own-disposables-none = Noch keine Wegwerfadressen
own-disposables-none-help = Erstellen Sie eine, wenn die nächste Website nach Ihrer Adresse fragt.
own-disposable-new = Neue Adresse
own-disposable-note = Notiz
own-disposable-note-help = Zur Erinnerung, wer diese Adresse erhält.
own-disposable-name-help = Leer lassen für eine zufällige Adresse, die niemand erraten kann.
own-disposable-last-help = Nach diesem Tag werden E-Mails abgewiesen. Für unbefristet leer lassen.
own-disposable-receives = Empfängt E-Mails
own-disposable-switch = { $address } empfängt E-Mails
own-disposable-expired = Abgelaufen
own-disposable-created = { $address } ist bereit.
own-disposable-delete-help = Ein Administrator könnte die Adresse dann neu vergeben. Wenn Sie sie nur ausschalten, bleibt sie für Sie reserviert.
own-no-end = Unbefristet

## Storage
own-storage-help = Sehen Sie, was Platz belegt. Wenn das Postfach voll ist, werden neue E-Mails abgewiesen.
own-storage-used = Belegter Speicher
own-storage-link = Belegung ansehen
own-storage-unknown = Die Zahlen sind gerade nicht verfügbar.
own-storage-nearly-full = Das Postfach ist fast voll. Löschen Sie einige E-Mails oder bitten Sie Ihren Administrator um mehr Speicherplatz.
own-storage-none = Noch keine E-Mails
own-storage-none-help = Diese Liste füllt sich, wenn E-Mails eintreffen.
own-folders = Ordner
own-messages = Nachrichten
own-largest = Größte Nachrichten
own-largest-help = Wenn Sie diese in Ihrer E-Mail-App löschen, gewinnen Sie am meisten Platz.
own-largest-incomplete = Das Postfach enthält so viele Nachrichten, dass nur ein Teil geprüft wurde.
own-empty-trash = Papierkorb leeren
own-empty-junk = Spam leeren
own-empty-help = Das löscht { $count ->
    [one] { $count } Nachricht
   *[other] { $count } Nachrichten
} und gibt { $size } frei.
own-emptied = { $count ->
    [one] { $count } Nachricht
   *[other] { $count } Nachrichten
} gelöscht.

## Preferences
own-preferences-help = Diese Einstellungen gelten für das Konto auf jedem Gerät.
own-name-help = Erscheint auf diesen Seiten und als Absender automatischer Antworten.
own-language-help = Für diese Seiten und für E-Mails, die der Server Ihnen schreibt.
own-time-zone = Zeitzone
own-time-zone-help = Für alle Datumsangaben, auch die einer Abwesenheit.
own-automatic = Wie der Browser

## Devices
own-devices-help = Die meisten E-Mail-Apps brauchen nur Ihre Adresse und Ihr Passwort. Diese Seite zeigt kein Passwort, Sie können sie also bedenkenlos drucken.
own-print = Drucken
own-login = Ihre Zugangsdaten
own-login-address = E-Mail-Adresse
own-login-username = Benutzername
own-login-username-value = Ihre vollständige Adresse oder { $username }
own-login-password = Passwort
own-login-own-password = Dasselbe wie für diese Seiten. Es ist auch zum Senden nötig.
own-login-app-password = Ein App-Passwort. Es ist auch zum Senden nötig.
own-needs-app-password = Dieses Konto hat einen zweiten Faktor. Jede E-Mail-App braucht daher ein App-Passwort statt des üblichen.
own-app-passwords = App-Passwörter
own-size-limit = Maximale Größe
own-size-limit-value = { $size } pro Nachricht. Anhänge werden beim Senden um etwa ein Drittel größer.
own-servers = Server
own-servers-help = Falls Ihre App fragt, wählen Sie IMAP: Es zeigt auf allen Geräten dieselben E-Mails. POP3 kann E-Mails vom Server entfernen, sodass andere Geräte und Webmail sie nicht mehr sehen.
own-server-use = Zweck
own-server-host = Servername
own-server-port = Port
own-server-encryption = Verschlüsselung
own-protocol-imap = Empfang (IMAP, empfohlen)
own-protocol-pop3 = Empfang (POP3)
own-protocol-smtp = Versand (SMTP)
own-dav = Kontakte und Kalender
own-dav-help = Fügen Sie ein CardDAV- oder CalDAV-Konto mit denselben Zugangsdaten hinzu. Unter Android nutzen Sie eine App wie DAVx⁵.
own-dav-url = Serveradresse
own-apple-profile = Apple-Profil herunterladen
own-app-apple = Apple Mail (iPhone, iPad, Mac)
own-app-apple-1 = Öffnen Sie diese Seite auf dem Gerät in Safari und laden Sie das Profil herunter.
own-app-apple-2 = Öffnen Sie die Einstellungen des Geräts und wählen Sie das geladene Profil. Auf einem Mac öffnen Sie zuerst die Datei.
own-app-apple-3 = Wählen Sie „Installieren“ und geben Sie das Passwort ein. Das Gerät weist darauf hin, dass das Profil nicht signiert ist.
own-app-apple-manual-1 = Fügen Sie in den Einstellungen von Mail einen Account vom Typ „Andere“ hinzu.
own-app-apple-manual-2 = Geben Sie { $address } und das Passwort ein.
own-app-apple-manual-3 = Geben Sie die oben genannten Server ein.
own-app-android = Android (Gmail-App)
own-app-android-1 = Tippen Sie auf Ihr Profilbild, dann auf „Weiteres Konto hinzufügen“ und „Andere“.
own-app-android-2 = Geben Sie { $address } ein, wählen Sie IMAP und geben Sie das Passwort ein.
own-app-android-3 = Geben Sie den oben genannten Servernamen für eingehende und ausgehende E-Mails ein.
own-app-outlook = Outlook
own-app-outlook-1 = Wählen Sie im Menü „Datei“ oder in den Einstellungen „Konto hinzufügen“.
own-app-outlook-2 = Geben Sie { $address } ein. Falls Outlook nach einem Typ fragt, wählen Sie IMAP.
own-app-outlook-3 = Geben Sie das Passwort und auf Nachfrage die oben genannten Server ein.
own-app-thunderbird = Thunderbird
own-app-thunderbird-1 = Wählen Sie im Menü „Neues Konto“ und dann „E-Mail“.
own-app-thunderbird-2 = Geben Sie Ihren Namen, { $address } und das Passwort ein.
own-app-thunderbird-3 = Thunderbird findet die Server. Behalten Sie IMAP bei und schließen Sie die Einrichtung ab.

## Errors
error-nowhere-to-deliver = E-Mails hätten kein Ziel. Behalten Sie sie im Postfach oder leiten Sie sie an eine bestehende Adresse weiter.
error-rules-changed = Die Regeln wurden inzwischen an anderer Stelle geändert. Prüfen Sie sie und speichern Sie erneut.
error-hand-written-script = Die Regeln sind jetzt ein von Hand geschriebenes Skript, das die Liste nicht überschreibt.
error-unknown-script = Es gibt kein Skript namens „{ $name }“.
error-script-exists = Ein Skript namens „{ $name }“ existiert bereits.
error-script-active = Das Skript „{ $name }“ ist aktiv. Schalten Sie es zuerst aus.
error-invalid-script-name = Der Name eines Skripts muss einzeilig und 1 bis 128 Zeichen lang sein.
error-script-limit = Das Limit von { $max } Skripten ist erreicht. Löschen Sie zuerst eines.
error-script-quota = Die Skripte dürfen zusammen höchstens { $max_kib } KiB belegen. Löschen oder kürzen Sie zuerst eines.
error-reserved-name = Dieser Name ist reserviert. Wählen Sie einen anderen.
error-invalid-disposable-name = Erlaubt sind bis zu 64 Buchstaben ohne Umlaute und Akzente, Ziffern, Punkte, Binde- und Unterstriche, aber kein Punkt am Anfang oder Ende.
error-impersonal-name = Der Name muss mit Ihrem eigenen beginnen oder enden, etwa { $example }. Für einen zufälligen Namen lassen Sie das Feld leer.
error-disposable-limit = { $max ->
    [0] Ihr Administrator hat für dieses Konto keine Wegwerfadressen erlaubt.
    [one] Nur eine Wegwerfadresse ist erlaubt. Löschen Sie sie oder fragen Sie Ihren Administrator.
   *[other] Das Limit von { $max } Wegwerfadressen ist erreicht. Löschen Sie eine oder fragen Sie Ihren Administrator.
}
error-invalid-expiry = Wählen Sie heute oder einen späteren Tag.
error-invalid-period = Der letzte Tag darf nicht vor dem ersten liegen.
error-invalid-time-zone = Wählen Sie eine Zeitzone wie Europe/Berlin.
error-mailbox-enabled = Schalten Sie das Postfach aus, bevor Sie alle E-Mails darin löschen.
error-invalid-rule = { $kind ->
    [name] Geben Sie der Regel einen einzeiligen Namen.
    [value] Füllen Sie jede Bedingung aus, mit einer Textzeile oder einer Größe.
    [header] Der Name einer Kopfzeile enthält keine Leerzeichen, Umlaute, Akzente oder Doppelpunkte.
    [comparison] Dieser Vergleich ist für diesen Teil der Nachricht nicht verfügbar.
    [mailbox] So kann ein Ordner nicht heißen. Wählen Sie einen einfacheren Namen.
    [label] Ein Label ist ein Wort ohne Umlaute, Akzente, Klammern und Anführungszeichen.
    [forward] Geben Sie höchstens fünf vollständige Adressen ein.
    [actions] Wählen Sie mindestens eine Aktion.
   *[size] Es sind zu viele Regeln, Bedingungen oder Labels. Entfernen Sie einige.
}
error-invalid-sieve = Zeile { $line }, Spalte { $column }: { $kind ->
    [size] Das Skript ist zu lang oder zu tief verschachtelt.
    [open] Eine Zeichenkette oder ein Kommentar ist nicht geschlossen.
    [unknown] „{ $token }“ ist kein bekannter Befehl oder Test.
    [arguments] Die Argumente von „{ $token }“ sind falsch, oder danach fehlt ein Semikolon.
    [require] Ergänzen Sie „{ $token }“ im Befehl require.
    [extension] Die Erweiterung „{ $token }“ wird nicht unterstützt.
    [value] „{ $token }“ ist hier nicht gültig.
   *[syntax] Die Syntax ist falsch.
} ({ $reason })
own-protocol-off = { $name }: von einem Administrator ausgeschaltet.
own-protocol-not-in-plan = { $name }: nicht im Tarif enthalten.
own-arriving-help = E-Mails an diese Adressen kommen hier an.
own-arriving-alias = Alias
own-arriving-group = Gruppe
own-arriving-catch-all = Jede unbekannte Adresse
own-arriving-sends = Kann senden
own-arriving-receives = Nur Empfang
own-arriving-domains = Dieselben Namen gelten auch bei { $domains }.
own-arriving-more = Weitere Aliasse oder Gruppen können hierher führen.
own-now-forward-none = Keine Weiterleitung
own-now-forward = Weiterleitung an { $to }; hier bleibt keine Kopie
own-now-forward-copy = Weiterleitung an { $to }; eine Kopie bleibt hier
own-now-redirects = Regeln oder automatische Antworten können E-Mails an { $to } weiterleiten
own-now-copies = Kopien gehen an { $to }
own-now-group-none = Keine Gruppe
own-now-group = { $count ->
    [one] Verteilung an ein Mitglied
   *[other] Verteilung an { $count } Mitglieder
}
own-now-reply-none = Keine automatische Antwort
own-now-reply = Antwortet automatisch
own-now-away = Abwesend
own-now-away-until = Abwesend bis { $date }
own-now-reply-from = Antworten beginnen am { $date }
own-now-service-off = Der Dienst ist aus.
error-member-destination = Nur ein Administrator kann Regeln oder automatische Antworten speichern, die E-Mails des Teams oder Antworten darauf an eine andere Adresse senden.
