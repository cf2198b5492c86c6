# Rules for Prometheus. Each says what to do; docs/operating.md has more.
# They assume that all servers of a cluster are scraped by one job, named samira.
groups:
  - name: samira
    rules:
      - alert: SamiraDown
        expr: up{job="samira"} == 0 or absent(up{job="samira"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus, so no other rule can fire for it"
          action: "Start the server. If it runs, check --admin-http and the scrape job."
      - alert: SamiraReplicaStalled
        expr: samira_log_applied < scalar(max(samira_log_applied)) and changes(samira_log_applied[2m]) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not apply the writes that other servers have"
          action: "Run `node doctor` there. Its disk may hang or be full."
      - alert: SamiraCannotWrite
        expr: samira_voters_reached < samira_voters_needed
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no majority, so nothing can be written there"
          action: "Start the missing servers. `node status` names them."
      - alert: SamiraWithoutLeader
        expr: samira_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader"
          action: "`node status` says what it waits for."
      - alert: SamiraNoRoom
        expr: samira_has_room == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} stores no messages, because a disk is nearly full"
          action: "Free some space there. `node status` names the server."
      - alert: SamiraFork
        expr: samira_forks > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found a second cluster with the same identity and a different history"
          action: "`node status` names its servers. Choose one side and stop the other: see Two clusters in the manual."
      - alert: SamiraServerMissing
        expr: samira_voters - samira_voters_reached > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach {{ $value }} of its members"
          action: "Start the missing server, or replace it."
      - alert: SamiraDiskFilling
        expr: predict_linear(samira_disk_free_bytes[6h], 7 * 86400) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full within a week"
          action: "Free some space, or move the data directory to a larger disk."
      - alert: SamiraSlowDisk
        expr: histogram_quantile(0.99, rate(samira_log_flush_seconds_bucket[10m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} needs more than 0.2 s for a flush"
          action: "Look what else writes to it, and whether it fails."
      - alert: SamiraElections
        expr: changes(samira_term[15m]) > 5
        labels: { severity: warning }
        annotations:
          summary: "The leader changes again and again"
          action: "Look at the links between the servers, and at their disks."
      - alert: SamiraBackupOld
        expr: samira_backup_failed == 1 or time() - samira_backup_timestamp_seconds > 2 * samira_backup_every_seconds
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no new backup"
          action: "`node status` has the reason."
      - alert: SamiraClock
        expr: abs(samira_member_clock_ahead_seconds) > 2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The clocks of {{ $labels.member }} and {{ $labels.instance }} differ"
          action: "Set both, for example with NTP."
