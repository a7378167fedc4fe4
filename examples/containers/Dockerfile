# An image with vigil-server and vigil-cli. No test builds it. From the top of the repository:
#
#   docker build -f examples/containers/Dockerfile -t vigil .
FROM debian:12 AS build
RUN apt-get update && apt-get install -y --no-install-recommends dpkg-dev file
WORKDIR /src
COPY .ci .ci
RUN .ci/setup build
COPY . .
# With shared libraries, the package depends on what the programs need to run.
RUN cmake --preset release -DBUILD_SHARED_LIBS=ON -DVIGIL_BUILD_EXAMPLES=OFF \
 && cmake --build build/release \
 && cd build/release && cpack

FROM debian:12-slim
RUN --mount=from=build,source=/src/build/release,target=/built \
    apt-get update \
 && apt-get install -y --no-install-recommends /built/libvigil-dev_*.deb redis-tools \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --system vigil && install -d -o vigil -g vigil /data
USER vigil
WORKDIR /data
VOLUME /data
EXPOSE 6379 26379
CMD ["vigil-server"]
