# Three Quorate nodes for development, without TLS, on 127.0.0.1. See docs/operations/containers.md.
#
#   docker compose up -d --wait
#   docker compose exec node1 quorate put hello world
#   curl http://127.0.0.1:7202/v1/keys/hello
name: quorate

x-node: &node
  image: quorate:0.23.0
  pull_policy: never  # node1 builds the image
  restart: unless-stopped
  stop_grace_period: 40s

x-environment: &environment
  QUORATE_CLUSTER: 1=node1:7101,2=node2:7101,3=node3:7101
  QUORATE_INSECURE: "true"  # no TLS, so the ports below are published on 127.0.0.1 only
  QUORATE_HTTP_API: "true"
  # Nodes advertise their addresses on the host. Inside the network, these routes replace them.
  QUORATE_HTTP_API_ROUTE: &routes 127.0.0.1:7001=node1:7001,127.0.0.1:7002=node2:7001,127.0.0.1:7003=node3:7001
  # For `docker compose exec node1 quorate`.
  QUORATE_ROUTE: *routes
  QUORATE_ENDPOINTS: node1:7001,node2:7001,node3:7001

services:
  node1:
    <<: *node
    build: .
    hostname: node1
    environment:
      <<: *environment
      QUORATE_ID: "1"
      QUORATE_ADVERTISE_CLIENT_ADDR: 127.0.0.1:7001
      QUORATE_ADVERTISE_HTTP_ADDR: 127.0.0.1:7201
      BOOTSTRAP_MARKER: /bootstrap/node1
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:7201:7201"]
    volumes: ["node1:/data", "bootstrap:/bootstrap"]

  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *environment
      QUORATE_ID: "2"
      QUORATE_ADVERTISE_CLIENT_ADDR: 127.0.0.1:7002
      QUORATE_ADVERTISE_HTTP_ADDR: 127.0.0.1:7202
      BOOTSTRAP_MARKER: /bootstrap/node2
    ports: ["127.0.0.1:7002:7001", "127.0.0.1:7202:7201"]
    volumes: ["node2:/data", "bootstrap:/bootstrap"]

  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *environment
      QUORATE_ID: "3"
      QUORATE_ADVERTISE_CLIENT_ADDR: 127.0.0.1:7003
      QUORATE_ADVERTISE_HTTP_ADDR: 127.0.0.1:7203
      BOOTSTRAP_MARKER: /bootstrap/node3
    ports: ["127.0.0.1:7003:7001", "127.0.0.1:7203:7201"]
    volumes: ["node3:/data", "bootstrap:/bootstrap"]

volumes:
  node1:
  node2:
  node3:
  # Records which nodes have started before, so that a node that lost its volume does not bootstrap again.
  bootstrap:
