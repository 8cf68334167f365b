{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "troupe.name" . }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # The alert rules expect the job `troupe`.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
  endpoints:
    - port: http
      authorization:
        credentials:
          name: {{ required "serviceMonitor.existingSecret is empty; name a Secret with an operator's API key" .Values.serviceMonitor.existingSecret }}
          key: key
{{- end }}
