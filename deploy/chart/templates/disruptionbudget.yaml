{{- if and .Values.podDisruptionBudget (ne (include "weensydb.replicas" .) "1") }}
{{- range until (include "weensydb.shards" . | int) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "weensydb.shardName" (list $ .) | quote }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector: {{- include "weensydb.shardSelector" (list $ .) | nindent 4 }}
{{- end }}
{{- end }}
