// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker;

/// <summary>Remembers the tasks in a row that have ended soon after their start. Their unnamed volumes would fill the disk. Thread-safe.</summary>
internal sealed class EarlyEnds
{
    private const int MaxKept = 3;
    private const int MaxServices = 1_000;

    private readonly Dictionary<string, HashSet<string>> _keptTasks = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    /// <summary>Notes the removal of a task. Another attempt to remove the same task does not count again.</summary>
    /// <returns>Whether the node may keep its unnamed volumes.</returns>
    public bool Add(string serviceId, string taskId, bool hasEndedEarly)
    {
        lock (_lock)
        {
            _keptTasks.Remove(serviceId, out HashSet<string>? kept);
            if (!hasEndedEarly)
            {
                return true;
            }

            if (_keptTasks.Count >= MaxServices)
            {
                _keptTasks.Clear();
            }

            kept ??= new HashSet<string>(StringComparer.Ordinal);
            _keptTasks[serviceId] = kept;
            return kept.Contains(taskId) || (kept.Count < MaxKept && kept.Add(taskId));
        }
    }
}
