jobs-help = Le travail que ce nœud effectue en arrière-plan. Une tâche en échec est relancée, et son erreur en indique la cause. Pour un autre nœud, exécutez-y « estafette job list ».
jobs-last-run = Dernière exécution
jobs-error = Erreur
jobs-state-idle = En attente
jobs-state-running = En cours
jobs-state-failing = En échec
jobs-state-standby = Sur un autre nœud
jobs-state-finished = Terminée
