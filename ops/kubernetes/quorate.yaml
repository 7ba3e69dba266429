# A three-node Quorate cluster with mutual TLS and daily backups. It needs two Secrets: see docs/operations/kubernetes.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate
data:
  # Members use DNS names, which stay the same when a pod is rescheduled.
  members: 1=quorate-0.quorate:7101,2=quorate-1.quorate:7101,3=quorate-2.quorate:7101
  join: quorate-0.quorate:7101,quorate-1.quorate:7101,quorate-2.quorate:7101
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # members must reach each other before they can become ready
  selector: {app: quorate}
  ports:
    - {name: clients, port: 7001}
    - {name: peers, port: 7101}
    - {name: http, port: 7201}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: quorate}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3  # the number of members. Do not remove it: the next apply would leave one pod
  podManagementPolicy: Parallel  # bootstrap requires all members to be running
  # A rolling update would stop a pod while another is down. The manual evicts the pods, which obeys the disruption budget.
  updateStrategy:
    type: OnDelete
    rollingUpdate: null  # clears the default of an existing StatefulSet
  selector:
    matchLabels: {app: quorate}
  template:
    metadata:
      labels: {app: quorate}
    spec:
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false  # their variables could collide with QUORATE_*
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: quorate}
      containers:
        - name: quorated
          image: quorate:0.23.0  # built from the Dockerfile: add your registry
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}  # the default of --memory is three quarters of this
          env:
            - name: MEMBERS
              valueFrom:
                configMapKeyRef: {name: quorate, key: members}
            - name: JOIN
              valueFrom:
                configMapKeyRef: {name: quorate, key: join}
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: QUORATE_HTTP_ALLOWED_HOSTS  # the names of the service and its pods
              value: >-
                quorate, quorate.$(NAMESPACE), quorate.$(NAMESPACE).svc, quorate.$(NAMESPACE).svc.cluster.local,
                *.quorate.$(NAMESPACE), *.quorate.$(NAMESPACE).svc, *.quorate.$(NAMESPACE).svc.cluster.local
            - name: FOUNDING  # nodes bootstrap while the ConfigMap quorate-founding exists
              valueFrom:
                configMapKeyRef: {name: quorate-founding, key: founding, optional: true}
            # For `kubectl exec quorate-0 -- quorate`.
            - name: QUORATE_ENDPOINTS
              value: >-
                quorate-0.quorate.$(NAMESPACE).svc:7001,
                quorate-1.quorate.$(NAMESPACE).svc:7001,
                quorate-2.quorate.$(NAMESPACE).svc:7001
            - {name: QUORATE_TLS_AUTHORITY, value: /etc/quorate/tls/authority.crt}
            - {name: QUORATE_TLS_CERTIFICATE, value: /etc/quorate/tls/client.crt}
            - {name: QUORATE_TLS_KEY, value: /etc/quorate/tls/client.key}
          command:
            - sh
            - -c
            - |
              id=$((${HOSTNAME##*-} + 1)) tls=/etc/quorate/tls
              if [ -n "$FOUNDING" ]; then set -- --bootstrap --cluster "$MEMBERS"; else set -- --join "$JOIN"; fi
              if [ "$FOUNDING" = restore ]; then set -- "$@" --restore /data/restore.backup; fi
              # [::] serves both address families, also on a machine without IPv6.
              exec quorated --id $id "$@" \
                --data-dir /data/quorate --peer-addr "[::]:7101" --http-addr "[::]:7201" --http-api \
                --client-addr "[::]:7001" --advertise-client-addr "$HOSTNAME.quorate.$NAMESPACE.svc:7001" \
                --tls-authority $tls/authority.crt --tls-certificate $tls/member$id.crt --tls-key $tls/member$id.key
          ports:
            - {name: clients, containerPort: 7001}
            - {name: peers, containerPort: 7101}
            - {name: http, containerPort: 7201}
          livenessProbe:  # responds from startup, including during recovery
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /etc/quorate/tls, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tls
          secret: {secretName: quorate-tls, defaultMode: 0440}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorate-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 40Gi  # for one more backup than --keep
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: quorate-backup
spec:
  schedule: "0 3 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 21600  # a stuck job would block the following ones
      template:
        metadata:
          labels: {app: quorate-backup}  # the Service and the disruption budget must not select it
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: quorate:0.23.0
              imagePullPolicy: IfNotPresent
              command: [quorate, backup, --dir, /backups, --keep, "7", --deadline, 1m]
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              resources:
                requests: {cpu: 100m, memory: 128Mi}
                limits: {memory: 512Mi}
              env:
                - name: NAMESPACE
                  valueFrom:
                    fieldRef: {fieldPath: metadata.namespace}
                - name: QUORATE_ENDPOINTS
                  value: >-
                    quorate-0.quorate.$(NAMESPACE).svc:7001,
                    quorate-1.quorate.$(NAMESPACE).svc:7001,
                    quorate-2.quorate.$(NAMESPACE).svc:7001
                - {name: QUORATE_TLS_AUTHORITY, value: /etc/quorate/backup-tls/authority.crt}
                - {name: QUORATE_TLS_CERTIFICATE, value: /etc/quorate/backup-tls/backup.crt}
                - {name: QUORATE_TLS_KEY, value: /etc/quorate/backup-tls/backup.key}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: tls, mountPath: /etc/quorate/backup-tls, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: quorate-backups}
            - name: tls
              secret: {secretName: quorate-backup-tls, defaultMode: 0440}
