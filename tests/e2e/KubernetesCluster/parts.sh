# The procedures. Each begins and ends with three voters. They run in a temporary directory with the manifests. See run.
# shellcheck shell=bash disable=SC2154 # run and cluster.sh set the variables.

has_cluster() { [ -e peers ]; }

require_engine() {
  await "raftsim status finds the cluster healthy" in_client raftsim status
  grep -qE "^Engine +$engine\$" attempt || fail "the servers run another engine: $(< attempt)"
}

form() {
  start_client
  follow './create-secrets'
  use_secrets
  start_writer
  check 3 forming
  require_engine
}

# is_refused TOKEN METHOD PATH [BODY]
is_refused() {
  in_client "NOMAD_TOKEN=$1" bash request https://raftsim:4646 "${@:2}" > response
  grep -q '^HTTP/1.1 403 ' response || fail "$2 $3 was not refused: $(head -n 1 response)"
}

# A server without a certificate tries to join. It never gives up, so the timeout ends it.
is_kept_out() {
  # shellcheck disable=SC2016 # The pod's shell expands it.
  in_client sh -c 'timeout 20 raftsim server --name stranger --ephemeral --tls-rpc=false --rpc 0.0.0.0:4647 \
    --advertise "$(hostname -i):4647" --join raftsim:4647 "$@"' sh "--engine=$engine" &> stranger.log || true
  grep -q 'accepts only connections with TLS' stranger.log || fail "the stranger was not asked for TLS: $(< stranger.log)"
  has_voters 3 || fail "a server without a certificate has joined"
}

require_closed_ports() {
  local path
  path=/v1/var/$(last_acknowledged)
  is_refused '' GET "$path"
  is_refused '' PUT "$path" '{"Items":{"k":"v"}}'
  is_refused '' GET /v1/operator/snapshot
  is_refused '' PUT /v1/acl/bootstrap
  is_kept_out
}

secret_id() { sed -n 's/^Secret ID *= //p' | grep .; }

play_access() {
  local token path
  path=/v1/var/$(last_acknowledged)
  require_closed_ports
  is_refused "$(< raftsim-secrets/hook.token)" GET "$path"
  is_refused "$(< raftsim-secrets/hook.token)" GET /v1/operator/snapshot
  is_refused "$(< raftsim-secrets/backup.token)" PUT "$path" '{"Items":{"k":"v"}}'
  is_refused "$(< raftsim-secrets/backup.token)" PUT /v1/operator/snapshot

  token=$(follow 'acl token create' | secret_id)
  in_client "NOMAD_TOKEN=$token" raftsim var put -out none app/greeting k=v
  is_refused "$token" GET "$path"
  check 3 "refusing strangers"
}

# presents_certificate POD: it is the one in the directory of the secrets.
presents_certificate() {
  in_client sh -c "openssl s_client -connect $1.raftsim-peers:4646 | openssl x509" |
    diff --ignore-blank-lines - raftsim-secrets/global-server-nomad.pem
}

play_renewal() {
  local pod
  cp raftsim-secrets/global-server-nomad.pem previous.pem
  follow 'patch secret'
  if cmp -s previous.pem raftsim-secrets/global-server-nomad.pem; then fail "the certificate was not renewed"; fi
  for pod in raftsim-{0,1,2}; do await "$pod has the new certificate" presents_certificate "$pod"; done
  check 3 "renewing the certificate"
}

await_rollout() { kubectl rollout status statefulset raftsim --timeout "${wait_limit}s"; }

play_rollout() {
  forget_failed_hooks
  kubectl rollout restart statefulset raftsim
  await_rollout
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
  follow 'server leave'
  check 1 "shrinking to 1"
  kubectl scale statefulset raftsim --replicas 3
  check 3 "growing from one to three"
  await "MinQuorum is 3 again" in_client raftsim operator autopilot set-config -min-quorum=3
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

no_data='has no data, and has found no cluster'

has_logged() { kubectl logs "$1" | grep -- "$2"; }

# says_no_data POD: its readiness endpoint and raftsim status name the cause.
says_no_data() {
  local status
  in_client bash request "https://$1.raftsim-peers:4646" GET /ready | grep -F "$no_data" || return
  status=$(kubectl exec "$1" -- raftsim status 2>&1) && return 1
  grep -F "$no_data" <<< "$status"
}

initialize() {
  await "raftsim-0 runs" kubectl exec raftsim-0 -- true
  documented kubectl exec raftsim-0 -- raftsim storage init --data-dir /data/raft
}

# All volumes are deleted. No cluster forms until the operator asks for one, and the pods say what they wait for.
play_no_data() {
  local pod
  follow '--replicas 0'
  await "all pods have stopped" has_no_pods
  kubectl delete pvc data-raftsim-{0,1,2}
  download acknowledged before-loss
  kubectl scale statefulset raftsim --replicas 3
  for pod in raftsim-{0,1,2}; do await "$pod logs that it has no data" has_logged "$pod" "$no_data"; done

  # No event shows that nothing forms. This outlasts the cache of DNS and the formation delay.
  sleep 45
  for pod in raftsim-{0,1,2}; do await "$pod says that it has no data" says_no_data "$pod"; done
  download acknowledged
  cmp -s before-loss acknowledged || fail "pods without data have acknowledged a write"

  cp before-loss may-be-lost
  initialize
  check 3 "deleting all volumes, and initializing a new cluster"
}

# has_write POD PATH: asks for that server's own copy, which raftsim var get cannot do.
has_write() { in_client bash request "https://$1.raftsim-peers:4646" GET "/v1/var/$2?stale" | grep '^HTTP/1.1 200 '; }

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

# Prints the ordinal with the longest log.
longest_log() {
  local ordinal
  for ordinal in 1 2 3 4; do
    echo "$(field 'Last entry' "$ordinal") $ordinal"
  done | grep 'of term' | sort -k 4,4n -k 1,1n | awk 'END { print $NF }'
}

play_recovery() {
  local ordinal longest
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
  follow 'name=raftsim-volume'
  check 5 "recovering raftsim-$longest"
  shrink_to 4 3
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
    kubectl set env --local -f - NOMAD_ADDR=https://127.0.0.1:4646 --output yaml | kubectl create -f -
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
  documented kubectl delete job backup-now
  with_archives 'ls -d raftsim-2*' > archives
}

# Restores the newest archive. That must lose a write from after the backup, which also tests the check.
restore() {
  local after_backup
  await_new_write
  after_backup=$(last_acknowledged)
  follow 'snapshot restore' "s/FILE/$(tail -n 1 archives)/"
  await_new_write
  find_lost_writes
  grep -qxF "$after_backup" lost || fail "$after_backup was written after the backup, but is not lost after its restore"

  # The last acknowledged write began after the restore.
  head -n -1 acknowledged | comm -13 before-backup - | sort -o may-be-lost - may-be-lost
  check 3 "restoring the CronJob's archive"
}

# Prints the manifest without TLS, access control and secrets.
unprotected_manifest() {
  sed -e '/- --tls-/d; s/- --acl-file=.*/- --tls-rpc=false\n            - --acl=false/; s/, scheme: HTTPS//; s/https:/http:/g' \
    -e '/name: NOMAD_CACERT/,/hook-token/d; /name: secrets/d; /secretName/d' raftsim.yaml
}

has_event() { kubectl get events --field-selector "involvedObject.name=$1,reason=$2" --output name | grep .; }

# The manifest is first applied without the manual's steps: without the secrets, and then with them.
play_protection() {
  delete_workloads --timeout "${wait_limit}s"
  rm -rf raftsim-secrets
  start_client
  start_writer
  unprotected_manifest | kubectl apply -f -
  initialize
  check 3 "forming without TLS"

  kubectl delete events --all > /dev/null
  kubectl apply -f raftsim.yaml
  await "raftsim-2 waits for its secret" has_event raftsim-2 FailedMount
  await_new_write
  ./create-secrets raftsim-secrets
  await "raftsim-2 is refused by the others" has_logged raftsim-2 'raftsim-peers:4647.*TLS'
  await_new_write

  sed 's/- --min-quorum=3/&\n            - --tls-rpc-upgrade-mode/' raftsim.yaml | kubectl apply -f -
  documented kubectl delete pod raftsim-2 --ignore-not-found
  await_rollout
  use_secrets
  start_writer
  check 3 "the first rollout to TLS"

  forget_failed_hooks
  documented kubectl apply -f raftsim.yaml
  await_rollout
  check 3 "the second rollout to TLS"
  require_passed_hooks
  require_closed_ports
}
