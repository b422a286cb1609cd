# The pod in which the test runs the writer and its own raftsim commands.
apiVersion: v1
kind: Pod
metadata:
  name: client
spec:
  restartPolicy: Never
  enableServiceLinks: false
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: client
      image: REGISTRY/raftsim:1
      workingDir: /tmp
      command: [sleep, infinity]
      resources:
        requests: { cpu: 100m }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
