// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>
/// A deterministic state machine that decides which attachments to release. The engine normally releases their addresses, but they leak if
/// the engine is killed or the node stops during container startup. Not thread-safe.
/// </summary>
/// <param name="grace">How long an attachment may exist without a connected container.</param>
internal sealed class UnusedAttachments(TimeSpan grace)
{
    private readonly SortedSet<string> _released = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, DateTimeOffset> _unusedSince = new(StringComparer.Ordinal);

    /// <summary>Records that the engine no longer needs an attachment.</summary>
    public void Release(string taskId) => _released.Add(taskId);

    /// <summary>Records that the managers have removed an attachment.</summary>
    public void Removed(string taskId) => _released.Remove(taskId);

    /// <summary>Gets the attachments that are due for removal.</summary>
    /// <param name="tasks">The local tasks that have addresses.</param>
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
