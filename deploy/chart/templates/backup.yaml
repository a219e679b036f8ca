{{- if and .Values.backup.enabled (not .Values.backup.restore) -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "weensydb.name" . }}-backup
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: {{ max 82800 (int .Values.backup.timeoutSeconds) }}
      template:
        metadata: {{- include "weensydb.podMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "weensydb.jobPod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "weensydb.container" . | nindent 14 }}
              resources: {{ toJson .Values.backup.resources }}
              args:
                - backup
                - /backup
                - --keep={{ int .Values.backup.keep }}
                - --timeout={{ int .Values.backup.timeoutSeconds }}s
                {{- include "weensydb.backupLogin" . | nindent 16 }}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                {{- include "weensydb.backupLoginMounts" . | trim | nindent 16 }}
          volumes:
            - {name: backup, persistentVolumeClaim: {claimName: {{ .Values.backup.claim | quote }}}}
            {{- include "weensydb.backupLoginVolumes" . | trim | nindent 12 }}
{{- end }}
