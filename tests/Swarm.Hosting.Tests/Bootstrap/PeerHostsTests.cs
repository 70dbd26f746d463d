// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

/// <summary>Runs three hosts with the same peers, with TLS and with directories.</summary>
public sealed class PeerHostsTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly NodeKit _log = new();
    private readonly string[] _peers = [.. Enumerable.Range(0, 3).Select(static _ => AddSwarmNodeTests.FreeAddress()).Order(StringComparer.Ordinal)];

    public void Dispose()
    {
        _log.Dispose();
        _temporary.Dispose();
    }

    [Fact]
    public async Task ThreeHosts_CreateOneCluster_AndItsCreatorJoinsAgainAfterItLostItsDirectory()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using IHost creator = Build(0, "first"), second = Build(1, "second"), third = Build(2, "third");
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
        await WaitAsync("the node is a manager again", () => again.Status.IsReady && AreVoters([again, nodes[1], nodes[2]]));

        Assert.Equal(nodes[1].ClusterId, again.ClusterId);
        Assert.NotEqual(nodes[0].NodeId, again.NodeId);
        await Task.WhenAll(returned.StopAsync(cancel), second.StopAsync(cancel), third.StopAsync(cancel));
    }

    private static bool AreVoters(SwarmNode[] nodes) => nodes.All(node => node.Manager?.ManagerStatuses.Members is { } members
        && members.Where(static m => !m.IsLearner).Select(static m => m.NodeId).ToHashSet().SetEquals(nodes.Select(static n => n.NodeId)));

    private static SwarmNode NodeOf(IHost host) => host.Services.GetRequiredService<SwarmNode>();

    private Task WaitAsync(string what, Func<bool> holds) => Eventually.TrueAsync(holds, () => string.Join('\n', _log.Lines.TakeLast(60)), what);

    private IHost Build(int peer, string directory)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders().AddProvider(_log);
        builder.Services
            .AddSwarmNode(node => (node.Peers, node.Secret, node.Listen, node.StateDirectory) =
                (_peers, PeersTests.Secret, _peers[peer], _temporary.At(directory)))
            .UseInProcessExecutor(static _ => { });
        return builder.Build();
    }
}
