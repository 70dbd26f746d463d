// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Objects;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Networks;

public sealed class NetworkRoutesTests : IAsyncLifetime
{
    private readonly EngineCluster _cluster = new();

    private EngineApp App => _cluster.App;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Overlay_CreatedAndRemoved_HasDockersResponses()
    {
        EngineResponse created = await CreateAsync(
            """
            {"Name":"net1","Driver":"overlay","Attachable":true,
            "IPAM":{"Driver":"default","Options":{"foo":"bar"},"Config":[{"Subnet":"10.90.0.0/24"}]},
            "Options":{"com.docker.network.driver.mtu":"1400"},"Labels":{"a":"b"}}
            """
        );
        string id = created.Json.GetProperty("Id").GetString()!;
        await WaitForAddressesAsync("net1");
        JsonElement network = (await App.GetAsync("/v1.50/networks/net1?scope=swarm")).Json;
        EngineResponse removed = await App.SendAsync(HttpMethod.Delete, $"/networks/{id}");

        Assert.Equal((201, $$"""{"Id":"{{id}}","Warning":""}""" + "\n"), (created.Status, created.Body));
        Assert.Equal(
            """{"com.docker.network.ipam.serial":"true","foo":"bar"}""",
            network.GetProperty("IPAM").GetProperty("Options").GetRawText()
        );
        Assert.Equal(
            """[{"Subnet":"10.90.0.0/24","Gateway":"10.90.0.1"}]""",
            network.GetProperty("IPAM").GetProperty("Config").GetRawText()
        );
        Assert.Equal("1400", network.GetProperty("Options").GetProperty("com.docker.network.driver.mtu").GetString());
        Assert.Equal(("swarm", "overlay"), (network.GetProperty("Scope").GetString(), network.GetProperty("Driver").GetString()));
        Assert.Equal("""{"a":"b"}""", network.GetProperty("Labels").GetRawText());
        Assert.Equal((204, ""), (removed.Status, removed.Body));
    }

    [Fact]
    public async Task List_BothSides_AreMergedAndFiltered()
    {
        string id = (await CreateAsync("""{"Name":"merged","Driver":"overlay"}""")).Json.GetProperty("Id").GetString()!;
        _cluster.Engine.Objects["/networks"] = $$$"""
            [{"Name":"bridge","Id":"e1","Labels":{}},{"Name":"merged","Id":"e2","Labels":{"swarm.ext.v1.network.id":"{{{id}}}"}}]
            """;

        JsonElement[] all = [.. (await App.GetAsync("/networks")).Json.EnumerateArray()];
        JsonElement matching = (await App.GetAsync("/networks" + EngineCluster.Filters("""{"name":["^mer"],"scope":["swarm"]}"""))).Json;

        // The list omits the engine network through which containers join the cluster network.
        Assert.Single(all, static n => GetName(n) == "merged");
        Assert.Single(all, static n => GetName(n) == "bridge");
        Assert.Equal(("bridge", "e1"), (GetName(all[^1]), all[^1].GetProperty("Id").GetString()));
        Assert.Contains("ingress", all.Select(GetName));
        Assert.DoesNotContain("host", all.Select(GetName));
        Assert.Equal("merged", Assert.Single(matching.EnumerateArray().Select(GetName)));
    }

    [Theory]
    [InlineData("back", false)]
    [InlineData("ingress", true)]
    public async Task Get_IdThatAContainerShows_HasTheScopeOfTheCluster(string name, bool isIngress)
    {
        _cluster.Engine.Objects["/networks/e7"] = $$$"""
            {"Name":"{{{name}}}","Id":"e7","Scope":"local","Driver":"swarm-1","Ingress":false,"Labels":{"swarm.ext.v1.network.id":"n7"},"Containers":{}}
            """;

        JsonElement network = (await App.GetAsync("/v1.41/networks/e7")).Json;

        Assert.Equal(
            (name, "swarm", "overlay", isIngress),
            (
                GetName(network),
                network.GetProperty("Scope").GetString(),
                network.GetProperty("Driver").GetString(),
                network.GetProperty("Ingress").GetBoolean()
            )
        );
    }

    [Fact]
    public async Task Network_OnANodeThatIsNoManager_HasTheScopeAndDriverOfTheCluster()
    {
        const string Back = """{"Name":"back","Id":"e1","Scope":"local","Driver":"swarm-1","Labels":{"swarm.ext.v1.network.id":"n1"}}""";
        await using var kit = new EngineKit();
        var engine = new FixedEngine();
        engine.Objects["/networks/e1"] = engine.Objects["/networks/back"] = Back;
        engine.Objects["/networks"] = $$$"""
            [{{{Back}}},{"Name":"bridge","Id":"e2","Scope":"local","Driver":"bridge"},
            {"Name":"lan","Id":"e3","Scope":"local","Driver":"macvlan","Labels":{"swarm.ext.v1.network.id":"n3"}}]
            """;
        EngineApp app = await kit.StartAsync(configure: services => services.AddSingleton<INodeEngine>(engine));
        static string Describe(JsonElement n) => $"{GetName(n)} {n.GetProperty("Scope")} {n.GetProperty("Driver")}";
        async Task<string[]> ListAsync(string filters) =>
            [.. (await app.GetAsync("/networks" + EngineCluster.Filters(filters))).Json.EnumerateArray().Select(Describe)];

        Assert.Equal(["back swarm overlay", "bridge local bridge", "lan swarm macvlan"], await ListAsync("{}"));
        Assert.Equal(["back swarm overlay"], await ListAsync("""{"driver":["overlay"],"scope":["swarm"]}"""));
        Assert.Equal(["bridge local bridge"], await ListAsync("""{"scope":["local"]}"""));
        foreach (string reference in (string[])["back", "back?scope=swarm", "n1"])
        {
            Assert.Equal("back swarm overlay", Describe((await app.GetAsync($"/networks/{reference}")).Json));
        }
    }

    [Fact]
    public async Task Get_NetworkWithContainers_ShowsThemAndItsServices()
    {
        string id = (await CreateAsync("""{"Name":"busy","Driver":"overlay"}""")).Json.GetProperty("Id").GetString()!;
        string service = (
            await App.PostAsync(
                "/services/create",
                """{"Name":"user","TaskTemplate":{"ContainerSpec":{"Image":"nginx"},"Networks":[{"Target":"busy"}]}}"""
            )
        )
            .Json.GetProperty("ID")
            .GetString()!;
        _cluster.Engine.Objects["/networks"] = $$$"""
            [{"Name":"busy-swarm-1","Id":"e3","Labels":{"swarm.ext.v1.network.id":"{{{id}}}"}},
             {"Name":"busy","Id":"e4","Labels":{"swarm.ext.v1.network.id":"{{{id}}}"}}]
            """;
        _cluster.Engine.Objects["/networks/e3"] = """{"Containers":{"c1":{"Name":"user.1"}}}""";
        _cluster.Engine.Objects["/networks/e4"] = """{"Containers":{"c2":{"Name":"mine"}}}""";

        await EngineCluster.WaitAsync(App, static state => state.GetByName<Service>("user") is { Endpoint.VirtualIps.Count: > 0 });
        JsonElement network = (await App.GetAsync("/networks/busy?verbose=true&scope=swarm")).Json;
        _cluster.Engine.Objects["/networks/e3"] = _cluster.Engine.Objects["/networks/e4"] = """{"Containers":{}}""";
        JsonElement empty = (await App.GetAsync("/networks/busy")).Json;
        EngineResponse removed = await App.SendAsync(HttpMethod.Delete, "/networks/busy");

        Assert.Equal("""{"c1":{"Name":"user.1"},"c2":{"Name":"mine"}}""", network.GetProperty("Containers").GetRawText());
        Assert.Equal(JsonValueKind.Null, empty.GetProperty("Containers").ValueKind);
        JsonElement user = network.GetProperty("Services").GetProperty("user");
        Assert.StartsWith("10.", user.GetProperty("VIP").GetString(), StringComparison.Ordinal);
        Assert.Equal(
            (400, $"rpc error: code = FailedPrecondition desc = network {id} is in use by service {service}"),
            (removed.Status, removed.Error)
        );
    }

    [Fact]
    public async Task Request_ForANetworkOfTheEngine_IsForwarded()
    {
        _cluster.Engine.Objects["/networks"] = """[{"Name":"mine","Id":"e4"}]""";

        foreach (
            EngineResponse response in (EngineResponse[])
                [
                    await App.GetAsync("/networks/mine"),
                    await App.GetAsync("/networks/host"),
                    await App.SendAsync(HttpMethod.Delete, "/networks/mine"),
                    await CreateAsync("""{"Name":"other","Driver":"bridge"}"""),
                    await App.PostAsync("/networks/mine/connect", """{"Container":"c1"}"""),
                ]
        )
        {
            Assert.Equal(FixedEngine.Response, response.Json.GetString());
        }
    }

    [Fact]
    public async Task Prune_RemovesUnusedNetworksOfBothSides_ButNotThoseForContainersOfTheCluster()
    {
        await CreateAsync("""{"Name":"old","Driver":"overlay","Labels":{"prune":"yes"}}""");
        await CreateAsync("""{"Name":"kept","Driver":"overlay","Labels":{"prune":"no"}}""");
        await CreateAsync("""{"Name":"active","Driver":"overlay","Labels":{"prune":"yes"}}""");
        await App.PostAsync(
            "/services/create",
            """{"Name":"pruner","TaskTemplate":{"ContainerSpec":{"Image":"nginx"},"Networks":[{"Target":"active"}]}}"""
        );
        _cluster.Engine.Objects["POST /networks/prune"] = """{"NetworksDeleted":["mine"]}""";
        _cluster.Engine.Changes.Clear();

        EngineResponse response = await App.SendAsync(
            HttpMethod.Post,
            "/networks/prune" + EngineCluster.Filters("""{"label":["prune=yes"]}""")
        );

        Assert.Equal("""{"NetworksDeleted":["old","mine"]}""" + "\n", response.Body);
        Assert.Equal(
            "/networks/prune" + EngineCluster.Filters("""{"label":["prune=yes"],"label!":["swarm.ext.v1.network.id"]}"""),
            Assert.Single(_cluster.Engine.Changes).Trim()
        );
        Assert.Equal(
            (200, 404),
            ((await App.GetAsync("/networks/kept?scope=swarm")).Status, (await App.GetAsync("/networks/old?scope=swarm")).Status)
        );
    }

    // Engines only keep networks that have all of these labels, so adding a label would prune networks that the user wants to keep.
    [Fact]
    public async Task Prune_KeepsALabel_TheEngineGetsOnlyThisLabel()
    {
        string path = "/networks/prune" + EngineCluster.Filters("""{"label":["none"],"label!":["keep"]}""");
        _cluster.Engine.Changes.Clear();

        await App.SendAsync(HttpMethod.Post, path);

        Assert.Equal(path, Assert.Single(_cluster.Engine.Changes).Trim());
    }

    [Fact]
    public async Task Container_InANetworkOfTheCluster_CanUseItsId()
    {
        string id = (await CreateAsync("""{"Name":"joined","Driver":"overlay","Attachable":true}""")).Json.GetProperty("Id").GetString()!;
        _cluster.Engine.Objects["/networks"] =
            $$$"""[{"Name":"joined-swarm-1","Id":"e8","Labels":{"swarm.ext.v1.network.id":"{{{id}}}"}}]""";
        _cluster.Engine.Objects["/containers/new/json"] =
            """{"State":{"Running":false},"NetworkSettings":{"Networks":{"joined-swarm-1":{}}}}""";
        _cluster.Engine.Changes.Clear();

        await App.PostAsync(
            "/v1.41/containers/create",
            """{"HostConfig":{"NetworkMode":"ID"},"NetworkingConfig":{"EndpointsConfig":{"ID":{"Aliases":["a"]}}}}""".Replace(
                "ID",
                id,
                StringComparison.Ordinal
            )
        );
        await App.PostAsync(
            "/containers/create",
            """{"HostConfig":{"NetworkMode":"bridge"},"NetworkingConfig":{"EndpointsConfig":{"bridge":{},"ID":{}}}}""".Replace(
                "ID",
                id,
                StringComparison.Ordinal
            )
        );
        await App.PostAsync($"/v1.41/networks/{id}/connect", """{"Container":"new","EndpointConfig":{"Aliases":["b"]}}""");

        // An engine would ignore the alias, because the container is already on the network.
        Assert.Equal(
            [
                "/containers/create "
                    + """{"HostConfig":{"NetworkMode":"joined-swarm-1"},"NetworkingConfig":{"EndpointsConfig":{"joined-swarm-1":{"Aliases":["a"]}}}}""",
                "/containers/create "
                    + """{"HostConfig":{"NetworkMode":"bridge"},"NetworkingConfig":{"EndpointsConfig":{"bridge":{},"joined-swarm-1":{}}}}""",
                """/networks/joined-swarm-1/disconnect {"Container":"new"}""",
                """/networks/joined-swarm-1/connect {"Container":"new","EndpointConfig":{"Aliases":["b"]}}""",
            ],
            _cluster.Engine.Changes
        );
    }

    // Such a node only knows its engine's networks.
    [Fact]
    public async Task Container_OnANodeThatIsNoManager_FindsItsNetworkByTheNameFirst()
    {
        await using var kit = new EngineKit();
        var engine = new FixedEngine();
        engine.Objects["/networks"] = """
            [{"Name":"other","Id":"e1","Labels":{"swarm.ext.v1.network.id":"db3x"}},{"Name":"db","Id":"e2","Labels":{"swarm.ext.v1.network.id":"9k2m"}}]
            """;
        EngineApp app = await kit.StartAsync(configure: services => services.AddSingleton<INodeEngine>(engine));

        await app.PostAsync("/containers/create", """{"HostConfig":{"NetworkMode":"db"}}""");

        Assert.Equal("""/containers/create {"HostConfig":{"NetworkMode":"db"}}""", Assert.Single(engine.Changes));
    }

    [Theory]
    [InlineData("new", "db-swarm-n1")]
    [InlineData("old", "db")]
    public async Task Container_OnANodeThatIsNoManager_JoinsTheSuccessorOfARemovedNetwork(string secondId, string expected)
    {
        await using var kit = new EngineKit();
        var engine = new FixedEngine();
        engine.Objects["/networks"] = $$$"""
            [{"Name":"db","Driver":"swarm-n1","Created":"2026-01-01T10:00:00.123456789Z","Labels":{"swarm.ext.v1.network.id":"old"}},
            {"Name":"db-swarm-n1","Driver":"swarm-n1","Created":"2026-01-01T10:00:01Z","Labels":{"swarm.ext.v1.network.id":"{{{secondId}}}"}}]
            """;
        EngineApp app = await kit.StartAsync(configure: services => services.AddSingleton<INodeEngine>(engine));

        await app.PostAsync("/containers/create", """{"HostConfig":{"NetworkMode":"db"}}""");

        Assert.Equal($$$"""/containers/create {"HostConfig":{"NetworkMode":"{{{expected}}}"}}""", Assert.Single(engine.Changes));
    }

    [Fact]
    public async Task Container_InANetworkForTasks_HasDockersError()
    {
        await CreateAsync("""{"Name":"closed","Driver":"overlay"}""");
        await CreateAsync("""{"Name":"open","Driver":"overlay","Attachable":true}""");
        _cluster.Engine.Objects.Remove("/networks");
        const string Text =
            "Could not attach to network closed: rpc error: code = PermissionDenied desc = network closed not manually attachable";

        foreach (
            (EngineResponse response, bool isAccepted) in ((EngineResponse, bool)[])
                [
                    (await App.PostAsync("/containers/create", """{"HostConfig":{"NetworkMode":"closed"}}"""), false),
                    (
                        await App.PostAsync("/containers/create", """{"NetworkingConfig":{"EndpointsConfig":{"open":{},"closed":{}}}}"""),
                        false
                    ),
                    (await App.PostAsync("/networks/closed/connect", """{"Container":"c1"}"""), false),
                    (await App.PostAsync("/containers/create", """{"HostConfig":{"NetworkMode":"open"}}"""), true),
                    (await App.PostAsync("/containers/create", """{"HostConfig":{"NetworkMode":"bridge"}}"""), true),
                ]
        )
        {
            Assert.Equal(
                isAccepted ? (200, FixedEngine.Response) : (403, Text),
                (response.Status, isAccepted ? response.Json.GetString() : response.Error)
            );
        }
    }

    [Fact]
    public async Task Request_Invalid_HasDockersError()
    {
        await CreateAsync("""{"Name":"twice","Driver":"overlay"}""");
        _cluster.Engine.Objects["/networks"] = """[{"Name":"mine","Id":"e4"},{"Name":"twice","Id":"e5"}]""";
        static string Conflict(string name) => $"network with name {name} already exists";

        foreach (
            (EngineResponse response, int status, string text) in ((EngineResponse, int, string)[])
                [
                    (await CreateAsync("""{"Name":"twice","Driver":"overlay"}"""), 409, Conflict("twice")),
                    (await CreateAsync("""{"Name":"twice","Driver":"bridge"}"""), 409, Conflict("twice")),
                    (await CreateAsync("""{"Name":"mine","Driver":"overlay"}"""), 409, Conflict("mine")),
                    (
                        await CreateAsync("""{"Name":"default","Driver":"overlay"}"""),
                        403,
                        "operation is not permitted on predefined default network "
                    ),
                    (
                        await CreateAsync("""{"Name":"odd","Driver":"overlay","IPAM":{"Config":[{"Subnet":"10.91.0.1/24"}]}}"""),
                        400,
                        "invalid network config:\ninvalid subnet 10.91.0.1/24: it should be 10.91.0.0/24"
                    ),
                    (
                        await CreateAsync("""{"Name":"six","Driver":"overlay","EnableIPv4":false}"""),
                        400,
                        "IPv4 cannot be disabled in a Swarm scoped network"
                    ),
                    (await App.GetAsync("/networks/nosuchnet?scope=swarm"), 404, "network nosuchnet not found"),
                    (await App.GetAsync("/networks/twice"), 400, "2 matches found based on name: network twice is ambiguous"),
                    (
                        await App.GetAsync("/networks/x?verbose=maybe"),
                        400,
                        "invalid value for verbose: maybe: strconv.ParseBool: parsing \"maybe\": invalid syntax"
                    ),
                    (await App.GetAsync("/networks" + EngineCluster.Filters("""{"type":["x"]}""")), 500, "invalid filter: 'type'='x'"),
                    (await App.GetAsync("/networks" + EngineCluster.Filters("""{"bogus":["x"]}""")), 400, "invalid filter 'bogus'"),
                ]
        )
        {
            Assert.Equal((status, text), (response.Status, response.Error));
        }
    }

    [Fact]
    public async Task Node_WithoutAClusterOrEngine_HasDockersErrors()
    {
        await using var kit = new EngineKit();
        EngineApp idle = await kit.StartAsync(configure: static services =>
            services.Configure<DockerEngineApiOptions>(static o => o.Engine = null)
        );

        EngineResponse created = await idle.PostAsync("/networks/create", """{"Name":"nope","Driver":"overlay"}""");
        EngineResponse missing = await idle.GetAsync("/networks/web");

        Assert.Equal((403, NodeStates.NoSwarm), (created.Status, created.Error));
        Assert.Equal((404, "network web not found"), (missing.Status, missing.Error));
        Assert.Equal("[]\n", (await idle.GetAsync("/networks")).Body);
    }

    private static string GetName(JsonElement network) => network.GetProperty("Name").GetString()!;

    private Task WaitForAddressesAsync(string name) =>
        EngineCluster.WaitAsync(App, state => state.GetByName<Network>(name) is { Ipam.Configs.Count: > 0 });

    private Task<EngineResponse> CreateAsync(string json) => App.PostAsync("/networks/create", json);
}
