// SPDX-License-Identifier: Apache-2.0
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Tests.Support;

/// <summary>The objects that a page knows after a series of messages, as described in src/Swarm.Dashboard/DESIGN.md.</summary>
internal sealed class PageModel
{
    private SortedDictionary<string, object> _rows = new(StringComparer.Ordinal);

    public string? Problem { get; private set; }

    public IReadOnlyDictionary<string, object> Rows => _rows;

    public IEnumerable<T> Get<T>() => _rows.Values.OfType<T>();

    public void Apply(ClusterState state)
    {
        if (state.IsComplete)
        {
            _rows = new SortedDictionary<string, object>(StringComparer.Ordinal);
        }

        Problem = state.Problem;
        foreach (NodeRow row in state.Nodes)
        {
            _rows[row.Id] = row;
        }

        foreach (ServiceRow row in state.Services)
        {
            _rows[row.Id] = row;
        }

        foreach (TaskRow row in state.Tasks)
        {
            _rows[row.Id] = row;
        }

        foreach (string id in state.Removed)
        {
            _rows.Remove(id);
        }
    }
}
