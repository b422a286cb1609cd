# A cluster of raftsim server, with TLS and access control. Put your registry in place of REGISTRY:
#   docker build -t REGISTRY/raftsim:1 ../.. && docker push REGISTRY/raftsim:1
#   ./create-secrets ~/raftsim-secrets
#   kubectl apply -f raftsim.yaml
#   kubectl wait --for=create pod/raftsim-0 --timeout 5m
#   kubectl wait --for=jsonpath='{.status.phase}'=Running pod/raftsim-0 --timeout 5m
#   kubectl exec raftsim-0 -- raftsim storage init --data-dir /data/raft
#   kubectl rollout status statefulset raftsim
#   kubectl exec raftsim-0 -- raftsim status
# Run storage init only at the first installation, and never in an init container: pods that have lost their volumes would then
# form an empty cluster.
# Clients use https://raftsim:4646, with the CA's certificate and a token. KUBERNETES.md shows how to create a token,
# and the steps for a cluster that already runs without TLS.
apiVersion: v1
kind: Service
metadata:
  name: raftsim
spec:
  # It leads only to ready pods, so a new server finds a member here.
  selector: { app.kubernetes.io/name: raftsim }
  ports:
    - { name: http, port: 4646 }
    - { name: raft, port: 4647 }
---
apiVersion: v1
kind: Service
metadata:
  name: raftsim-peers
spec:
  # It gives each pod a name. Servers must find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: raftsim }
  ports:
    - { name: raft, port: 4647 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftsim
spec:
  # This counts ready pods, with or without a vote. It only lets them stop one at a time; the preStop hook checks the quorum.
  maxUnavailable: 1
  # Otherwise two broken pods would block each other's eviction.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app.kubernetes.io/name: raftsim }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftsim
spec:
  # Keep this at the cluster's size. To lower it, follow the steps for shrinking in KUBERNETES.md.
  replicas: 3
  serviceName: raftsim-peers
  # No server is ready without a majority, so none may wait for another.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: raftsim }
  template:
    metadata:
      labels: { app.kubernetes.io/name: raftsim }
    spec:
      # The variables for a service of this name would look like settings.
      enableServiceLinks: false
      # How long the preStop hook can hold a pod that is deleted. Each probe has its own limit.
      terminationGracePeriodSeconds: 600
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: raftsim }
      containers:
        - name: raftsim
          image: REGISTRY/raftsim:1
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # For commands in the pod. The service responds if this server does not.
            - { name: NOMAD_ADDR, value: "https://127.0.0.1:4646,https://raftsim:4646" }
            - { name: NOMAD_CACERT, value: /secrets/nomad-agent-ca.pem }
            - name: NOMAD_TOKEN
              valueFrom:
                secretKeyRef: { name: raftsim, key: hook-token }
          args:
            - server
            - --name=$(POD)
            - --data-dir=/data/raft
            # If the pods have only IPv6 addresses, put [::] in place of 0.0.0.0 in both.
            # The host names in --peers need --rpc: without it, a server listens only on 127.0.0.1.
            - --http=0.0.0.0:4646
            - --rpc=0.0.0.0:4647
            - --advertise=$(POD).raftsim-peers:4647
            # These three form the cluster after storage init. The list stays the same when the cluster grows.
            - --peers=raftsim-0=raftsim-0.raftsim-peers:4647,raftsim-1=raftsim-1.raftsim-peers:4647,raftsim-2=raftsim-2.raftsim-peers:4647
            - --join=raftsim:4647
            - --min-quorum=3
            - --tls-ca-file=/secrets/nomad-agent-ca.pem
            - --tls-cert-file=/secrets/global-server-nomad.pem
            - --tls-key-file=/secrets/global-server-nomad-key.pem
            - --acl-file=/secrets/acl.json
          ports:
            - { name: http, containerPort: 4646 }
            - { name: raft, containerPort: 4647 }
          lifecycle:
            preStop:
              exec:
                # The kubelet stops the pod when this ends. If that is not safe, it records the event FailedPreStopHook.
                command: [sh, -c, 'raftsim operator safe-to-stop -pre-stop -wait 570s $POD']
          # A restart cannot bring back a majority, so only readiness depends on the other servers. The hook also runs before
          # the restart for a failed probe, and must not delay that repair.
          # The kubelet verifies no certificate, and these paths need no token.
          startupProbe:
            httpGet: { path: /v1/regions, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 300
            terminationGracePeriodSeconds: 10
          livenessProbe:
            httpGet: { path: /v1/regions, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 10
          readinessProbe:
            httpGet: { path: /ready, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
          # A limit for the processor would pause the leader, and cause elections.
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        # No pod starts without this secret.
        - name: secrets
          secret: { secretName: raftsim, defaultMode: 0440 }
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 2Gi }
