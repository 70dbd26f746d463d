# Prometheus alerting rules. Add this file to `rule_files` in your Prometheus configuration. See docs/guides/monitoring.md for how to respond.
# Problem metrics are reported by the current leader, so an alert keeps firing across a leader change.
groups:
  - name: swarm
    rules:
      - alert: SwarmWithoutLeader
        expr: absent(swarm_manager_leading == 1)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: The cluster has no leader and cannot accept changes. }
      - alert: SwarmManagerUnreachable
        expr: max by (node) (swarm_cluster_problems{problem="manager-unreachable"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The other managers cannot reach {{ $labels.node }}." }
      - alert: SwarmNodeDown
        expr: max by (node) (swarm_cluster_problems{problem="node-down"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.node }} is down." }
      - alert: SwarmNodeProblem
        expr: max by (node) (swarm_cluster_problems{problem="node-problem"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.node }} reports a problem. See 'swarmctl node ls'." }
      - alert: SwarmNodeNotReady
        expr: swarm_node_ready == 0 unless on () absent(swarm_manager_leading == 1)
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.swarm_node_name }} is not connected to its cluster." }
      - alert: SwarmNodeOverloaded
        expr: swarm_node_overloaded == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Node {{ $labels.swarm_node_name }} is overloaded. Cause: {{ $labels.cause }}." }
      - alert: SwarmSheddingLoad
        expr: max by (instance) (rate(swarm_rpc_calls_shed_total[2m]) > 0 or rate(swarm_rpc_connections_rejected_total{reason="overload"}[2m]) > 0 or swarm_manager_nodes_held > 0)
        for: 3m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is shedding load: it is rejecting requests or connections, or delaying the replacement of tasks." }
      - alert: SwarmTasksPending
        expr: max by (service) (swarm_cluster_problems{problem="tasks-pending"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} tasks of service {{ $labels.service }} cannot be scheduled on any node." }
      - alert: SwarmTasksCrashing
        expr: max by (service) (max_over_time(swarm_cluster_problems{problem="tasks-crashing"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Tasks of service {{ $labels.service }} are in a crash loop." }
      - alert: SwarmUpdatePaused
        expr: max by (service) (swarm_cluster_problems{problem="update-paused"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The update of service {{ $labels.service }} is paused because new tasks failed." }
      - alert: SwarmScheduleProblem
        expr: max by (service) (swarm_cluster_problems{problem="schedule"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "A scheduled run of {{ $labels.service }} failed or did not start on time." }
      - alert: SwarmQueueFull
        expr: max by (service) (swarm_cluster_problems{problem="queue-full"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The jobs or keys of {{ $labels.service }} have reached 80% of a limit. See 'swarmctl work ls'." }
      - alert: SwarmWorkQuarantined
        expr: max by (service) (swarm_cluster_problems{problem="work-quarantined"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Work in {{ $labels.service }} is quarantined because it keeps crashing its hosts. See 'swarmctl work ls'." }
      - alert: SwarmQueueStuck
        expr: max by (service) (swarm_cluster_problems{problem="queue-stuck"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Jobs in queue {{ $labels.service }} cannot start. See 'swarmctl work ls'." }
      - alert: SwarmSnapshotsFailing
        expr: max by (step) (swarm_cluster_snapshots_failing) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} snapshots keep failing in the {{ $labels.step }} step. See 'swarmctl sandbox ls'." }
      - alert: SwarmHostCertificateExpires
        expr: min by (host) (swarm_cluster_host_certificate_remaining_seconds) < 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "The certificate for {{ $labels.host }} expires in {{ humanizeDuration $value }}." }
      - alert: SwarmCertificateExpires
        expr: swarm_node_certificate_remaining_seconds < 13 * 86400 and on (swarm_node_id) increase(swarm_node_certificate_renewals_total{outcome="failed"}[1d]) > 0
        labels: { severity: warning }
        annotations: { summary: "The certificate for {{ $labels.swarm_node_name }} expires in {{ humanizeDuration $value }} and could not be renewed." }
      - alert: SwarmLeaderChangesOften
        expr: max(increase(swarm_raft_elections_total[1h])) > 10
        labels: { severity: warning }
        annotations: { summary: The cluster leader is changing frequently. }
      - alert: SwarmSlowDisk
        expr: rate(swarm_raft_write_duration_seconds_sum[5m]) / rate(swarm_raft_write_duration_seconds_count[5m]) > 0.1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "Disk writes on manager {{ $labels.instance }} take {{ humanizeDuration $value }} on average." }
      - alert: SwarmInternalError
        expr: increase(swarm_store_alarms_total[1h]) > 0
        labels: { severity: warning }
        annotations: { summary: "Manager {{ $labels.instance }} logged an internal error." }
