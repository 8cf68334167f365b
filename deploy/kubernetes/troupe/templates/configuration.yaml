{{- $name := include "troupe.name" . }}
{{- with .Values.setup }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-setup
  labels: {{- include "troupe.labels" $ | nindent 4 }}
data: {{ toJson . }}
{{- end }}
{{- $join := include "troupe.joinSecret" . }}
{{- if not (or .Values.joinSecret.existingSecret (lookup "v1" "Secret" .Release.Namespace $join)) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $join }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
  annotations:
    # A hook is no part of the release: a rollback does not restore a revoked secret, and a reinstallation finds the secret that the nodes
    # on the volumes know.
    helm.sh/hook: pre-install,pre-upgrade
type: Opaque
data:
  secret: {{ randAlphaNum 48 | b64enc }}
{{- end }}
