// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Remembers why the last few tasks fit on no node, until a node changes.</summary>
/// <remarks>In a full cluster, many services wait for the same reason, and finding it means checking every node.</remarks>
internal sealed class RecentFailures(NodeSet nodes, PluginSet plugins)
{
    private const int MaxFailures = 16;

    private readonly Queue<(PlacementContext Context, int LastFilter, PlacementFailure Failure)> _failures = new();
    private long _version;

    public PlacementFailure? Find(PlacementContext context)
    {
        ForgetOutdated();
        foreach ((PlacementContext other, int lastFilter, PlacementFailure failure) in _failures)
        {
            if (plugins.HaveSameNeeds(context, other, lastFilter))
            {
                return failure;
            }
        }

        return null;
    }

    public void Add(PlacementContext context, Rejections rejections, PlacementFailure failure)
    {
        ForgetOutdated();
        if (_failures.Count == MaxFailures)
        {
            _failures.Dequeue();
        }

        _failures.Enqueue((context, plugins.GetLastFilter(rejections), failure));
    }

    private void ForgetOutdated()
    {
        if (_version != nodes.Version)
        {
            _failures.Clear();
            _version = nodes.Version;
        }
    }
}
