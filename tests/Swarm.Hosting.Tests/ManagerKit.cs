// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Hosting.Tests;

/// <summary>
/// Nodes in this process that can be managers. Each node has its own simulated disk for its log. A test runs inside
/// <see cref="RunAsync"/>: there, the virtual time advances whenever the test and all nodes wait.
/// </summary>
internal sealed class ManagerKit : IAsyncDisposable
{
    private static readonly TimeSpan MaxVirtualTime = TimeSpan.FromMinutes(30);

    private readonly InMemoryNetwork _network = TestIssuer.CreateNetwork();
    private readonly NodeKit _lines = new();
    private readonly ILoggerFactory _loggers;
    private readonly List<SwarmNode> _nodes = [];
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly TestClusterMailboxes _mailboxes;
    private readonly TestClusterClock _clock;
    private readonly SeededRandom _seeds = new(1);
    private int _places;

    public ManagerKit()
    {
        _loggers = LoggerFactory.Create(b => b.AddProvider(_lines));
        _mailboxes = new TestClusterMailboxes(_time);
        _clock = new TestClusterClock(_mailboxes, _time.Advance);
    }

    public IEnumerable<string> Lines => _lines.Lines;

    public TimeProvider Time => _time;

    /// <summary>Additional executors of the next nodes.</summary>
    public List<IExecutor> MoreExecutors { get; } = [];

    public ManagerPlace Place(string name) => new(name, ++_places);

    /// <summary>Runs a test, and advances the time until the test ends.</summary>
    public async Task RunAsync(Func<Task> test)
    {
        Task running = _mailboxes.Create("test").RunAsync(test);
        if (!await _clock.WaitUntilAsync(() => running.IsCompleted, MaxVirtualTime))
        {
            Assert.Fail($"The test did not end within {MaxVirtualTime} of virtual time.\n{string.Join('\n', Lines.TakeLast(60))}");
        }

        await running;
    }

    /// <summary>Creates a node. It is stopped at the latest when this object is disposed.</summary>
    public SwarmNode Node(ManagerPlace place, Action<SwarmNodeOptions>? configure = null)
    {
        var options = new SwarmNodeOptions
        {
            Hostname = place.Name,
            Addresses = { Listen = place.Address },
            StartTimeout = TestLimits.Hang,
        };
        configure?.Invoke(options);
        var mailboxes = new ShiftedMailboxes(_mailboxes, () => place.ClockShift);
        var wire = new InMemoryNodeTransport(
            _network.AddHost(place.Name, mailboxes.Create($"{place.Name}/network")),
            mailboxes.Create($"{place.Name}/services")
        );
        var node = new SwarmNode(
            options,
            new SwarmNodeDependencies
            {
                Ids = new SeededIdGenerator(_seeds.Fork()),
                Seed = _seeds.NextUInt64(),
                Executors = [new InProcessExecutor(mailboxes), .. MoreExecutors],
                Identity = place.Identity,
                Tasks = new InMemoryTaskStateStore(),
                Transport = place.Transport(wire),
                Network = MachineNetwork.For(wire),
                Issuer = TestIssuer.Instance,
                Mailboxes = mailboxes,
                ManagerState = place.State,
                Discovery = place.Discovery,

                // A change of the root certificate does not wait for nodes that have stopped.
                Manager = new SwarmManagerOptions { Ca = new CaOptions { RootRotationPatience = TimeSpan.Zero } },
                Loggers = _loggers,
            }
        );
        _nodes.Add(node);
        return node;
    }

    public async Task<SwarmNode> StartAsync(ManagerPlace place, Action<SwarmNodeOptions>? configure = null)
    {
        SwarmNode node = Node(place, configure);
        await node.StartAsync(TestContext.Current.CancellationToken);
        return node;
    }

    /// <summary>Connects to a manager from another machine, with any certificate.</summary>
    public IRpcConnection Connect(ManagerPlace manager, NodeCredentials credentials) =>
        _network
            .AddHost($"caller-{++_places}", _mailboxes.Create("caller"))
            .CreateConnector(RpcTrust.Mutual(new NodeCredentialsSource(credentials)))
            .Connect(manager.Address, SwarmRoleNames.Manager);

    /// <summary>Starts a node that joins the cluster of another node.</summary>
    public Task<SwarmNode> JoinAsync(ManagerPlace place, SwarmNode manager, ManagerPlace at, NodeRole role) => StartAsync(place, options =>
        {
            JoinTokens tokens = manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens;
            options.Cluster.JoinAddress = at.Address;
            options.Cluster.JoinToken = role == NodeRole.Manager ? tokens.Manager : tokens.Worker;
        });

    /// <summary>Starts managers. The first one creates the cluster.</summary>
    public async Task<SwarmNode[]> StartAsync(params ManagerPlace[] places)
    {
        var nodes = new List<SwarmNode> { await StartAsync(places[0]) };
        foreach (ManagerPlace place in places[1..])
        {
            nodes.Add(await JoinAsync(place, nodes[0], places[0], NodeRole.Manager));
        }

        await WaitUntilAsync("all know all managers", () => nodes.All(n => n.Manager!.ManagerStatuses.Members.Count == places.Length));
        return [.. nodes];
    }

    public static Task SetRoleAsync(SwarmNode through, SwarmNode node, NodeRole role) =>
        through.Client.Nodes.UpdateAsync(node.NodeId, spec => spec.DesiredRole = role, TestContext.Current.CancellationToken);

    public static ManagerMember? MemberOf(SwarmNode node, SwarmNode seenBy) =>
        seenBy.Manager?.ManagerStatuses.Members.FirstOrDefault(m => m.NodeId == node.NodeId);

    /// <summary>Waits until a condition is true.</summary>
    public async Task WaitUntilAsync(string what, Func<bool> holds, params SwarmNode[] managers)
    {
        DateTimeOffset limit = _time.GetUtcNow() + TestLimits.Hang;
        while (!holds())
        {
            if (_time.GetUtcNow() > limit)
            {
                Assert.Fail($"This did not happen: {what}.\n{string.Join('\n', managers.Select(Describe).Concat(Lines.TakeLast(60)))}");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), _time);
        }
    }

    private static string Describe(SwarmNode node) =>
        $"{node.NodeId}: {node.Status}, leading {node.Manager?.Writer.IsLeading}, index {node.Manager?.Writer.Committed.Index}, "
        + $"members {string.Join("; ", node.Manager?.ManagerStatuses.Members ?? [])}";

    public async ValueTask DisposeAsync()
    {
        foreach (SwarmNode node in _nodes.AsEnumerable().Reverse())
        {
            await RunAsync(() => node.DisposeAsync().AsTask());
        }

        _loggers.Dispose();
        _lines.Dispose();
    }
}
