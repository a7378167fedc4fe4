# Identical replicas of a service with a CacheNode: main.cc. Put in your image, then:
#
#   kubectl create secret generic shop --from-literal=secret=$(openssl rand -hex 32)
#   kubectl apply -f deployment.yaml
#
# Scale and update it like any Deployment. docs/deploying.md has the details.

# Discovery: the name of a headless service resolves to the addresses of all its pods.
apiVersion: v1
kind: Service
metadata: {name: shop-headless}
spec:
  clusterIP: None
  # If replicas that hang were left out, the others could found a second group beside them.
  publishNotReadyAddresses: true
  selector: {app: shop}
  ports: [{name: vigil, port: 7001}]
---
# The load balancer for requests. The replicas cannot find each other by this name.
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 8080}]
---
# Draining machines stops one replica at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: shop}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 3
  strategy: {rollingUpdate: {maxUnavailable: 0}}
  selector: {matchLabels: {app: shop}}
  template:
    metadata:
      labels: {app: shop}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
    spec:
      # More than the preStop hook, the last requests and CacheNodeOptions::close_timeout (20 s).
      terminationGracePeriodSeconds: 40
      # The cache starts cold if one machine takes half of the voters with it.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: shop}}
      securityContext: {runAsNonRoot: true, runAsUser: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: shop
          image: registry.example/shop:1  # Dockerfile
          # No shell in between: the program itself must receive SIGTERM.
          command: [web_service, shop]
          env:
            - {name: CATALOG, value: "http://catalog:8080"}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # Keep the final dot: DNS would look for a shorter name outside the cluster, too.
            # Change cluster.local if your cluster has another domain.
            - {name: PEERS, value: "shop-headless.$(NAMESPACE).svc.cluster.local.:7001"}
            - {name: VIGIL_SECRET, valueFrom: {secretKeyRef: {name: shop, key: secret}}}
            - {name: MAX_MEMORY_MIB, value: "256"}
          # A replica holds the entries twice during a full sync (docs/operations.md, "Memory").
          # Set no limit for the processor: throttling delays the pings, which can cause a failover.
          resources: {requests: {cpu: 250m, memory: 1Gi}, limits: {memory: 1Gi}}
          ports: [{name: http, containerPort: 8080}, {name: vigil, containerPort: 7001}]
          # A new replica gets 15 seconds to copy the entries before an update or a drain stops the
          # next one. Allow more for a cache of many gigabytes. (A drain ignores minReadySeconds.)
          readinessProbe:
            {httpGet: {path: /healthz, port: http}, initialDelaySeconds: 15, periodSeconds: 2}
          # Requests keep arriving until the load balancer has noticed that the pod is ending.
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
# The rest is a stand-in for your database.
apiVersion: v1
kind: Service
metadata: {name: catalog}
spec:
  selector: {app: catalog}
  ports: [{name: http, port: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: catalog}
spec:
  selector: {matchLabels: {app: catalog}}
  template:
    metadata: {labels: {app: catalog}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: catalog
          image: registry.example/shop:1
          command: [web_service, catalog]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
