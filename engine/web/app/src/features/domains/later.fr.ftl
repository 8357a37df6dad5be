domains-general = Général
domains-created-label = Création
domains-created-on = Créé le { $created }
domains-when-by = { $date } { $name ->
    [console] en ligne de commande
   *[other] par { $name }
}
domains-administrator-change = Un identifiant ou une adresse. Les adresses par défaut, comme postmaster, suivent le changement.
domains-contact = Adresse de contact
domains-contact-help = L’adresse où l’opérateur peut vous joindre, de préférence hors de ce domaine.
domains-default-quota = Quota par défaut
domains-default-quota-help = Les nouveaux comptes reçoivent ce quota. Les comptes existants gardent le leur.
domains-address-book = Annuaire partagé
domains-address-book-help = Les utilisateurs voient parmi leurs contacts le nom et l’adresse principale de chaque compte du domaine.
domains-parent = Sous-domaine de
domains-removal = Suspendre ou supprimer
domains-delete = Supprimer le domaine
domains-plan-is = Offre « { $plan } »
domains-plan-shared = Tous les domaines du client se partagent ces limites. Son administrateur ne compte pas comme boîte aux lettres.
domains-storage-used = Stockage utilisé
domains-storage-promised = Somme des quotas
domains-show-accounts = Voir les comptes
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
deleted-purge = Supprimer définitivement
deleted-purge-title = { $count ->
    [one] Supprimer définitivement cet élément ?
   *[other] Supprimer définitivement ces { $count } éléments ?
}
deleted-purge-body = Tout le courrier et tous les réglages de { $names } seront perdus. Cette action est irréversible.
deleted-keep = Jours pendant lesquels une suppression peut être annulée
deleted-keep-help = Tout ce qui a été supprimé depuis plus longtemps est effacé définitivement, avec son courrier.
deleted-shorten = Réduire le délai ?
domains-hosts = Noms d’hôte et langue
domains-hosts-own = Noms d’hôte propres au domaine
domains-hosts-help = Facultatif. Publiez les enregistrements qu’affiche alors l’écran DNS. Tant qu’un nom ne fonctionne pas, les applications et les liens utilisent celui du serveur.
domains-host-imap = Nom d’hôte pour IMAP
domains-host-pop = Nom d’hôte pour POP3
domains-host-smtp = Nom d’hôte pour l’envoi (SMTP)
domains-host-webmail = Nom d’hôte de ces pages
domains-host-works = { $name } est utilisé.
domains-host-waits = { $name } n’est pas encore utilisé. Il doit mener à ce serveur et avoir un certificat.
dns-purpose-mail-host = Hôte de messagerie
dns-purpose-mail-host-help = Mène les applications de messagerie à ce serveur sous le nom propre au domaine.
dns-purpose-manager = Gestionnaire
dns-purpose-manager-help = Mène à ces pages sous le nom propre au domaine.
plans-without = Fonctions exclues
plans-features-help = Aucun domaine ni compte de cette offre ne peut utiliser une fonction décochée. Les sessions ouvertes prennent fin aussitôt. Les boîtes d’équipe, salles, règles de conservation, conservations légales et journalisations existantes sont maintenues.
plans-rates = Limites d’envoi
plans-rates-help = Elles comptent le courrier vers d’autres serveurs. Un champ vide garde la valeur par défaut du serveur.
plans-account-limits = Pour chaque compte
plans-customer-limits = Pour l’ensemble d’un client
plans-rate-default = Par défaut
plans-rates-set = { $label } ({ $count ->
    [0] valeurs par défaut
    [one] une limite
   *[other] { $count } limites
})
plans-rate = { $kind ->
    [messages] Messages
    [recipients] Destinataires
    [new_recipients] Nouveaux destinataires
   *[forwarded_recipients] Destinataires de transferts
} { $period ->
    [hour] par heure
   *[day] par jour
}
domains-proof = Preuve de propriété
domains-proof-by-txt = Enregistrement TXT
domains-proof-by-mx = Enregistrement MX
domains-proof-by-parent = Domaine parent
domains-proof-by-operator = Dispense d’un opérateur
domains-proof-by-reseller = Dispense du revendeur
domains-proof-by-earlier = En service avant l’enregistrement des preuves
domains-proof-title = Prouvez que { $name } vous appartient
domains-proof-help = Sans preuve, le domaine ne reçoit et n’envoie aucun courrier. Publiez cet enregistrement TXT dans sa zone DNS ; le serveur le recherche régulièrement. La preuve ne change pas la destination du courrier du domaine.
domains-proof-first = Le domaine ne reçoit et n’envoie du courrier qu’une fois qu’un enregistrement DNS prouve qu’il vous appartient.
domains-proof-record = Nom de l’enregistrement TXT
domains-proof-value = Valeur
domains-proof-provisional = Un autre client a également saisi { $claimed }. Ce domaine porte un nom provisoire jusqu’à ce que son enregistrement soit trouvé.
domains-proof-check = Vérifier maintenant
domains-proof-missing = L’enregistrement est introuvable. Une modification du DNS peut prendre du temps.
domains-proof-done = { $name } n’est plus une simple revendication.
domains-proof-waive = Dispenser de la preuve
domains-proof-waive-help = Ne le faites que si vous savez que { $name } appartient à ce client. Il pourra envoyer en ce nom et recevoir ce que les autres clients y envoient.
domains-proof-waive-choice = Vous garantissez que le nom appartient à ce client. Sinon, le domaine ne reçoit et n’envoie aucun courrier avant qu’un enregistrement DNS le prouve.
domains-proof-withdraw = Retirer la revendication
domains-contest-title = Un autre client revendique { $name }
domains-contest-help = Cette revendication n’est pas prouvée. Le nom revient au premier client qui le prouve ; l’autre domaine porte un nom provisoire et garde ses comptes.
domains-contest = Le revendiquer aussi
error-name-claimed = Un autre client revendique { $name }, mais ne l’a pas prouvé.
error-unproven-name = { $name } n’est pas encore prouvé. Sa vue d’ensemble indique l’enregistrement à publier.
