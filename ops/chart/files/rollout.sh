# shellcheck shell=bash
# Replaces the outdated pods of the StatefulSet $STATEFUL_SET in $NAMESPACE, and ends when all $REPLICAS pods are current and ready.
#
# A pod is evicted only while all others are ready, and the API server checks the disruption budget too. That alone could never
# replace a bad image on several pods. So an unready pod is deleted if its container does not run, or if no pod is ready at all.
#
# Kubernetes expands variables in a command, so this text must not have two dollar signs in a row.
set -euo pipefail
shopt -s inherit_errexit
trap 'exit 143' TERM
command -v curl >/dev/null || { echo 'this image has no curl: name another in rolloutImage' >&2 && exit 1; }

account=/var/run/secrets/kubernetes.io/serviceaccount
host=$KUBERNETES_SERVICE_HOST
if [[ $host == *:* ]]; then host=[$host]; fi
server=https://$host:$KUBERNETES_SERVICE_PORT
pods=/api/v1/namespaces/$NAMESPACE/pods

# Prints the answer. The token is read for each call, since the kubelet renews it.
call() { # METHOD PATH [BODY]
  printf 'Authorization: Bearer %s\n' "$(<$account/token)" |
    curl --silent --show-error --globoff --max-time 20 --cacert $account/ca.crt --header @- \
      --header 'Content-Type: application/json' --request "$1" ${3:+--data "$3"} "$server$2?pretty=false"
}

# Prints the first value of this name. Quotes within strings are escaped, so the text of an annotation never matches.
field() { # NAME JSON
  local pattern="\"$1\":\"?([^\",}]*)"
  if [[ $2 =~ $pattern ]]; then echo "${BASH_REMATCH[1]}"; fi
}

# Prints what the rollout does or waits for, and "done" at its end.
take_step() {
  local set revision pod name answer ordinal options
  local ready_pattern='"type":"Ready",[^}]*"status":"True"'
  local unready=() outdated_unready=() outdated_ready=()
  local -A uids=() is_running=()

  # The revision counts only once the controller has seen the newest template.
  set=$(call GET "/apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$STATEFUL_SET")
  revision=$(field updateRevision "$set")
  if [[ -z $revision || $(field observedGeneration "$set") != "$(field generation "$set")" ]]; then
    echo "waiting for the StatefulSet $(field message "$set")"
    return
  fi

  # A pod that is missing or stopping is unready, and will come back with the new revision.
  for ((ordinal = REPLICAS - 1; ordinal >= 0; ordinal--)); do
    name=$STATEFUL_SET-$ordinal
    pod=$(call GET "$pods/$name")
    if [[ $(field kind "$pod") != Pod && $(field code "$pod") != 404 ]]; then
      echo "cannot read $name: $(field reason "$pod")"
      return
    fi
    uids[$name]=$(field uid "$pod")
    if [[ $pod == *'"state":{"running"'* ]]; then is_running[$name]=yes; fi
    if [[ $(field kind "$pod") != Pod || $pod == *'"deletionTimestamp":"'* ]]; then
      unready+=("$name")
    elif [[ $pod =~ $ready_pattern ]]; then
      if [[ $(field controller-revision-hash "$pod") != "$revision" ]]; then outdated_ready+=("$name"); fi
    else
      unready+=("$name")
      if [[ $(field controller-revision-hash "$pod") != "$revision" ]]; then outdated_unready+=("$name"); fi
    fi
  done

  # Unready pods go first. The precondition spares a successor of the same name.
  for name in "${outdated_unready[@]}" "${outdated_ready[@]}"; do
    options="{\"preconditions\":{\"uid\":\"${uids[$name]}\"}}"
    if [[ ${#unready[@]} == 0 || ${unready[*]} == "$name" ]]; then
      answer=$(call POST "$pods/$name/eviction" \
        "{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"$name\"},\"deleteOptions\":$options}")
    elif [[ " ${unready[*]} " == *" $name "* && (-z ${is_running[$name]:-} || ${#unready[@]} == "$REPLICAS") ]]; then
      answer=$(call DELETE "$pods/$name" "$options")
    else
      continue
    fi
    if [[ $answer == *'"status":"Failure"'* ]]; then echo "cannot replace $name yet: $(field reason "$answer")"; else echo "replacing $name"; fi
    return
  done
  if [[ ${#unready[@]} == 0 ]]; then echo 'done'; else echo "waiting for ${unready[*]} to be ready"; fi
}

told=
until [[ $told == 'done' ]]; do
  # A failed call ends only its step. Bash would ignore such failures if the step were part of a condition.
  set +e
  state=$(set -e && take_step)
  set -e
  if [[ -n $state && $state != "$told" ]]; then echo "$state"; fi
  told=$state
  sleep 1
done
