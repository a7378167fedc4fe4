# Identical replicas of a service with a CacheNode: main.cc. In this folder:
#
#   export VIGIL_SECRET=$(openssl rand -hex 32)
#   docker compose up --detach --scale shop=5
#   curl $(docker compose port --index 2 shop 8080)/product/42
#   curl --data '' $(docker compose port --index 4 shop 8080)/product/42
x-common: &common
  build: {context: ../.., dockerfile: examples/web_service/Dockerfile}
  restart: unless-stopped

services:
  shop:
    <<: *common
    command: [web_service, shop]
    deploy: {replicas: 3}
    environment:
      CATALOG: "http://catalog:8080"
      PEERS: "shop:7001"  # The name of a service resolves to the addresses of all its containers.
      VIGIL_SECRET: ${VIGIL_SECRET:?choose a secret of at least 16 characters}
      MAX_MEMORY_MIB: "256"
    ports: ["127.0.0.1::8080"]
    stop_grace_period: 30s  # More than CacheNodeOptions::close_timeout (20 s).
  # A stand-in for your database.
  catalog:
    <<: *common
    command: [web_service, catalog]
