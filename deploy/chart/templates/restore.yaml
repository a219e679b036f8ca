{{- if .Values.backup.restore }}
{{- $name := include "weensydb.name" . }}
{{- $cluster := eq .Values.mode "cluster" -}}
# The claim that the StatefulSet will give to its first pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  namespace: {{ .Release.Namespace | quote }}
  labels: {{ merge (include "weensydb.selector" . | fromYaml) (.Values.commonLabels | default dict) | toJson }}
  annotations: {helm.sh/resource-policy: keep}
spec: {{- include "weensydb.dataClaim" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  backoffLimit: 0
  template:
    metadata: {{- include "weensydb.podMetadata" (list . "restore") | nindent 6 }}
    spec:
      {{- include "weensydb.jobPod" . | nindent 6 }}
      restartPolicy: Never
      {{ $cluster | ternary "initContainers" "containers" }}:
        - name: restore
          {{- include "weensydb.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          args: [restore, /backup/{{ .Values.backup.restore }}, /data/db]
          volumeMounts:
            - {name: backup, mountPath: /backup, readOnly: true}
            - {name: data, mountPath: /data}
      {{- if $cluster }}
      # Makes the first pod a cluster of one node, which the empty pods then join.
      containers:
        - name: init
          {{- include "weensydb.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          args:
            - cluster
            - init
            - --dir=/data/db
            - --cluster=:6164
            - --advertise={{ $name }}-0.{{ include "weensydb.podDomain" . }}:6164
            - --cluster-key=/secrets/cluster/cluster.key
            {{- include "weensydb.flags" (pick (.Values.settings | default dict) "memory" "max-item-size" "evict") | trim | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: cluster, mountPath: /secrets/cluster, readOnly: true}
      {{- end }}
      volumes:
        - {name: backup, persistentVolumeClaim: {claimName: {{ .Values.backup.claim | quote }}}}
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
        {{- if $cluster }}
        {{- include "weensydb.secretVolume" (list "cluster" (include "weensydb.keySecret" .) "cluster.key") | nindent 8 }}
        {{- end }}
{{- end }}
