past-help = Holen Sie gelöschte E-Mails, Kontakte und Termine zurück, oder sehen Sie Ihr Postfach zu einem früheren Zeitpunkt an. Nur Sie können das sehen.
past-help-team = Holen Sie gelöschte E-Mails zurück, oder sehen Sie das Postfach zu einem früheren Zeitpunkt an. Alle Mitglieder des Teams können das sehen.
past-off = Dieser Server bewahrt gelöschte E-Mails nicht auf.
past-deleted = Gelöschte E-Mails
past-deleted-none = Keine gelöschten E-Mails
past-deleted-none-help = E-Mails erscheinen hier, sobald sie in keinem Ordner mehr liegen, auch nicht im Papierkorb.
past-evicted = Einige bis { $time } gelöschte E-Mails sind nicht mehr vorhanden, weil nur { $size } aufbewahrt werden können.
past-moment = Früherer Stand
past-moment-none = Keine E-Mails zu diesem Zeitpunkt
past-moment-none-help = Wählen Sie einen anderen Zeitpunkt.
past-time = Datum und Uhrzeit
past-time-help = Sie können bis { $since } zurückgehen.
past-range = Wählen Sie einen Zeitpunkt nach dem { $since }, der nicht in der Zukunft liegt.
past-show = Postfach anzeigen
past-as-of = Ihr Postfach am { $time }
past-before = Postfach kurz davor anzeigen
past-search = Absender und Betreff suchen
past-folder-gone = { $name } (gelöscht)
past-drafts-hide = Ausgeblendet
past-drafts-show = Eingeblendet
past-flags = Markierungen
past-flag-unread = Ungelesen
past-flag-flagged = Markiert
past-flag-answered = Beantwortet
past-flag-draft = Entwurf
past-now = Jetzt
past-state-present = Noch vorhanden
past-state-moved = Verschoben
past-state-trashed = Verworfen
past-state-deleted = Gelöscht
past-attachments = Anhänge
past-text-only = Nur der Anfang des Textes wird angezeigt. Stellen Sie die Nachricht wieder her, um sie ganz zu sehen.
past-restore = Wiederherstellen
past-restore-all = Alles wiederherstellen
past-restore-folder = Ordner wiederherstellen
past-restore-title = { $count ->
    [one] { $count } Nachricht wiederherstellen
   *[other] { $count } Nachrichten wiederherstellen
}
past-restore-help = Nichts wird entfernt, und kein Ordner erhält eine Nachricht doppelt. Wiederhergestellte E-Mails belegen Ihren Speicher.
past-place = Ziel
past-place-original = Die ursprünglichen Ordner
past-place-new = Ein eigener Ordner
past-into = Name des Ordners
past-into-default = Wiederhergestellt
past-moved = Auch Nachrichten zurückkopieren, die in einen anderen Ordner verschoben wurden
past-reset = Auch die Markierungen noch vorhandener Nachrichten zurücksetzen
past-restored = { $count ->
    [0] Es hat nichts gefehlt.
    [one] { $count } Nachricht wurde wiederhergestellt.
   *[other] { $count } Nachrichten wurden wiederhergestellt.
}
past-erase = Endgültig entfernen
past-erase-title = { $count ->
    [one] Diese Nachricht endgültig entfernen?
   *[other] { $count } Nachrichten endgültig entfernen?
}
past-erased = { $count ->
    [one] { $count } Nachricht wurde entfernt.
   *[other] { $count } Nachrichten wurden entfernt.
}
past-kept = Was aufbewahrt wird
past-kept-help = Gelöschte E-Mails werden { $time } aufbewahrt und belegen Ihren Speicher nicht. { $count ->
    [0] Derzeit wird keine aufbewahrt.
    [one] Derzeit wird { $count } Nachricht ({ $size }) aufbewahrt.
   *[other] Derzeit werden { $count } Nachrichten ({ $size }) aufbewahrt.
}
past-erase-all = Verlauf löschen
past-erase-all-title = Verlauf löschen?
past-erase-all-body = Alle gelöschten E-Mails ({ $size }) und alle früheren Stände Ihres Postfachs, Ihrer Kontakte und Termine gehen verloren. Die E-Mails in Ihren Ordnern bleiben. Das lässt sich nicht rückgängig machen.
past-erased-all = Der Verlauf wurde gelöscht.
past-documents = Kontakte und Termine
past-documents-none = Keine früheren Kontakte oder Termine
past-documents-none-help = Wenn ein Kontakt oder Termin geändert oder gelöscht wird, erscheint hier die frühere Version.
past-documents-help = Das Wiederherstellen ersetzt die aktuelle Version, die dann in dieser Liste erscheint. Eine Kopie kommt in das Adressbuch oder den Kalender „Restored“. Teilnehmer erhalten keine E-Mail.
past-documents-search = Namen und Titel suchen
past-documents-kind = Art
past-documents-contact = Kontakt
past-documents-event = Termin
past-documents-until = Geändert oder gelöscht
past-documents-copy = Als Kopie wiederherstellen
past-documents-restored = { $count ->
    [0] Es hat nichts gefehlt.
    [one] { $count } Eintrag wurde wiederhergestellt.
   *[other] { $count } Einträge wurden wiederhergestellt.
}
