backups-help = Les sauvegardes de tout le cluster. Chacune est complète et n’enregistre que ce qui a changé.
backups-own-help = Récupérez des messages, un dossier ou tout le compte depuis une sauvegarde du serveur.
backups-unset = Les sauvegardes ne sont pas configurées
backups-unset-help = La réplication ne protège pas d’une suppression. Choisissez un dépôt pour les sauvegardes.
backups-none = Aucune sauvegarde
backups-none-help = Le serveur n’a aucune sauvegarde depuis laquelle restaurer du courrier.
backups-unreadable = Le dépôt est illisible
backups-too-old = Aucune sauvegarde des dernières 36 heures n’a été vérifiée.
backups-repository = Dépôt
backups-on-node = { $repository }, par le nœud { $node }
backups-encryption = Chiffrement
backups-encrypted = Activé (age)
backups-unencrypted = Désactivé
backups-last-verified = Dernière sauvegarde vérifiée
backups-current = Dernière sauvegarde continue
backups-next = Prochaine sauvegarde planifiée
backups-time = Date
backups-messages = Messages
backups-written = Écrit
backups-duration = Durée
backups-create = Sauvegarder maintenant
backups-verify = Vérifier
backups-restore = Restaurer
backups-prune = Supprimer les anciennes sauvegardes
backups-prune-body = Toutes les sauvegardes sont supprimées, sauf la dernière de chaque jour et semaine récents, et la dernière vérifiée.
backups-delete-title = Supprimer cette sauvegarde ?
backups-delete-body = Ce que seule la sauvegarde du { $time } contient ne pourra plus être restauré.
backups-started = C’est lancé. Le résultat apparaîtra sur cette page.
backups-jobs = Tâches
backups-own-jobs = Restaurations récentes
backups-job = Tâche
backups-result = Résultat
backups-kind-create = Sauvegarde
backups-kind-scheduled = Sauvegarde nocturne
backups-kind-verify = Vérification
backups-kind-prune = Suppression
backups-kind-restore = Restauration
backups-kind-drill = Exercice
backups-kind-rekey = Changement de clé
backups-kind-export = Export d’une image
backups-kind-import = Import d’une image
backups-result-export = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
} ; { $size } écrits
backups-result-import = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
}
backups-result-create = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
} ; { $size } écrits
backups-result-scheduled = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
} ; { $size } écrits
backups-result-verify = { $messages ->
    [one] { $messages } message
   *[other] { $messages } messages
}
backups-result-drill = Messages comparés : { $messages }
backups-result-rekey = Objets chiffrés à nouveau : { $rekeyed }
backups-result-prune = Sauvegardes supprimées : { $removed } ; données supprimées : { $size }
backups-result-restore = Messages restaurés : { $messages } ; déjà présents : { $present }
backups-dry-run = Il s’agissait d’une simulation. Rien n’a été modifié.
backups-created = Comptes, domaines, clients et offres rétablis : { $count }
backups-more-problems = Autres problèmes et remarques : { $count }
backups-state-queued = En attente
backups-state-running = En cours
backups-state-done = Terminée
backups-state-failed = Échec
backups-state-unverified = Non vérifiée
backups-state-verified = Vérifiée
backups-state-damaged = Endommagée
backups-future = Datée dans le futur
backups-missing-shards = Certaines partitions sont plus anciennes
backups-unconfirmed = Aucune sauvegarde n’est faite, car le dépôt est vide ou étranger
backups-adopt = Utiliser ce dépôt
backups-adopt-body = Les nouvelles sauvegardes iront dans ce dépôt, et remplaceront celles qu’il contient. Un autre cluster qui l’utilise cessera d’y écrire.
backups-drill = Dernier exercice
backups-drill-failed = Le dernier exercice n’a pas pu restaurer son échantillon de comptes
backups-restoring = Ce cluster est en cours de restauration
backups-restoring-nodes = Il attend ses nœuds. { $joined } sur { $wanted } l’ont rejoint.
backups-restoring-mailboxes = Il écrit les boîtes aux lettres. Partitions pas encore en service : { $shards }.
backups-restoring-messages = Les utilisateurs peuvent se connecter et ouvrir tout message. Sur { $total } copies de messages, { $arrived } sont arrivées.
backups-restoring-damaged = La sauvegarde ne peut pas fournir certains messages. Lancez estafette backup progress.
backups-restore-from = Restaurer depuis le { $time }
backups-restore-help = Une restauration ne fait qu’ajouter ce qui manque. Rien n’est supprimé ni remplacé.
backups-restore-selected = { $count ->
    [one] Restaurer { $count } message
   *[other] Restaurer { $count } messages
}
backups-scope = À restaurer
backups-scope-account = Un compte, en tout ou en partie
backups-scope-domain = Tous les comptes d’un domaine
backups-scope-customer = Tous les domaines d’un client
backups-with-purged = Rétablir aussi les comptes purgés un par un
backups-try = Simuler la restauration, sans rien modifier
backups-name-customer = Nom du client
backups-name-account = Adresse ou identifiant
backups-name-domain = Nom de domaine
backups-choose = Choisir un dossier ou des messages
backups-not-found = Cette sauvegarde ne contient pas ce compte ou ce dossier.
backups-folder = Dossier de la sauvegarde
backups-all-folders = Tous les dossiers
backups-select-help = Cochez des messages, ou aucun pour restaurer tout le dossier et ses sous-dossiers.
backups-subject = Objet
backups-from = De
backups-older = Afficher les messages plus anciens
backups-place = Destination
backups-place-beside = Un dossier à part
backups-place-original = Les dossiers d’origine
backups-place-original-help = Les messages encore présents dans un dossier sont ignorés, et ceux de la corbeille reprennent leur place. Pour un compte entier, les contacts et événements manquants reviennent aussi.
backups-new-folder = Nom du dossier
backups-default-folder = Restauré { $day }

error-configured-repository-only = Seul le dépôt configuré peut être utilisé ici.
