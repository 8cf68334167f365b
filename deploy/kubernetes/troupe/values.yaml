# Number of nodes: 1, or 3 and more.
replicas: 3
# Number of new nodes that create the cluster together: more than half of the replicas at the first installation. Keep this value
# afterwards, also when you scale.
initialNodes: 3

image:
  repository: troupe
  # Empty: the version of this chart.
  tag: ""
  # Pins the image, such as sha256:0123…
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Secret with the key `secret`: the join secret that all nodes share. Empty: the chart creates one at the first installation. Set this value
# for tools that render the chart without access to the cluster, such as Argo CD: they would create a new secret at each deployment.
# To rotate the secret without a restart, put the new value into its first line and the old one into the second. Remove the second line
# two minutes later, when all pods have the new file.
joinSecret:
  existingSecret: ""

# Address at which people and clients reach the cluster, such as https://troupe.example.org
publicUrl: ""
# Further host names under which clients reach the nodes.
hosts: []
# Further settings in the format of cluster.toml. The chart itself sets node.name, node.zone, node.data, edge.listen, edge.hosts_allowed,
# and listen, advertise, discovery, join_secret_file and initial_nodes in [cluster]. It turns upstream.sandbox_proxy on, unless these
# settings or `env` have a value for it. Everyone who may read the pods can read the settings.
# A change restarts the nodes one by one. To change timings that must be the same on all nodes, scale to 0 first.
settings: ""
# Before an upgrade, a job reads the settings and variables with the new image. If they are invalid, the upgrade changes nothing.
# Set false where the job cannot run, for example if envFrom names a Secret that the same upgrade creates.
checkSettings: true
# Setup files by name, such as `servers.toml: |`, which the cluster applies at its start and when they change. See docs/setup.md.
# A change needs no restart, and reaches the pods in about a minute. Together at most 1 MiB.
setup: {}
# Remove servers, users, rules and other objects when they leave these files.
setupPrune: false
# Labels of all Troupe nodes, such as [gpu]. A server can require one. See docs/placement.md.
nodeLabels: []
# Further environment variables of the nodes, as in a pod.
env: []
envFrom: []

# Models that each pod downloads to its volume before its node starts: `standard` for the standard set, and names from `troupe model list`.
# The image has none. A pod does not start while a missing model cannot be downloaded.
models: []

# Further volumes and where they are mounted, as in a pod: Secrets with credentials of MCP servers, for example. Give a Secret
# `defaultMode: 0440`, because the nodes refuse key files that all users can read.
volumes: []
volumeMounts: []
# Further containers, as in a pod.
initContainers: []
sidecars: []

# Whether the nodes also listen on IPv6. Necessary in Kubernetes clusters without IPv4.
ipv6: false

service:
  type: ClusterIP
  port: 7500
  annotations: {}

# Lift the controller's limits on uploads and on the duration of requests with `annotations`. Encrypt connections here or at the gateway,
# not in the nodes: the probes use plain HTTP.
ingress:
  enabled: false
  className: ""
  annotations: {}
  # Empty: the host of publicUrl.
  host: ""
  # Secret with the TLS certificate. Empty: no TLS.
  tlsSecret: ""

# A route of the Gateway API 1.2 or newer, for the host and the path of publicUrl.
httpRoute:
  enabled: false
  # Gateways, as in an HTTPRoute: [{name: public, namespace: gateways}]
  parentRefs: []

# Closes the port for nodes to all other pods. Outgoing connections stay open, because MCP servers can be anywhere.
networkPolicy:
  enabled: false
  # Who may reach the port for people and clients, as `from` in a NetworkPolicy: the gateway and Prometheus, for example. Empty: everybody.
  from: []

# Lets the Prometheus Operator scrape all nodes. Another Prometheus finds them with dns_sd_configs: the name troupe-nodes.default.svc,
# type A and port 7500.
serviceMonitor:
  enabled: false
  # Secret with the key `key`: an API key with the role operator.
  existingSecret: ""
  # Labels by which your Prometheus selects ServiceMonitors.
  labels: {}

# The defaults suit 17,500 tools with the embedding model; see docs/performance.md. MCP servers that are commands run in the same pods and
# need memory of their own.
resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

storage:
  # An upgrade cannot change size and className; docs/kubernetes.md says how to enlarge the volumes.
  # Allow for chats (docs/performance.md), the home folders of servers, and the copies of other nodes' home folders.
  size: 10Gi
  # Empty: the default class. Use local or block storage with ext4 or XFS, not NFS.
  className: ""
  # A folder on the volume of each pod that servers can get with --allow-write. Empty: none.
  filesPath: /var/lib/troupe-files

# User and group of the nodes. The volumes belong to them. The pods need `fsGroupChangePolicy: OnRootMismatch`: otherwise Kubernetes makes
# a node's private files readable for the group at each start, and the node refuses them.
userId: 10001

# Time for load balancers to stop sending requests to a pod that stops.
endpointRemovalSeconds: 5
# Time for a node to finish calls and hand over its servers with their files:
# cluster.drain_timeout_ms + node.shutdown_timeout_ms + 20 s. For large home folders, raise this value and the drain timeout alike.
stopSeconds: 40

nodeSelector: {}
tolerations: []
# Unless this has a podAntiAffinity, pods prefer the zone with the fewest other pods of the cluster.
affinity: {}
# As in a pod; without a labelSelector, a constraint counts the pods of the cluster. Empty: pods prefer different machines.
# To require a spread over zones: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule}]
# A node takes its zone from the pod's label topology.kubernetes.io/zone, which Kubernetes 1.35 and newer copy from the machine. Without the
# label, Troupe chooses voters and places copies regardless of zones.
topologySpreadConstraints: []
podAnnotations: {}
podLabels: {}
# Labels of all resources and pods.
commonLabels: {}
# The account may read only the StatefulSet, from which a stopping pod learns whether it returns or must leave the cluster.
serviceAccount:
  annotations: {}
# As in a pod.
priorityClassName: ""
runtimeClassName: ""
dnsConfig: {}
hostAliases: []
