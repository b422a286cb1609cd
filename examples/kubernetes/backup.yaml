# Saves an archive of the cluster of raftsim.yaml every hour, and keeps the newest 48. Put your registry in place of REGISTRY:
#   kubectl apply -f backup.yaml
# Its token comes from create-secrets, and can only save archives. KUBERNETES.md shows how to restore one.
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
              env:
                - { name: NOMAD_ADDR, value: "https://raftsim:4646" }
                - { name: NOMAD_CACERT, value: /ca/nomad-agent-ca.pem }
                - name: NOMAD_TOKEN
                  valueFrom:
                    secretKeyRef: { name: raftsim-backup, key: NOMAD_TOKEN }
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
                items: [{ key: nomad-agent-ca.pem, path: nomad-agent-ca.pem }]
            - { name: tmp, emptyDir: {} }
