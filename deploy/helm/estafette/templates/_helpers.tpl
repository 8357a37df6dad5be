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

{{- define "estafette.settings" -}}
{{- $address := printf "@POD@.%s-nodes.%s.svc.%s:7400" (include "estafette.name" .) .Release.Namespace .Values.clusterDomain -}}
{{- $own := dict "cluster" (dict "listen" "*:7400" "advertise" $address) "listen" (dict "http" (list "*:80")) -}}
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

{{/* The fields that all containers share. The list `env` comes last. */}}
{{- define "estafette.container" -}}
image: "{{ required "Set image.repository to an image built from deploy/Containerfile." .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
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
resources:
  requests: { cpu: 10m, memory: 32Mi }
volumeMounts:
  - { name: data, mountPath: /var/lib/estafette }
  - { name: run, mountPath: /run/estafette }
  - { name: chart, mountPath: /etc/estafette/chart, readOnly: true }
  - { name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
{{- end }}
