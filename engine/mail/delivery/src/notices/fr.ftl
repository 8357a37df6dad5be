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

reset-subject = Un nouveau mot de passe pour { $login }
reset-body =
    Quelqu’un, sans doute vous, a demandé un nouveau mot de passe pour
    { $login }. Choisissez-le avec ce lien, valable une seule fois
    pendant une heure :

    { $link }

    Si vous n’avez rien demandé, ignorez ce message. Votre mot de passe reste
    inchangé.
recovery-address-subject = Confirmez l’adresse de secours de { $login }
recovery-address-body =
    Cette adresse recevra un lien en cas d’oubli du mot de passe de
    { $login }. Confirmez-la avec ce lien, dans les 24 heures :

    { $link }

    Si vous ne connaissez pas ce compte, ignorez ce message.
