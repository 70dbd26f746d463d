// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.EndToEnd.Testing;

namespace Swarm.DockerClients.Tests;

/// <summary>
/// Deploys the stacks of tools that mount the Docker socket, and sends each tool's requests through the socket in its container. Prometheus
/// is real.
/// </summary>
[Needs("prometheus")]
public sealed class MountedSocketTests : IAsyncLifetime
{
    private ApiCluster? _cluster;

    private ApiNode Node => _cluster![1];

    public async ValueTask InitializeAsync()
    {
        _cluster = await ApiCluster.StartAsync(1, static _ => ["--keep-tasks"], sharesMounts: true);
        await _cluster.CreateSwarmAsync();
    }

    public ValueTask DisposeAsync() => _cluster?.DisposeAsync() ?? default;

    [Fact]
    public async Task Tools_WithTheSocketOfTheEngine_UseTheClusterAlsoAfterRestartsOfTheNode()
    {
        string engine = Node.Engine.Endpoint.LocalPath;
        await File.WriteAllTextAsync(
            Path.Combine(_cluster!.Directory, "tools.yml"),
            $$"""
            version: "3.8"
            services:
              agent:
                image: swarm-test:latest
                volumes: ["{{engine}}:/var/run/docker.sock"]
                networks: [agents]
                deploy: { mode: global, placement: { constraints: [node.platform.os == linux] } }
              proxy:
                image: swarm-test:latest
                read_only: true
                volumes: ["{{engine}}:/var/run/docker.sock:ro"]
                deploy: { placement: { constraints: [node.role == manager] } }
              web:
                image: swarm-test:latest
                networks: [agents]
                deploy: { labels: { traefik.enable: "true", swarm.cronjob.enable: "true" } }
            networks:
              agents: { driver: overlay, attachable: true }
            """,
            TestContext.Current.CancellationToken
        );
        await Node.SucceedAsync("docker stack deploy --resolve-image never --compose-file tools.yml tools");
        string agent = await FindContainerAsync("tools_agent");
        string proxy = await FindContainerAsync("tools_proxy");
        await using NodeProcess prometheus = await StartPrometheusAsync(proxy);
        await UseAsync(agent, proxy, replicas: 1);
        await WaitForTargetsAsync(prometheus, 1);

        // The second restart replaces what the first restart mounted.
        for (int replicas = 2; replicas <= 3; replicas++)
        {
            await Node.RestartAsync();
            await Node.SucceedAsync(string.Create(CultureInfo.InvariantCulture, $"docker service scale tools_web={replicas}"));
            await UseAsync(agent, proxy, replicas);
            await WaitForTargetsAsync(prometheus, replicas);
        }

        Assert.Equal((agent, proxy), (await FindContainerAsync("tools_agent"), await FindContainerAsync("tools_proxy")));
    }

    private async Task<string> FindContainerAsync(string service)
    {
        string found = "";
        await Eventually.TrueAsync(
            $"{service} runs",
            async () => (found = (await Node.RunAsync($"docker ps --quiet --filter name={service}")).Output.Trim()).Length > 0,
            async () => (await Node.RunAsync("docker stack ps tools --no-trunc")).Output
        );
        return found;
    }

    // The kernel resolves this path through the container's mounts.
    private async Task<string> GetSocketAsync(string container)
    {
        string engine = (await File.ReadAllTextAsync(Path.Combine(Node.Engine.Root, "holder.pid"))).Trim();
        string task = (await Node.SucceedAsync($"docker inspect --format '{{{{.State.Pid}}}}' {container}")).Trim();
        return $"/proc/{engine}/root/proc/{task}/root/var/run/docker.sock";
    }

    private async Task UseAsync(string agent, string proxy, int replicas)
    {
        // Portainer's agent queries its node's role and its own container's networks.
        using (HttpClient client = Connect(await GetSocketAsync(agent)))
        {
            Assert.Equal("OK", await client.GetStringAsync("/_ping"));
            JsonNode swarm = (await ReadAsync(client, "/v1.41/info"))["Swarm"]!;
            Assert.Equal(("active", true), (Text(swarm["LocalNodeState"]), (bool)swarm["ControlAvailable"]!));
            Assert.NotEmpty(Text(swarm["NodeID"]));
            JsonNode container = await ReadAsync(client, $"/v1.41/containers/{agent}/json");
            JsonNode network = await ReadAsync(
                client,
                $"/v1.41/networks/{container["NetworkSettings"]!["Networks"]!["tools_agents"]!["NetworkID"]}"
            );
            Assert.Equal(("tools_agents", "swarm", false), (Text(network["Name"]), Text(network["Scope"]), (bool)network["Ingress"]!));
            foreach (string list in new[] { "nodes", "tasks", "services", "images/json", "containers/json?all=1" })
            {
                Assert.NotEmpty((await ReadAsync(client, $"/v1.41/{list}")).AsArray());
            }
        }

        // Traefik queries the version, and then polls these lists.
        string socket = await GetSocketAsync(proxy);
        using HttpClient tool = Connect(socket);
        Assert.NotEmpty(Text((await ReadAsync(tool, "/v1.24/version"))["ApiVersion"]));
        JsonArray networks = (await ReadAsync(tool, "/v1.24/networks?filters=" + Filter("scope", "swarm"))).AsArray();
        Assert.Contains(networks, static n => Text(n!["Name"]) == "tools_agents");
        JsonArray services = (await ReadAsync(tool, "/v1.24/services?filters=" + Filter("label", "swarm.cronjob.enable=true"))).AsArray();
        JsonNode service = Assert.Single(services)!;
        JsonArray tasks = (await ReadAsync(tool, "/v1.24/tasks?filters=" + Filter("service", Text(service["ID"])))).AsArray();
        Assert.Equal(replicas, tasks.Count(static t => Text(t!["DesiredState"]) == "running"));

        // swarm-cronjob watches service events and restarts the services' tasks.
        using Stream events = await tool.GetStreamAsync("/v1.41/events?filters=" + Filter("type", "service"));
        JsonNode spec = service["Spec"]!;
        spec["TaskTemplate"]!["ForceUpdate"] = (int)spec["TaskTemplate"]!["ForceUpdate"]! + 1;
        using HttpResponseMessage updated = await tool.PostAsync(
            $"/v1.41/services/{service["ID"]}/update?version={service["Version"]!["Index"]}",
            new StringContent(spec.ToJsonString(), Encoding.UTF8, "application/json")
        );
        Assert.Equal(HttpStatusCode.OK, updated.StatusCode);
        using var reader = new StreamReader(events);
        Assert.Contains("\"Action\":\"update\"", await reader.ReadLineAsync(), StringComparison.Ordinal);

        // Shepherd uses the Docker CLI.
        string output = await Node.SucceedAsync(
            """
            export DOCKER_HOST=$TOOL
            docker service update --detach=false --quiet --no-resolve-image --image swarm-test:latest tools_web
            docker service ls --filter name=tools_web --format '{{.Replicas}}'
            """,
            ("TOOL", "unix://" + socket)
        );
        Assert.Equal($"tools_web\n{replicas}/{replicas}\n", output);
    }

    private static HttpClient Connect(string socket) =>
        new(
            new SocketsHttpHandler
            {
                ConnectCallback = async (_, stop) =>
                {
                    var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                    await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket), stop);
                    return new NetworkStream(connection, ownsSocket: true);
                },
            }
        )
        {
            BaseAddress = new Uri("http://docker"),
        };

    private static async Task<JsonNode> ReadAsync(HttpClient client, string path) => JsonNode.Parse(await client.GetStringAsync(path))!;

    private static string Filter(string key, string value) => Uri.EscapeDataString($$$"""{"{{{key}}}":{"{{{value}}}":true}}""");

    private static string Text(JsonNode? node) => (string)node!;

    private async Task<NodeProcess> StartPrometheusAsync(string container)
    {
        await File.WriteAllTextAsync(
            Path.Combine(_cluster!.Directory, "prometheus.yml"),
            $$"""
            scrape_configs:
              - job_name: tasks
                dockerswarm_sd_configs:
                  - { host: "unix://{{await GetSocketAsync(container)}}", role: tasks, refresh_interval: 1s, port: 80 }
                relabel_configs:
                  - { source_labels: [__meta_dockerswarm_service_name], regex: tools_web, action: keep }
                  - { source_labels: [__meta_dockerswarm_task_desired_state], regex: running, action: keep }
            """
        );

        string[] command = Node.Engine.CommandInNetwork(
            TestMachine.FindProgram("prometheus")!,
            $"--config.file={Path.Combine(_cluster!.Directory, "prometheus.yml")}",
            $"--storage.tsdb.path={Path.Combine(_cluster!.Directory, "prometheus")}",
            "--web.listen-address=127.0.0.1:9090"
        );
        return NodeProcess.StartProgram(command[0], [], command[1..]);
    }

    private Task WaitForTargetsAsync(NodeProcess prometheus, int count) =>
        Eventually.TrueAsync(
            string.Create(CultureInfo.InvariantCulture, $"Prometheus finds {count} tasks"),
            async () =>
            {
                ToolResult result = await Node.RunAsync("curl --silent --fail 'http://127.0.0.1:9090/api/v1/targets?state=active'");
                if (result.ExitCode != 0)
                {
                    return false;
                }

                using var targets = JsonDocument.Parse(result.Output);
                return targets
                        .RootElement.GetProperty("data")
                        .GetProperty("activeTargets")
                        .EnumerateArray()
                        .Select(static t => t.GetProperty("discoveredLabels").GetProperty("__meta_dockerswarm_task_id").GetString())
                        .Distinct()
                        .Count() == count;
            },
            () => Task.FromResult(prometheus.Output)
        );
}
