// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// The groups for which no node was suitable. Finds the groups that a change can help, and the groups with an old explanation.
/// </summary>
internal sealed class WaitingGroups
{
    // Few different values occur. So a change is compared with a few lists, not with all groups.
    private readonly SortedDictionary<NodeChangeKinds, LinkedList<TaskGroup>> _byRemedies = [];
    private readonly Dictionary<string, LinkedList<TaskGroup>> _byNode = new(StringComparer.Ordinal);
    private readonly LinkedList<TaskGroup> _byExplanation = new();
    private long _nodeChanges;

    /// <summary>The number of groups that wait for any node.</summary>
    public int Count => _byExplanation.Count;

    /// <summary>The groups that wait for any node, by the kinds of node changes that can help them.</summary>
    public IEnumerable<KeyValuePair<NodeChangeKinds, LinkedList<TaskGroup>>> ByRemedies => _byRemedies;

    /// <summary>All groups, in the order of their explanations, and then the groups with a preassigned node.</summary>
    public IEnumerable<TaskGroup> All => _byExplanation.Concat(_byNode.Values.SelectMany(static g => g));

    /// <summary>
    /// The group with the oldest explanation, if nodes changed after it. Null if all explanations are up to date. Groups with a preassigned
    /// node are not included: they are due after each change of their node.
    /// </summary>
    public TaskGroup? Outdated => _byExplanation.First?.Value is { } oldest && oldest.ExplainedAt < _nodeChanges ? oldest : null;

    /// <summary>Gets the groups that wait for their preassigned node.</summary>
    public IReadOnlyCollection<TaskGroup> WaitingFor(string nodeId) =>
        _byNode.TryGetValue(nodeId, out LinkedList<TaskGroup>? groups) ? groups : (IReadOnlyCollection<TaskGroup>)[];

    /// <summary>Reports that a node changed or was removed. Then all explanations are outdated.</summary>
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

    /// <summary>Removes a group. Does nothing if the group is not here.</summary>
    public void Remove(TaskGroup group)
    {
        if (group.Places.ByChange is { List: { } groups } place)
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
