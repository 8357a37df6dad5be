dav-side = Seitenleiste ein- oder ausblenden
dav-name-book = Kontakte
dav-name-calendar = Kalender
dav-name-birthdays = Geburtstage
dav-name-collected = Empfänger
dav-name-directory = Verzeichnis
dav-more = { $count ->
    [one] und { $count } weiterer
   *[other] und { $count } weitere
}
dav-delete-title = { $name } löschen?
dav-delete-body = Auch der gesamte Inhalt wird gelöscht, auf allen Ihren Geräten. Das lässt sich nicht rückgängig machen.
dav-delete-meetings = Ihre anstehenden Besprechungen darin werden abgesagt und Einladungen abgelehnt. Die Teilnehmer werden per E-Mail informiert.
dav-share = Freigeben…
dav-shared = Für Sie freigegeben
dav-read-only = Nur lesen
dav-unsubscribe = Abo beenden
dav-unsubscribe-title = Abo von { $name } beenden?
dav-unsubscribe-body = Die Termine verschwinden von allen Ihren Geräten. Der externe Kalender bleibt unverändert.
dav-decline = Ablehnen
dav-decline-title = { $name } ablehnen?
dav-decline-body = Die Freigabe verschwindet von allen Ihren Geräten. Für den Inhaber ändert sich nichts. In Ihren Einstellungen können Sie sie unter „Freigaben“ wieder annehmen.
dav-file = Datei
dav-import = Importieren
dav-import-into = Importieren in
dav-import-server = Alle Kalender und Kontakte von einem anderen Server kopieren Sie hier:
dav-import-empty = Diese Datei enthält nichts, was sich importieren lässt.
dav-import-found = Zu importieren: { $count }. Schon vorhanden: { $known }.
dav-import-preview = Vorschau
dav-import-known = Schon vorhanden
dav-imported = { $count ->
    [one] { $count } Eintrag importiert.
   *[other] { $count } Einträge importiert.
}
error-dav-invalid = Der Server hält diese Daten für ungültig: { $message }
error-dav-exists = Ein Eintrag mit derselben Kennung ist schon vorhanden.
error-dav-reload = Die Daten haben sich geändert. Laden Sie die Seite neu.
error-dav-gone = Dieser Eintrag existiert nicht mehr. Vielleicht wurde er an anderer Stelle gelöscht.
error-dav-conflict = Dieser Eintrag wurde inzwischen an anderer Stelle geändert, daher wurde nichts gespeichert. Versuchen Sie es erneut, um Ihre Änderung auf die neue Version anzuwenden.
error-dav-denied = Dazu sind Sie nicht berechtigt.
error-dav-unfetched = Der Server konnte diesen Kalender nicht abrufen ({ $message }). Prüfen Sie die Adresse.
error-dav-unsent = Die Nachricht konnte nicht gesendet werden ({ $message }).
error-dav-refused = Der Server hat dies abgelehnt: { $message }
