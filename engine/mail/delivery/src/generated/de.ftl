## Notices

sender-name = E-Mail-Dienst

quota-warning-subject = Ihr Postfach ist zu { $percent } % voll
quota-warning-body =
    Das Postfach { $address } belegt { $used } von { $quota }.

    Wenn es voll ist, verzögern sich neue E-Mails und gehen nach einigen Tagen
    an ihre Absender zurück. Um Platz zu schaffen, leeren Sie die Ordner
    Papierkorb und Spam und löschen Sie große Nachrichten, oder bitten Sie
    Ihren Administrator um mehr Speicherplatz.

    Diese Seite zeigt, was den Platz belegt:
    { $url }

flood-subject = Ihr Postfach wird mit E-Mails überflutet
flood-body =
    Gerade schreiben Ihnen viele Absender, die das noch nie getan haben.
    Vielleicht hat jemand Ihre Adresse in viele Anmeldeformulare eingetragen.
    Solange das anhält, landen E-Mails solcher Absender im Ordner Spam.
    Bekannte Absender erreichen Sie weiterhin.

    Eine solche Flut soll oft eine echte Nachricht verbergen, etwa den Hinweis
    auf eine Zahlung oder ein geändertes Passwort. Prüfen Sie Ihre wichtigen
    Konten und sehen Sie den Ordner Spam durch. Bestätigen Sie keine der
    Anmeldungen.

    Wenn so viele neue E-Mails bei Ihnen üblich sind, schalten Sie in den
    Spam-Einstellungen Ihres Kontos die Prüfung „Flut neuer Absender“ aus.

digest-subject = Neue Nachrichten in Ihrer Quarantäne
digest-body =
    Diese Nachrichten an { $address } kamen in den letzten 24 Stunden in
    Quarantäne. Absender und Betreff stammen von Fremden und können gefälscht
    sein.

    { $messages }

    Hier können Sie sie lesen, zustellen lassen oder löschen:
    { $url }

    Nachrichten, die Sie nicht zustellen lassen, werden automatisch gelöscht.
    Sie können diese Übersicht in den Spam-Einstellungen Ihres Kontos
    ausschalten.
digest-entry =
    Absender: { $sender }
    Betreff: { $subject }
    Grund: { $reason ->
        [virus] Virus oder gesperrte Datei
        [denylist] blockierter Absender
        [clawback] Massensendung
       *[spam] Spam
    }
digest-more = Weitere Nachrichten sind hier nicht aufgeführt.

forward-kept-subject = Eine E-Mail konnte nicht weitergeleitet werden
forward-kept-body =
    Diese Nachricht konnte nicht weitergeleitet werden und kommt stattdessen
    in Ihren Posteingang:

    Absender: <{ $sender }>
    Betreff: { $subject }

    { $replies }
    { forward-advice }
forward-failed-subject = { forward-kept-subject }
forward-failed-body =
    Eine Nachricht von <{ $sender }> wurde auf diesem Server zugestellt,
    aber eine Kopie konnte nicht weitergeleitet werden:

    { $replies }
    { forward-advice }
forward-advice =
    Prüfen Sie, welche Weiterleitung, Gruppe, Bcc-Liste, Regel oder welcher
    Alias die Adresse enthält. Dieser Hinweis wird einen Tag lang nicht
    wiederholt. Das Nachrichtenprotokoll zeigt alle Fehler.

undelivered-subject = Eine E-Mail konnte Ihnen nicht zugestellt werden
undelivered-body =
    Ihr Postfach war voll oder gesperrt, und diese Nachricht konnte nicht
    länger warten:

    Absender: <{ $sender }>
    Betreff: { $subject }

    Sie erhalten höchstens einen solchen Hinweis pro Tag. Das
    Nachrichtenprotokoll Ihres Kontos zeigt alle nicht zugestellten
    Nachrichten. Um Platz zu schaffen, leeren Sie die Ordner Papierkorb und
    Spam, oder bitten Sie Ihren Administrator um mehr Speicherplatz.

ticket-news-subject = [Ticket { $number }] Neuigkeiten
ticket-news-body =
    In einem Support-Ticket gibt es Neues. Lesen Sie es hier:
    { $url }
ticket-opened-subject = [Ticket { $number }] { $subject }
ticket-opened-body =
    { $author } hat ein Support-Ticket eröffnet:

    { $text }

    Antworten auf diese E-Mail gelangen nicht ins Ticket. Antworten Sie hier:
    { $url }
ticket-comment-subject = [Ticket { $number }] { $subject }
ticket-comment-body =
    { $author } hat geantwortet:

    { $text }

    Antworten auf diese E-Mail gelangen nicht ins Ticket. Antworten Sie hier:
    { $url }
ticket-closed-subject = [Ticket { $number }] Geschlossen: { $subject }
ticket-closed-body =
    { $author } hat das Ticket geschlossen.

    { $text }

    Wenn das Problem weiter besteht, können Sie das Ticket hier wieder öffnen:
    { $url }
ticket-reopened-subject = [Ticket { $number }] Wieder geöffnet: { $subject }
ticket-reopened-body =
    { $author } hat das Ticket wieder geöffnet.

    { $text }

    { $url }
ticket-escalated-subject = [Ticket { $number }] An den Anbieter übergeben: { $subject }
ticket-escalated-body =
    { $author } hat das Ticket an den Anbieter übergeben.

    { $text }

    { $url }

welcome-subject = Ihr E-Mail-Konto { $login }
welcome-body =
    Willkommen bei Ihrem E-Mail-Konto { $login }.

    { account-settings }

    Wenn Sie Ihr Passwort nicht kennen, bitten Sie Ihren Administrator um eine
    Einladung.
invitation-subject = Wählen Sie das Passwort für { $login }
invitation-body =
    Sie sind eingeladen, das Konto { $login } zu nutzen.
    Wählen Sie über diesen Link Ihr Passwort. Er ist sieben Tage gültig und
    funktioniert nur einmal:

    { $link }

    { account-settings }
account-settings =
    { $role ->
        [operator] Hier verwalten Sie den Server:
        [administrator]
            Hier verwalten Sie die Konten, die Aliasse und den Spamfilter der Domain
            und finden die DNS-Einträge, die sie braucht:
       *[owner]
            Hier verwalten Sie Passwort, Weiterleitung, automatische Antworten
            und Spam:
    }
    { $pages }

    { $role ->
        [operator] Ihr Benutzername ist { $username }.
       *[other]
            Die meisten E-Mail-Apps brauchen nur Ihre Adresse und Ihr Passwort. Falls
            Ihre App mehr verlangt: Ihr Benutzername ist { $login }
            oder { $username }, und dies sind die Server:

            { $servers }
    }

held-subject = Ausgehende E-Mails von { $login } werden zurückgehalten
held-body =
    E-Mails, die { $login } nach außen sendet, werden zurückgehalten.
    Sie warten auf diesem Server und müssen nicht erneut gesendet werden.

    { $remedy ->
        [confirm] Das Konto hat an ungewöhnlich viele neue Adressen geschrieben. Ist dieser
            Versand gewollt, kann der Inhaber ihn mit einem bereits bestehenden zweiten
            Faktor bestätigen oder einen anderen Administrator der Domain darum bitten.
       *[release] Nur der Betreiber dieses Servers kann sie freigeben. Bitte wenden Sie sich
            an den Support.
    }

    { $expiry ->
        [never] Die zurückgehaltenen Nachrichten finden Sie hier:
       *[date] Ab { $expiry } gehen noch zurückgehaltene E-Mails
            an ihren Absender zurück. Diese Nachrichten finden Sie hier:
    }

    { $url }

    Wenn der Inhaber sie nicht gesendet hat, hat jemand anderes Zugriff auf das
    Konto. Bestätigen Sie dann nichts und ändern Sie sofort das Passwort.

security-subject = Sicherheitshinweis für { $login }
security-body =
    Das Konto { $login } wurde geändert:

    { $changes }

    Wenn Sie das erwartet haben, ist nichts zu tun. Andernfalls ändern Sie
    sofort Ihr Passwort, prüfen Sie Ihre Weiterleitungen und Regeln und
    informieren Sie Ihren Administrator.

    { $url }
security-by-owner = { $date }, von { $client }
security-by-other = { $date }, durch einen Administrator
security-omitted = Frühere Änderungen derselben Art: { $count }
security-password = Das Passwort wurde geändert.
security-password-removed = Das Passwort wurde entfernt.
security-second-factor = Der zweite Faktor wurde eingeschaltet.
security-second-factor-removed = Der zweite Faktor wurde ausgeschaltet.
security-recovery-codes = Die Wiederherstellungscodes wurden ersetzt.
security-recovery-address = Die Wiederherstellungsadresse wurde festgelegt oder entfernt.
security-app-password = Ein App-Passwort wurde erstellt.
security-app-password-revoked = Mindestens ein App-Passwort wurde widerrufen.
security-token = Ein API-Token wurde erstellt.
security-token-revoked = Mindestens ein API-Token wurde widerrufen.
security-passkey = Ein Passkey wurde hinzugefügt.
security-passkey-removed = Mindestens ein Passkey wurde entfernt.
security-sign-in-link = Ein Link zur einmaligen Anmeldung bei diesem Konto wurde erstellt. Er öffnet keine E-Mails.
security-binding = Eine Identität beim Single-Sign-on-Anbieter kann sich jetzt bei diesem Konto anmelden.
security-invitation = Ein Link zum Festlegen des Passworts wurde erstellt.
security-shared-sign-in = Das Passwort der gemeinsamen Anmeldung wurde festgelegt oder entfernt.
security-link = Ein anderes Konto kann jetzt zu diesem wechseln.
security-forward = Eine Weiterleitung oder Kopie eingehender E-Mails wurde eingerichtet.
security-forward-removed = Eine Weiterleitung oder Kopie eingehender E-Mails wurde beendet.
security-no-copy = Das Postfach behält weitergeleitete E-Mails nicht mehr.
security-identity = Eine Absenderidentität hat eine neue Bcc- oder Antwortadresse erhalten.
security-rules = Regeln, die E-Mails weiterleiten können, wurden geändert.

reset-subject = Ein neues Passwort für { $login }
reset-body =
    Jemand, vermutlich Sie, hat ein neues Passwort für { $login }
    angefordert. Wählen Sie es über diesen Link. Er ist eine Stunde gültig und
    funktioniert nur einmal:

    { $link }

    Wenn Sie das nicht angefordert haben, ignorieren Sie diese Nachricht. Ihr
    Passwort bleibt unverändert.
recovery-address-subject = Bestätigen Sie die Wiederherstellungsadresse für { $login }
recovery-address-body =
    Diese Adresse soll einen Link erhalten, wenn das Passwort für { $login }
    vergessen wurde. Bestätigen Sie sie innerhalb eines Tages über diesen Link:

    { $link }

    Wenn Sie dieses Konto nicht kennen, ignorieren Sie diese Nachricht.

## The human-readable part of a DSN

dsn-subject-failure = Nachricht nicht zugestellt
dsn-subject-delay = Nachricht verzögert (Zustellung wird weiter versucht)
dsn-subject-success = Zustellbestätigung

dsn-greeting = Dies ist eine automatische Nachricht des Servers { $host }.
dsn-intro-failure = Ihre Nachricht konnte mindestens einem Empfänger nicht zugestellt werden.
dsn-intro-delay = Ihre Nachricht konnte mindestens einem Empfänger noch nicht zugestellt werden.
    Dies ist nur ein Hinweis. Sie müssen Ihre Nachricht nicht erneut senden.
dsn-intro-success = Dies ist die Zustellbestätigung, die Sie für Ihre Nachricht angefordert haben.
dsn-retry-until = Die Zustellung wird bis { $date } weiter versucht.
dsn-attached-message = Die Nachricht ist unten angehängt.
dsn-attached-headers = Die Kopfzeilen der Nachricht sind unten angehängt.
dsn-queue-id = Warteschlangen-ID für Ihren E-Mail-Anbieter: { $id }

dsn-forward-passed = Die Nachricht wurde angenommen und an den Empfänger weitergeleitet.
dsn-forward-delayed = Die Adresse ist richtig, aber die Nachricht konnte noch nicht an den Empfänger
    weitergeleitet werden.
dsn-forward-failed = Die Adresse ist richtig, aber die Nachricht konnte nicht an den Empfänger
    weitergeleitet werden. Er sieht sie möglicherweise nicht. Kontaktieren Sie ihn auf anderem Weg.
dsn-forward-unknown = Wir haben eine Ihrer letzten Nachrichten weitergeleitet, und der nächste Server hat
    ein Zustellproblem gemeldet. Aus seinem Bericht geht nicht hervor, welche Nachricht es war.
dsn-delivered = Die Nachricht wurde im Postfach abgelegt.
dsn-relayed = Die Nachricht wurde an einen Server übergeben, der keine Zustellbestätigungen sendet.
dsn-expired = Die Zustellfrist ist nach mehreren Versuchen abgelaufen.
dsn-remote-reply = Antwort von { $server }: { $reply }
dsn-local-reply = Details: { $reply }

dsn-cause-recipient = Die Adresse existiert nicht, oder ihr Postfach ist geschlossen.
dsn-advice-recipient = Prüfen Sie die Schreibweise der Adresse.
dsn-cause-domain = Die Domain der Adresse (der Teil nach dem @) existiert nicht oder nimmt keine E-Mails an.
dsn-advice-domain = Prüfen Sie die Schreibweise der Domain.
dsn-cause-quota = Das Postfach des Empfängers ist voll.
dsn-advice-quota = Informieren Sie den Empfänger auf anderem Weg und senden Sie die Nachricht später erneut.
dsn-cause-size = Die Nachricht ist größer, als der Server des Empfängers erlaubt.
dsn-advice-size = Senden Sie sie erneut mit kleineren Anhängen oder mit einem Link zu den Dateien.
dsn-cause-policy = Eine Regel auf dem Server des Empfängers hat die Nachricht nicht durchgelassen.
dsn-advice-policy = Die Ursache kann der Text, ein Link oder ein Anhang sein. Wenn die Details unten nicht
    helfen, bitten Sie den Empfänger, sich an seinen E-Mail-Anbieter zu wenden.
dsn-cause-reputation = Der Server des Empfängers begrenzt oder blockiert derzeit E-Mails von unserem
    Server oder von Ihrer Domain.
dsn-advice-reputation = Die Adresse selbst kann richtig sein. Leiten Sie diesen Bericht an Ihren
    E-Mail-Anbieter weiter.
dsn-cause-authentication = Der empfangende Server konnte nicht feststellen, ob unser Server diese Nachricht
    senden darf.
dsn-advice-authentication = Die DNS-Einträge Ihrer Domain (SPF, DKIM, DMARC) sind möglicherweise falsch.
    Leiten Sie diesen Bericht an Ihren E-Mail-Anbieter weiter.
dsn-cause-tls = Die Nachricht muss über eine sichere Verbindung gesendet werden, und der Server des
    Empfängers hat keine gültige angeboten.
dsn-advice-tls = Bitten Sie den Empfänger, sich an seinen E-Mail-Anbieter zu wenden.
dsn-cause-connection = Der Server des Empfängers war nicht erreichbar.
dsn-advice-connection = Prüfen Sie die Schreibweise der Domain. Wenn sie stimmt, senden Sie die Nachricht
    später erneut.
dsn-cause-loop = Die Nachricht wurde im Kreis weitergeleitet.
dsn-advice-loop = Bitten Sie den Empfänger, die Weiterleitung seiner E-Mails zu prüfen.
dsn-cause-cancelled = Der Administrator unseres Servers hat die Zustellung abgebrochen.
dsn-advice-cancelled = Um mehr zu erfahren, leiten Sie diesen Bericht an Ihren E-Mail-Anbieter weiter.
dsn-cause-other = Die Nachricht wurde nicht angenommen.
dsn-advice-other = Wenn die Details unten nicht helfen, leiten Sie diesen Bericht an Ihren E-Mail-Anbieter
    weiter.

## Quarantine challenges

challenge-subject = Bitte bestätigen: Ihre Nachricht ist in Quarantäne
challenge-body =
    Ihre Nachricht an <{ $recipient }> wurde nicht zugestellt.
    Unser Filter hat sie als Spam eingestuft und in Quarantäne verschoben.

        Betreff: { $subject }

    Damit sie zugestellt wird, öffnen Sie innerhalb von { $days } Tagen diesen
    Link und geben Sie die fünf Buchstaben des CAPTCHAs ein:

        { $link }

    Wenn Sie diese Nachricht nicht gesendet haben, ist nichts zu tun.

## A scheduled message that could not be sent

not-sent-subject = Ihre Nachricht wurde nicht gesendet
not-sent-body =
    Ihre für { $date } geplante Nachricht wurde an diese Empfänger
    nicht gesendet:

    { $recipients }
    Grund: { $reply }

## An alert for the operator

hold-subject = Ausgehende E-Mails von { $username } werden zurückgehalten
hold-body =
    Das Konto { $name } wurde möglicherweise von Dritten übernommen:

        { $reasons }

    Seine E-Mails an andere Server werden angenommen, bleiben aber in der
    Warteschlange. So prüfen Sie sie:

        estafette sender show { $username }
        estafette queue list --account { $username }

    Wenn die E-Mails in Ordnung sind:

        estafette sender release { $username }

    Andernfalls ändern Sie das Passwort, löschen Sie die E-Mails und heben Sie
    die Sperre auf:

        estafette account password { $username }
        estafette sender purge { $username }
        estafette sender release { $username }

## The journal

journal-code-subject = Bestätigen Sie das Archiv von { $domain }
journal-code-body =
    Diese Adresse soll eine Kopie aller E-Mails von { $domain } erhalten.
    Geben Sie diesen Code innerhalb eines Tages auf der Seite des Journals ein:

    { $code }

    Wenn Sie diese Domain nicht kennen, ignorieren Sie diese Nachricht.

## The pages that links in mail lead to

release-challenge-title = Nachricht freigeben
release-challenge = Ihre Nachricht sieht nach Spam aus und ist daher in Quarantäne. Geben Sie die Buchstaben ein, damit sie zugestellt wird.
release-recipient = An
release-subject = Betreff
release-image = CAPTCHA aus fünf Buchstaben. Sie können sie unten auch anhören.
release-label = Die fünf Buchstaben
release-wrong = Die Buchstaben stimmen nicht. Bitte versuchen Sie es erneut.
release-submit = Meine Nachricht freigeben
release-listen = Buchstaben anhören (auf Englisch)
release-letter = Buchstabe
release-delivered-title = Zugestellt
release-delivered = Vielen Dank: Ihre Nachricht wurde zugestellt.
release-gone-title = Nichts freizugeben
release-gone = Diese Nachricht wurde bereits zugestellt oder ist in der Quarantäne abgelaufen.
release-too-many-title = Bitte warten
release-too-many = Es gab zu viele falsche Antworten. Bitte versuchen Sie es in zehn Minuten erneut.
release-unavailable-title = Bitte erneut versuchen
release-unavailable = Die Nachricht kann gerade nicht zugestellt werden. Bitte versuchen Sie es später erneut.
unsubscribe-question-title = Abbestellen
unsubscribe-question = Möchten Sie die Nachrichten dieser Mailingliste nicht mehr erhalten?
unsubscribe-list = Mailingliste
unsubscribe-submit = Abbestellen
unsubscribe-done-title = Sie haben die Liste abbestellt
unsubscribe-done = Diese Mailingliste sendet Ihnen keine neuen Nachrichten mehr.
unsubscribe-invalid-title = Dieser Link ist ungültig
unsubscribe-invalid = Prüfen Sie, ob Sie den ganzen Link aus der Nachricht kopiert haben.
unsubscribe-unavailable-title = Bitte erneut versuchen
unsubscribe-unavailable = Das Abbestellen ist gerade nicht möglich. Bitte versuchen Sie es später erneut.

## Formats

format-date = { $day }.{ $month }.{ $year }, { $hour }:{ $minute } UTC
format-decimal-point = ,
format-byte = B
