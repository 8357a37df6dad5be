## The composer

compose-dock = Nachrichten in Bearbeitung
compose-window = Nachricht schreiben
compose-new = Neue Nachricht
compose-from = Von
compose-to = An
compose-cc = Cc
compose-bcc = Bcc
compose-subject = Betreff
compose-date = Datum
compose-body = Nachrichtentext
compose-members =
    { $count ->
        [one] { $count } Adresse
       *[other] { $count } Adressen
    }
compose-minimize = Minimieren
compose-enlarge = Vergrößern
compose-shrink = Verkleinern
compose-close = Speichern und schließen
compose-close-named = { $name } speichern und schließen
compose-more = Weitere Optionen
compose-save = Entwurf speichern
compose-kept = Die Nachricht liegt in den Entwürfen.
compose-state-saving = Wird gespeichert…
compose-state-saved = Gespeichert
compose-state-failed = Noch nicht auf dem Server gespeichert
compose-discard = Entwurf verwerfen
compose-discard-title = Diesen Entwurf verwerfen?
compose-discard-body = Text und Anhänge gehen verloren.
compose-shared-full = Das freigegebene Postfach ist voll. Löschen Sie dort einige E-Mails, leeren Sie seinen Papierkorb und versuchen Sie es erneut.
compose-not-shared = Sie dürfen aus diesem Postfach nicht senden. Mit „Als neue Nachricht bearbeiten“ senden Sie den Text von Ihrer eigenen Adresse.
compose-revoked = Sie dürfen nicht mehr als { $address } senden. Wählen Sie einen anderen Absender, um diese Nachricht zu behalten.
compose-no-identity = Dieses Konto hat keine Absenderadresse. Bitten Sie Ihren Administrator um eine.
compose-pop-out = In einem Fenster schreiben
compose-is-leaving = Sie wird gerade gesendet.
compose-receipt = Lesebestätigung anfordern
compose-receipt-off = Keine Lesebestätigung anfordern
compose-receipt-on = Eine Lesebestätigung wird angefordert
compose-conflict = Ein anderes Fenster oder Gerät hat diesen Entwurf verwendet.
compose-conflict-changed = Dieser Entwurf wurde auch in einem anderen Fenster oder auf einem anderen Gerät geändert. Beide Versionen bleiben in den Entwürfen.
compose-conflict-sent = Dieser Entwurf wurde bereits aus einem anderen Fenster oder von einem anderen Gerät gesendet. Wenn Sie ihn hier ändern, entsteht ein neuer Entwurf.
compose-conflict-gone = Dieser Entwurf wurde an anderer Stelle gesendet, ersetzt oder gelöscht. Wenn Sie ihn hier ändern, entsteht ein neuer Entwurf.
compose-other-drafts =
    { $count ->
        [0] In diesem Postfach gibt es schon einen Antwortentwurf zu dieser Konversation.
        [one] { $list } hat schon eine Antwort auf diese Konversation begonnen.
       *[other] { $list } haben schon Antworten auf diese Konversation begonnen.
    }
compose-resend = Als neue Nachricht senden?

## Quotes

compose-wrote = Am { $date } um { $time } schrieb { $name }:
compose-someone = jemand
compose-forwarded = Weitergeleitete Nachricht
compose-header-line = { $name }: { $value }

## Formatting

compose-format = Formatierung
compose-bold = Fett
compose-italic = Kursiv
compose-underline = Unterstrichen
compose-strike = Durchgestrichen
compose-bullets = Aufzählung
compose-numbers = Nummerierung
compose-quote = Zitat
compose-link = Link
compose-link-url = Web- oder E-Mail-Adresse
compose-link-apply = Übernehmen
compose-link-remove = Link entfernen
compose-image = Bild einfügen
compose-size = Textgröße und Überschriften
compose-size-small = Klein
compose-size-normal = Normal
compose-size-large = Groß
compose-size-huge = Sehr groß
compose-size-h1 = Überschrift
compose-size-h2 = Zwischenüberschrift
compose-align = Ausrichtung
compose-align-left = Linksbündig
compose-align-center = Zentriert
compose-align-right = Rechtsbündig
compose-align-justify = Blocksatz
compose-table = Tabelle ändern
compose-table-insert = Tabelle einfügen
compose-table-row-above = Zeile oberhalb einfügen
compose-table-row-below = Zeile unterhalb einfügen
compose-table-column-before = Spalte davor einfügen
compose-table-column-after = Spalte danach einfügen
compose-table-remove-row = Zeile löschen
compose-table-remove-column = Spalte löschen
compose-table-remove = Tabelle löschen
compose-image-size = Bildgröße
compose-image-small = Klein
compose-image-medium = Mittel
compose-image-large = Groß
compose-image-original = Original
compose-clear = Formatierung entfernen
compose-plain = Zu reinem Text wechseln
compose-rich = Zu formatiertem Text wechseln
compose-plain-title = Zu reinem Text wechseln?
compose-plain-body = Die Formatierung geht verloren, und Bilder im Text werden zu Anhängen.

## Attachments

compose-attach = Dateien anhängen
compose-attachments = Anhänge
compose-drop = Dateien zum Anhängen hier ablegen
compose-uploading = { $name } wird hochgeladen
compose-color = Textfarbe
compose-color-none = Standardfarbe
compose-images-lost =
    { $count ->
        [one] Ein Bild konnte nicht mit dem Text eingefügt werden. Kopieren Sie es einzeln oder fügen Sie es aus einer Datei ein.
       *[other] { $count } Bilder konnten nicht mit dem Text eingefügt werden. Kopieren Sie sie einzeln oder fügen Sie sie aus Dateien ein.
    }
compose-template-insert = Vorlage einfügen
compose-no-templates = Noch keine Vorlagen
compose-template-save = Als Vorlage speichern
compose-template-subject = Betreff der Vorlage
compose-template-help = Die Vorlage erscheint unter diesem Betreff, und eine Nachricht ohne Betreff übernimmt ihn. Sie ersetzt eine Vorlage mit demselben Betreff.
compose-template-saved = Im Ordner Vorlagen gespeichert
compose-unnamed = Anhang
compose-not-attached = nicht angehängt
compose-upload-failed = { $name } konnte nicht angehängt werden. { $reason }
compose-attachment-lost = { $name } ist nicht angehängt. Entfernen Sie die Datei und hängen Sie sie erneut an.
compose-file-too-large = { $name } wurde nicht angehängt, weil die Anhänge einer Nachricht zusammen höchstens { $limit } groß sein dürfen.

## Sending

compose-send = Senden
compose-send-keys = Strg+Eingabe sendet
compose-send-later = Später senden
compose-at-morning = Morgen früh
compose-at-afternoon = Morgen Nachmittag
compose-at-monday = Montag früh
compose-pick-time = Zeitpunkt wählen…
compose-time = Datum und Uhrzeit
compose-time-help = Die Nachricht wartet auf dem Server. Sie können den Browser also schließen.
compose-time-range = Wählen Sie einen Zeitpunkt in den nächsten { $days } Tagen.
compose-schedule = Planen
compose-sending = Wird gesendet…
compose-seconds = { $count } s
compose-undo = Nicht senden
compose-undo-keys = Strg+Z bricht das Senden ab
compose-sent = Die Nachricht wurde gesendet.
compose-scheduled = Der Versand ist geplant. Die Nachricht wartet im Ordner Gesendet.
compose-not-undone = Der Server hat nicht geantwortet. Die Nachricht wird vielleicht trotzdem gesendet.
compose-no-subject = Ohne Betreff senden?
compose-no-subject-body = Eine Nachricht ohne Betreff wird leicht übersehen.
compose-forgotten = Ohne Anhang senden?
compose-forgotten-body = Ihre Nachricht erwähnt einen Anhang, aber es ist keine Datei angehängt.
compose-send-anyway = Trotzdem senden
compose-no-recipients = Geben Sie mindestens einen Empfänger an.
compose-invalid-recipients =
    { $count ->
        [one] „{ $list }“ ist keine Adresse. Schreiben Sie sie in der Form name@example.org.
       *[other] Dies sind keine Adressen: { $list }. Schreiben Sie sie in der Form name@example.org.
    }
compose-failed-save = Der Entwurf wurde nicht gespeichert
compose-failed-send = Die Nachricht wurde nicht gesendet
compose-failed-attach = Eine Datei wurde nicht angehängt
compose-failed-discard = Der Entwurf wurde nicht verworfen
compose-refused-recipients = Der Server hat { $list } abgelehnt. Korrigieren oder entfernen Sie die Adresse. ({ $reason })
compose-too-large = Die Nachricht ist zu groß. Dieser Server erlaubt höchstens { $limit }. Entfernen Sie einen Anhang. ({ $reason })
compose-over-quota = Ihr Postfach ist voll. Löschen Sie einige E-Mails und leeren Sie den Papierkorb, oder brechen Sie geplante Nachrichten ab. Versuchen Sie es dann erneut.
compose-too-many-recipients = Eine Nachricht darf höchstens { $max } Empfänger haben. Entfernen Sie einige.
compose-forbidden-from = Sie dürfen nicht als { $address } senden. Wählen Sie einen anderen Absender. ({ $reason })
compose-rate-limit = Sie haben ein Sendelimit erreicht. Versuchen Sie es später erneut. ({ $reason })
compose-refused = Der Server hat die Nachricht abgelehnt: { $reason }
compose-unconfirmed = Der Server hat den Versand nicht bestätigt
compose-unconfirmed-body = Die Nachricht wurde vielleicht gesendet. Sie können es gefahrlos erneut versuchen: Sie wird nicht doppelt gesendet.

## Settings

mail-settings-help = Außer „Dieses Gerät“ werden diese Einstellungen auf dem Server gespeichert und gelten in jedem Browser.
mail-settings-rules = Regeln
mail-settings-away = Abwesenheit
mail-settings-edit = { $name } bearbeiten
mail-settings-identities = Identitäten und Signaturen
mail-settings-identities-help = Eine Antwort wird von der Adresse gesendet, an die die Nachricht ging.
mail-settings-add-identity = Identität hinzufügen
mail-settings-address-help = Eine Ihrer Adressen, ein Alias oder eine Adresse, von der Sie senden dürfen.
mail-settings-forbidden = Sie dürfen von dieser Adresse nicht senden. Ihr Administrator kann es erlauben.
mail-settings-name = Ihr Name
mail-settings-reply-to = Antwortadresse
mail-settings-reply-to-help = Antworten gehen hierhin statt an die Absenderadresse.
mail-settings-bcc = Automatische Bcc
mail-settings-bcc-help = Diese Adressen erhalten eine Blindkopie jeder Nachricht.
mail-settings-signature = Signatur
mail-settings-image-only = Signatur ohne Text
mail-settings-image-refused = Wählen Sie ein PNG-, JPEG-, GIF- oder WebP-Bild mit höchstens { $limit }.
mail-settings-image-subject = Bild in der Signatur von { $address }
mail-settings-image-note = Wenn Sie diese Nachricht verschieben oder löschen, fehlt dieses Bild in Ihrer Signatur.
mail-settings-no-signature = Keine Signatur
mail-settings-delete-identity = Identität { $address } löschen?
mail-settings-delete-identity-body = Name und Signatur gehen verloren. Die Adresse empfängt weiterhin E-Mails.
mail-settings-reading = Lesen
mail-settings-layout = Lesebereich
mail-settings-layout-right = Rechts neben der Liste
mail-settings-layout-below = Unter der Liste
mail-settings-layout-off = Aus
mail-settings-read = Als gelesen markieren
mail-settings-read-after =
    { $count ->
        [0] Beim Öffnen
        [one] Nach { $count } Sekunde
       *[other] Nach { $count } Sekunden
    }
mail-settings-read-never = Nur manuell
mail-settings-conversations = Nachrichten zu Konversationen gruppieren
mail-settings-conversations-help = Eine Konversation umfasst alle Ordner und auch Ihre Antworten.
mail-settings-notifications = Bei neuen E-Mails benachrichtigen
mail-settings-notifications-help = Zeigt Absender und Betreff neuer E-Mails im Posteingang. Jeder Browser braucht dafür Ihre Erlaubnis.
mail-settings-notifications-on = Dieser Browser meldet neue E-Mails auch bei geschlossenem Webmail, bis Ihre Sitzung endet.
mail-settings-notifications-stay = Sie endet nach einiger Zeit ohne Aktivität, außer Sie wählen bei der nächsten Anmeldung „Angemeldet bleiben“.
mail-settings-notifications-starting = Dieser Browser wird eingerichtet. Bis dahin werden neue E-Mails nur bei geöffnetem Webmail gemeldet.
mail-settings-notifications-failed = Neue E-Mails werden nur bei geöffnetem Webmail gemeldet, weil dieser Browser über seinen Push-Dienst nicht erreichbar war.
mail-settings-notifications-retry = Erneut versuchen
mail-settings-notifications-unsupported = Dieser Browser meldet neue E-Mails nur bei geöffnetem Webmail.
mail-settings-notifications-missing = Dieser Browser zeigt keine Benachrichtigungen. Fügen Sie Webmail auf dem iPhone oder iPad zuerst zum Home-Bildschirm hinzu.
mail-settings-notifications-default = Dieser Browser hat Ihre Erlaubnis noch nicht.
mail-settings-notifications-allow = In diesem Browser erlauben
mail-settings-notifications-denied = Dieser Browser blockiert Benachrichtigungen. Erlauben Sie sie in seinen Einstellungen für diese Website.
mail-settings-trash = Papierkorb beim Abmelden leeren
mail-settings-trash-help = Die Nachrichten darin werden dann gelöscht. Solange der Server gelöschte E-Mails aufbewahrt, finden Sie sie in Ihrem Konto unter „Wiederherstellen“.
mail-settings-writing = Schreiben
mail-settings-undo = Zeit zum Abbrechen des Sendens
mail-settings-undo-help = So lange hält der Server jede Nachricht zurück.
mail-settings-undo-for =
    { $count ->
        [0] Keine: sofort senden
        [one] { $count } Sekunde
       *[other] { $count } Sekunden
    }
mail-settings-format = Format neuer Nachrichten
mail-settings-format-html = Formatierter Text
mail-settings-format-text = Reiner Text
mail-settings-labels = Labels
mail-settings-labels-help = Eine Nachricht kann in jedem Ordner mehrere Labels haben.
mail-settings-no-labels = Es gibt noch keine Labels. Fügen Sie eines hinzu, um Nachrichten damit zu kennzeichnen.
mail-settings-add-label = Label hinzufügen
mail-settings-label-name = Name
mail-settings-label-taken = Ein anderes Label hat diesen Namen.
mail-settings-label-deleted = Das Label { $name } wurde gelöscht.
mail-settings-color = Farbe
mail-settings-color-red = Rot
mail-settings-color-orange = Orange
mail-settings-color-yellow = Gelb
mail-settings-color-green = Grün
mail-settings-color-teal = Türkis
mail-settings-color-blue = Blau
mail-settings-color-purple = Lila
mail-settings-color-pink = Rosa
mail-settings-color-grey = Grau
mail-settings-remote = Externe Bilder
mail-settings-remote-help = Externe Bilder verraten dem Absender, wann Sie eine Nachricht lesen. Der Server ruft sie ab, sodass Ihre IP-Adresse verborgen bleibt.
mail-settings-remote-load = Externe Bilder laden
mail-settings-remote-ask = Jedes Mal fragen
mail-settings-remote-contacts = Von meinen Kontakten
mail-settings-remote-always = Immer, außer im Ordner Spam
mail-settings-remote-never = Bei Spam und bei einer Warnung vor dem Absender wird immer gefragt.
mail-settings-senders = Bei diesen Absendern werden sie ebenfalls ohne Nachfrage geladen:
mail-settings-no-senders = Einzelne Absender können Sie auch in einer ihrer Nachrichten zulassen.
mail-settings-sender-removed = Externe Bilder von { $name } werden nicht mehr ohne Nachfrage geladen.
mail-settings-domain-signature = Die Signatur Ihrer Domain
mail-settings-domain-default = Solange diese Signatur leer ist, erhalten Ihre Nachrichten die Ihrer Domain.
mail-settings-domain-adds = Ihre Nachrichten erhalten diese Signatur als Teil der Signatur Ihrer Domain.
mail-settings-teams = Teampostfächer
mail-settings-team-title = Einstellungen von { $address }
mail-settings-team-help = Diese Einstellungen gelten für alle Mitglieder des Teams. Nur ein Administrator kann dessen E-Mails an eine andere Adresse weiterleiten lassen.
