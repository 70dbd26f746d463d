// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Store;

namespace Micro.Costs;

/// <summary>Measures the cost of tasks and individual writes, with no disk or network.</summary>
internal static class TaskCosts
{
    /// <summary>Creates a service and assigns all its tasks.</summary>
    public static Cost Create(int tasks)
    {
        using var leader = new Leader();
        return Cost.Of(() => leader.CreateService(tasks));
    }

    /// <summary>Updates a service. The new tasks are assigned, but no agent starts them.</summary>
    public static Cost Replace(int tasks)
    {
        using var leader = new Leader();
        leader.CreateService(tasks);
        return Cost.Of(() => leader.UpdateService(tasks));
    }

    /// <summary>Updates a service. The agents stop the old tasks and start the new ones.</summary>
    public static Cost Update(int tasks)
    {
        using var leader = new Leader(hasAgents: true);
        leader.CreateService(tasks);
        leader.RunAgents();
        return Cost.Of(() => leader.UpdateService(tasks));
    }

    /// <summary>Removes a service, marking all its tasks to stop.</summary>
    public static Cost Remove(int tasks)
    {
        using var leader = new Leader(hasAgents: true);
        leader.CreateService(tasks);
        leader.RunAgents();
        return Cost.Of(() => leader.RemoveService(tasks));
    }

    /// <summary>Deletes a removed service's tasks as the agents report them stopped.</summary>
    public static Cost Delete(int tasks)
    {
        using var leader = new Leader(hasAgents: true);
        leader.CreateService(tasks);
        leader.RunAgents();
        leader.RemoveService(tasks);
        Cost cost = Cost.Of(leader.RunAgents);
        return leader.State.Count<ClusterTask>() == 0 ? cost : throw new InvalidOperationException("Some tasks were not deleted.");
    }

    /// <summary>Writes one object repeatedly, one command per write.</summary>
    public static Cost Write(int writes)
    {
        using var leader = new Leader();
        leader.Run(static tx => tx.Create(new Config { Id = "config", Spec = new ConfigSpec() }));
        return Cost.Of(() =>
        {
            for (int i = 0; i < writes; i++)
            {
                leader.Run(static tx => tx.Update(tx.Get<Config>("config")!.ShallowCopy()));
            }
        });
    }

    /// <summary>Reads the log of a leader that created a service, and applies it on a follower.</summary>
    public static Cost Follow(int tasks)
    {
        (StoreView state, List<byte[]> log) = Record(tasks);
        ulong index = state.Index;
        var reader = new EntryReader();
        Cost cost = Cost.Of(() =>
        {
            foreach (byte[] entry in log)
            {
                state = state.Apply(++index, reader.Read(entry), out _);
            }
        });
        return state.Count<ClusterTask>() == tasks ? cost : throw new InvalidOperationException("The follower has another state.");
    }

    /// <summary>Gets the number of bytes that a new task adds to the log.</summary>
    public static double LogBytesPerTask(int tasks) => Record(tasks).Log.Sum(static e => (double)e.Length) / tasks;

    private static (StoreView Before, List<byte[]> Log) Record(int tasks)
    {
        List<StoreProposal> entries = [];
        using var leader = new Leader(entries: entries);
        StoreView before = leader.State;
        entries.Clear();
        leader.CreateService(tasks);
        return (before, entries.ConvertAll(static e => e.Request!.ToByteArray()));
    }
}
