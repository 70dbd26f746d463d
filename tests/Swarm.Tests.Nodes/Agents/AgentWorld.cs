// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent;
using Swarm.Api;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.Tests.Agents;

/// <summary>An agent on a simulated machine. Stored state and running tasks survive an agent crash.</summary>
internal sealed class AgentWorld
{
    private readonly IReadOnlyList<FakeManager> _managers;
    private int _hosts;

    internal AgentWorld(ulong seed, params FakeManager[] managers)
    {
        Loop = new SimulationLoop(seed, Samples.Start);
        _managers = managers;
        Connector = new FakeConnector(managers);
        Executors = [Executor];
    }

    internal SimulationLoop Loop { get; }

    internal InMemoryTaskStateStore Store { get; } = new();

    internal FakeExecutor Executor { get; } = new();

    internal IReadOnlyList<IExecutor> Executors { get; set; }

    internal FakeConnector Connector { get; }

    internal RecordingObserver Observer { get; } = new();

    internal SwarmAgentOptions Options { get; } = Samples.Options();

    internal SimulatedHost Host { get; private set; } = null!;

    internal SwarmAgent Agent { get; private set; } = null!;

    internal TaskStateStore? OtherStore { get; set; }

    internal ILogger? Logger { get; set; }

    /// <summary>Starts the agent, or restarts it after a crash.</summary>
    internal AgentWorld Start()
    {
        Host = Loop.AddHost($"host-{_hosts++}");
        ManagerPicker picker = Samples.Managers([.. _managers.Select(static manager => manager.Address)]);
        Agent = new SwarmAgent(Options, Executors, OtherStore ?? Store, Connector, picker, Host, Loop.ForkRandom(), Observer, Logger);
        Task started = Agent.StartAsync(CancellationToken.None);
        Until(() => started.IsCompleted, "the agent to start");
        started.GetAwaiter().GetResult();
        return this;
    }

    /// <summary>Kills the agent's process without a graceful shutdown.</summary>
    internal void Crash() => Host.Crash();

    internal void Stop(bool drain)
    {
        Task stopped = Agent.StopAsync(drain);
        Until(() => stopped.IsCompleted, "the agent to stop", TimeSpan.FromMinutes(5));
        stopped.GetAwaiter().GetResult();
    }

    internal void Until(Func<bool> condition, string what, TimeSpan? limit = null) =>
        Assert.True(Loop.RunUntil(condition, limit ?? TimeSpan.FromMinutes(1)), $"timed out while waiting for {what} (seed {Loop.Seed})");

    /// <summary>Waits until a task is reported in the specified state in a manager's latest session.</summary>
    internal void UntilReported(string taskId, TaskState state) =>
        Until(() => _managers.Any(m => m.Sessions.LastOrDefault()?.Last(taskId)?.State == state), $"task {taskId} to be reported {state}");

    internal void For(TimeSpan time) => Loop.RunFor(time);
}
