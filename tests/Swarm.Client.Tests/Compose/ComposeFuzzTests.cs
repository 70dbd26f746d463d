// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Core;

namespace Swarm.Compose.Tests;

public sealed class ComposeFuzzTests
{
    [Fact]
    public Task Texts_GiveAStackOrAnErrorForTheUser() => Fuzzer.RunAsync(static () => Task.FromResult<IFuzzTarget>(new Target()));

    private sealed class Target : IFuzzTarget
    {
        private static readonly string[] Texts =
        [
            """
                x-base: &base
                  image: "nginx:${TAG:-1}"
                  environment: [A=1, "B=$$C", D]
                services:
                  web:
                    <<: *base
                    command: sh -c 'sleep 1'
                    ports: ["8080-8081:80-81/udp", { target: 443, published: 443, mode: host }]
                    volumes: ["data:/data:ro", { type: tmpfs, target: /tmp, tmpfs: { size: 1g } }]
                    networks: { inside: { aliases: [shop] } }
                    healthcheck: { test: [CMD, "true"], interval: 1m30s, retries: 3 }
                    ulimits: { nofile: { soft: 1, hard: 2 } }
                    depends_on: { db: { condition: service_healthy } }
                  db:
                    extends: { file: other.yml, service: db }
                networks:
                  inside: { ipam: { config: [{ subnet: 10.1.0.0/24 }] } }
                volumes:
                  data:
                """,
            """
                services:
                  job:
                    image: busybox
                    env_file: a.env
                    secrets: [{ source: key, target: /key, mode: 0440, uid: "1" }]
                    configs: [text]
                    extra_hosts: ["a=10.0.0.1"]
                    stop_grace_period: 10s
                    deploy:
                      replicas: 2
                      labels: { swarm.gateway.host: shop.example }
                      resources: { limits: { cpus: "0.5", memory: 64M }, reservations: { generic_resources: [{ discrete_resource_spec: { kind: gpu, value: 1 } }] } }
                      placement: { constraints: [node.role == worker], preferences: [{ spread: node.labels.zone }] }
                      update_config: { parallelism: 1, delay: 1s, max_failure_ratio: 0.5, order: start-first }
                      restart_policy: { condition: on-failure, max_attempts: 3 }
                secrets:
                  key: { file: a.env }
                configs:
                  text:
                    content: |
                      ${TAG:?missing}
                """,
        ];

        // After this key, the YAML parser closes the mapping without a value.
        private const string MissingValue = "-\0: &\ufffdaba\ufffd\0: &\ufffdzs";

        public IEnumerable<byte[]> Examples => Texts.Append(MissingValue).Select(Encoding.UTF8.GetBytes);

        public Task CheckAsync(byte[] input)
        {
            string text = Encoding.UTF8.GetString(input);
            try
            {
                ComposeFile.Parse(
                    "shop",
                    text,
                    new ComposeOptions
                    {
                        Variables = new Dictionary<string, string> { ["TAG"] = "2" },
                        VariableFiles = [],
                        ReadFile = Read,
                    }
                );
            }
            catch (SwarmException) when (!Texts.Contains(text))
            {
                // The user gets this message.
            }

            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private static byte[] Read(string path) =>
            Path.GetFileName(path) switch
            {
                "a.env" => [.. "A=1"u8],
                "other.yml" => [.. "services: { db: { image: postgres } }"u8],
                _ => throw new FileNotFoundException("no such file", path),
            };
    }
}
