// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Spreads tasks across label values, then applies the strategy among nodes that share the same values.</summary>
/// <remarks>
/// At each level, the next task goes to the branch that has a suitable node and the fewest of the service's tasks. Ties are broken by label
/// value, in ordinal order.
/// </remarks>
internal sealed class PreferenceTree : ICandidates
{
    private readonly GroupContext _group;
    private readonly Branch _root = new();
    private readonly List<Branch> _path = [];

    public PreferenceTree(GroupContext group, IReadOnlyList<NodeAttribute> labels)
    {
        _group = group;
        foreach (NodeInfo node in group.Nodes.Nodes)
        {
            Branch branch = _root;
            int tasks = node.IsReady || !node.Node.MustBeEmpty() ? group.ServiceTasksOf(node) : 0;
            foreach (NodeAttribute label in labels)
            {
                branch.Tasks += tasks;
                branch = branch.Child(label.Of(node.Node) ?? "");
            }

            // Count tasks on unready nodes too, unless they are being evicted.
            branch.Tasks += tasks;
            if (node.IsReady)
            {
                // Nodes arrive in load order, which already matches the spread order for those with none of the service's tasks.
                (group.IsBinPacked || tasks > 0 || group.IsAvoided(node) ? branch.OtherNodes : branch.SortedNodes).Add(node);
            }
        }
    }

    /// <summary>Gets the labels named in a task's spread preferences. Other preferences are ignored.</summary>
    public static IReadOnlyList<NodeAttribute> LabelsOf(ClusterTask task)
    {
        if (task.Spec?.Placement?.Preferences is not { Count: > 0 } preferences)
        {
            return [];
        }

        var labels = new List<NodeAttribute>();
        foreach (PlacementPreference preference in preferences)
        {
            var label = new NodeAttribute(preference.Spread?.SpreadDescriptor ?? "");
            if (label.IsLabel)
            {
                labels.Add(label);
            }
        }

        return labels;
    }

    public NodeInfo? Take()
    {
        while (!_root.IsExhausted)
        {
            _path.Clear();
            Branch branch = _root;
            _path.Add(branch);
            while (branch.MinTasks() is { } child)
            {
                branch = child;
                _path.Add(branch);
            }

            branch.Candidates ??= _group.Rank(branch.SortedNodes, branch.OtherNodes);
            if (branch.Candidates.Take() is { } node)
            {
                return node;
            }

            // A branch with children gets here only when all its children are exhausted.
            branch.IsExhausted = true;
        }

        return null;
    }

    public void Return(NodeInfo node, bool hasNewTask)
    {
        foreach (Branch branch in _path)
        {
            branch.Tasks += hasNewTask ? 1 : 0;
        }

        _path[^1].Candidates!.Return(node, hasNewTask);
    }

    private sealed class Branch
    {
        private readonly SortedDictionary<string, Branch> _children = new(StringComparer.Ordinal);
        private readonly Dictionary<string, Branch> _index = new(StringComparer.Ordinal);

        /// <summary>Gets the ready nodes that are already in strategy order. Only leaf branches hold nodes.</summary>
        public List<NodeInfo> SortedNodes { get; } = [];

        public List<NodeInfo> OtherNodes { get; } = [];

        public ICandidates? Candidates { get; set; }

        public int Tasks { get; set; }

        public bool IsExhausted { get; set; }

        public Branch Child(string value)
        {
            if (!_index.TryGetValue(value, out Branch? child))
            {
                child = new Branch();
                _index.Add(value, child);
                _children.Add(value, child);
            }

            return child;
        }

        public Branch? MinTasks()
        {
            Branch? min = null;
            foreach (Branch child in _children.Values)
            {
                if (!child.IsExhausted && (min is null || child.Tasks < min.Tasks))
                {
                    min = child;
                }
            }

            return min;
        }
    }
}
