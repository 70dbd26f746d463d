// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// A workload for three managers and some workers. Each node runs two replicas of a service, and can run leader-only work.
/// </summary>
internal sealed class FailoverWorld : SimulatedWorld<SimulatedMachine>
{
    /// <summary>The number of lines that the "count" work writes.</summary>
    public const int CountedLines = 120;

    private const int Managers = 3;
    private readonly Mailbox _operator;

    public FailoverWorld(ulong seed, int workers = 0)
        : base(seed, keepsLogs: false)
    {
        _operator = Loop.AddHost("operator").Create("operator");
        for (int number = 1; number <= Managers + workers; number++)
        {
            var node = new SimulatedMachine($"node-{number}", number);
            Start(node, number == 1 ? null : Join(Leader.Node, Leader.Endpoint, number <= Managers ? NodeRole.Manager : NodeRole.Worker));
            Machines.Add(node);
            Await(node.Started);
        }

        Until(() => State.All<Node>().Count(static n => n.Description is not null) == Machines.Count);
        Create(TestWorkload.Service("web", 2 * (ulong)Machines.Count));
    }

    public TestWorkload Workload { get; } = new();

    public SimulatedMachine Leader => FindLeader() ?? throw new InvalidOperationException("there is no leader");

    /// <summary>Gets the newest committed state. A manager that is cut off has an older one.</summary>
    public StoreView State =>
        Machines
            .Where(static n => !n.IsOff && n.Node.Manager is not null)
            .Select(static n => n.Node.Manager!.Writer.Committed)
            .MaxBy(static s => s.Index)!;

    /// <summary>Gets how many times the leader-only work has started.</summary>
    public int Terms { get; private set; }

    /// <summary>Creates a service, and waits until its tasks are running.</summary>
    public void Create(ServiceSpec spec)
    {
        Loop.Run(_operator, () => Machines[0].Node.Client.Services.CreateAsync(spec), Limit);
        RunForAFewSeconds();
    }

    /// <summary>Creates a client on another machine. It calls the given manager first.</summary>
    public SwarmClient Connect(SimulatedMachine first)
    {
        IRpcConnector connector = AddExternalHost("operator", _operator).CreateConnector(RpcTrust.Mutual(first.Node.Credentials));
        string[] managers = [.. Machines.Take(Managers).OrderBy(n => n != first).Select(static n => n.Endpoint)];
        return new SwarmClient(new ClusterConnection(connector, () => managers).Invoker, _operator.Time);
    }

    /// <summary>Starts an operator command, which makes progress as the simulation runs.</summary>
    public Task Begin(Func<Task> command) => _operator.RunAsync(command);

    /// <summary>Adds leader-only work to all nodes. The given node gets the lease.</summary>
    public void StartLeaderOnlyWork(SimulatedMachine holder)
    {
        foreach (SimulatedMachine node in Machines.OrderBy(n => n != holder))
        {
            LeaderOnlyRunner.Start(
                ["work"],
                failures => node.Node.Lifecycle.Router.Connect(failures, isCritical: true),
                WorkAsync,
                node.Host,
                node.Name,
                NullLogger.Instance
            );
            Until(() => Terms == 1);
        }

        RunForAFewSeconds();
    }

    protected override void Configure(ISwarmBuilder node, SimulatedMachine machine)
    {
        var executor = new InProcessExecutor(machine.Host);
        Workload.RegisterOn(executor, machine.Name);
        executor.Register("count", CountAsync);
        base.Configure(node, machine);
        node.Services.AddSingleton<IExecutor>(executor);
    }

    protected override void OnKilled(SimulatedMachine machine) => Workload.Crash(machine.Name);

    // Varies by seed where the fault strikes between two heartbeats.
    private void RunForAFewSeconds() => Loop.RunFor(Random.NextTimeSpan(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(5)));

    // Every three lines share a timestamp.
    private static async Task CountAsync(InProcessTaskContext task, CancellationToken stop)
    {
        for (int i = 0; i < CountedLines; i++)
        {
            task.WriteLine($"{i}");
            await Task.Delay(TimeSpan.FromMilliseconds(i % 3 == 2 ? 500 : 0), task.Time, stop);
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, task.Time, stop);
    }

    private Task WorkAsync(LeaderContext term, CancellationToken stop)
    {
        Terms++;
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        stop.Register(stopped.SetResult);
        return stopped.Task;
    }
}
