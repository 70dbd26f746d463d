// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>
/// Decides which attachments must be returned to the managers. Usually the engine releases their addresses. But it does not if it was killed
/// while it started a container, or if the node stopped at this moment. Deterministic state machine. Not thread-safe.
/// </summary>
/// <param name="grace">How long an attachment can exist before its container is connected.</param>
internal sealed class UnusedAttachments(TimeSpan grace)
{
    private readonly SortedSet<string> _released = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, DateTimeOffset> _unusedSince = new(StringComparer.Ordinal);

    /// <summary>The engine no longer needs an attachment.</summary>
    public void Release(string taskId) => _released.Add(taskId);

    /// <summary>The managers have removed an attachment.</summary>
    public void Removed(string taskId) => _released.Remove(taskId);

    /// <summary>Gets the attachments to remove now.</summary>
    /// <param name="tasks">The tasks of this node that have addresses.</param>
    /// <param name="used">The ids of the tasks whose containers are connected.</param>
    /// <returns>The ids of the attachment tasks.</returns>
    public IReadOnlyList<string> GetDue(IReadOnlyList<NetworkTask> tasks, IReadOnlySet<string> used, DateTimeOffset now)
    {
        HashSet<string> unused =
        [
            .. tasks
                .Where(t => t is { ServiceId: "", IsStandalone: false } && !used.Contains(t.Id) && !_released.Contains(t.Id))
                .Select(static t => t.Id),
        ];
        foreach (string known in _unusedSince.Keys.Where(id => !unused.Contains(id)).ToArray())
        {
            _unusedSince.Remove(known);
        }

        foreach (string id in unused)
        {
            if (!_unusedSince.TryAdd(id, now) && now - _unusedSince[id] >= grace)
            {
                _released.Add(id);
            }
        }

        return [.. _released];
    }
}
