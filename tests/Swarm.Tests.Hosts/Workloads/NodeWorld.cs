// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Runtime.CompilerServices;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Tests.Hosts;

/// <summary>
/// A simulation driven by the test itself, which starts, calls and stops bare nodes inside <see cref="Run"/>. Nodes use real certificates
/// and a zero-latency network.
/// </summary>
internal sealed class NodeWorld : SimulatedWorld<SimulatedMachine>
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly SimulatedHost _test;
    private readonly List<SwarmNode> _nodes = [];

    public NodeWorld()
        : base(seed: 1, keepsLogs: true, TestIssuer.Instance)
    {
        Limit = TimeSpan.FromMinutes(30);
        Network.Options.MinDelay = TimeSpan.Zero;
        Network.Options.MaxDelay = TimeSpan.Zero;
        _test = Loop.AddHost("test");
    }

    public TimeProvider Time => _test.Time;

    /// <summary>Gets or sets the executor factory for nodes created later.</summary>
    public Func<SimulatedHost, IReadOnlyList<IExecutor>> Executors { get; set; } = static host => [new InProcessExecutor(host)];

    /// <summary>Gets or sets the addresses that every DNS name resolves to.</summary>
    public IPAddress[] Dns { get; set; } = [];

    public static Task SetRoleAsync(SwarmNode through, SwarmNode node, NodeRole role) =>
        through.Client.Nodes.UpdateAsync(node.NodeId, spec => spec.DesiredRole = role, TestContext.Current.CancellationToken);

    public static ManagerMember? MemberOf(SwarmNode node, SwarmNode seenBy) =>
        seenBy.Manager?.ManagerStatuses.Members.FirstOrDefault(m => m.NodeId == node.NodeId);

    public static JoinTokens TokensOf(SwarmNode manager) => manager.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens;

    /// <summary>Returns a callback that configures a node to join the specified manager's cluster as a worker.</summary>
    public static Action<SwarmNodeOptions> WorkerOf(SwarmNode manager) => Join(manager, MemberOf(manager, manager)!.Addr, NodeRole.Worker);

    public SimulatedMachine AddMachine(string name)
    {
        Machines.Add(new SimulatedMachine(name, Machines.Count + 1));
        return Machines[^1];
    }

    /// <summary>Runs a test, and then stops all nodes.</summary>
    public void Run(Func<Task> test)
    {
        Mailbox mailbox = _test.Create("test");
        Await(mailbox.RunAsync(test));
        foreach (SwarmNode node in _nodes.AsEnumerable().Reverse())
        {
            Await(mailbox.RunAsync(() => node.DisposeAsync().AsTask()));
        }
    }

    /// <summary>Creates an unstarted node in a new process.</summary>
    public SwarmNode Node(
        SimulatedMachine machine,
        Action<SwarmNodeOptions>? configure = null,
        INodeIdentityStore? identity = null,
        TaskStateStore? tasks = null
    )
    {
        var options = new SwarmNodeOptions { Hostname = machine.Name, Addresses = { Listen = machine.Endpoint } };
        configure?.Invoke(options);
        _nodes.Add(new SwarmNode(options, Boot(machine, Executors, identity, tasks)));
        return _nodes[^1];
    }

    public async Task<SwarmNode> StartAsync(SimulatedMachine machine, Action<SwarmNodeOptions>? configure = null)
    {
        SwarmNode node = Node(machine, configure);
        await node.StartAsync(TestContext.Current.CancellationToken);
        return node;
    }

    /// <summary>Starts managers. The first one creates the cluster.</summary>
    public async Task<SwarmNode[]> StartAsync(params SimulatedMachine[] machines)
    {
        var nodes = new List<SwarmNode> { await StartAsync(machines[0]) };
        foreach (SimulatedMachine machine in machines[1..])
        {
            nodes.Add(await JoinAsync(machine, nodes[0], machines[0], NodeRole.Manager));
        }

        await WaitUntilAsync("all managers are known", () => nodes.All(n => n.Manager!.ManagerStatuses.Members.Count == machines.Length));
        return [.. nodes];
    }

    /// <summary>Starts a node and joins it to the specified manager's cluster.</summary>
    public Task<SwarmNode> JoinAsync(SimulatedMachine machine, SwarmNode manager, SimulatedMachine at, NodeRole role) =>
        StartAsync(machine, Join(manager, at.Endpoint, role));

    /// <summary>Connects to a manager from outside the cluster, using the specified credentials.</summary>
    public IRpcConnection Connect(SimulatedMachine manager, NodeCredentials credentials) =>
        AddExternalHost("caller", _test.Create("caller"))
            .CreateConnector(RpcTrust.Mutual(new NodeCredentialsSource(credentials)))
            .Connect(manager.Endpoint, SwarmRoleNames.Manager);

    public Task WaitUntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") => WaitUntilAsync(what, holds);

    public Task WaitForLineAsync(string text) => WaitUntilAsync($"the log contains '{text}'", () => Logged(text) > 0);

    /// <summary>Waits until a condition is met. On timeout, the failure message includes the given managers' state.</summary>
    public async Task WaitUntilAsync(string what, Func<bool> holds, params SwarmNode[] managers)
    {
        DateTimeOffset limit = Loop.Now + (Limit / 3);
        while (!holds())
        {
            if (Loop.Now > limit)
            {
                Assert.Fail($"Timed out waiting until {what}.\n{string.Join('\n', managers.Select(Describe).Concat(Log.TakeLast(60)))}");
            }

            await Task.Delay(CheckInterval, Time);
        }
    }

    protected override IPAddress[] Resolve(SimulatedMachine machine, string name) => Dns;

    // Don't let root CA rotation wait for stopped nodes.
    protected override SwarmManagerOptions CreateManagerOptions()
    {
        var options = new SwarmManagerOptions { Ca = new CaOptions { RootRotationGracePeriod = TimeSpan.Zero } };
        options.AddFeature(new JobsFeature());
        return options;
    }

    private static string Describe(SwarmNode node) =>
        $"{node.NodeId}: {node.Status}, leading {node.Manager?.Writer.IsLeading}, index {node.Manager?.Writer.Committed.Index}, "
        + $"members {string.Join("; ", node.Manager?.ManagerStatuses.Members ?? [])}";
}
