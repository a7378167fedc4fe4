# Three pods of an application that embeds Vigil: examples/pod.cc. Put in your image, then:
#
#   kubectl create secret generic shop --from-literal=secret=$(openssl rand -hex 32)
#   kubectl apply -f statefulset.yaml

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
  # One for each member in args. The first start records the members: to change them later,
  # use `vigil-cli member`.
  replicas: 3
  # The first pod cannot become ready alone. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      # More than Options::close_timeout (20 s), within which a master hands over and syncs.
      terminationGracePeriodSeconds: 30
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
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
            - $(POD_NAME)
            - 0.0.0.0:7001
            - shop-0=shop-0.shop:7001
            - shop-1=shop-1.shop:7001
            - shop-2=shop-2.shop:7001
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: VIGIL_SECRET, valueFrom: {secretKeyRef: {name: shop, key: secret}}}
          # For the memory, see docs/operations.md. Set no limit for the processor: throttling
          # delays the pings, which can cause a failover.
          resources: {requests: {cpu: 500m, memory: 1Gi}}
          workingDir: /data
          volumeMounts: [{name: data, mountPath: /data}]
          ports: [{name: vigil, containerPort: 7001}]
          # The port opens when the data are loaded. This allows ten minutes for that.
          startupProbe: {grpc: {port: 7001}, periodSeconds: 2, failureThreshold: 300}
          livenessProbe: {grpc: {port: 7001}, timeoutSeconds: 5}
          # Ready: the node has the group's data, and a master takes its writes.
          readinessProbe: {grpc: {port: 7001, service: ready}, periodSeconds: 2}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
