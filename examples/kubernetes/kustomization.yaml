# The cluster of raftsim.yaml with TLS and access control. Create the secret raftsim as docs/guides/OPERATIONS.md shows, and then:
#   kubectl apply -k .
# Clients use https://raftsim:4646.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [raftsim.yaml]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: raftsim
      spec:
        template:
          spec:
            containers:
              - name: raftsim
                env:
                  - { name: RAFTSIM_TLS_CA_FILE, value: /secrets/nomad-agent-ca.pem }
                  - { name: RAFTSIM_TLS_CERT_FILE, value: /secrets/global-server-nomad.pem }
                  - { name: RAFTSIM_TLS_KEY_FILE, value: /secrets/global-server-nomad-key.pem }
                  # It enables access control, and has the hook's token, which pods need before anyone can create one.
                  - { name: RAFTSIM_ACL_FILE, value: /secrets/acl.json }
                  # The certificate must be valid for both addresses.
                  - { name: NOMAD_ADDR, value: "https://127.0.0.1:4646,https://raftsim:4646" }
                  - { name: NOMAD_CACERT, value: /secrets/nomad-agent-ca.pem }
                  - name: NOMAD_TOKEN
                    valueFrom:
                      secretKeyRef: { name: raftsim, key: hook-token }
                # The kubelet verifies no certificate, and these paths need no token.
                startupProbe:
                  httpGet: { scheme: HTTPS }
                livenessProbe:
                  httpGet: { scheme: HTTPS }
                readinessProbe:
                  httpGet: { scheme: HTTPS }
                volumeMounts:
                  - { name: secrets, mountPath: /secrets, readOnly: true }
            volumes:
              - name: secrets
                secret: { secretName: raftsim, defaultMode: 0440 }
