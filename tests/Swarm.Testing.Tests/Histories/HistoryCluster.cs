// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Testing.Tests.Histories;

/// <summary>
/// A simulated cluster for random histories. It checks every committed entry, and checks for leftovers whenever the managers are idle.
/// </summary>
internal sealed class HistoryCluster : IDisposable
{
    private const long Cpu = 1_000_000_000;
    private static readonly TimeSpan MaxCommitDelay = TimeSpan.FromMilliseconds(50);

    private readonly RetryingCalls _calls;
    private readonly ClusterHistoryChecker _checker;
    private int _names;

    /// <summary>Starts a cluster with one manager.</summary>
    /// <param name="seed">The seed for the cluster and all random choices.</param>
    /// <param name="workers">The number of workers.</param>
    public HistoryCluster(ulong seed, int workers = 3)
    {
        Seed = seed;
        Cluster = new SimulatedCluster(
            new SimulatedClusterOptions
            {
                Seed = seed,
                Workers = workers,
                MaxCommitDelay = MaxCommitDelay,
                NanoCpus = 4 * Cpu,
                MemoryBytes = 8L << 30,
                CreateVolumePlugins = node => Storage.CreatePlugins(node),
                GenericResources = ["gpu=a,gpu=b", "license=3"],
                CreateExecutors = (node, time) => [StartEngine(node, time)],
            }
        );
        Random = Cluster.Loop.ForkRandom();
        _calls = new RetryingCalls(Cluster, Count);
        Cluster.Start();
        _checker = new ClusterHistoryChecker(Cluster.Manager.Node!.Manager!.Writer);
        Rules = new PlannedWorkRules(this, Cluster.Manager.Node.Manager.Writer);
        Rules.Check();
    }

    public PlannedWorkRules Rules { get; }

    /// <summary>Gets each node's container engine disk, by node name.</summary>
    public SortedDictionary<string, EngineDisk> Disks { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets or sets the disk for the next node that needs one. Null means an empty disk.</summary>
    public EngineDisk? NextDisk { get; set; }

    /// <summary>Gets the names of the volumes on destroyed disks.</summary>
    public HashSet<string> LostVolumes { get; } = new(StringComparer.Ordinal);

    public ulong Seed { get; }

    public SimulatedCluster Cluster { get; }

    /// <summary>Gets the storage system that backs the cluster volumes.</summary>
    public SimulatedStorage Storage { get; } = new();

    public SeededRandom Random { get; }

    public SwarmClient Client => Cluster.Client;

    public StoreView State => Cluster.State;

    /// <summary>Gets how many times each kind of step has run.</summary>
    public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets whether the manager may have lost contact with a node that has running tasks. If so, two tasks can actually be running
    /// in one slot, because the managers cannot stop the first.
    /// </summary>
    public bool HasLostNodes { get; set; }

    /// <summary>Gets the steps taken so far, for failure messages.</summary>
    public List<string> Steps { get; } = [];

    public void Dispose()
    {
        _checker.Dispose();
        Rules.Dispose();
    }

    public void Count(string what) => Counts[what] = Counts.GetValueOrDefault(what) + 1;

    /// <summary>Creates a new name for an object.</summary>
    public string NewName(string prefix) => $"{prefix}-{++_names}";

    /// <summary>Makes a call, retrying while there is no leader.</summary>
    /// <param name="allowed">
    /// Errors that are legitimate responses, for example because a fault or an earlier attempt changed the object. Any other error fails
    /// the test.
    /// </param>
    /// <returns>False if the call failed with one of the allowed errors.</returns>
    public bool TryCall(Func<Task> call, params SwarmErrorCode[] allowed)
    {
        try
        {
            _calls.Run(async () =>
            {
                await call();
                return true;
            });
            return true;
        }
        catch (SwarmException e) when (allowed.Contains(e.Code))
        {
            Count($"response {e.Code}");
            return false;
        }
    }

    /// <summary>Picks one object, or returns null if there are none.</summary>
    public T? Pick<T>(IEnumerable<T> objects)
        where T : class
    {
        T[] all = [.. objects];
        return all.Length == 0 ? null : all[Random.Next(all.Length)];
    }

    public void RunFor(TimeSpan time)
    {
        Cluster.Loop.RunFor(time);
        Check();
    }

    /// <summary>Runs until a condition holds. It is evaluated only after a commit, or when a task starts or stops.</summary>
    /// <returns>False if the time limit was reached first.</returns>
    public bool RunUntil(Func<bool> condition, TimeSpan limit)
    {
        (ulong Index, long Workload, bool Result) last = (ulong.MaxValue, 0, false);
        return Cluster.Loop.RunUntil(
                () =>
                {
                    if (last.Index != State.Index || last.Workload != Cluster.Workload.Version)
                    {
                        last = (State.Index, Cluster.Workload.Version, condition());
                    }

                    return last.Result;
                },
                limit
            ) || condition();
    }

    /// <summary>Checks the rules. <see cref="ClusterHistoryChecker"/> and <see cref="ClusterLeftovers"/> describe them.</summary>
    public void Check()
    {
        _checker.Check();
        Rules.Check();
        Require(Cluster.Workload.StartedTwice == 0, "a task was started twice");
        Require(Storage.Violations.Count == 0, string.Join(", ", Storage.Violations));
        StoreWriter writer = Cluster.Manager.Node!.Manager!.Writer;
        if (writer.IsLeading && writer.Counters.IsIdle)
        {
            Count("checks of leftovers");
            string? left = ClusterLeftovers.Find(writer.Committed);
            Require(left is null, left ?? "");
        }

        Require(writer.Counters.Errors == 0, $"the controllers reported {writer.Counters.Errors} errors");
        if (!HasLostNodes)
        {
            RequireOneTaskInEachSlot();
        }
    }

    /// <summary>Asserts a condition, including the seed and the most recent steps in the failure message.</summary>
    public void Require(bool condition, string message) =>
        Assert.True(
            condition,
            condition ? "" : $"seed {Seed}: {message}\nlast steps:\n{string.Join('\n', Steps.TakeLast(15))}\n{Describe()}"
        );

    /// <summary>Gets the services that a step can change.</summary>
    public IEnumerable<Service> Services(Func<Service, bool>? condition = null) =>
        State
            .All<Service>()
            .Where(s => condition is null || condition(s))
            .OrderBy(static s => s.Spec.Annotations.Name, StringComparer.Ordinal);

    private SimulatedEngine StartEngine(string node, TimeProvider time)
    {
        if (!Disks.TryGetValue(node, out EngineDisk? disk))
        {
            disk = NextDisk ?? new EngineDisk(NewName("disk"));
            Disks[node] = disk;
            NextDisk = null;
        }

        disk.Running.Clear();
        return new SimulatedEngine(disk, time, (task, on) => Rules.OnStart(task, on));
    }

    // Looks at the tasks that are actually running, not at what the managers believe.
    private void RequireOneTaskInEachSlot()
    {
        foreach (
            IGrouping<(string Service, ulong, string), RunningTask> slot in Cluster.Workload.Running.GroupBy(t =>
                (t.ServiceId, t.Slot, t.Slot != 0 || State.Get<ClusterTask>(t.TaskId)?.HasFirstSlot() == true ? "" : t.Node)
            )
        )
        {
            bool startsFirst =
                State.Get<Service>(slot.Key.Service) is not { } service
                || service.Spec.Update?.Order == UpdateConfig.Types.UpdateOrder.StartFirst
                || service.Spec.Rollback?.Order == UpdateConfig.Types.UpdateOrder.StartFirst
                || slot.Any(t => State.Get<ClusterTask>(t.TaskId) is { } task && RebalanceLabels.GetReplaced(task).Length > 0);
            Require(
                slot.Count(t => !_checker.WasDrained(t.TaskId)) <= (startsFirst ? 2 : 1),
                $"{slot.Count()} tasks really run in slot {slot.Key}"
            );
        }
    }

    private string Describe() =>
        string.Join(
            '\n',
            State
                .All<ClusterTask>()
                .OrderBy(static t => t.ServiceId, StringComparer.Ordinal)
                .ThenBy(static t => t.Slot)
                .Select(static t =>
                    $"{t.ServiceAnnotations?.Name}.{t.Slot} {t.Id} on {t.NodeId}: {t.ObservedState()}, desired {t.DesiredState} {t.Status?.Err}"
                )
        );
}
