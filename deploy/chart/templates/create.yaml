{{- define "weensydb.createPod" -}}
metadata: {{- include "weensydb.podMetadata" (list . "create") | nindent 2 }}
spec:
  {{- include "weensydb.jobPod" . | nindent 2 }}
  restartPolicy: OnFailure
  containers:
    - name: create
      {{- include "weensydb.container" . | nindent 6 }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 128Mi}
      args:
        - cluster
        - create
        - --allow-existing
        - --cluster={{ include "weensydb.name" . }}-0.{{ include "weensydb.podDomain" . }}:6164
        - --cluster-key=/secrets/cluster/cluster.key
      volumeMounts:
        - {name: cluster, mountPath: /secrets/cluster, readOnly: true}
  volumes:
    {{- include "weensydb.secretVolume" (list "cluster" (include "weensydb.keySecret" .) "cluster.key") | nindent 4 }}
{{- end }}

{{- /*
The name of the job that creates the cluster, or nothing. Only an installation has one, an upgrade that
adds this chart to a release, and an upgrade before that job has succeeded. The Service shows whether the
chart is new, because it outlasts a StatefulSet that is deleted for a repair. A job's pod is immutable, so
the name changes with it.
*/}}
{{- define "weensydb.createJob" -}}
{{- if and (eq .Values.mode "cluster") (ne (toString .Values.bootstrap) "false") (not .Values.backup.restore) }}
  {{- $name := include "weensydb.name" . }}
  {{- $needed := or .Release.IsInstall (not (lookup "v1" "Service" .Release.Namespace (print $name "-pods"))) }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "metadata" "annotations" "weensydb/create-job" "" }}
    {{- with lookup "batch/v1" "Job" $.Release.Namespace . }}
      {{- $needed = or $needed (not (dig "status" "succeeded" 0 .)) }}
    {{- end }}
  {{- end }}
  {{- if and $needed (regexMatch `^v?0\.[0-7]\.` (toString .Values.image.tag)) }}
    {{- fail (printf "this chart needs an image of 0.8.0 or later to create a cluster, but image.tag is %s" .Values.image.tag) }}
  {{- end }}
  {{- if $needed }}{{ $name }}-create-{{ include "weensydb.createPod" . | sha256sum | trunc 8 }}{{ end }}
{{- end }}
{{- end }}

{{- with include "weensydb.createJob" . -}}
# The servers never create a cluster, because they cannot tell lost volumes from new ones. This is not a
# hook, because "helm install --wait" would first wait for the pods that depend on it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "weensydb.labels" $ | nindent 4 }}
spec:
  backoffLimit: 1000 # it fails until the servers run
  template: {{- include "weensydb.createPod" $ | nindent 4 }}
{{- end }}
