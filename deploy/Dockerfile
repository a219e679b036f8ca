# In the root of the repository: docker build -f deploy/Dockerfile -t weensydb .
FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -pgo=deploy/release.pgo -ldflags="-s -w" -o /out/weensydb ./cmd/weensydb && mkdir /out/data

FROM scratch
COPY --from=build /out/weensydb /weensydb
# The archiver verifies S3 with these.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
VOLUME /data
# These addresses are reachable from outside the container, so the server refuses to start
# until WEENSYDB_AUTH_FILE, WEENSYDB_TLS_CLIENT_CA or WEENSYDB_INSECURE is set.
ENV WEENSYDB_DIR=/data/db WEENSYDB_WEENSY=:6162 WEENSYDB_MEMCACHE=:11211 WEENSYDB_HTTP=:6163
EXPOSE 6162 6163 11211
ENTRYPOINT ["/weensydb"]
CMD ["serve"]
