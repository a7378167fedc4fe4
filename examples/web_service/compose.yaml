# Identical replicas of a service with a CacheNode: main.cc. In this folder:
#
#   export VIGIL_SECRET=$(openssl rand -hex 32) DATABASE_PASSWORD=$(openssl rand -hex 16)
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
      REGISTRY: "postgresql://shop@db/shop"  # The replicas find each other through this database.
      PGPASSWORD: ${DATABASE_PASSWORD:?choose a password for the database}
      VIGIL_SECRET: ${VIGIL_SECRET:?choose a secret of at least 16 characters}
      MAX_MEMORY_MIB: "256"
    ports: ["127.0.0.1::8080"]
    stop_grace_period: 30s  # More than CacheNodeOptions::close_timeout (20 s).
  # The rest is a stand-in for your database, and for the source of your data.
  db:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DATABASE_PASSWORD:?choose a password for the database}
  catalog:
    <<: *common
    command: [web_service, catalog]
