# From the root of the repository: docker build --file node/dist/container/Dockerfile --tag samira:0.3.0 .

FROM docker.io/library/rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/target \
    cargo xtask image --out /image

FROM scratch
COPY --from=build /image/root /
COPY --from=build --chown=65532:65532 /image/state /var/lib
USER 65532:65532
WORKDIR /var/lib/samira
VOLUME /var/lib/samira
# Only the volume is writable, and a restore decrypts its backup into a temporary file.
ENV TMPDIR=/var/lib/samira
# The server can make a subdirectory private, whoever owns the volume.
ENV PATH=/usr/bin \
    SAMIRA_DATA_DIR=/var/lib/samira/data \
    SAMIRA_ADMIN_HTTP=0.0.0.0:9555 \
    SAMIRA_WEB_MDNS=false
EXPOSE 5555/tcp 5555/udp 9555/tcp
HEALTHCHECK --interval=5s --timeout=5s --start-period=1m CMD ["samira-node", "ready"]
ENTRYPOINT ["samira-node"]
LABEL org.opencontainers.image.title=Samira org.opencontainers.image.licenses="MIT OR Apache-2.0"
