# The procedures. Each begins and ends with three voters. They run in a temporary directory with the manifests. See run.
# shellcheck shell=bash disable=SC2154 # run and cluster.sh set the variables.

has_cluster() { [ -e peers ]; }

require_engine() {
  await "raftsim status finds the cluster healthy" in_client raftsim status
  grep -qE "^Engine +$engine\$" attempt || fail "the servers run another engine: $(< attempt)"
}

form() {
  start_client
  start_writer
  kubectl apply -f raftsim.yaml
  check 3 forming
  require_engine
}

play_rollout() {
  forget_failed_hooks
  kubectl rollout restart statefulset raftsim
  kubectl rollout status statefulset raftsim --timeout "${wait_limit}s"
  check 3 "a rollout"
  require_passed_hooks
}

# The request that kubectl drain sends for each pod. A drain itself would reach beyond the namespace.
evict() {
  kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" -f - \
    <<< "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}"
}

has_leader() { has_voters 3 && grep -w leader peers; }

play_eviction() {
  local leader
  forget_failed_hooks
  await "there is a leader" has_leader
  leader=$(awk '$4 == "leader" { sub(/\.global$/, "", $1); print $1 }' peers)
  await "the budget allows the eviction of $leader" evict "$leader"
  check 3 "the leader's eviction"
  require_passed_hooks
}

# All hooks run at once, and must release one pod at a time.
play_deletion() {
  forget_failed_hooks
  kubectl delete pods --selector "$servers" --timeout "${wait_limit}s"
  check 3 "deleting all pods"
  require_passed_hooks
}

grow_to_five() {
  documented kubectl scale statefulset raftsim --replicas 5
  check 5 "growing to five"
}

shrink_to() {
  local size
  for size in "$@"; do
    follow force-leave "s/raftsim-2/raftsim-$size/; s/replicas 2/replicas $size/; s/min-quorum=2/min-quorum=$size/"
    check "$size" "shrinking to $size"
  done
}

play_scaling() {
  grow_to_five
  shrink_to 4 3 2
  shrink_to_one
  kubectl scale statefulset raftsim --replicas 3
  check 3 "growing from one to three"
  await "MinQuorum is 3 again" in_client raftsim operator autopilot set-config -min-quorum=3
}

# The second pod has only 10 s to leave. If it misses them, the manual says to scale back.
shrink_to_one() {
  local attempt
  for attempt in 1 2 3; do
    if follow 'server leave'; then
      check 1 "shrinking to 1"
      return
    fi

    kubectl scale statefulset raftsim --replicas 2
    check 2 "scaling back after attempt $attempt"
  done
  fail "the second pod never left the cluster"
}

# As the leader, the new server answers the check's read from what it has received.
play_lost_volume() {
  documented kubectl delete pvc/data-raftsim-1 pod/raftsim-1
  await "the new pod votes" has_voters 3
  await "the new pod leads" in_client raftsim operator raft transfer-leadership raftsim-1
  check 3 "replacing a volume"
}

has_no_pods() { kubectl get pods --selector "$servers" --output name | diff - /dev/null; }

play_stopping() {
  follow '--replicas 0'
  await "all pods have stopped" has_no_pods
  kubectl scale statefulset raftsim --replicas 3
  check 3 "stopping all pods"
}

# has_write POD PATH: asks for that server's own copy, which raftsim var get cannot do.
has_write() {
  printf 'GET /v1/var/%s?stale HTTP/1.0\r\nHost: raftsim:4646\r\n\r\n' "$2" |
    kubectl exec --stdin "$1" -- bash -c 'exec 3<> /dev/tcp/127.0.0.1/4646 && cat >&3 && cat <&3' | grep '^HTTP/1.1 200 '
}

# The three initial peers of five servers lose their volumes, and restart empty.
# The file before-loss then has writes that both survivors have.
lose_initial_peers() {
  local pod
  download acknowledged before-loss
  for pod in raftsim-3 raftsim-4; do await "$pod has the writes" has_write "$pod" "$(tail -n 1 before-loss)"; done
  kubectl delete pvc data-raftsim-{0,1,2} --wait=false
  kubectl delete pods raftsim-{0,1,2} --grace-period 1
  for pod in raftsim-{0,1,2}; do
    await "$pod has restarted" kubectl exec "$pod" -- test -d /data/raft
  done
}

# field NAME ORDINAL: prints a line of that volume's inspection.
field() { sed -n "s/^$1  *//p" "inspection-$2"; }

# Prints the ordinal with the longest log of the survivors' cluster. The empty pods may have formed another one.
longest_log() {
  local ordinal
  for ordinal in 1 2 3 4; do
    [ "$(field Cluster "$ordinal")" != "$(field Cluster 3)" ] || echo "$(field 'Last entry' "$ordinal") $ordinal"
  done | grep 'of term' | sort -k 4,4n -k 1,1n | awk 'END { print $NF }'
}

play_recovery() {
  local ordinal longest options
  grow_to_five
  lose_initial_peers
  follow '--replicas 0'
  await "all pods have stopped" has_no_pods
  download acknowledged
  comm -13 before-loss acknowledged | sort -o may-be-lost - may-be-lost

  # The new volume of raftsim-0 stands for one that cannot be mounted.
  for ordinal in 1 2 3 4; do
    follow 'storage inspect' "s|/3/|/$ordinal/|; s/volume-3/volume-$ordinal/" > "inspection-$ordinal"
  done
  longest=$(longest_log)
  field Server "$longest" | follow 'recover --data-dir /data/raft' "s/-3\\b/-$longest/g"
  for ordinal in 1 2 3 4; do
    [ "$ordinal" = "$longest" ] || documented_for "$ordinal" kubectl exec raftsim-volume-4 -- mv -T /data/raft /data/raft.old
  done
  documented kubectl delete pvc data-raftsim-0
  follow 'kubectl replace'
  check 5 "recovering raftsim-$longest"

  # With --peers, the empty pods would form a second cluster only in some runs.
  options=$(kubectl get pod raftsim-0 --output 'jsonpath={.spec.containers[0].args}')
  [[ $options == *--join=* && $options != *--peers=* ]] || fail "the pods must have --join and no --peers: $options"

  # The manifest brings --peers back, for the parts that follow.
  shrink_to 4 3
  kubectl apply -f raftsim.yaml
  kubectl rollout status statefulset raftsim --timeout "${wait_limit}s"
  check 3 "applying the manifest again"
}

# with_archives SCRIPT: runs it in the directory of the archives. The pod ends, because a job may need the volume on another node.
with_archives() {
  kubectl apply -f restore.yaml >&2
  kubectl wait --for=condition=Ready pod/raftsim-restore --timeout "${wait_limit}s" >&2
  kubectl exec raftsim-restore -- bash -ec "$1"
  kubectl delete -f restore.yaml >&2
}

# has_ended JOB: one of its pods has succeeded or failed.
has_ended() { kubectl get job "$1" --output 'jsonpath={.status.succeeded}{.status.failed}' | grep .; }

has_succeeded() { [ -n "$(kubectl get job "$1" --output 'jsonpath={.status.succeeded}')" ]; }

log_of() { kubectl logs --selector "job-name=$1"; }

# The job's own pod has no server, so the save fails.
fail_a_backup() {
  kubectl create job failing --from cronjob/raftsim-backup --dry-run=client --output yaml |
    kubectl set env --local -f - NOMAD_ADDR=http://127.0.0.1:4646 --output yaml | kubectl create -f -
  await "the backup without a server ends" has_ended failing
  if has_succeeded failing; then fail "a backup without a server succeeded"; fi
  [[ $(log_of failing) == *'cannot be reached'* ]] || fail "the backup failed for another reason: $(log_of failing)"
  kubectl delete job failing --cascade=foreground
}

# The volume starts with more archives than the job keeps, the remains of a killed save, and an archive saved by hand.
play_backup() {
  kubectl apply -f backup.yaml
  printf '%s\n' raftsim-20000101T0000{10..59}Z.snap > old-archives
  with_archives "touch $(tr '\n' ' ' < old-archives) raftsim-20000102T000000Z.1a2b.snap.tmp 'raftsim-0 by hand.snap'"
  fail_a_backup
  with_archives 'ls raftsim-2*.snap' | diff old-archives - || fail "a failed backup changed the archives"

  back_up
  head -n -1 archives | diff <(tail -n 47 old-archives) - || fail "a backup must keep the newest 48 archives, and nothing else"
  with_archives "ls 'raftsim-0 by hand.snap'" || fail "a backup has deleted an archive that it did not make"
  restore
}

# Runs the CronJob once. The file archives then lists the volume, and before-backup has writes that the new archive must have.
back_up() {
  download acknowledged before-backup
  documented kubectl create job backup-now --from cronjob/raftsim-backup
  await "the backup ends" has_ended backup-now
  has_succeeded backup-now || fail "the backup failed: $(log_of backup-now)"
  with_archives 'ls -d raftsim-2*' > archives
}

# restore [OPTION...]: restores the newest archive. That must lose a write from after the backup, which also tests the check.
restore() {
  local after_backup
  await_new_write
  after_backup=$(last_acknowledged)
  follow 'snapshot restore' "s/FILE/$* $(tail -n 1 archives)/"
  await_new_write
  find_lost_writes
  grep -qxF "$after_backup" lost || fail "$after_backup was written after the backup, but is not lost after its restore"

  # The last acknowledged write began after the restore.
  head -n -1 acknowledged | comm -13 before-backup - | sort -o may-be-lost - may-be-lost
  check 3 "restoring the CronJob's archive"
}

# The manual's commands create the certificates in the client's pod, from where they are copied.
create_tls_cluster() (
  # shellcheck disable=SC2317 # The manual's commands call it.
  raftsim() {
    local file
    in_client raftsim "$@"
    for file in $(in_client sh -c 'ls *.pem'); do download "$file"; done
  }

  follow 'tls ca create' 's/openssl rand -hex 16/od -An -N16 -tx1 \/dev\/urandom | tr -d " "/'
)

secret_id() { sed -n 's/^Secret ID *= //p' | grep .; }

is_ready() { kubectl wait --for=condition=Ready pod/raftsim-{0,1,2} --timeout 0; }

play_tls() {
  local management_token backup_token
  delete_workloads --timeout "${wait_limit}s"
  start_client
  create_tls_cluster
  await "the pods with TLS are ready" is_ready
  management_token=$(documented kubectl exec raftsim-0 -- raftsim acl bootstrap | secret_id)
  start_writer NOMAD_ADDR=https://raftsim:4646 NOMAD_CACERT=nomad-agent-ca.pem "NOMAD_TOKEN=$management_token"
  check 3 "forming with TLS"
  require_engine

  # Commands in a server's pod have the hook's token.
  if kubectl exec raftsim-0 -- raftsim var put refused k=v &> refusal; then fail "the hook's token can write"; fi
  grep -q 'Permission denied' refusal || fail "a write with the hook's token failed for another reason: $(< refusal)"
  play_eviction

  backup_token=$(follow 'acl token create' "s/MANAGEMENT_TOKEN/$management_token/" | secret_id)
  follow 'secret generic raftsim-backup' "s/BACKUP_TOKEN/$backup_token/"
  kubectl apply -f backup.yaml
  back_up
  restore -token "$management_token"
}
