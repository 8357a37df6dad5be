## Notices

sender-name = Service de messagerie

quota-warning-subject = Votre boîte aux lettres est pleine à { $percent } %
quota-warning-body =
    La boîte aux lettres { $address } occupe { $used } sur { $quota }.

    Lorsqu’elle est pleine, les nouveaux messages sont retardés, puis
    renvoyés à leurs expéditeurs après quelques jours. Pour libérer de la
    place, videz la corbeille et les indésirables et supprimez les messages
    volumineux, ou demandez un quota plus élevé à votre administrateur.

    Cette page montre ce qui occupe la place :
    { $url }

flood-subject = Votre boîte aux lettres est inondée
flood-body =
    De nombreux expéditeurs qui ne vous avaient jamais écrit le font en ce
    moment. Quelqu’un a peut-être saisi votre adresse dans de nombreux
    formulaires d’inscription. Tant que cela dure, leur courrier va dans les
    indésirables. Les expéditeurs que vous connaissez vous parviennent toujours.

    Une telle vague sert souvent à cacher un vrai message, comme un avis de
    paiement ou de changement de mot de passe. Vérifiez vos comptes importants
    et parcourez les indésirables. Ne confirmez aucune de ces inscriptions.

    Si un tel volume est normal pour vous, désactivez le contrôle « Vagues de
    nouveaux expéditeurs » dans les réglages antispam de votre compte.

digest-subject = Nouveaux messages dans votre quarantaine
digest-body =
    Ces messages pour { $address } ont été mis en quarantaine depuis un jour.
    Leurs expéditeurs et leurs objets viennent d’inconnus, et peuvent être faux.

    { $messages }

    Vous pouvez les lire, les libérer ou les supprimer ici :
    { $url }

    Les messages non libérés sont supprimés automatiquement. Vous pouvez
    désactiver ce résumé dans les réglages antispam de votre compte.
digest-entry =
    Expéditeur : { $sender }
    Objet : { $subject }
    Motif : { $reason ->
        [virus] virus ou fichier bloqué
        [denylist] expéditeur bloqué
        [clawback] envoi en masse
       *[spam] spam
    }
digest-more = D’autres messages ne figurent pas dans cette liste.

forward-kept-subject = Du courrier n’a pas pu être transféré
forward-kept-body =
    Ce message n’a pas pu être transféré, et va dans votre boîte de réception :

    Expéditeur : <{ $sender }>
    Objet : { $subject }

    { $replies }
    { forward-advice }
forward-failed-subject = { forward-kept-subject }
forward-failed-body =
    Un message de <{ $sender }> a été remis sur ce serveur, mais une copie
    n’a pas pu être transférée :

    { $replies }
    { forward-advice }
forward-advice =
    Vérifiez le transfert, l’alias, le groupe, la liste Cci ou la règle qui
    désigne cette adresse. Cet avis n’est pas répété pendant un jour. Le
    journal des messages indique tous les échecs.

undelivered-subject = Du courrier n’a pas pu être remis dans votre boîte aux lettres
undelivered-body =
    Votre boîte aux lettres était pleine ou suspendue, et ce message ne
    pouvait plus attendre :

    Expéditeur : <{ $sender }>
    Objet : { $subject }

    Vous recevez au plus un tel avis par jour. Le journal des messages de
    votre compte indique tous les messages non remis. Pour libérer de la
    place, videz la corbeille et les indésirables, ou demandez un quota plus
    élevé à votre administrateur.

ticket-news-subject = [Ticket { $number }] Du nouveau
ticket-news-body =
    Il y a du nouveau dans un ticket d’assistance. Lisez-le ici :
    { $url }
ticket-opened-subject = [Ticket { $number }] { $subject }
ticket-opened-body =
    { $author } a ouvert un ticket d’assistance :

    { $text }

    Les réponses à ce message ne sont pas ajoutées au ticket. Répondez ici :
    { $url }
ticket-comment-subject = [Ticket { $number }] { $subject }
ticket-comment-body =
    { $author } a répondu :

    { $text }

    Les réponses à ce message ne sont pas ajoutées au ticket. Répondez ici :
    { $url }
ticket-closed-subject = [Ticket { $number }] Fermé : { $subject }
ticket-closed-body =
    { $author } a fermé le ticket.

    { $text }

    Si le problème persiste, vous pouvez le rouvrir ici :
    { $url }
ticket-reopened-subject = [Ticket { $number }] Rouvert : { $subject }
ticket-reopened-body =
    { $author } a rouvert le ticket.

    { $text }

    { $url }
ticket-escalated-subject = [Ticket { $number }] Transmis à l’hébergeur : { $subject }
ticket-escalated-body =
    { $author } a transmis le ticket à l’hébergeur.

    { $text }

    { $url }

welcome-subject = Votre compte de messagerie { $login }
welcome-body =
    Bienvenue sur votre compte de messagerie { $login }.

    { account-settings }

    Si vous ne connaissez pas votre mot de passe, demandez une invitation à
    votre administrateur.
invitation-subject = Choisissez le mot de passe de { $login }
invitation-body =
    Voici votre invitation à utiliser le compte { $login }.
    Choisissez votre mot de passe avec ce lien, valable une seule fois pendant
    sept jours :

    { $link }

    { account-settings }
account-settings =
    { $role ->
        [operator] Vous gérez le serveur ici :
        [administrator]
            Vous gérez ici les comptes, les alias et le filtre antispam du domaine,
            et y trouvez les enregistrements DNS dont il a besoin :
       *[owner]
            Vous gérez ici votre mot de passe, vos transferts, vos réponses
            automatiques et vos indésirables :
    }
    { $pages }

    { $role ->
        [operator] Votre identifiant est { $username }.
       *[other]
            La plupart des applications de messagerie ne demandent que votre adresse
            et votre mot de passe. Sinon, votre identifiant est { $login }
            ou { $username }, et voici les serveurs :

            { $servers }
    }

held-subject = Les envois de { $login } sont retenus
held-body =
    Le courrier que { $login } envoie vers l’extérieur est retenu.
    Il attend sur ce serveur, et il est inutile de le renvoyer.

    { $remedy ->
        [confirm] Le compte a écrit à un nombre inhabituel de nouvelles adresses. Si cet envoi
            est voulu, son titulaire peut le confirmer avec un second facteur déjà établi,
            ou demander à un autre administrateur du domaine de le confirmer.
       *[release] Seul l’opérateur de ce serveur peut le libérer. Contactez l’assistance.
    }

    { $expiry ->
        [never] Les messages retenus figurent sur cette page.
       *[date] À partir du { $expiry }, le courrier encore retenu sera
            retourné à son expéditeur. Les messages retenus figurent sur cette page.
    }

    { $url }

    Si le titulaire ne les a pas envoyés, quelqu’un d’autre a accès au compte.
    Ne confirmez rien, et changez son mot de passe sans attendre.

security-subject = Avis de sécurité pour { $login }
security-body =
    Le compte { $login } a été modifié :

    { $changes }

    Si vous vous y attendiez, vous n’avez rien à faire. Sinon, changez votre
    mot de passe sans attendre, vérifiez vos transferts et vos règles, et
    prévenez votre administrateur.

    { $url }
security-by-owner = { $date }, depuis { $client }
security-by-other = { $date }, par un administrateur
security-omitted = Modifications antérieures de même nature : { $count }
security-password = Le mot de passe a été changé.
security-password-removed = Le mot de passe a été supprimé.
security-second-factor = Le second facteur a été activé.
security-second-factor-removed = Le second facteur a été désactivé.
security-recovery-codes = Les codes de secours ont été remplacés.
security-recovery-address = L’adresse de secours a été définie ou supprimée.
security-app-password = Un mot de passe d’application a été créé.
security-app-password-revoked = Un ou plusieurs mots de passe d’application ont été révoqués.
security-token = Un jeton d’API a été créé.
security-token-revoked = Un ou plusieurs jetons d’API ont été révoqués.
security-passkey = Une clé d’accès a été ajoutée.
security-passkey-removed = Une ou plusieurs clés d’accès ont été supprimées.
security-sign-in-link = Un lien permettant de se connecter une fois à ce compte a été créé. Il n’ouvre pas le courrier.
security-binding = Une identité du fournisseur d’authentification unique peut désormais se connecter à ce compte.
security-invitation = Un lien permettant de définir le mot de passe a été créé.
security-shared-sign-in = Le mot de passe de la connexion commune a été défini ou supprimé.
security-link = Un autre compte peut désormais basculer vers celui-ci.
security-forward = Un transfert ou une copie du courrier reçu a été mis en place.
security-forward-removed = Un transfert ou une copie du courrier reçu a été arrêté.
security-no-copy = La boîte ne conserve plus le courrier transféré.
security-identity = Une identité d’envoi a reçu une nouvelle adresse de copie cachée ou de réponse.
security-rules = Des règles susceptibles de transférer du courrier ont été modifiées.

reset-subject = Un nouveau mot de passe pour { $login }
reset-body =
    Quelqu’un, sans doute vous, a demandé un nouveau mot de passe pour
    { $login }. Choisissez-le avec ce lien, valable une seule fois
    pendant une heure :

    { $link }

    Si vous n’avez rien demandé, ignorez ce message. Votre mot de passe reste
    inchangé.
journal-code-subject = Confirmez l’archive de { $domain }
journal-code-body =
    Cette adresse doit recevoir une copie de tout le courrier de { $domain }.
    Saisissez ce code sur la page de la journalisation, dans un délai d’un jour :

    { $code }

    Si vous ne connaissez pas ce domaine, ignorez ce message.
recovery-address-subject = Confirmez l’adresse de secours de { $login }
recovery-address-body =
    Cette adresse recevra un lien en cas d’oubli du mot de passe de
    { $login }. Confirmez-la avec ce lien, dans les 24 heures :

    { $link }

    Si vous ne connaissez pas ce compte, ignorez ce message.

## The French translation of en.ftl.

dsn-subject-failure = Message non distribué
dsn-subject-delay = Message retardé (envoi en cours)
dsn-subject-success = Accusé de distribution

dsn-greeting = Ceci est un message automatique du serveur { $host }.
dsn-intro-failure = Votre message n’a pas pu être distribué à un ou plusieurs destinataires.
dsn-intro-delay = Votre message n’a pas encore pu être distribué à un ou plusieurs destinataires.
    Ceci n’est qu’un avertissement. Il est inutile de renvoyer votre message.
dsn-intro-success = Voici l’accusé de distribution que vous avez demandé pour votre message.
dsn-retry-until = De nouvelles tentatives auront lieu jusqu’au { $date }.
dsn-attached-message = Votre message est joint ci-dessous.
dsn-attached-headers = Les en-têtes de votre message sont joints ci-dessous.
dsn-queue-id = Identifiant à donner à votre fournisseur : { $id }

dsn-forward-passed = Le message a été accepté, et transmis au destinataire.
dsn-forward-delayed = L’adresse est correcte, mais le message n’a pas encore pu être transmis à son destinataire.
dsn-forward-failed = L’adresse est correcte, mais le message n’a pas pu être transmis à son
    destinataire, qui risque de ne pas le voir. Contactez-le par un autre moyen.
dsn-forward-unknown = Nous avons transféré l’un de vos messages récents, et le serveur suivant a
    signalé un problème de remise. Son rapport n’identifie pas le message.
dsn-delivered = Le message a été déposé dans la boîte aux lettres.
dsn-relayed = Le message a été transmis à un serveur qui n’envoie pas d’accusés de distribution.
dsn-expired = Le délai de distribution a expiré après plusieurs tentatives.
dsn-remote-reply = Réponse de { $server } : { $reply }
dsn-local-reply = Détails : { $reply }

dsn-cause-recipient = L’adresse n’existe pas, ou sa boîte aux lettres est fermée.
dsn-advice-recipient = Vérifiez l’orthographe de l’adresse.
dsn-cause-domain = Le domaine de l’adresse (la partie après le @) n’existe pas ou ne reçoit pas de courrier.
dsn-advice-domain = Vérifiez l’orthographe du domaine.
dsn-cause-quota = La boîte aux lettres du destinataire est pleine.
dsn-advice-quota = Prévenez le destinataire par un autre moyen, et renvoyez le message plus tard.
dsn-cause-size = Le message dépasse la taille autorisée par le serveur du destinataire.
dsn-advice-size = Renvoyez-le avec des pièces jointes plus petites, ou avec un lien vers celles-ci.
dsn-cause-policy = Une règle du serveur du destinataire n’a pas laissé passer le message.
dsn-advice-policy = La cause peut être le texte, un lien ou une pièce jointe. Si les détails ci-dessous
    ne vous aident pas, demandez au destinataire de contacter son fournisseur de messagerie.
dsn-cause-reputation = Le serveur du destinataire limite ou bloque actuellement le courrier provenant de
    notre serveur ou de votre domaine.
dsn-advice-reputation = L’adresse est peut-être correcte. Transférez ce rapport à votre fournisseur de
    messagerie.
dsn-cause-authentication = Le serveur de réception n’a pas pu vérifier que notre serveur est autorisé à
    envoyer ce message.
dsn-advice-authentication = Les enregistrements DNS de votre domaine (SPF, DKIM, DMARC) sont peut-être
    incorrects. Transférez ce rapport à votre fournisseur de messagerie.
dsn-cause-tls = Le message doit être envoyé par une connexion sécurisée, et le serveur du destinataire
    n’en a pas proposé de valide.
dsn-advice-tls = Demandez au destinataire de contacter son fournisseur de messagerie.
dsn-cause-connection = Le serveur du destinataire est injoignable.
dsn-advice-connection = Vérifiez l’orthographe du domaine. Si elle est correcte, renvoyez le message plus tard.
dsn-cause-loop = Le message a été transféré en boucle.
dsn-advice-loop = Demandez au destinataire de vérifier le transfert de son courrier.
dsn-cause-cancelled = L’administrateur de notre serveur a annulé l’envoi.
dsn-advice-cancelled = Pour en savoir plus, transférez ce rapport à votre fournisseur de messagerie.
dsn-cause-other = Le message n’a pas été accepté.
dsn-advice-other = Si les détails ci-dessous ne vous aident pas, transférez ce rapport à votre fournisseur
    de messagerie.

## Quarantine challenges

challenge-subject = Action requise : votre message est en quarantaine
challenge-body =
    Votre message à <{ $recipient }> n’a pas été distribué.
    Notre filtre l’a classé comme indésirable et l’a placé en quarantaine.

        Objet : { $subject }

    Pour qu’il soit distribué, ouvrez ce lien sous { $days } jours et saisissez
    les cinq lettres du CAPTCHA :

        { $link }

    Si vous n’avez pas envoyé ce message, vous n’avez rien à faire.

## A scheduled message that could not be sent

not-sent-subject = Votre message n’a pas été envoyé
not-sent-body =
    Votre message prévu pour { $date } n’a pas été envoyé à ces destinataires :

    { $recipients }
    Motif : { $reply }

## An alert for the operator

hold-subject = Le courrier sortant de { $username } est retenu
hold-body =
    Le compte { $name } a peut-être été piraté :

        { $reasons }

    Son courrier vers d’autres serveurs reste en file d’attente. Pour l’examiner :

        estafette sender show { $username }
        estafette queue list --account { $username }

    Si ce courrier est légitime :

        estafette sender release { $username }

    Sinon, changez le mot de passe, supprimez le courrier et levez la retenue :

        estafette account password { $username }
        estafette sender purge { $username }
        estafette sender release { $username }

## The page on which a sender releases a message from quarantine

release-challenge-title = Libérez votre message
release-challenge = Votre message ressemble à un courrier indésirable et a été placé en quarantaine. Saisissez les lettres pour qu’il soit distribué.
release-recipient = À
release-subject = Objet
release-image = CAPTCHA de cinq lettres. Vous pouvez aussi les écouter ci-dessous.
release-label = Les cinq lettres
release-wrong = Les lettres ne correspondent pas. Veuillez réessayer.
release-submit = Libérer mon message
release-listen = Écouter les lettres (en anglais)
release-letter = Lettre
release-delivered-title = Message distribué
release-delivered = Merci, votre message a été distribué.
release-gone-title = Rien à libérer
release-gone = Ce message a déjà été distribué, ou son délai de quarantaine a expiré.
release-too-many-title = Veuillez patienter
release-too-many = Trop de réponses étaient fausses. Réessayez dans dix minutes.
release-unavailable-title = Veuillez réessayer
release-unavailable = Le message ne peut pas être distribué pour le moment. Réessayez plus tard.

## The page on which a member leaves a mailing list

unsubscribe-question-title = Se désabonner
unsubscribe-question = Voulez-vous ne plus recevoir les messages de cette liste de diffusion ?
unsubscribe-list = Liste de diffusion
unsubscribe-submit = Me désabonner
unsubscribe-done-title = Désabonnement effectué
unsubscribe-done = Cette liste de diffusion ne vous enverra plus de messages.
unsubscribe-invalid-title = Ce lien n’est pas valide
unsubscribe-invalid = Vérifiez que vous avez copié le lien du message en entier.
unsubscribe-unavailable-title = Veuillez réessayer
unsubscribe-unavailable = Le désabonnement est impossible pour le moment. Réessayez plus tard.

## Dates and sizes

# The time is in UTC. All numbers but the year have two digits.
format-date = { $day }/{ $month }/{ $year } { $hour }:{ $minute } UTC
format-decimal-point = ,
# The symbol of a byte, as in MiB.
format-byte = o
