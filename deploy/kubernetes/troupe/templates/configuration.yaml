{{- $name := include "troupe.name" . }}
{{- /* Pods of chart 0.3 mount their settings from a ConfigMap. It stays unchanged until an upgrade finds none of these pods. */}}
{{- with $former := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $isMounted := false }}
{{- range (lookup "v1" "Pod" $.Release.Namespace "").items }}
{{- range .spec.volumes }}
{{- if and (eq .name "settings") (eq (dig "configMap" "name" "" .) $name) }}{{ $isMounted = true }}{{ end }}
{{- end }}
{{- end }}
{{- if $isMounted }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "troupe.labels" $ | nindent 4 }}
data: {{ toJson $former.data }}
{{- end }}
{{- end }}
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
