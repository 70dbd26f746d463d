// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker;

/// <summary>Counts the tasks in a row that have ended soon after their start. Their unnamed volumes would fill the disk. Thread-safe.</summary>
internal sealed class EarlyEnds
{
    private const int MaxKept = 3;
    private const int MaxServices = 1_000;

    private readonly Dictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    /// <summary>Notes the removal of a task.</summary>
    /// <returns>Whether the node may keep its unnamed volumes.</returns>
    public bool Add(string serviceId, bool hasEndedEarly)
    {
        lock (_lock)
        {
            _counts.Remove(serviceId, out int count);
            if (_counts.Count >= MaxServices)
            {
                _counts.Clear();
            }

            if (hasEndedEarly)
            {
                _counts[serviceId] = Math.Min(count + 1, MaxKept);
            }

            return !hasEndedEarly || count < MaxKept;
        }
    }
}
