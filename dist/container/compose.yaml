# Three nginx gateways with one configuration. Needs the image from `make image`.
#
#   (umask 077; echo "GATESYNC_SECRET=$(bin/gatesync secret new)" > dist/container/.env)
#   docker compose -f dist/container/compose.yaml up -d
#   docker compose -f dist/container/compose.yaml exec nginx1 sh -c \
#     'echo "server { listen 80; return 200 hello; }" > /etc/nginx/conf.d/default.conf'
#   curl -w '\n' localhost:8081 localhost:8082 localhost:8083
#
# For the status page on http://localhost:7947, first choose its password:
#
#   export GATESYNC_HTTP_TOKEN=$(openssl rand -hex 16)
name: gatesync # delete this line for docker-compose 1, which does not know it

x-gatesync: &gatesync
  image: gatesync:1.0.0
  restart: unless-stopped
  environment:
    # The same for all: one node of the list creates the cluster, and the others join it.
    GATESYNC_JOIN: gw1,gw2,gw3
    GATESYNC_SECRET: ${GATESYNC_SECRET:?make one with gatesync secret new}
    GATESYNC_CLUSTER_WINS: "true"
    GATESYNC_TREE: conf=/etc/nginx/conf.d,preset=nginx
    GATESYNC_HTTP: 0.0.0.0:7947
    GATESYNC_HTTP_TOKEN: ${GATESYNC_HTTP_TOKEN:-}

x-nginx: &nginx
  image: nginx:1.28-alpine
  restart: unless-stopped
  # nginx starts when its tree is complete. It reads its configuration when it is told to, so
  # this tells it after each change.
  command:
    - sh
    - -c
    - |
      until wget -q -T 3 -O /dev/null "http://$$SIDECAR:7947/readyz"; do sleep 1; done
      while sleep 1; do
        now=$$(ls -lR --full-time /etc/nginx/conf.d)
        [ "$$now" = "$$last" ] || nginx -s reload
        last=$$now
      done &
      exec nginx -g 'daemon off;'

services:
  gw1:
    <<: *gatesync
    hostname: gw1
    ports: ["127.0.0.1:7947:7947"]
    volumes: ["data1:/var/lib/gatesync", "conf1:/etc/nginx/conf.d"]
  gw2:
    <<: *gatesync
    hostname: gw2
    volumes: ["data2:/var/lib/gatesync", "conf2:/etc/nginx/conf.d"]
  gw3:
    <<: *gatesync
    hostname: gw3
    volumes: ["data3:/var/lib/gatesync", "conf3:/etc/nginx/conf.d"]

  nginx1:
    <<: *nginx
    environment: {SIDECAR: gw1}
    ports: ["127.0.0.1:8081:80"]
    volumes: [{type: volume, source: conf1, target: /etc/nginx/conf.d, volume: {nocopy: true}}]
  nginx2:
    <<: *nginx
    environment: {SIDECAR: gw2}
    ports: ["127.0.0.1:8082:80"]
    volumes: [{type: volume, source: conf2, target: /etc/nginx/conf.d, volume: {nocopy: true}}]
  nginx3:
    <<: *nginx
    environment: {SIDECAR: gw3}
    ports: ["127.0.0.1:8083:80"]
    volumes: [{type: volume, source: conf3, target: /etc/nginx/conf.d, volume: {nocopy: true}}]

volumes: {data1: , data2: , data3: , conf1: , conf2: , conf3: }
