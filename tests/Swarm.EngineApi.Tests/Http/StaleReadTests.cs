// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.EngineApi.Tests.Clusters;
using Swarm.EngineApi.Tests.Support;

namespace Swarm.EngineApi.Tests.Http;

/// <summary>Reads the state of a cluster that has lost quorum.</summary>
[Level(TestLevel.Long)]
public sealed class StaleReadTests
{
    [Fact]
    public async Task Nodes_WithoutALeader_AreShownOnlyToClientsThatAllowStaleReads()
    {
        await using var kit = new EngineKit();
        EngineApp remaining = await kit.StartManagerAsync();
        EngineApp lost = await kit.StartAsync("node2");
        Assert.Equal(200, (await lost.JoinAsync(await remaining.GetTokenAsync("Manager"))).Status);
        EngineResponse before = await remaining.GetAsync("/nodes", "Cache-Control", "max-stale");
        Assert.DoesNotContain("Warning", before.Headers.Keys);

        await lost.Node.DisposeAsync();
        await Eventually.TrueAsync("the remaining manager knows no leader", () =>
            Task.FromResult(remaining.Node.Manager!.NoLeaderSince is not null)
        );
        EngineResponse nodes = await remaining.GetAsync("/nodes");

        Assert.Equal(200, nodes.Status);
        Assert.StartsWith("110 - ", nodes.Headers["Warning"], StringComparison.Ordinal);
        Assert.Contains("Age", nodes.Headers.Keys);
        Assert.Equal(2, nodes.Json.GetArrayLength());
        foreach (JsonElement node in nodes.Json.EnumerateArray())
        {
            Assert.Equal("unknown", node.GetProperty("Status").GetProperty("State").GetString());
        }

        // Other clients and all writes need the current state, as do clients that limit staleness.
        using var http = new HttpClient { Timeout = TestLimits.Hang };
        http.DefaultRequestHeaders.TryAddWithoutValidation("Cache-Control", "max-stale=30");
        using HttpResponseMessage strict = await http.GetAsync(new Uri(remaining.Address, "/nodes"), TestContext.Current.CancellationToken);
        Assert.Equal(500, (int)strict.StatusCode);
    }
}
