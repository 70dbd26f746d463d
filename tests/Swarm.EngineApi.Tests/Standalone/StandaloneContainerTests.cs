// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.Api;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Tests.Standalone.Support;
using Swarm.Scheduler;

namespace Swarm.EngineApi.Tests.Standalone;

/// <summary>Sends container requests to several engines that are presented as one.</summary>
public sealed class StandaloneContainerTests
{
    [Fact]
    public async Task Containers_OfAllEngines_AreUsedByTheirNames()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        string web = await app.CreateAsync("web");
        await app.CreateAsync("db");

        Assert.All(app.Engines, static engine => Assert.Single(engine.Containers));
        string engine = app.Engines.Single(e => e.Containers.ContainsKey(web)).Name;
        foreach (string reference in (string[])["web", $"{engine}/web", $"{engine}%2Fweb", web, web[..4]])
        {
            Assert.Equal((200, $"/web on {engine}"), await app.GetAsync($"/v1.50/containers/{reference}/logs"));
            Assert.Equal(204, (await app.PostAsync($"/containers/{reference}/start")).Status);
            JsonNode inspected = await app.GetJsonAsync($"/containers/{reference}/json");
            Assert.Equal(("/web", engine), (inspected.GetText("Name"), inspected["Node"].GetText("Name")));
        }

        Assert.Equal([$"/{engine}/web"], await ListAsync(app, ""));
        Assert.Equal(2, (await ListAsync(app, "?all=1")).Length);
        string filter = Uri.EscapeDataString($$$"""{"node":{"{{{engine}}}":true}}""");
        Assert.Equal([$"/{engine}/web"], await ListAsync(app, $"?all=1&filters={filter}"));
        (int status, string error) = await app.GetAsync("/containers/nothing/logs");
        Assert.Equal((404, "No such container: nothing"), (status, JsonNode.Parse(error).GetText("message")));
    }

    [Fact]
    public async Task Name_IsUniqueInTheCluster_AndFreeAfterTheRemoval()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        string id = await app.CreateAsync("web");
        string other = await app.CreateAsync("db");

        (int created, string text) = await app.PostAsync("/containers/create?name=web", """{"Image":"busybox"}""");
        (int renamed, _) = await app.PostAsync("/containers/db/rename?name=web");

        Assert.Equal((409, 409), (created, renamed));
        Assert.StartsWith(
            $"Conflict. The container name \"/web\" is already in use by container \"{id}\"",
            JsonNode.Parse(text).GetText("message"),
            StringComparison.Ordinal
        );

        Assert.Equal(204, (await app.SendAsync(HttpMethod.Delete, "/containers/web?force=1")).Status);
        Assert.Equal(204, (await app.PostAsync("/containers/db/rename?name=web")).Status);
        Assert.Equal(other, (await app.GetJsonAsync("/containers/web/json")).GetText("Id"));
        await app.CreateAsync("db");
    }

    [Fact]
    public async Task Name_SelectedByTwoEngines_IsChanged()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);

        // Every engine picks the same name for its first container.
        await app.CreateAsync("");
        string second = await app.CreateAsync("");

        string[] names = [.. app.Engines.SelectMany(static e => e.Containers.Values).Select(static c => c.GetText("Name")).Order()];
        Assert.Equal(["/eager_tesla", $"/eager_tesla_{second[..6]}"], names);
    }

    [Fact]
    public async Task CreateAndRename_EngineCannotDescribeTheContainerAfterwards_Succeed()
    {
        // Create the first container before startup, so that no earlier event is read late.
        var first = new FakeEngine("node-1");
        string web = first.Create("web");
        await using StandaloneApp app = await StandaloneApp.StartAsync([first, new FakeEngine("node-2")]);
        Array.ForEach(app.Engines, static engine => engine.Rejects = static path => path.EndsWith("/json", StringComparison.Ordinal));

        (int renamed, _) = await app.PostAsync("/containers/web/rename?name=api");
        string db = await app.CreateAsync("node-2/db");

        Assert.Equal(204, renamed);
        Assert.Equal(("/api", "/db"), (app.Engines[0].Containers[web].GetText("Name"), app.Engines[1].Containers[db].GetText("Name")));
        Array.ForEach(app.Engines, static engine => engine.Rejects = null);
        foreach (string name in (string[])["api", "db"])
        {
            await Eventually.TrueAsync("the logs respond", async () => (await app.GetAsync($"/containers/{name}/logs")).Status == 200);
        }
    }

    [Fact]
    public async Task Constraint_SelectsTheEngine_AndIsNoVariableOfTheContainer()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync([new FakeEngine("node-1"), new FakeEngine("node-2", "storage=ssd")]);

        for (int i = 0; i < 3; i++)
        {
            await app.CreateAsync($"db{i}", """{"Image":"busybox","Env":["A=1","constraint:storage==ssd"]}""");
        }

        await app.CreateAsync("node-2/web");
        Assert.Equal(4, app.Engines[1].Containers.Count);
        JsonNode config = (await app.GetJsonAsync("/containers/db0/json"))["Config"]!;
        Assert.Equal("""["A=1"]""", config["Env"]!.ToJsonString());
        Assert.Equal("""["storage==ssd"]""", config["Labels"].GetText("com.docker.swarm.constraints"));
        (int status, string error) = await app.PostAsync(
            "/containers/create",
            """{"Image":"busybox","Env":["constraint:storage==tape"]}"""
        );
        Assert.Equal(503, status);
        Assert.Contains("none satisfies", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Affinity_ToContainersAndImages_SelectsTheEngine()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 3);
        app.Engines[2].Images["redis:7"] = "sha256:7";
        await app.CreateAsync("node-2/web");

        await app.CreateAsync("log", """{"Image":"busybox","Env":["affinity:container==web"]}""");
        await app.CreateAsync("cache", """{"Image":"redis:7","Env":["affinity:image==redis"]}""");
        await app.CreateAsync("proxy", """{"Image":"busybox","HostConfig":{"NetworkMode":"container:node-2/web"}}""");

        Assert.Equal([0, 3, 1], app.Engines.Select(static e => e.Containers.Count));
        string web = (await app.GetJsonAsync("/containers/web/json")).GetText("Id");
        Assert.Equal($"container:{web}", (await app.GetJsonAsync("/containers/proxy/json"))["HostConfig"].GetText("NetworkMode"));
    }

    [Fact]
    public async Task PlacementPlugins_OfServices_SelectAndClaimForContainers()
    {
        const string Body = """{"Image":"busybox","Env":["A=1"]}""";
        await using StandaloneApp app = await StandaloneApp.StartAsync(
            [new FakeEngine("node-1"), new FakeEngine("node-2", "seats=s1 s2")],
            static options => options.Placement = new PlacementOptions().WithPlugins([new Seats()])
        );

        await app.CreateAsync("one", Body);
        await app.CreateAsync("two", Body);
        (int status, string error) = await app.PostAsync("/containers/create", Body);

        Assert.Equal("""["A=1","DOCKER_RESOURCE_SEAT=s1"]""", await GetVariablesAsync("one"));
        Assert.Equal("""["A=1","DOCKER_RESOURCE_SEAT=s2"]""", await GetVariablesAsync("two"));
        Assert.Equal(503, status);
        Assert.Contains("no free seat", error, StringComparison.Ordinal);

        // An event for the previous container can arrive late.
        Assert.Equal(204, (await app.SendAsync(HttpMethod.Delete, "/containers/one")).Status);
        await Eventually.TrueAsync("the seat is free", async () =>
            (await app.PostAsync("/containers/create?name=three", Body)).Status == 201
        );
        Assert.Equal("""["A=1","DOCKER_RESOURCE_SEAT=s1"]""", await GetVariablesAsync("three"));

        async Task<string> GetVariablesAsync(string name) =>
            (await app.GetJsonAsync($"/containers/{name}/json"))["Config"]!["Env"]!.ToJsonString();
    }

    [Fact]
    public async Task Exec_ReachesTheEngineOfTheContainer()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 3);

        Assert.Equal((200, "output from node-2"), await app.PostAsync("/v1.50/exec/2abc/start"));
        Assert.Equal(404, (await app.PostAsync("/exec/9abc/start")).Status);
    }

    [Fact]
    public async Task Engine_ThatIsGone_IsShown_AndReturnsByItself()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);
        FakeEngine first = app.Engines[0];
        FakeEngine second = app.Engines[1];
        await app.CreateAsync("node-1/web");
        await app.CreateAsync("node-2/db");

        await second.StopAsync();
        await app.WaitAsync(second, EngineState.Gone);

        JsonArray all = (await app.GetJsonAsync("/containers/json?all=1")).AsArray();
        Assert.Equal("Host Down", all.Single(static c => c!["Names"]![0].AsText() == "/node-2/db").GetText("Status"));
        (int status, string error) = await app.GetAsync("/containers/db/logs");
        Assert.Equal(503, status);
        Assert.Contains("the engine hosting container node-2/db is not responding", error, StringComparison.Ordinal);
        Assert.Contains("Unhealthy", (await app.GetAsync("/info")).Body, StringComparison.Ordinal);
        await app.CreateAsync("new");
        Assert.Equal(2, first.Containers.Count);

        // A container changes while the engine is disconnected.
        second.Containers.Values.Single()["Name"] = "/renamed";
        await second.StartAsync();
        await app.WaitAsync(second, EngineState.Ready);

        Assert.Equal((200, "/renamed on node-2"), await app.GetAsync("/containers/renamed/logs"));
        Assert.DoesNotContain("Unhealthy", (await app.GetAsync("/info")).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AllEngines_Gone_EachListSaysWhy()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 1);
        await app.Engines[0].StopAsync();
        await app.WaitAsync(app.Engines[0], EngineState.Gone);

        (int status, string error) = await app.GetAsync("/containers/json");

        Assert.Equal(503, status);
        Assert.StartsWith(
            $"No Docker Engine is responding. {app.Engines[0].Address.OriginalString}: ",
            JsonNode.Parse(error).GetText("message"),
            StringComparison.Ordinal
        );
        Assert.Equal(200, (await app.GetAsync("/_ping")).Status);
        Assert.Equal(200, (await app.GetAsync("/info")).Status);
    }

    [Fact]
    public async Task Engine_WithTheNameOfAnotherOne_IsNotUsed()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync([new FakeEngine("node-1"), new FakeEngine("node-1")]);

        string info = (await app.GetAsync("/info")).Body;

        Assert.Contains("has the same", info, StringComparison.Ordinal);
        Assert.Single(app.Cluster.GetReady());
    }

    [Fact]
    public async Task Engine_ThatRejectsTheRequestForEvents_IsShown_AndReturnsByItself()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync([
            new FakeEngine("node-1"),
            new FakeEngine("node-2") { Rejects = static path => path == "/events" },
        ]);

        Assert.Equal("node-1", Assert.Single(app.Cluster.GetReady()).Details!.Name);
        Assert.Contains("rejected by the test", (await app.GetAsync("/info")).Body, StringComparison.Ordinal);

        app.Engines[1].Rejects = null;
        await app.WaitAsync(app.Engines[1], EngineState.Ready);
    }

    [Fact]
    public async Task Container_OfAnotherClient_IsFoundImmediately()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 2);

        app.Engines[1].Create("web");

        Assert.Equal((200, "/web on node-2"), await app.GetAsync("/containers/web/logs"));
    }

    [Fact]
    public async Task OldEngine_GetsRequestsWithItsOwnVersion()
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync([
            new FakeEngine("node-1") { ApiVersion = "1.41" },
            new FakeEngine("node-2"),
        ]);

        await app.GetJsonAsync("/v1.50/images/json");

        Assert.Contains("GET /v1.41/images/json", app.Engines[0].Requests);
        Assert.Contains("GET /v1.50/images/json", app.Engines[1].Requests);
    }

    [Theory]
    [InlineData("GET", "/services/web")]
    [InlineData("POST", "/swarm/init")]
    [InlineData("GET", "/plugins/x/json")]
    public async Task Request_ForTheSwarm_IsNotSupported(string method, string path)
    {
        await using StandaloneApp app = await StandaloneApp.StartAsync(engines: 1);

        (int status, string error) = await app.SendAsync(new HttpMethod(method), path);

        Assert.Equal(501, status);
        Assert.StartsWith($"{method} {path} is not supported", JsonNode.Parse(error).GetText("message"), StringComparison.Ordinal);
    }

    private static async Task<string[]> ListAsync(StandaloneApp app, string query) =>
        [.. (await app.GetJsonAsync("/v1.50/containers/json" + query)).AsArray().Select(static c => c!["Names"]![0].AsText())];

    // Each container needs a seat. The engines list their seats in labels.
    private sealed class Seats : IFilterPlugin, IReservePlugin
    {
        public string Name => "seats";

        public string? Filter(PlacementContext context, NodeInfo node) => FindSeat(node) is null ? "no free seat" : null;

        public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node) =>
            [PlacementReservation.Named("seat", FindSeat(node)!)];

        private static string? FindSeat(NodeInfo node) =>
            (node.GetLabel("seats") ?? "")
                .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .FirstOrDefault(seat => !node.IsReserved("seat", seat));
    }
}
