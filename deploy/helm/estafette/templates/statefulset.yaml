{{- $name := include "estafette.name" . -}}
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
      labels: {{- include "estafette.labels" . | nindent 8 }}
      annotations:
        checksum/settings: {{ include "estafette.settings" . | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: estafette
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      # After SIGTERM, a node serves for sessions.stop_delay and then drains, so it needs no preStop hook.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
        sysctls:
          - { name: net.ipv4.ip_unprivileged_port_start, value: "0" }
      {{- if .Values.antiAffinity }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "estafette.selector" . | nindent 18 }}
      {{- end }}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      initContainers:
        - name: join
          command: [sh, /etc/estafette/chart/join.sh]
          {{- include "estafette.script" . | nindent 10 }}
            {{- if .Values.sealingKeySecret }}
            - { name: sealing, mountPath: /etc/estafette/sealing, readOnly: true }
            {{- end }}
      containers:
        - name: estafette
          command: [estafette, serve, --config, /run/estafette/estafette.toml]
          {{- include "estafette.container" . | nindent 10 }}
          ports:
            - { name: mesh, containerPort: 7400 }
            - { name: http, containerPort: 80 }
          # The health checks answer once the store is open, which can take long after a crash.
          startupProbe:
            httpGet: { path: /health/live, port: http }
            periodSeconds: 2
            failureThreshold: 300
          # A node without a quorum is live, because a restart would not help it.
          livenessProbe:
            httpGet: { path: /health/live, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          # An election does not last long enough to make a node unready.
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/estafette }
            - { name: run, mountPath: /run/estafette, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.sealingKeySecret }}
            - { name: sealing, mountPath: /etc/estafette/sealing, readOnly: true }
            {{- end }}
            {{- range $index, $secret := .Values.secrets }}
            - { name: secret-{{ $index }}, mountPath: /etc/estafette/secrets/{{ $secret }}, readOnly: true }
            {{- end }}
        - name: admit
          command: [sh, /etc/estafette/chart/admit.sh]
          {{- include "estafette.script" . | nindent 10 }}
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
