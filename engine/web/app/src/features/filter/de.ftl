mail-message = Nachricht
filter-help-account = Legen Sie fest, was mit Spam geschieht und wessen E-Mails immer oder nie erwünscht sind.
filter-frozen = Ihr Administrator verwaltet diese Einstellungen. Sie können sie lesen, aber nicht ändern.
filter-tab-settings = Einstellungen
filter-tab-senders = Absender
filter-tab-decisions = Verschoben
filter-tab-checks = Prüfungen
filter-tab-explain = Nachricht erklären

## Settings

filter-protection = Schutz
filter-service = Spam filtern
filter-service-help = Wenn dies aus ist, kommt Spam wie jede andere E-Mail in den Posteingang.
filter-antivirus = Auf Viren prüfen
filter-antivirus-help = Infizierte Nachrichten kommen in Quarantäne. Solange Spam gefiltert wird, gilt auch die Prüfung „Viren“.
filter-learning = Was der Filter gelernt hat
filter-learning-account = Der Filter lernt aus den Nachrichten, die Sie in den Ordner Spam oder aus ihm heraus verschieben.
filter-classifier-state = Status
filter-classifier-ready = Bereit
filter-classifier-plain = Nur für reinen Text bereit
filter-classifier-learning = Lernt noch und entscheidet nicht allein
filter-classifier-spam = Als Spam gelernt
filter-classifier-ham = Als erwünscht gelernt
filter-classifier-false = Fälschlich für Spam gehalten
filter-classifier-caught = Spam erkannt
filter-classifier-abstained = Anderen Prüfungen überlassen
filter-classifier-share = { $count } von { $total } ({ $percent })
filter-classifier-untested = Noch nicht gemessen: zu wenige Absender
filter-reset = Gelerntes zurücksetzen
filter-reset-title = Gelerntes vergessen?
filter-reset-account = Alle Meldungen dieses Kontos als Spam oder kein Spam und ihre Folgen für Absender werden endgültig vergessen. Listen und Einstellungen bleiben.
filter-reset-done = Der Filter lernt von vorn.
filter-handling = Umgang mit Spam
filter-mode = Aktion bei Spam
filter-mode-junk = In den Ordner Spam
filter-mode-quarantine = In Quarantäne halten
filter-mode-tag = Kennzeichnen und zustellen
filter-mode-delete = Löschen
filter-mode-junk-help = Spam kommt in einen eigenen Ordner, den jede E-Mail-App anzeigt.
filter-mode-quarantine-help = Spam bleibt außerhalb des Postfachs. Auf der Seite „Quarantäne“ lässt er sich lesen und zustellen.
filter-mode-tag-help = Spam kommt mit einem Zusatz im Betreff und einer Warnung in den Posteingang.
filter-mode-delete-help = Spam wird beim Eingang gelöscht. Eine falsch eingestufte Nachricht ist verloren.
filter-delete-title = Spam ungesehen löschen?
filter-delete-body = Kein Filter ist perfekt. Eine echte Nachricht, die für Spam gehalten wird, geht endgültig verloren, und ihr Absender erfährt nichts davon.
filter-delete-action = Spam löschen
filter-threshold = Schwellenwert
filter-threshold-help = Ab dieser Punktzahl gilt eine Nachricht als Spam. Eine kleinere Zahl ist strenger.
filter-level = Statistische Stufe
filter-level-help = Wie schnell eine Ähnlichkeit mit gemeldetem Spam gegen eine Nachricht zählt.
filter-junk-days = Tage im Ordner Spam
filter-junk-days-help = Ältere Nachrichten im Ordner Spam werden gelöscht. Bei 0 bleiben sie erhalten. Eine Aufbewahrungsregel eines Administrators kann Vorrang haben.
filter-if-empty = Wenn leer: { $value }.
filter-whole-number = Geben Sie eine ganze Zahl ein.
filter-marking = Kennzeichnung
filter-marking-help = Das gilt überall, wo die Aktion „Kennzeichnen und zustellen“ ist.
filter-tag = Zusatz im Betreff
filter-tag-text = Text des Zusatzes
filter-warning = Warnung über der Nachricht
filter-warning-text = Text der Warnung
filter-own-text = Eigener Text
filter-standard-text = Der Text unten
filter-known-senders = Bekannte Absender
filter-challenge-unavailable = Es werden keine gesendet, bis der Betreiber die Bestätigungsseite eingerichtet hat.
filter-allow-on-release = Absender nach der Bestätigung zulassen
filter-allow-on-release-help = Ein Absender, der das CAPTCHA löst, wird beim Empfänger zugelassen.
filter-digest = Tägliche Quarantäne-Übersicht
filter-digest-help = Eine Nachricht pro Tag zeigt, was neu in der Quarantäne ist. Gibt es nichts Neues, wird keine gesendet.
filter-mailbox = Volle Postfächer
filter-quota-warning = Speicherwarnung
filter-quota-warning-help = Der Inhaber erhält eine Nachricht, wenn das Postfach so voll ist. Bei 0 wird keine gesendet.
error-filter-text-too-long = Dieser Text ist zu lang. Kürzen Sie ihn auf { $max } Zeichen; Umlaute und Buchstaben mit Akzent zählen doppelt.
error-invalid-list-entry = „{ $entry }“ ist keine Adresse, keine Domain, kein Muster und kein Netzwerk.
error-no-listable-sender = Diese Nachricht hat keine Absenderadresse, die sich auf eine Liste setzen lässt.

## Lists

filter-allow = Zulassen
filter-block = Blockieren
filter-allow-title = Absender zulassen
filter-block-title = Absender blockieren
filter-allowed = Zugelassen
filter-blocked = Blockiert
filter-ignored = Zugelassen, aber ignoriert
filter-effect = Wirkung
filter-set-by = Festgelegt durch
filter-source-own = Diese Liste
filter-read-only = Nur lesen
filter-entry-inherited = Dieser Eintrag ist geerbt und lässt sich hier nicht entfernen.
filter-entry-removed = { $entry } wurde entfernt.
filter-entries-senders = Absender
filter-entries-senders-help = Adressen oder Domains. * steht für beliebigen Text.
filter-bad-senders = „{ $entry }“ ist kein Absender. Geben Sie eine Adresse wie anna@example.org oder eine Domain ein.
filter-list-account-help = E-Mails zugelassener Absender sind kein Spam, sofern sie nicht gefälscht sind. E-Mails von Absendern, die Sie blockieren, werden als Spam behandelt.
filter-list-senders-help = E-Mails zugelassener Absender sind kein Spam, sofern sie nicht gefälscht sind. E-Mails blockierter Absender werden abgewiesen. Sie gelten stattdessen als Spam, wenn sie über das Netz des Anbieters kommen oder nur der angezeigte Absender blockiert ist. Die eigene Liste eines Kontos hat Vorrang.
filter-list-empty = Die Liste ist leer
filter-list-senders-empty = Lassen Sie einen Absender zu, dessen E-Mails für Spam gehalten werden, oder blockieren Sie einen, der immer wieder durchkommt.
filter-tab-warnings = Betrugswarnungen
filter-no-warning = Absender ohne Warnung
filter-no-warning-help = Bei neuen E-Mails dieser Adressen oder Domains wird nicht vor dem verwendeten Namen gewarnt, sofern der Absender bestätigt ist. Auf Spam werden sie weiterhin geprüft. Auch vor Absendern, die auf höherer Ebene eingetragen sind, wird nicht gewarnt.
filter-ignore = Geerbte Zulassungen ignorieren
filter-ignore-help = Auf höherer Ebene zugelassene Absender werden dann wie alle anderen gefiltert. Geerbte Sperren gelten weiterhin.

## Checks

filter-checks-help = Die Prüfungen laufen in dieser Reihenfolge. Die meisten erhöhen die Punktzahl, einige entscheiden allein. Änderungen gelten sofort.
filter-check = Prüfung
filter-check-unavailable = Auf diesem Server nicht eingerichtet
filter-check-mandatory = Immer aktiv
filter-score = Punktzahl
filter-score-of = Die Punktzahl ist { $score }, und Spam beginnt bei { $threshold }.
filter-effect-neutral = Keine Wirkung
filter-effect-allow = Kein Spam
filter-effect-deny = Spam
filter-effect-virus = Virus
filter-effect-failed = Kein Ergebnis
filter-verdict-ham = Der Filter nimmt diese Nachricht an.
filter-verdict-spam = Der Filter hält diese Nachricht für Spam.
filter-verdict-virus = Der Filter hat einen Virus oder einen gesperrten Anhang gefunden.
check-greylist = Greylisting
check-greylist-help = Bittet einen unbekannten, unbestätigten Absender, es etwas später erneut zu versuchen.
check-allowlist = Zugelassene Absender
check-allowlist-help = Nimmt E-Mails zugelassener Absender unabhängig von der Punktzahl an.
check-denylist = Sperrlisten
check-denylist-help = Weist E-Mails blockierter Absender ab oder behandelt sie als Spam.
check-auto-allowlist = Bekannte Absender bevorzugen
check-auto-allowlist-help = Senkt die Punktzahl authentifizierter E-Mails von Absendern, denen der Empfänger geschrieben hat oder deren E-Mails er liest und behält.
check-sender-decision = Verschieben in und aus Spam beachten
check-sender-decision-help = Legt E-Mails eines bestätigten Absenders dort ab, wohin der Empfänger dessen letzte Nachricht verschoben hat.
check-flood = Flut neuer Absender
check-flood-help = Legt E-Mails neuer Absender in den Ordner Spam, solange mehr als 30 von ihnen innerhalb von zehn Minuten schreiben.
check-forged = Gefälschter Absender
check-forged-help = Erkennt unbestätigte E-Mails im Namen einer Domain, deren eigene E-Mails immer bestätigt sind.
check-complaint = Beschwerde über unsere E-Mail
check-backscatter = Rückläufer gefälschter E-Mails
check-backscatter-help = Behandelt einen Rückläufer oder eine automatische Antwort als Spam, wenn die ursprüngliche Nachricht nicht von hier kam. Schalten Sie dies aus, wenn Sie auch über andere Server senden.
check-milter = Externer Filter
check-antivirus = Viren
check-antivirus-help = Verschiebt eine Nachricht in Quarantäne, in der der Virenscanner etwas findet.
check-attachment-hash = Gesperrte Anhänge
check-attachment-hash-help = Verschiebt eine Nachricht mit einer vom Betreiber gesperrten Datei in Quarantäne.
check-spamtrap = Spamfallen
check-spamtrap-help = Misstraut einen Tag lang einem Server, der an eine versteckte Adresse geschrieben hat.
check-spf-dkim = Absenderprüfung
check-spf-dkim-help = Prüft mit SPF und DKIM, ob die Nachricht von der Domain des Absenders stammt.
check-dmarc = Gefälschter Absender
check-dmarc-help = Wendet die DMARC-Richtlinie einer Domain auf E-Mails an, die sie nicht authentifiziert hat.
check-reputation = Reputation
check-reputation-help = Berücksichtigt, wie lange der Absender schon erwünschte E-Mails sendet und wie oft sich Benutzer beschwert haben.
check-reported-hash = Gemeldete Inhalte
check-reported-hash-help = Erkennt Texte, Anhänge, Links und Absender, die Benutzer in den letzten 30 Tagen als Spam gemeldet haben.
check-feeds = Feeds anderer Betreiber
check-feeds-help = Erkennt Texte, die Benutzer eines anderen Betreibers als Spam gemeldet haben.
check-bulk = Massensendungen
check-bulk-help = Bemerkt, wenn viele Empfänger fast dieselbe Nachricht erhalten.
check-bulk-strict = Unbestätigte Massensendungen
check-bulk-strict-help = Behandelt Massensendungen unbestätigter Absender als Spam.
check-bayes = Statistische Analyse
check-bayes-help = Vergleicht den Wortlaut mit den E-Mails, die Benutzer gemeldet haben.
check-dnsbl = Gelisteter Server
check-dnsbl-help = Sucht den sendenden Server in öffentlichen Listen von Spamquellen.
check-uribl = Gelistete Links
check-uribl-help = Sucht die verlinkten Websites in öffentlichen Listen von Spamseiten.
check-rdns = Server ohne Namen
check-rdns-help = Bemerkt einen sendenden Server ohne gültigen Reverse-DNS-Namen.
check-helo = Begrüßung des Servers
check-helo-help = Bemerkt einen Server, der sich mit falschem oder ungültigem Namen vorstellt.
check-sender-mx = Unerreichbarer Absender
check-sender-mx-help = Bemerkt einen Absender, dessen Domain keine E-Mails annimmt.
check-rules = Wörter und Muster
check-rules-help = Sucht nach Formulierungen und Tricks, die für Spam typisch sind.
check-phishing = Phishing
check-phishing-help = Sucht nach Absendern, die sich als andere ausgeben, nach irreführenden Links, gefährlichen Anhängen und Betrug.
check-ocr = Text in Bildern
check-ocr-help = Liest das Bild einer Nachricht, die wenig Text enthält.
check-cyrillic = Kyrillische Schrift
check-cyrillic-help = Behandelt E-Mails in kyrillischer Schrift als Spam.
check-east-asian = Ostasiatische Schriften
check-east-asian-help = Behandelt E-Mails in chinesischer, japanischer oder koreanischer Schrift als Spam.
check-envelope-sender = Verdächtiger Absender
check-envelope-sender-help = Bemerkt E-Mails ohne Absender und solche, die angeblich vom Empfänger selbst stammen.
check-malformed = Fehlerhafte Nachricht
check-malformed-help = Bemerkt eine leere Nachricht oder ungültige Kopfzeilen.
check-truncated = Ungeprüfter Inhalt
check-truncated-help = Vermerkt, dass ein Teil nicht geprüft werden konnte. Die Punktzahl steigt dadurch nicht.
check-challenge = Hinweise an Absender
check-challenge-help = Bietet einem bestätigten Absender an, seine Nachricht mit einem CAPTCHA aus der Quarantäne zu holen.

## Quarantine

quarantine-help-account = Der Filter hat diese Nachrichten zurückgehalten. Öffnen Sie eine, um sie gefahrlos zu lesen, und lassen Sie sie zustellen, wenn sie echt ist.
quarantine-messages = Nachrichten
quarantine-by-address = Nach Adresse
quarantine-newest = Neueste
quarantine-search = Adresse oder Betreff
quarantine-reason = Grund
quarantine-days-left = Resttage
quarantine-empty = Die Quarantäne ist leer
quarantine-empty-help = Wenn eine Nachricht fehlt, sehen Sie im Ordner Spam nach oder suchen Sie sie im Protokoll.
quarantine-reason-spam = Spam
quarantine-reason-virus = Virus
quarantine-reason-denylist = Blockierter Absender
quarantine-reason-clawback = Massensendung
quarantine-reason-spam-help = Die Nachricht sieht nach Spam aus.
quarantine-reason-virus-help = Die Nachricht enthält einen Virus oder eine gesperrte Datei. Wenn Sie sie erwartet haben, bitten Sie den Absender um eine saubere Kopie.
quarantine-reason-denylist-help = Der Absender steht auf einer Sperrliste.
quarantine-reason-clawback-help = Die Nachricht wurde ungelesen zurückgezogen, als weitere Kopien sie als Spam auswiesen.
quarantine-expires = Sie wird in { $count ->
    [one] { $count } Tag
   *[other] { $count } Tagen
} gelöscht.
quarantine-preview = Nachricht in Quarantäne
quarantine-attachments = Anhänge
quarantine-links = Links führen zu
quarantine-no-text = Diese Nachricht hat keinen lesbaren Text.
quarantine-truncated = Nur der Anfang des Textes wird angezeigt.
quarantine-text-only = Nur der Text wird angezeigt. Bilder werden nicht geladen, daher erfährt der Absender nicht, dass Sie ihn lesen.
quarantine-release = Zustellen
quarantine-allow = Zustellen und zulassen
quarantine-block = Absender blockieren
quarantine-delete = Löschen
quarantine-release-done = Die Nachricht liegt im Posteingang.
quarantine-allow-done = Die Nachricht liegt im Posteingang, und { $sender } ist zugelassen.
quarantine-block-done = { $sender } ist blockiert.
quarantine-delete-done = Die Nachricht wurde gelöscht.
quarantine-virus-title = Einen Virus zustellen?
quarantine-virus-body = Der Filter hat einen Virus oder eine gesperrte Datei gefunden. Das Öffnen kann dem Computer des Empfängers schaden.
quarantine-block-title = { $count ->
    [one] Diesen Absender blockieren?
   *[other] Diese Absender blockieren?
}
quarantine-block-body = Künftige E-Mails von { $senders } gelten für diesen Empfänger als Spam, bis der Eintrag auf der Seite „Spam“ des Kontos entfernt wird.
quarantine-delete-title = { $count ->
    [one] Diese Nachricht löschen?
   *[other] { $count } Nachrichten löschen?
}
quarantine-delete-body = { $count ->
    [one] „{ $subject }“ geht endgültig verloren.
   *[other] Die ausgewählten Nachrichten gehen endgültig verloren.
}

## The message log

log-help-account = Alle Nachrichten der letzten Zeit an Sie oder von Ihnen, auch verzögerte und abgewiesene. Öffnen Sie eine, um zu sehen, was aus ihr wurde.
log-search = Adresse, Betreff oder ID
log-direction = Richtung
log-direction-in = Eingehend
log-direction-out = Ausgehend
log-outcome = Ergebnis
log-since = Von
log-until = Bis
log-more = { $count ->
    [one] und { $count } weiterer
   *[other] und { $count } weitere
}
log-partial = Ein Teil des Clusters antwortet nicht, daher können hier E-Mails fehlen.
log-empty = Noch keine E-Mails
log-empty-help = Nachrichten erscheinen hier, sobald sie empfangen, abgewiesen oder gesendet werden.
log-missing = Nicht in der Liste?
log-missing-help = Suchen Sie nach der Absenderadresse, denn eine abgewiesene Nachricht hat oft keinen Betreff. Fehlt eine aktuelle Nachricht weiterhin, hat sie uns wohl nicht erreicht: Bitten Sie den Absender, Ihre Adresse zu prüfen und nach einer Fehlermeldung zu sehen.
log-detail = Was mit dieser Nachricht geschah
log-gone = Diese Nachricht steht nicht mehr im Protokoll
log-no-content = (vor der Übertragung des Betreffs gestoppt)
log-no-sender = Automatische Nachricht
log-client = Sendender Rechner
log-submitter = Gesendet vom Konto
log-id = Referenz für den Support
log-copy-to = Kopie an { $address }
log-attempt = Versuch { $attempt }
log-reply-remote = Antwort von { $host }:
log-reply-own = Antwort unseres Servers:
log-next-attempt = Nächster Versuch: { $time }
log-decided-by = Die Prüfung „{ $check }“ hat entschieden.
log-checks-for = Prüfungen für { $address }
log-open-quarantine = Quarantäne öffnen
log-open-lists = Blockierte Absender ansehen
log-status-delivered = Zugestellt
log-status-junk = Im Spam
log-status-quarantined = In Quarantäne
log-status-released = Freigegeben
log-status-discarded = Gelöscht
log-status-forwarded = Weitergeleitet
log-status-queued = Wartet
log-status-held = Zurückgehalten
log-status-deferred = Verzögert
log-status-sent = Gesendet
log-status-bounced = Unzustellbar
log-status-complained = Als Spam gemeldet
log-status-cancelled = Abgebrochen
log-status-rejected = Abgewiesen
log-status-greylisted = Greylisting
log-status-notified = Absender informiert
log-plain-delivered = Die Nachricht wurde im Postfach abgelegt. Liegt sie nicht im Posteingang, hat eine Regel oder eine E-Mail-App sie vielleicht verschoben.
log-plain-junk = Die Nachricht wurde als Spam aussortiert. Sehen Sie im Ordner Spam oder in der Quarantäne nach.
log-plain-quarantined = Die Nachricht kam in Quarantäne. Dort lässt sie sich zustellen, bis sie abläuft oder gelöscht wird.
log-plain-released = Die Nachricht wurde aus der Quarantäne in den Posteingang zugestellt.
log-plain-discarded = Eine Regel oder die Spam-Einstellung des Kontos hat die Nachricht beim Eingang gelöscht. Nur der Absender kann sie erneut senden.
log-plain-forwarded = Die Nachricht wurde an die folgenden Adressen weitergeleitet.
log-plain-queued = Die Nachricht wartet auf den Versand. Es ist nichts zu tun.
log-plain-held = Die Nachricht wird zurückgehalten und erst nach einer Freigabe gesendet.
log-plain-deferred = Unser Server konnte die Nachricht in diesem Moment nicht annehmen. Der Server des Absenders versucht es normalerweise von selbst erneut.
log-plain-retried = Der Server des Empfängers hat die Nachricht noch nicht angenommen. Wir versuchen es weiter; Sie müssen sie nicht erneut senden.
log-plain-sent = Der Server des Empfängers hat die Nachricht angenommen. Findet der Empfänger sie nicht, liegt sie vielleicht in seinem Spam-Ordner.
log-plain-bounced = Die Nachricht konnte nicht zugestellt werden, und wir versuchen es nicht weiter.
log-plain-complained = Die Nachricht wurde zugestellt, und der Empfänger hat sie als Spam gemeldet.
log-plain-cancelled = Der Betreiber hat die Nachricht vor dem Versand entfernt.
log-plain-rejected = Unser Server hat die Nachricht abgewiesen und keine Kopie behalten. Der Absender muss sie erneut senden, sobald die Ursache behoben ist.
log-plain-greylisted = Der Absender war unbekannt, daher wurde sein Server um einen neuen Versuch gebeten. Eine echte Nachricht kommt meist innerhalb einer Stunde an, als neuer Eintrag in dieser Liste.
log-plain-notified = Der Absender hat einen Zustellbericht erhalten.
log-cause-denylist = Der Absender steht auf einer Sperrliste.
log-cause-recipient = Die Adresse existiert nicht oder ist ausgeschaltet. Prüfen Sie die Schreibweise.
log-cause-quota = Das Postfach des Empfängers ist voll.
log-cause-size = Die Nachricht ist zu groß.
log-cause-policy = Eine Regel des empfangenden Servers lässt sie nicht zu.
log-cause-reputation = Der empfangende Server misstraut unserem Server. Bitte informieren Sie den Support.
log-cause-authentication = Der empfangende Server konnte den Absender nicht überprüfen. Die DNS-Einträge der Domain sind möglicherweise falsch.
log-cause-tls = Zum empfangenden Server kam keine sichere Verbindung zustande.
log-cause-connection = Der empfangende Server war nicht erreichbar.

## Inherited values and moved mail

filter-inherited = { $source ->
    [domain] { $value } (von der Domain)
    [cluster] { $value } (vom Server)
   *[default] { $value } (Standard)
}
filter-source = { $source ->
    [domain] Die Domain
   *[cluster] Den Server
}
filter-level-value = { $level ->
    [1] 1, am strengsten
    [4] 4, ausgewogen
    [7] 7, am mildesten
   *[other] { $level }
}
filter-none = Der Spamfilter ist auf diesem Server ausgeschaltet.
filter-antivirus-none = Auf diesem Server ist kein Virenscanner eingerichtet, daher werden E-Mails nicht geprüft.
filter-antivirus-unchecked = E-Mails werden nicht geprüft, weil die Prüfung „Viren“ in den Filtereinstellungen aus ist.
filter-antivirus-anyway = E-Mails werden trotzdem geprüft, solange Spam gefiltert wird.
filter-decisions-help = Wird eine Nachricht in den Ordner Spam oder aus ihm heraus verschoben, kommen weitere E-Mails ihres Absenders an denselben Ort. Das gilt nur für E-Mails mit bestätigtem Absender. Die Listen unter „Absender“ haben Vorrang, und Viren und gefährliche Links werden weiterhin gestoppt.
filter-decisions-empty = Noch nichts verschoben
filter-decisions-empty-help = Absender erscheinen hier, wenn ihre E-Mails in den Ordner Spam oder aus ihm heraus verschoben werden.
filter-decision-sender = Absender
filter-decision-folder = Ziel
filter-decision-time = Verschoben
filter-decision-junk = Spam
filter-decision-inbox = Posteingang
filter-decision-undo = Rückgängig
filter-decision-undo-one = Für { $sender } rückgängig machen
filter-decision-undone = E-Mails von { $sender } werden wieder wie üblich gefiltert.
error-no-sender-decision = Diese Entscheidung wurde bereits rückgängig gemacht.
