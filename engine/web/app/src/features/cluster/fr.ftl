cluster-help = Les nœuds et l’emplacement des comptes. Avant de redémarrer un nœud, vérifiez que son arrêt est sans risque.
cluster-nodes = Nœuds
cluster-nodes-help = Un nœud peut être arrêté sans risque si chaque partition conserve sans lui le quorum (plus de la moitié de ses répliques) sur des nœuds en bon état.
cluster-standalone = Ce serveur n’a qu’un nœud. Avec trois, il continue de fonctionner si l’un d’eux tombe en panne.
cluster-node = Nœud { $node }
cluster-version = Version
cluster-disk = Disque
cluster-disk-free = { $free } libres sur { $total }
cluster-replica-count = Répliques
cluster-safe = Arrêt sans risque
cluster-unsafe = Non, requis pour le quorum
cluster-only = Non, seul nœud
cluster-state-active = Actif
cluster-state-unreachable = Injoignable
cluster-state-leaving = En cours de vidage
cluster-state-dead = Perdu
cluster-state-failed = Stockage en panne
cluster-state-full = Disque plein
cluster-state-rebuilding = En reconstruction
cluster-state-behind = Pas à jour
cluster-standing-recovering = En rétablissement
cluster-standing-impaired = Liaisons coupées
cluster-standing-unfit = Inapte au rôle de leader
cluster-fault-slow-disk = Le disque du nœud { $node } est lent ou bloqué.
cluster-fault-slow-disk-help = Une écriture dans { $place } prend { $seconds } s. Vérifiez le disque ou son volume.
cluster-fault-data-directory = son répertoire de données
cluster-fault-broken-link = { $count ->
    [one] Le nœud { $callers } ne peut pas joindre le nœud { $node }.
   *[other] Les nœuds { $callers } ne peuvent pas joindre le nœud { $node }.
}
cluster-fault-broken-link-help = Vérifiez que le nœud fonctionne à l’adresse { $address }, ainsi que le pare-feu, les routes et la MTU sur le trajet.
cluster-fault-wrong-clock = L’horloge du nœud { $node } est déréglée.
cluster-fault-clock-ahead = Elle avance de { $time } sur les autres nœuds. Vérifiez son service de temps.
cluster-fault-clock-behind = Elle retarde de { $time } sur les autres nœuds. Vérifiez son service de temps.
cluster-fault-stopping = Le nœud { $node } est en cours d’arrêt.
cluster-drain = Vider
cluster-draining = Les répliques du nœud { $node } sont déplacées vers d’autres nœuds.
cluster-activate = Arrêter le vidage
cluster-give-up = Déclarer perdu
cluster-give-up-title = Déclarer le nœud { $node } perdu ?
cluster-give-up-body = Ses répliques seront reconstruites sur les autres nœuds. Il ne pourra pas revenir avec ses données.
cluster-remove = Retirer du cluster
cluster-remove-title = Retirer le nœud { $node } ?
cluster-remove-body = Le nœud ne doit plus héberger de réplique. Il ne pourra revenir qu’avec un répertoire de données vide et un nouveau jeton.
cluster-removed = Le nœud { $node } a été retiré.
cluster-shards = Partitions
cluster-shards-help = Chaque compte réside dans une partition. Les groupes control et shared-state contiennent ce qui concerne tout le serveur.
cluster-leader = Leader
cluster-no-leader = Aucun leader
cluster-replicas = Répliques et retard
cluster-learner = en rattrapage
cluster-lag = { $count ->
    [one] { $count } entrée de retard
   *[other] { $count } entrées de retard
}
cluster-lag-unknown = sans réponse
cluster-accounts = Comptes
cluster-join = Ajouter un nœud
cluster-join-first = Le serveur devient alors un cluster. Ses comptes et son courrier restent inchangés.
cluster-join-hours = Durée de validité du jeton, en heures
cluster-join-submit = Créer un jeton d’adhésion
cluster-join-command = Commande pour le nouveau nœud
cluster-join-next = Exécutez ceci sur le nouveau nœud avant son premier démarrage, puis démarrez-le. Le jeton n’admet qu’un seul nœud.
cluster-zone = Zone
cluster-zone-help = Facultatif : une baie ou un site. Les répliques d’une partition sont réparties entre les zones.
cluster-moves = Comptes en cours de déplacement
cluster-route = Origine et destination
cluster-started = Début
cluster-phase-waiting = En attente
cluster-phase-copying = Copie en cours
cluster-phase-cutover = Bascule en cours
cluster-phase-unknown = En cours
cluster-move = Déplacer un compte
cluster-move-help = Un identifiant ou une adresse. Le compte reste utilisable pendant le déplacement.
cluster-move-to = Vers la partition
cluster-move-emptiest = Celle qui a le moins de comptes
cluster-shard-load = { $count ->
    [one] { $name } ({ $count } compte)
   *[other] { $name } ({ $count } comptes)
}
cluster-move-submit = Déplacer
cluster-move-started = Le déplacement a commencé.
cluster-move-abort = Interrompre le déplacement
cluster-move-aborted = { $account } reste à sa place.
cluster-rebalance = Rééquilibrer
cluster-rebalance-help = Déplace des comptes jusqu’à ce que les partitions soient à peu près équilibrées. La simulation ne modifie rien.
cluster-rebalance-plan = Lancer une simulation
cluster-rebalance-start = { $count ->
    [one] Déplacer { $count } compte
   *[other] Déplacer { $count } comptes
}
cluster-balanced = Les partitions sont équilibrées. Il n’y a rien à déplacer.
cluster-compare = Comparer les répliques
cluster-compare-help = Vérifie que toutes les répliques contiennent les mêmes données. Chaque nœud relit toutes ses données, ce qui peut prendre plusieurs minutes.
cluster-compare-submit = Comparer
cluster-compare-again = Comparer à nouveau
cluster-verdict-equal = Identiques
cluster-verdict-different = Différentes
cluster-verdict-unknown = Comparaison impossible

cluster-commands = Commandes en échec
cluster-commands-help = Le serveur n’a pas pu appliquer ces modifications, ce qui indique un bogue. Une réplique bloquée n’applique plus rien. Une commande mise de côté n’en retarde aucune autre.
cluster-command-entry = Entrée du journal
cluster-command-cause = Erreur
cluster-command-stalled = Bloquée
cluster-command-diverged = En attente d’un instantané
cluster-command-set-aside = Mise de côté
cluster-command-force = Mettre de côté
cluster-command-force-body = La commande { $id } est ignorée sans attendre les nœuds arrêtés. Si l’un d’eux l’a appliquée, il est reconstruit et en perd l’effet.
cluster-command-force-done = La commande a été mise de côté.
cluster-command-retry = Soumettre à nouveau
cluster-command-retry-body = La commande { $id } est appliquée aux données actuelles. Elle peut dupliquer un message ou écraser une modification ultérieure.
cluster-command-retry-done = La commande a été soumise. Vérifiez son effet avant de la supprimer.
cluster-command-discard = Supprimer
cluster-command-discard-body = La commande { $id } et les messages qu’elle contient sont supprimés définitivement.
cluster-command-discard-done = La commande a été supprimée.
cluster-cold = Stockage froid
cluster-cold-help = Les anciens messages sont conservés dans un compartiment S3. Tant qu’il est en panne, ils sont listés, mais ne peuvent pas être ouverts. La commande estafette cold-tier gère ce stockage.
cluster-cold-off = Désactivé
cluster-cold-starting = Démarrage
cluster-cold-active = Activé
cluster-cold-recalling = Rapatriement demandé
cluster-cold-location = Compartiment S3
cluster-cold-messages = Messages à la dernière passe
