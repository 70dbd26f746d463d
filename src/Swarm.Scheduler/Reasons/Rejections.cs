// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Counts rejected nodes by filter and reason.</summary>
internal sealed class Rejections
{
    // Capped because the reasons are stored in every pending task.
    private const int MaxReasonsPerFilter = 4;
    private const string OtherReasons = "other reasons";

    private readonly List<(int Filter, string Reason, int Nodes)> _counts = [];

    /// <summary>Gets the counts in descending order, with ties in filter order.</summary>
    public IEnumerable<(int Filter, string Reason, int Nodes)> Counts =>
        _counts.OrderByDescending(static c => c.Nodes).ThenBy(static c => c.Filter);

    /// <summary>Appends a node count to a reason, as in "no license on 3 nodes".</summary>
    public static string Describe(string reason, int nodes) => nodes == 1 ? reason + " on 1 node" : $"{reason} on {nodes} nodes";

    /// <summary>Adds rejected nodes.</summary>
    public void Add(int filter, string reason, int nodes = 1)
    {
        int last = -1;
        int reasons = 0;
        for (int i = 0; i < _counts.Count; i++)
        {
            if (_counts[i].Filter != filter)
            {
                continue;
            }

            if (_counts[i].Reason == reason)
            {
                _counts[i] = (filter, reason, _counts[i].Nodes + nodes);
                return;
            }

            last = i;
            reasons++;
        }

        if (reasons < MaxReasonsPerFilter)
        {
            _counts.Add((filter, reason, nodes));
        }
        else
        {
            _counts[last] = (filter, OtherReasons, _counts[last].Nodes + nodes);
        }
    }
}
