// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Text.Json;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Live;

/// <summary>The state of the cluster while at least one page is connected. Thread-safe.</summary>
internal sealed class LiveState
{
    private readonly Lock _lock = new();
    private readonly ClusterRows _rows = new();
    private readonly HashSet<LiveViewer> _viewers = [];

    // Kind → the problem of its watch. Null if the watch works. A kind is missing until its first result.
    private readonly SortedDictionary<string, string?> _watches = new(StringComparer.Ordinal);
    private string? _managerProblem;
    private UsageState? _usage;
    private IReadOnlyList<TaskUsage> _taskUsage = [];

    private string? Problem => _managerProblem ?? _watches.Values.FirstOrDefault(static p => p is not null);

    // Until all kinds are listed, a page would show a part of the cluster.
    private bool IsReady => _watches.Count == ClusterFollower.Kinds || Problem is not null;

    /// <summary>Adds a page. Its first message contains the complete state.</summary>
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

    /// <summary>Removes a page.</summary>
    /// <returns>True if no page is left.</returns>
    public bool Remove(LiveViewer viewer)
    {
        lock (_lock)
        {
            _viewers.Remove(viewer);
            viewer.Dispose();
            return _viewers.Count == 0;
        }
    }

    /// <summary>Ends the wait of a page, so that its connection stays open.</summary>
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
    /// <param name="kind">The kind of the objects.</param>
    /// <param name="problem">The reason why the watch does not work. Null if all objects of the kind are listed.</param>
    /// <returns>True if the pages show another problem now.</returns>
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

    /// <summary>Sets the state of the managers.</summary>
    /// <param name="managers">All managers. Null if the last call failed.</param>
    /// <param name="problem">The reason why it failed. Null if it succeeded.</param>
    /// <returns>True if the pages show another problem now.</returns>
    public bool SetManagers(IReadOnlyList<Node>? managers, string? problem)
    {
        lock (_lock)
        {
            string? before = Problem;
            _managerProblem = problem;
            if (managers is not null)
            {
                _rows.SetManagers(managers);
            }

            bool isOther = Problem != before;
            if (isOther || _rows.HasChanges)
            {
                SignalAll();
            }

            return isOther;
        }
    }

    /// <summary>Sets the last measurement of all tasks and machines.</summary>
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

    /// <summary>Gets the last measurement of the tasks of a service.</summary>
    public IReadOnlyList<UsageRow> GetUsage(string serviceId)
    {
        lock (_lock)
        {
            return [.. _taskUsage.Where(t => t.ServiceId == serviceId).Select(UsageRows.Create)];
        }
    }

    /// <summary>Creates the events that a page does not have yet.</summary>
    /// <returns>The events. At least one: a sign of life if nothing has changed.</returns>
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

                state = viewer.TryTake(Problem, out IReadOnlyCollection<string>? changed) ? _rows.Read(changed, Problem) : null;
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
/// What one page does not know yet. If a page reads slowly, changes of the same object become one change. So the size is limited by the
/// number of objects. <see cref="LiveState"/> calls all methods except <see cref="WaitAsync"/> under its lock.
/// </summary>
internal sealed class LiveViewer : IDisposable
{
    private readonly SemaphoreSlim _signal = new(0);
    private HashSet<string>? _changed;
    private string? _problem;
    private object? _usage;

    /// <summary>Waits until there is something to send, or until the connection needs a sign of life.</summary>
    /// <returns>False after <paramref name="stop"/>.</returns>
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

    /// <summary>Ends the current or the next wait.</summary>
    public void Signal()
    {
        if (_signal.CurrentCount == 0)
        {
            _signal.Release();
        }
    }

    /// <summary>Adds changes. Before the first message, there is nothing to add, because that message is complete.</summary>
    public void Add(IReadOnlyCollection<string> changed) => _changed?.UnionWith(changed);

    /// <summary>Takes the ids of changed rows.</summary>
    /// <param name="problem">The current problem.</param>
    /// <param name="changed">The ids. Null if the page needs the complete state.</param>
    /// <returns>False if the page knows everything.</returns>
    public bool TryTake(string? problem, out IReadOnlyCollection<string>? changed)
    {
        changed = _changed;
        if (_changed is { Count: 0 } && problem == _problem)
        {
            return false;
        }

        _changed = new HashSet<string>(StringComparer.Ordinal);
        _problem = problem;
        return true;
    }

    /// <summary>Takes the last measurement.</summary>
    /// <returns>False if the page has it already, or if there is none.</returns>
    public bool TryTakeUsage(object? usage)
    {
        bool isNew = usage is not null && usage != _usage;
        _usage = usage;
        return isNew;
    }

    public void Dispose() => _signal.Dispose();
}
