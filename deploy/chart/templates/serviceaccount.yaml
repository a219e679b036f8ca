{{- if dig "create" false (.Values.serviceAccount | default dict) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "weensydb.serviceAccount" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end }}
