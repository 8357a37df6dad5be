# The French translation of en.ftl.

subject-failure = Message non distribué
subject-delay = Message retardé (envoi en cours)
subject-success = Accusé de distribution

greeting = Ceci est un message automatique du serveur { $host }.
intro-failure = Votre message n’a pas pu être distribué à un ou plusieurs destinataires.
intro-delay = Votre message n’a pas encore pu être distribué à un ou plusieurs destinataires.
    Ceci n’est qu’un avertissement. Il est inutile de renvoyer votre message.
intro-success = Voici l’accusé de distribution que vous avez demandé pour votre message.
retry-until = De nouvelles tentatives auront lieu jusqu’au { $date }.
attached-message = Votre message est joint ci-dessous.
attached-headers = Les en-têtes de votre message sont joints ci-dessous.
queue-id = Identifiant à donner à votre fournisseur : { $id }

delivered = Le message a été déposé dans la boîte aux lettres.
relayed = Le message a été transmis à un serveur qui n’envoie pas d’accusés de distribution.
expired = Le délai de distribution a expiré après plusieurs tentatives.
remote-reply = Réponse de { $server } : { $reply }
local-reply = Détails : { $reply }

cause-recipient = L’adresse n’existe pas, ou sa boîte aux lettres est fermée.
advice-recipient = Vérifiez l’orthographe de l’adresse.
cause-domain = Le domaine de l’adresse (la partie après le @) n’existe pas ou ne reçoit pas de courrier.
advice-domain = Vérifiez l’orthographe du domaine.
cause-quota = La boîte aux lettres du destinataire est pleine.
advice-quota = Prévenez le destinataire par un autre moyen, et renvoyez le message plus tard.
cause-size = Le message dépasse la taille autorisée par le serveur du destinataire.
advice-size = Renvoyez-le avec des pièces jointes plus petites, ou avec un lien vers celles-ci.
cause-policy = Une règle du serveur du destinataire n’a pas laissé passer le message.
advice-policy = La cause peut être le texte, un lien ou une pièce jointe. Si les détails ci-dessous
    ne vous aident pas, demandez au destinataire de contacter son fournisseur de messagerie.
cause-reputation = Le serveur du destinataire limite ou bloque actuellement le courrier provenant de
    notre serveur ou de votre domaine.
advice-reputation = L’adresse est peut-être correcte. Transférez ce rapport à votre fournisseur de
    messagerie.
cause-authentication = Le serveur de réception n’a pas pu vérifier que notre serveur est autorisé à
    envoyer ce message.
advice-authentication = Les enregistrements DNS de votre domaine (SPF, DKIM, DMARC) sont peut-être
    incorrects. Transférez ce rapport à votre fournisseur de messagerie.
cause-tls = Le message doit être envoyé par une connexion sécurisée, et le serveur du destinataire
    n’en a pas proposé de valide.
advice-tls = Demandez au destinataire de contacter son fournisseur de messagerie.
cause-connection = Le serveur du destinataire est injoignable.
advice-connection = Vérifiez l’orthographe du domaine. Si elle est correcte, renvoyez le message plus tard.
cause-loop = Le message a été transféré en boucle.
advice-loop = Demandez au destinataire de vérifier le transfert de son courrier.
cause-cancelled = L’administrateur de notre serveur a annulé l’envoi.
advice-cancelled = Pour en savoir plus, transférez ce rapport à votre fournisseur de messagerie.
cause-other = Le message n’a pas été accepté.
advice-other = Si les détails ci-dessous ne vous aident pas, transférez ce rapport à votre fournisseur
    de messagerie.
