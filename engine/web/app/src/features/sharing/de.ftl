share-help = Geben Sie Kollegen Zugriff auf Ihre E-Mails, Kalender oder Kontakte. Diese nutzen dafür ihre eigene Anmeldung, im Webmail und in ihren Apps.
share-list = Wer Zugriff hat
share-list-help = Änderungen gelten sofort. Treffen mehrere Einträge auf eine Person zu, addieren sich die Rechte.
share-empty = Nichts freigegeben
share-empty-help = Geben Sie einen Ordner, einen Kalender, ein Adressbuch oder für ein Team das ganze Postfach frei.
share-add = Neue Freigabe
share-heading = „{ $name }“ freigeben
share-submit = Freigeben
share-what = Was
share-who = Wer
share-with = Freigeben für
share-person = Eine Person
share-anyone = Alle in der Domain
share-anyone-at = Alle bei { $domain }
share-address = Adresse der Person
share-access = Zugriff
share-access-of = Zugriff für { $name }
share-revoked = Entfernt: { $name }.
share-nobody = Noch für niemanden freigegeben.
share-through-mailbox = Das ganze Postfach und damit auch dieser Ordner ist freigegeben für: { $list }.
share-manage = Alle Freigaben anzeigen
share-whole = Ganzes Postfach
share-group-folder = Ordner
share-group-calendar = Kalender
share-group-address-book = Adressbücher
share-kind-mail = E-Mail
share-kind-folder = Ordner
share-kind-calendar = Kalender
share-kind-address-book = Adressbuch
share-about-mail = Alle Ordner werden freigegeben, auch künftige, aber keine Kalender und Kontakte. Alle sehen dieselben Markierungen und denselben Lesestatus.
share-about-folder = Vorhandene Unterordner sind nicht enthalten. Alle sehen dieselben Markierungen und denselben Lesestatus.
share-about-calendar = Von privaten Terminen sehen andere nur die Zeiten.
share-about-address-book = Andere sehen alle Kontakte und Gruppen in diesem Adressbuch.
share-not-permitted = Dieses Konto darf nichts freigeben. Seine Freigaben wirken erst, wenn ein Administrator es erlaubt.
share-inactive-not-permitted = Freigabe nicht erlaubt
share-inactive-no-directory = Verzeichnis aus
share-inactive-declined = Abgelehnt
share-received = Für dieses Konto freigegeben
share-received-help = Eine abgelehnte Freigabe verschwindet aus dem Webmail und allen Apps. Spätere Freigaben derselben Person gelten ebenfalls als abgelehnt.
share-received-from = Von
share-decline = Ablehnen
share-decline-all = Alles von dieser Person ablehnen
share-accept = Annehmen
share-accept-all = Alles von dieser Person annehmen
error-no-directory = Eine Freigabe für alle braucht das Verzeichnis der Domain, das ausgeschaltet ist. Geben Sie eine Adresse ein.
error-unknown-share = Dies ist nicht mehr für das Konto freigegeben.
error-whole-mailbox-shared = Das ganze Postfach ist freigegeben. Lehnen Sie diese Freigabe ab statt eines einzelnen Ordners.

## Levels

share-level-read = Lesen
share-level-read-help = { $kind ->
    [calendar] Termine ansehen.
    [address-book] Kontakte ansehen.
   *[other] Lesen und suchen. Nachrichten bleiben ungelesen.
}
share-level-write = Lesen und ändern
share-level-write-help = { $kind ->
    [calendar] Auch Termine hinzufügen, ändern und löschen.
    [address-book] Auch Kontakte hinzufügen, ändern und löschen.
    [folder] Auch Nachrichten markieren, hinzufügen, verschieben und löschen, Unterordner erstellen und den Ordner löschen.
   *[other] Auch Nachrichten markieren, hinzufügen, verschieben und löschen sowie Ordner erstellen und löschen.
}
share-level-send = Lesen, ändern und von dieser Adresse senden
share-level-send-help = Entwürfe und gesendete Nachrichten bleiben in diesem Postfach.
share-custom = Eigene Rechte ({ $rights })
share-allows = Darf { $list }.
share-no-effect = Diese Buchstaben haben hier keine Wirkung.
share-right-l = den Ordner sehen
share-right-r = Nachrichten lesen
share-right-s = als gelesen markieren
share-right-w = Markierungen und Labels setzen
share-right-i = Nachrichten hinzufügen
share-right-p = von dieser Adresse senden
share-right-k = Ordner erstellen
share-right-x = den Ordner umbenennen oder löschen
share-right-t = als gelöscht markieren
share-right-e = als gelöscht markierte Nachrichten entfernen
share-right-a = den Zugriff ändern
share-item-right-r = Einträge lesen
share-item-right-i = Einträge hinzufügen
share-item-right-w = Einträge ändern
share-item-right-t = Einträge löschen
share-item-right-a = den Zugriff ändern
