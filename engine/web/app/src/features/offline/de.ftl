offline-device = Dieses Gerät
offline-install = Um Webmail als App zu installieren, wählen Sie im Menü Ihres Browsers „Installieren“ oder „Zum Home-Bildschirm“.
offline-own = Dies ist mein eigenes Gerät: neueste E-Mails zum Offline-Lesen speichern
offline-own-help = Speichert die { $count } neuesten Nachrichten des Posteingangs und { $count } aus den anderen Ordnern, ohne Bilder und Anhänge. Bis Sie sich abmelden, kann sie jeder lesen, der diesen Browser nutzt.
offline-unsupported = Dieser Browser kann hier keine E-Mails speichern. Das geht nur mit HTTPS und nicht in einem privaten Fenster.
offline-state-saving = Die neuesten E-Mails werden auf diesem Gerät gespeichert…
offline-state-ready = Die neuesten E-Mails sind offline lesbar.
offline-state-failed = Die E-Mails auf diesem Gerät konnten nicht aktualisiert werden. Prüfen Sie die Verbindung und den freien Speicher.
