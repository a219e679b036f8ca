{{- define "weensydb.clientPorts" -}}
- {name: memcache, port: 11211, targetPort: memcache}
- {name: weensy, port: 6162, targetPort: weensy}
- {name: http, port: 6163, targetPort: http}
{{- end -}}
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
    {{- include "weensydb.clientPorts" . | nindent 4 }}
    {{- if eq .Values.mode "cluster" }}
    - {name: cluster, port: 6164, targetPort: cluster}
    {{- end }}
{{- if not (include "weensydb.severalCaches" .) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "weensydb.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  selector: {{- include "weensydb.selector" . | nindent 4 }}
  ports: {{- include "weensydb.clientPorts" . | nindent 4 }}
{{- end }}
