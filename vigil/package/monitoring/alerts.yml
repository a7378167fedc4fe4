# Prometheus' alert rules for Vigil. Add a rule on `up` for your scrape job, because a dead
# process reports nothing. Groups that share a job and a namespace need different names
# (group-name in vigil-server).
groups:
  - name: vigil
    rules:
      - alert: VigilNoMaster
        expr: max by (job, namespace, group) (vigil_master) == 0
        for: 30s
        annotations: {summary: "{{ $labels.group }} has no master: see vigil-cli status"}
      - alert: VigilNotWritable
        expr: vigil_writable == 0
        for: 1m
        annotations: {summary: "{{ $labels.node }} cannot write: see vigil-cli status"}
      - alert: VigilNoSuccessor
        expr: vigil_master == 1 and vigil_members > 1 and vigil_promotable_members == 0
        for: 5m
        annotations: {summary: "Nobody could replace {{ $labels.node }}: see vigil-cli explain"}
      - alert: VigilPeerDown
        expr: vigil_peer_up == 0 or vigil_peer_refused == 1
        for: 5m
        annotations: {summary: "{{ $labels.node }} misses {{ $labels.peer }}: see vigil-cli status"}
      - alert: VigilStorage
        expr: vigil_storage_healthy == 0
        for: 1m
        annotations: {summary: "The disk of {{ $labels.node }} is full or has failed"}
      - alert: VigilReplicaNotLinked
        expr: vigil_replication_linked == 0
        for: 5m
        annotations: {summary: "Reads on {{ $labels.node }} are stale"}
      - alert: VigilUnreplicatedWrites
        expr: vigil_unreplicated_age_seconds > 5
        for: 1m
        annotations: {summary: "A failover of {{ $labels.group }} would lose writes"}
      - alert: VigilRefusedWrites
        expr: rate(vigil_refused_writes_total{reason!="not_master"}[5m]) > 0
        for: 10m
        annotations: {summary: "{{ $labels.node }} refuses writes: {{ $labels.reason }}"}
      - alert: VigilLostWrites
        expr: >-
          increase(vigil_dropped_writes_total[15m]) > 0
          or (vigil_missing_records + vigil_possible_loss > 0
          and time() - vigil_last_failover_timestamp_seconds < 900)
        annotations: {summary: "A failover of {{ $labels.group }} has lost writes"}
      - alert: VigilFrequentFailovers
        expr: max by (job, namespace, group) (changes(vigil_epoch[1h])) > 3
        annotations: {summary: "{{ $labels.group }} keeps failing over: see vigil-cli explain"}
      - alert: VigilCopiesDiffer
        expr: max by (job, namespace, group) (vigil_differing_copies) > 0
        annotations: {summary: "The copies of {{ $labels.group }} differ: see vigil-cli check"}
      - alert: VigilRepaired
        expr: vigil_repairs_total > 0 unless vigil_repairs_total == vigil_repairs_total offset 1h
        annotations: {summary: "{{ $labels.node }} had damaged data: check its memory and disk"}
