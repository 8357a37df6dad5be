## The composer

compose-discard-action = Verwerfen
compose-sign-out-title = Trotz unfertiger Nachricht abmelden?
compose-sign-out-body = Eine Nachricht konnte nicht gespeichert werden oder ist in einem anderen Tab geöffnet. Änderungen, die der Server nicht hat, gehen verloren.
compose-early = Ihre ersten Worte
compose-opening = Die Nachricht wird geöffnet… Sie können schon schreiben.
compose-not-opened = Die Nachricht konnte nicht geöffnet werden. { $reason }

## Sending

compose-too-late = Zu spät: Die Nachricht wurde bereits gesendet.
compose-go-back = Zurück

## Delivery

delivery-title = Zustellung
delivery-summary = An { $done } von { $count } Empfängern zugestellt
delivery-held = Diese Nachricht wird am { $time } gesendet.
delivery-delete-title =
    { $count ->
        [one] Eine Nachricht löschen, die auf den Versand wartet?
       *[other] { $count } Nachrichten löschen, die auf den Versand warten?
    }
delivery-delete-body = Der Versand wird abgebrochen.
delivery-delete = Löschen und nicht senden
delivery-restored = Nach der Wiederherstellung aus einem Backup zurückgehalten, weil sie vielleicht schon gesendet wurde. Um sie selbst zu senden, brechen Sie den Versand zuerst ab.
delivery-scheduled = Geplante Nachrichten
delivery-scheduled-for = Wird am { $time } gesendet
delivery-cancel-named = Versand von { $name } abbrechen
delivery-cancelled = Die Nachricht wird nicht gesendet.
delivery-cancel = Abbrechen und bearbeiten
delivery-waiting = Wartet
delivery-delivered = Zugestellt
delivery-relayed = An den Zielserver übergeben
delivery-sent = Gesendet
delivery-failed = Fehlgeschlagen
delivery-next = Nächster Versuch: { $time }.
delivery-reason-address = Diese Adresse existiert nicht oder empfängt keine E-Mails mehr.
delivery-reason-domain = Die Domain dieser Adresse existiert nicht oder empfängt keine E-Mails.
delivery-reason-full = Das Postfach des Empfängers ist voll.
delivery-reason-size = Die Nachricht ist zu groß für den Server des Empfängers.
delivery-reason-unreachable = Der Server des Empfängers war nicht erreichbar.
delivery-reason-policy = Eine Sicherheits- oder Spamregel hat die Nachricht gestoppt.
compose-sending-off = Das Senden ist für dieses Konto ausgeschaltet.
