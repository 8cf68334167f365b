{{/* What the pods of the nodes share with the pod that checks their settings. */}}

{{/* The settings are part of each pod. A shared ConfigMap would bring a change to pods that the rollout has not reached. */}}
{{- define "troupe.podAnnotations" -}}
{{- merge (dict "troupe/cluster.toml" (.Values.settings | default "# No further settings\n")) (.Values.podAnnotations | default dict) | toYaml }}
{{- end }}

{{- define "troupe.settingsVolume" -}}
- name: cluster-toml
  downwardAPI:
    items:
      - path: cluster.toml
        fieldRef:
          fieldPath: metadata.annotations['troupe/cluster.toml']
{{- end }}

{{- define "troupe.pod" -}}
# Variables such as TROUPE_PORT of the service would look like settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: {{ .Values.userId }}
  runAsGroup: {{ .Values.userId }}
  fsGroup: {{ .Values.userId }}
  # Otherwise Kubernetes would make the keys in the data folder readable for the group at each start, and the node would refuse them.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with .Values.runtimeClassName }}
runtimeClassName: {{ . }}
{{- end }}
{{- with .Values.dnsConfig }}
dnsConfig: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.hostAliases }}
hostAliases: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "troupe.environment" -}}
{{- $name := include "troupe.name" . }}
{{- $any := ternary "[::]" "0.0.0.0" .Values.ipv6 -}}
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
  {{- with .Values.nodeLabels }}
  - name: TROUPE_NODE_LABELS
    value: {{ join "," . | quote }}
  {{- end }}
  - name: HOME
    value: /var/lib/troupe
  - name: TROUPE_DATA
    value: /var/lib/troupe
  - name: TROUPE_CONFIG
    value: /etc/troupe/settings/cluster.toml
  - name: TROUPE_EDGE_LISTEN
    value: {{ printf "%s:7500" $any | quote }}
  - name: TROUPE_EDGE_HOSTS_ALLOWED
    value: {{ include "troupe.hosts" . }}
  {{- with .Values.publicUrl }}
  - name: TROUPE_EDGE_PUBLIC_URL
    value: {{ . | quote }}
  {{- end }}
  - name: TROUPE_CLUSTER_LISTEN
    value: {{ printf "%s:7501" $any | quote }}
  # A name, because a pod has another address after each start
  - name: TROUPE_CLUSTER_ADVERTISE
    value: $(TROUPE_NODE_NAME).{{ $name }}-nodes.{{ .Release.Namespace }}.svc:7501
  - name: TROUPE_CLUSTER_DISCOVERY
    value: {{ $name }}-nodes.{{ .Release.Namespace }}.svc:7501
  - name: TROUPE_CLUSTER_JOIN_SECRET_FILE
    value: /etc/troupe/join/secret
  - name: TROUPE_CLUSTER_INITIAL_NODES
    value: {{ int .Values.initialNodes | quote }}
  {{- if .Values.setup }}
  - name: TROUPE_NODE_SETUP_FOLDER
    value: /etc/troupe/setup
  - name: TROUPE_NODE_SETUP_PRUNE
    value: {{ .Values.setupPrune | quote }}
  {{- end }}
  {{- /* A variable overrides the settings, so it is left out if they have their own value. */}}
  {{- $variable := "TROUPE_UPSTREAM_SANDBOX_PROXY" }}
  {{- if not (or (regexMatch "(?m)^[^#\n]*\\bsandbox_proxy[\"' \t]*=" .Values.settings) (contains $variable (toJson .Values.env))) }}
  # Pods have no user namespaces, so sandboxed servers reach their hosts through a proxy of the node.
  - name: {{ $variable }}
    value: "true"
  {{- end }}
  {{- with .Values.env }}{{ toYaml . | nindent 2 }}{{ end }}
{{- with .Values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
