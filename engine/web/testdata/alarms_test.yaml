# For promtool test rules.
rule_files: [../../deploy/alarms.yaml]
tests:
  - name: broker a stops after 5 minutes, and broker b after 15
    interval: 1m
    input_series:
      - { series: 'logbook_connections{job="log", instance="a"}', values: 0x5 stale }
      - { series: 'logbook_connections{job="log", instance="b"}', values: 0x15 stale }
      - { series: 'up{job="log", instance="a"}', values: 1x5 0x30 }
      - { series: 'up{job="log", instance="b"}', values: 1x15 0x20 }
      - { series: 'up{job="other", instance="c"}', values: 0x35 }
    alert_rule_test:
      - { eval_time: 4m, alertname: BrokerDown }
      - { eval_time: 10m, alertname: AllBrokersDown }
      - eval_time: 10m
        alertname: BrokerDown
        exp_alerts:
          - exp_labels: { severity: warning, job: log, instance: a }
            exp_annotations:
              summary: Broker a cannot be scraped
              runbook: docs/runbooks.md#broker-down
      - eval_time: 18m
        alertname: AllBrokersDown
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: No Logbook broker can be scraped
              runbook: docs/runbooks.md#broker-down

  - name: a full disk keeps broker a offline from minute 5 to minute 10
    interval: 1m
    input_series:
      - { series: 'logbook_broker_offline{job="log", instance="a"}', values: 0x4 1x5 0x5 }
      - { series: 'logbook_broker_offline{job="log", instance="b"}', values: 0x16 }
    alert_rule_test:
      - { eval_time: 4m, alertname: BrokerOffline }
      - eval_time: 7m
        alertname: BrokerOffline
        exp_alerts:
          - exp_labels: { severity: warning, job: log, instance: a }
            exp_annotations:
              summary: Broker a is offline after a disk error or a hung write
              runbook: docs/runbooks.md#full-or-failing-disk
      - { eval_time: 12m, alertname: BrokerOffline }

  - name: an unclean election alerts once, despite a missed scrape and a restart
    interval: 1m
    input_series:
      - series: 'logbook_unclean_leader_elections_total{job="log", instance="a"}'
        values: 0x4 1x25 stale 1x19 0x20
      - series: 'process_start_time_seconds{job="log", instance="a"}'
        values: 1000x50 4000x20
    alert_rule_test:
      - { eval_time: 4m, alertname: UncleanElection }
      - eval_time: 6m
        alertname: UncleanElection
        exp_alerts:
          - exp_labels: { severity: critical, job: log, instance: a }
            exp_annotations:
              summary: "A replica that was not in sync became leader: acknowledged records may be lost"
              runbook: docs/runbooks.md#groups-after-an-automatic-election
      - { eval_time: 20m, alertname: UncleanElection }
      - { eval_time: 41m, alertname: UncleanElection }
      - { eval_time: 53m, alertname: UncleanElection }
      - { eval_time: 65m, alertname: UncleanElection }

  - name: an unclean election before the first scrape after a total outage
    interval: 1m
    input_series:
      - series: 'logbook_unclean_leader_elections_total{job="log", instance="a"}'
        values: 0x4 stale _x24 1x20
      - series: 'process_start_time_seconds{job="log", instance="a"}'
        values: 1000x4 stale _x24 2700x20
    alert_rule_test:
      - eval_time: 31m
        alertname: UncleanElection
        exp_alerts:
          - exp_labels: { severity: critical, job: log, instance: a }
            exp_annotations:
              summary: "A replica that was not in sync became leader: acknowledged records may be lost"
              runbook: docs/runbooks.md#groups-after-an-automatic-election
      - { eval_time: 45m, alertname: UncleanElection }

  - name: the same, on a broker whose previous process had the same count
    interval: 1m
    input_series:
      - series: 'logbook_unclean_leader_elections_total{job="log", instance="a"}'
        values: 1x14 stale _x14 1x20
      - series: 'process_start_time_seconds{job="log", instance="a"}'
        values: 1000x14 stale _x14 2700x20
    alert_rule_test:
      - { eval_time: 14m, alertname: UncleanElection }
      - eval_time: 31m
        alertname: UncleanElection
        exp_alerts:
          - exp_labels: { severity: critical, job: log, instance: a }
            exp_annotations:
              summary: "A replica that was not in sync became leader: acknowledged records may be lost"
              runbook: docs/runbooks.md#groups-after-an-automatic-election
      - { eval_time: 45m, alertname: UncleanElection }

  - name: an old unclean election, after Prometheus itself was down
    interval: 1m
    input_series:
      - series: 'logbook_unclean_leader_elections_total{job="log", instance="a"}'
        values: 1x14 _x25 1x20
      - series: 'process_start_time_seconds{job="log", instance="a"}'
        values: 1000x14 _x25 1000x20
    alert_rule_test:
      - { eval_time: 41m, alertname: UncleanElection }

  - name: a broker is added after an unclean election
    interval: 1m
    input_series:
      - { series: 'logbook_unclean_leader_elections_total{job="log", instance="a"}', values: 1x90 }
      - { series: 'logbook_unclean_leader_elections_total{job="log", instance="new"}', values: _x60 1x30 }
    alert_rule_test:
      - { eval_time: 63m, alertname: UncleanElection }

  - name: retention overtakes a stopped group, whose coordinator moves, until it is reset
    interval: 1m
    input_series:
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 100x19 stale
      - series: 'logbook_group_committed_offset{job="log", instance="b", group="g", topic="t", partition="0"}'
        values: _x20 100x9 900x9
      - series: 'logbook_log_start_offset{job="log", instance="a", topic="t", partition="0"}'
        values: 0x9 500x10 stale
      - series: 'logbook_log_start_offset{job="log", instance="b", topic="t", partition="0"}'
        values: 0x9 500x30
      - series: 'logbook_log_start_offset{job="log", instance="c", topic="t", partition="0"}'
        values: 0x40
    alert_rule_test:
      - { eval_time: 9m, alertname: GroupMissesRecords }
      - eval_time: 16m
        alertname: GroupMissesRecords
        exp_alerts:
          - exp_labels: { severity: warning, job: log, group: g, topic: t, partition: "0" }
            exp_annotations:
              summary: "Group g is behind the log start of t/0: unread records may have been deleted"
              runbook: docs/runbooks.md#group-misses-records
      - eval_time: 21m
        alertname: GroupMissesRecords
        exp_alerts:
          - exp_labels: { severity: warning, job: log, group: g, topic: t, partition: "0" }
            exp_annotations:
              summary: "Group g is behind the log start of t/0: unread records may have been deleted"
              runbook: docs/runbooks.md#group-misses-records
      - { eval_time: 31m, alertname: GroupMissesRecords }

  - name: a group that has caught up, also if its records are deleted between two brokers' scrapes
    interval: 1m
    input_series:
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="idle", topic="t", partition="0"}'
        values: 30000x30
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="busy", topic="t", partition="0"}'
        values: 0+1000x30
      - series: 'logbook_log_start_offset{job="log", instance="b", topic="t", partition="0"}'
        values: 0 1500+1000x28 30000
    alert_rule_test:
      - { eval_time: 10m, alertname: GroupMissesRecords }
      - { eval_time: 30m, alertname: GroupMissesRecords }

  - name: compaction leaves the log start alone
    interval: 1m
    input_series:
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 1x30
      - series: 'logbook_log_start_offset{job="log", instance="a", topic="t", partition="0"}'
        values: 0x30
      - series: 'logbook_high_watermark{job="log", instance="a", topic="t", partition="0"}'
        values: 0+100x30
    alert_rule_test:
      - { eval_time: 30m, alertname: GroupMissesRecords }

  - name: another cluster has a topic of the same name
    interval: 1m
    input_series:
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 100x30
      - series: 'logbook_log_start_offset{job="log", instance="a", topic="t", partition="0"}'
        values: 0x30
      - series: 'logbook_group_committed_offset{job="other", instance="x", group="g", topic="t", partition="0"}'
        values: 9000x30
      - series: 'logbook_log_start_offset{job="other", instance="x", topic="t", partition="0"}'
        values: 5000x30
    alert_rule_test:
      - { eval_time: 30m, alertname: GroupMissesRecords }

  - name: a topic is recreated on another broker
    interval: 1m
    input_series:
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 9000x9 5x20
      - series: 'logbook_log_start_offset{job="log", instance="a", topic="t", partition="0"}'
        values: 5000x9 stale
      - series: 'logbook_log_start_offset{job="log", instance="b", topic="t", partition="0"}'
        values: _x10 0x20
    alert_rule_test:
      - { eval_time: 11m, alertname: GroupMissesRecords }
      - { eval_time: 12m, alertname: GroupMissesRecords }
      - { eval_time: 13m, alertname: GroupMissesRecords }

  - name: a group has read everything, and retention deletes the commit marker after its offset
    interval: 1m
    input_series:
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 5x30
      - series: 'logbook_log_start_offset{job="log", instance="a", topic="t", partition="0"}'
        values: 0x9 6x20
    alert_rule_test:
      - { eval_time: 30m, alertname: GroupMissesRecords }

  - name: the lag of one group grows, and that of another falls slowly
    interval: 1m
    input_series:
      - series: 'logbook_group_lag{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 20000+100x60
      - series: 'logbook_group_lag{job="log", instance="a", group="slow", topic="t", partition="0"}'
        values: 60000-300x60
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="slow", topic="t", partition="0"}'
        values: 0+1300x60
      - series: 'logbook_log_start_offset{job="log", instance="b", topic="t", partition="0"}'
        values: 0+1000x60
      - series: 'logbook_high_watermark{job="log", instance="b", topic="t", partition="0"}'
        values: 60000+1000x60
    alert_rule_test:
      - eval_time: 45m
        alertname: GroupFallsBehind
        exp_alerts:
          - exp_labels: { severity: warning, group: g }
            exp_annotations:
              summary: "Group g is 24500 records behind, and is not catching up"
              runbook: docs/runbooks.md#group-falls-behind

  - name: a group catches up from the log start, and another keeps up with a short retention
    interval: 1m
    input_series:
      - series: 'logbook_group_committed_offset{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 0+5000x60
      - series: 'logbook_group_lag{job="log", instance="a", group="g", topic="t", partition="0"}'
        values: 600000-4000x60
      - series: 'logbook_log_start_offset{job="log", instance="a", topic="t", partition="0"}'
        values: 0+1000x60
      - series: 'logbook_high_watermark{job="log", instance="a", topic="t", partition="0"}'
        values: 600000+1000x60
      - series: 'logbook_group_committed_offset{job="other", instance="x", group="busy", topic="t", partition="0"}'
        values: 500000+100000x60
      - series: 'logbook_group_lag{job="other", instance="x", group="busy", topic="t", partition="0"}'
        values: 20000x60
      - series: 'logbook_log_start_offset{job="other", instance="x", topic="t", partition="0"}'
        values: 0+100000x60
      - series: 'logbook_high_watermark{job="other", instance="x", topic="t", partition="0"}'
        values: 520000+100000x60
    alert_rule_test:
      - { eval_time: 18m, alertname: GroupFallsBehind }
      - { eval_time: 31m, alertname: GroupFallsBehind }
      - { eval_time: 45m, alertname: GroupFallsBehind }
      - { eval_time: 45m, alertname: GroupMissesRecords }
