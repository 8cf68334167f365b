{{- $name := include "troupe.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $initial := int .Values.initialNodes }}
{{- if .Release.IsInstall }}
{{- if eq $replicas 2 }}
{{- fail "replicas is 2, but of two nodes only one votes, so the second adds no safety; use 1, or 3 and more" }}
{{- end }}
{{- if gt $initial $replicas }}
{{- fail (printf "initialNodes is %d, but only %d nodes start (replicas): the cluster would never be created" $initial $replicas) }}
{{- end }}
{{- if ge $replicas (mul 2 $initial) }}
{{- fail (printf "initialNodes is %d; with %d replicas it must be more than half of them, so that the nodes never create two clusters" $initial $replicas) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ $name }}-nodes
  # New nodes wait for each other.
  podManagementPolicy: Parallel
  # After a restart, a node first catches up.
  minReadySeconds: 10
  # Scaling to 0 stops the cluster and must keep its data.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "troupe.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{- include "troupe.podAnnotations" . | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "troupe.pod" . | nindent 6 }}
      # Processes that MCP servers leave behind need a parent that reaps them.
      shareProcessNamespace: true
      # endpointRemovalSeconds, then up to 50 s to leave the cluster, and stopSeconds
      terminationGracePeriodSeconds: {{ add (int .Values.endpointRemovalSeconds) 50 (int (.Values.stopSeconds | default 40)) }}
      affinity:
        {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        # Not a second spread constraint: the scheduler would ignore both on machines without a zone.
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {{- include "troupe.selector" . | nindent 20 }}
        {{- end }}
      topologySpreadConstraints:
        {{- $own := dict "labelSelector" (dict "matchLabels" (include "troupe.selector" . | fromYaml)) }}
        {{- range .Values.topologySpreadConstraints }}
        {{- list (ternary . (merge (dict) . $own) (hasKey . "labelSelector")) | toYaml | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "troupe.selector" . | nindent 14 }}
        {{- end }}
      {{- if or .Values.models .Values.initContainers }}
      initContainers:
        {{- with .Values.initContainers }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- range $number, $model := .Values.models }}
        - name: models-{{ $number }}
          {{- include "troupe.image" $ | nindent 10 }}
          args: {{ without (list "model" "fetch" $model) "standard" | toJson }}
          env:
            - name: TROUPE_DATA
              value: /var/lib/troupe
            - name: TROUPE_CONFIG
              value: /etc/troupe/settings/cluster.toml
            {{- with $.Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with $.Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          securityContext: {{- include "troupe.containerSecurity" $ | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/troupe
            - name: cluster-toml
              mountPath: /etc/troupe/settings
              readOnly: true
            {{- with $.Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- end }}
      {{- end }}
      containers:
        - name: troupe
          {{- include "troupe.image" . | nindent 10 }}
          {{- include "troupe.environment" . | nindent 10 }}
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
                command: [sh, -c, "sleep {{ int .Values.endpointRemovalSeconds }}; exec troupe node leave --statefulset {{ $name }}"]
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "troupe.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/troupe
            {{- with .Values.storage.filesPath }}
            # For --allow-write, which refuses paths in the data folder. A second claim could not be added by an upgrade.
            - name: data
              subPath: server-files
              mountPath: {{ . }}
            {{- end }}
            - name: temporary
              mountPath: /tmp
            - name: cluster-toml
              mountPath: /etc/troupe/settings
              readOnly: true
            - name: join
              mountPath: /etc/troupe/join
              readOnly: true
            {{- if .Values.setup }}
            - name: setup
              mountPath: /etc/troupe/setup
              readOnly: true
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with .Values.sidecars }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        - name: temporary
          emptyDir: {}
        {{- include "troupe.settingsVolume" . | nindent 8 }}
        - name: join
          secret:
            secretName: {{ include "troupe.joinSecret" . }}
            defaultMode: 0440
        {{- if .Values.setup }}
        - name: setup
          configMap:
            name: {{ $name }}-setup
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
