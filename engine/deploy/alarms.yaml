# Prometheus alerting rules. docs/operations.md explains each alert, and its runbook has the steps.
# In prometheus.yml: rule_files: [alarms.yaml]
groups:
  - name: logbook
    rules:
      # Most alerts need metrics from a live broker, so this one covers a total outage. With several clusters, repeat
      # it with each job's label.
      - alert: AllBrokersDown
        expr: absent(logbook_connections)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No Logbook broker can be scraped"
          runbook: docs/runbooks.md#broker-down
      - alert: BrokerDown
        expr: up == 0 and on (job, instance) last_over_time(logbook_connections[1d])
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.instance }} cannot be scraped"
          runbook: docs/runbooks.md#broker-down
      - alert: BrokerOffline
        expr: logbook_broker_offline == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.instance }} is offline after a disk error or a hung write"
          runbook: docs/runbooks.md#full-or-failing-disk
      - alert: PartitionsWithoutLeader
        expr: max(logbook_offline_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no leader: they can be neither read nor written"
          runbook: docs/runbooks.md#lost-isr
      - alert: PartitionsRefuseWrites
        expr: max(logbook_under_min_isr_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions refuse writes with acks=all: too few replicas are in sync"
          runbook: docs/runbooks.md#replica-out-of-sync
      - alert: NoActiveController
        expr: sum(logbook_active_controller) < 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No active controller: metadata changes and leader elections are blocked"
          runbook: docs/runbooks.md#lost-quorum
      - alert: ReplicasLag
        expr: max(logbook_under_replicated_partitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions have a replica that is not in sync"
          runbook: docs/runbooks.md#replica-out-of-sync
      - alert: ReplicaUnusable
        expr: min by (instance, topic, partition) (logbook_replica_usable) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use its replica of {{ $labels.topic }}/{{ $labels.partition }}"
          runbook: docs/runbooks.md#corrupt-log
      # After an outage, the first scrape can already include the election, which increase() misses. So this also
      # fires for a count above 0 that differs from the one last seen before the window, or that comes from a new process.
      - alert: UncleanElection
        expr: |
          increase(logbook_unclean_leader_elections_total[10m]) > 0
          or (
            logbook_unclean_leader_elections_total > 0
            and logbook_unclean_leader_elections_total
              != last_over_time(logbook_unclean_leader_elections_total[1d] offset 10m)
          )
          or (
            logbook_unclean_leader_elections_total > 0
            and process_start_time_seconds - last_over_time(process_start_time_seconds[1d] offset 10m) > 10
          )
        labels: { severity: critical }
        annotations:
          summary: "A replica that was not in sync became leader: acknowledged records may be lost"
          runbook: docs/runbooks.md#groups-after-an-automatic-election
      - alert: GroupFallsBehind
        expr: sum by (group) (logbook_group_lag) > 10000 and sum by (group) (deriv(logbook_group_lag[15m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value }} records behind, and is not catching up"
          runbook: docs/runbooks.md#group-falls-behind
      # The job label tells clusters apart. Brokers are scraped at different times, so this takes an older log start.
      # A group that has read everything can be one offset behind, before a transaction's commit marker.
      - alert: GroupMissesRecords
        expr: |
          max by (job, group, topic, partition) (logbook_group_committed_offset) + 1
          < on (job, topic, partition) group_left ()
          max by (job, topic, partition) (min_over_time(logbook_log_start_offset[2m]))
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} is behind the log start of {{ $labels.topic }}/{{ $labels.partition }}: unread records may have been deleted"
          runbook: docs/runbooks.md#group-misses-records
