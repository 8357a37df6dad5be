## Frames around other phrases

phrase-reason-others = { $part } (score de { $score } avec { $count } autres indices, seuil de { $threshold })
phrase-reason-other = { $part } (score de { $score } avec 1 autre indice, seuil de { $threshold })
phrase-reason = { $part } (score de { $score }, seuil de { $threshold })
phrase-rule = { $part } [{ $rule } : { $score }]
phrase-in-image = dans une image, { $part }
phrase-failed = { $part } n’a pas abouti : { $detail }
phrase-sieve = { $part } par les règles du compte

## Verdicts

phrase-below = le score de { $score } est inférieur au seuil de { $threshold }
phrase-reaches = le score de { $score } atteint le seuil de { $threshold }
phrase-allowed = l’entrée { $entry } des expéditeurs autorisés correspond
phrase-denied = l’entrée { $entry } des expéditeurs bloqués correspond
phrase-written = le destinataire a déjà écrit à l’expéditeur

## Checks

phrase-virus = l’antivirus a détecté { $name }
phrase-hash = l’empreinte SHA-256 est bloquée pour { $part }
phrase-attachments-more = les pièces jointes { $names } et { $count } de plus
phrase-attachments = les pièces jointes { $names }
phrase-scan = l’analyse antivirus
phrase-hash-lookup = la recherche des empreintes des pièces jointes
phrase-verification = la vérification SPF ou DKIM
phrase-dmarc-evaluation = l’évaluation DMARC
phrase-dnsbl-lookup = la consultation des DNSBL
phrase-uribl-lookup = la consultation des URIBL
phrase-rdns-lookup = la requête DNS inverse
phrase-mx-lookup = la requête MX du domaine de l’expéditeur
phrase-ocr = la reconnaissance de texte
phrase-passed = { $method } valide pour { $domain }
phrase-spf-softfail = échec partiel de SPF : { $domain } n’autorise probablement pas ce serveur
phrase-spf-fail = { $part } : { $domain } n’autorise pas ce serveur
phrase-spf-failed = échec de SPF
phrase-dkim-fail = échec de DKIM : aucune signature n’a pu être vérifiée
phrase-unauthenticated = le message n’a ni SPF valide ni signature DKIM
phrase-dmarc-sealed = échec de DMARC pour { $domain }, mais le relais ARC de confiance { $sealer } l’avait validé
phrase-dmarc-fail = échec de DMARC pour { $domain } (p={ $policy })
phrase-bayes-provisional = { $part }, mais n’a pas assez appris pour décider seule
phrase-bayes = l’analyse statistique estime la probabilité de spam à { $percent } %, surtout d’après { $part }
phrase-bayes-text = le texte
phrase-bayes-headers = les en-têtes
phrase-dnsbl = le serveur { $client } figure dans { $count } DNSBL sur { $total } : { $lists }
phrase-uribl = le domaine { $domain }, cible d’un lien, figure dans { $count } URIBL sur { $total } : { $lists }
phrase-own-sender = l’expéditeur d’enveloppe est l’adresse même du destinataire et n’est pas authentifié
phrase-recipient-sender = l’expéditeur d’enveloppe est l’un des destinataires et n’est pas authentifié
phrase-own-author = l’adresse From est celle d’un destinataire et n’est pas authentifiée
phrase-null-sender = l’expéditeur d’enveloppe est vide, mais le message n’est marqué ni comme avis de non-remise ni comme réponse automatique
phrase-helo-none = le serveur n’a pas donné de nom HELO
phrase-helo-invalid = le nom HELO { $name } n’est pas un nom d’hôte valide
phrase-helo-short = le nom HELO { $name } n’est pas un nom de domaine complet
phrase-helo-differs = le nom HELO { $name } ne correspond pas au nom DNS inverse { $names }
phrase-authors = les adresses From appartiennent à des domaines différents
phrase-empty = le message n’a ni objet, ni texte, ni pièce jointe
phrase-header-name = un nom d’en-tête n’est pas valide
phrase-rdns = le serveur { $client } n’a pas de nom DNS inverse confirmé
phrase-reported = des utilisateurs ont signalé comme spam le même contenu venant de la même adresse
phrase-reported-files = des utilisateurs ont signalé comme spam des messages contenant { $part }
phrase-reputation-good = { $domain } a bonne réputation grâce à { $count } messages légitimes antérieurs
phrase-reputation-bad = { $count } utilisateurs ont signalé comme spam du courrier de { $domain }
phrase-script = au moins { $count } % du texte est en écriture { $part }
phrase-cyrillic = cyrillique
phrase-east-asian = chinoise, japonaise ou coréenne
phrase-sender-mx = le domaine de l’expéditeur { $sender } a un MX nul, ou n’a ni MX ni adresse
phrase-spamtrap = le serveur { $client } a écrit à une adresse piège dans les dernières 24 heures
phrase-cut = le message n’a été analysé qu’en partie : il dépasse une limite de taille, d’en-têtes, de parties ou de liens
phrase-image-unscanned = une image n’a pas été analysée : elle est trop grande ou illisible
phrase-garbled = du texte a pu être mal lu : son codage ou son jeu de caractères est incorrect ou inconnu

## Bulk mail

phrase-bulk = { $count } destinataires ont reçu { $part }, { $part2 }
phrase-bulk-text = ce message ou un message presque identique
phrase-attachment = la pièce jointe { $name }
phrase-image = l’image { $name }
phrase-bulk-report = 1 utilisateur a fait un signalement de spam, { $part }
phrase-bulk-reports = { $count } utilisateurs ont fait un signalement de spam, { $part }
phrase-bulk-ham = mais des utilisateurs ont déclaré ce courrier légitime
phrase-bulk-complaints = et ce taux de plaintes est anormal
phrase-bulk-exempt = mais le serveur est exempté par filter.allow_clients
phrase-bulk-campaigns = et des utilisateurs ont signalé comme spam plusieurs campagnes du domaine de l’expéditeur
phrase-bulk-authenticated = et l’expéditeur est authentifié
phrase-bulk-failed = et l’expéditeur a échoué à SPF ou à DMARC
phrase-bulk-networks = et des copies non authentifiées sont venues de nombreux réseaux sans lien entre eux
phrase-bulk-spamtrap = et un serveur qui en a envoyé des copies non authentifiées a écrit à une adresse piège
phrase-bulk-unauthenticated = et l’expéditeur n’est pas authentifié
phrase-bulk-dns-known = et une erreur DNS a empêché d’authentifier un domaine qui l’était auparavant
phrase-bulk-dns-spam = et d’autres copies étaient du spam, tandis qu’une erreur DNS a empêché d’authentifier celle-ci
phrase-bulk-dns = et une erreur DNS a empêché d’authentifier l’expéditeur
phrase-bulk-strict = le message est un envoi en masse non authentifié, donc du spam si ce contrôle est activé
phrase-bulk-dnsbl = le serveur répertorié fait des envois en masse
phrase-bulk-uribl = un envoi en masse contient un lien vers le domaine répertorié
phrase-bulk-rules = un envoi en masse contient des mots ou des motifs suspects
phrase-bulk-ocr = l’image d’un envoi en masse contient des mots ou des motifs suspects

## Scoring rules

phrase-rule-drugs = le texte mentionne des médicaments sur ordonnance ou une pharmacie en ligne
phrase-rule-body-enhancement = le texte mentionne des stimulants sexuels
phrase-rule-adult = le texte contient des expressions typiques de la pornographie
phrase-rule-mortgage = le texte contient des expressions typiques des offres de crédit
phrase-rule-easy-money = le texte promet de l’argent facile
phrase-rule-millions = le texte mentionne une somme en millions
phrase-rule-advance-fee-phrase = le texte contient des expressions typiques de l’arnaque à l’avance de frais
phrase-rule-advance-fee = le texte associe une somme en millions à des expressions typiques de l’arnaque à l’avance de frais
phrase-rule-lottery = le texte annonce un prix ou un gain de loterie
phrase-rule-stock-tip = le texte contient des expressions typiques de la promotion boursière
phrase-rule-bulk-tools = le texte mentionne des services d’envoi en masse ou des listes d’adresses
phrase-rule-cheap-goods = le texte contient des expressions typiques des offres de rabais ou de contrefaçons
phrase-rule-weight-loss = le texte mentionne la perte de poids
phrase-rule-opt-out = le texte contient une mention de désinscription
phrase-rule-not-spam-claim = le texte affirme que l’envoi est légal ou n’est pas du spam
phrase-rule-urgency = le texte presse le lecteur d’agir immédiatement
phrase-rule-risk-free = le texte présente une offre comme gratuite, garantie ou sans risque
phrase-rule-click-here = le texte demande de suivre un lien
phrase-rule-toll-free = le texte contient un numéro gratuit ou une invitation à appeler
phrase-rule-phishing = le texte contient une alerte ou une demande de vérification de compte typique de l’hameçonnage
phrase-rule-generic-greeting = le texte contient une salutation impersonnelle
phrase-rule-cryptocurrency = le texte mentionne une cryptomonnaie
phrase-rule-extortion-phrase = le texte contient des expressions typiques du chantage
phrase-rule-extortion = le texte associe une cryptomonnaie à des expressions typiques du chantage
phrase-rule-seo = le texte mentionne le référencement
phrase-rule-subject-offer = l’objet contient des mots publicitaires
phrase-rule-subject-adv = l’objet est marqué comme une publicité
phrase-rule-bulk-mailer = un en-tête indique un logiciel d’envoi en masse
phrase-rule-outlook-express = l’en-tête X-Mailer nomme Outlook Express, que le spam imite souvent
phrase-rule-many-to = l’en-tête To contient au moins neuf adresses
phrase-rule-undisclosed-to = l’en-tête To ne révèle pas les destinataires
phrase-rule-suspicious-received = un en-tête Received montre un relais sans nom d’hôte vérifié
phrase-rule-link-obfuscated = un lien a une forme qui peut masquer sa destination
phrase-rule-link-redirect = un lien contient une autre URL, comme une redirection
phrase-rule-link-port = un lien utilise un port inhabituel
phrase-rule-link-suspicious-tld = un lien utilise une extension de domaine courante dans le spam
phrase-rule-link-email-address = un lien contient une adresse électronique
phrase-rule-dangerous-attachment = une pièce jointe est d’un type qui peut exécuter du code
phrase-rule-double-extension = une pièce jointe a une double extension trompeuse
phrase-rule-subject-caps-offer = l’objet associe des majuscules à des mots publicitaires
phrase-rule-html-click-offsite = le message, en HTML seul, invite à cliquer et contient des liens vers d’autres sites
phrase-rule-opt-out-urgency = le texte associe une mention de désinscription à un ton pressant
phrase-rule-no-date = l’en-tête Date manque
phrase-rule-no-message-id = l’en-tête Message-ID manque
phrase-rule-no-to = les en-têtes To et Cc manquent
phrase-rule-no-from = l’en-tête From est absent ou vide
phrase-rule-no-subject = l’objet est absent ou vide
phrase-rule-multiple-from = le message a plusieurs en-têtes From
phrase-rule-subject-caps = l’objet est surtout en majuscules
phrase-rule-subject-punctuation = l’objet a plusieurs points d’exclamation ou d’interrogation
phrase-rule-subject-gap = l’objet contient une longue suite d’espaces
phrase-rule-subject-code = l’objet se termine par un code d’aspect aléatoire
phrase-rule-subject-money = l’objet contient un symbole monétaire ou de pourcentage
phrase-rule-subject-8bit = l’objet contient des caractères non ASCII sans codage
phrase-rule-from-digits = l’en-tête From a au moins quatre chiffres avant le domaine
phrase-rule-reply-to-mismatch = le domaine de Reply-To diffère de celui de From
phrase-rule-reply = le message a un en-tête In-Reply-To ou References
phrase-rule-fake-reply = l’objet commence par « Re: », mais In-Reply-To et References manquent
phrase-rule-html-only = le message est en HTML, sans version en texte brut
phrase-rule-hidden-text = le HTML contient du texte caché
phrase-rule-split-words = des commentaires HTML suivent directement des lettres, ce qui peut couper des mots
phrase-rule-html-script = le HTML contient un script
phrase-rule-html-form = le HTML contient un formulaire
phrase-rule-images-only = le HTML a des images et très peu de texte
phrase-rule-masked-link = un lien affiche un domaine mais mène à un autre
phrase-rule-numeric-link = un lien mène à une adresse IP numérique
phrase-rule-from-domain-link = un lien mène au domaine de l’expéditeur
phrase-rule-offsite-links = tous les liens mènent hors du domaine de l’expéditeur
phrase-rule-text-caps = le texte est surtout en majuscules
phrase-rule-priority = l’en-tête X-Priority réclame une priorité haute
phrase-leads-to = { $part } : { $shown } mène à { $target }

## Events of the message log

phrase-inbox = déposé dans la boîte de réception
phrase-tagged = déposé dans la boîte de réception, marqué comme spam
phrase-inbox-because = déposé dans la boîte de réception, car les règles ont échoué : { $detail }
phrase-junk = déposé dans le dossier Indésirables
phrase-quarantined = mis en quarantaine
phrase-discarded = supprimé
phrase-rejected = refusé
phrase-deferred = retardé
phrase-discarded-policy = supprimé par le réglage antispam du compte
phrase-forwarding = accepté pour transfert
phrase-administrator-tagged = non transféré, mais marqué comme spam et remis à l’administrateur du domaine
phrase-administrator-junk = non transféré, mais déposé dans les indésirables de l’administrateur du domaine
phrase-administrator-quarantined = non transféré, mais mis en quarantaine pour l’administrateur du domaine
phrase-redirect-lost = un transfert prévu par les règles du compte ne peut pas aboutir
phrase-queued-forwarding = en attente de transfert
phrase-queued-mailbox = en attente jusqu’à ce que la boîte soit disponible
phrase-moved = déplacé dans les indésirables ou en quarantaine
phrase-released = libéré vers la boîte de réception
phrase-held-account = retenu : { $part }
phrase-account-hold = les envois du compte sont suspendus
phrase-held = retenu : { $detail }
phrase-unheld = n’est plus retenu
phrase-rerouted-normal = réacheminé vers { $part }
phrase-normal-route = sa route habituelle
phrase-rerouted = réacheminé vers { $route }
phrase-dsn = avis { $part } envoyé
phrase-dsn-failure = d’échec
phrase-dsn-delay = de retard
phrase-dsn-success = de remise
phrase-bounced-administrator = retourné à l’expéditeur par un administrateur
phrase-cancelled = retiré de la file d’attente par un administrateur
phrase-deferred-held = retardé, puis retenu
phrase-expired = retourné à l’expéditeur au terme du délai d’attente
phrase-and = { $part } et { $part2 }
phrase-filed = rangé dans { $name }
phrase-redirected = transféré à { $address }

## Details of the DNS check

phrase-dns-name = « { $name } » n’est pas un nom DNS valide
phrase-dns-failed = la requête { $type } pour { $name } a échoué : { $detail }
phrase-policy-unreachable = connexion impossible : { $detail }
phrase-policy-status = statut HTTP { $status }
phrase-policy-type = elle n’est pas servie en text/plain
phrase-dkim-absent = l’enregistrement n’est pas publié
phrase-dkim-several = le nom a plusieurs enregistrements TXT, n’en gardez qu’un
phrase-dkim-invalid = l’enregistrement publié n’est pas une clé DKIM valide
phrase-dkim-revoked = l’enregistrement publié révoque la clé, car p= est vide
phrase-dkim-cut = la clé publiée est tronquée : publiez-la en plusieurs chaînes de 255 caractères au plus
phrase-dkim-differs = l’enregistrement publié contient une autre clé
phrase-dkim-tag = la balise { $tag }= de l’enregistrement publié n’autorise pas les signatures avec cette clé

## A phrase, followed by the link or the file that it concerns

phrase-named = { $part } : { $name }
