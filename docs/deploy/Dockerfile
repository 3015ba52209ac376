# Gateway image. Build it from the repository root:
#   docker build --file docs/deploy/Dockerfile --build-arg HUNDI_BUILD=$(git rev-parse --short=8 HEAD) --tag hundi-gateway .
# The build needs no secrets and the image contains none. compose.yml runs two gateways; compose.phones.yml mounts the
# web wallet, which is not included.
FROM rust:1.100-slim-bookworm AS build
WORKDIR /source
COPY Cargo.toml Cargo.lock ./
COPY ledger ledger
COPY transports transports
COPY node node
COPY settlement-gateway settlement-gateway
# Not built, but Cargo needs every workspace member to be present.
COPY testnet testnet
COPY docs/deploy docs/deploy
# The build's name in --version.
ARG HUNDI_BUILD
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/source/target \
    cargo build --release --locked --package hundi-gateway --features otel \
    && cp target/release/hundi-gateway /usr/local/bin/ \
    && bash testnet/notices.sh "$(rustc --print host-tuple)" --package hundi-gateway --features otel >/third-party-notices.txt

FROM debian:bookworm-slim
# compose.yml mounts the gateways' shared files at /run/bank and /run/password.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates fonts-noto-core && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 10001 hundi \
    && useradd --uid 10001 --gid 10001 --no-create-home --home-dir /var/lib/hundi-gateway --shell /usr/sbin/nologin hundi \
    && install --directory --owner hundi --group hundi --mode 700 /var/lib/hundi-gateway /run/bank /run/password
COPY --from=build /usr/local/bin/hundi-gateway /usr/local/bin/
COPY --from=build /third-party-notices.txt /usr/share/doc/hundi-gateway/
USER 10001:10001
WORKDIR /var/lib/hundi-gateway
VOLUME /var/lib/hundi-gateway
# docs/deploy/gateway.toml lists all settings. The admin API is reachable only inside the container.
ENV HUNDI_GATEWAY_DIR=/var/lib/hundi-gateway \
    HUNDI_GATEWAY_LISTEN=0.0.0.0:4001 \
    HUNDI_GATEWAY_API=127.0.0.1:8080 \
    HUNDI_GATEWAY_MONITORING=0.0.0.0:8081 \
    HUNDI_GATEWAY_LOG_FORMAT=json
EXPOSE 4001 8081
# This checks readiness, which fails while a long journal is replayed. Use /health for liveness probes that restart the
# container. Bash's /dev/tcp avoids installing an HTTP client.
HEALTHCHECK --interval=5s --timeout=5s --start-period=10m CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8081 && printf 'GET /ready HTTP/1.0\\r\\n\\r\\n' >&3 && read -r _ status _ <&3 && [ \"$status\" = 200 ]"]
ENTRYPOINT ["hundi-gateway"]
CMD ["run"]
