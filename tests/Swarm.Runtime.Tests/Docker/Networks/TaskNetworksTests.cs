// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Docker.Tests.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Tests.Networks;

public class TaskNetworksTests
{
    private static readonly ContainerNetwork _back = ClusterNetworks.Of("back", 1, "10.0.1.5");
    private static readonly ContainerNetwork _front = ClusterNetworks.Of("front", 2, "10.0.2.6");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Prepare_TwoNetworks_CreatesInTheFirstAndConnectsTheSecond()
    {
        var engine = new EngineWithNetworks();
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await PrepareAsync(
            fake,
            ClusterNetworks.Join(
                OneContainer.Task(static s => s.DnsConfig = new ContainerSpec.Types.DNSConfig { Nameservers = { "1.1.1.1" } }),
                _back,
                _front
            )
        );

        Assert.Equal(["back", "front"], engine.Names);
        JsonElement create = Body(fake, "/containers/create");
        JsonElement host = create.GetProperty("HostConfig");
        Assert.Equal("back", host.GetProperty("NetworkMode").GetString());
        Assert.Equal(["10.0.1.2", "10.0.2.2", "1.1.1.1"], host.GetProperty("Dns").EnumerateArray().Select(static d => d.GetString()));
        JsonProperty first = Assert.Single(create.GetProperty("NetworkingConfig").GetProperty("EndpointsConfig").EnumerateObject());
        Assert.Equal(("back", "10.0.1.5"), (first.Name, AddressOf(first.Value)));
        JsonElement second = Body(fake, "/networks/front/connect");
        Assert.Equal(("c1", "10.0.2.6"), (second.GetProperty("Container").GetString(), AddressOf(second.GetProperty("EndpointConfig"))));
    }

    [Fact]
    public async Task Prepare_NetworkNone_CreatesNoNetwork()
    {
        var engine = new EngineWithNetworks();
        await using var fake = new FakeEngine(engine.AnswerAsync);

        await PrepareAsync(fake, OneContainer.Task(static s => s.Labels["swarm.ext.v1.egress"] = "none"));

        Assert.Empty(engine.Names);
        Assert.Equal("none", Body(fake, "/containers/create").GetProperty("HostConfig").GetProperty("NetworkMode").GetString());
    }

    [Theory]
    [InlineData("none")]
    [InlineData("internet")]
    public async Task Prepare_EgressPolicyWithANetwork_IsRejected(string policy)
    {
        await using var fake = new FakeEngine(new EngineWithNetworks().AnswerAsync);
        ClusterTask task = ClusterNetworks.Join(OneContainer.Task(s => s.Labels["swarm.ext.v1.egress"] = policy), _back);

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => PrepareAsync(fake, task));

        Assert.Contains("cannot join networks", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Prepare_OptionsOfTheNodeAndTheUser_AreSentAndThoseOfTheNodeHavePriority()
    {
        await using var fake = new FakeEngine(new EngineWithNetworks().AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        ContainerNetwork back = _back with
        {
            EndpointOptions = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["id"] = "task1" },
        };
        ClusterTask task = ClusterNetworks.Join(OneContainer.Task(), back);
        task.Networks[0].DriverAttachmentOpts["mode"] = "fast";
        task.Networks[0].DriverAttachmentOpts["id"] = "task2";
        await using ITaskController controller = executor.CreateController(task, new ClusterNetworks(back));
        await controller.PrepareAsync(Cancel);

        JsonElement endpoints = Body(fake, "/containers/create").GetProperty("NetworkingConfig").GetProperty("EndpointsConfig");
        JsonElement options = endpoints.GetProperty("back").GetProperty("DriverOpts");
        Assert.Equal(("fast", "task1"), (options.GetProperty("mode").GetString(), options.GetProperty("id").GetString()));
    }

    [Fact]
    public async Task Prepare_TwoTasksAtOnce_CreateTheNetworkOnce()
    {
        var engine = new EngineWithNetworks();
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        ClusterTask[] tasks =
        [
            .. Enumerable
                .Range(1, 8)
                .Select(static i =>
                {
                    ClusterTask task = ClusterNetworks.Join(OneContainer.Task(), _back);
                    task.Id = $"task{i}";
                    return task;
                }),
        ];

        await Task.WhenAll(
            tasks.Select(async task =>
            {
                await using ITaskController controller = executor.CreateController(task, new ClusterNetworks(_back));
                await controller.PrepareAsync(Cancel);
            })
        );

        Assert.Equal(["back"], engine.Names);
    }

    [Fact]
    public async Task Prepare_NetworkOfTheNode_IsOnlyNamed()
    {
        await using var fake = new FakeEngine(new EngineWithNetworks().AnswerAsync);
        ClusterTask task = OneContainer.Task();
        task.Networks.Add(
            new NetworkAttachment
            {
                Network = new Network
                {
                    Id = "h",
                    DriverState = new Driver { Name = "host" },
                    Spec = new NetworkSpec
                    {
                        Annotations = new Annotations { Name = "host", Labels = { ["com.docker.swarm.predefined"] = "true" } },
                    },
                },
            }
        );
        await PrepareAsync(fake, task);

        JsonElement create = Body(fake, "/containers/create");
        Assert.Equal("host", create.GetProperty("HostConfig").GetProperty("NetworkMode").GetString());
        Assert.False(create.TryGetProperty("NetworkingConfig", out JsonElement config) && config.ValueKind != JsonValueKind.Null);
        Assert.DoesNotContain(fake.Calls, static call => call.Path.StartsWith("/networks", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Prepare_NetworkWithADriverOfTheEngine_ExistsAsLongAsTheTask()
    {
        var engine = new EngineWithNetworks();
        engine.Add("users");
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        ClusterTask task = OneContainer.Task();
        task.ServiceAnnotations = new Annotations { Name = "shop_web" };
        task.Networks.Add(
            new NetworkAttachment
            {
                Network = new Network
                {
                    Id = "b",
                    DriverState = new Driver { Name = "bridge" },
                    Spec = new NetworkSpec
                    {
                        Annotations = new Annotations { Name = "shop_back" },
                        DriverConfig = new Driver { Name = "bridge", Options = { ["com.docker.network.bridge.name"] = "br7" } },
                        Ipam = new IPAMOptions
                        {
                            Configs =
                            {
                                new IPAMConfig { Subnet = "172.30.0.0/24", Gateway = "172.30.0.9" },
                            },
                        },
                    },
                },
                Aliases = { "web" },
            }
        );
        await using ITaskController controller = executor.CreateController(task, new ClusterNetworks());
        await controller.PrepareAsync(Cancel);

        Assert.Equal(["users", "shop_back"], engine.Names);
        JsonElement network = Body(fake, "/networks/create");
        Assert.Equal(
            ("bridge", "br7"),
            (
                network.GetProperty("Driver").GetString(),
                network.GetProperty("Options").GetProperty("com.docker.network.bridge.name").GetString()
            )
        );
        JsonElement range = Assert.Single(network.GetProperty("IPAM").GetProperty("Config").EnumerateArray());
        Assert.Equal(("172.30.0.0/24", "172.30.0.9"), (range.GetProperty("Subnet").GetString(), range.GetProperty("Gateway").GetString()));
        JsonElement create = Body(fake, "/containers/create");
        Assert.Equal("shop_back", create.GetProperty("HostConfig").GetProperty("NetworkMode").GetString());
        JsonElement endpoint = create.GetProperty("NetworkingConfig").GetProperty("EndpointsConfig").GetProperty("shop_back");
        Assert.Equal(["web", "shop_web"], endpoint.GetProperty("Aliases").EnumerateArray().Select(static a => a.GetString()));

        await controller.RemoveAsync(Cancel);
        Assert.Equal(["users"], engine.Names);
    }

    [Theory]
    [InlineData("active")]
    [InlineData("locked")]
    public async Task Prepare_EngineInSwarmMode_IsRejectedWithTheSolution(string state)
    {
        await using var fake = new FakeEngine(new EngineWithNetworks { SwarmState = state }.AnswerAsync);

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            PrepareAsync(fake, ClusterNetworks.Join(OneContainer.Task(), _back))
        );

        Assert.Equal(TaskControllerErrorKind.Fatal, error.Kind);
        Assert.Contains(" swarm leave' on this node", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Prepare_EngineWithoutThePlugin_IsRejectedWithTheFolder()
    {
        var engine = new EngineWithNetworks();
        await using var fake = new FakeEngine(call =>
            call.Path == "/networks/create"
                ? call.RejectAsync(404, "legacy plugin: plugin \\\"swarm-n1\\\" not found")
                : engine.AnswerAsync(call)
        );

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            PrepareAsync(fake, ClusterNetworks.Join(OneContainer.Task(), _back))
        );

        Assert.Contains("/run/docker/plugins", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unix:///run/docker.sock", true)]
    [InlineData("tcp://127.0.0.1:2375", true)]
    [InlineData("tcp://192.0.2.1:2376", false)]
    [InlineData("https://engine.example:2376", false)]
    public void IsOnThisMachine_Endpoint_IsRecognized(string endpoint, bool expected) =>
        Assert.Equal(expected, EngineNetworks.IsOnThisMachine(new Uri(endpoint)));

    private static async Task PrepareAsync(FakeEngine fake, ClusterTask task)
    {
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = executor.CreateController(task, new ClusterNetworks(_back, _front));
        await controller.PrepareAsync(Cancel);
    }

    private static JsonElement Body(FakeEngine fake, string path)
    {
        using JsonDocument body = JsonDocument.Parse(Assert.Single(fake.Calls, call => call.Path == path).Body);
        return body.RootElement.Clone();
    }

    private static string? AddressOf(JsonElement endpoint) => endpoint.GetProperty("IPAMConfig").GetProperty("IPv4Address").GetString();
}
