{{- /* The argument is a list of the root context and the node ports. Without appProtocol, a mesh would go by a port's name. */}}
{{- define "weensydb.clientPorts" -}}
{{- $tls := (first .).Values.tls.enabled }}
{{- range list (list "memcache" 11211) (list "weensy" 6162) (list "http" 6163) }}
- name: {{ first . }}
  {{- if eq (first .) "http" }}
  appProtocol: {{ $tls | ternary "https" "http" }}
  {{- else }}
  appProtocol: {{ $tls | ternary "tls" "tcp" }}
  {{- end }}
  port: {{ last . }}
  targetPort: {{ first . }}
  {{- with get (last $) (first .) }}
  nodePort: {{ int . }}
  {{- end }}
{{- end }}
{{- end }}
{{- $service := .Values.service | default dict -}}
# Gives each pod a DNS name, even before it is ready: the nodes of a cluster must find each other first.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weensydb.name" . }}-pods
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "weensydb.selector" . | nindent 4 }}
  ports:
    {{- include "weensydb.clientPorts" (list . dict) | trim | nindent 4 }}
    {{- if eq .Values.mode "cluster" }}
    - {name: cluster, appProtocol: tcp, port: 6164, targetPort: cluster}
    {{- end }}
{{- if not (include "weensydb.severalCaches" .) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weensydb.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (include "weensydb.labels" . | fromYaml) ($service.labels | default dict) | toJson }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $field, $value := omit $service "labels" "annotations" "nodePorts" }}
  {{- if $value }}
  {{ $field }}: {{ kindIs "string" $value | ternary $value (toJson $value) }}
  {{- end }}
  {{- end }}
  selector: {{- include "weensydb.selector" . | nindent 4 }}
  ports: {{- include "weensydb.clientPorts" (list . ($service.nodePorts | default dict)) | trim | nindent 4 }}
{{- end }}
