{{/*
Refuses a value of `replicas` that would delete the pod of a member, because shards could lose their
quorum. The sidecars record the members in the Secret. Without access to the Kubernetes API, as in
`helm template`, `lookup` finds nothing, and nothing is refused.
*/}}
{{- define "estafette.checkReplicas" -}}
{{- $name := include "estafette.name" . -}}
{{- $wanted := int .Values.replicas -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 | int -}}
{{- if lt $wanted $running -}}
  {{- $secret := lookup "v1" "Secret" .Release.Namespace (printf "%s-join" $name) -}}
  {{- $members := dig "data" "members" "" $secret | b64dec -}}
  {{- $refusal := printf "Cannot lower replicas from %d to %d" $running $wanted -}}
  {{- $isForming := and $secret (not (dig "data" "cluster-id" "" $secret)) -}}
  {{- if not (or $members $isForming) -}}
    {{- fail (printf "%s, because the pods have not recorded the members of the cluster. Upgrade with replicas=%d first, and wait until the pods are ready." $refusal $running) -}}
  {{- end -}}
  {{- $commands := list -}}
  {{- range $ordinal := untilStep $wanted $running 1 | reverse -}}
    {{- $pod := printf "%s-%d" $name $ordinal -}}
    {{- if has $pod (splitList " " $members) -}}
      {{- $commands = append $commands (printf "    kubectl -n %s exec %s -- estafette cluster leave" $.Release.Namespace $pod) -}}
    {{- end -}}
  {{- end -}}
  {{- if $commands -}}
    {{- fail (printf "%s, because that would delete members of the cluster. Run these commands, and repeat the upgrade:\n\n%s\n\nIf a pod does not run, or has lost a volume, run `estafette cluster leave NODE_ID` in another pod. A removal can take half a minute to be noticed here." $refusal (join "\n" $commands)) -}}
  {{- end -}}
{{- end -}}
{{- end }}
