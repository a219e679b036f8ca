{{- define "weensydb.enablePod" -}}
metadata: {{- include "weensydb.podMetadata" (list . "enable") | nindent 2 }}
spec:
  {{- include "weensydb.jobPod" . | nindent 2 }}
  restartPolicy: OnFailure
  containers:
    - name: enable
      {{- include "weensydb.container" . | nindent 6 }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 128Mi}
      args:
        - cluster
        - shard
        - enable
        - --cluster={{ include "weensydb.name" . }}-0.{{ include "weensydb.podDomain" . }}:6164
        - --cluster-key=/secrets/cluster/cluster.key
      volumeMounts:
        - {name: cluster, mountPath: /secrets/cluster, readOnly: true}
  volumes:
    {{- include "weensydb.secretVolume" (list "cluster" (include "weensydb.keySecret" .) "cluster.key") | nindent 4 }}
{{- end }}

{{- if and (ne (include "weensydb.shards" .) "1") (not .Values.backup.restore) }}
{{- $pod := include "weensydb.enablePod" . -}}
# Enables shards, which is safe to repeat. It is not a hook, because "helm install --wait" would first
# wait for the pods that depend on it. A job's pod is immutable, so the name changes with it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "weensydb.name" . }}-enable-{{ sha256sum $pod | trunc 8 }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  backoffLimit: 1000 # it fails until shard 0 runs
  template: {{- $pod | nindent 4 }}
{{- end }}
