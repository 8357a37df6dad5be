# The init container. It writes the settings file, and joins the cluster if the volume is empty. If all
# volumes are empty, the first pod creates the cluster, or restores it.
set -eu
# shellcheck source-path=SCRIPTDIR source=secret.sh
. /etc/estafette/chart/secret.sh

settings=/run/estafette/estafette.toml
# The zone is kept on the volume, so that a restart does not depend on the Kubernetes API.
zone_file=/var/lib/estafette/zone

has_data() { [ -e "$identity" ] || [ -e "$ESTAFETTE_DATA/store" ]; }

# Copies the label ZONE_LABEL of the Kubernetes node to the volume.
save_zone() {
  object=$(request "nodes/$NODE") || return
  labels=$(printf %s "$object" | tr -d ' \n' | grep -o '"labels":{[^}]*}' | head -n 1)
  label=$(echo "$labels" | tr '{,' '\n' | grep -F "\"$ZONE_LABEL\":" | cut -d '"' -f 4)
  [ -n "$label" ] || echo "The Kubernetes node $NODE has no label $ZONE_LABEL, so this pod has no zone."
  echo "$label" >$zone_file.new && mv $zone_file.new $zone_file
}

# Restores the directory. The nodes read their mail once all have joined.
restore() {
  echo "All volumes are empty. This pod restores the cluster from its backup."
  remove cluster-id
  remove members
  set --
  while read -r option; do set -- "$@" "$option"; done </etc/estafette/chart/restore
  estafette backup restore --nodes "$(cat /etc/estafette/chart/replicas)" --config $settings "$@"
}

zone=
if [ -n "${ZONE_LABEL:-}" ]; then
  until save_zone || has_data; do pause 2; done
  if [ -e $zone_file ]; then zone=$(cat $zone_file); fi
fi
sed "s/@POD@/$POD/g; s/@NODE@/${NODE:-}/g; s/@ZONE@/$zone/g" /etc/estafette/chart/estafette.toml >$settings
if has_data; then exit 0; fi

echo "The volume is empty. Waiting for a join token from a member, or for all pods of a new cluster."
# A token from an earlier attempt may have expired.
until remove "token.$POD"; do pause 2; done
while :; do
  if fetch; then
    token=$(get "token.$POD")
    if [ "$POD" = "$STATEFUL_SET-0" ] && others_are_empty; then
      if [ -e /etc/estafette/chart/restore ]; then
        restore
        break
      elif may_create_cluster; then
        echo "This pod creates the cluster."
        break
      fi
      [ -n "${has_explained:-}" ] || echo "All volumes are empty, but the Secret $STATEFUL_SET-join records a cluster." \
        "Set restore.enabled to restore it, or delete the key cluster-id to start an empty one."
      has_explained=true
    fi
    if [ -z "$token" ]; then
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
