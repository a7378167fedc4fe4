# Three pods of an application that embeds Vigil: examples/pod.cc. Put in your images, then:
#
#   kubectl create secret generic shop --from-literal=secret=$(openssl rand -hex 32) \
#     --from-literal=read-only-secret=$(openssl rand -hex 32)
#   kubectl apply -f statefulset.yaml
#
# docs/installing.md says what to do after the first start, and how to update and scale.

# Discovery: this service gives the pods the names shop-0.shop, shop-1.shop and shop-2.shop.
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  clusterIP: None
  # No pod is ready until the pods have found each other.
  publishNotReadyAddresses: true
  selector: {app: shop}
  ports: [{name: vigil, port: 7001}]
---
# Draining machines must leave a majority of the members.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: shop}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: shop}
spec:
  serviceName: shop
  # Three or more. The first three pods vote, and further pods are spares (max_voters in pod.cc).
  replicas: 3
  # The first pod cannot become ready alone.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update would stop a pod although another is down, and lose the quorum.
  # So a new template takes effect when you run restart-pods, which obeys the disruption budget.
  # The null removes the settings that Kubernetes has added to a set that had a rolling update.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9121"}
    spec:
      # More than Options::close_timeout (20 s), within which a master hands over and syncs.
      terminationGracePeriodSeconds: 30
      # One pod on a machine. A pod for which no machine is left stays pending.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: shop}}
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        fsGroup: 999
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: shop
          image: registry.example/shop:1
          # No shell in between: the program itself must receive SIGTERM.
          command: [pod]
          args:
            # Keep the names' final dots: DNS would look for a shorter name outside the cluster, too.
            # Change cluster.local if your cluster has another domain.
            - $(POD_NAME)=$(POD_NAME).shop.$(NAMESPACE).svc.cluster.local.:7001
            - "[::]:7001"  # IPv4 and IPv6
            # The founders. They stay the same when you scale.
            - shop-0=shop-0.shop.$(NAMESPACE).svc.cluster.local.:7001
            - shop-1=shop-1.shop.$(NAMESPACE).svc.cluster.local.:7001
            - shop-2=shop-2.shop.$(NAMESPACE).svc.cluster.local.:7001
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # After the first start, set FOUNDED to "yes" here (docs/installing.md).
            - {name: VIGIL_SECRET, valueFrom: {secretKeyRef: {name: shop, key: secret}}}
            - name: READ_ONLY_SECRET
              valueFrom: {secretKeyRef: {name: shop, key: read-only-secret}}
            # Vigil takes up to 1.25 times this + 118 MiB (docs/operations.md, "Memory"), which is
            # 758 MiB. The rest of the limit below is for your application.
            - {name: MAX_MEMORY, value: 512mb}
          # Set no limit for the processor: throttling delays the pings, which can cause a failover.
          resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 1Gi}}
          workingDir: /data
          volumeMounts: [{name: data, mountPath: /data}]
          ports: [{name: vigil, containerPort: 7001}]
          # The port opens when the data are loaded. This allows ten minutes for that.
          startupProbe: {grpc: {port: 7001}, periodSeconds: 2, failureThreshold: 300}
          # This fails after a disk failure, for example, but never for a missing quorum.
          livenessProbe: {grpc: {port: 7001}, timeoutSeconds: 5}
          # Ready: the node has caught up and the others reach it, so the next pod may be stopped.
          readinessProbe: {grpc: {port: 7001, service: ready}, periodSeconds: 2}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
        # Leave this container out if your application serves vigil::Metrics itself.
        - name: metrics
          image: registry.example/vigil:1  # vigil/package/container/Dockerfile
          command: [vigil-cli]
          args:
            - --address=127.0.0.1:7001
            - metrics
            - --node=$(POD_NAME)
            - --serve
            - --bind=$(POD_IP)
            - --port=9121
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: VIGIL_SECRET, valueFrom: {secretKeyRef: {name: shop, key: read-only-secret}}}
          resources: {requests: {cpu: 10m, memory: 128Mi}, limits: {memory: 128Mi}}
          ports: [{name: metrics, containerPort: 9121}]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
