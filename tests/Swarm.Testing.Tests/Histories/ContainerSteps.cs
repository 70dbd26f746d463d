// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Testing.Tests.Histories;

/// <summary>The steps for containers: databases with local volumes, and a web application with canaries.</summary>
internal static class ContainerSteps
{
    private const string Database = "db";
    private const string Shards = "shards";
    private const string Web = "web";

    public static IReadOnlyList<Operation> All { get; } =
    [
        new("deploy containers", 8, Deploy),
        new("release an image", 5, Release),
        new("promote canaries", 2, Promote),
        new("a container crashes", 6, Crash),
        new("give up data", 2, static history => history.Pick(FindWaiting(history)) is { } task && Forget(history, task)),
        new("copy data", 2, Copy),
    ];

    public static IReadOnlyList<Operation> Faults { get; } =
    [
        new("a node loses its engine", 2, static history => ReplaceDisk(history, joinsAgain: false)),
        new("an engine joins with a new id", 2, static history => ReplaceDisk(history, joinsAgain: true)),
    ];

    /// <summary>Gets the highest number of replicas with which a service keeps its kind.</summary>
    public static ulong GetMaxReplicas(ServiceSpec spec) => spec.Annotations.Name == Database ? 1 : ulong.MaxValue;

    /// <summary>Gives up the data that is really lost. All other tasks must find their data without a command.</summary>
    public static void End(HistoryCluster history)
    {
        history.RunFor(TimeSpan.FromMinutes(3));
        foreach (ClusterTask task in FindWaiting(history).ToList())
        {
            if (history.LostVolumes.Contains(SimulatedEngine.GetVolumes(task).Single()))
            {
                Forget(history, task);
            }
        }
    }

    // The names are fixed, so a service that was removed returns to its data.
    private static bool Deploy(HistoryCluster history)
    {
        if (history.Pick(new[] { Database, Shards, Web }.Where(n => history.State.GetByName<Service>(n) is null)) is not { } name)
        {
            return false;
        }

        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec { Container = new ContainerSpec { Image = "first" } },
            Replicated = new ReplicatedService { Replicas = name == Database ? 1UL : 4 },
            Update = new UpdateConfig { Parallelism = 2, FailureAction = (UpdateConfig.Types.FailureAction)history.Random.Next(3) },
        };
        if (name == Web)
        {
            spec.Update.Order = (UpdateConfig.Types.UpdateOrder)history.Random.Next(2);
            spec = ServiceBuilder.From(spec).Canary(1, history.Random.Next(2) == 0 ? null : TimeSpan.FromMinutes(1));
        }
        else
        {
            string source = name == Database ? "rows" : "shard-{{.Task.Slot}}";
            spec.Task.Container.Mounts.Add(
                new Mount
                {
                    Type = Mount.Types.Type.Volume,
                    Source = source,
                    Target = "/data",
                }
            );
        }

        history.TryCall(() => history.Client.Services.CreateAsync(spec), SwarmErrorCode.AlreadyExists);
        return true;
    }

    private static bool Release(HistoryCluster history)
    {
        string image = history.Random.Next(4) == 0 ? SimulatedEngine.BadImage : history.NewName("image");
        return ServiceSteps.Update(history, static s => s.Spec.Task.Container is not null, spec => spec.Task.Container.Image = image);
    }

    private static bool Promote(HistoryCluster history) =>
        history.Pick(history.Services(Canaries.AreActive)) is { } service
        && history.TryCall(
            () => history.Client.Services.PromoteAsync(service.Id),
            SwarmErrorCode.FailedPrecondition,
            SwarmErrorCode.OutOfSequence
        );

    private static bool Crash(HistoryCluster history)
    {
        SimulatedEngine.Container? container = history.Pick(history.Disks.Values.SelectMany(static d => d.Running.Values));
        container?.End();
        return container is not null;
    }

    private static IEnumerable<ClusterTask> FindWaiting(HistoryCluster history) =>
        history.State.All<ClusterTask>().Where(static t => t.IsActive() && PendingReason.Has(t, PlacementReason.DataNotAvailable));

    private static bool Forget(HistoryCluster history, ClusterTask task)
    {
        history.Rules.GiveUp(task);
        history.TryCall(() => history.Client.Services.ForgetDataAsync(task.ServiceId, task.Slot), SwarmErrorCode.FailedPrecondition);
        return true;
    }

    private static bool Copy(HistoryCluster history)
    {
        if (
            history.Pick(FindWaiting(history)) is not { } task
            || history.Pick(history.Cluster.Nodes.Where(n => n.IsUp && history.Disks.ContainsKey(n.Name))) is not { } node
        )
        {
            return false;
        }

        // The node must report the copy first.
        string volume = SimulatedEngine.GetVolumes(task).Single();
        EngineDisk disk = history.Disks[node.Name];
        disk.Volumes.Add(volume);
        history.RunFor(TimeSpan.FromSeconds(25));
        var copies = new Dictionary<string, string> { [volume] = node.Node!.NodeId };
        history.Rules.GiveUp(task);
        if (
            history.TryCall(
                () => history.Client.Services.ForgetDataAsync(task.ServiceId, task.Slot, copies),
                SwarmErrorCode.FailedPrecondition
            )
        )
        {
            history.Rules.UseCopy(task, disk);
            history.Count("uses a copy");
        }

        return true;
    }

    private static bool IsKnown(HistoryCluster history, Node node, string volume) =>
        node.Status.State == NodeStatus.Types.State.Down
        || (
            EngineVolumes.Has(node, volume) == true
            && history
                .State.TasksByNode(node.Id)
                .Any(t => t.ObservedState() == TaskState.Running && SimulatedEngine.GetVolumes(t).Contains(volume))
        );

    // The former node gets an empty disk at its next start.
    private static bool ReplaceDisk(HistoryCluster history, bool joinsAgain)
    {
        if (
            history.Pick(history.Cluster.Nodes.Where(n => !n.IsUp && history.Disks.ContainsKey(n.Name))) is not { } node
            || !NodeSteps.CanAdd(history)
        )
        {
            return false;
        }

        // The cluster cannot notice in time that a volume is lost which is only some seconds old, or whose service is as new.
        if (
            history.State.Get<Node>(node.Node!.NodeId) is not { } stored
            || !history.Disks[node.Name].Volumes.All(v => IsKnown(history, stored, v))
        )
        {
            return false;
        }

        history.Disks.Remove(node.Name, out EngineDisk? disk);
        if (joinsAgain)
        {
            history.NextDisk = disk;
            history.Cluster.AddWorker();
        }
        else
        {
            history.LostVolumes.UnionWith(disk!.Volumes);
        }

        return true;
    }
}
