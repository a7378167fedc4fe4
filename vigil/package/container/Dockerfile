# An image with vigil-server and vigil-cli, which answers to the names in Redis' and
# Valkey's images. From the top of the repository:
#
#   docker build -f vigil/package/container/Dockerfile -t vigil .
FROM debian:12 AS build
RUN apt-get update && apt-get install -y --no-install-recommends dpkg-dev file
WORKDIR /src
COPY .ci .ci
RUN .ci/setup build
COPY . .
RUN cmake --preset release -DVIGIL_BUILD_EXAMPLES=OFF \
 && cmake --build build/release \
 && cpack --config build/release/CPackConfig.cmake -B /packages

# To skip the compilation: --build-context build=DIR, where DIR/packages has the Debian package.
FROM debian:12-slim
# Charts expect the user 999, which Redis' image has.
RUN groupadd --system --gid 999 vigil && useradd --system --uid 999 --gid 999 -d /data vigil \
 && install -d -o vigil -g vigil /data
RUN --mount=type=bind,from=build,source=/packages,target=/packages \
    apt-get update \
 && apt-get install -y --no-install-recommends /packages/vigil_*.deb redis-tools \
 && rm -rf /var/lib/apt/lists/* \
 && for name in redis-server redis-sentinel valkey-server valkey-sentinel; do \
      ln -s /usr/bin/vigil-server /usr/local/bin/$name; done \
 && ln -s /usr/bin/redis-cli /usr/local/bin/valkey-cli
COPY vigil/package/container/docker-entrypoint.sh /usr/local/bin/
# A number, because Kubernetes' runAsNonRoot refuses a name.
USER 999:999
WORKDIR /data
VOLUME /data
EXPOSE 6379 26379
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]
