# The pods form their cluster through one Secret, which has these keys:
#
#   cluster-id    set by every member; while it exists, no pod creates a cluster
#   members       the pods whose nodes are in the cluster; Helm refuses to delete these
#   token.POD     "wanted" from a pod with an empty volume, which a member replaces by a join token
#
# The Secret is read through the API, because a mounted copy may be a minute old.

account=/var/run/secrets/kubernetes.io/serviceaccount
identity=$ESTAFETTE_DATA/cluster/identity.json
# "wanted" in base64.
wanted=d2FudGVk

# The first process of a container ignores a signal for which it has no handler.
trap 'exit 143' TERM
pause() { sleep "$1" & wait $!; }

# request PATH [OPTION...]: calls the Kubernetes API.
request() {
  url=https://kubernetes.default.svc/api/v1/$1
  shift
  echo "Authorization: Bearer $(cat $account/token)" |
    curl --silent --show-error --fail --max-time 10 --cacert $account/ca.crt --header @- "$@" "$url"
}

api() { request "namespaces/$NAMESPACE/secrets/$STATEFUL_SET-join" "$@"; }

# Loads the Secret, which the functions below then examine.
fetch() { secret=$(api) && secret=$(echo "$secret" | tr -d ' \n'); }

# get KEY: prints a value, or nothing.
get() { echo "$secret" | sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p" | base64 -d; }

# Prints the names of the pods that want a token.
waiting() { echo "$secret" | grep -o "\"token\.[^\"]*\":\"$wanted\"" | sed 's/^"token\.//; s/".*//'; }

patch() {
  api --request PATCH --header 'Content-Type: application/merge-patch+json' --data "{\"data\":{$1}}" >/dev/null
}

# put KEY VALUE, and remove KEY.
put() { patch "\"$1\":\"$(printf %s "$2" | base64 -w 0)\""; }
remove() { patch "\"$1\":null"; }

# Succeeds if no cluster is recorded and all other pods have empty volumes. The second condition
# prevents a second cluster even if the Secret was lost together with this pod's volume.
may_create_cluster() { [ -z "$(get cluster-id)" ] && others_are_empty; }

others_are_empty() {
  for ordinal in $(seq 0 $(($(cat /etc/estafette/chart/replicas) - 1))); do
    other=$STATEFUL_SET-$ordinal
    [ "$other" = "$POD" ] || [ "$(get "token.$other")" = wanted ] || return 1
  done
}
