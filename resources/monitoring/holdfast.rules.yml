# SPDX-License-Identifier: GPL-2.0-or-later
# Alerts for Prometheus. Each node tells of the whole cluster, so the same thing is told several times: max without (instance) makes it one.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNoQuorum
        expr: holdfast_quorate == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no quorum"
          description: "Nothing is started or restarted there. `clusterctl quorum status` on that node says what is missing."
      - alert: HoldfastWitnessUnreachable
        expr: holdfast_witness_unreachable == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach the witness"
          description: "That node cannot use the witness's vote when another node fails. `clusterctl quorum status` on it shows the error."
      - alert: HoldfastWitnessMountOptions
        expr: holdfast_witness_mount_problem == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The mount options of the witness share on {{ $labels.instance }} can delay a failover"
          description: "`clusterctl quorum status` on that node names the option."
      - alert: HoldfastQuorumAtRisk
        expr: holdfast_votes_present == holdfast_votes_needed and holdfast_votes_expected > 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} loses the quorum if one more vote fails"
          description: "`clusterctl quorum status` on that node shows which vote is missing."
      - alert: HoldfastNodeAway
        expr: max without (instance) (holdfast_node_state{state=~"lost|fencing|fenced|isolated|down|quarantined"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} is {{ $labels.state }}"
          description: "`clusterctl why node {{ $labels.node }}` shows the cause."
      - alert: HoldfastVmFailed
        expr: max without (instance) (holdfast_vm_state{state="failed"}) == 1
        labels: { severity: critical }
        annotations:
          summary: "VM {{ $labels.vm }} failed too often and stays down"
          description: "`clusterctl why vm {{ $labels.vm }}` shows the cause; `clusterctl vm start {{ $labels.vm }}` tries again."
      - alert: HoldfastVmNotRunning
        expr: >
          max without (instance) (holdfast_vm_wanted) == 1
          unless on (vm) max without (instance) (holdfast_vm_state{state=~"running|live-migrating|quick-migrating|failed"}) == 1
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "VM {{ $labels.vm }} should be running but is not"
          description: "`clusterctl why vm {{ $labels.vm }}` shows what the VM is waiting for."
      - alert: HoldfastVmPaused
        expr: max without (instance) (holdfast_vm_paused) == 1 unless max without (instance) (holdfast_vm_paused_by_operator) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "VM {{ $labels.vm }} is paused for storage"
          description: "A volume is full, or its LUN is unreachable. The VM resumes automatically when that is resolved."
      - alert: HoldfastVmNotBooting
        expr: max without (instance) (holdfast_vm_boot_fault) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "VM {{ $labels.vm }} is in a reset loop or has no boot device"
          description: "`clusterctl why vm {{ $labels.vm }}` shows the likely causes."
      - alert: HoldfastVolumeNotActive
        expr: max without (instance) (holdfast_volume_state{state!="active"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Volume {{ $labels.volume }} is {{ $labels.state }}"
          description: "`clusterctl why volume {{ $labels.volume }}` shows the cause."
      - alert: HoldfastLunSilent
        expr: max without (instance) (holdfast_volume_silent) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The LUN of volume {{ $labels.volume }} is unreachable from node {{ $labels.node }}"
          description: "`clusterctl lun list --paths` shows which paths are gone."
      - alert: HoldfastVolumeNearlyFull
        expr: min without (instance) (holdfast_volume_free_bytes / holdfast_volume_size_bytes) < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Volume {{ $labels.volume }} has {{ $value | humanizePercentage }} left"
          description: "VMs whose disks grow there are paused when the volume is full."
      - alert: HoldfastNodeDiskFull
        expr: max without (instance) (holdfast_node_disk_full) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The state disk of node {{ $labels.node }} is nearly full"
          description: "When /var/lib/holdfast is full, the node leaves the cluster."
      - alert: HoldfastNoSpare
        expr: max without (instance) (holdfast_spare_losses) < 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "There is not enough capacity to restart all VMs after a node failure"
          description: "`clusterctl status` says which node and which VM."
      - alert: HoldfastDisarmed
        expr: max without (instance) (holdfast_disarmed) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The cluster has been disarmed for an hour"
          description: "Nothing is restarted when a node dies. `clusterctl cluster arm` enables failover again."
      - alert: HoldfastCertificateEnds
        expr: min without (instance) (holdfast_node_certificate_end_seconds) - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of node {{ $labels.node }} expires in {{ $value | humanizeDuration }}"
          description: "Certificates are renewed 30 days before they expire; `clusterctl status` shows what prevents that."
      # What each node measured itself: here the instance says where.
      - alert: HoldfastSlowStateDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(holdfast_store_fsync_seconds_bucket[10m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The state disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write"
          description: "Every change of the cluster waits for such a write on a majority of the nodes. Put /var/lib/holdfast on a faster disk."
      - alert: HoldfastFencingFails
        expr: sum by (method) (increase(holdfast_fence_attempts_total{outcome!="done"}[15m])) > 3
        labels: { severity: critical }
        annotations:
          summary: "Fencing by {{ $labels.method }} is failing"
          description: "VMs of a lost node start elsewhere only after fencing is confirmed. `clusterctl why node NAME` says what failed; `clusterctl validate` checks the fencing setup."
      - alert: HoldfastLongDowntime
        expr: >
          sum without (le) (increase(holdfast_migration_downtime_seconds_bucket{le="+Inf"}[1h]))
          - sum without (le) (increase(holdfast_migration_downtime_seconds_bucket{le="1.0"}[1h])) > 0.5
        labels: { severity: warning }
        annotations:
          summary: "A live migration to {{ $labels.instance }} had a downtime of more than a second"
          description: "Check the network between the nodes, and `vm set --max-pause`."
      - alert: HoldfastVolumeRedirected
        expr: holdfast_volume_access{state=~"block-redirected|fs-redirected"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reaches volume {{ $labels.volume }} only through its owner"
          description: "I/O is redirected and slower. `clusterctl why volume {{ $labels.volume }}` on that node shows the cause."
      - alert: HoldfastVmWaitsForProcessors
        expr: rate(holdfast_vm_cpu_steal_seconds_total[10m]) > 0.25 * (rate(holdfast_vm_cpu_seconds_total[10m]) + rate(holdfast_vm_cpu_steal_seconds_total[10m]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "VM {{ $labels.vm }} waits a quarter of its time for a host CPU"
          description: "{{ $labels.instance }} has too few CPUs for its VMs. `clusterctl top` shows which VMs use them."
      - alert: HoldfastReplicaLags
        expr: holdfast_replica_alarm == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The replica of VM {{ $labels.vm }} exceeds its maximum lag"
          description: "`clusterctl replica status` shows the cause."
      - alert: HoldfastBackupFailed
        expr: holdfast_backup_alarm == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The backup of VM {{ $labels.vm }} has failed or is overdue"
          description: "`clusterctl backup-job list` shows the cause."
      - alert: HoldfastDrillFailed
        expr: holdfast_drill_failed == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The step {{ $labels.step }} of the drill has failed"
          description: "`clusterctl drill show` has the cause and the remedy."
      - alert: HoldfastBackupTampered
        expr: holdfast_backup_tampered == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Objects in the bucket of job {{ $labels.backup_job }} were deleted or overwritten"
          description: "`clusterctl backup-target verify` shows when the tampering began."
      - alert: HoldfastRestoreStalled
        expr: holdfast_restore_alarm == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The instant restore of VM {{ $labels.vm }} cannot continue"
          description: "`clusterctl why vm` shows the cause."
