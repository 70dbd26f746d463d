// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Systems;
using Swarm.EngineApi.Tests.Forwarding;
using Swarm.EngineApi.Tests.Support;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Systems;

/// <summary>Reads a node's system information, with and without an engine.</summary>
public sealed class SystemRoutesTests : IAsyncDisposable
{
    private readonly EngineKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task Info_WithAnEngine_IsItsResponseWithTheStateOfTheCluster()
    {
        await using FakeEngine engine = FakeEngines.Create(static call =>
            call.JsonAsync("""{"ID":"1","Later":[1.50,"a&b"],"Swarm":{"LocalNodeState":"inactive"},"Name":"host","Warnings":null}""")
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        await app.Node.CreateClusterAsync(TestContext.Current.CancellationToken);

        EngineResponse info = await app.GetAsync("/v1.50/info");

        JsonElement swarm = info.Json.GetProperty("Swarm");
        Assert.Equal($$"""{"ID":"1","Later":[1.50,"a&b"],"Swarm":{{swarm}},"Name":"host","Warnings":null}""" + "\n", info.Body);
        Assert.Equal("active", swarm.GetProperty("LocalNodeState").GetString());
        Assert.True(swarm.GetProperty("ControlAvailable").GetBoolean());
        Assert.Equal(app.Node.NodeId, swarm.GetProperty("NodeID").GetString());
    }

    [Fact]
    public async Task Info_WithoutAnEngine_DescribesTheMachineAndSaysWhy()
    {
        EngineApp app = await _kit.StartAsync(configure: static services =>
            services.Configure<DockerEngineApiOptions>(static o => o.Engine = null)
        );

        JsonElement info = (await app.GetAsync("/info")).Json;

        Assert.Equal("inactive", info.GetProperty("Swarm").GetProperty("LocalNodeState").GetString());
        Assert.Equal(Environment.ProcessorCount, info.GetProperty("NCPU").GetInt32());
        Assert.Equal("WARNING: " + NoEngine.NotConfigured, Assert.Single(info.GetProperty("Warnings").EnumerateArray()).GetString());
    }

    [Fact]
    public void Info_EngineInAnotherSwarm_HasAWarning()
    {
        JsonElement engine = JsonElement.Parse("""{"Swarm":{"LocalNodeState":"active","NodeID":"other"},"Warnings":null}""");

        JsonElement info = JsonElement.Parse(
            JsonFields.Write(SystemInfo.Create(engine, new DockerSwarmInfo { NodeId = "own" }, problem: null)).Span
        );

        Assert.Equal("own", info.GetProperty("Swarm").GetProperty("NodeID").GetString());
        Assert.StartsWith(
            "WARNING: this node's Docker Engine belongs to another swarm",
            Assert.Single(info.GetProperty("Warnings").EnumerateArray()).GetString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Info_TwoManagers_HasDockersWarning()
    {
        JsonElement engine = JsonElement.Parse("""{"Swarm":null,"Warnings":["first"]}""");

        JsonElement info = JsonElement.Parse(
            JsonFields.Write(SystemInfo.Create(engine, new DockerSwarmInfo { Managers = 2 }, problem: null)).Span
        );
        JsonElement swarm = info.GetProperty("Swarm");

        string[] warnings = [.. info.GetProperty("Warnings").EnumerateArray().Select(static w => w.GetString()!)];
        Assert.Equal("first", warnings[0]);
        Assert.StartsWith(
            "WARNING: Running Swarm in a two-manager configuration. This configuration provides\n         no fault tolerance, and",
            warnings[1],
            StringComparison.Ordinal
        );
        Assert.Equal(warnings[1], Assert.Single(swarm.GetProperty("Warnings").EnumerateArray()).GetString());
    }

    [Fact]
    public async Task DiskUsage_VolumesOfTheClusterAndTheEngine_AreMerged()
    {
        await using FakeEngine engine = FakeEngines.Create(
            static call => call.JsonAsync("""{"LayersSize":5,"Volumes":[{"Name":"local1"}],"Later":[1.50]}"""),
            version: "1.51"
        );
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);
        await app.Node.CreateClusterAsync(TestContext.Current.CancellationToken);
        EngineResponse created = await app.PostAsync(
            "/volumes/create",
            """
            {"Name":"shared","Driver":"csi-nosuch","ClusterVolumeSpec":{"AccessMode":{"Scope":"multi","Sharing":"all","BlockVolume":{}},
            "AccessibilityRequirements":{},"CapacityRange":{"RequiredBytes":0,"LimitBytes":0},"Availability":"active"}}
            """
        );
        Assert.Equal(201, created.Status);

        JsonElement usage = (await app.GetAsync("/v1.50/system/df")).Json;
        JsonElement images = (await app.GetAsync("/v1.50/system/df?type=image")).Json;

        Assert.Equal("5", usage.GetProperty("LayersSize").GetRawText());
        Assert.Equal("[1.50]", usage.GetProperty("Later").GetRawText());
        JsonElement[] volumes = [.. usage.GetProperty("Volumes").EnumerateArray()];
        Assert.Equal(["local1", "shared"], volumes.Select(static v => v.GetProperty("Name").GetString()));
        Assert.Equal("""{"RefCount":0,"Size":0}""", volumes[1].GetProperty("UsageData").GetRawText());
        Assert.Equal(1, images.GetProperty("Volumes").GetArrayLength());
    }

    // The fake engine has version 20.10 and API 1.41.
    [Fact]
    public async Task Version_WithAnOlderEngine_HasTheVersionOfThisApi()
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.HangAsync());
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        JsonElement version = (await app.GetAsync("/version")).Json;

        Assert.Equal("20.10", version.GetProperty("Version").GetString());
        Assert.Equal("1.51", version.GetProperty("ApiVersion").GetString());
        Assert.Equal("1.24", version.GetProperty("MinAPIVersion").GetString());
        Assert.Equal("Swarm", version.GetProperty("Components")[0].GetProperty("Name").GetString());
    }

    [Fact]
    public void Version_OfTheEngineComponent_IsTheVersionOfThisApi()
    {
        JsonElement engine = JsonElement.Parse(
            """{"Components":[{"Name":"Engine","Version":"20.10","Details":{"ApiVersion":"1.41","Arch":"amd64"}}],"Version":"20.10"}"""
        );

        DockerVersion version = SystemVersion.Create(engine);

        Assert.Equal(["Engine", "Swarm"], version.Components!.Select(static c => c.Name));
        Assert.Equal(("1.51", "amd64"), (version.Components![0].Details!["ApiVersion"], version.Components[0].Details!["Arch"]));
    }

    [Fact]
    public void Version_WithoutAnEngine_HasAllValues()
    {
        DockerVersion version = SystemVersion.Create(engine: null);

        Assert.Equal(("linux", "1.51"), (version.Os, version.ApiVersion));
        Assert.NotEmpty(version.Version);
    }
}
