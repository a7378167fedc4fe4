# Identical replicas of a service with a CacheNode: main.cc. Put in your image, then:
#
#   kubectl create secret generic shop --from-literal=secret=$(openssl rand -hex 32) \
#     --from-literal=database-password=$(openssl rand -hex 16)
#   kubectl apply -f deployment.yaml
#
# Scale and update it like any Deployment. docs/deploying.md has the details.

# The load balancer for requests. The replicas need no service to find each other.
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
            # The replicas find each other through one row in this database.
            - {name: REGISTRY, value: "postgresql://shop@db/shop"}
            - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: shop, key: database-password}}}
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
# A stand-in for your database. It loses its data with its pod, which a real registry must not do.
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{name: postgres, port: 5432}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  strategy: {type: Recreate}  # Two databases behind one name would allow two groups.
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, seccompProfile: {type: RuntimeDefault}}
      volumes: [{name: data, emptyDir: {}}]
      containers:
        - name: db
          image: postgres:17
          env:
            - {name: POSTGRES_USER, value: shop}
            - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: shop, key: database-password}}}
            - {name: PGDATA, value: /data/postgres}
          volumeMounts: [{name: data, mountPath: /data}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
# A stand-in for the source of your data.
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
