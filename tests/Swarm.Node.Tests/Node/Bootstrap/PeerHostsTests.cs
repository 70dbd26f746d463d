// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Client;

namespace Swarm.Hosting.Tests;

/// <summary>Runs three hosts with the same peer list, using TLS and state directories.</summary>
[Level(TestLevel.Long)]
public sealed class PeerHostsTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly LogRecorder _log = new();
    private readonly string[] _peers =
    [
        .. Enumerable.Range(0, 3).Select(static _ => AddSwarmNodeTests.FreeAddress()).Order(StringComparer.Ordinal),
    ];

    public void Dispose()
    {
        _log.Dispose();
        _temporary.Dispose();
    }

    [Fact]
    public async Task ThreeHosts_CreateOneCluster_AndItsCreatorJoinsAgainAfterItLostItsDirectory()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using IHost creator = Build(0, "first"),
            second = Build(1, "second"),
            third = Build(2, "third");
        IHost[] hosts = [creator, second, third];
        SwarmNode[] nodes = [.. hosts.Select(NodeOf)];
        Task started = Task.WhenAll(hosts.Reverse().Select(host => host.StartAsync(cancel)));
        await WaitAsync("all nodes are ready", () => started.IsFaulted || (started.IsCompleted && nodes.All(static n => n.Status.IsReady)));
        await started;
        Assert.Single(nodes.Select(static n => n.ClusterId).Distinct());

        await WaitAsync("three managers vote", () => AreVoters(nodes));
        await nodes[0].Client.Clusters.UpdateAsync(nodes[0].ClusterId, static _ => { }, new KeyRotation { WorkerJoinToken = true }, cancel);
        await creator.StopAsync(cancel);

        using IHost returned = Build(0, "empty");
        await returned.StartAsync(cancel);
        SwarmNode again = NodeOf(returned);
        await WaitAsync("the node is healthy", () =>
            SwarmNodeHealthCheck.Check(again.Status, HealthStatus.Unhealthy).Status == HealthStatus.Healthy
        );
        Assert.Equal(NodeRole.Manager, again.Status.Role);
        await WaitAsync("the node is a manager again", () => again.Status.IsReady && AreVoters([again, nodes[1], nodes[2]]));

        Assert.Equal(nodes[1].ClusterId, again.ClusterId);
        Assert.NotEqual(nodes[0].NodeId, again.NodeId);
        await Task.WhenAll(returned.StopAsync(cancel), second.StopAsync(cancel), third.StopAsync(cancel));
    }

    [Fact]
    public async Task TwoOfThree_LostTheirDirectories_NameTheOption_AndJoinTheForcedCluster()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        string cluster;
        using (
            IHost first = Build(0, "first"),
                second = Build(1, "kept"),
                third = Build(2, "third")
        )
        {
            await Task.WhenAll(first.StartAsync(cancel), second.StartAsync(cancel), third.StartAsync(cancel))
                .WaitAsync(TestLimits.Hang, cancel);
            await WaitAsync("three managers vote", () => AreVoters([NodeOf(first), NodeOf(second), NodeOf(third)]));
            cluster = NodeOf(second).ClusterId;
            await Task.WhenAll(first.StopAsync(cancel), second.StopAsync(cancel), third.StopAsync(cancel));
        }

        using IHost one = Build(0, "empty-1"),
            three = Build(2, "empty-3");
        Task joined = Task.WhenAll(one.StartAsync(cancel), three.StartAsync(cancel));
        using (IHost alone = Build(1, "kept"))
        {
            Task started = alone.StartAsync(cancel);
            await WaitAsync("the manager logs the option", () =>
                _log.Lines.Any(static l =>
                    l.StartsWith("Warning: The cluster has had no leader", StringComparison.Ordinal) && NamesTheOption(l)
                )
            );
            await WaitAsync("the health check of an empty node names the option", () =>
                NamesTheOption(SwarmNodeHealthCheck.Check(NodeOf(one).Status, HealthStatus.Unhealthy).Description!)
            );
            await started.WaitAsync(TestLimits.Hang, cancel);
            await alone.StopAsync(cancel);
        }

        using IHost forced = Build(1, "kept", forcesNewCluster: true);
        await Task.WhenAll(forced.StartAsync(cancel), joined).WaitAsync(TestLimits.Hang, cancel);
        SwarmNode[] nodes = [NodeOf(one), NodeOf(forced), NodeOf(three)];
        await WaitAsync("three managers vote again", () => nodes.All(static n => n.Status.IsReady) && AreVoters(nodes));

        Assert.All(nodes, node => Assert.Equal(cluster, node.ClusterId));
        await Task.WhenAll(one.StopAsync(cancel), forced.StopAsync(cancel), three.StopAsync(cancel));

        static bool NamesTheOption(string text) => text.Contains("swarmctl cluster recover", StringComparison.Ordinal);
    }

    // ManagerCountMachineTests uses virtual time to verify that the drained node is not promoted later either.
    [Fact]
    public async Task Machine_IsRemoved_TheOthersContinueWithTheOldAndTheNewList()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using (
            IHost leaving = Build(0, "first"),
                second = Build(1, "second"),
                third = Build(2, "third")
        )
        {
            await Task.WhenAll(leaving.StartAsync(cancel), second.StartAsync(cancel), third.StartAsync(cancel))
                .WaitAsync(TestLimits.Hang, cancel);
            SwarmNode[] nodes = [NodeOf(leaving), NodeOf(second), NodeOf(third)];
            await WaitAsync("three managers vote", () => AreVoters(nodes));
            NodeOperations operations = nodes[1].Client.Nodes;

            await operations.UpdateAsync(nodes[0].NodeId, static spec => spec.Availability = NodeSpec.Types.Availability.Drain, cancel);
            await operations.UpdateAsync(nodes[0].NodeId, static spec => spec.DesiredRole = NodeRole.Worker, cancel);
            await WaitAsync("the node is a worker", () => nodes[0].Role == NodeRole.Worker && AreVoters(nodes[1..]));
            await operations.RemoveAsync(nodes[0].NodeId, force: true, cancel);
            await leaving.StopAsync(cancel);

            await ContinuesAsync(nodes[1..], "removed");
            await Task.WhenAll(second.StopAsync(cancel), third.StopAsync(cancel));
        }

        // A deployment rolls out the new list one node at a time.
        foreach (string[] list in new[] { _peers, _peers[1..] })
        {
            using IHost second = Build(1, "second", _peers[1..]),
                third = Build(2, "third", list);
            await Task.WhenAll(second.StartAsync(cancel), third.StartAsync(cancel)).WaitAsync(TestLimits.Hang, cancel);
            await ContinuesAsync([NodeOf(second), NodeOf(third)], $"peers-{list.Length}");
            await Task.WhenAll(second.StopAsync(cancel), third.StopAsync(cancel));
        }

        async Task ContinuesAsync(SwarmNode[] nodes, string step)
        {
            // Two managers tolerate no more failures than one, so either may give up its vote when it stops.
            await WaitAsync("both nodes are ready, and their managers vote", () =>
                nodes.All(static n => n.Status.IsReady) && AreVoters([.. nodes.Where(static n => n.Role == NodeRole.Manager)])
            );
            await nodes[0].Client.Nodes.UpdateAsync(nodes[1].NodeId, spec => (spec.Annotations ??= new()).Labels["step"] = step, cancel);
            Assert.Equal(
                nodes.Select(static n => n.NodeId).Order(StringComparer.Ordinal),
                (await nodes[1].Client.Nodes.ListAsync(cancellationToken: cancel)).Select(static n => n.Id).Order(StringComparer.Ordinal)
            );
        }
    }

    private static bool AreVoters(SwarmNode[] nodes) =>
        nodes.All(node =>
            node.Manager?.ManagerStatuses.Members is { } members
            && members
                .Where(static m => !m.IsLearner)
                .Select(static m => m.NodeId)
                .ToHashSet()
                .SetEquals(nodes.Select(static n => n.NodeId))
        );

    private static SwarmNode NodeOf(IHost host) => host.Services.GetRequiredService<SwarmNode>();

    private Task WaitAsync(string what, Func<bool> holds) =>
        Eventually.TrueAsync(holds, () => string.Join('\n', _log.Lines.TakeLast(60)), what);

    private IHost Build(int peer, string directory, string[]? peers = null, bool forcesNewCluster = false)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders().AddProvider(_log);
        builder
            .Services.AddFixedIds()
            .AddSwarmNode(node =>
            {
                node.Peers = peers ?? _peers;
                node.Secret = PeersTests.Secret;
                node.Addresses.Listen = _peers[peer];
                node.StateDirectory = _temporary.At(directory);
                node.Recovery.ForceNewCluster = forcesNewCluster;
            })
            .UseInProcessExecutor(static _ => { });
        return builder.Build();
    }
}
