// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// The groups that have no suitable node, indexed by the changes that could unblock them and by the age of their pending reason.
/// </summary>
internal sealed class WaitingGroups
{
    // There are few distinct keys, so a change is matched against a handful of lists instead of every group.
    private readonly SortedDictionary<NodeChangeKinds, LinkedList<TaskGroup>> _byRemedies = [];
    private readonly Dictionary<string, LinkedList<TaskGroup>> _byNode = new(StringComparer.Ordinal);
    private readonly LinkedList<TaskGroup> _byExplanation = new();
    private long _nodeChanges;

    /// <summary>Gets the number of waiting groups that have no preassigned node.</summary>
    public int Count => _byExplanation.Count;

    /// <summary>Gets the groups with no preassigned node, keyed by the node changes that could unblock them.</summary>
    public IEnumerable<KeyValuePair<NodeChangeKinds, LinkedList<TaskGroup>>> ByRemedies => _byRemedies;

    /// <summary>Gets all groups, oldest pending reason first, with preassigned groups last.</summary>
    public IEnumerable<TaskGroup> All => _byExplanation.Concat(_byNode.Values.SelectMany(static g => g));

    /// <summary>
    /// Gets the group with the oldest stale pending reason, or null if all are current. Preassigned groups are excluded, because they are
    /// retried whenever their node changes.
    /// </summary>
    public TaskGroup? Outdated => _byExplanation.First?.Value is { } oldest && oldest.ExplainedAt < _nodeChanges ? oldest : null;

    /// <summary>Gets the waiting groups that are preassigned to a node.</summary>
    public IReadOnlyCollection<TaskGroup> WaitingFor(string nodeId) =>
        _byNode.TryGetValue(nodeId, out LinkedList<TaskGroup>? groups) ? groups : (IReadOnlyCollection<TaskGroup>)[];

    /// <summary>Marks all pending reasons as stale after a node is changed or removed.</summary>
    public void NodeChanged() => _nodeChanges++;

    public void Add(TaskGroup group, bool isExplained)
    {
        if (group.NodeId.Length > 0)
        {
            group.Places = (ListOf(_byNode, group.NodeId).AddLast(group), null);
            return;
        }

        group.HasOldFailure |= !isExplained;
        group.ExplainedAt = isExplained ? _nodeChanges : -1;
        group.Places = (
            ListOf(_byRemedies, group.Failure?.Remedies ?? NodeChangeKinds.All).AddLast(group),
            isExplained ? _byExplanation.AddLast(group) : _byExplanation.AddFirst(group)
        );
    }

    /// <summary>Removes a group, if present.</summary>
    public void Remove(TaskGroup group)
    {
        if (group.Places.ByChange is { } place && place.List is { } groups)
        {
            groups.Remove(place);
            if (groups.Count == 0 && group.NodeId.Length > 0)
            {
                _byNode.Remove(group.NodeId);
            }
        }

        if (group.Places.ByExplanation is { } explanation)
        {
            _byExplanation.Remove(explanation);
        }

        group.Places = default;
    }

    private static LinkedList<TaskGroup> ListOf<TKey>(IDictionary<TKey, LinkedList<TaskGroup>> lists, TKey key)
    {
        if (!lists.TryGetValue(key, out LinkedList<TaskGroup>? list))
        {
            list = new LinkedList<TaskGroup>();
            lists.Add(key, list);
        }

        return list;
    }
}
