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
    private readonly DomainTree _domains;
    private readonly Branch[] _branches;
    private Domain _taken;

    public PreferenceTree(GroupContext group, NodeAttribute[] labels)
    {
        _group = group;
        _domains = group.Nodes.Domains.Find(labels);
        _branches = new Branch[_domains.Count];
        _taken = _domains.Root;
        ServiceNodes nodes = group.ServiceNodes;
        for (int tasks = nodes.NextAfter(0); tasks > 0; tasks = nodes.NextAfter(tasks))
        {
            foreach (NodeInfo node in nodes.With(tasks))
            {
                Count(_domains.LeafOf(node), tasks);
            }
        }

        // Count tasks on unready nodes too, unless they are being evicted.
        foreach (NodeInfo node in group.Nodes.Unready.Count == 0 ? [] : group.Nodes.Unready.Nodes)
        {
            if (group.ServiceTasksOf(node) > 0 && !node.Node.MustBeEmpty())
            {
                Count(_domains.LeafOf(node), group.ServiceTasksOf(node));
            }
        }
    }

    /// <summary>Gets the labels named in a task's spread preferences. Other preferences are ignored.</summary>
    public static NodeAttribute[] LabelsOf(ClusterTask task)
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

        return [.. labels];
    }

    public NodeInfo? Take()
    {
        while (!_branches[_domains.Root.Number].IsExhausted)
        {
            _taken = _domains.Root;
            while (FindEmptiest(_taken) is { } child)
            {
                _taken = child;
            }

            ref Branch branch = ref _branches[_taken.Number];

            // Among equally full nodes, the fullest-first order would reverse the tie-breaker.
            branch.Candidates ??= _group.IsBinPacked
                ? _group.Rank([], _taken.Ready.Nodes)
                : _group.Rank(CandidateOrder.Of(_group, _taken.Ready), []);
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
        Count(_taken, hasNewTask ? 1 : 0);
        _branches[_taken.Number].Candidates!.Return(node, hasNewTask);
    }

    private void Count(Domain leaf, int tasks)
    {
        for (Domain? domain = leaf; domain is not null; domain = domain.Parent)
        {
            _branches[domain.Number].Tasks += tasks;
        }
    }

    private Domain? FindEmptiest(Domain parent)
    {
        Domain? min = null;
        for (int i = 0; i < parent.Children.Count; i++)
        {
            Domain child = parent.Children.GetValueAtIndex(i);
            Branch branch = _branches[child.Number];
            if (!branch.IsExhausted && (min is null || branch.Tasks < _branches[min.Number].Tasks))
            {
                min = child;
            }
        }

        return min;
    }

    /// <summary>This group's progress in one domain.</summary>
    private record struct Branch(int Tasks, bool IsExhausted, ICandidates? Candidates);
}
