# A demo cluster of three containers:
#
#   docker compose -f deploy/compose.yaml up --build
#   docker compose -f deploy/compose.yaml exec node1 estafette cluster status
#
# The passwords are in the log of node1. Node N is published on 127.0.0.N, with 10000 added to each
# port (25 becomes 10025). The mesh port, 7400, is not published.
name: estafette

x-node: &node
  image: estafette
  build: { context: .., dockerfile: deploy/Containerfile }
  restart: unless-stopped
  # Allow for sessions.stop_delay and sessions.drain_timeout, and for closing the store.
  stop_grace_period: 60s

# Writes a join token for a node that has not joined yet, using the control socket of node1. The
# first call also creates the cluster.
x-admit: &admit
  image: estafette
  user: root
  entrypoint: ["/bin/sh", "-ceu"]
  command:
    - |
      umask 022
      cd /var/lib/estafette
      if [ -e cluster/identity.json ] || [ -e node/cluster/identity.json ]; then exit 0; fi
      if [ -e /node1/cluster/identity.json ]; then what=token; else what=init; fi
      cd /tokens
      until estafette cluster $$what --data /node1 >part; do sleep 1; done
      mv part $$NAME

# Joins the cluster if necessary, and starts the server. An interrupted join resumes with the key in
# the data directory, and gets the same node ID.
x-member: &member
  <<: *node
  entrypoint: ["/bin/sh", "-ceu"]
  command:
    - |
      cd /var/lib/estafette
      # Version 0.1.0 of this file kept the data in a subdirectory.
      if [ -d node ]; then
        find node -mindepth 1 -maxdepth 1 -exec mv -t . {} +
        rmdir node
      fi
      if [ ! -e cluster/identity.json ]; then
        estafette cluster join "$$(cat /tokens/$$NAME)" --config /etc/estafette.toml
      fi
      exec estafette serve --config /etc/estafette.toml

services:
  node1:
    <<: *node
    command: ["serve", "--config", "/etc/estafette.toml", "--demo"]
    hostname: node1
    configs: [{ source: node1, target: /etc/estafette.toml }]
    volumes: ["node1:/var/lib/estafette"]
    ports: ["127.0.0.1:10025:25", "127.0.0.1:10587:587", "127.0.0.1:10465:465", "127.0.0.1:10143:143", "127.0.0.1:10993:993", "127.0.0.1:10110:110", "127.0.0.1:10995:995", "127.0.0.1:14190:4190", "127.0.0.1:10443:443"]

  admit2:
    <<: *admit
    depends_on: { node1: { condition: service_started } }
    environment: { NAME: node2 }
    volumes: ["node1:/node1", "node2:/var/lib/estafette", "tokens:/tokens"]

  node2:
    <<: *member
    depends_on: { admit2: { condition: service_completed_successfully } }
    hostname: node2
    environment: { NAME: node2 }
    configs: [{ source: node2, target: /etc/estafette.toml }]
    volumes: ["node2:/var/lib/estafette", "tokens:/tokens:ro"]
    ports: ["127.0.0.2:10025:25", "127.0.0.2:10587:587", "127.0.0.2:10465:465", "127.0.0.2:10143:143", "127.0.0.2:10993:993", "127.0.0.2:10110:110", "127.0.0.2:10995:995", "127.0.0.2:14190:4190", "127.0.0.2:10443:443"]

  # Creating a token needs a quorum, so this retries until node1 and node2 are both up.
  admit3:
    <<: *admit
    depends_on: { node1: { condition: service_started }, node2: { condition: service_started } }
    environment: { NAME: node3 }
    volumes: ["node1:/node1", "node3:/var/lib/estafette", "tokens:/tokens"]

  node3:
    <<: *member
    depends_on: { admit3: { condition: service_completed_successfully } }
    hostname: node3
    environment: { NAME: node3 }
    configs: [{ source: node3, target: /etc/estafette.toml }]
    volumes: ["node3:/var/lib/estafette", "tokens:/tokens:ro"]
    ports: ["127.0.0.3:10025:25", "127.0.0.3:10587:587", "127.0.0.3:10465:465", "127.0.0.3:10143:143", "127.0.0.3:10993:993", "127.0.0.3:10110:110", "127.0.0.3:10995:995", "127.0.0.3:14190:4190", "127.0.0.3:10443:443"]

configs:
  # With --demo, listeners that are not configured here bind to loopback only.
  node1:
    content: |
      [cluster]
      listen = "0.0.0.0:7400"
      advertise = "node1:7400"
      zone = "node1"
      [listen]
      smtp = ["0.0.0.0:25"]
      submission = ["0.0.0.0:587"]
      submissions = ["0.0.0.0:465"]
      imap = ["0.0.0.0:143"]
      imaps = ["0.0.0.0:993"]
      pop3 = ["0.0.0.0:110"]
      pop3s = ["0.0.0.0:995"]
      managesieve = ["0.0.0.0:4190"]
      https = ["0.0.0.0:443"]
  node2: { content: "[cluster]\nlisten = \"0.0.0.0:7400\"\nadvertise = \"node2:7400\"\nzone = \"node2\"\n[delivery]\ndirect = false\n" }
  node3: { content: "[cluster]\nlisten = \"0.0.0.0:7400\"\nadvertise = \"node3:7400\"\nzone = \"node3\"\n[delivery]\ndirect = false\n" }

volumes:
  node1:
  node2:
  node3:
  tokens:
