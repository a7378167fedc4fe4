# Prometheus' alert rules for Vigil. Add a rule on `up` for your scrape job, because a dead
# process reports nothing. The label group_id tells apart groups of the same name. But give the groups
# of one job and namespace different names (group-name in vigil-server), or VigilTwoMasters fires.
# Some rules use metrics that a minor version may change, so take this file anew when you upgrade.
groups:
  - name: vigil
    rules:
      # A node has no group_id before it has joined. Then its group's name counts.
      - alert: VigilNoMaster
        expr: >-
          (max by (job, namespace, group, group_id) (vigil_master{group_id!=""}) == 0
          unless on (job, namespace, group) vigil_master{group_id=""} == 1)
          or on (job, namespace, group) max by (job, namespace, group) (vigil_master) == 0
        for: 30s
        annotations: {summary: "{{ $labels.group }} has no master: see vigil-cli status"}
      # A server that has started empty or was detached is a second master with another group_id.
      - alert: VigilTwoMasters
        expr: >-
          sum by (job, namespace, group, group_id) (vigil_master) > 1
          or sum by (job, namespace, group) (max by (job, namespace, group, group_id) (vigil_master)) > 1
        for: 1m  # longer than a scrape interval, within which a handover shows two
        annotations: {summary: "{{ $labels.group }} has two masters, or two groups have that name: see vigil-cli status"}
      - alert: VigilOnlyOneCopy  # remove it if a group of one is what you want
        expr: max by (job, namespace, group, group_id) (vigil_copies) == 1
        for: 5m
        annotations: {summary: "{{ $labels.group }} has only one copy of its data"}
      - alert: VigilNotWritable
        expr: vigil_writable == 0
        for: 1m
        annotations: {summary: "{{ $labels.node }} cannot write: see vigil-cli status"}
      - alert: VigilNoPromotableReplica
        expr: vigil_master == 1 and vigil_members > 1 and vigil_promotable_members == 0
        for: 5m
        annotations: {summary: "Nobody could replace {{ $labels.node }}: see vigil-cli explain"}
      - alert: VigilSentinelsMissing
        expr: vigil_witnesses < vigil_witnesses_needed and vigil_master == 1
        for: 5m
        annotations: {summary: "Too few sentinels watch {{ $labels.node }}: see vigil-cli explain"}
      - alert: VigilPeerDown
        expr: vigil_peer_up == 0 or vigil_peer_refused == 1
        for: 5m
        annotations: {summary: "{{ $labels.node }} misses {{ $labels.peer }}: see vigil-cli status"}
      - alert: VigilStorageUnhealthy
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
      # CacheNodes are left out, because a failover loses only values that they load again.
      - alert: VigilLostWrites  # increase() misses a pod that returns with a new address
        expr: >-
          (increase(vigil_dropped_writes_total[15m]) > 0
          or (vigil_dropped_writes_total > 0 unless vigil_dropped_writes_total offset 15m)
          or (vigil_missing_records + vigil_possible_loss > 0
          and time() - vigil_last_failover_timestamp_seconds < 900))
          unless vigil_cache_node_restarts_total
        annotations: {summary: "A failover of {{ $labels.group }} has lost writes"}
      - alert: VigilFrequentFailovers  # resets() of the negative counts the rises
        expr: resets((-max by (job, namespace, group, group_id) (vigil_unplanned_failover_epoch > 0))[1h:1m]) >= 3
        annotations: {summary: "{{ $labels.group }} keeps failing over: see vigil-cli explain"}
      - alert: VigilCopiesDiffer
        expr: max by (job, namespace, group, group_id) (vigil_differing_copies) > 0
        annotations: {summary: "The copies of {{ $labels.group }} differ: see vigil-cli check"}
      - alert: VigilRepaired
        expr: vigil_repairs_total > 0 unless vigil_repairs_total == vigil_repairs_total offset 1h
        annotations: {summary: "{{ $labels.node }} had damaged data: check its memory and disk"}
      - alert: VigilMemoryNearlyFull
        expr: vigil_memory_used_bytes / (vigil_memory_limit_bytes > 0) > 0.9 and vigil_memory_evicts == 0
        for: 5m
        annotations: {summary: "{{ $labels.node }} will soon refuse writes: raise max_memory"}
      - alert: VigilDeadLetters
        expr: max by (job, namespace, group, group_id, queue) (vigil_queue_jobs{state="dead"}) > 0
        annotations: {summary: "Jobs of {{ $labels.queue }} have failed for good: see vigil-cli queues"}
      - alert: VigilNodeUnconfirmed
        expr: vigil_confirmed == 0
        for: 1m
        annotations: {summary: "{{ $labels.node }} lags or has no quorum, so its caches keep reloading: see vigil-cli status"}
      - alert: VigilUndeliveredInvalidations
        expr: vigil_cache_undelivered_invalidations > 0
        for: 1m
        annotations: {summary: "{{ $labels.node }} cannot invalidate {{ $labels.cache }} on other nodes: see vigil-cli status"}
      - alert: VigilCacheNodeWithoutGroup
        expr: vigil_confirmed{group_id=""} == 0 and vigil_cache_node_restarts_total
        for: 1m
        annotations: {summary: "{{ $labels.instance }} has no group, so its invalidations fail: its log names the peers that it waits for"}
      # A CacheNode gets a new name at each attempt to join, which restarts the timers of the rules above.
      - alert: VigilCacheNodeStartsOver
        expr: >-
          changes(max without (node, group_id) (vigil_cache_node_restarts_total + vigil_cache_node_merges_total)[15m:1m]) >= 3
        annotations: {summary: "{{ $labels.instance }} keeps losing its group {{ $labels.group }}: see its log"}
      - alert: VigilCertificateExpiresSoon  # shorten the time if yours are renewed later than that
        expr: vigil_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        annotations: {summary: "The certificate of {{ $labels.node }}, or its authority, ends within a week"}
      # For daily backups, on any node. It is silent until the group's first backup. The range
      # covers the absence of the node that makes them, and the last line a group that was deleted.
      - alert: VigilNoRecentBackup
        expr: >-
          time() - max by (job, namespace, group, group_id) (max_over_time(vigil_last_backup_timestamp_seconds[7d]) > 0) > 36 * 3600
          and on (job, namespace, group, group_id) vigil_last_backup_timestamp_seconds
        annotations: {summary: "{{ $labels.group }} has not been backed up for 36 hours"}
