// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Tracks the tasks, secrets and configs sent to one node. A change only marks an object as dirty; the diff is computed from the latest
/// state at send time, so a slow node accumulates at most one mark per object. This type is not thread-safe.
/// </summary>
/// <param name="secrets">The values of driver-backed secrets, or null if there are none.</param>
/// <param name="nodes">An optional index to update with the secrets and configs that the node uses.</param>
internal sealed class AssignmentSet(string nodeId, DriverSecrets? secrets = null, DependentNodes? nodes = null)
{
    private readonly Dictionary<string, ClusterTask> _sentTasks = new(StringComparer.Ordinal);
    private readonly Dictionary<DependencyKey, IMessage> _sentDependencies = [];

    // Keyed by task or volume ID.
    private readonly Dictionary<string, IReadOnlyList<DependencyKey>> _dependenciesByTask = new(StringComparer.Ordinal);
    private readonly Dictionary<DependencyKey, int> _useCounts = [];
    private readonly InsertionOrderSet<string> _markedTasks = new();
    private readonly InsertionOrderSet<DependencyKey> _markedDependencies = new();

    /// <summary>The number of objects that may have changed.</summary>
    public int MarkedCount => _markedTasks.Count + _markedDependencies.Count + _markedVolumes.Count;

    /// <summary>The secrets and configs that the node uses.</summary>
    public IEnumerable<DependencyKey> UsedDependencies => _useCounts.Keys;

    /// <summary>Marks a task that is or was on this node as dirty.</summary>
    public void MarkTask(string taskId) => _markedTasks.Add(taskId);

    /// <summary>Determines whether a task is on hold and must not be started yet. See <see cref="HoldOtherTasks"/>.</summary>
    public bool IsHeld(string taskId) => _sentTasks.GetValueOrDefault(taskId)?.DesiredState == TaskState.Assigned;

    /// <summary>Marks a secret or config used by this node as dirty.</summary>
    public void MarkDependency(DependencyKey key) => _markedDependencies.Add(key);

    /// <summary>Marks everything as dirty, for the first message or after missed changes.</summary>
    public void MarkAll(IStoreReader view)
    {
        foreach (string id in _sentTasks.Keys.Order(StringComparer.Ordinal))
        {
            _markedTasks.Add(id);
        }

        foreach (ClusterTask task in view.TasksByNode(nodeId))
        {
            _markedTasks.Add(task.Id);
        }

        foreach (DependencyKey key in _useCounts.Keys.OrderBy(key => key.Kind).ThenBy(key => key.Id, StringComparer.Ordinal))
        {
            _markedDependencies.Add(key);
        }

        MarkVolumes(view);
    }

    /// <summary>
    /// Returns the next changes to send. Secrets and configs are added before the tasks that need them and removed after. Objects that do
    /// not fit in the message stay dirty.
    /// </summary>
    /// <param name="view">The latest state.</param>
    /// <param name="maxBytes">The maximum size of the changes in bytes. At least one change is returned.</param>
    /// <param name="complete">
    /// True for a stream's first message. The node stops any task missing from it, so it includes all of the node's tasks and the
    /// dependencies of those that are starting, even if that exceeds <paramref name="maxBytes"/>.
    /// </param>
    public List<AssignmentChange> TakeChanges(IStoreReader view, int maxBytes, bool complete)
    {
        CountUsers(view, complete);
        var page = new Page(maxBytes);
        if (complete)
        {
            TakeRunningTasks(view, page);
        }

        TakeDependencies(view, page);
        TakeVolumes(view, page, complete);
        _markedTasks.RemoveWhere(id => page.HasSpace && TakeTask(view, id, page, force: false));
        _markedDependencies.RemoveWhere(key => page.HasSpace && TakeUnusedDependency(key, page));
        if (complete)
        {
            HoldOtherTasks(view, page);
        }

        return complete ? [.. page.Changes.OrderBy(change => change.Assignment.ItemCase == Assignment.ItemOneofCase.Task)] : page.Changes;
    }

    private void CountUsers(IStoreReader view, bool complete)
    {
        foreach (string id in _markedTasks)
        {
            ClusterTask? task = view.Get<ClusterTask>(id);
            IReadOnlyList<DependencyKey> now =
                TaskAssignments.IsSentTo(task, nodeId) && TaskAssignments.NeedsDependencies(task!)
                    ? Dependencies(task!, view, mayRun: complete)
                    : [];
            SetDependencies(id, now);
        }

        CountVolumeSecrets(view);
    }

    private void SetDependencies(string id, IReadOnlyList<DependencyKey> now)
    {
        IReadOnlyList<DependencyKey> before = _dependenciesByTask.GetValueOrDefault(id, []);
        foreach (DependencyKey key in now)
        {
            int users = _useCounts.GetValueOrDefault(key);
            _useCounts[key] = users + 1;
            if (users == 0)
            {
                nodes?.Add(key, nodeId);
            }

            if (users == 0 || (secrets?.Find(key.Id) is not null && !_sentDependencies.ContainsKey(key)))
            {
                _markedDependencies.Add(key);
            }
        }

        foreach (DependencyKey key in before)
        {
            int users = _useCounts[key] - 1;
            _useCounts[key] = users;
            if (users == 0)
            {
                _useCounts.Remove(key);
                nodes?.Remove(key, nodeId);
                _markedDependencies.Add(key);
            }
        }

        if (now.Count == 0)
        {
            _dependenciesByTask.Remove(id);
        }
        else
        {
            _dependenciesByTask[id] = now;
        }
    }

    private void TakeRunningTasks(IStoreReader view, Page page)
    {
        var running = new List<string>();
        foreach (string id in _markedTasks)
        {
            if (
                view.Get<ClusterTask>(id) is { } task
                && TaskAssignments.IsSentTo(task, nodeId)
                && task.ObservedState() is >= TaskState.Accepted and <= TaskState.Running
                && !IsWaitingForDriver(task)
            )
            {
                running.Add(id);
                foreach (DependencyKey key in task.ObservedState() < TaskState.Running ? _dependenciesByTask.GetValueOrDefault(id, []) : [])
                {
                    TakeDependency(view, key, page, force: true);
                }
            }
        }

        foreach (string id in running)
        {
            TakeTask(view, id, page, force: true);
        }
    }

    // The remaining tasks are waiting for a secret driver or for room in a message, but may already be running if the previous leader
    // failed to store their status. Send them with desired state ASSIGNED: the node won't start them, but it keeps running ones alive
    // because desired state never moves backward.
    private void HoldOtherTasks(IStoreReader view, Page page)
    {
        foreach (ClusterTask task in view.TasksByNode(nodeId))
        {
            if (IsVisible(task, view) && !_sentTasks.ContainsKey(task.Id))
            {
                ClusterTask held = task.WithDesiredState(TaskState.Assigned);
                page.TryAdd(Change(new Assignment { Task = held }, AssignmentChange.Types.AssignmentAction.Update), force: true);
                _sentTasks.Add(task.Id, held);
            }
        }
    }

    private void TakeDependencies(IStoreReader view, Page page) =>
        _markedDependencies.RemoveWhere(key =>
            _useCounts.ContainsKey(key) && page.HasSpace && TakeDependency(view, key, page, force: false)
        );

    // Returns true if nothing remains to be sent for this dependency.
    private bool TakeDependency(IStoreReader view, DependencyKey key, Page page, bool force)
    {
        IMessage? current = key.Kind == ResourceType.Secret ? secrets?.Find(key.Id) ?? view.Get<Secret>(key.Id) : view.Get<Config>(key.Id);
        IMessage? sent = _sentDependencies.GetValueOrDefault(key);
        if (ReferenceEquals(current, sent) || (current is not null && sent is not null && SameContent(current, sent)))
        {
            return true;
        }

        AssignmentChange change = current is null
            ? Change(ToAssignment(key), AssignmentChange.Types.AssignmentAction.Remove)
            : Change(ToAssignment(current), AssignmentChange.Types.AssignmentAction.Update);
        if (!page.TryAdd(change, force))
        {
            return false;
        }

        if (current is null)
        {
            _sentDependencies.Remove(key);
        }
        else
        {
            _sentDependencies[key] = current;
        }

        return true;
    }

    private bool TakeUnusedDependency(DependencyKey key, Page page)
    {
        if (_useCounts.ContainsKey(key))
        {
            return false;
        }

        if (_sentDependencies.ContainsKey(key))
        {
            if (!page.TryAdd(Change(ToAssignment(key), AssignmentChange.Types.AssignmentAction.Remove), force: false))
            {
                return false;
            }

            _sentDependencies.Remove(key);
        }

        return true;
    }

    private bool TakeTask(IStoreReader view, string id, Page page, bool force)
    {
        ClusterTask? current = view.Get<ClusterTask>(id);
        if (!IsVisible(current, view))
        {
            if (_sentTasks.ContainsKey(id))
            {
                var gone = new Assignment { Task = new ClusterTask { Id = id } };
                if (!page.TryAdd(Change(gone, AssignmentChange.Types.AssignmentAction.Remove), force))
                {
                    return false;
                }

                _sentTasks.Remove(id);
            }

            return true;
        }

        if (_sentTasks.TryGetValue(id, out ClusterTask? sent) && TaskAssignments.SameForNode(sent, current!))
        {
            return true;
        }

        // The task is marked again when the driver responds. A held task that was rejected stays on hold so that the node never starts it.
        if (sent is null ? IsWaitingForDriver(current!) : IsHeld(id) && (IsWaitingForDriver(current!) || IsRejected(current!)))
        {
            return true;
        }

        if (!page.TryAdd(Change(new Assignment { Task = current }, AssignmentChange.Types.AssignmentAction.Update), force))
        {
            return false;
        }

        _sentTasks[id] = current!;
        return true;
    }

    private IReadOnlyList<DependencyKey> Dependencies(ClusterTask task, IStoreReader view, bool mayRun)
    {
        IReadOnlyList<DependencyKey> keys = TaskAssignments.Dependencies(task);
        return secrets?.Resolve(task, keys, view, mayRun) ?? keys;
    }

    // A service's task history from before the node was reserved contains its environment and registry credentials.
    private bool IsVisible(ClusterTask? task, IStoreReader view)
    {
        if (!TaskAssignments.IsSentTo(task, nodeId))
        {
            return false;
        }

        bool isHistory = task!.ServiceId.Length > 0 && task.ObservedState().IsTerminal();
        return !isHistory || view.Get<Node>(nodeId) is not { } node || !ReservedNodes.Excludes(node, task.Spec);
    }

    // SwarmKit agents fail a task if any of its secrets is missing at startup.
    private bool IsWaitingForDriver(ClusterTask task) =>
        task.ObservedState() < TaskState.Running && task.DesiredState <= TaskState.Complete && secrets?.IsWaiting(task.Id) == true;

    private static bool IsRejected(ClusterTask task) =>
        task.ObservedState() == TaskState.Rejected && task.DesiredState <= TaskState.Complete;

    private static bool SameContent(IMessage a, IMessage b) =>
        (a, b) switch
        {
            (Secret x, Secret y) => Equals(x.Spec, y.Spec) && x.Internal == y.Internal,
            (Config x, Config y) => Equals(x.Spec, y.Spec),
            _ => false,
        };

    private static Assignment ToAssignment(IMessage dependency) =>
        dependency is Secret secret ? new Assignment { Secret = secret } : new Assignment { Config = (Config)dependency };

    private static Assignment ToAssignment(DependencyKey key) =>
        key.Kind == ResourceType.Secret
            ? new Assignment { Secret = new Secret { Id = key.Id } }
            : new Assignment { Config = new Config { Id = key.Id } };

    private static AssignmentChange Change(Assignment assignment, AssignmentChange.Types.AssignmentAction action) =>
        new() { Assignment = assignment, Action = action };

    private sealed class Page(int maxBytes)
    {
        // The maximum size of a change's protobuf tag and length prefix.
        private const int ChangeOverhead = 6;

        private int _bytes;

        public List<AssignmentChange> Changes { get; } = [];

        public bool HasSpace { get; private set; } = true;

        public bool TryAdd(AssignmentChange change, bool force)
        {
            int size = change.CalculateSize() + ChangeOverhead;
            if (!force && Changes.Count > 0 && _bytes + size > maxBytes)
            {
                HasSpace = false;
                return false;
            }

            Changes.Add(change);
            _bytes += size;
            return true;
        }
    }

    private readonly Dictionary<string, AssignmentChange> _sentVolumes = new(StringComparer.Ordinal);
    private readonly InsertionOrderSet<string> _markedVolumes = new();

    /// <summary>Marks a volume that is or was on this node as dirty.</summary>
    public void MarkVolume(string volumeId) => _markedVolumes.Add(volumeId);

    private void MarkVolumes(IStoreReader view)
    {
        foreach (string id in _sentVolumes.Keys.Order(StringComparer.Ordinal))
        {
            _markedVolumes.Add(id);
        }

        foreach (Volume volume in view.All<Volume>().Where(v => v.FindStatus(nodeId) is not null))
        {
            _markedVolumes.Add(volume.Id);
        }
    }

    // The node's storage plugin needs the volume's secrets.
    private void CountVolumeSecrets(IStoreReader view)
    {
        foreach (string id in _markedVolumes)
        {
            Volume? volume = view.Get<Volume>(id);
            bool isNeeded = volume?.FindStatus(nodeId)?.State is State.Published or State.PendingNodeUnpublish;
            IEnumerable<VolumeSecret> needed = isNeeded ? volume!.Spec.Secrets : [];
            SetDependencies(id, [.. needed.Select(static s => new DependencyKey(ResourceType.Secret, s.Secret)).Distinct()]);
        }
    }

    // The first message must list every volume, because the node releases any that are missing.
    private void TakeVolumes(IStoreReader view, Page page, bool force) =>
        _markedVolumes.RemoveWhere(id => (force || page.HasSpace) && TakeVolume(view.Get<Volume>(id), id, page, force));

    private bool TakeVolume(Volume? volume, string id, Page page, bool force)
    {
        AssignmentChange? sent = _sentVolumes.GetValueOrDefault(id);
        AssignmentChange? current = GetChange(volume, sent);
        if (current is not null && !current.Equals(sent) && !page.TryAdd(current, force))
        {
            return false;
        }

        if (current is null || volume is null)
        {
            _sentVolumes.Remove(id);
        }
        else
        {
            _sentVolumes[id] = current;
        }

        return true;
    }

    private AssignmentChange? GetChange(Volume? volume, AssignmentChange? sent)
    {
        if (volume?.FindStatus(nodeId) is not { } status)
        {
            // The volume was force-removed.
            return sent?.Action == AssignmentChange.Types.AssignmentAction.Update
                ? Change(sent.Assignment, AssignmentChange.Types.AssignmentAction.Remove)
                : null;
        }

        return status.State switch
        {
            State.Published => Change(ToAssignment(volume, status), AssignmentChange.Types.AssignmentAction.Update),
            State.PendingNodeUnpublish => Change(ToAssignment(volume, status), AssignmentChange.Types.AssignmentAction.Remove),
            _ => null,
        };
    }

    private static Assignment ToAssignment(Volume volume, VolumePublishStatus status)
    {
        var assignment = new VolumeAssignment
        {
            Id = volume.Id,
            VolumeId = volume.VolumeInfo.VolumeId,
            Driver = volume.Spec.Driver,
            AccessMode = volume.Spec.AccessMode,
            VolumeContext = { volume.VolumeInfo.VolumeContext },
            PublishContext = { status.PublishContext },
            Secrets = { volume.Spec.Secrets },
        };
        assignment.PublishContext.Remove(ClusterVolumes.PluginNodeIdKey);
        return new Assignment { Volume = assignment };
    }
}
