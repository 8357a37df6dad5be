# The server's container. It outlives a node that has left the cluster. Otherwise Kubernetes would
# kill the `cluster leave` that runs in it, and restart a server that can never start again.
set -eu

removed=$ESTAFETTE_DATA/cluster/removed

# Runs a command, passes signals on to it, and returns its exit status.
supervise() {
  "$@" &
  child=$!
  trap 'stopping=true; kill -TERM $child' TERM
  trap 'kill -HUP $child' HUP
  # A signal interrupts `wait`.
  while kill -0 $child 2>/dev/null; do wait $child || true; done
  wait $child
}

stopping=false
trap 'exit 143' TERM
if [ ! -e "$removed" ]; then
  status=0
  supervise estafette serve --config /run/estafette/estafette.toml || status=$?
  if $stopping || [ ! -e "$removed" ]; then exit $status; fi
fi
echo "This node has left the cluster. Lower replicas, and delete the volume claim of this pod."
echo "To join as a new node instead, delete the claim and the pod."
supervise sleep infinity || true
