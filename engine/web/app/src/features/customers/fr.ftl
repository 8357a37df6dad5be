customers-help = Un client possède des domaines et dispose d’une seule offre pour tous.
customers-customer-help = Les domaines du client et son utilisation de l’offre.
customers-create = Nouveau client
customers-empty = Aucun client pour l’instant
customers-empty-help = Créez un client, puis ajoutez ses domaines.
customers-extra-storage = Stockage supplémentaire
customers-external-id = Identifiant externe
customers-extra-mailboxes = Boîtes aux lettres supplémentaires
customers-no-plan = L’offre a été supprimée
customers-suspended-help = Personne ne peut se connecter aux domaines de ce client, et les expéditeurs sont invités à réessayer plus tard.
customers-suspended-done = { $name } est suspendu.
customers-resumed-done = { $name } est réactivé.
customers-removal-help = La suspension s’applique à tous les domaines. Un client peut être supprimé une fois ses domaines supprimés définitivement.
customers-delete-title = Supprimer { $name } ?
customers-delete-body = Ses suppléments et ses limites d’envoi seront perdus. Cette action est irréversible.
error-unknown-customer = Ce client n’existe pas.
error-directory-budget = Le budget d’annuaire de votre organisation est épuisé. Supprimez des alias, des entrées de liste ou des règles, ou adressez-vous à votre hébergeur.
error-account-budget = Ce compte a épuisé sa part du budget d’annuaire. Supprimez des entrées de liste ou des règles, ou adressez-vous à votre hébergeur.
error-record-too-large = Cette liste serait trop volumineuse. Scindez-la ou supprimez des entrées.
error-too-many-messages = Le compte a atteint son nombre maximal de messages. Supprimez-en.
error-has-domains = Le client possède encore { $domain }. Supprimez d’abord définitivement ses domaines.
error-plan-held = Le client { $name } dispose de cette offre. Attribuez-lui d’abord une autre offre.
error-customer-plan = Un domaine supplémentaire partage l’offre de son client.
error-last-administrator = Plus personne ne pourrait administrer { $domain }. Nommez d’abord un autre administrateur.
error-imposed = Un opérateur a imposé une restriction ici. Seul un opérateur peut la lever.
error-quota-below-use = Le compte contient davantage de courrier. Supprimez-en d’abord.
customers-pool-title = Adresses sources
customers-pool = Groupe d’adresses
customers-pool-help = Un groupe du fichier de configuration. Tout le courrier de ce client en partira, y compris les transferts et le courrier en attente. S’il est vide, les groupes de ses domaines s’appliquent.
customers-pool-apply = Appliquer le groupe
customers-budgets-title = Budgets
customers-budgets-help = Comptes, alias, listes du filtre, règles et partages comptent tous dans l’annuaire. Une fois son budget épuisé, rien n’est perdu, mais rien ne peut être ajouté.
customers-directory = Espace dans l’annuaire
customers-largest-account = Le compte le plus volumineux est { $name }, avec { $size }.
customers-directory-budget = Budget d’annuaire
customers-messages = Messages par compte
customers-messages-help = Par défaut 10 000, plus un par tranche de 4 Kio du quota du compte, ou 10 millions si le stockage est illimité. Le client unique d’un serveur n’a pas de limite par défaut.
customers-budget-default = Par défaut
customers-budgets-apply = Appliquer les budgets
customers-connections-title = Sessions et connexions
customers-connections-help = L’utilisation actuelle des parts du client sur chaque nœud. Au-delà d’une part, les nouvelles connexions sont refusées et le courrier sortant attend.
customers-connections-unreachable = Le nœud { $node } n’a pas répondu, et ses connexions ne sont donc pas affichées.
customers-connections-node = Nœud
customers-connections-sessions = Sessions de messagerie
customers-connections-https = Connexions HTTPS
customers-connections-http = Connexions HTTP
customers-connections-outgoing = Connexions sortantes
customers-via = Revendeur : { $reseller }
customers-suspension-imposed = Votre hébergeur a suspendu ce client. Lui seul peut lever la suspension.
customers-deleted-help = Les domaines de vos clients qui ont été supprimés et peuvent encore être restaurés.
resellers-title = Revendeurs
resellers-help = Un revendeur crée des clients dans la limite de sa dotation et ne voit que ceux-ci. Il peut être retiré lorsqu’il n’a plus de client.
resellers-add = Ajouter un revendeur
resellers-empty = Aucun revendeur pour l’instant
resellers-edit = Modifier la dotation
resellers-allowance-of = Dotation de { $name }
resellers-remove-title = Retirer le revendeur { $name } ?
resellers-removed = Revendeur retiré.
resellers-plans = Offres qu’il peut attribuer
resellers-customers = Clients
resellers-domains = Domaines
resellers-mailboxes = Boîtes aux lettres
resellers-storage_bytes = Stockage
resellers-unlimited = Sans limite
resellers-no-limit = { $label } : sans limite
resellers-counting = Chaque client compte pour tout ce que son offre et ses suppléments permettent, même s’il en utilise moins.
resellers-any-domain = Accepter les domaines sans preuve de propriété
resellers-any-domain-help = Sinon, un tel domaine reste en préparation et ne peut rien envoyer. Un domaine en service reçoit le courrier que tout client lui envoie.
resellers-own = Votre dotation
resellers-no-plans = Votre hébergeur ne vous a pas encore donné d’offre à attribuer.
resellers-of-customer = Revente
resellers-reseller = Revendeur
resellers-none = Aucun : servi par l’hébergeur
resellers-assign = Attribuer
resellers-take-title = Retirer ce client à { $name } ?
resellers-take-body = Le revendeur perd tout accès et les invitations en cours sont révoquées. Cette page affiche ensuite les mots de passe, transferts et droits qu’il a définis, pour que vous puissiez les révoquer.
support-accounts-title = Assistance
support-accounts-help = L’assistance établit des diagnostics, répond aux tickets et consulte les réglages de tous les clients. Elle ne peut ni lire le courrier ni modifier les réglages, et le journal d’audit indique ce qu’elle consulte.
support-accounts-add = Ajouter un compte d’assistance
support-accounts-remove-title = Retirer le compte d’assistance { $name } ?
support-accounts-removed = Compte d’assistance retiré.
error-unknown-reseller = Ce revendeur n’existe pas.
error-fixed-role = Les revendeurs et l’assistance ont leurs propres comptes, dont le rôle ne peut pas changer. Créez un autre compte.
error-has-customers = Le revendeur a encore le client { $name }. Attribuez d’abord ses clients à quelqu’un d’autre.
error-allowance-exceeded =
    La dotation de { $reseller } en { $total ->
        [customers] clients
        [domains] domaines
        [mailboxes] boîtes aux lettres
       *[storage] stockage
    } est de { $allowed }, mais il en faudrait { $needed }.
error-allowance-needs-limit =
    La dotation de { $reseller } limite { $total ->
        [domains] les domaines
        [mailboxes] les boîtes aux lettres
       *[storage] le stockage
    } : les offres de ses clients doivent en faire autant.
error-foreign-name = Le nom { $name } n’est pas disponible. Adressez-vous à votre hébergeur.
error-mx-elsewhere = Le DNS ne prouve pas la propriété de { $name }. Il faut l’enregistrement TXT { $record } avec la valeur { $value }.
