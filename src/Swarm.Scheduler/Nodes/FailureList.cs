// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>The remembered failures of one node: for each service version, the failed tasks and their times.</summary>
internal sealed class FailureList
{
    private readonly Dictionary<ServiceVersion, List<(string TaskId, DateTimeOffset At)>> _failures = [];

    public bool IsEmpty => _failures.Count == 0;

    /// <summary>Adds the failure of a task. Returns false if it was already added.</summary>
    public bool Add(ServiceVersion version, string taskId, DateTimeOffset at)
    {
        if (!_failures.TryGetValue(version, out List<(string TaskId, DateTimeOffset At)>? list))
        {
            _failures.Add(version, list = []);
        }

        if (list.Exists(f => f.TaskId == taskId))
        {
            return false;
        }

        list.Add((taskId, at));
        return true;
    }

    /// <summary>Removes a failure. Returns true if it was the last failure of its service version.</summary>
    public bool Remove(ServiceVersion version, string taskId)
    {
        if (!_failures.TryGetValue(version, out List<(string TaskId, DateTimeOffset At)>? list))
        {
            return false;
        }

        list.RemoveAll(f => f.TaskId == taskId);
        return list.Count == 0 && _failures.Remove(version);
    }

    public int Count(ServiceVersion version, DateTimeOffset after) =>
        _failures.TryGetValue(version, out List<(string TaskId, DateTimeOffset At)>? list) ? list.Count(f => f.At > after) : 0;
}
