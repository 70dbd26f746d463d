// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// The tasks that will stop. A task is drained when no node sends new connections to it. Until then, this class knows one node for which it
/// waits. So each acknowledgement causes work only for the tasks that wait for this node. Not thread-safe.
/// </summary>
internal sealed class TaskDrains
{
    // Task → the node for which it waits. Empty if the task is drained.
    private readonly Dictionary<string, string> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SortedSet<string>> _byNode = new(StringComparer.Ordinal);

    /// <summary>Checks whether this class knows a task.</summary>
    public bool Contains(string taskId) => _tasks.ContainsKey(taskId);

    /// <summary>Checks whether no node sends new connections to a task.</summary>
    public bool IsDrained(string taskId) => _tasks.TryGetValue(taskId, out string? nodeId) && nodeId.Length == 0;

    /// <summary>Sets the node for which a task waits.</summary>
    /// <param name="nodeId">The node. Empty if the task is drained.</param>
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

    /// <summary>Removes a task that has ended, or that will not stop.</summary>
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

    /// <summary>Returns the tasks that wait for a node, in order.</summary>
    public IReadOnlyList<string> WaitingFor(string nodeId) =>
        _byNode.TryGetValue(nodeId, out SortedSet<string>? waiting) ? [.. waiting] : [];

    /// <summary>Removes all tasks.</summary>
    public void Clear()
    {
        _tasks.Clear();
        _byNode.Clear();
    }
}
