# What the parts share: the namespace, the client, the manual's commands and the checks. See run.
# shellcheck shell=bash disable=SC2154 # run sets here, root and engine.

# It only ends a wait that hangs. It is below the hook's own limit, so a pod that the hook never releases fails the test.
wait_limit=480
servers=app.kubernetes.io/name=raftsim
manual=$root/examples/kubernetes/KUBERNETES.md

# The manual's commands call this function, too.
kubectl() { command kubectl --context "$KUBE_CONTEXT" --namespace "$namespace" "$@"; }

# It stands for the command on the operator's machine, also in create-secrets, and runs on a copy of the current directory.
# shellcheck disable=SC2016 # The pod's shell expands them.
raftsim() {
  tar -c . | kubectl exec --stdin client -- sh -ec 'cd "$(mktemp -d)"; tar -xm; raftsim "$@" >&2; tar -cf ../files.tar .' sh "$@"
  kubectl exec client -- cat files.tar | tar -xm
}
export -f kubectl raftsim
export namespace

fail() {
  echo "FAILED: $engine: $1" >&2
  exit 1
}

# await WHAT COMMAND...: repeats the command until it succeeds. The file attempt then has its output.
await() {
  local end=$((SECONDS + wait_limit))
  until "${@:2}" &> "$work/attempt"; do
    [ "$SECONDS" -lt "$end" ] || fail "waited in vain until $1: $(< "$work/attempt")"
    sleep 2
  done
}

create_namespace() {
  namespace=$(command kubectl --context "$KUBE_CONTEXT" create --output 'jsonpath={.metadata.name}' -f - << END
apiVersion: v1
kind: Namespace
metadata:
  generateName: raftsim-test-
  labels: { pod-security.kubernetes.io/enforce: restricted }
END
  )
  work=$(mktemp -d)
  trap finish EXIT
  trap 'exit 130' INT
  trap 'exit 143' TERM
  echo "$engine: namespace $namespace of context $KUBE_CONTEXT, image $KUBE_IMAGE"
  await "the namespace can have pods" kubectl get serviceaccount default
}

finish() {
  local code=$?
  set +e
  if [ "$code" -ne 0 ]; then
    kubectl logs --selector "$servers" --prefix --tail 40
    kubectl exec client -- tail writer.log
    kubectl get events --field-selector type=Warning
    kubectl get pods --output wide
  fi >&2

  delete_workloads --wait=false
  kubectl delete namespace "$namespace" --wait=false || code=1
  rm -rf "$work"
  exit "$code"
}

# delete_workloads [OPTION...]: deletes the pods before their owners can, whose grace period would let the hook hold them.
delete_workloads() {
  kubectl delete statefulsets --all --cascade=orphan
  kubectl delete cronjobs,jobs --all
  kubectl delete pods --all --grace-period 1 "$@"
  kubectl delete secrets,persistentvolumeclaims --all "$@"
} > /dev/null

# The copies have the image and the engine. Their CronJob is suspended, so that only the test changes the archives.
copy_manifests() {
  local file
  cd "$work" || exit
  cp "$root/examples/kubernetes/create-secrets" .
  for file in "$root"/examples/kubernetes/*.yaml "$here/client.yaml"; do
    sed -e "s|REGISTRY/raftsim:1|$KUBE_IMAGE|" -e "s/- --min-quorum=3/&\n            - --engine=$engine/" \
      -e 's/suspend: false/suspend: true/' "$file" > "${file##*/}"
  done
}

# block TEXT: prints the manual's block of shell commands that contains the text.
block() {
  awk -v text="$1" '
    /^ *```sh$/ { is_inside = 1; commands = ""; next }
    is_inside && /^ *```$/ { is_inside = 0; if (index(commands, text)) { printf "%s", commands; found++ } }
    is_inside { commands = commands $0 "\n" }
    END { exit found != 1 }' "$manual" || fail "KUBERNETES.md must have exactly one block with: $1"
}

# follow TEXT [SED_SCRIPT]: runs that block, after the script has replaced its placeholders. The home directory is $work.
follow() {
  local commands
  commands=$(block "$1" | sed -e "s|~/|$work/|" -e "${2:-}") || exit
  eval "$commands"
}

# documented COMMAND...: runs a command that the manual's text must have.
documented() {
  require_in_text "$@"
  "$@"
}

# documented_for ORDINAL COMMAND...: likewise, with that ordinal in place of 4.
documented_for() {
  local command=("${@:2}")
  require_in_text "${command[@]}"
  "${command[@]/%-4/-$1}"
}

require_in_text() { grep -qF -- "\`$*\`" "$manual" || fail "KUBERNETES.md lacks: $*"; }

start_client() {
  connection=(NOMAD_ADDR=http://raftsim:4646)
  : > may-be-lost
  kubectl apply -f client.yaml
  kubectl wait --for=condition=Ready pod/client --timeout "${wait_limit}s"
  upload "$here/request"
  upload "$here/writer"
}

in_client() { kubectl exec client -- env "${connection[@]}" "$@"; }

# download FILE [NAME]: copies a file from the client's pod.
download() { in_client cat "$1" > "${2:-$1}"; }

upload() { kubectl exec --stdin client -- tee "${1##*/}" < "$1" > /dev/null; }

# All later commands in the client's pod use TLS and the management token.
use_secrets() {
  upload raftsim-secrets/nomad-agent-ca.pem
  connection=(NOMAD_ADDR=https://raftsim:4646 NOMAD_CACERT=nomad-agent-ca.pem "NOMAD_TOKEN=$(< raftsim-secrets/management.token)")
}

# A writer that already runs is replaced, and its numbers are continued.
# shellcheck disable=SC2016 # The pod's shell expands it.
start_writer() {
  in_client sh -c '[ ! -e writer.pid ] || kill "$(cat writer.pid)"; touch acknowledged
    setsid --fork bash writer < /dev/null >> writer.log 2>&1'
}

last_acknowledged() { in_client tail -n 1 acknowledged; }

acknowledges_after() {
  local last
  last=$(last_acknowledged) && [[ $last > $1 ]]
}

# Waits for two further acknowledgments. The first write may have been under way, but the second began after this call.
await_new_write() {
  local last
  for _ in 1 2; do
    last=$(last_acknowledged)
    await "a write is acknowledged" acknowledges_after "$last"
  done
}

list_stored() { in_client raftsim var list -out terse writes/ > stored; }

# Writes the acknowledged paths that the cluster lacks to the file lost. The read begins after their acknowledgments.
find_lost_writes() {
  download acknowledged
  await "the variables are listed" list_stored
  sort stored | comm -23 acknowledged - | comm -23 - may-be-lost > lost
}

# has_voters COUNT: exactly the pods 0 to COUNT - 1 exist, are ready, and vote. The file peers then has the configuration.
has_voters() {
  local ordinals fields='{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{.metadata.deletionTimestamp}'
  mapfile -t ordinals < <(seq 0 $(($1 - 1)))
  kubectl get pods --selector "$servers" --output "jsonpath={range .items[*]}$fields{'\n'}{end}" |
    diff - <(printf 'raftsim-%s True\n' "${ordinals[@]}") &&
    in_client raftsim operator raft list-peers > peers &&
    awk 'NR > 1 { print $1, $5 }' peers | sort | diff - <(printf 'raftsim-%s.global true\n' "${ordinals[@]}")
}

# check VOTERS WHAT: the cluster has that size, accepts writes, and has lost none.
check() {
  await "$1 pods are ready and vote, after $2" has_voters "$1"
  await_new_write
  find_lost_writes
  [ ! -s lost ] || fail "$2 lost $(wc -l < lost) of $(wc -l < acknowledged) acknowledged writes, first $(head -n 1 lost)"
  echo "ok: $engine: $2, $(wc -l < acknowledged) acknowledged writes (at $SECONDS s)"
}

forget_failed_hooks() { kubectl delete events --field-selector reason=FailedPreStopHook > /dev/null; }

# A hook that fails lets its pod stop without a verdict, which need not lose a write.
require_passed_hooks() {
  local failures
  failures=$(kubectl get events --field-selector reason=FailedPreStopHook --output name)
  [ -z "$failures" ] || fail "a preStop hook failed: $failures"
}
