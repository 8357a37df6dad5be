## Words that any screen may use

save = Speichern
saved = Gespeichert.
cancel = Abbrechen
close = Schließen
delete = Löschen
deleted = Gelöscht.
remove = Entfernen
edit = Bearbeiten
add = Hinzufügen
create = Erstellen
back = Zurück
next = Weiter
done = Fertig
failed = Fehlgeschlagen
search = Suchen
undo = Rückgängig
retry = Erneut versuchen
copy = Kopieren
download = Herunterladen
yes = Ja
no = Nein
on = Ein
off = Aus
none = Keine
never = Nie
unlimited = Unbegrenzt
default = Standard
required = Füllen Sie dieses Feld aus.
name = Name
address = Adresse
domain = Domain
account = Konto
state = Status
date = Datum
keycap-control = Strg
size = Größe
size-units = B KB MB GB TB PB
actions = Aktionen
description = Beschreibung
enabled = Aktiviert
disabled = Deaktiviert
used-of = { $used } von { $total }
mail-subject = Betreff
mail-from = Von
mail-to = An
mail-no-subject = (kein Betreff)

## Components

loading = Wird geladen
undone = Rückgängig gemacht.
dismiss = Ausblenden
notifications = Benachrichtigungen
close-dialog = Diesen Dialog schließen
copied = Kopiert
copy-failed = Der Browser hat das Kopieren nicht erlaubt. Markieren Sie den Text und kopieren Sie ihn selbst.
shown-once = Kopieren Sie es jetzt. Es wird nicht noch einmal angezeigt.
type-to-confirm = Geben Sie zur Bestätigung { $name } ein
unsaved-title = Änderungen verwerfen?
unsaved-body = Ihre Eingaben wurden nicht gespeichert.
unsaved-discard = Verwerfen
unsaved-keep = Weiter bearbeiten
field-invalid = Dieser Wert ist unvollständig oder ungültig.
field-minimum = Geben Sie mindestens { $min } ein.
field-maximum = Geben Sie höchstens { $max } ein.
reveal = Eingabe anzeigen
conceal = Eingabe verbergen
unit = Einheit
remove-entry = { $name } entfernen
suggestions = Vorschläge
invalid-address = Ungültige Adresse
file-choose = Datei auswählen
file-drop = oder hier ablegen
selection = Auswahl
select-all = Alle auswählen
select-row = { $name } auswählen
select-invert = Umkehren
selected-count = { $count } ausgewählt
actions-for = Aktionen für { $name }
row-count = { $count ->
    [one] { $count } Eintrag
   *[other] { $count } Einträge
}
page-first = Erste Seite
page-previous = Zurück
page-next = Weiter
filter-any = Alle
list-narrow = Liste filtern
list-options = { $count ->
    [0] Filter
   *[other] Filter ({ $count })
}
row-more = Mehr zu { $name }
list-empty = Noch keine Einträge
no-match = Keine Treffer
no-match-help = Versuchen Sie andere Wörter oder entfernen Sie einen Filter.
show-all = Alle anzeigen
bulk-done = { $more ->
    [0] Erledigt: { $names }.
   *[other] Erledigt: { $names } und { $more } weitere.
}
bulk-failed = { $failed } von { $total } fehlgeschlagen
chart-table = Zahlen anzeigen

## The frame

navigation = Navigation
breadcrumbs = Navigationspfad
skip-to-content = Zum Inhalt springen
nav-tabs = Verwandte Seiten
nav-group-people = Postfächer
nav-group-mail = E-Mail-Verkehr
nav-group-customers = Hosting
nav-group-access = Zugriff
nav-group-data = Daten
nav-group-server = Server
nav-group-settings = Einstellungen
nav-log = Protokoll und Statistik
nav-access = Anmeldung und Rollen
nav-spam = Spam und Quarantäne
nav-rights = Vertreter und Rechte
nav-rules = Regeln, Weiterleitung
nav-security = Sicherheit, Freigaben
nav-storage = Speicher und Backups
nav-provider = Anbietereinstellungen
nav-backups = Backups und Gelöschtes
view-only = Nur lesen
my-organisation = Meine Organisation
my-account = Mein Konto
switch-domain = Domain wechseln
user-menu = Menü von { $name }
language = Sprache
theme = Design
theme-system = Wie das System
theme-light = Hell
theme-dark = Dunkel
sign-out = Abmelden
session-expired-title = Erneut anmelden
reload = Neu laden
go-home = Zur Startseite
not-found-title = Seite nicht gefunden
not-found-text = Unter dieser Adresse gibt es keine Seite
not-found-help = Der Link ist vielleicht veraltet oder falsch geschrieben.
forbidden-title = Kein Zugriff
forbidden-text = Ihr Konto darf diese Seite nicht öffnen
forbidden-help = Fragen Sie Ihren Administrator, wenn Sie sie brauchen.
crashed-title = Ein Fehler ist aufgetreten
crashed-text = Diese Seite konnte nicht angezeigt werden
crashed-help = Vielleicht wurde die Verbindung unterbrochen oder der Server aktualisiert.
offline-notice = Offline. Sie können die neuesten E-Mails lesen.
offline-signed-out = Ihre E-Mails wurden von diesem Gerät gelöscht. Die Sitzung endet, sobald diese Seite den Server erreicht.
on-old-server = Dieses Konto liegt noch auf seinem bisherigen Server. Die E-Mails hier sind nur eine Kopie. Hier festgelegte Weiterleitungen, Regeln und Passwörter gelten auf jenem Server nicht.
