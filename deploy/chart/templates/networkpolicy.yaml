{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "weensydb.name" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "weensydb.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 11211}, {port: 6162}, {port: 6163}]
      {{- if .Values.networkPolicy.clients }}
      from:
        {{- toYaml .Values.networkPolicy.clients | nindent 8 }}
        - podSelector: # the backup job and the archiver
            matchLabels: {{- include "weensydb.instance" . | nindent 14 }}
      {{- else if not .Values.auth.enabled }}
      from: [{podSelector: {}}]
      {{- end }}
    {{- if eq .Values.mode "cluster" }}
    - ports: [{port: 6164}]
      from:
        - podSelector:
            matchLabels: {{- include "weensydb.selector" . | nindent 14 }}
        - podSelector:
            matchLabels: {{- include "weensydb.instance" . | nindent 14 }}
              app.kubernetes.io/component: create
    {{- end }}
{{- end }}
