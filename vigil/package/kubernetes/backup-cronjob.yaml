# A nightly, verified backup of the group in statefulset.yaml. Put in your image, then:
#
#   kubectl apply -f backup-cronjob.yaml
#
# The node shop-0 writes the backup to its own volume, and the job verifies it there. These backups
# protect against mistakes, but are lost with that volume. So copy /data/backups elsewhere, or take
# snapshots of the volume. Each backup takes the space of a snapshot and of the log since then.
apiVersion: batch/v1
kind: CronJob
metadata: {name: shop-backup}
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # Without shop-0 the pod stays pending. The job must then fail, or it would block later jobs.
      activeDeadlineSeconds: 7200
      template:
        # With the label `app: shop`, the service and the disruption budget would count this pod.
        metadata: {labels: {app: shop-backup}}
        spec:
          restartPolicy: Never
          # Pods can share a ReadWriteOnce volume only on one machine.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: shop-0}}
          # There is no fsGroup, because that would change the permissions of the node's files.
          securityContext:
            runAsNonRoot: true
            runAsUser: 999
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: registry.example/vigil:1  # vigil/package/container/Dockerfile
              command: [sh, -ec]
              args:
                - |
                  mkdir -p /data/backups
                  vigil-cli --address "shop-0.shop.$NAMESPACE.svc.cluster.local.:7001" \
                    backup /data/backups --keep 7 --node shop-0
              env:
                - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
                - {name: VIGIL_SECRET, valueFrom: {secretKeyRef: {name: shop, key: secret}}}
              resources: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 256Mi}}
              # The node and the job must see the backups under the same path.
              volumeMounts: [{name: data, mountPath: /data}]
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
          volumes: [{name: data, persistentVolumeClaim: {claimName: data-shop-0}}]
