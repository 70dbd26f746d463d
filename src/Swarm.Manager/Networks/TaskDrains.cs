// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// Tracks draining tasks until no node is sending them new connections. Each task waits on one node at a time, so an acknowledgment
/// rechecks only the tasks waiting on that node. Not thread-safe.
/// </summary>
internal sealed class TaskDrains
{
    // Maps each task to the node it is waiting on, or to an empty string once drained.
    private readonly Dictionary<string, string> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SortedSet<string>> _byNode = new(StringComparer.Ordinal);

    /// <summary>Checks whether a task is being tracked.</summary>
    public bool Contains(string taskId) => _tasks.ContainsKey(taskId);

    /// <summary>Checks whether all nodes have stopped sending new connections to a task.</summary>
    public bool IsDrained(string taskId) => _tasks.TryGetValue(taskId, out string? nodeId) && nodeId.Length == 0;

    /// <summary>Sets the node that a task is waiting on.</summary>
    /// <param name="nodeId">The node ID, or empty if the task is drained.</param>
    public void Set(string taskId, string nodeId)
    {
        Remove(taskId);
        _tasks.Add(taskId, nodeId);
        if (nodeId.Length == 0)
        {
            return;
        }

        if (!_byNode.TryGetValue(nodeId, out SortedSet<string>? waiting))
        {
            waiting = new SortedSet<string>(StringComparer.Ordinal);
            _byNode.Add(nodeId, waiting);
        }

        waiting.Add(taskId);
    }

    /// <summary>Removes a task that has stopped or is no longer draining.</summary>
    public void Remove(string taskId)
    {
        if (_tasks.Remove(taskId, out string? nodeId) && _byNode.TryGetValue(nodeId, out SortedSet<string>? waiting))
        {
            waiting.Remove(taskId);
            if (waiting.Count == 0)
            {
                _byNode.Remove(nodeId);
            }
        }
    }

    /// <summary>Returns the sorted IDs of the tasks waiting on a node.</summary>
    public IReadOnlyList<string> WaitingFor(string nodeId) =>
        _byNode.TryGetValue(nodeId, out SortedSet<string>? waiting) ? [.. waiting] : [];

    /// <summary>Removes all tasks.</summary>
    public void Clear()
    {
        _tasks.Clear();
        _byNode.Clear();
    }
}
