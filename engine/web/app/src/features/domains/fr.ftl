domains-help = Chaque domaine, l’utilisation de son offre et ce qui demande votre attention.
domains-overview-help = L’utilisation de l’offre, et ce qui demande votre attention dans ce domaine.
domains-settings-help = Les informations du domaine, ses autres noms et ses limites d’envoi.
domains-general = Général
domains-create = Nouveau domaine
domains-created = Le domaine { $domain } est créé
domains-created-next = Publiez maintenant ses enregistrements DNS, pour que le courrier trouve ce serveur.
domains-created-label = Création
domains-created-on = Créé le { $created }
domains-when-by = { $date } { $name ->
    [console] en ligne de commande
   *[other] par { $name }
}
domains-name = Nom de domaine
domains-prefix = Préfixe des identifiants
domains-prefix-help = « boutique » donne boutique0001, boutique0002, etc. Laissez vide pour le déduire du nom.
domains-prefix-is = Préfixe { $prefix }
domains-quota-is = { $size } par compte
domains-administrator = Administrateur
domains-administrator-help = Ce compte gère le domaine et reçoit le courrier de postmaster et d’abuse.
domains-administrator-change = Un identifiant ou une adresse. Les adresses par défaut, comme postmaster, suivent le changement.
domains-contact = Adresse de contact
domains-contact-help = L’adresse où l’opérateur peut vous joindre, de préférence hors de ce domaine.
domains-default-quota = Quota par défaut
domains-default-quota-help = Les nouveaux comptes reçoivent ce quota. Les comptes existants gardent le leur.
domains-address-book = Annuaire partagé
domains-address-book-help = Les utilisateurs voient parmi leurs contacts le nom et l’adresse principale de chaque compte du domaine.
domains-parent = Sous-domaine de
domains-filter = Filtrer les domaines
domains-search = Trouver un domaine, un compte ou un alias
domains-search-example = Un nom, une adresse ou un fragment
domains-found = Résultats : { $kind }
domains-found-none = Aucun résultat.
domains-found-more = Il y en a d’autres. Précisez la recherche.
domains-empty = Aucun domaine pour l’instant
domains-empty-help = Créez un domaine pour commencer à recevoir du courrier.
domains-active = Actif
domains-suspended = Suspendu
domains-suspended-help = Tant qu’un domaine est suspendu, personne ne peut s’y connecter et les expéditeurs sont invités à réessayer plus tard.
error-suspended-with = { domains-suspended-with }
domains-suspended-with = Ce domaine est suspendu avec { $name } et ne peut pas être réactivé seul.
domains-suspend = Suspendre
domains-resume = Réactiver
domains-suspended-done = Le domaine { $domain } est suspendu.
domains-resumed-done = Le domaine { $domain } est réactivé.
domains-removal = Suspendre ou supprimer
domains-delete = Supprimer le domaine
domains-delete-title = Supprimer { $domain } ?
domains-delete-body = Ses comptes ({ $accounts }) avec tout leur courrier et ses alias ({ $aliases }) sont supprimés avec lui. Le courrier et les connexions sont aussitôt refusés.
domains-plan-is = Offre « { $plan } »
domains-plan-new-customer = Le domaine aura son propre client. Pour partager une offre, ajoutez le domaine depuis la page d’un client.
domains-plan-shared = Tous les domaines du client se partagent ces limites. Son administrateur ne compte pas comme boîte aux lettres.
domains-storage-used = Stockage utilisé
domains-storage-promised = Somme des quotas
domains-warn-storage = Stockage épuisé
domains-warn-storage-help = Le courrier entrant est différé, et les expéditeurs réessaient pendant quelques jours. Supprimez du courrier ou demandez une offre supérieure.
domains-warn-full = { $count ->
    [one] { $count } boîte presque pleine
   *[other] { $count } boîtes presque pleines
}
domains-warn-full-help = Une boîte pleine ne reçoit plus de courrier. Augmentez son quota ou demandez à son titulaire de faire du tri.
domains-warn-dns = DNS à corriger
domains-warn-dns-help = Absent ou incorrect : { $records }. Le courrier risque de ne pas arriver ou d’être pris pour du spam.
domains-warn-dns-hosts = Les enregistrements des noms du serveur sont incorrects. Prévenez l’opérateur.
domains-warn-stuck = { $count ->
    [one] { $count } message bloqué
   *[other] { $count } messages bloqués
}
domains-warn-stuck-help = La remise est en attente depuis plus d’une heure. Le journal des messages en donne la raison.
domains-warn-dead = Destinations injoignables
domains-warn-dead-help = Une destination de { $names } est supprimée ou n’accepte pas de courrier.
domains-show-aliases = Voir les alias
domains-show-accounts = Voir les comptes
domains-show-dns = Voir les enregistrements DNS
domains-show-log = Ouvrir le journal
domains-aliases = Alias de domaine
domains-aliases-help = Chaque adresse de { $domain } fonctionne aussi avec ces noms.
domains-aliases-none = Ce domaine n’a pas d’autre nom.
domains-aliases-ask = C’est l’opérateur qui ajoute et retire les alias de domaine.
domains-alias-new = Nouvel alias de domaine
domains-alias-remove = Retirer { $name } ?
domains-alias-remove-body = Le courrier adressé à ce nom sera refusé, et ses clés DKIM seront perdues.
domains-alias-still-named = Ces adresses transmettent encore du courrier à { $name }, qui n’est plus hébergé ici : { $lists }
domains-subdomains-help = Un sous-domaine a ses propres comptes et alias, et partage l’offre de ce domaine.
domains-subdomain-new = Nouveau sous-domaine
domains-left = { $count ->
    [0] L’offre n’en permet pas davantage.
   *[other] L’offre en permet encore { $count }.
}

plans-help = Une offre limite l’ensemble des domaines d’un client. Une offre utilisée ne peut pas être supprimée.
plans-plan = Offre
plans-create = Nouvelle offre
plans-storage = Stockage
plans-mailboxes = Boîtes
plans-aliases = Alias
plans-max-domains = Domaines par client
plans-subdomains = Sous-domaines
plans-used-by = Utilisée par
plans-domains = { $count ->
    [one] { $count } domaine
   *[other] { $count } domaines
}
plans-limits = Limites
plans-limits-help = Un champ vide ne fixe aucune limite. Un client qui dépasse une nouvelle limite garde ce qu’il a.
plans-overcommit = Autoriser la surallocation
plans-overcommitted = Surallocation
plans-overcommit-help = La somme des quotas peut dépasser le stockage. Quand l’utilisation réelle l’atteint, le courrier entrant est différé.
plans-empty = Aucune offre pour l’instant
plans-empty-help = Chaque domaine a besoin d’une offre. Commencez par en créer une.

limits-title = Limites d’envoi
limits-domain-help = Elles s’appliquent à l’ensemble du domaine et de ses sous-domaines, dans les limites du client. Un champ vide garde la limite héritée.
limits-account-help = Elles s’appliquent au courrier qui quitte ce serveur. Un champ vide garde la limite héritée.
limits-not-enforced = Les limites de volume sont désactivées sur ce serveur.
limits-held = Le courrier sortant de ce compte est retenu
limits-now = En vigueur : { $limit }. Consommé : { $used }.
limits-shared = En vigueur : { $limit }, en commun avec d’autres domaines. Consommé ici : { $used }.
limits-idle = Après activation : { $limit }.
limits-max-message-size = Taille maximale d’un message
limits-size-help = En vigueur : { $size }, en réception comme en envoi. L’opérateur la fixe.
limits-messages-per-hour = Messages par heure
limits-messages-per-day = Messages par jour
limits-recipients-per-hour = Destinataires par heure
limits-recipients-per-day = Destinataires par jour
limits-new-recipients-per-hour = Nouveaux destinataires par heure
limits-new-recipients-per-day = Nouveaux destinataires par jour
limits-forwarded-recipients-per-hour = Destinataires de transferts par heure
limits-forwarded-recipients-per-day = Destinataires de transferts par jour
limits-customer-help = Elles s’appliquent à l’ensemble des domaines du client. Un champ vide garde la limite héritée.
limits-restored = retenu après une restauration
limits-scheduled = Messages programmés : { $count }

deleted-help = Les comptes et domaines supprimés gardent un temps leur courrier et leurs réglages, et peuvent être restaurés.
deleted-accounts = Comptes supprimés
deleted-domains = Domaines supprimés
deleted-domain = Domaine supprimé
deleted-no-accounts = Aucun compte supprimé
deleted-no-domains = Aucun domaine supprimé
deleted-empty-help = Ce que vous supprimez apparaît ici tant que la restauration est possible.
deleted-when = Suppression
deleted-until = Conservé jusqu’au
deleted-ask = Demandez sa restauration à un administrateur ou à l’opérateur.
deleted-restore = Restaurer
deleted-other-plan = Restaurer avec une autre offre
deleted-restored = Restauration effectuée : { $name }.
deleted-done = Suppression effectuée : { $name }.
deleted-purge = Supprimer définitivement
deleted-purge-title = { $count ->
    [one] Supprimer définitivement cet élément ?
   *[other] Supprimer définitivement ces { $count } éléments ?
}
deleted-purge-body = Tout le courrier et tous les réglages de { $names } seront perdus. Cette action est irréversible.
deleted-keep = Jours pendant lesquels une suppression peut être annulée
deleted-keep-help = Tout ce qui a été supprimé depuis plus longtemps est effacé définitivement, avec son courrier.
deleted-shorten = Réduire le délai ?
error-domain-deleted = Le domaine { $domain } est lui aussi supprimé. Restaurez-le d’abord.
error-invalid-manager-host = Choisissez un nom libre directement sous le domaine, par exemple mail.{ $domain }.
error-not-in-domain = L’adresse doit se terminer par @{ $domain }.
deleted-kept = { $days ->
    [0] Cette action ne peut pas être annulée, ou seulement très brièvement.
    [one] Vous pouvez annuler pendant un jour. Ensuite, tout est effacé définitivement.
   *[other] Vous pouvez annuler pendant { $days } jours. Ensuite, tout est effacé définitivement.
}
domains-hosts = Noms d’hôte et langue
domains-hosts-own = Noms d’hôte propres au domaine
domains-hosts-help = Facultatif. Publiez les enregistrements qu’affiche alors l’écran DNS. Tant qu’un nom ne fonctionne pas, les applications et les liens utilisent celui du serveur.
domains-host-imap = Nom d’hôte pour IMAP
domains-host-pop = Nom d’hôte pour POP3
domains-host-smtp = Nom d’hôte pour l’envoi (SMTP)
domains-host-webmail = Nom d’hôte de ces pages
domains-host-works = { $name } est utilisé.
domains-host-waits = { $name } n’est pas encore utilisé. Il doit mener à ce serveur et avoir un certificat.
domains-language-help = La langue des invitations, avertissements et rapports de remise pour les comptes qui n’en ont pas choisi.
dns-purpose-mail-host = Hôte de messagerie
dns-purpose-mail-host-help = Mène les applications de messagerie à ce serveur sous le nom propre au domaine.
dns-purpose-manager = Gestionnaire
dns-purpose-manager-help = Mène à ces pages sous le nom propre au domaine.
domains-state-question = A-t-il des boîtes aux lettres ailleurs ?
domains-state-new = Non, recevoir son courrier ici dès maintenant
domains-state-elsewhere = Oui, préparer une migration
domains-state-preparing = En préparation
domains-state-migrating = En migration
domains-state-live = En service
domains-state-preparing-help = Les comptes peuvent être créés et remplis. Le courrier suit les enregistrements MX et n’est pas accepté ici.
domains-state-migrating-help = L’ancien serveur reste responsable des comptes non transférés et des destinataires inconnus.
domains-state-live-help = Le courrier des comptes de ce domaine est distribué ici.
