{{/*
`helm upgrade --reuse-values` takes the defaults of the installed chart. Every value that is newer
than version 0.1.0 can therefore be missing, and the templates supply its default.
*/}}

{{/* The name of the StatefulSet. Pod labels append a hash to it, and have at most 63 characters. */}}
{{- define "estafette.name" -}}
{{- ternary .Release.Name (printf "%s-estafette" .Release.Name) (contains "estafette" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "estafette.selector" -}}
app.kubernetes.io/name: estafette
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "estafette.labels" -}}
{{ include "estafette.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* A value in TOML. Helm's toToml can turn integers into floats, which the server rejects. */}}
{{- define "estafette.toml" -}}
{{- $items := list -}}
{{- if kindIs "map" . -}}
  {{- range $key, $value := . -}}
    {{- $items = append $items (printf "%q = %s" $key (include "estafette.toml" $value)) -}}
  {{- end -}}
  {{- printf "{ %s }" (join ", " $items) -}}
{{- else if kindIs "slice" . -}}
  {{- range . }}{{ $items = append $items (include "estafette.toml" .) }}{{ end -}}
  {{- printf "[%s]" (join ", " $items) -}}
{{- else -}}
  {{- toJson . -}}
{{- end -}}
{{- end }}

{{/* Those of the fields `names` that are set in the map `from`. */}}
{{- define "estafette.fields" -}}
{{- $fields := dict -}}
{{- range $name := .names }}{{ with get $.from $name }}{{ $_ := set $fields $name . }}{{ end }}{{ end -}}
{{- with $fields }}{{ toYaml . }}{{ end -}}
{{- end }}

{{/* The port of `listen.http`, which serves the API and the metrics without TLS. */}}
{{- define "estafette.privatePort" -}}
{{- .Values.privateHttpPort | default 7480 | int -}}
{{- end }}

{{/* The port of `listen.http_public`, or nothing. The Service's port `http` enables that listener. */}}
{{- define "estafette.publicPort" -}}
{{- with dig "listen" "http_public" list .Values.settings -}}
  {{- first . | splitList ":" | last -}}
{{- else -}}
  {{- with get (.Values.service.ports | default dict) "http" }}{{ int . }}{{ end -}}
{{- end -}}
{{- end }}

{{- define "estafette.settings" -}}
{{- $address := printf "@POD@.%s-nodes.%s.svc.%s:7400" (include "estafette.name" .) .Release.Namespace .Values.clusterDomain -}}
{{- $private := include "estafette.privatePort" . -}}
{{- $public := include "estafette.publicPort" . -}}
{{- $own := dict "cluster" (dict "listen" "*:7400" "advertise" $address) "listen" (dict "http" (list (printf "*:%s" $private))) -}}
{{- if eq $public $private -}}
{{- fail (printf "Port %s serves the API and the metrics without TLS, and cannot be public. Choose another port, or change privateHttpPort." $private) -}}
{{- end -}}
{{- if and $public (not (dig "listen" "http_public" list .Values.settings)) -}}
{{- $_ := set $own.listen "http_public" (list (printf "*:%s" $public)) -}}
{{- end -}}
{{- if .Values.zoneLabel -}}
{{- if dig "cluster" "zone" "" .Values.settings }}{{ fail "Set either zoneLabel or settings.cluster.zone, not both." }}{{ end -}}
{{- $_ := set $own.cluster "zone" "@ZONE@" -}}
{{- end -}}
{{- if .Values.sealingKeySecret -}}
{{- $_ := set $own "secrets" (dict "key_file" "/etc/estafette/sealing/key") -}}
{{- end -}}
{{- range $section, $keys := mergeOverwrite (deepCopy .Values.settings) $own }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{ $key }} = {{ include "estafette.toml" $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. The list `env` comes last. The server's has `isServer`. */}}
{{- define "estafette.container" -}}
image: "{{ required "Set image.repository to an image built from deploy/Containerfile." .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  {{- /* On the host's network, only the file capability lets the server bind ports below 1024. */}}
  allowPrivilegeEscalation: {{ and .isServer .Values.hostNetwork | default false }}
  readOnlyRootFilesystem: true
  # The program has this file capability, and cannot be executed without it.
  capabilities: { drop: [ALL], add: [NET_BIND_SERVICE] }
env:
  - { name: ESTAFETTE_DATA, value: /var/lib/estafette/node }
{{- end }}

{{/* The fields of the containers that run scripts. Only these can use the Kubernetes API. */}}
{{- define "estafette.script" -}}
{{ include "estafette.container" . }}
  - { name: STATEFUL_SET, value: {{ include "estafette.name" . | quote }} }
  - { name: NAMESPACE, value: {{ .Release.Namespace | quote }} }
  - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
  - { name: NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
  {{- with .Values.zoneLabel }}
  - { name: ZONE_LABEL, value: {{ . | quote }} }
  {{- end }}
  {{- with .scriptEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
resources:
  requests: { cpu: 10m, memory: 32Mi }
volumeMounts:
  - { name: data, mountPath: /var/lib/estafette }
  - { name: run, mountPath: /run/estafette }
  - { name: chart, mountPath: /etc/estafette/chart, readOnly: true }
  - { name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
{{- end }}

{{/* The command that tests liveness. A pod whose node has left the cluster needs no restart. */}}
{{- define "estafette.live" -}}
exec:
  command:
    - sh
    - -c
    - test -e "$ESTAFETTE_DATA/cluster/removed" || curl -fsS --noproxy '*' --max-time 4 http://127.0.0.1:{{ include "estafette.privatePort" . }}/health/live
timeoutSeconds: 5
{{- end }}

{{- define "estafette.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) -}}
{{- if .Values.antiAffinity -}}
  {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" -}}
  {{- $selector := dict "matchLabels" (include "estafette.selector" . | fromYaml) -}}
  {{- $terms := append (dig "podAntiAffinity" $required list $affinity) (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector) -}}
  {{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict $required $terms)) -}}
{{- end -}}
{{- toYaml $affinity -}}
{{- end }}
