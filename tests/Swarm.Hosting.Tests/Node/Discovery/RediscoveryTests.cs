// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Internal;

namespace Swarm.Hosting.Tests;

/// <summary>Tests that a node discovers managers again after its manager has moved.</summary>
public sealed class RediscoveryTests
{
    private const string OldAddress = "10.9.9.8:4242";

    [Fact]
    public async Task Worker_ThatLostAllManagersItKnows_FindsTheNewAddressByDiscovery()
    {
        using var kit = new NodeKit();
        await using SwarmNode manager = kit.Node("a", new InMemoryNodeIdentityStore(), NodeKit.Manager());
        InMemoryNodeIdentityStore identity = await JoinWithWorkerAsync(kit, manager);
        var discovery = new ChangingDiscovery(OldAddress);
        await using SwarmNode worker = kit.Node("b", identity, new SwarmNodeOptions(), discovery: discovery, host: "b2");
        await worker.StartAsync(TestContext.Current.CancellationToken);
        await Eventually.TrueAsync(() => worker.Status.SessionProblem.Length > 0);
        Assert.DoesNotContain(NodeKit.ManagerAddress, identity.LoadManagers());

        discovery.Address = NodeKit.ManagerAddress;
        await kit.AdvanceUntilAsync(Eventually.TrueAsync(() => worker.Status.SessionManager == NodeKit.ManagerAddress));

        Assert.Contains(NodeKit.ManagerAddress, identity.LoadManagers());
        Assert.Contains(kit.Lines, l => l.Contains("discovered others: " + NodeKit.ManagerAddress, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Worker_WhoseDiscoveryHasAnUnexpectedError_LogsItAndTriesAgain()
    {
        using var kit = new NodeKit();
        await using SwarmNode manager = kit.Node("a", new InMemoryNodeIdentityStore(), NodeKit.Manager());
        InMemoryNodeIdentityStore identity = await JoinWithWorkerAsync(kit, manager);
        await using SwarmNode worker = kit.Node("b", identity, new SwarmNodeOptions(), discovery: new UnreliableDiscovery(), host: "b2");

        await worker.StartAsync(TestContext.Current.CancellationToken);
        await kit.AdvanceUntilAsync(Eventually.TrueAsync(() => worker.Status.SessionManager == NodeKit.ManagerAddress));

        Assert.Contains(kit.Lines, static l => l.Contains("the directory is closed", StringComparison.Ordinal));
    }

    // Returns the identity of a stopped worker that knows only old addresses of managers.
    private static async Task<InMemoryNodeIdentityStore> JoinWithWorkerAsync(NodeKit kit, SwarmNode manager)
    {
        await manager.StartAsync(TestContext.Current.CancellationToken);
        var identity = new InMemoryNodeIdentityStore();
        await using (SwarmNode worker = kit.Node("b", identity, NodeKit.Worker(NodeKit.WorkerToken(manager))))
        {
            await worker.StartAsync(TestContext.Current.CancellationToken);
        }

        identity.SaveManagers([OldAddress, "10.9.9.9:4242"]);
        return identity;
    }

    // Simulates a client of another system, which fails with its own exceptions.
    private sealed class UnreliableDiscovery : IManagerDiscovery
    {
        private int _calls;

        public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) =>
            ++_calls switch
            {
                1 => new([OldAddress]),
                2 => throw new InvalidOperationException("the directory is closed"),
                _ => new([NodeKit.ManagerAddress]),
            };
    }

    private sealed class ChangingDiscovery(string address) : IManagerDiscovery
    {
        public string Address { get; set; } = address;

        public ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) => new([Address]);
    }
}
