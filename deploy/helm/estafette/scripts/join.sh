# The init container. It writes the settings file, and joins the cluster if the volume is empty.
set -eu
. /etc/estafette/chart/secret.sh

settings=/run/estafette/estafette.toml
sed "s/@POD@/$POD/g" /etc/estafette/chart/estafette.toml >$settings
# A restart does not depend on the Kubernetes API.
if [ -e "$identity" ] || [ -e "$ESTAFETTE_DATA/store" ]; then exit 0; fi

echo "The volume is empty. Waiting for a join token from a member, or for all pods of a new cluster."
# A token from an earlier attempt may have expired.
until remove "token.$POD"; do pause 2; done
while :; do
  if fetch; then
    token=$(get "token.$POD")
    if [ "$POD" = "$STATEFUL_SET-0" ] && may_create_cluster; then
      echo "This pod creates the cluster."
      break
    elif [ -z "$token" ]; then
      put "token.$POD" wanted || true
    elif [ "$token" != wanted ]; then
      if estafette cluster join "$token" --config $settings; then break; fi
      remove "token.$POD" || true
    fi
  fi
  pause 2
done
# Kubernetes repeats this script if the request fails.
remove "token.$POD"
