// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose.Tests;

/// <summary>Compares a complete stack with the objects that Docker 28's <c>docker stack deploy</c> created from the same file.</summary>
public sealed class RecordedStackTests
{
    private const string File = """
        version: "3.13"
        services:
          web:
            image: busybox:local
            command: ["sh", "-c", "echo stack-web up; while true; do sleep 1; done"]
            environment:
              - A=1
              - B=two
            labels: { svc.label: x }
            ports:
              - "8088:80"
              - { target: 81, published: 8089, mode: host }
            networks:
              front:
                aliases: [www]
            volumes:
              - data:/data
            secrets:
              - sec1
            configs:
              - source: cfg1
                target: /etc/cfg1
                mode: 0440
            stop_grace_period: 1s
            healthcheck:
              test: ["CMD", "true"]
              interval: 2s
              timeout: 1s
              retries: 3
              start_period: 1s
            deploy:
              mode: replicated
              replicas: 2
              labels: { dep.label: "y" }
              endpoint_mode: vip
              update_config: { parallelism: 1, delay: 1s, failure_action: rollback, monitor: 1s, max_failure_ratio: 0.3, order: start-first }
              rollback_config: { parallelism: 1, monitor: 1s }
              restart_policy: { condition: on-failure, delay: 1s, max_attempts: 3, window: 10s }
              placement:
                constraints: ["node.role == manager"]
                preferences:
                  - spread: node.labels.zone
                max_replicas_per_node: 4
              resources:
                limits: { cpus: "0.50", memory: 50M, pids: 50 }
                reservations:
                  cpus: "0.01"
                  memory: 8M
                  generic_resources:
                    - discrete_resource_spec: { kind: ssd, value: 1 }
          agent:
            image: busybox:local
            command: sleep 10000
            stop_signal: SIGKILL
            networks: [front]
            deploy: { mode: global }
        networks:
          front:
            driver: overlay
            attachable: true
            labels: { net.label: z }
            ipam:
              config:
                - subnet: 10.44.0.0/24
        volumes:
          data: { driver: local, labels: { v: "1" } }
        secrets:
          sec1: { file: ./sec1.txt }
        configs:
          cfg1: { file: ./cfg1.txt }
        """;

    private const string Web = """
        {
          "annotations": {
            "name": "st_web",
            "labels": { "com.docker.stack.image": "busybox:local", "com.docker.stack.namespace": "st", "dep.label": "y" }
          },
          "task": {
            "container": {
              "image": "busybox:local",
              "labels": { "com.docker.stack.namespace": "st", "svc.label": "x" },
              "args": [ "sh", "-c", "echo stack-web up; while true; do sleep 1; done" ],
              "env": [ "A=1", "B=two" ],
              "privileges": {},
              "mounts": [ {
                "type": "VOLUME", "source": "st_data", "target": "/data",
                "volumeOptions": { "labels": { "com.docker.stack.namespace": "st", "v": "1" }, "driverConfig": { "name": "local" } }
              } ],
              "stopGracePeriod": "1s",
              "healthcheck": {
                "test": [ "CMD", "true" ], "interval": "2s", "timeout": "1s", "retries": 3, "startPeriod": "1s", "startInterval": "0s"
              },
              "secrets": [ { "secretName": "st_sec1", "file": { "name": "sec1", "uid": "0", "gid": "0", "mode": 292 } } ],
              "configs": [ { "configName": "st_cfg1", "file": { "name": "/etc/cfg1", "uid": "0", "gid": "0", "mode": 288 } } ],
              "pidsLimit": 50
            },
            "resources": {
              "limits": { "nanoCpus": 500000000, "memoryBytes": 52428800 },
              "reservations": {
                "nanoCpus": 10000000, "memoryBytes": 8388608, "generic": [ { "discreteResourceSpec": { "kind": "ssd", "value": 1 } } ]
              }
            },
            "restart": { "condition": "ON_FAILURE", "delay": "1s", "maxAttempts": 3, "window": "10s" },
            "placement": {
              "constraints": [ "node.role == manager" ],
              "preferences": [ { "spread": { "spreadDescriptor": "node.labels.zone" } } ],
              "maxReplicas": 4
            },
            "networks": [ { "target": "st_front", "aliases": [ "www", "web" ] } ]
          },
          "replicated": { "replicas": 2 },
          "update": {
            "parallelism": 1, "delay": "1s", "failureAction": "ROLLBACK", "monitor": "1s", "maxFailureRatio": 0.3, "order": "START_FIRST"
          },
          "rollback": { "parallelism": 1, "delay": "0s", "monitor": "1s" },
          "endpoint": { "ports": [ { "targetPort": 80, "publishedPort": 8088 }, { "targetPort": 81, "publishedPort": 8089, "publishMode": "HOST" } ] }
        }
        """;

    private const string Agent = """
        {
          "annotations": {
            "name": "st_agent", "labels": { "com.docker.stack.image": "busybox:local", "com.docker.stack.namespace": "st" }
          },
          "task": {
            "container": {
              "image": "busybox:local", "labels": { "com.docker.stack.namespace": "st" }, "args": [ "sleep", "10000" ], "privileges": {},
              "stopSignal": "SIGKILL"
            },
            "resources": {},
            "placement": {},
            "networks": [ { "target": "st_front", "aliases": [ "agent" ] } ]
          },
          "global": {},
          "endpoint": {}
        }
        """;

    private static readonly Stack _stack = Composed.Read(File, ("sec1.txt", "seccontent\n"), ("cfg1.txt", "cfgcontent\n"));

    [Fact]
    public void Services_OfARecordedStack_AreTheSame() =>
        Assert.Equal([ExpectedSpec.Parse<ServiceSpec>(Web), ExpectedSpec.Parse<ServiceSpec>(Agent)], _stack.Services);

    [Fact]
    public void Objects_OfARecordedStack_AreTheSame()
    {
        Assert.Equal(
            [
                ExpectedSpec.Parse<NetworkSpec>(
                    """
                    {
                      "annotations": { "name": "st_front", "labels": { "com.docker.stack.namespace": "st", "net.label": "z" } },
                      "driverConfig": { "name": "overlay" },
                      "attachable": true,
                      "ipam": { "driver": { "name": "default" }, "configs": [ { "family": "IPV4", "subnet": "10.44.0.0/24" } ] }
                    }
                    """
                ),
            ],
            _stack.Networks
        );
        Assert.Equal(
            [
                ExpectedSpec.Parse<SecretSpec>(
                    """{ "annotations": { "name": "st_sec1", "labels": { "com.docker.stack.namespace": "st" } }, "data": "c2VjY29udGVudAo=" }"""
                ),
            ],
            _stack.Secrets
        );
        Assert.Equal(
            [
                ExpectedSpec.Parse<ConfigSpec>(
                    """{ "annotations": { "name": "st_cfg1", "labels": { "com.docker.stack.namespace": "st" } }, "data": "Y2ZnY29udGVudAo=" }"""
                ),
            ],
            _stack.Configs
        );
        Assert.Empty(_stack.Warnings);
        Assert.Empty(_stack.External);
    }
}
