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
