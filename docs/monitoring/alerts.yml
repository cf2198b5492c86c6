# Prometheus alerting rules. See docs/operations/troubleshooting.md for remedies.
# All servers of a cluster must be scraped by one job named samira.
groups:
  - name: samira
    rules:
      - alert: SamiraDown
        expr: up{job="samira"} == 0 or absent(up{job="samira"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}, so its other alerts cannot fire"
          action: "Start the server. If it is running, check --admin-http and the scrape job."
      - alert: SamiraReplicaStalled
        expr: samira_log_applied < scalar(max(samira_log_applied)) and changes(samira_log_applied[2m]) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is behind and has stopped applying log entries"
          action: "Run `samira-node doctor` on it. Its disk may be hung or full."
      - alert: SamiraCannotWrite
        expr: samira_voters_reached < samira_voters_needed
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot reach a quorum and is rejecting writes"
          action: "Start the missing servers. `samira-node status` lists them."
      - alert: SamiraWithoutLeader
        expr: samira_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          action: "Run `samira-node status` to see why."
      - alert: SamiraDiskFull
        expr: samira_has_free_space == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is rejecting messages because a disk is nearly full"
          action: "Free some disk space. `samira-node status` names the affected server."
      - alert: SamiraFork
        expr: samira_forks > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has detected a fork: a second cluster with the same id and a different history"
          action: "Run `samira-node status`, and see Resolve a fork in docs/operations/disaster-recovery.md."
      - alert: SamiraServerMissing
        expr: samira_voters - samira_voters_reached > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} of the voters"
          action: "Start or replace the missing servers."
      - alert: SamiraDiskFilling
        expr: predict_linear(samira_disk_free_bytes[6h], 7 * 86400) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is predicted to fill within a week"
          action: "Free some space, or move the data directory to a larger disk."
      - alert: SamiraSlowDisk
        expr: histogram_quantile(0.99, rate(samira_log_fsync_seconds_bucket[10m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "p99 fsync latency on {{ $labels.instance }} is above 200 ms"
          action: "Check for other I/O on the disk, and for hardware faults."
      - alert: SamiraElections
        expr: changes(samira_term[15m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "More than 5 elections in 15 minutes"
          action: "Check the servers' disks and the network between them."
      - alert: SamiraBackupOld
        expr: samira_backup_failed == 1 or time() - samira_backup_timestamp_seconds > 2 * samira_backup_every_seconds
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The scheduled backup on {{ $labels.instance }} has failed or is overdue"
          action: "Run `samira-node status` to see why."
      - alert: SamiraFilesAtRisk
        expr: samira_files_below_majority > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} attachments are not on a majority of the servers"
          action: "Run `samira-node status` to see why."
      - alert: SamiraClock
        expr: abs(samira_member_clock_ahead_seconds) > 2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Clock skew between {{ $labels.member }} and {{ $labels.instance }} exceeds 2 s"
          action: "Synchronise the clocks, for example with NTP."
