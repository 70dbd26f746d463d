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
    private const string Renamed = "renamed-db";
    private const string Reader = "backup";
    private const string Rows = "rows";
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
        new("rename the database", 2, Rename),
    ];

    public static IReadOnlyList<Operation> Faults { get; } =
    [
        new("a node loses its engine", 2, static history => ReplaceDisk(history, joinsAgain: false)),
        new("an engine joins with a new id", 2, static history => ReplaceDisk(history, joinsAgain: true)),
        new("a script replaces a volume", 3, ReplaceVolume),
    ];

    /// <summary>Gets the maximum replica count that suits this kind of service.</summary>
    public static ulong GetMaxReplicas(ServiceSpec spec) => spec.Annotations.Name is Database or Renamed ? 1 : ulong.MaxValue;

    /// <summary>Abandons data that really is lost. All other tasks must find their data without intervention.</summary>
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

        history.RunFor(TimeSpan.FromMinutes(3));
        CheckReaders(history);
    }

    private static void CheckReaders(HistoryCluster history)
    {
        if (
            history.Rules.FindData(Rows) is not { } data
            || !data.Running.Values.Any(static c => SimulatedEngine.GetVolumes(c.Owner).Contains(Rows))
        )
        {
            return;
        }

        foreach ((string id, EngineDisk disk) in history.Disks.Values.SelectMany(static d => d.Running.Keys, static (d, id) => (id, d)))
        {
            if (
                history.State.Get<ClusterTask>(id) is { DesiredState: TaskState.Running, ServiceAnnotations.Name: Reader } task
                && task.Spec.Restart?.Condition != RestartPolicy.Types.RestartCondition.None
            )
            {
                history.Count("reads beside the writer");
                history.Require(disk == data, $"task {id} reads {Rows} on {disk.Id}, but the data is on {data.Id}");
            }
        }
    }

    private static Service? FindDatabase(HistoryCluster history) =>
        history.State.GetByName<Service>(Database) ?? history.State.GetByName<Service>(Renamed);

    private static bool Rename(HistoryCluster history)
    {
        if (
            FindDatabase(history) is not { } old
            || !history.TryCall(() => history.Client.Services.RemoveAsync(old.Id), SwarmErrorCode.FailedPrecondition)
        )
        {
            return false;
        }

        return Deploy(history, old.Spec.Annotations.Name == Database ? Renamed : Database);
    }

    // As on a real engine, a volume can be deleted only while no container is using it.
    private static bool ReplaceVolume(HistoryCluster history)
    {
        if (FindDatabase(history) is not { Spec.Replicated.Replicas: 1 } service || history.Rules.FindData(Rows) is not { } disk)
        {
            return false;
        }

        SetReplicas(0);
        history.RunFor(TimeSpan.FromSeconds(15));
        bool isFree =
            !history.State.All<ClusterTask>().Any(task => task.ServiceId == service.Id)
            && !disk.Running.Values.Any(static c => c.Owner.Spec.Container.Mounts.Any(static m => m.Source == Rows));
        bool isKnown = history
            .State.ResourcesByKind(DataLocationRecords.Kind)
            .Any(r => DataLocationRecords.Read(r) is { Volume: Rows } l && l.ServiceId == service.Id);
        bool replaces = isFree && isKnown && disk.Volumes.Contains(Rows);
        if (replaces)
        {
            disk.Identities[Rows] = EngineVolumes.IdentityFromLabel(history.NewName("script"));
            history.Rules.SetGone(Rows, isGone: true);
            history.LostVolumes.Add(Rows);
        }

        SetReplicas(1);
        return replaces;

        void SetReplicas(ulong replicas) =>
            history.TryCall(
                () => history.Client.Services.EditAsync(service.Id, spec => spec.Replicated.Replicas = replicas),
                SwarmErrorCode.FailedPrecondition
            );
    }

    // The names are fixed, so a service that is removed and redeployed finds its data again.
    private static bool Deploy(HistoryCluster history)
    {
        string[] names = FindDatabase(history) is null ? [Database, Reader, Shards, Web] : [Reader, Shards, Web];
        return history.Pick(names.Where(n => history.State.GetByName<Service>(n) is null)) is { } name && Deploy(history, name);
    }

    private static bool Deploy(HistoryCluster history, string name)
    {
        if (name is Database or Renamed)
        {
            // A user who removes both a service and its volume wants a fresh start.
            history.Rules.SetGone(Rows, isGone: false);
        }

        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec { Container = new ContainerSpec { Image = "first" } },
            Replicated = new ReplicatedService { Replicas = name is Shards or Web ? 4UL : 1 },
            Update = new UpdateConfig { Parallelism = 2, FailureAction = (UpdateConfig.Types.FailureAction)history.Random.Next(3) },
        };
        if (name == Web)
        {
            spec.Update.Order = (UpdateConfig.Types.UpdateOrder)history.Random.Next(2);
            spec = ServiceBuilder.From(spec).Canary(1, history.Random.Next(2) == 0 ? null : TimeSpan.FromMinutes(1));
        }
        else
        {
            string source = name == Shards ? "shard-{{.Task.Slot}}" : Rows;
            spec.Task.Container.Mounts.Add(
                new Mount
                {
                    Type = Mount.Types.Type.Volume,
                    Source = source,
                    Target = "/data",
                    Readonly = name == Reader,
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
        history.Pick(history.Services(SwarmObjectExtensions.HasActiveCanaries)) is { } service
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
        history
            .State.All<ClusterTask>()
            .Where(static t =>
                t.IsActive() && SimulatedEngine.GetVolumes(t).Any() && PendingReason.Has(t, PlacementReason.DataNotAvailable)
            );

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

    // The old node gets an empty disk the next time it starts.
    private static bool ReplaceDisk(HistoryCluster history, bool joinsAgain)
    {
        if (
            history.Pick(history.Cluster.Nodes.Where(n => !n.IsUp && history.Disks.ContainsKey(n.Name))) is not { } node
            || !NodeSteps.CanAdd(history)
        )
        {
            return false;
        }

        // The cluster cannot detect a lost volume in time if the volume or its service is only a few seconds old.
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
