{{- if ne (toString .Values.checkSettings) "false" }}
# Reads the new settings and variables with the new image. If it fails, Helm changes nothing. Stopping the rollout is not enough:
# Kubernetes would create a deleted pod from the new template.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "troupe.name" . }}-check-settings
  labels: {{- include "troupe.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # Another name, so that the services do not select this pod
      {{- $labels := set (include "troupe.labels" . | fromYaml) "app.kubernetes.io/name" "troupe-check-settings" }}
      labels: {{- merge $labels (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{- include "troupe.podAnnotations" . | nindent 8 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "troupe.pod" . | nindent 6 }}
      {{- with (.Values.affinity | default dict).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - name: check
          {{- include "troupe.image" . | nindent 10 }}
          # This command reads the settings as a node does, and needs neither data nor a network.
          args: [model, list]
          {{- /* The name of this pod may be too long for a node. */}}
          {{- $environment := include "troupe.environment" . | fromYaml }}
          {{- $variables := prepend (rest $environment.env) (dict "name" "TROUPE_NODE_NAME" "value" "check") }}
          {{- set $environment "env" $variables | toYaml | nindent 10 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "troupe.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/troupe
            - name: cluster-toml
              mountPath: /etc/troupe/settings
              readOnly: true
      volumes:
        - name: data
          emptyDir: {}
        {{- include "troupe.settingsVolume" . | nindent 8 }}
{{- end }}
