# nginx gateways with one configuration, each with gatesync as a sidecar. Needs Kubernetes 1.29
# or later, and the image from `make image-nginx`. docs/kubernetes.md explains it.
#
#   kubectl create secret generic gatesync --from-literal=secret="$(gatesync secret new)"
#   kubectl apply -f kubernetes.yaml
apiVersion: v1
kind: Service
metadata:
  name: gateway-nodes
spec:
  # The addresses by which nodes find each other, also while they are not ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: gateway}
  ports:
    - {name: gatesync, port: 7946}
---
apiVersion: v1
kind: Service
metadata:
  name: gateway
spec:
  selector: {app: gateway}
  ports:
    - {name: http, port: 80}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gateway
spec:
  maxUnavailable: 1 # the others are a majority
  selector:
    matchLabels: {app: gateway}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gateway
spec:
  serviceName: gateway-nodes
  replicas: 3
  # A pod alone has no quorum and does not become ready, so the others must not wait for it.
  podManagementPolicy: Parallel
  # An updated pod gets its vote back before the next one stops.
  minReadySeconds: 10
  # At 0 replicas the files exist only on these volumes.
  persistentVolumeClaimRetentionPolicy: {whenScaled: Retain, whenDeleted: Retain}
  selector:
    matchLabels: {app: gateway}
  template:
    metadata:
      labels: {app: gateway}
      annotations:
        kubectl.kubernetes.io/default-container: gatesync # only it can edit the files and ask the daemon
    spec:
      securityContext:
        seccompProfile: {type: RuntimeDefault}
      automountServiceAccountToken: false
      shareProcessNamespace: true # gatesync signals nginx, and watches its workers
      # Time for nginx to finish its requests, and then for gatesync to leave the cluster.
      terminationGracePeriodSeconds: 120
      affinity:
        podAntiAffinity:
          # Not required, so that there can be more pods than machines.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: gateway}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: gateway}
      initContainers:
        # A new cluster begins with the files of the gateway's image. In an existing one they are replaced.
        - name: first-files
          image: gatesync-nginx:1.8.0-dev
          command:
            - sh
            - -ec
            - |
              if [ -d /node/conf ]; then
                echo "This volume was made by the manifest of 0.4.0 or earlier: see CHANGELOG.md, under Upgrade from 0.4.0" >&2
                exit 1
              fi
              [ -d /node/nginx ] || { rm -rf /node/new; cp -a /etc/nginx /node/new; mv /node/new /node/nginx; }
          volumeMounts:
            - {name: node, mountPath: /node}
        - name: gatesync
          image: gatesync-nginx:1.8.0-dev
          restartPolicy: Always # a sidecar starts before nginx, and stops after it
          # nginx's container cannot reach the daemon. It asks with a file for the end of a refused edit.
          command:
            - sh
            - -c
            - |
              while sleep 1; do
                if [ -e /run/restore-wanted ]; then gatesync restore; rm -f /run/restore-wanted; fi
              done &
              exec gatesync up
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # Empty unless Kubernetes copies this label from the machine to the pod.
            - name: GATESYNC_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # The list stays the same for any number of replicas.
            - {name: GATESYNC_JOIN, value: "gateway-0.gateway-nodes,gateway-1.gateway-nodes,gateway-2.gateway-nodes"}
            - {name: GATESYNC_ADVERTISE, value: "$(POD).gateway-nodes:7946"}
            - {name: GATESYNC_SECRET_FILE, value: /etc/gatesync/secret}
            # Checks each change with nginx -t, reloads nginx, and asks its sites.
            - {name: GATESYNC_GATEWAY, value: nginx}
            - {name: GATESYNC_HTTP, value: "0.0.0.0:7947"}
            - {name: GATESYNC_CLUSTER_WINS, value: "true"}
            - {name: GATESYNC_LEAVE_ON_STOP, value: "true"}
            # A Service has no fallback, so a pod with files stays in it when the others are gone.
            - {name: GATESYNC_READY_WITHOUT_QUORUM, value: always}
          ports:
            - {name: gatesync, containerPort: 7946}
            - {name: status, containerPort: 7947}
          # nginx starts when the tree is complete. A restart would not bring a quorum or the files
          # any sooner, so this waits for a day.
          startupProbe:
            httpGet: {path: /readyz, port: status}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          # A gateway that is down or has old files gets no traffic. The query says how long a Service needs to follow.
          readinessProbe:
            httpGet: {path: "/serving?out=11s&in=7s", port: status}
            periodSeconds: 2
            timeoutSeconds: 3
          livenessProbe:
            httpGet: {path: /healthz, port: status}
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 50m, memory: 128Mi}
          # The root file system is writable, because nginx -t creates cache directories and opens logs.
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
              add: [CHOWN, DAC_OVERRIDE, FOWNER, NET_BIND_SERVICE] # Pod Security's baseline allows these
          volumeMounts:
            - {name: node, mountPath: /var/lib/gatesync, subPath: data}
            - {name: node, mountPath: /etc/nginx, subPath: nginx}
            - {name: scratch, mountPath: /run, subPath: run} # nginx's pid file
            - {name: secret, mountPath: /etc/gatesync, readOnly: true}
      containers:
        - name: nginx
          image: gatesync-nginx:1.8.0-dev
          ports:
            - {name: http, containerPort: 80}
          # An edit that the check has refused is still on this volume, and must not keep nginx from starting.
          # SIGQUIT lets nginx finish its requests.
          command:
            - sh
            - -c
            - |
              until nginx -t -q; do : > /run/restore-wanted; sleep 3; done
              nginx -g 'daemon off;' &
              trap 'kill -QUIT $!; wait $!; exit $?' TERM
              wait $!
          # The Service needs a moment to stop sending requests. The first pod stops last, so that it
          # keeps the last vote when all pods stop, and any number of pods can start again.
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, 'case $HOSTNAME in *-0) sleep 35 ;; *) sleep 5 ;; esac']
          readinessProbe:
            tcpSocket: {port: http}
            periodSeconds: 5
          # Do not add FOWNER or SYS_PTRACE. A process with all of the sidecar's capabilities can read its keys through /proc.
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
              add: [CHOWN, DAC_OVERRIDE, KILL, NET_BIND_SERVICE, SETGID, SETUID]
          volumeMounts:
            - {name: node, mountPath: /etc/nginx, subPath: nginx, readOnly: true}
            - {name: scratch, mountPath: /run, subPath: run}
      volumes:
        - name: scratch
          emptyDir: {}
        - name: secret
          secret: {secretName: gatesync, defaultMode: 0400}
  volumeClaimTemplates:
    - metadata:
        name: node
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 2Gi}
