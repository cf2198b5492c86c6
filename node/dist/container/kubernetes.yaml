# Set the image and SAMIRA_WEB_URL, and create the secret. See docs/operations/containers.md.

apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: samira
spec:
  # Before you lower this, run `samira-node members remove` for the pods that go. Delete their volumes afterwards.
  replicas: 3
  serviceName: samira-peers
  # No server is ready until all three have found each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: samira }
  template:
    metadata:
      labels: { app: samira }
    spec:
      automountServiceAccountToken: false
      # They would define variables that begin with SAMIRA_.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app: samira }
      containers:
        - name: samira
          image: samira:0.3.0
          env:
            - { name: SAMIRA_WEB_URL, value: "https://chat.example.org:5555" }
            - { name: SAMIRA_PEERS, value: "samira-0.samira-peers:5555,samira-1.samira-peers:5555,samira-2.samira-peers:5555" }
            - { name: SAMIRA_BOOTSTRAP_EXPECT, value: "3" }
            - { name: SAMIRA_CLUSTER_SECRET_FILE, value: /etc/samira/cluster-secret }
            - { name: SAMIRA_ADMIN_PASSWORD_FILE, value: /etc/samira/admin-password }
            - { name: SAMIRA_SIGNUP, value: invitation }
          ports:
            - { name: clients, containerPort: 5555 }
            - { name: monitoring, containerPort: 9555 }
          livenessProbe:
            httpGet: { path: /livez, port: monitoring }
            timeoutSeconds: 5
            failureThreshold: 12
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/samira }
            - { name: secrets, mountPath: /etc/samira, readOnly: true }
      volumes:
        - name: secrets
          secret: { secretName: samira }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: samira-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: samira }
  ports:
    - { name: peers, port: 5555, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: samira
spec:
  type: LoadBalancer
  # Keeps the clients' addresses, to which the rate limits apply.
  externalTrafficPolicy: Local
  selector: { app: samira }
  ports:
    - { name: clients, port: 5555, targetPort: clients }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: samira
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: samira }
