## Passwords

creds-password = Passwort
creds-current-password = Aktuelles Passwort
creds-new-password = Neues Passwort
creds-new-password-again = Passwort wiederholen
creds-password-rules = Mindestens 8 Zeichen mit einem Buchstaben und einer Ziffer, oder eine Passphrase ab 15 Zeichen.
creds-mismatch = Die Passwörter stimmen nicht überein. Geben Sie zweimal dasselbe ein.
creds-change-password = Passwort ändern
creds-change-password-help = Sie werden überall sonst abgemeldet. E-Mail-Apps, die dieses Passwort verwenden, fragen nach dem neuen.
creds-username = Benutzername
creds-login = Benutzername oder Adresse
creds-continue = Weiter

## The Security screen

creds-security-title = Sicherheit
creds-factor-scan = Scannen Sie diesen Code mit einer Authenticator-App wie Aegis, FreeOTP oder Google Authenticator.
creds-factor-qr = QR-Code für die Authenticator-App
creds-factor-manual = Oder geben Sie diesen Schlüssel in der App ein:
creds-factor-copy = Schlüssel kopieren
creds-factor-code = Sechsstelliger Code aus der App
creds-factor-mail-apps = Ihr Passwort funktioniert dann in E-Mail-Apps nicht mehr. Jede braucht ein App-Passwort, das Sie unter „Sicherheit“ erstellen.
creds-factor-enable = Einschalten
creds-codes = Wiederherstellungscodes
creds-codes-help = Falls Sie Ihr Handy verlieren, können Sie sich mit jedem dieser Codes einmal anmelden. Bewahren Sie sie sicher auf: Sie werden nicht noch einmal angezeigt.
creds-codes-file = Wiederherstellungscodes für { $account } bei { $host }. Jeder gilt einmal.
creds-codes-copy = Codes kopieren
creds-codes-saved = Ich habe sie gespeichert

## What an administrator does

creds-must-change = Muss das Passwort bei der nächsten Anmeldung ändern
creds-language-default = Standard
creds-welcome = Begrüßung mit den Einstellungen ins Postfach legen
creds-set-password = Passwort festlegen
creds-invitation-link = Einladungslink
creds-invitation-until = Die Einladung gilt einmal, bis { $date }.
creds-mail-sent = Eine E-Mail ist unterwegs an { $addresses }.
creds-mail-failed = Das Konto existiert, aber die E-Mail dazu wurde nicht gesendet

## Single-use links

creds-to-sign-in = Zurück zur Anmeldung
creds-forgot-title = Passwort vergessen
creds-forgot-help = Ein Link zum Festlegen eines neuen Passworts wird an die Wiederherstellungsadresse Ihres Kontos gesendet.
creds-forgot-send = Link senden
creds-forgot-sent-title = Sehen Sie in Ihrem anderen Postfach nach
creds-forgot-sent = Wenn { $login } existiert und eine Wiederherstellungsadresse hat, ist ein Link dorthin unterwegs. Er ist eine Stunde gültig.
creds-forgot-nothing = Nach einigen Minuten noch nichts? Sehen Sie im Spam-Ordner nach oder bitten Sie Ihren Administrator um ein neues Passwort.
creds-link-invalid = Dieser Link ist abgelaufen oder wurde schon verwendet
creds-link-new = Neuen Link anfordern
creds-reset-title = Neues Passwort wählen
creds-invited-title = Willkommen
creds-reset-help = Wählen Sie das Passwort für { $login }.
creds-reset-advice = Falls es eine Einladung war, bitten Sie Ihren Administrator um eine neue.
creds-code = Code
creds-code-help = Aus Ihrer Authenticator-App, oder einer Ihrer Wiederherstellungscodes.
creds-keep-address = Einen Link an { $address } senden, falls ich mein Passwort vergesse
creds-reset-done-title = Ihr Passwort ist festgelegt
creds-reset-done = Verwenden Sie es mit { $login }, hier und in Ihren E-Mail-Apps.
creds-reset-done-factor = Bei der Anmeldung wird ein weiterer Code verlangt. Die App-Passwörter von { $login } wurden widerrufen: Erstellen Sie neue für Ihre E-Mail-Apps.
creds-confirm-title = Wiederherstellungsadresse bestätigen
creds-confirm-help = Wenn das Passwort für { $login } vergessen wurde, geht ein Link zum Festlegen eines neuen an { $address }.
creds-confirm = Bestätigen
creds-confirm-done = { $address } ist jetzt die Wiederherstellungsadresse für { $login }.
creds-confirm-advice = Melden Sie sich an und geben Sie die Adresse unter „Sicherheit“ erneut ein, um einen neuen Link zu erhalten.

## Errors

error-password-too-short = Das Passwort braucht mindestens 8 Zeichen.
error-password-too-long = Das Passwort ist länger als 256 Byte. Kürzen Sie es.
error-password-no-letter = Ergänzen Sie einen Buchstaben oder verwenden Sie mindestens 15 Zeichen.
error-password-no-digit = Ergänzen Sie eine Ziffer oder verwenden Sie mindestens 15 Zeichen.
error-password-control-character = Das Passwort enthält einen Tabulator oder ein anderes Steuerzeichen. Entfernen Sie dieses Zeichen.
error-password-is-username = Das Passwort darf nicht der Benutzername oder die Adresse sein.
error-password-common = Dieses Passwort gehört zu den häufigsten. Wählen Sie ein anderes.
error-password-predictable = Wiederholungen und Tastenreihen sind leicht zu erraten. Versuchen Sie ein paar Wörter ohne Zusammenhang.
error-password-unchanged = Wählen Sie ein anderes Passwort als das aktuelle.
error-current-password-required = Geben Sie Ihr aktuelles Passwort ein.
error-invalid-link = Dieser Link ist abgelaufen oder wurde schon verwendet. Fordern Sie einen neuen an.
error-too-many-reset-links = Es wurden schon mehrere Links gesendet. Verwenden Sie einen davon oder versuchen Sie es in einer Stunde erneut.
error-too-many-mails = Es wurden zu viele E-Mails angefordert. Versuchen Sie es in einer Stunde erneut.
error-second-factor-exists = Das Konto hat bereits einen zweiten Faktor. Schalten Sie ihn zuerst aus.
error-no-second-factor = Das Konto hat keinen zweiten Faktor.
error-unknown-app-password = Dieses App-Passwort existiert nicht mehr.
error-invalid-login-name = Ein Anmeldename hat höchstens 255 Zeichen und keine Leerzeichen.
error-unknown-login-name = Das Konto hat diesen Anmeldenamen nicht.
error-password-on-old-server = Ihr Konto liegt noch auf dem bisherigen Server. Ändern Sie das Passwort dort.
error-no-protocols = Wählen Sie mindestens ein Protokoll.
error-own-address = Diese Adresse lässt sich ohne das Passwort des Kontos nicht lesen. Wählen Sie eine andere.
error-unsafe-address = Jemand mit weniger Rechten verwaltet diese Adresse und könnte das Konto übernehmen. Wählen Sie eine externe Adresse.
error-undeliverable-address = Diese Adresse nimmt keine E-Mails an. Prüfen Sie die Schreibweise.
