# SPDX-License-Identifier: GPL-2.0-or-later
# promtool test rules: what fires, what does not, and once though two nodes tell it.
rule_files: [holdfast.rules.yml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - { series: 'holdfast_witness_unreachable{instance="n1"}', values: "0x20" }
      - { series: 'holdfast_witness_unreachable{instance="n2"}', values: "1x20" }
      - { series: 'holdfast_votes_present{instance="n1"}', values: "3x20" }
      - { series: 'holdfast_votes_present{instance="n2"}', values: "2x20" }
      - { series: 'holdfast_votes_needed{instance="n1"}', values: "2x20" }
      - { series: 'holdfast_votes_needed{instance="n2"}', values: "2x20" }
      - { series: 'holdfast_votes_expected{instance="n1"}', values: "3x20" }
      - { series: 'holdfast_votes_expected{instance="n2"}', values: "3x20" }
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastWitnessUnreachable
        exp_alerts:
          - exp_labels: { severity: warning, instance: n2 }
            exp_annotations:
              summary: "n2 cannot reach the witness"
              description: "That node cannot use the witness's vote when another node fails. `clusterctl quorum status` on it shows the error."
      - eval_time: 6m
        alertname: HoldfastQuorumAtRisk
        exp_alerts:
          - exp_labels: { severity: warning, instance: n2 }
            exp_annotations:
              summary: "n2 loses the quorum if one more vote fails"
              description: "`clusterctl quorum status` on that node shows which vote is missing."
  - interval: 30s
    input_series:
      - { series: 'holdfast_quorate{instance="n1"}', values: "1x20" }
      - { series: 'holdfast_quorate{instance="n2"}', values: "1 1 0x18" }
      - { series: 'holdfast_node_state{instance="n1",node="n3",state="down"}', values: "1x20" }
      - { series: 'holdfast_node_state{instance="n2",node="n3",state="down"}', values: "1x20" }
      - { series: 'holdfast_node_state{instance="n1",node="n1",state="up"}', values: "1x20" }
      - { series: 'holdfast_vm_wanted{instance="n1",vm="web"}', values: "1x20" }
      - { series: 'holdfast_vm_state{instance="n1",vm="web",state="waiting"}', values: "1x20" }
      - { series: 'holdfast_vm_wanted{instance="n1",vm="db"}', values: "1x20" }
      - { series: 'holdfast_vm_state{instance="n1",vm="db",state="running",node="n1"}', values: "1x20" }
      - { series: 'holdfast_volume_free_bytes{instance="n1",volume="vol1"}', values: "5x40" }
      - { series: 'holdfast_volume_size_bytes{instance="n1",volume="vol1"}', values: "100x40" }
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastNoQuorum
      - eval_time: 3m
        alertname: HoldfastNoQuorum
        exp_alerts:
          - exp_labels: { severity: critical, instance: n2 }
            exp_annotations:
              summary: "n2 has no quorum"
              description: "Nothing is started or restarted there. `clusterctl quorum status` on that node says what is missing."
      - eval_time: 4m
        alertname: HoldfastNodeAway
        exp_alerts:
          - exp_labels: { severity: warning, node: n3, state: down }
            exp_annotations: { summary: "Node n3 is down", description: "`clusterctl why node n3` shows the cause." }
      - eval_time: 5m
        alertname: HoldfastVmNotRunning
        exp_alerts:
          - exp_labels: { severity: critical, vm: web }
            exp_annotations:
              summary: "VM web should be running but is not"
              description: "`clusterctl why vm web` shows what the VM is waiting for."
      - eval_time: 15m
        alertname: HoldfastVolumeNearlyFull
        exp_alerts:
          - exp_labels: { severity: warning, volume: vol1 }
            exp_annotations:
              summary: "Volume vol1 has 5% left"
              description: "VMs whose disks grow there are paused when the volume is full."
      - eval_time: 5m
        alertname: HoldfastVmFailed
  # What nodes measure. n1's disk is fast, n2's is not; one migration of three was long; db waits for processors.
  - interval: 1m
    input_series:
      - { series: 'holdfast_store_fsync_seconds_bucket{instance="n1",le="0.01"}', values: "0+60x40" }
      - { series: 'holdfast_store_fsync_seconds_bucket{instance="n1",le="1.0"}', values: "0+60x40" }
      - { series: 'holdfast_store_fsync_seconds_bucket{instance="n1",le="+Inf"}', values: "0+60x40" }
      - { series: 'holdfast_store_fsync_seconds_bucket{instance="n2",le="0.5"}', values: "0+0x40" }
      - { series: 'holdfast_store_fsync_seconds_bucket{instance="n2",le="1.0"}', values: "0+60x40" }
      - { series: 'holdfast_store_fsync_seconds_bucket{instance="n2",le="+Inf"}', values: "0+60x40" }
      - { series: 'holdfast_fence_attempts_total{instance="n1",method="reservation",outcome="failed"}', values: "0 0 1 1x40" }
      - { series: 'holdfast_fence_attempts_total{instance="n1",method="power",outcome="unknown"}', values: "0 1 2 3 4 5 5x40" }
      - { series: 'holdfast_fence_attempts_total{instance="n1",method="power",outcome="done"}', values: "0x46" }
      - { series: 'holdfast_migration_downtime_seconds_bucket{instance="n1",le="1.0"}', values: "0 1 2 2x40" }
      - { series: 'holdfast_migration_downtime_seconds_bucket{instance="n1",le="+Inf"}', values: "0 1 2 2x40" }
      - { series: 'holdfast_migration_downtime_seconds_bucket{instance="n2",le="1.0"}', values: "0 1 2 2x40" }
      - { series: 'holdfast_migration_downtime_seconds_bucket{instance="n2",le="+Inf"}', values: "0 1 3 3x40" }
      - { series: 'holdfast_volume_access{instance="n1",volume="vol1",state="direct"}', values: "1x40" }
      - { series: 'holdfast_volume_access{instance="n2",volume="vol1",state="fs-redirected"}', values: "1x40" }
      - { series: 'holdfast_vm_cpu_seconds_total{instance="n1",vm="web"}', values: "0+60x40" }
      - { series: 'holdfast_vm_cpu_steal_seconds_total{instance="n1",vm="web"}', values: "0+1x40" }
      - { series: 'holdfast_vm_cpu_seconds_total{instance="n1",vm="db"}', values: "0+30x40" }
      - { series: 'holdfast_vm_cpu_steal_seconds_total{instance="n1",vm="db"}', values: "0+30x40" }
    alert_rule_test:
      - eval_time: 30m
        alertname: HoldfastSlowStateDisk
        exp_alerts:
          - exp_labels: { severity: warning, instance: n2 }
            exp_annotations:
              summary: "The state disk of n2 takes 995ms for a write"
              description: "Every change of the cluster waits for such a write on a majority of the nodes. Put /var/lib/holdfast on a faster disk."
      - eval_time: 10m
        alertname: HoldfastFencingFails
        exp_alerts:
          - exp_labels: { severity: critical, method: power }
            exp_annotations:
              summary: "Fencing by power is failing"
              description: "VMs of a lost node start elsewhere only after fencing is confirmed. `clusterctl why node NAME` says what failed; `clusterctl validate` checks the fencing setup."
      - eval_time: 20m
        alertname: HoldfastLongDowntime
        exp_alerts:
          - exp_labels: { severity: warning, instance: n2 }
            exp_annotations:
              summary: "A live migration to n2 had a downtime of more than a second"
              description: "Check the network between the nodes, and `vm set --max-pause`."
      - eval_time: 5m
        alertname: HoldfastVolumeRedirected
      - eval_time: 15m
        alertname: HoldfastVolumeRedirected
        exp_alerts:
          - exp_labels: { severity: warning, instance: n2, volume: vol1, state: fs-redirected }
            exp_annotations:
              summary: "n2 reaches volume vol1 only through its owner"
              description: "I/O is redirected and slower. `clusterctl why volume vol1` on that node shows the cause."
      - eval_time: 35m
        alertname: HoldfastVmWaitsForProcessors
        exp_alerts:
          - exp_labels: { severity: warning, instance: n1, vm: db }
            exp_annotations:
              summary: "VM db waits a quarter of its time for a host CPU"
              description: "n1 has too few CPUs for its VMs. `clusterctl top` shows which VMs use them."
