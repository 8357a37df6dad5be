# The sidecar. It creates the cluster once, issues join tokens to the pods that want one, and
# records the members.
set -eu
# shellcheck source-path=SCRIPTDIR source=secret.sh
. /etc/estafette/chart/secret.sh

admit() {
  fetch || return
  if [ ! -e "$identity" ]; then
    # The token that this prints must stay out of the log.
    may_create_cluster && estafette cluster init >/dev/null || return
  fi
  if [ -z "$(get cluster-id)" ]; then
    id=$(sed -n 's/.*"cluster": *"\([0-9a-f]*\)".*/\1/p' "$identity")
    [ -n "$id" ] && put cluster-id "$id" || return
  fi
  # Several members may answer one request. The unused tokens expire.
  for pod in $(waiting); do
    token=$(estafette cluster token --valid 10m) && put "token.$pod" "$token" || return
    echo "Issued a join token to $pod."
  done
}

# A node that does not accept mail may have an outdated list, and records nothing.
record_members() {
  estafette status >/dev/null 2>&1 && status=$(estafette --json cluster status) && fetch || return
  members=$(echo "$status" | sed -n 's/^ *"address": "\([^.]*\)\..*/\1/p' | sort -u | paste -s -d ' ')
  [ -z "$members" ] || [ "$members" = "$(get members)" ] || put members "$members"
}

# The status involves all nodes, so only one of this many rounds asks for it.
rounds_per_record=3
rounds_left=0
while :; do
  if [ ! -e "$ESTAFETTE_DATA/cluster/removed" ]; then
    admit || true
    if [ $rounds_left -gt 0 ] || record_members; then
      rounds_left=$(((rounds_left + rounds_per_record - 1) % rounds_per_record))
    fi
  fi
  pause 5
done
