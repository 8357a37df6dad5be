# The sidecar. It creates the cluster once, and issues join tokens to the pods that want one.
set -eu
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

while :; do
  admit || true
  pause 5
done
