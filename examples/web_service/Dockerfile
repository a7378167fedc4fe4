# An image with the example and vigil-cli. It keeps the compiler, for simplicity. No test builds it.
# From the top of the repository:
#
#   docker build -f examples/web_service/Dockerfile -t shop .
FROM debian:12
RUN apt-get update && apt-get install -y --no-install-recommends pkgconf libcpp-httplib-dev
WORKDIR /src
COPY .ci .ci
RUN .ci/setup build
COPY . .
RUN cmake --preset release \
 && cmake --build build/release --target web_service vigil-cli \
 && install -s build/release/examples/web_service build/release/bin/vigil-cli /usr/local/bin \
 && rm -r build
USER 999:999
EXPOSE 7001 8080
