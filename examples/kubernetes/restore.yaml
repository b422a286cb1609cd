# An idle pod with the archives of backup.yaml, in which to restore one as KUBERNETES.md shows. It has no token. Put
# your registry in place of REGISTRY. Delete the pod afterwards: while it runs, no other node can mount the volume.
apiVersion: v1
kind: Pod
metadata:
  name: raftsim-restore
spec:
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    fsGroup: 1654
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: restore
      image: REGISTRY/raftsim:1
      workingDir: /backups
      command: [sleep, infinity]
      env:
        - { name: NOMAD_ADDR, value: "https://raftsim:4646" }
        - { name: NOMAD_CACERT, value: /ca/nomad-agent-ca.pem }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: backups, mountPath: /backups }
        - { name: ca, mountPath: /ca, readOnly: true }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - name: backups
      persistentVolumeClaim: { claimName: raftsim-backup }
    - name: ca
      secret:
        secretName: raftsim
        items: [{ key: nomad-agent-ca.pem, path: nomad-agent-ca.pem }]
    - { name: tmp, emptyDir: {} }
