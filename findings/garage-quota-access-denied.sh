#!/usr/bin/env bash
# Garage 2.2.0 reports a full bucket with the status and the error code of a missing permission.
#
# Expected: an upload beyond a bucket's quota gets an error code of its own, so that a client can tell
#           a full bucket from a wrong key.
# Seen:     both uploads get 403 and AccessDenied. Only the text of the message differs.
set -euo pipefail
work=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null; wait; rm -rf "$work"' EXIT
cd "$work"
micromamba create -q -y -p "$work/env" -c conda-forge garage=2.2.0 >/dev/null
python3 -m venv venv
venv/bin/pip install -q --disable-pip-version-check minio==7.2.15
read -r rpc s3 < <(python3 -c 'import socket
print(*(one.getsockname()[1] for one in [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]))')
cat >garage.toml <<END
metadata_dir = "$work/meta"
data_dir = "$work/data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:$rpc"
rpc_public_addr = "127.0.0.1:$rpc"
rpc_secret = "$(printf '%064d' 1)"
[s3_api]
s3_region = "garage"
api_bind_addr = "127.0.0.1:$s3"
END
garage() { env/bin/garage -c garage.toml "$@" 2>/dev/null; }
env/bin/garage -c garage.toml server >log 2>&1 &
server=$!
for _ in $(seq 60); do garage status >/dev/null && break; sleep 1; done
key=GK$(printf '%024d' 1) secret=$(printf '%064d' 2)
{
  garage layout assign -z a -c 1G "$(garage node id -q | cut -d @ -f 1)"
  garage layout apply --version 1
  garage key import --yes "$key" "$secret"
  garage bucket create full
  garage bucket allow --read --write full --key "$key"
  garage bucket set-quotas full --max-size 1KiB
  garage bucket create closed
  garage bucket allow --read closed --key "$key"
} >/dev/null
seen=$(venv/bin/python - "$s3" "$key" "$secret" <<'END'
import io, sys, minio
client = minio.Minio(f"127.0.0.1:{sys.argv[1]}", *sys.argv[2:], secure=False, region="garage")
for bucket in "full", "closed":
    try:
        client.put_object(bucket, "object", io.BytesIO(bytes(4096)), 4096)
    except minio.S3Error as error:
        print(bucket, error.response.status, error.code, "quota is reached" in error.message)
END
)
echo "$seen"
[ "$seen" = $'full 403 AccessDenied True\nclosed 403 AccessDenied False' ]
