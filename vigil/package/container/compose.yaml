# Three servers and three sentinels, for clients in the same network. No test runs it.
# In this folder:
#
#   export PASSWORD=$(openssl rand -hex 16)
#   docker compose up --detach
#   docker compose exec sentinel1 redis-cli -p 26379 sentinel get-master-addr-by-name main
x-common: &common
  build: {context: ../../.., dockerfile: vigil/package/container/Dockerfile}
  restart: unless-stopped
  stop_grace_period: 30s
  environment:
    REDISCLI_AUTH: ${PASSWORD:?choose a password of letters and digits}

# A container's address may change, so each server announces its name.
x-server: &server
  <<: *common
  entrypoint: vigil-server --appendonly yes --requirepass ${PASSWORD} --masterauth ${PASSWORD}

# A sentinel rewrites its file, so each has its own, which is made at its first start.
x-sentinel: &sentinel
  <<: *common
  command:
    - sh
    - -c
    - |
      [ -s sentinel.conf ] || cat > sentinel.conf <<END
      requirepass ${PASSWORD}
      sentinel resolve-hostnames yes
      sentinel monitor main server1 6379 2
      sentinel auth-pass main ${PASSWORD}
      sentinel down-after-milliseconds main 5000
      END
      exec vigil-server sentinel.conf --sentinel

services:
  server1:
    <<: *server
    command: --replica-announce-ip server1
    volumes: ["server1:/data"]
  server2:
    <<: *server
    command: --replica-announce-ip server2 --replicaof server1 6379
    volumes: ["server2:/data"]
  server3:
    <<: *server
    command: --replica-announce-ip server3 --replicaof server1 6379
    volumes: ["server3:/data"]
  sentinel1: {<<: *sentinel, volumes: ["sentinel1:/data"]}
  sentinel2: {<<: *sentinel, volumes: ["sentinel2:/data"]}
  sentinel3: {<<: *sentinel, volumes: ["sentinel3:/data"]}

volumes: {server1: {}, server2: {}, server3: {}, sentinel1: {}, sentinel2: {}, sentinel3: {}}
