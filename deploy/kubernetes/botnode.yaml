# Three nodes with TLS between them. Run `kubectl apply -f botnode.yaml`, and put the bot's token in a file named
# `token`. When the pods are running, run these commands once:
#
#     kubectl exec botnode-0 -- /botnode init
#     kubectl exec -i botnode-0 -- /botnode bot-token set < token
#     kubectl exec botnode-0 -- /botnode join-token create > join-token
#     kubectl create secret generic botnode-join --from-file=join-token
#     kubectl exec botnode-0 -- /botnode wait --for nodes=3 --timeout 5m
#     kubectl delete secret botnode-join
#
# docs/install.md has the rest.
apiVersion: v1
kind: Service
metadata:
  name: botnode
  labels: {app.kubernetes.io/name: botnode}
spec:
  clusterIP: None
  # Nodes must resolve each other's names before they can become ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: botnode}
  ports:
    - {name: cluster, port: 7101}
    - {name: gossip, port: 7101, protocol: UDP}
    - {name: metrics, port: 9101}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: botnode
  labels: {app.kubernetes.io/name: botnode}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app.kubernetes.io/name: botnode}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: botnode
  labels: {app.kubernetes.io/name: botnode}
spec:
  serviceName: botnode
  replicas: 3
  # With OrderedReady, the first pod would wait forever for a quorum, and the others would never start.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app.kubernetes.io/name: botnode}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: botnode}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9101"}
    spec:
      # A stopping node hands over its shards within 5 s. Without a quorum, it gives up after 25 s.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      # Service links add variables (APP_PORT for a service named `app`) that may clash with your bot's settings.
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      # Prefer separate machines, so that one failure stops only one node. A single machine still works.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app.kubernetes.io/name: botnode}}}}
      containers:
        - name: botnode
          image: botnode
          imagePullPolicy: IfNotPresent
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: BOTNODE_ID, value: $(POD_NAME)}
            - {name: BOTNODE_CLUSTER_ADDR, value: "0.0.0.0:7101"}
            # Advertise a DNS name, because the pod's IP address changes with each restart.
            - {name: BOTNODE_ADVERTISE_ADDR, value: "$(POD_NAME).botnode:7101"}
            - {name: BOTNODE_JOIN, value: "botnode-0.botnode:7101,botnode-1.botnode:7101,botnode-2.botnode:7101"}
            - {name: BOTNODE_JOIN_TOKEN_FILE, value: /run/botnode/join-token}
            - {name: BOTNODE_METRICS_ADDR, value: "0.0.0.0:9101"}
            - {name: BOTNODE_BUILTIN, value: ping}
          ports:
            - {name: cluster, containerPort: 7101}
            - {name: gossip, containerPort: 7101, protocol: UDP}
            - {name: metrics, containerPort: 9101}
          # The metrics port also serves the probes, without a token. /livez succeeds even without a quorum.
          livenessProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 3}
          # A node adapts to its memory limit (docs/sizing.md#memory-and-disk-limits).
          resources: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 1Gi}}
          securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: join, mountPath: /run/botnode, readOnly: true}
      volumes:
        # The secret exists only while nodes join. It is optional so that pods can start without it.
        - {name: join, secret: {secretName: botnode-join, optional: true, defaultMode: 0440}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
