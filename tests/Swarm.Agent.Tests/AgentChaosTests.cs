// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

public sealed class AgentChaosTests
{
    [Fact]
    public void AnyHistoryOfFaults_NothingStartsTwiceAndAllConverges()
    {
        for (ulong seed = 1; seed <= 60; seed++)
        {
            RunHistory(seed);
        }
    }

    [Fact]
    public void SameSeed_SameTrace()
    {
        Assert.Equal(RunHistory(5), RunHistory(5));
        Assert.NotEqual(RunHistory(5), RunHistory(6));
    }

    private static ulong RunHistory(ulong seed)
    {
        FakeManager[] managers = [new("a:1"), new("b:1"), new("c:1")];
        var world = new AgentWorld(seed, managers);
        var chance = new SeededRandom(seed, 99);
        var desired = new SortedDictionary<string, ClusterTask>(StringComparer.Ordinal);
        int names = 0;
        foreach (FakeManager manager in managers)
        {
            manager.Assigned = () => Samples.Complete("1", [.. desired.Values.Select(static task => Samples.Put(task.Clone()))]);
        }

        world.Start();
        for (int i = 0; i < 60; i++)
        {
            Disturb(world, managers, chance, desired, ref names);
            world.For(TimeSpan.FromMilliseconds(chance.Next(3000)));
        }

        foreach (FakeManager manager in managers)
        {
            manager.Crash();
            manager.IsUp = manager.RespondsToSessions = manager.AcknowledgesHeartbeats = true;
        }

        world.Until(() => Converged(world, managers, desired), "the node to reach the desired state", TimeSpan.FromMinutes(2));
        Assert.All(world.Executor.World.Values, static work => Assert.InRange(work.Starts, 0, 1));
        return world.Loop.Trace.Hash;
    }

    private static void Disturb(
        AgentWorld world,
        FakeManager[] managers,
        SeededRandom chance,
        SortedDictionary<string, ClusterTask> desired,
        ref int names
    )
    {
        FakeManager manager = managers[chance.Next(managers.Length)];
        switch (chance.Next(10))
        {
            case 0 or 1 or 2:
                string name = $"t{names++}";
                desired[name] = Samples.Task(name);
                Renew(managers);
                break;
            case 3 when desired.Count > 0:
                desired.Remove(desired.Keys.ElementAt(chance.Next(desired.Count)));
                Renew(managers);
                break;
            case 4 when desired.Count > 0:
                string stopped = desired.Keys.ElementAt(chance.Next(desired.Count));
                desired[stopped] = Samples.Task(stopped, TaskState.Shutdown);
                Renew(managers);
                break;
            case 5:
                manager.Crash();
                break;
            case 6:
                manager.IsUp = true;
                manager.RespondsToSessions = chance.Next(4) > 0;
                manager.AcknowledgesHeartbeats = chance.Next(4) > 0;
                break;
            case 7:
                world.Crash();
                world.Start();
                break;
            case 8 when world.Executor.World.Count > 0:
                world.Executor.World.Values.ElementAt(chance.Next(world.Executor.World.Count)).Exit(chance.Next(2));
                break;
            default:
                manager.Sessions.LastOrDefault()?.Assignments.LastOrDefault()?.Send(Samples.Incremental("lost", "more"));
                break;
        }
    }

    // Sends the changes as a new complete set. Other tests check incremental messages.
    private static void Renew(FakeManager[] managers)
    {
        foreach (FakeManager manager in managers)
        {
            if (manager.Sessions.LastOrDefault()?.Assignments.LastOrDefault() is { IsCompleted: false } stream)
            {
                stream.Send(manager.Assigned()!);
            }
        }
    }

    private static bool Converged(AgentWorld world, FakeManager[] managers, SortedDictionary<string, ClusterTask> desired)
    {
        FakeManager? serving = managers.FirstOrDefault(static manager =>
            manager.Sessions.LastOrDefault() is { } s && !s.Messages.IsCompleted
        );
        return serving is not null
            && world.Store.Tasks.Select(static task => task.Task.Id).SequenceEqual(desired.Keys)
            && desired.Values.All(task => IsAsWanted(task, serving.Session.Last(task.Id), world.Executor.World.GetValueOrDefault(task.Id)))
            && world.Executor.World.Where(pair => !desired.ContainsKey(pair.Key)).All(static pair => !pair.Value.IsRunning);
    }

    private static bool IsAsWanted(ClusterTask task, ClusterTaskStatus? reported, FakeWork? work) =>
        reported is not null
        && work is not null
        && (
            task.DesiredState == TaskState.Running
                ? reported.State == TaskState.Running == work.IsRunning && (work.IsRunning || reported.State.IsTerminal())
                : reported.State.IsTerminal() && !work.IsRunning
        );
}
