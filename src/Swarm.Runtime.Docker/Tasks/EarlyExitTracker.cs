// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker;

/// <summary>
/// Tracks each service's consecutive early task exits, so that a crash loop cannot fill the disk with anonymous volumes. Thread-safe.
/// </summary>
internal sealed class EarlyExitTracker
{
    private const int MaxKept = 3;
    private const int MaxServices = 1_000;

    private readonly Dictionary<string, HashSet<string>> _keptTasks = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    /// <summary>Records a task's removal. Retries for the same task count only once.</summary>
    /// <returns>True if the node may keep the task's anonymous volumes.</returns>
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
