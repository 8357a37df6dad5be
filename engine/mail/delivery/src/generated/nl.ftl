sender-name = E-maildienst
quota-warning-subject = Uw mailbox is voor { $percent }% vol
quota-warning-body =
    De mailbox { $address } gebruikt { $used } van { $quota }.

    Als de mailbox vol is, wordt nieuwe e-mail vertraagd en na enkele dagen
    naar de afzender teruggestuurd. Maak ruimte door de Prullenbak en Ongewenst
    te legen en grote berichten te verwijderen, of vraag uw beheerder om meer
    opslagruimte.

    Op deze pagina ziet u wat de ruimte inneemt:
    { $url }
flood-subject = Uw mailbox wordt overspoeld
flood-body =
    Veel afzenders die u nooit eerder schreven, doen dat nu. Misschien heeft
    iemand uw adres op veel aanmeldformulieren ingevuld. Zolang dit duurt, gaat
    de e-mail van zulke afzenders naar Ongewenst. Bekende afzenders bereiken u
    nog gewoon.

    Zo’n stortvloed moet vaak één echt bericht verbergen, zoals een melding van
    een betaling of een gewijzigd wachtwoord. Controleer uw belangrijke accounts
    en kijk in Ongewenst. Bevestig geen van de aanmeldingen.

    Is zoveel nieuwe e-mail voor u normaal, schakel dan de controle "Stortvloed
    van nieuwe afzenders" uit in de spaminstellingen van uw account.
digest-subject = Nieuwe berichten in uw quarantaine
digest-body =
    Deze berichten voor { $address } zijn de afgelopen dag in quarantaine
    geplaatst. Afzender en onderwerp komen van onbekenden en kunnen vervalst zijn.

    { $messages }

    U kunt ze hier lezen, vrijgeven of verwijderen:
    { $url }

    Berichten die u niet vrijgeeft, worden automatisch verwijderd. U kunt dit
    overzicht uitschakelen in de spaminstellingen van uw account.
digest-entry =
    Afzender: { $sender }
    Onderwerp: { $subject }
    Reden: { $reason ->
        [virus] virus of geblokkeerd bestand
        [denylist] geblokkeerde afzender
        [clawback] bulkmail
       *[spam] spam
    }
digest-more = Verdere berichten staan niet in deze lijst.
forward-kept-subject = E-mail kon niet worden doorgestuurd
forward-kept-body =
    Dit bericht kon niet worden doorgestuurd en komt daarom in uw Postvak IN:

    Afzender: <{ $sender }>
    Onderwerp: { $subject }

    { $replies }
    { forward-advice }
forward-failed-subject = { forward-kept-subject }
forward-failed-body =
    Een bericht van <{ $sender }> is op deze server bezorgd, maar een kopie
    kon niet worden doorgestuurd:

    { $replies }
    { forward-advice }
forward-advice =
    Controleer de doorsturing, alias, groep, Bcc-lijst of regel met dit adres.
    Deze melding wordt een dag lang niet herhaald. Het berichtenlogboek toont
    alle fouten.
undelivered-subject = E-mail kon niet in uw mailbox worden bezorgd
undelivered-body =
    Uw mailbox was vol of opgeschort, en dit bericht kon niet langer wachten:

    Afzender: <{ $sender }>
    Onderwerp: { $subject }

    U krijgt hooguit één zo’n melding per dag. Het berichtenlogboek van uw
    account toont alle berichten die niet zijn bezorgd. Maak ruimte door de
    Prullenbak en Ongewenst te legen, of vraag uw beheerder om meer opslagruimte.
ticket-news-subject = [Ticket { $number }] Nieuws
ticket-news-body =
    Er is nieuws in een supportticket. U leest het hier:
    { $url }
ticket-opened-subject = [Ticket { $number }] { $subject }
ticket-opened-body =
    { $author } heeft een supportticket geopend:

    { $text }

    Antwoorden op dit bericht komen niet in het ticket. Antwoord hier:
    { $url }
ticket-comment-subject = [Ticket { $number }] { $subject }
ticket-comment-body =
    { $author } heeft geantwoord:

    { $text }

    Antwoorden op dit bericht komen niet in het ticket. Antwoord hier:
    { $url }
ticket-closed-subject = [Ticket { $number }] Gesloten: { $subject }
ticket-closed-body =
    { $author } heeft het ticket gesloten.

    { $text }

    Als het probleem blijft bestaan, kunt u het ticket hier heropenen:
    { $url }
ticket-reopened-subject = [Ticket { $number }] Heropend: { $subject }
ticket-reopened-body =
    { $author } heeft het ticket heropend.

    { $text }

    { $url }
ticket-escalated-subject = [Ticket { $number }] Doorgegeven aan de provider: { $subject }
ticket-escalated-body =
    { $author } heeft het ticket aan de provider doorgegeven.

    { $text }

    { $url }
welcome-subject = Uw e-mailaccount { $login }
welcome-body =
    Welkom bij uw e-mailaccount { $login }.

    { account-settings }

    Weet u uw wachtwoord niet, vraag uw beheerder dan om een uitnodiging.
invitation-subject = Kies het wachtwoord van { $login }
invitation-body =
    U bent uitgenodigd om het account { $login } te gebruiken.
    Kies uw wachtwoord via deze link. De link werkt één keer, zeven dagen lang:

    { $link }

    { account-settings }
account-settings =
    { $role ->
        [operator] Hier beheert u de server:
        [administrator]
            Hier beheert u de accounts, de aliassen en het spamfilter van het domein,
            en vindt u de DNS-records die het domein nodig heeft:
       *[owner] Hier beheert u uw wachtwoord, doorsturing, automatische antwoorden en spam:
    }
    { $pages }

    { $role ->
        [operator] Uw inlognaam is { $username }.
       *[other]
            De meeste mail-apps hebben alleen uw adres en wachtwoord nodig. Vraagt uw
            app om meer, dan is uw inlognaam { $login } of { $username },
            en zijn dit de servers:

            { $servers }
    }
held-subject = Uitgaande e-mail van { $login } wordt vastgehouden
held-body =
    De e-mail die { $login } naar buiten stuurt, wordt vastgehouden.
    De berichten wachten op deze server en hoeven niet opnieuw te worden verzonden.

    { $remedy ->
        [confirm] Het account heeft naar ongewoon veel nieuwe adressen geschreven. Is deze
            mailing bedoeld, dan kan de eigenaar die bevestigen met een bestaande tweede
            factor, of een andere beheerder van het domein om bevestiging vragen.
       *[release] Alleen de serverbeheerder kan ze vrijgeven. Neem contact op met support.
    }

    { $expiry ->
        [never] De vastgehouden berichten staan hier:
       *[date] Vanaf { $expiry } gaat e-mail die nog wordt vastgehouden
            terug naar de afzender. De vastgehouden berichten staan hier:
    }

    { $url }

    Als de eigenaar ze niet heeft verzonden, heeft iemand anders toegang tot het
    account. Bevestig dan niets en wijzig direct het wachtwoord.
security-subject = Beveiligingsmelding voor { $login }
security-body =
    Het account { $login } is gewijzigd:

    { $changes }

    Als u dit verwachtte, hoeft u niets te doen. Wijzig anders direct uw
    wachtwoord, controleer uw doorsturingen en regels, en waarschuw uw beheerder.

    { $url }
security-by-owner = { $date }, vanaf { $client }
security-by-other = { $date }, door een beheerder
security-omitted = Eerdere wijzigingen van dezelfde soort: { $count }
security-password = Het wachtwoord is gewijzigd.
security-password-removed = Het wachtwoord is verwijderd.
security-second-factor = De tweede factor is ingeschakeld.
security-second-factor-removed = De tweede factor is uitgeschakeld.
security-recovery-codes = De herstelcodes zijn vervangen.
security-recovery-address = Het hersteladres is ingesteld of verwijderd.
security-app-password = Er is een app-wachtwoord aangemaakt.
security-app-password-revoked = Een of meer app-wachtwoorden zijn ingetrokken.
security-token = Er is een API-token aangemaakt.
security-token-revoked = Een of meer API-tokens zijn ingetrokken.
security-passkey = Er is een passkey toegevoegd.
security-passkey-removed = Een of meer passkeys zijn verwijderd.
security-sign-in-link = Er is een link gemaakt waarmee één keer op dit account kan worden ingelogd. De link opent geen e-mail.
security-binding = Een identiteit bij de provider van single sign-on kan nu op dit account inloggen.
security-invitation = Er is een link gemaakt waarmee het wachtwoord kan worden ingesteld.
security-shared-sign-in = Het wachtwoord van de gezamenlijke login is ingesteld of verwijderd.
security-link = Een ander account kan nu naar dit account wisselen.
security-forward = Er is een doorsturing of kopie van inkomende e-mail ingesteld.
security-forward-removed = Een doorsturing of kopie van inkomende e-mail is gestopt.
security-no-copy = De mailbox bewaart doorgestuurde e-mail niet meer.
security-identity = Een afzenderidentiteit heeft een nieuw Bcc- of antwoordadres gekregen.
security-rules = Regels die e-mail kunnen doorsturen, zijn gewijzigd.
reset-subject = Een nieuw wachtwoord voor { $login }
reset-body =
    Iemand, waarschijnlijk u, heeft een nieuw wachtwoord voor { $login } aangevraagd.
    Kies het via deze link. De link werkt één keer, een uur lang:

    { $link }

    Hebt u dit niet aangevraagd, negeer dit bericht dan. Uw wachtwoord blijft
    ongewijzigd.
journal-code-subject = Bevestig het archief van { $domain }
journal-code-body =
    Dit adres zal een kopie van alle e-mail van { $domain } ontvangen.
    Vul deze code binnen een dag in op de pagina van het journaal:

    { $code }

    Kent u dit domein niet, negeer dit bericht dan.
recovery-address-subject = Bevestig het hersteladres van { $login }
recovery-address-body =
    Dit adres zal een link ontvangen wanneer het wachtwoord van { $login }
    is vergeten. Bevestig dat binnen een dag via deze link:

    { $link }

    Kent u dit account niet, negeer dit bericht dan.
dsn-subject-failure = Onbestelbaar bericht retour afzender
dsn-subject-delay = Bericht vertraagd (bezorging wordt nog geprobeerd)
dsn-subject-success = Bezorgrapport: bericht bezorgd
dsn-greeting = Dit is het e-mailsysteem van { $host }.
dsn-intro-failure = Uw bericht kon bij een of meer ontvangers niet worden bezorgd.
dsn-intro-delay = Uw bericht kon bij een of meer ontvangers nog niet worden bezorgd.
    Dit is alleen een waarschuwing. U hoeft het bericht niet opnieuw te verzenden.
dsn-intro-success = Dit is het bezorgrapport dat u voor uw bericht hebt aangevraagd.
dsn-retry-until = De bezorging wordt geprobeerd tot { $date }.
dsn-attached-message = Het bericht is hieronder bijgevoegd.
dsn-attached-headers = De kopregels van het bericht zijn hieronder bijgevoegd.
dsn-queue-id = Wachtrij-ID, voor uw e-mailprovider: { $id }
dsn-forward-passed = Het bericht is aangenomen en aan de ontvanger doorgegeven.
dsn-forward-delayed = Het adres klopt, maar het bericht kon nog niet aan de ontvanger worden doorgegeven.
dsn-forward-failed = Het adres klopt, maar het bericht kon niet worden doorgegeven aan de
    ontvanger, die het daardoor misschien niet ziet. Neem op een andere manier contact op.
dsn-forward-unknown = We hebben een van uw recente berichten doorgestuurd, en de volgende server meldde
    een probleem met de bezorging. Uit de melding blijkt niet om welk bericht het gaat.
dsn-delivered = Het bericht is in de mailbox bezorgd.
dsn-relayed = Het bericht is doorgegeven aan een server die geen bezorgrapporten stuurt.
dsn-expired = De bezorgtermijn is na herhaalde pogingen verstreken.
dsn-remote-reply = { $server } antwoordde: { $reply }
dsn-local-reply = Details: { $reply }
dsn-cause-recipient = Het adres bestaat niet, of de mailbox is gesloten.
dsn-advice-recipient = Controleer de spelling van het adres.
dsn-cause-domain = Het domein van het adres (het deel na de @) bestaat niet of neemt geen e-mail aan.
dsn-advice-domain = Controleer de spelling van het domein.
dsn-cause-quota = De mailbox van de ontvanger is vol.
dsn-advice-quota = Laat het de ontvanger op een andere manier weten en verzend het bericht later opnieuw.
dsn-cause-size = Het bericht is groter dan de server van de ontvanger toestaat.
dsn-advice-size = Verzend het opnieuw met kleinere bijlagen, of met een link ernaartoe.
dsn-cause-policy = Een regel op de server van de ontvanger heeft het bericht tegengehouden.
dsn-advice-policy = De oorzaak kan de tekst, een link of een bijlage zijn. Als de details hieronder niet helpen,
    vraag de ontvanger dan contact op te nemen met de eigen e-mailprovider.
dsn-cause-reputation = De server van de ontvanger beperkt of blokkeert momenteel e-mail van onze server of
    van uw domein.
dsn-advice-reputation = Het adres zelf kan juist zijn. Stuur dit rapport door naar uw e-mailprovider.
dsn-cause-authentication = De ontvangende server kon niet vaststellen dat onze server dit bericht mag verzenden.
dsn-advice-authentication = De DNS-records van uw domein (SPF, DKIM, DMARC) kunnen onjuist zijn. Stuur dit
    rapport door naar uw e-mailprovider.
dsn-cause-tls = Het bericht moet via een beveiligde verbinding worden verzonden, en de server van de ontvanger
    bood geen geldige verbinding aan.
dsn-advice-tls = Vraag de ontvanger contact op te nemen met de eigen e-mailprovider.
dsn-cause-connection = De server van de ontvanger was niet bereikbaar.
dsn-advice-connection = Controleer de spelling van het domein. Klopt die, verzend het bericht dan later opnieuw.
dsn-cause-loop = Het bericht werd in een kring doorgestuurd.
dsn-advice-loop = Vraag de ontvanger de doorsturing van de e-mail te controleren.
dsn-cause-cancelled = De beheerder van onze server heeft de bezorging geannuleerd.
dsn-advice-cancelled = Stuur dit rapport voor meer informatie door naar uw e-mailprovider.
dsn-cause-other = Het bericht is niet aangenomen.
dsn-advice-other = Als de details hieronder niet helpen, stuur dit rapport dan door naar uw e-mailprovider.
challenge-subject = Actie vereist: uw bericht is in quarantaine geplaatst
challenge-body =
    Uw bericht aan <{ $recipient }> is niet bezorgd.
    Ons filter heeft het als spam aangemerkt en in quarantaine geplaatst.

        Onderwerp: { $subject }

    Wilt u het laten bezorgen, open dan binnen { $days } dagen deze link en vul de
    vijf letters van de CAPTCHA in:

        { $link }

    Hebt u dit bericht niet verzonden, dan hoeft u niets te doen.
not-sent-subject = Uw bericht is niet verzonden
not-sent-body =
    Uw bericht voor { $date } is niet verzonden aan deze ontvangers:

    { $recipients }
    De reden: { $reply }
hold-subject = Uitgaande e-mail van { $username } wordt vastgehouden
hold-body =
    Het account { $name } is mogelijk gekaapt:

        { $reasons }

    De e-mail aan andere servers wordt aangenomen, maar blijft in de wachtrij. Bekijken:

        estafette sender show { $username }
        estafette queue list --account { $username }

    Als de e-mail in orde is:

        estafette sender release { $username }

    Wijzig anders het wachtwoord, verwijder de e-mail en hef de blokkade op:

        estafette account password { $username }
        estafette sender purge { $username }
        estafette sender release { $username }
release-challenge-title = Uw bericht vrijgeven
release-challenge = Uw bericht lijkt op spam en is daarom in quarantaine geplaatst. Vul de letters in om het te laten bezorgen.
release-recipient = Aan
release-subject = Onderwerp
release-image = CAPTCHA van vijf letters. U kunt ze hieronder ook beluisteren.
release-label = De vijf letters
release-wrong = De letters klopten niet. Probeer het opnieuw.
release-submit = Mijn bericht vrijgeven
release-listen = De letters beluisteren (in het Engels)
release-letter = Letter
release-delivered-title = Bezorgd
release-delivered = Dank u, uw bericht is bezorgd.
release-gone-title = Niets om vrij te geven
release-gone = Dit bericht is al bezorgd, of de quarantainetermijn is verstreken.
release-too-many-title = Even geduld
release-too-many = Er waren te veel foute antwoorden. Probeer het over tien minuten opnieuw.
release-unavailable-title = Probeer het opnieuw
release-unavailable = Het bericht kan nu niet worden bezorgd. Probeer het later opnieuw.
unsubscribe-question-title = Afmelden
unsubscribe-question = Wilt u de berichten van deze mailinglijst niet meer ontvangen?
unsubscribe-list = Mailinglijst
unsubscribe-submit = Afmelden
unsubscribe-done-title = U bent afgemeld
unsubscribe-done = Deze mailinglijst stuurt u geen nieuwe berichten meer.
unsubscribe-invalid-title = Deze link is ongeldig
unsubscribe-invalid = Controleer of u de hele link uit het bericht hebt gekopieerd.
unsubscribe-unavailable-title = Probeer het opnieuw
unsubscribe-unavailable = Afmelden lukt nu niet. Probeer het later opnieuw.
format-date = { $day }-{ $month }-{ $year } { $hour }:{ $minute } UTC
format-decimal-point = ,
format-byte = B
