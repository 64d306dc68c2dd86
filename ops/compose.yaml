# Three nodes on one machine, for a try. Keep both values, since each later `up` needs them:
#
#   export CLUSTER_SECRET=$(openssl rand -hex 32) ROOT_PASSWORD=...
#   docker compose -f ops/compose.yaml up
#   psql 'host=127.0.0.1 port=7432 user=root dbname=postgres sslmode=require'       the console: https://localhost:7480
name: quorate

x-cluster: &cluster
  QUORATE_MEMBERS: n1,n2,n3
  QUORATE_CLUSTER_SECRET: /run/secrets/cluster

x-quorate: &quorate
  build: { context: .., dockerfile: ops/Dockerfile }
  secrets: [cluster]

x-node: &node
  <<: *quorate
  restart: unless-stopped
  stop_grace_period: 1m
  environment:
    <<: *cluster
    QUORATE_SQL_ADDR: 0.0.0.0:7432
    QUORATE_HTTP_ADDR: 0.0.0.0:7480
    # The three nodes share one machine.
    QUORATE_MAX_MEMORY: ${QUORATE_MAX_MEMORY:-2GiB}

services:
  n1:
    <<: *node
    command: [start, /data, --advertise, n1]
    ports: ["127.0.0.1:7432:7432", "127.0.0.1:7480:7480"]
    volumes: ["n1:/data"]
  n2:
    <<: *node
    command: [start, /data, --advertise, n2]
    ports: ["127.0.0.1:7442:7432", "127.0.0.1:7481:7480"]
    volumes: ["n2:/data"]
  n3:
    <<: *node
    command: [start, /data, --advertise, n3]
    ports: ["127.0.0.1:7452:7432", "127.0.0.1:7482:7480"]
    volumes: ["n3:/data"]
  # Forms the cluster and ends. It changes nothing in a cluster that exists.
  init:
    <<: *quorate
    restart: on-failure
    command: [cluster, init]
    environment:
      <<: *cluster
      QUORATE_ROOT_PASSWORD: ${ROOT_PASSWORD:?set the password of root}

secrets:
  cluster: { environment: CLUSTER_SECRET }

volumes: { n1: {}, n2: {}, n3: {} }
