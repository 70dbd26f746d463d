// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Standalone.Images;
using Swarm.EngineApi.Standalone.Objects;
using Swarm.EngineApi.Standalone.Systems;
using static Swarm.EngineApi.Tests.Standalone.Samples;

namespace Swarm.EngineApi.Tests.Standalone;

/// <summary>Merges the responses of several engines.</summary>
public sealed class MergedListTests
{
    private const string OldClient = "Docker-Client/28.2.2 (linux)";

    [Fact]
    public void Containers_HaveTheNameOfTheirEngine_NewestFirst()
    {
        JsonArray all = ContainerList.Merge(
            [
                (Engine("node-1"), Parse("""[{"Names":["/web","/db/alias"],"Created":10},{"Names":["/old"],"Created":5}]""")),
                (Engine("node-2"), Parse("""[{"Names":["/db"],"Created":7}]""")),
            ],
            [],
            limit: 0,
            OldClient
        );

        Assert.Equal(["/node-1/web /node-1/db/alias", "/node-2/db", "/node-1/old"], all.Select(Names));
    }

    [Fact]
    public void Containers_WithLimit_AreTheNewestOfAllEngines()
    {
        JsonArray all = ContainerList.Merge(
            [(Engine("a"), Parse("""[{"Names":["/1"],"Created":1}]""")), (Engine("b"), Parse("""[{"Names":["/2"],"Created":2}]"""))],
            [],
            limit: 1,
            OldClient
        );

        Assert.Equal("/b/2", Names(Assert.Single(all)));
    }

    [Theory]
    [InlineData("Docker-Client/29.3.1 (linux)", "/node-1/web")]
    [InlineData("Docker-Client/29.4.0-rc.1 (linux)", "/node-1/web /web")]
    [InlineData("Docker-Client/30.0.0 (linux)", "/node-1/web /web")]
    [InlineData("Docker-Client/unknown-version (linux)", "/node-1/web")]
    [InlineData("docker-py/7.1.0", "/node-1/web")]
    public void Containers_ForClientsThatHideNamesWithSlashes_AlsoHaveTheShortName(string client, string names) =>
        Assert.Equal(
            names,
            Names(Assert.Single(ContainerList.Merge([(Engine("node-1"), Parse("""[{"Names":["/web"]}]"""))], [], 0, client)))
        );

    [Fact]
    public void Containers_OfAGoneEngine_AreShownAsSuch()
    {
        ContainerRecord container = Container("abc", "web", labels: """{"a":"b"}""");
        var found = new FoundContainer("tcp://node-1:2375", Engine("node-1"), IsReady: false, container);

        JsonNode? shown = Assert.Single(ContainerList.Merge([], [found], limit: 0, OldClient));

        Assert.Equal(
            ("/node-1/web", "Host Down", "sleep 100", "busybox"),
            (Names(shown), shown.GetText("Status"), shown.GetText("Command"), shown.GetText("Image"))
        );
        Assert.Equal(1769862600, shown.GetNumber("Created"));
        Assert.Equal("b", shown.GetLabels()["a"]);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("""{"name":["we"]}""", true)]
    [InlineData("""{"name":["^/web$"],"label":["a"],"status":["running"],"id":["ab"]}""", true)]
    [InlineData("""{"name":["db"]}""", false)]
    [InlineData("""{"label":["a=c"]}""", false)]
    [InlineData("""{"status":["exited"]}""", false)]
    [InlineData("""{"health":["healthy"]}""", false)]
    public void Containers_OfAGoneEngine_AreFiltered(string filters, bool expected)
    {
        var found = new FoundContainer("", Engine("node-1"), IsReady: false, Container("abc", "web", labels: """{"a":"b"}"""));

        Assert.Equal(expected, ContainerList.Matches(found, Filters.Parse(filters)));
    }

    [Fact]
    public void Ports_OnAllAddresses_GetTheAddressOfTheEngine()
    {
        EngineDetails engine = Engine("node-1") with { IpAddress = "10.0.0.1" };
        JsonNode list = Parse(
            """
            [{"Names":["/web"],"Ports":[
              {"IP":"0.0.0.0","PublicPort":80},{"IP":"::","PublicPort":80},{"IP":"127.0.0.1","PublicPort":81},{"PrivatePort":9}]}]
            """
        );
        JsonNode container = Parse("""{"NetworkSettings":{"Ports":{"80/tcp":[{"HostIp":"::","HostPort":"80"}],"9/tcp":null}}}""");

        JsonNode? merged = Assert.Single(ContainerList.Merge([(engine, list)], [], 0, OldClient));
        PublishedPorts.Change(container, engine.IpAddress);

        Assert.Equal(["10.0.0.1", "127.0.0.1", ""], merged.GetItems("Ports").Select(static p => p.GetText("IP")));
        Assert.Equal(
            """{"NetworkSettings":{"Ports":{"80/tcp":[{"HostIp":"10.0.0.1","HostPort":"80"}],"9/tcp":null}}}""",
            JsonFields.WriteText(container)
        );
    }

    [Fact]
    public void Images_OnSeveralEngines_AreListedOnceWithAllNames()
    {
        JsonArray all = ImageList.Merge([
            Parse("""[{"Id":"1","RepoTags":["a:1"],"Created":1,"Containers":-1},{"Id":"2","RepoTags":null,"Created":2}]"""),
            Parse("""[{"Id":"1","RepoTags":["a:1","b:1"],"Created":1,"Containers":2}]"""),
        ]);

        Assert.Equal(["2", "1"], all.Select(static i => i.GetText("Id")));
        Assert.Equal("""{"Id":"1","RepoTags":["a:1","b:1"],"Created":1,"Containers":2}""", JsonFields.WriteText(all[1]!));
    }

    [Fact]
    public void Networks_WithTheSameName_StartWithTheEngine_AndSharedOnesAreListedOnce()
    {
        const string Shared = """{"Name":"mesh","Scope":"global"}""";
        JsonArray all = ObjectList.Merge([
            (Engine("node-1"), Parse($$"""[{"Name":"bridge","Scope":"local"},{"Name":"shop","Scope":"local"},{{Shared}}]""").AsItems()),
            (Engine("node-2"), Parse($$"""[{"Name":"bridge","Scope":"local"},{{Shared}}]""").AsItems()),
        ]);

        Assert.Equal(["node-1/bridge", "shop", "mesh", "node-2/bridge"], all.Select(static n => n.GetText("Name")));
    }

    [Fact]
    public void Usage_OfSeveralEngines_IsAdded()
    {
        JsonObject all = ClusterUsage.Merge([
            (
                Engine("node-1"),
                Parse("""{"Size":5,"Images":[{"Id":"1"}],"Containers":[{"Names":["/web"]}],"Usage":{"Size":5},"Cache":null}""")
            ),
            (Engine("node-2"), Parse("""{"Size":7,"Images":null,"Containers":[{"Names":["/db"]}],"Usage":{"Size":7},"Cache":null}""")),
        ]);

        Assert.Equal(
            """{"Size":12,"Images":[{"Id":"1"}],"Containers":[{"Names":["/node-1/web"]},{"Names":["/node-2/db"]}],"""
                + "\""
                + """Usage":{"Size":12},"Cache":null}""",
            JsonFields.WriteText(all)
        );
    }

    [Fact]
    public void Info_AddsResources_AndListsEachEngine()
    {
        EngineStatus ready = new(
            "tcp://node-1:2375",
            EngineState.Ready,
            "",
            Engine("node-1", "storage=ssd"),
            ["running", "exited", "paused"],
            (1_500_000_000, 1L << 29)
        );
        EngineStatus gone = new("tcp://node-2:2375", EngineState.Gone, "no program listens", Engine("node-2"), ["running"], (0, 0));
        EngineStatus pending = new("tcp://node-3:2375", EngineState.Pending, "", null, [], (0, 0));

        JsonObject info = ClusterInfo.Merge("here", PlacementStrategy.BinPack, [Info("node-1"), Info("node-4")], [ready, gone, pending]);

        Assert.Equal(
            ("here", 8L, 8L << 30, 2L),
            (info.GetText("Name"), info.GetNumber("NCPU"), info.GetNumber("MemTotal"), info.GetNumber("Images"))
        );
        Assert.Equal("inactive", info["Swarm"].GetText("LocalNodeState"));
        Assert.Equal(
            (4, 2, 1, 1),
            (Number("Containers"), Number("ContainersRunning"), Number("ContainersPaused"), Number("ContainersStopped"))
        );
        string[] lines = [.. info.GetItems("SystemStatus").Select(static l => $"{l![0].AsText()}: {l[1].AsText()}")];
        Assert.Equal(
            [
                "Strategy: binpack",
                "Nodes: 3",
                " node-1: tcp://node-1:2375",
                "  └ ID: id-of-node-1",
                "  └ Status: Healthy",
                "  └ Containers: 3 (1 Running, 1 Paused, 1 Stopped)",
                "  └ Reserved CPUs: 1.5 / 4",
                "  └ Reserved Memory: 512 MiB / 4 GiB",
                "  └ Labels: kernelversion=6.1.0, operatingsystem=Debian GNU/Linux 13 (trixie), ostype=linux, storage=ssd, storagedriver=overlay2",
                "  └ ServerVersion: 28.5.2",
            ],
            lines.Take(10)
        );
        Assert.Equal(
            [" node-2: tcp://node-2:2375", "  └ ID: id-of-node-2", "  └ Status: Unhealthy", "  └ Error: no program listens"],
            lines.Skip(10).Take(4)
        );
        Assert.Equal([" (unknown): tcp://node-3:2375", "  └ ID: ", "  └ Status: Pending"], lines.TakeLast(3));

        int Number(string field) => info[field]!.GetValue<int>();
    }

    [Fact]
    public void Ports_PublishedOnlyOnIPv6_AreKept()
    {
        JsonArray ports = Parse("""[{"IP":"0.0.0.0","PrivatePort":80},{"IP":"::","PrivatePort":80},{"IP":"::","PrivatePort":81}]""")
            .AsArray();

        PublishedPorts.Change(ports, "IP", "10.0.0.1");

        Assert.Equal([80L, 81L], ports.Select(static p => p.GetNumber("PrivatePort")));
    }

    [Fact]
    public void Version_ListsEachEngine()
    {
        JsonObject version = ClusterVersion.Create([new EngineStatus("a", EngineState.Ready, "", Engine("node-1"), [], (0, 0))]);

        Assert.Equal(("1.51", "linux"), (version.GetText("ApiVersion"), version.GetText("Os")));
        Assert.Equal("28.5.2", Assert.Single(version.GetItems("Components")).GetText("Version"));
    }

    private static JsonNode Parse(string text) => JsonNode.Parse(text)!;

    private static string Names(JsonNode? container) => string.Join(' ', container.GetItems("Names").Select(static n => n.AsText()));
}
