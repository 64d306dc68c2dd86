# Three nodes on one machine, for a try: ROOT_PASSWORD=... docker compose -f ops/compose.yaml up
#
#   psql 'host=127.0.0.1 port=7432 user=root dbname=postgres sslmode=require'       the console: https://localhost:7480
name: quorate

x-node: &node
  build: { context: .., dockerfile: ops/Dockerfile }
  entrypoint: [quorate-member]
  restart: unless-stopped
  stop_grace_period: 1m
  environment:
    ROOT_PASSWORD: ${ROOT_PASSWORD:?set the password of root}
    # The three nodes share one machine.
    QUORATE_MAX_MEMORY: ${QUORATE_MAX_MEMORY:-2GiB}
    QUORATE_SQL_ADDR: 0.0.0.0:7432
    QUORATE_HTTP_ADDR: 0.0.0.0:7480

# Nodes remember each other's addresses, so these must not change.
services:
  n1:
    <<: *node
    command: ["1", --advertise, 172.28.74.11]
    networks: { default: { ipv4_address: 172.28.74.11 } }
    ports: ["127.0.0.1:7432:7432", "127.0.0.1:7480:7480"]
    volumes: ["n1:/data", "tokens:/tokens"]
  n2:
    <<: *node
    command: ["2", --advertise, 172.28.74.12]
    networks: { default: { ipv4_address: 172.28.74.12 } }
    ports: ["127.0.0.1:7442:7432", "127.0.0.1:7481:7480"]
    volumes: ["n2:/data", "tokens:/tokens"]
  n3:
    <<: *node
    command: ["3", --advertise, 172.28.74.13]
    networks: { default: { ipv4_address: 172.28.74.13 } }
    ports: ["127.0.0.1:7452:7432", "127.0.0.1:7482:7480"]
    volumes: ["n3:/data", "tokens:/tokens"]

networks:
  default:
    ipam: { config: [{ subnet: 172.28.74.0/24 }] }

volumes: { n1: {}, n2: {}, n3: {}, tokens: {} }
