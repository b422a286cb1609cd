# Saves an archive of the cluster of raftsim.yaml every hour, and keeps the newest 48. Put your registry in place of REGISTRY:
#   kubectl apply -f backup.yaml
# docs/guides/OPERATIONS.md shows how to restore one, and the secret for a cluster with TLS and access control.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: raftsim-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    # It must hold 49 archives, because the oldest is deleted after the save.
    requests: { storage: 2Gi }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: raftsim-backup
data:
  NOMAD_ADDR: http://raftsim:4646
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: raftsim-backup
spec:
  schedule: "@hourly"
  suspend: false
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A save has no timeout, and one that hangs would prevent all later ones.
      activeDeadlineSeconds: 3000
      backoffLimit: 3
      template:
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            fsGroup: 1654
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: REGISTRY/raftsim:1
              workingDir: /backups
              # With -e, a failed save ends the script before it deletes an archive. A killed save leaves only a .tmp file.
              command:
                - sh
                - -ec
                - |
                  rm -f raftsim-????????T??????Z*.snap.tmp
                  raftsim operator snapshot save "raftsim-$(date -u +%Y%m%dT%H%M%SZ).snap"
                  ls -r raftsim-????????T??????Z.snap | sed 1,48d | xargs -r rm
              # The secret's variables override the config map's.
              envFrom:
                - configMapRef: { name: raftsim-backup }
                - secretRef: { name: raftsim-backup, optional: true }
              resources:
                requests: { cpu: 100m, memory: 128Mi }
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
            # Only the CA's certificate: the rest of this secret is for the servers.
            - name: ca
              secret:
                secretName: raftsim
                optional: true
                items: [{ key: nomad-agent-ca.pem, path: nomad-agent-ca.pem }]
            - { name: tmp, emptyDir: {} }
