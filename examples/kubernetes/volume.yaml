# An idle pod with the volume of a stopped server, in which to recover a cluster as KUBERNETES.md shows. Put your
# registry in place of REGISTRY. Delete the pod afterwards: while it runs, no other node can mount the volume.
apiVersion: v1
kind: Pod
metadata:
  name: raftsim-volume-ORDINAL
  labels: { app.kubernetes.io/name: raftsim-volume }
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
    - name: volume
      image: REGISTRY/raftsim:1
      command: [sleep, infinity]
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-raftsim-ORDINAL }
    - { name: tmp, emptyDir: {} }
