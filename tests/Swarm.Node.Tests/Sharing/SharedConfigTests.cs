// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Google.Protobuf;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Sharing;

/// <summary>Tests <c>AddSharedConfig</c>. The comments cite bug reports against other providers.</summary>
public sealed class SharedConfigTests
{
    private readonly ConcurrentQueue<string> _log = new();

    // dotnet/runtime#52485, microsoft/spring-cloud-azure#488
    [Fact]
    public async Task Config_IsCreatedAndUpdated_TheMonitorOfEachHostFiresOnce()
    {
        await using TestCluster cluster = await StartAsync();
        var seen = new ConcurrentQueue<string>();
        foreach (TestClusterNode node in cluster.Nodes)
        {
            node.Get<IOptionsMonitor<Flags>>().OnChange(flags => seen.Enqueue(flags.Color));
        }

        await SetAsync(cluster, "red");

        // This is the call that 'swarmctl config update' makes.
        await cluster.Client.Configs.CreateVersionAsync("flags", ByteString.CopyFromUtf8(Json("blue")));
        await cluster.SettleAsync();

        Assert.Equal(["red", "red", "blue", "blue"], seen);
    }

    // Azure/AppConfiguration-DotnetProvider#74
    [Fact]
    public async Task Config_IsMissing_IsHealthy_AndNeverReloads()
    {
        await using TestCluster cluster = await StartAsync();
        Microsoft.Extensions.Primitives.IChangeToken reload = cluster
            .Nodes[^1]
            .Get<ConfigurationManager>()
            .GetSection("Color")
            .GetReloadToken();

        await cluster.Client.Configs.ShareAsync("other", Json("red"));
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(1));

        Assert.False(reload.HasChanged);
        AssertAll(cluster, "local", HealthStatus.Healthy);
    }

    // wintoncode/Winton.Extensions.Configuration.Consul#128, Azure/AppConfiguration-DotnetProvider#18
    [Fact]
    public async Task ConfigOrValue_IsRemoved_TheOtherSourcesApply()
    {
        await using TestCluster cluster = await StartAsync();
        await SetAsync(cluster, "red");
        Config empty = await cluster.Client.Configs.ShareAsync("flags", "{}");
        await cluster.SettleAsync();
        AssertAll(cluster, "local", HealthStatus.Healthy);

        await cluster.Client.Configs.RemoveAsync(empty.Id);
        await cluster.SettleAsync();
        AssertAll(cluster, "red", HealthStatus.Healthy);

        await cluster.Client.Configs.RemoveAsync(cluster.State.All<Config>().Single().Id);
        await cluster.SettleAsync();
        AssertAll(cluster, "local", HealthStatus.Healthy);
    }

    // Azure/AppConfiguration#180, Azure/AppConfiguration#713
    [Theory]
    [InlineData("""{ "Color": "blue", """)]
    [InlineData("""{ "Color": "blue", "color": "green" }""")]
    [InlineData("""{ "Color": "\ud800" }""")]
    [InlineData("[1]")]
    public async Task Config_IsInvalid_KeepsTheValues_AndIsReported(string json)
    {
        await using TestCluster cluster = await StartAsync();
        await SetAsync(cluster, "red");

        await cluster.Client.Configs.ShareAsync("flags", json);
        await cluster.SettleAsync();

        AssertAll(cluster, "red", HealthStatus.Degraded);
        Assert.Equal(2, _log.Count(static line => line.Contains("flags is not a valid JSON object", StringComparison.Ordinal)));
        await SetAsync(cluster, "blue");
        AssertAll(cluster, "blue", HealthStatus.Healthy);
    }

    // wintoncode/Winton.Extensions.Configuration.Consul#73, Azure/AppConfiguration#718
    [Fact]
    public async Task Quorum_IsLost_TheValuesStay_AndReloadLater()
    {
        await using TestCluster cluster = await StartAsync(managers: 3);
        await SetAsync(cluster, "red");

        await cluster.LoseQuorumAsync();
        await cluster.RestartAsync(cluster.Nodes[^1]);
        Assert.All([cluster.Nodes[0], cluster.Nodes[^1]], static node => Assert.Equal("red", GetColor(node)));
        Assert.Contains(_log, static line => line.Contains("failed to read the config flags", StringComparison.Ordinal));

        await cluster.StartAsync(cluster.Nodes[1]);
        await cluster.StartAsync(cluster.Nodes[2]);
        await cluster.AdvanceAsync(TimeSpan.FromMinutes(1));
        await SetAsync(cluster, "blue");
        AssertAll(cluster, "blue", HealthStatus.Healthy);
    }

    [Fact]
    public async Task Validation_RejectsTheValues_IsReported_AndTheNextVersionLoads()
    {
        await using TestCluster cluster = await StartAsync();
        AssertAll(cluster, "local", HealthStatus.Healthy);

        await SetAsync(cluster, "");
        Assert.Contains("threw an exception", cluster.Nodes[^1].GetHealth().Description, StringComparison.Ordinal);

        await SetAsync(cluster, "blue");
        AssertAll(cluster, "blue", HealthStatus.Healthy);
    }

    [Fact]
    public async Task Config_LacksTheLabel_IsNotSent()
    {
        await using TestCluster cluster = await StartAsync();

        await cluster.Client.Configs.CreateAsync(
            new ConfigSpec
            {
                Annotations = new() { Name = "flags" },
                Data = ByteString.CopyFromUtf8(Json("red")),
            }
        );
        await cluster.SettleAsync();

        AssertAll(cluster, "local", HealthStatus.Degraded);
        Assert.Contains(DataVersion.SharedLabel, cluster.Nodes[^1].GetHealth().Description, StringComparison.Ordinal);
        Assert.Empty(Swarm.Manager.SharedObjects.GetConfig(cluster.State, "flags").Items);
    }

    [Fact]
    public async Task ManyVersions_TenStay_AndANewHostStartsWithTheLatest()
    {
        await using TestCluster cluster = await StartAsync();
        for (int i = 1; i <= 13; i++)
        {
            await SetAsync(cluster, $"{i}");
        }

        TestClusterNode added = await cluster.AddWorkerAsync();
        ((IConfigurationRoot)added.Get<ConfigurationManager>()).Reload();

        Assert.Equal("13", GetColor(added));
        Assert.Equal(10, cluster.State.Count<Config>());
    }

    private static string Json(string color) => $$"""{ "Color": "{{color}}" }""";

    private static string GetColor(TestClusterNode node) => node.Get<IOptionsMonitor<Flags>>().CurrentValue.Color;

    private static void AssertAll(TestCluster cluster, string color, HealthStatus health) =>
        Assert.All(cluster.Nodes, node => Assert.Equal((color, health), (GetColor(node), node.GetHealth().Status)));

    private static async Task SetAsync(TestCluster cluster, string color)
    {
        await cluster.Client.Configs.ShareAsync("flags", Json(color));
        await cluster.SettleAsync();
    }

    private Task<TestCluster> StartAsync(int managers = 1) =>
        SharingCluster.StartAsync(
            managers,
            static node =>
            {
                var configuration = new ConfigurationManager();
                configuration.AddInMemoryCollection([new("Color", "local")]);
                node.AddSharedConfig("flags", configuration);
                node.Services.AddSingleton(configuration).AddOptions<Flags>().Bind(configuration).Validate(static f => f.Color.Length > 0);
            },
            _log
        );

    private sealed class Flags
    {
        public string Color { get; set; } = "";
    }
}
