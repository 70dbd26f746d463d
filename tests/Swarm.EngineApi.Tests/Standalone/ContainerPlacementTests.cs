// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.Scheduler;
using static Swarm.EngineApi.Tests.Standalone.Samples;

namespace Swarm.EngineApi.Tests.Standalone;

/// <summary>Places containers with the cluster's placement plugins.</summary>
public sealed class ContainerPlacementTests
{
    private int _created;

    [Fact]
    public void Spread_Containers_AreDistributed()
    {
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1"), Engine("node-2"), Engine("node-3"));

        string[] engines = [.. Enumerable.Range(0, 6).Select(_ => Place(state))];

        Assert.All(engines.CountBy(static e => e), static count => Assert.Equal(2, count.Value));
    }

    [Fact]
    public void Spread_EndedContainers_DoNotCount()
    {
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1"), Engine("node-2"));
        for (int i = 0; i < 5; i++)
        {
            state.SetContainer("id-of-node-1", Container($"a{i}", $"old{i}", "exited"), Now);
        }

        state.SetContainer("id-of-node-2", Container("b", "new"), Now);

        Assert.Equal("tcp://node-1:2375", Place(state));
    }

    [Fact]
    public void Spread_ComposeService_IsDistributedBeforeAllOthers()
    {
        const string Labels = """{"com.docker.compose.project":"shop","com.docker.compose.service":"web"}""";
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1"), Engine("node-2"));
        state.SetContainer("id-of-node-1", Container("a1", "web-1", labels: Labels), Now);
        for (int i = 0; i < 3; i++)
        {
            state.SetContainer("id-of-node-2", Container($"b{i}", $"other{i}"), Now);
        }

        Assert.Equal("tcp://node-2:2375", Place(state, $$"""{"Labels":{{Labels}}}"""));
    }

    [Fact]
    public void BinPack_ContainersWithMemory_FillOneEngineFirst()
    {
        EngineTable state = Cluster(PlacementStrategy.BinPack, Engine("node-1"), Engine("node-2"));
        string body = $$$"""{"HostConfig":{"Memory":{{{1L << 30}}}}}""";

        string[] engines = [.. Enumerable.Range(0, 8).Select(_ => Place(state, body))];

        Assert.Single(engines[..4].Distinct());
        Assert.Single(engines[4..].Distinct());
        Assert.Contains("insufficient resources on 2 nodes", Reject(state, body), StringComparison.Ordinal);
    }

    [Fact]
    public void Random_Containers_UseAllSuitableEngines()
    {
        EngineTable state = Cluster(PlacementStrategy.Random, Engine("node-1"), Engine("node-2"), Engine("node-3"));
        EngineCondition condition = state.FindByConstraint(PlacementExpression.Parse("constraint", "node!=node-2"));

        string[] engines = [.. Enumerable.Range(0, 40).Select(_ => Place(state, "{}", condition))];

        Assert.Equal(["tcp://node-1:2375", "tcp://node-3:2375"], engines.Distinct().Order());
    }

    [Fact]
    public void HostPort_InUse_SelectsTheOtherEngine_ThenExplains()
    {
        const string Body = """{"HostConfig":{"PortBindings":{"80/tcp":[{"HostIp":"","HostPort":"8080"}]}}}""";
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1"), Engine("node-2"));

        Assert.NotEqual(Place(state, Body), Place(state, Body));
        Assert.Contains("host-mode port already in use on 2 nodes", Reject(state, Body), StringComparison.Ordinal);

        // The same port on a specific address, and with a different protocol.
        Place(state, Body.Replace("\"HostIp\":\"\"", "\"HostIp\":\"127.0.0.1\"", StringComparison.Ordinal));
        Place(state, Body.Replace("/tcp", "/udp", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("""{"HostConfig":{"LogConfig":{"Type":"splunk"}}}""", "no log driver splunk")]
    [InlineData("""{"HostConfig":{"VolumeDriver":"nfs"}}""", "no volume driver nfs")]
    [InlineData("""{"HostConfig":{"NanoCpus":5000000000}}""", "CPUs (5 needed, at most 4 free)")]
    [InlineData("""{"HostConfig":{"CpuQuota":500000,"CpuPeriod":100000}}""", "CPUs (5 needed, at most 4 free)")]
    [InlineData("""{"HostConfig":{"CpuQuota":500000}}""", "CPUs (5 needed, at most 4 free)")]
    public void Needs_ThatNoEngineMeets_AreExplained(string body, string reason) =>
        Assert.Contains(reason, Reject(Cluster(PlacementStrategy.Spread, Engine("node-1")), body), StringComparison.Ordinal);

    [Fact]
    public void Conditions_Required_SelectTheEngine_OrNameTheProblem()
    {
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1", "storage=ssd"), Engine("node-2"));
        EngineCondition ssd = state.FindByConstraint(PlacementExpression.Parse("constraint", "storage==ssd"));
        EngineCondition second = state.FindByConstraint(PlacementExpression.Parse("constraint", "node==node-2"));
        EngineCondition none = state.FindByConstraint(PlacementExpression.Parse("constraint", "storage==tape"));

        Assert.Equal("tcp://node-1:2375", Place(state, "{}", ssd));
        Assert.Equal("tcp://node-1:2375", Place(state, "{}", ssd));
        Assert.Contains("none satisfies \"constraint storage==tape\"", Reject(state, "{}", none), StringComparison.Ordinal);
        Assert.Contains(
            "satisfies all conditions: constraint storage==ssd (node-1); constraint node==node-2 (node-2)",
            Reject(state, "{}", ssd, second),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Conditions_Preferred_HaveNoEffect_IfNoEngineMeetsThem_OrItIsFull()
    {
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1", "storage=ssd"), Engine("node-2"));
        EngineCondition ssd = state.FindByConstraint(PlacementExpression.Parse("constraint", "storage==~ssd"));
        EngineCondition tape = state.FindByConstraint(PlacementExpression.Parse("constraint", "storage==~tape"));
        string body = $$$"""{"HostConfig":{"Memory":{{{2L << 30}}}}}""";

        string[] engines = [.. Enumerable.Range(0, 3).Select(_ => Place(state, body, tape, ssd))];

        Assert.Equal(["tcp://node-1:2375", "tcp://node-1:2375", "tcp://node-2:2375"], engines);
    }

    [Fact]
    public void GoneEngine_GetsNoContainers()
    {
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1"), Engine("node-2"));
        state.Disconnect("tcp://node-1:2375");
        Assert.Equal("tcp://node-2:2375", Place(state));
        Assert.Equal("tcp://node-2:2375", Place(state));

        state.Disconnect("tcp://node-2:2375");
        Assert.StartsWith("No Docker Engine is responding", Reject(state, "{}"), StringComparison.Ordinal);
    }

    [Fact]
    public void ReleaseResources_OfAFailedRequest_FreesThem()
    {
        EngineTable state = Cluster(PlacementStrategy.Spread, Engine("node-1"));
        string body = $$$"""{"HostConfig":{"Memory":{{{4L << 30}}}}}""";
        Place(state, body);
        Reject(state, body);
        Assert.Equal((0, 4L << 30), state.GetReserved("id-of-node-1"));

        state.ReleaseResources("new-1");

        Assert.Equal((0, 0), state.GetReserved("id-of-node-1"));
        Place(state, body);
    }

    [Fact]
    public void Plugins_OfTheHostProgram_ReadTheLabelsOfContainers()
    {
        var placer = new ContainerPlacer(new PlacementOptions().WithPlugins([new QuietEngines()]), PlacementStrategy.Spread, seed: 1);
        var state = new EngineTable(placer);
        Assert.Null(state.Connect("a", Engine("node-1"), [], Now));
        Assert.Null(state.Connect("b", Engine("node-2"), [], Now));

        Assert.All(Enumerable.Range(0, 4), _ => Assert.Equal("b", Place(state, """{"Labels":{"noise":"low"}}""")));
    }

    private string Place(EngineTable state, string body = "{}", params EngineCondition[] conditions) =>
        state.Place(CreateTask(body), conditions, Now).Address;

    private string Reject(EngineTable state, string body, params EngineCondition[] conditions)
    {
        var error = Assert.Throws<EngineApiException>(() => state.Place(CreateTask(body), conditions, Now));
        Assert.Equal(503, error.Status);
        return error.Message;
    }

    private ClusterTask CreateTask(string body)
    {
        JsonNode json = JsonNode.Parse(body)!;
        return ContainerTasks.Create($"new-{++_created}", json, json["HostConfig"]);
    }

    private sealed class QuietEngines : IFilterPlugin
    {
        public string Name => "quiet-engines";

        public string? Filter(PlacementContext context, NodeInfo node) =>
            context.GetServiceLabel("noise") == "low" && node.Node.Description.Hostname != "node-2" ? "too loud" : null;
    }
}
