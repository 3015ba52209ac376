# Three gateways on an external PostgreSQL, for Kubernetes 1.27 or newer. Build and push the image as Dockerfile.wallet
# describes, name it below, edit the ConfigMap, and create two secrets. From the directory of `hundi-gateway init`:
#   kubectl create secret generic hundi-bank --from-file=genesis --from-file=certificates --from-file=keys/bank
#   kubectl create secret generic hundi-store --from-file=password=PASSWORD_FILE \
#       --from-literal=url=postgres://hundi@db.bank.example/hundi
# The password file must not end in a newline. For a private certificate authority, add ca.pem to hundi-bank and
# ?sslrootcert=/run/private/keys/ca.pem to the URL. A new bank begins its books once, from the same directory:
#   HUNDI_GATEWAY_STORE=URL PGPASSWORD=PASSWORD hundi-gateway init --books
# See "On Kubernetes" in docs/operating/running.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: hundi-gateway
data:
  # gateway.toml lists all settings. After changing one, or a secret: kubectl rollout restart statefulset/hundi-gateway
  HUNDI_GATEWAY_PUBLIC_URL: https://pay.example.org
  HUNDI_GATEWAY_TIME_ZONE: Asia/Kolkata
  # Limits in local amounts, as every new bank has. Remove this for a bank that has rupee figures and should keep them
  # (docs/operating/currencies.md).
  HUNDI_GATEWAY_LIMIT_DEFAULTS: local
  # Keys are in a file, which suits only a demo. For a networked HSM, add its PKCS#11 module to the image, put hsm.json
  # and pin into hundi-bank instead of keys/bank, and replace this line with
  #   HUNDI_GATEWAY_PIN_FILE: /run/private/keys/pin
  # Check the PIN first: Kubernetes restarts a gateway whatever its exit status, and repeated wrong PINs lock the HSM.
  HUNDI_GATEWAY_PROFILE: demo
  # The gateway needs mode 700, which a volume's root does not have.
  HUNDI_GATEWAY_DIR: /var/lib/hundi-gateway/data
  HUNDI_GATEWAY_PUBLIC: 0.0.0.0:8090
  HUNDI_GATEWAY_MDNS: "false"
  HUNDI_GATEWAY_DRAIN_S: "30"
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hundi-gateway
spec:
  replicas: 3
  serviceName: hundi-gateway
  # Gateways are equals, so a pod that is down must not keep the others from starting. Updates still go one by one.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: hundi-gateway }
  template:
    metadata:
      labels: { app.kubernetes.io/name: hundi-gateway }
    spec:
      automountServiceAccountToken: false
      # Service links would add HUNDI_GATEWAY_* variables that are not settings.
      enableServiceLinks: false
      # Must exceed the preStop delay plus 1.25 times drain_s, which includes the last writes to disk.
      terminationGracePeriodSeconds: 50
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app.kubernetes.io/name: hundi-gateway }
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: hundi-gateway }
      initContainers:
        # Every pod migrates before its gateway starts. Concurrent and repeated migrations are safe.
        - name: migrate
          image: &image registry.example.org/hundi-gateway:VERSION
          # fsGroup opens secrets and volumes to the group, which the gateway rejects. So secrets are copied to memory
          # with mode 600, and the directory's modes are restored. The certificates are copied to the directory,
          # because the gateway may need to remove one.
          command:
            - sh
            - -euc
            - |
              umask 077
              mkdir -p /run/private/keys "$HUNDI_GATEWAY_DIR"
              install -m 600 /run/bank/* /run/private/keys
              cd "$HUNDI_GATEWAY_DIR"
              chmod -R go= .
              ln -sfn /run/private/keys keys
              install -m 600 keys/genesis keys/certificates .
              if [ -e keys/hsm.json ]; then install -m 600 keys/hsm.json .; fi
              exec hundi-gateway migrate
          envFrom: &settings
            - configMapRef: { name: hundi-gateway }
          env: &store
            - name: HUNDI_GATEWAY_STORE
              valueFrom:
                secretKeyRef: { name: hundi-store, key: url }
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef: { name: hundi-store, key: password }
          # See "Sizing" in docs/operating/running.md. A CPU limit would only add latency.
          resources: &resources
            requests: { cpu: "1", memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: state, mountPath: /var/lib/hundi-gateway }
            - { name: bank, mountPath: /run/bank, readOnly: true }
            - { name: private, mountPath: /run/private }
      containers:
        - name: gateway
          image: *image
          args: [run]
          envFrom: *settings
          env: *store
          resources: *resources
          securityContext: *confined
          # The admin listener stays on the pod's loopback, port 8080: use `kubectl exec` or `kubectl port-forward`.
          ports:
            - { name: mesh, containerPort: 4001 }
            - { name: monitoring, containerPort: 8081 }
            - { name: public, containerPort: 8090 }
          # /health responds while a long journal is replayed; /ready does not, so it must never cause a restart.
          startupProbe:
            httpGet: { path: /health, port: monitoring }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health, port: monitoring }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: monitoring }
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          lifecycle:
            # After SIGTERM new requests get 503, so first let the services stop routing here.
            preStop:
              exec: { command: [sleep, "5"] }
          volumeMounts:
            - { name: state, mountPath: /var/lib/hundi-gateway }
            - { name: private, mountPath: /run/private, readOnly: true }
            - { name: scratch, mountPath: /tmp }
      volumes:
        - name: bank
          # 288 is mode 440.
          secret: { secretName: hundi-bank, defaultMode: 288 }
        - name: private
          emptyDir: { medium: Memory, sizeLimit: 4Mi }
        - name: scratch
          emptyDir: {}
  # Each gateway keeps its mesh records, and high-water.json, which detects a database rollback.
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hundi-gateway
spec:
  maxUnavailable: 1
  # A gateway that is not ready must not block a node's drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app.kubernetes.io/name: hundi-gateway }
---
# Lists every gateway for Prometheus, ready or not.
apiVersion: v1
kind: Service
metadata:
  name: hundi-gateway
  labels: { app.kubernetes.io/name: hundi-gateway }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: hundi-gateway }
  ports:
    - { name: monitoring, port: 8081, targetPort: monitoring }
---
# For an ingress that terminates TLS, forwards WebSockets and accepts bodies of 2 MiB.
apiVersion: v1
kind: Service
metadata:
  name: hundi-public
spec:
  selector: { app.kubernetes.io/name: hundi-gateway }
  ports:
    - { name: http, port: 8090, targetPort: public }
---
# For boxes, laptops and other banks. Add `type: LoadBalancer` to reach it from outside the cluster.
apiVersion: v1
kind: Service
metadata:
  name: hundi-mesh
spec:
  selector: { app.kubernetes.io/name: hundi-gateway }
  ports:
    - { name: mesh, port: 4001, targetPort: mesh }
---
# Metrics need no token, so only the namespace `monitoring` may read them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hundi-gateway
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: hundi-gateway }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: public }, { port: mesh }]
    - from:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
      ports: [{ port: monitoring }]
