{{- if and (include "weensydb.archiving" .) (not .Values.backup.restore) -}}
{{- $archive := .Values.archive -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "weensydb.name" . }}-archive
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate} # a claim, or a store without conditional writes, allows only one archiver
  selector:
    matchLabels: {{- include "weensydb.instance" . | nindent 6 }}
      app.kubernetes.io/component: archive
  template:
    metadata: {{- include "weensydb.podMetadata" (list . "archive") | nindent 6 }}
    spec:
      {{- include "weensydb.jobPod" . | nindent 6 }}
      containers:
        - name: archive
          {{- include "weensydb.container" . | nindent 10 }}
          resources: {{ toJson ($archive.resources | default dict) }}
          args:
            - archive
            - run
            - {{ $archive.url | default "/archive/archive" | quote }}
            - --http=:6165
            {{- include "weensydb.backupLogin" . | nindent 12 }}
            {{- range $archive.recipients }}
            - --recipient={{ . }}
            {{- end }}
            {{- if $archive.caSecret }}
            - --s3-ca=/secrets/s3-ca/ca.crt
            {{- end }}
            {{- include "weensydb.flags" $archive.settings | trim | nindent 12 }}
          {{- with $archive.credentialsSecret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          ports: [{name: http, containerPort: 6165}]
          volumeMounts:
            - {name: tmp, mountPath: /tmp} # for "archive restore" and "archive verify" in this pod
            {{- if $archive.claim }}
            - {name: archive, mountPath: /archive}
            {{- end }}
            {{- if $archive.caSecret }}
            - {name: s3-ca, mountPath: /secrets/s3-ca, readOnly: true}
            {{- end }}
            {{- include "weensydb.backupLoginMounts" . | trim | nindent 12 }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- with $archive.claim }}
        - {name: archive, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- with $archive.caSecret }}
        {{- include "weensydb.secretVolume" (list "s3-ca" . "ca.crt") | nindent 8 }}
        {{- end }}
        {{- include "weensydb.backupLoginVolumes" . | trim | nindent 8 }}
{{- end }}
