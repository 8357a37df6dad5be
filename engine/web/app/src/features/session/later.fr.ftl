## Sessions and history

sessions-title = Sessions
sessions-all-help = Les navigateurs et logiciels de messagerie connectés en ce moment, sur tous les nœuds.
sessions-search = Compte, adresse IP ou protocole
sessions-program = Navigateur ou protocole
sessions-client = Adresse IP
sessions-start = Connexion
sessions-active = Dernière activité
sessions-now = Maintenant
sessions-current = Ce navigateur
sessions-via = passé de { $from } à { $to }
sessions-browser-on = { $browser } sur { $system }
sessions-end = Fermer la session
sessions-end-others = Fermer les autres sessions
sessions-end-all = Fermer toutes les sessions
sessions-end-title = { $count ->
    [one] Fermer cette session ?
   *[other] Fermer { $count } sessions ?
}
sessions-end-body = Un navigateur devra se reconnecter. Un logiciel de messagerie se reconnecte de lui-même tant que son mot de passe est valable.
sessions-ended = { $count ->
    [one] { $count } session fermée.
   *[other] { $count } sessions fermées.
}
sessions-missing = { $count ->
    [one] { $count } nœud n’a pas répondu. Des logiciels de messagerie y sont peut-être encore connectés.
   *[other] { $count } nœuds n’ont pas répondu. Des logiciels de messagerie y sont peut-être encore connectés.
}
sessions-single = N’autoriser qu’un navigateur à la fois
sessions-single-help = Chaque connexion ferme la session de tout autre navigateur. Les logiciels de messagerie restent connectés.
sessions-empty = Personne n’est connecté
sessions-empty-help = Les navigateurs et logiciels de messagerie figurent ici tant qu’ils sont connectés.
sign-ins-title = Historique des connexions
sign-ins-help = Les tentatives identiques d’une journée tiennent sur une ligne. Leur décompte peut avoir une demi-heure de retard.
sign-ins-result = Résultat
sign-ins-count = Nombre
sign-ins-since = Depuis le { $date }
sign-ins-empty = Aucune connexion pour l’instant
sign-ins-empty-help = Chaque tentative depuis un navigateur ou un logiciel de messagerie figurera ici.
sign-ins-protocol-web = Navigateur
sign-ins-protocol-http = API avec mot de passe
sign-ins-protocol-token = API avec jeton
sign-ins-protocol-imap = IMAP
sign-ins-protocol-jmap = JMAP
sign-ins-protocol-dav = CardDAV, CalDAV
sign-ins-protocol-pop3 = POP3
sign-ins-protocol-managesieve = ManageSieve (règles)
sign-ins-protocol-smtp = SMTP (envoi)
sign-ins-result-success = Réussie
sign-ins-result-wrong-password = Mot de passe incorrect
sign-ins-result-wrong-code = Code incorrect
sign-ins-result-refused = Refusée
sign-ins-result-blocked = Trop de tentatives

## Linked accounts

links-title = Comptes liés
links-add = Lier un compte
links-add-help = Vous pourrez passer de ce compte à l’autre, mais pas l’inverse.
links-password = Mot de passe de ce compte
links-link = Lier
links-direction = Accès
links-outgoing = Accessible d’ici
links-incoming = Peut ouvrir ce compte
links-unusable = Inutilisable : désactivé, ou son rôle a changé
links-since = Lié le
links-switch = Passer à ce compte
links-unlink = Délier
links-unlink-title = Délier { $name } ?
links-unlink-body = Les sessions qui utilisent ce lien seront fermées. Pour lier de nouveau le compte, il faudra son mot de passe.
links-unlinked = Compte délié.
links-empty = Aucun compte lié
links-empty-help = Liez un autre compte de ce serveur pour y accéder depuis le menu utilisateur.
links-indirect = Pour ajouter un lien, connectez-vous avec le mot de passe propre à ce compte.
links-shared-title = Connexion commune
links-shared-help = Un identifiant et un mot de passe à part, suivis du choix de l’un de vos comptes. Les seconds facteurs restent exigés. Changer le mot de passe de ce compte la supprime.
links-shared-name = Identifiant à saisir
links-shared-set = Configurer la connexion commune
links-shared-change = Changer son mot de passe
links-shared-current = Mot de passe actuel de ce compte
links-shared-password = Mot de passe de la connexion commune
links-shared-again = Confirmation
links-shared-differs = Les deux mots de passe diffèrent.
links-shared-remove-title = Supprimer la connexion commune ?
links-shared-remove-body = Son mot de passe cessera de fonctionner et ses sessions seront fermées. Les liens sont conservés.

## API tokens

tokens-help = Un jeton permet à un script ou à un outil de supervision d’utiliser l’API sans votre mot de passe.
tokens-rights = Un jeton n’a jamais plus de droits que son créateur n’en a actuellement, et ne peut modifier ni mots de passe ni rôles.
tokens-rights-owner = Un jeton permet à une application JMAP de lire et d’envoyer votre courrier sans votre mot de passe. Il ne donne aucun autre accès.
tokens-create = Créer un jeton
tokens-created = Jeton créé
tokens-secret = Jeton
tokens-usage = Envoyez-le avec chaque requête, par exemple :
tokens-name-help = Ce qui l’utilisera, par exemple « Facturation ».
tokens-account = Agit en tant que
tokens-created-at = Création
tokens-expires = Expiration
tokens-expired = Expiré
tokens-days = Dans { $count } jours
tokens-scope = Portée
tokens-reach-all = Toutes les rubriques sauf facturation, boîtes aux lettres, conservations légales, journalisation, JMAP et DAV
tokens-reach-some = Certaines rubriques seulement
tokens-areas = Rubriques
tokens-read-only = Lecture seule
tokens-read-only-help = Le jeton ne peut rien modifier.
tokens-domain = Limiter à ce domaine
tokens-domain-help = Ses sous-domaines sont inclus. Laissez vide pour tous vos domaines.
tokens-domain-gone = Domaine supprimé
tokens-area-accounts = Comptes
tokens-area-aliases = Alias
tokens-area-domains = Domaines
tokens-area-filter = Filtre antispam
tokens-area-logs = Journaux et statistiques
tokens-area-mail = Boîtes aux lettres
tokens-area-jmap = Courrier personnel (JMAP)
tokens-area-dav = Contacts et agendas personnels (DAV)
tokens-area-tickets = Tickets d’assistance
tokens-area-queue = Courrier sortant
tokens-area-billing = Facturation : clients, domaines, invitations, mots de passe et liens de connexion
tokens-area-legal-hold = Conservations légales et courrier conservé
tokens-area-journal = Journalisation
tokens-area-cluster = Cluster
tokens-area-metrics = Métriques
tokens-revoke = Révoquer
tokens-revoke-title = { $count ->
    [one] Révoquer ce jeton ?
   *[other] Révoquer { $count } jetons ?
}
tokens-revoke-body = Tout ce qui utilise { $names } perdra aussitôt son accès, et les invitations et liens de connexion ainsi créés prendront fin. Cette action est irréversible.
tokens-revoked = Jeton révoqué.
issued-title = Mots de passe à vérifier
issued-help = Les mots de passe de ces comptes ont été définis avec l’accès révoqué. Si un intrus disposait de cet accès, reprenez ces comptes.
issued-account = Compte
issued-time = Mot de passe défini
issued-way = Mode
issued-directly = Défini directement
issued-by-invitation = Choisi par une invitation
issued-state = État
issued-valid = Toujours valide
issued-replaced = Changé par une personne qui le connaissait
issued-more = Les mots de passe ne sont pas tous affichés. Consultez le journal d’audit.
tokens-empty = Aucun jeton
tokens-empty-help = Créez-en un par script, avec la seule portée dont il a besoin.

## Access

access-second-factor = Second facteur obligatoire
operators-title = Opérateurs
operators-help = Les opérateurs ont tous les droits. Le dernier ne peut pas être retiré.
operators-add = Ajouter un opérateur
operators-username = Identifiant
operators-username-help = Il ne doit pas se terminer par un chiffre.
operators-password-help = Laissez vide pour en générer un.
operators-password-of = Mot de passe de { $name }
operators-you = Vous
operators-enable = Activer
operators-disable = Désactiver
operators-remove-title = Retirer l’opérateur { $name } ?
operators-delete-body = Le compte sera supprimé, avec ses sessions et ses jetons d’API.
operators-demote-body = Le compte conserve sa boîte aux lettres et perd ce rôle.
operators-removed = Opérateur retiré.
blocks-title = Adresses bloquées
blocks-help = Trop d’échecs de connexion bloquent une adresse ou un compte pour un temps, sur tous les protocoles.
blocks-failures = Échecs
blocks-new-addresses = Toute nouvelle adresse
blocks-all-accounts = Tous les comptes
blocks-unknown-name = Un identifiant inexistant
blocks-lift = Lever le blocage
blocks-lifted = Blocage levé.
blocks-empty = Aucun blocage
blocks-empty-help = Si un client ne parvient pas à se connecter, son historique des connexions en donne la raison.
