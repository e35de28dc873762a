# Three nginx gateways with one configuration. Needs the image from `make image-nginx`.
#
#   test -s dist/container/.env || (umask 077; echo "GATESYNC_SECRET=$(bin/gatesync secret new)" > dist/container/.env)
#   docker compose -f dist/container/compose.yaml up -d --wait
#   echo 'server { listen 80; return 200 hello; }' | docker compose -f dist/container/compose.yaml exec -T gw1 \
#     sh -c 'cat > /etc/nginx/conf.d/default.conf && gatesync wait'
#   curl -w '\n' localhost:8081 localhost:8082 localhost:8083
#
# For the status page on http://localhost:7947, first choose its password:
#
#   export GATESYNC_HTTP_TOKEN=$(openssl rand -hex 16)
name: gatesync # delete this line for docker-compose 1, which knows neither it nor --wait

x-gateway: &gateway
  image: gatesync-nginx:1.8.0-dev
  restart: unless-stopped
  environment:
    # The same for all: one node of the list creates the cluster, and the others join it.
    GATESYNC_JOIN: gw1,gw2,gw3
    GATESYNC_SECRET: ${GATESYNC_SECRET:?make one with gatesync secret new}
    # A restart replaces an edit that the check has refused, and saves it as a copy.
    GATESYNC_CLUSTER_WINS: "true"
    # Checks each change with nginx -t, reloads nginx, and asks its sites.
    GATESYNC_GATEWAY: nginx
    # A container that has had the files also starts nginx while the others are gone.
    GATESYNC_READY_WITHOUT_QUORUM: always
    GATESYNC_HTTP: 0.0.0.0:7947
    GATESYNC_HTTP_TOKEN: ${GATESYNC_HTTP_TOKEN:-}
  # Healthy means that the node is ready, and that nginx has a worker.
  healthcheck:
    test: "wget -q -T 3 -O /dev/null http://127.0.0.1:7947/readyz && grep -qs '^nginx: worker' /proc/[0-9]*/cmdline"
    interval: 5s
    timeout: 5s
    start_period: 5m
  # nginx starts when its tree is complete. The container ends when either program does.
  command:
    - sh
    - -c
    - |
      rm -f /run/nginx.pid
      {
        until wget -q -T 3 -O /dev/null http://127.0.0.1:7947/readyz; do sleep 1; done
        nginx -g 'daemon off;'
        kill $$$$
      } &
      exec gatesync up

services:
  gw1:
    <<: *gateway
    hostname: gw1
    ports: ["127.0.0.1:8081:80", "127.0.0.1:7947:7947"]
    volumes: ["node1:/var/lib/gatesync", "nginx1:/etc/nginx"]
  gw2:
    <<: *gateway
    hostname: gw2
    ports: ["127.0.0.1:8082:80"]
    volumes: ["node2:/var/lib/gatesync", "nginx2:/etc/nginx"]
  gw3:
    <<: *gateway
    hostname: gw3
    ports: ["127.0.0.1:8083:80"]
    volumes: ["node3:/var/lib/gatesync", "nginx3:/etc/nginx"]

volumes: {node1: , node2: , node3: , nginx1: , nginx2: , nginx3: }
