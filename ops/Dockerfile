# From the root of the repository: docker build -f ops/Dockerfile -t quorate .
FROM rust:1.95-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo build --release --locked --package quorate-cli

FROM debian:bookworm-slim
# The authorities that certify an S3 service, curl for the chart's rollouts, and sqlite3 for `quorate import`.
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates curl sqlite3 && rm -rf /var/lib/apt/lists/*
RUN groupadd --gid 7432 quorate && useradd --system --uid 7432 --gid 7432 quorate && install -d -o quorate -m 700 /data
COPY --from=build /source/target/release/quorate /usr/local/bin/
USER 7432:7432
VOLUME /data
EXPOSE 7432 7433/udp 7480
ENTRYPOINT ["quorate"]
CMD ["start", "/data", "--sql-addr", "0.0.0.0:7432", "--http-addr", "0.0.0.0:7480"]
