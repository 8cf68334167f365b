{{/* A Service's name has no dots; a node's name has at most 40 characters. */}}
{{- define "troupe.name" -}}
{{- $name := .Release.Name }}
{{- if not (contains .Chart.Name $name) }}{{ $name = printf "%s-%s" $name .Chart.Name }}{{ end }}
{{- $name | replace "." "-" | trunc 30 | trimAll "-" }}
{{- end }}

{{- define "troupe.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "troupe.labels" -}}
{{ include "troupe.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
{{- with omit (.Values.commonLabels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/version" }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "troupe.joinSecret" -}}
{{- .Values.joinSecret.existingSecret | default (printf "%s-join" (include "troupe.name" .)) }}
{{- end }}

{{/* Host of the ingress: by default, that of the public address. */}}
{{- define "troupe.ingressHost" -}}
{{- $host := .Values.ingress.host | default (get (urlParse .Values.publicUrl) "hostname") }}
{{- required "ingress.host is empty; set ingress.host or publicUrl" $host }}
{{- end }}

{{/* Path of the public address, without a slash at its end. */}}
{{- define "troupe.publicPath" -}}
{{- get (urlParse .Values.publicUrl) "path" | trimSuffix "/" | default "/" }}
{{- end }}

{{- define "troupe.image" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{- define "troupe.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{/* Hosts under which pods and the ingress reach the nodes. */}}
{{- define "troupe.hosts" -}}
{{- $name := include "troupe.name" . }}
{{- $hosts := list $name (printf "%s.%s" $name .Release.Namespace) (printf "%s.%s.svc" $name .Release.Namespace) (printf "%s.%s.svc.cluster.local" $name .Release.Namespace) }}
{{- if .Values.ingress.enabled }}{{ $hosts = append $hosts (include "troupe.ingressHost" .) }}{{ end }}
{{- $hosts = concat $hosts .Values.hosts }}
{{- join "," $hosts }}
{{- end }}
