{{/*
With podManagementPolicy Parallel, a rolling update starts at the highest ordinal, and waits only for
the pods that it has already passed (kubernetes/kubernetes#96218). It would stop a second member of a
shard while one with a lower ordinal is down. The chart then holds the update of that shard.

weensydb.rollout returns JSON for a list of the root context and a shard:
  strategy  the updateStrategy of the StatefulSet
  down      the pods that exist or should exist, but are not ready
  held      whether the chart holds the update
  deferred  whether the strategy stands in for OnDelete, which only the next upgrade can set
*/}}
{{- define "weensydb.rollout" -}}
{{- $root := first . }}
{{- $name := include "weensydb.shardName" . }}
{{- $replicas := include "weensydb.replicas" $root | int }}
{{- $installed := lookup "apps/v1" "StatefulSet" $root.Release.Namespace $name }}
{{- $strategy := deepCopy ($root.Values.updateStrategy | default dict) }}
{{- $down := list }}
{{- $held := false }}

{{- if and $installed (eq $root.Values.mode "cluster") (not $strategy) (not (include "weensydb.settled" $installed)) }}
  {{- range until (int $installed.spec.replicas) }}
    {{- /* A higher pod that is not ready counts too: it may only lack a quorum, and return first. */}}
    {{- $held = not (empty $down) }}
    {{- $pod := printf "%s-%d" $name . }}
    {{- if not (include "weensydb.ready" (lookup "v1" "Pod" $root.Release.Namespace $pod)) }}
      {{- $down = append $down $pod }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $onDelete := or $held (eq (get $strategy "type") "OnDelete") }}
{{- /*
The API server refuses OnDelete together with rollingUpdate, and server-side apply cannot remove a field
that no manager owns, such as the default that a StatefulSet of chart 0.3.0 has. A partition above all
pods also holds the update, and takes ownership of the field.
*/}}
{{- $owned := dig "metadata" "managedFields" list $installed | toJson | contains "f:rollingUpdate" }}
{{- $deferred := and $onDelete (not $owned) (hasKey (dig "spec" "updateStrategy" dict $installed) "rollingUpdate") }}
{{- if $deferred }}
  {{- $strategy = dict "type" "RollingUpdate" "rollingUpdate" (dict "partition" $replicas) }}
{{- else if $onDelete }}
  {{- $strategy = dict "type" "OnDelete" "rollingUpdate" nil }}
{{- else }}
  {{- $strategy = merge $strategy (dict "type" "RollingUpdate" "rollingUpdate" (dict "partition" 0)) }}
{{- end }}
{{- dict "strategy" $strategy "down" $down "held" $held "deferred" $deferred | toJson }}
{{- end }}

{{/*
Not empty if the status of a StatefulSet shows that all its pods are ready and have its template. The
installer then needs no permission to read pods. A terminating pod does not count as updated.
*/}}
{{- define "weensydb.settled" -}}
{{- $current := eq (dig "status" "observedGeneration" 0 . | int) (int .metadata.generation) }}
{{- $ready := eq (dig "status" "readyReplicas" 0 . | int) (int .spec.replicas) }}
{{- $updated := eq (dig "status" "updatedReplicas" 0 . | int) (int .spec.replicas) }}
{{- if and $current $ready $updated }}true{{ end }}
{{- end }}

{{/* Not empty for a pod that is ready and not terminating. */}}
{{- define "weensydb.ready" -}}
{{- if not (dig "metadata" "deletionTimestamp" "" .) }}
  {{- range dig "status" "conditions" list . }}
    {{- if and (eq .type "Ready") (eq .status "True") }}true{{ end }}
  {{- end }}
{{- end }}
{{- end }}
