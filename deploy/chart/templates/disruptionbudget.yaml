{{- if and .Values.podDisruptionBudget (ne (include "weensydb.replicas" .) "1") -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "weensydb.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "weensydb.selector" . | nindent 6 }}
{{- end }}
