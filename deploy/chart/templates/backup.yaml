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
      activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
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
                - --server={{ include "weensydb.host" . }}:6162
                - --timeout={{ int .Values.backup.timeoutSeconds }}s
                {{- if .Values.tls.enabled }}
                - --tls-ca=/secrets/tls/ca.crt
                {{- end }}
                {{- if .Values.auth.enabled }}
                - --user=backup
                - --password-file=/secrets/auth/backup.password
                {{- end }}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                {{- if .Values.tls.enabled }}
                - {name: tls, mountPath: /secrets/tls, readOnly: true}
                {{- end }}
                {{- if .Values.auth.enabled }}
                - {name: auth, mountPath: /secrets/auth, readOnly: true}
                {{- end }}
          volumes:
            - {name: backup, persistentVolumeClaim: {claimName: {{ .Values.backup.claim | quote }}}}
            {{- if .Values.tls.enabled }}
            {{- include "weensydb.secretVolume" (list "tls" (include "weensydb.tlsSecret" .) "ca.crt") | nindent 12 }}
            {{- end }}
            {{- if .Values.auth.enabled }}
            {{- include "weensydb.secretVolume" (list "auth" (include "weensydb.authSecret" .) "backup.password") | nindent 12 }}
            {{- end }}
{{- end }}
