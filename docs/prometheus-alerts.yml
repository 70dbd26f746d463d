# Alerts for Prometheus. docs/guides/monitoring.md explains what to do. Add this file to `rule_files` in the configuration of Prometheus.
# The metrics of each problem are from the leader, so an alert continues if another manager becomes the leader.
groups:
  - name: swarm
    rules:
      - alert: SwarmWithoutLeader
        expr: absent(swarm_manager_leading == 1)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: No manager leads the cluster. It accepts no changes. }
      - alert: SwarmManagerUnreachable
        expr: max by (node) (swarm_cluster_problems{problem="manager-unreachable"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The other managers cannot reach {{ $labels.node }}." }
      - alert: SwarmNodeDown
        expr: max by (node) (swarm_cluster_problems{problem="node-down"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "The node {{ $labels.node }} is down." }
      - alert: SwarmNodeProblem
        expr: max by (node) (swarm_cluster_problems{problem="node-problem"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The node {{ $labels.node }} reports a problem. 'swarmctl node ls' shows it." }
      - alert: SwarmNodeNotReady
        expr: swarm_node_ready == 0 unless on () absent(swarm_manager_leading == 1)
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The node {{ $labels.swarm_node_name }} has no connection to its cluster." }
      - alert: SwarmNodeOverloaded
        expr: swarm_node_overloaded == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The node {{ $labels.swarm_node_name }} is overloaded. The cause is: {{ $labels.cause }}." }
      - alert: SwarmTasksPending
        expr: max by (service) (swarm_cluster_problems{problem="tasks-pending"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $value }} tasks of the service {{ $labels.service }} find no node." }
      - alert: SwarmTasksCrashing
        expr: max by (service) (max_over_time(swarm_cluster_problems{problem="tasks-crashing"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Tasks of the service {{ $labels.service }} fail again and again." }
      - alert: SwarmUpdatePaused
        expr: max by (service) (swarm_cluster_problems{problem="update-paused"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The update of the service {{ $labels.service }} is paused, because new tasks failed." }
      - alert: SwarmScheduleProblem
        expr: max by (service) (swarm_cluster_problems{problem="schedule"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "A planned run of {{ $labels.service }} has failed, or has not started at its time." }
      - alert: SwarmQueueFull
        expr: max by (service) (swarm_cluster_problems{problem="queue-full"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The queue or the keys of {{ $labels.service }} use 80 % of a limit. 'swarmctl work ls' says what uses it." }
      - alert: SwarmWorkQuarantined
        expr: max by (service) (swarm_cluster_problems{problem="work-quarantined"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Work of {{ $labels.service }} keeps crashing its hosts, and is quarantined. See 'swarmctl work ls'." }
      - alert: SwarmQueueStuck
        expr: max by (service) (swarm_cluster_problems{problem="queue-stuck"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Jobs of the queue {{ $labels.service }} cannot start. 'swarmctl work ls' says why." }
      - alert: SwarmHostCertificateExpires
        expr: min by (host) (swarm_cluster_host_certificate_remaining_seconds) < 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "The certificate of {{ $labels.host }} expires in {{ humanizeDuration $value }}." }
      - alert: SwarmCertificateExpires
        expr: swarm_node_certificate_remaining_seconds < 13 * 86400 and on (swarm_node_id) increase(swarm_node_certificate_renewals_total{outcome="failed"}[1d]) > 0
        labels: { severity: warning }
        annotations: { summary: "The certificate of {{ $labels.swarm_node_name }} expires in {{ humanizeDuration $value }}, and could not be renewed." }
      - alert: SwarmLeaderChangesOften
        expr: max(increase(swarm_raft_elections_total[1h])) > 10
        labels: { severity: warning }
        annotations: { summary: The cluster often elects another leader. }
      - alert: SwarmSlowDisk
        expr: rate(swarm_raft_write_duration_seconds_sum[5m]) / rate(swarm_raft_write_duration_seconds_count[5m]) > 0.1
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "The disk of the manager {{ $labels.instance }} needs {{ humanizeDuration $value }} for a write." }
      - alert: SwarmInternalError
        expr: increase(swarm_store_alarms_total[1h]) > 0
        labels: { severity: warning }
        annotations: { summary: "The manager {{ $labels.instance }} logged an internal error." }
