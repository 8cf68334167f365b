{{- if .Values.httpRoute.enabled }}
{{- $name := include "troupe.name" . }}
{{- if not .Values.httpRoute.parentRefs }}{{ fail "httpRoute.parentRefs is empty; name a Gateway, as in [{name: public}]" }}{{ end }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $name }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
spec:
  parentRefs: {{- toYaml .Values.httpRoute.parentRefs | nindent 4 }}
  hostnames: [{{ get (urlParse .Values.publicUrl) "hostname" | required "httpRoute needs publicUrl, such as https://troupe.example.org" | quote }}]
  rules:
    - matches:
        - path:
            type: PathPrefix
            value: {{ include "troupe.publicPath" . | quote }}
      backendRefs:
        - name: {{ $name }}
          port: {{ .Values.service.port }}
      # None: event streams stay open, and the nodes limit all other requests.
      timeouts:
        request: 0s
{{- end }}
