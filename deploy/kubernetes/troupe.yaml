# Rendered from the Helm chart in deploy/kubernetes/troupe with its default values. docs/kubernetes.md explains how to install it.
# Written by .ci/package/manifests --write
---
# Maintenance stops one node at a time, so that a majority stays.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: troupe
  labels:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
    app.kubernetes.io/version: "0.7.0"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: troupe
      app.kubernetes.io/instance: troupe
---
# A pod that stops reads from its StatefulSet whether it returns.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: troupe
  labels:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
    app.kubernetes.io/version: "0.7.0"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: troupe
  labels:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
    app.kubernetes.io/version: "0.7.0"
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [troupe]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: troupe
  labels:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
    app.kubernetes.io/version: "0.7.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: troupe
subjects:
  - kind: ServiceAccount
    name: troupe
    namespace: default
---
# For people and clients
apiVersion: v1
kind: Service
metadata:
  name: troupe
  labels:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
    app.kubernetes.io/version: "0.7.0"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
  ports:
    - name: http
      port: 7500
      targetPort: http
---
# For the nodes: DNS returns the addresses of all pods, also of those that are starting.
apiVersion: v1
kind: Service
metadata:
  name: troupe-nodes
  labels:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
    app.kubernetes.io/version: "0.7.0"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
  ports:
    - name: nodes
      port: 7501
      targetPort: nodes
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: troupe
  labels:
    app.kubernetes.io/name: troupe
    app.kubernetes.io/instance: troupe
    app.kubernetes.io/version: "0.7.0"
spec:
  replicas: 3
  serviceName: troupe-nodes
  # New nodes wait for each other.
  podManagementPolicy: Parallel
  # After a restart, a node first catches up.
  minReadySeconds: 10
  # Scaling to 0 stops the cluster and must keep its data.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: troupe
      app.kubernetes.io/instance: troupe
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: troupe
        app.kubernetes.io/name: troupe
        app.kubernetes.io/version: 0.7.0
      annotations:
        troupe/cluster.toml: |
          [upstream]
          sandbox_proxy = true
    spec:
      serviceAccountName: troupe
      # Variables such as TROUPE_PORT of the service would look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Otherwise Kubernetes would make the keys in the data folder readable for the group at each start, and the node would refuse them.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Processes that MCP servers leave behind need a parent that reaps them.
      shareProcessNamespace: true
      # endpointRemovalSeconds, then up to 50 s to leave the cluster, and stopSeconds
      terminationGracePeriodSeconds: 95
      affinity:
        # Not a second spread constraint: the scheduler would ignore both on machines without a zone.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: troupe
                    app.kubernetes.io/instance: troupe
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: troupe
              app.kubernetes.io/instance: troupe
      containers:
        - name: troupe
          image: "troupe:0.7.0"
          imagePullPolicy: IfNotPresent
          env:
            - name: TROUPE_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # Kubernetes 1.35 and newer copy this label from the machine to the pod. Without the label, the node has no zone.
            - name: TROUPE_NODE_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: HOME
              value: /var/lib/troupe
            - name: TROUPE_DATA
              value: /var/lib/troupe
            - name: TROUPE_CONFIG
              value: /etc/troupe/settings/cluster.toml
            - name: TROUPE_EDGE_LISTEN
              value: "0.0.0.0:7500"
            - name: TROUPE_EDGE_HOSTS_ALLOWED
              value: troupe,troupe.default,troupe.default.svc,troupe.default.svc.cluster.local
            - name: TROUPE_CLUSTER_LISTEN
              value: "0.0.0.0:7501"
            # A name, because a pod has another address after each start
            - name: TROUPE_CLUSTER_ADVERTISE
              value: $(TROUPE_NODE_NAME).troupe-nodes.default.svc:7501
            - name: TROUPE_CLUSTER_DISCOVERY
              value: troupe-nodes.default.svc:7501
            - name: TROUPE_CLUSTER_JOIN_SECRET_FILE
              value: /etc/troupe/join/secret
            - name: TROUPE_CLUSTER_INITIAL_NODES
              value: "3"
          ports:
            - name: http
              containerPort: 7500
            - name: nodes
              containerPort: 7501
          # A new node answers only when it has a cluster, for which it may have to wait.
          startupProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 450
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              exec:
                # While load balancers notice, the node serves as before. Then it leaves the cluster if the StatefulSet was scaled down;
                # otherwise it hands over its work when it gets SIGTERM.
                command: [sh, -c, "sleep 5; exec troupe node leave --statefulset troupe"]
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/troupe
            # For --allow-write, which refuses paths in the data folder. A second claim could not be added by an upgrade.
            - name: data
              subPath: server-files
              mountPath: /var/lib/troupe-files
            - name: temporary
              mountPath: /tmp
            - name: cluster-toml
              mountPath: /etc/troupe/settings
              readOnly: true
            - name: join
              mountPath: /etc/troupe/join
              readOnly: true
      volumes:
        - name: temporary
          emptyDir: {}
        - name: cluster-toml
          downwardAPI:
            items:
              - path: cluster.toml
                fieldRef:
                  fieldPath: metadata.annotations['troupe/cluster.toml']
        - name: join
          secret:
            secretName: troupe-join
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
