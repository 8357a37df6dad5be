domains-help = Chaque domaine avec son client, ce qu’il contient et ce qui demande votre attention.
domains-overview-help = L’utilisation de l’offre, et ce qui demande votre attention dans ce domaine.
domains-settings-help = Les informations du domaine, ses autres noms et ses limites d’envoi.
domains-create = Nouveau domaine
domains-created = Le domaine { $domain } est créé
domains-created-next = Publiez maintenant ses enregistrements DNS, pour que le courrier trouve ce serveur.
domains-name = Nom de domaine
domains-prefix = Préfixe des identifiants
domains-prefix-help = « boutique » donne boutique0001, boutique0002, etc. Laissez vide pour le déduire du nom.
domains-prefix-is = Préfixe { $prefix }
domains-quota-is = { $size } par compte
domains-administrator = Administrateur
domains-administrator-help = Ce compte gère le domaine et reçoit le courrier de postmaster et d’abuse.
domains-filter = Filtrer les domaines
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
domains-delete-title = Supprimer { $domain } ?
domains-delete-body = Ses comptes ({ $accounts }) avec tout leur courrier et ses alias ({ $aliases }) sont supprimés avec lui. Le courrier et les connexions sont aussitôt refusés.
domains-plan-new-customer = Le domaine aura son propre client. Pour partager une offre, ajoutez le domaine depuis la page d’un client.
domains-warn-storage = Stockage épuisé
domains-warn-storage-help = Le courrier entrant est différé, et les expéditeurs réessaient pendant quelques jours. Supprimez du courrier ou demandez une offre supérieure.
domains-warn-full = { $count ->
    [one] { $count } boîte presque pleine
   *[other] { $count } boîtes presque pleines
}
domains-warn-dns = DNS à corriger
domains-warn-stuck = { $count ->
    [one] { $count } message bloqué
   *[other] { $count } messages bloqués
}
domains-warn-dead = Destinations injoignables
domains-show-dns = Voir les enregistrements DNS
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
deleted-help = Les comptes et domaines supprimés gardent un temps leur courrier et leurs réglages, et peuvent être restaurés.
deleted-done = Suppression effectuée : { $name }.
error-domain-deleted = Le domaine { $domain } est lui aussi supprimé. Restaurez-le d’abord.
error-invalid-manager-host = Choisissez un nom libre directement sous le domaine, par exemple mail.{ $domain }.
error-not-in-domain = L’adresse doit se terminer par @{ $domain }.
deleted-kept = { $days ->
    [0] Cette action ne peut pas être annulée, ou seulement très brièvement.
    [one] Vous pouvez annuler pendant un jour. Ensuite, tout est effacé définitivement.
   *[other] Vous pouvez annuler pendant { $days } jours. Ensuite, tout est effacé définitivement.
}
domains-state-question = A-t-il des boîtes aux lettres ailleurs ?
domains-state-new = Non, recevoir son courrier ici dès maintenant
domains-state-elsewhere = Oui, préparer une migration
domains-state-preparing = En préparation
domains-state-migrating = En migration
domains-state-live = En service
domains-state-preparing-help = Les comptes peuvent être créés et remplis. Le courrier suit les enregistrements MX et n’est pas accepté ici.
domains-state-migrating-help = L’ancien serveur reste responsable des comptes non transférés et des destinataires inconnus.
domains-state-live-help = Le courrier des comptes de ce domaine est distribué ici.
domains-language-of-mail = Pour les invitations, avertissements et rapports de remise, sauf si un compte choisit la sienne.
domains-language-default = Celle du domaine parent ou du serveur
error-plan-limit =
    { $case ->
        [unlimited] L’offre autorise { $allowed_gib } Go de stockage : aucun quota ne peut être illimité.
        [excess] { plan-error-holder } a { plan-error-used } ; l’offre en autorise { plan-error-allowed }.
       *[growth] L’offre autorise { plan-error-limit } ; il en faudrait { plan-error-needed }. Libérez-en ou demandez une offre supérieure.
    }
plan-error-holder =
    { $limit ->
        [domains] Le client
       *[other] { $domains ->
            [1] Le domaine
           *[other] Le client
        }
    }
plan-error-used =
    { $limit ->
        [storage] { $needed_gib } Go de quotas
        [domains] { $needed } { $needed ->
            [one] domaine
           *[other] domaines
        }
        [subdomains] { $needed } { $needed ->
            [one] sous-domaine
           *[other] sous-domaines
        }
        [aliases] { $needed } alias
       *[mailboxes] { $needed } { $needed ->
            [one] boîte aux lettres
           *[other] boîtes aux lettres
        }
    }
plan-error-limit =
    { $limit ->
        [storage] { $allowed_gib } Go de stockage
        [domains] { $allowed } { $allowed ->
            [one] domaine
           *[other] domaines
        }
        [subdomains] { $allowed } { $allowed ->
            [one] sous-domaine
           *[other] sous-domaines
        }
        [aliases] { $allowed } alias
       *[mailboxes] { $allowed } { $allowed ->
            [one] boîte aux lettres
           *[other] boîtes aux lettres
        }
    }
plan-error-allowed =
    { $limit ->
        [storage] { $allowed_gib } Go
       *[other] { $allowed }
    }
plan-error-needed =
    { $limit ->
        [storage] { $needed_gib } Go
       *[other] { $needed }
    }
error-address-pattern = Une adresse n’est pas un motif : « { $name } » ne correspondrait qu’à elle-même. Utilisez des sous-adresses comme boutique+mot@, ou l’adresse attrape-tout.
domains-proof-by-none = Non prouvé
