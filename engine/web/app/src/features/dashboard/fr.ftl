dashboard-title = Tableau de bord
dashboard-help = L’état et la charge de l’ensemble du serveur. Les graphiques sur 24 heures commencent au dernier démarrage des nœuds.
dashboard-healthy = { $count ->
    [one] Tout va bien : le serveur accepte le courrier et rien ne demande votre attention.
   *[other] Tout va bien : les { $count } nœuds fonctionnent et rien ne demande votre attention.
}
dashboard-incomplete = Le serveur accepte le courrier. Certaines vérifications n’ont pas encore répondu.
dashboard-attention = { $count ->
    [one] Le serveur accepte le courrier, mais un point demande votre attention.
   *[other] Le serveur accepte le courrier, mais { $count } points demandent votre attention.
}
dashboard-urgent = { $count ->
    [one] Le service est perturbé : un point demande votre attention immédiate.
   *[other] Le service est perturbé : { $count } points demandent votre attention immédiate.
}
dashboard-look = Examiner
dashboard-finding-deferring = Ce nœud diffère le courrier entrant. Les expéditeurs réessaieront plus tard.
dashboard-finding-leaderless = Aucun leader pour { $names }. Rétablissez assez de nœuds pour atteindre le quorum.
dashboard-finding-stalled = Une réplique est bloquée sur une commande en échec : { $names }.
dashboard-finding-set-aside = { $count ->
    [one] La commande { $names } a échoué et a été mise de côté.
   *[other] Les commandes { $names } ont échoué et ont été mises de côté.
}
dashboard-finding-store = { $count ->
    [one] Le nœud { $names } ne peut pas écrire ses données.
   *[other] Les nœuds { $names } ne peuvent pas écrire leurs données.
}
dashboard-finding-disk-full = { $count ->
    [one] Le disque du nœud { $names } est plein. Libérez de l’espace.
   *[other] Les disques des nœuds { $names } sont pleins. Libérez de l’espace.
}
dashboard-finding-disk-low = { $count ->
    [one] Il reste moins d’un dixième d’espace libre sur le nœud { $names }.
   *[other] Il reste moins d’un dixième d’espace libre sur les nœuds { $names }.
}
dashboard-finding-unreachable = { $count ->
    [one] Le nœud { $names } est arrêté.
   *[other] Les nœuds { $names } sont arrêtés.
}
dashboard-finding-versions = Les nœuds exécutent des versions différentes : { $names }. Terminez la mise à jour.
dashboard-finding-stuck = Du courrier pour { $names } attend depuis plus de quatre heures.
dashboard-finding-held = { $count ->
    [one] Les envois d’un compte sont bloqués.
   *[other] Les envois de { $count } comptes sont bloqués.
}
dashboard-finding-expired = { $count ->
    [one] Le certificat de { $names } a expiré.
   *[other] Les certificats de { $names } ont expiré.
}
dashboard-finding-renewal = Aucun certificat n’a pu être obtenu ou renouvelé pour { $names }.
dashboard-finding-expiring = { $count ->
    [one] Le certificat de { $names } expire dans moins de deux semaines.
   *[other] Les certificats de { $names } expirent dans moins de deux semaines.
}
dashboard-accounts = Comptes
dashboard-domains = { $count ->
    [one] dans { $count } domaine
   *[other] dans { $count } domaines
}
dashboard-queue = Messages en attente
dashboard-sessions = Sessions de courrier
dashboard-sessions-hint = IMAP, POP3, ManageSieve et envoi
dashboard-disk-free = Espace disque libre
dashboard-disk-least = Espace libre le plus bas
dashboard-disk-of = sur { $total }
dashboard-chart-mail = Courrier sur 30 jours
dashboard-chart-spam = Spam sur 30 jours
dashboard-chart-queue = File d’attente sur 24 h
dashboard-chart-sessions = Sessions sur 24 h
dashboard-chart-disk = Disque sur 24 h
dashboard-series-received = Reçus
dashboard-series-sent = Envoyés
dashboard-series-spam = Spam
dashboard-series-rejected = Rejetés
dashboard-series-queue = Messages
dashboard-series-sessions = Sessions
dashboard-series-disk = Utilisé sur tous les nœuds
