{{- define "weensydb.monitoringMetadata" -}}
name: {{ include "weensydb.name" . | quote }}
namespace: {{ .Release.Namespace | quote }}
labels: {{ merge (dict) (include "weensydb.labels" . | fromYaml) .Values.monitoring.labels | toJson }}
{{- end }}

{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "weensydb.monitoringMetadata" . | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "weensydb.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      relabelings: [{action: replace, targetLabel: job, replacement: weensydb}] # as the alert rules expect
      scheme: {{ .Values.tls.enabled | ternary "https" "http" }}
      {{- if .Values.tls.enabled }}
      tlsConfig:
        serverName: {{ include "weensydb.host" . }}
        ca: {secret: {name: {{ include "weensydb.tlsSecret" . | quote }}, key: ca.crt}}
      {{- end }}
      {{- if .Values.auth.enabled }}
      basicAuth:
        username: {name: {{ include "weensydb.name" . }}-prometheus, key: username}
        password: {name: {{ include "weensydb.authSecret" . | quote }}, key: prometheus.password}
      {{- end }}
{{- if include "weensydb.archiving" . }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ set (include "weensydb.monitoringMetadata" . | fromYaml) "name" (print (include "weensydb.name" .) "-archive") | toJson }}
spec:
  selector:
    matchLabels: {{- include "weensydb.instance" . | nindent 6 }}
      app.kubernetes.io/component: archive
  podMetricsEndpoints:
    - port: http
      path: /metrics
      relabelings: [{action: replace, targetLabel: job, replacement: weensydb-archiver}]
{{- end }}
{{- if .Values.auth.enabled }}
---
# The Prometheus Operator reads even the user's name from a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "weensydb.name" . }}-prometheus
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
data:
  username: {{ b64enc "prometheus" }}
{{- end }}
{{- end }}

{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "weensydb.monitoringMetadata" . | nindent 2 }}
spec: {{- .Files.Get "alerts.yml" | nindent 2 }}
{{- end }}

{{- if .Values.monitoring.dashboard }}
---
# Grafana's sidecar selects ConfigMaps by the label grafana_dashboard.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "weensydb.name" . }}-dashboard
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (include "weensydb.monitoringMetadata" . | fromYaml).labels (dict "grafana_dashboard" "1") | toJson }}
data:
  weensydb.json: | {{- .Files.Get "dashboard.json" | trim | nindent 4 }}
{{- end }}
