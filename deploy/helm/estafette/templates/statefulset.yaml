{{- $name := include "estafette.name" . -}}
{{- include "estafette.checkReplicas" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "estafette.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No pod is ready without a quorum, so the pods cannot start one after the other.
  podManagementPolicy: Parallel
  # This gives a restarted node time to catch up before an update stops the next one.
  minReadySeconds: 30
  selector:
    matchLabels: {{- include "estafette.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "estafette.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        checksum/settings: {{ include "estafette.settings" . | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: estafette
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      # After SIGTERM, a node serves for sessions.stop_delay and then drains, so it needs no preStop hook.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 60 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
        {{- with .Values.supplementalGroups }}
        supplementalGroups: {{ toJson . }}
        {{- end }}
        {{- /* Kubernetes refuses the sysctls of a network that the pod shares with its host. */}}
        {{- if not .Values.hostNetwork }}
        sysctls:
          - { name: net.ipv4.ip_unprivileged_port_start, value: "0" }
        {{- end }}
      # The nodes find each other by the names of the cluster's DNS.
      dnsPolicy: {{ .Values.dnsPolicy | default (.Values.hostNetwork | default false | ternary "ClusterFirstWithHostNet" "ClusterFirst") }}
      affinity: {{- include "estafette.affinity" . | nindent 8 }}
      {{- $fields := list "hostNetwork" "dnsConfig" "hostAliases" "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
      {{- include "estafette.fields" (dict "from" .Values "names" $fields) | nindent 6 }}
      initContainers:
        - name: join
          command: [sh, /etc/estafette/chart/join.sh]
          {{- include "estafette.script" (dict "Values" .Values "Chart" .Chart "Release" .Release "scriptEnv" .Values.extraEnv) | nindent 10 }}
            {{- range $index, $secret := .Values.secrets }}
            - { name: secret-{{ $index }}, mountPath: /etc/estafette/secrets/{{ $secret }}, readOnly: true }
            {{- end }}
            {{- if .Values.sealingKeySecret }}
            - { name: sealing, mountPath: /etc/estafette/sealing, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      containers:
        - name: estafette
          command: [sh, /etc/estafette/chart/serve.sh]
          {{- include "estafette.container" (dict "Values" .Values "Chart" .Chart "isServer" true) | nindent 10 }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: mesh, containerPort: 7400 }
            - { name: http, containerPort: {{ include "estafette.privatePort" . }} }
            {{- with include "estafette.publicPort" . }}
            - { name: http-public, containerPort: {{ . }} }
            {{- end }}
          # The health checks answer once the store is open, which can take long after a crash.
          startupProbe:
            {{- include "estafette.live" . | nindent 12 }}
            periodSeconds: 2
            failureThreshold: 300
          # A node without a quorum is live, because a restart would not help it.
          livenessProbe:
            {{- include "estafette.live" . | nindent 12 }}
            failureThreshold: 6
          # Four failures take longer than an election, and less than sessions.stop_delay.
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 4
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/estafette }
            - { name: run, mountPath: /run/estafette, readOnly: true }
            - { name: chart, mountPath: /etc/estafette/chart, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.sealingKeySecret }}
            - { name: sealing, mountPath: /etc/estafette/sealing, readOnly: true }
            {{- end }}
            {{- range $index, $secret := .Values.secrets }}
            - { name: secret-{{ $index }}, mountPath: /etc/estafette/secrets/{{ $secret }}, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        - name: admit
          command: [sh, /etc/estafette/chart/admit.sh]
          {{- include "estafette.script" . | nindent 10 }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - { name: run, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        - { name: chart, configMap: { name: {{ $name }} } }
        - name: account
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
        {{- range $index, $secret := .Values.secrets }}
        - { name: secret-{{ $index }}, secret: { secretName: {{ $secret | quote }} } }
        {{- end }}
        {{- with .Values.sealingKeySecret }}
        - { name: sealing, secret: { secretName: {{ . | quote }} } }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
