// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Text.Json;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Live;

/// <summary>The cluster state cached while at least one viewer is connected. Thread-safe.</summary>
internal sealed class LiveState
{
    private readonly Lock _lock = new();
    private readonly ClusterRows _rows = new();
    private readonly HashSet<LiveViewer> _viewers = [];

    // The watch error for each object kind, or null if healthy. A kind has no entry until its first result.
    private readonly SortedDictionary<string, string?> _watches = new(StringComparer.Ordinal);
    private string? _managerProblem;
    private DateTimeOffset? _currentAt;
    private UsageState? _usage;
    private IReadOnlyList<TaskUsage> _taskUsage = [];

    private string? Problem => _managerProblem ?? _watches.Values.FirstOrDefault(static p => p is not null);

    // Wait until every kind is listed so that viewers don't see a partial cluster.
    private bool IsReady => _watches.Count == ClusterMirror.Kinds || Problem is not null;

    /// <summary>Adds a viewer, whose first message will be a full snapshot.</summary>
    public LiveViewer Add()
    {
        var viewer = new LiveViewer();
        lock (_lock)
        {
            _viewers.Add(viewer);
            viewer.Signal();
        }

        return viewer;
    }

    /// <summary>Removes a viewer.</summary>
    /// <returns>True if it was the last viewer.</returns>
    public bool Remove(LiveViewer viewer)
    {
        lock (_lock)
        {
            _viewers.Remove(viewer);
            viewer.Dispose();
            return _viewers.Count == 0;
        }
    }

    /// <summary>Wakes a viewer so that it sends a keep-alive.</summary>
    public void KeepAlive(LiveViewer viewer)
    {
        lock (_lock)
        {
            if (_viewers.Contains(viewer))
            {
                viewer.Signal();
            }
        }
    }

    public void Apply(Action<ClusterRows> change)
    {
        lock (_lock)
        {
            change(_rows);
            SignalAll();
        }
    }

    /// <summary>Sets the state of a watch.</summary>
    /// <param name="kind">The object kind.</param>
    /// <param name="problem">Why the watch is failing, or null once its initial listing is complete.</param>
    /// <returns>True if the problem shown to viewers changed.</returns>
    public bool SetWatch(string kind, string? problem)
    {
        lock (_lock)
        {
            string? before = Problem;
            _watches[kind] = problem;
            SignalAll();
            return Problem != before;
        }
    }

    /// <summary>Records the result of polling the managers.</summary>
    /// <param name="managers">All managers, or null if the call failed.</param>
    /// <param name="problem">The call's error or a warning that there is no leader; otherwise null.</param>
    /// <param name="currentAt">When the responding manager last had a leader, or null if the call failed.</param>
    /// <returns>True if the problem shown to viewers changed.</returns>
    public bool SetManagers(IReadOnlyList<Node>? managers, string? problem, DateTimeOffset? currentAt = null)
    {
        lock (_lock)
        {
            string? before = Problem;
            _managerProblem = problem;
            if (managers is not null)
            {
                _rows.SetManagers(managers);
            }

            // While there is a problem, a response can only show that the state is older than it seemed.
            if (Problem is null || currentAt < _currentAt || (_currentAt is null && problem is not null))
            {
                _currentAt = currentAt;
            }

            bool isOther = Problem != before;
            if (isOther || _rows.HasChanges)
            {
                SignalAll();
            }

            return isOther;
        }
    }

    /// <summary>Records that a poll of the managers is overdue, unless an earlier poll found a more specific problem.</summary>
    public void SetManagersSlow()
    {
        lock (_lock)
        {
            _managerProblem ??= "the managers are not responding";
            SignalAll();
        }
    }

    /// <summary>Records the latest task and machine usage.</summary>
    public void SetUsage(IReadOnlyList<TaskUsage> tasks, params IReadOnlyList<TaskUsage> machines)
    {
        UsageState usage = UsageRows.Create(tasks, machines);
        lock (_lock)
        {
            if (usage.Nodes.Count > 0 || _usage is { Nodes.Count: > 0 })
            {
                _usage = usage;
                _taskUsage = tasks;
                SignalAll();
            }
        }
    }

    /// <summary>Gets the latest resource usage of a service's tasks.</summary>
    public IReadOnlyList<UsageRow> GetUsage(string serviceId)
    {
        lock (_lock)
        {
            return [.. _taskUsage.Where(t => t.ServiceId == serviceId).Select(UsageRows.Create)];
        }
    }

    /// <summary>Takes a viewer's pending events.</summary>
    /// <returns>The events, or a single keep-alive if nothing has changed.</returns>
    public IReadOnlyList<SseItem<string>> Take(LiveViewer viewer)
    {
        ClusterState? state = null;
        UsageState? usage = null;
        lock (_lock)
        {
            if (IsReady)
            {
                IReadOnlyCollection<string> changes = _rows.TakeChanges();
                foreach (LiveViewer other in _viewers)
                {
                    other.Add(changes);
                }

                if (viewer.TryTake(Problem, out IReadOnlyCollection<string>? changed))
                {
                    state = _rows.Read(changed, Problem) with { CurrentAt = Problem is null ? null : _currentAt };
                }

                usage = viewer.TryTakeUsage(_usage) ? _usage : null;
            }
        }

        var events = new List<SseItem<string>>();
        if (state is not null)
        {
            events.Add(new SseItem<string>(JsonSerializer.Serialize(state, DashboardJson.Default.ClusterState), "state"));
        }

        if (usage is not null)
        {
            events.Add(new SseItem<string>(JsonSerializer.Serialize(usage, DashboardJson.Default.UsageState), "usage"));
        }

        return events.Count > 0 ? events : [new SseItem<string>("{}", "alive")];
    }

    private void SignalAll()
    {
        if (IsReady)
        {
            foreach (LiveViewer viewer in _viewers)
            {
                viewer.Signal();
            }
        }
    }
}

/// <summary>
/// Tracks the updates not yet sent to one viewer. Changes to the same object are coalesced, so a slow reader's backlog is bounded by the
/// object count. All methods except <see cref="WaitAsync"/> are called under the <see cref="LiveState"/> lock.
/// </summary>
internal sealed class LiveViewer : IDisposable
{
    private readonly SemaphoreSlim _signal = new(0);
    private HashSet<string>? _changed;
    private string? _problem;
    private object? _usage;

    /// <summary>Waits until there is an update to send or a keep-alive is due.</summary>
    /// <returns>False if <paramref name="stop"/> was canceled.</returns>
    public async Task<bool> WaitAsync(CancellationToken stop)
    {
        try
        {
            await _signal.WaitAsync(stop);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Releases the current or next wait.</summary>
    public void Signal()
    {
        if (_signal.CurrentCount == 0)
        {
            _signal.Release();
        }
    }

    /// <summary>Marks rows as changed. Does nothing before the first message, which is a full snapshot.</summary>
    public void Add(IReadOnlyCollection<string> changed) => _changed?.UnionWith(changed);

    /// <summary>Takes the IDs of the changed rows.</summary>
    /// <param name="problem">The current problem.</param>
    /// <param name="changed">The IDs, or null if the viewer needs a full snapshot.</param>
    /// <returns>False if the viewer is up to date.</returns>
    public bool TryTake(string? problem, out IReadOnlyCollection<string>? changed)
    {
        changed = _changed;
        if (_changed?.Count == 0 && problem == _problem)
        {
            return false;
        }

        _changed = new HashSet<string>(StringComparer.Ordinal);
        _problem = problem;
        return true;
    }

    /// <summary>Marks the latest usage sample as sent.</summary>
    /// <returns>False if it was already sent or there is none.</returns>
    public bool TryTakeUsage(object? usage)
    {
        bool isNew = usage is not null && usage != _usage;
        _usage = usage;
        return isNew;
    }

    public void Dispose() => _signal.Dispose();
}
