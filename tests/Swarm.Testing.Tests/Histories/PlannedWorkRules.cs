// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Testing.Tests.Histories;

/// <summary>
/// The invariants for data, drains and canaries. The steps report what the user has allowed, so that the checks need not trust the
/// leader's own records.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>No task starts away from its data unless a user allowed it, and two tasks never use that data at the same time.</item>
/// <item>A start-first drain keeps one ready task in each slot until its deadline.</item>
/// <item>Before promotion, no more slots get the new spec than there are canaries.</item>
/// </list>
/// </remarks>
internal sealed class PlannedWorkRules(HistoryCluster history, StoreWriter writer) : IDisposable
{
    private static readonly EngineDisk Nowhere = new("no disk");

    private readonly FeedReader _feed = writer.Feed.Subscribe(int.MaxValue);
    private readonly Dictionary<string, EngineDisk> _startedOn = new(StringComparer.Ordinal);
    private readonly Dictionary<string, EngineDisk> _data = new(StringComparer.Ordinal);
    private readonly List<string> _violations = [];
    private StoreView _before = writer.Committed;

    /// <summary>Gets, for each node, the earliest time at which its latest drain may stop all tasks.</summary>
    public Dictionary<string, DateTimeOffset> Deadlines { get; } = new(StringComparer.Ordinal);

    public void Dispose() => _feed.Dispose();

    /// <summary>Reads all entries from now on.</summary>
    public FeedReader Follow() => writer.Feed.Subscribe(int.MaxValue);

    /// <summary>Allows a slot's task to start without its data.</summary>
    public void GiveUp(ClusterTask task) => _data.Remove(SimulatedEngine.GetVolumes(task).Single());

    /// <summary>Requires a slot's task to start on the disk that holds the copy of its data.</summary>
    public void UseCopy(ClusterTask task, EngineDisk disk) => _data[SimulatedEngine.GetVolumes(task).Single()] = disk;

    /// <summary>Gets the disk on which a task last ran with a volume, or null if there is none.</summary>
    public EngineDisk? FindData(string volume)
    {
        ReadEntries();
        return _data.GetValueOrDefault(volume);
    }

    /// <summary>Sets whether a volume's files are gone, in which case no task may start with it.</summary>
    public void SetGone(string volume, bool isGone)
    {
        if (isGone)
        {
            _data[volume] = Nowhere;
        }
        else if (FindData(volume) == Nowhere)
        {
            _data.Remove(volume);
        }
    }

    public void OnStart(ClusterTask task, EngineDisk disk)
    {
        ReadEntries();
        _startedOn[task.Id] = disk;

        // A partitioned node does not know yet that its task has been replaced.
        if (history.State.Get<ClusterTask>(task.Id)?.DesiredState != TaskState.Running)
        {
            return;
        }

        foreach (string volume in SimulatedEngine.GetVolumes(task).Where(_data.ContainsKey))
        {
            history.Count("starts with data");
            Require(_data[volume] == disk, $"task {task.Id} starts on {disk.Id}, but its data is on {_data[volume].Id}");
            int writers = disk.Running.Values.Count(c => SimulatedEngine.GetVolumes(c.Owner).Contains(volume));
            Require(writers == 1, $"task {task.Id} starts while another task uses the volume {volume}");
        }
    }

    public void Check()
    {
        ReadEntries();
        history.Require(_violations.Count == 0, string.Join(", ", _violations));
    }

    private void ReadEntries()
    {
        while (_feed.TryRead(out FeedItem? entry))
        {
            foreach (ClusterTask task in entry.Changes.Select(static c => c.New).OfType<ClusterTask>())
            {
                ClusterTask? old = _before.Get<ClusterTask>(task.Id);
                if (old is null)
                {
                    CheckCanaries(task, entry.View);
                }
                else if (IsReady(old) && task.ObservedState() == TaskState.Running && task.DesiredState == TaskState.Shutdown)
                {
                    CheckDrain(task, entry.View);
                }
                else if (IsReady(task) && SimulatedEngine.GetVolumes(task).SingleOrDefault() is { } volume)
                {
                    _data[volume] = _startedOn[task.Id];
                }
            }

            _before = entry.View;
        }
    }

    private static bool IsReady(ClusterTask task) => task.ObservedState() == TaskState.Running && task.DesiredState == TaskState.Running;

    private static bool DrainStartsFirst(ClusterTask task, StoreView state) =>
        state.Get<Node>(task.NodeId) is { Spec.Availability: NodeSpec.Types.Availability.Drain } node
        && !node.HasLost(task)
        && state.Get<Service>(task.ServiceId)?.Spec is { Replicated.Replicas: var replicas } spec
        && task.Spec.Container?.Mounts.Count is null or 0
        && !VolumeSteps.IsUsedBy(spec)
        && (replicas > 1 || spec.Update?.Order == UpdateConfig.Types.UpdateOrder.StartFirst);

    private void CheckDrain(ClusterTask stopped, StoreView state)
    {
        // An update can stop a task in the same entry, just before the drain starts.
        bool isUpdate =
            !DrainStartsFirst(stopped, _before) && !Equals(stopped.SpecVersion, state.Get<Service>(stopped.ServiceId)?.SpecVersion);
        if (isUpdate || !DrainStartsFirst(stopped, state) || stopped.Meta.UpdatedAt.ToDateTimeOffset() >= Deadlines[stopped.NodeId])
        {
            return;
        }

        history.Count("moves that start first");
        Require(state.TasksBySlot(stopped.ServiceId, stopped.Slot).Any(IsReady), $"the drain has stopped task {stopped.Id} too early");
    }

    private void CheckCanaries(ClusterTask created, StoreView state)
    {
        if (state.Get<Service>(created.ServiceId) is not { Spec.Task.Container: not null } service || !service.HasActiveCanaries())
        {
            return;
        }

        history.Count("tasks created beside canaries");
        Require(
            CountUpdated(state) <= Math.Max(Canaries.GetCount(service.Spec), CountUpdated(_before)),
            $"task {created.Id} has the spec of the canaries before their promotion"
        );

        int CountUpdated(StoreView view) =>
            view.TasksByService(service.Id)
                .Where(t => t.DesiredState <= TaskState.Running && t.Spec.Equals(service.Spec.Task))
                .DistinctBy(static t => t.Slot)
                .Count();
    }

    // An exception inside an executor would only fail its task.
    private void Require(bool condition, string message)
    {
        if (!condition)
        {
            _violations.Add(message);
        }
    }
}
