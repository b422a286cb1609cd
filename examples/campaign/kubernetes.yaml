# 100,000 seeds on 20 machines. Put your registry in place of REGISTRY:
#   docker build -t REGISTRY/raftsim:1 ../.. && docker push REGISTRY/raftsim:1
#   kubectl apply -f kubernetes.yaml
#   kubectl get job raftsim-campaign --watch
# Then copy the files from the volume and join them: raftsim simulate merge *.json
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: raftsim-campaign
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: raftsim-campaign
spec:
  completionMode: Indexed
  completions: 20
  parallelism: 20
  # A shard that is killed runs again. One that has found a bug finds it twice more, and ends among the job's failedIndexes.
  # Its exit code, 1, cannot end the retries, because an interrupted shard has the same.
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      # A drain, a preemption or a lost node uses up no retry.
      - action: Ignore
        onPodConditions: [{ type: DisruptionTarget, status: "True" }]
  template:
    spec:
      restartPolicy: Never
      # The user of the image must be able to write the results.
      securityContext: { fsGroup: 1654 }
      containers:
        - name: simulate
          image: REGISTRY/raftsim:1
          # Kubernetes puts the index of the instance in place of $(JOB_COMPLETION_INDEX).
          args:
            - simulate
            - --seeds=1..100000
            - --shard=$(JOB_COMPLETION_INDEX)/20
            - --results=/results/$(JOB_COMPLETION_INDEX).json
          # Without a request, all shards can land on one node, and starve beside its other pods.
          resources:
            requests: { cpu: 1 }
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: raftsim-campaign
