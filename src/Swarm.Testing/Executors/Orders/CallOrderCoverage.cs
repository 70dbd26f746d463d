// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// Generates a small set of sequences covering every allowed pair of consecutive actions in every phase, by greedily taking the shortest
/// path to the next uncovered pair.
/// </summary>
internal static class CallOrderCoverage
{
    // Failures in long sequences are hard to understand.
    private const int MaxMoves = 20;

    private readonly record struct SearchState(Phase Phase, CallerAction? Last);

    private readonly record struct Step(SearchState From, CallerAction Move);

    public static List<CallerAction[]> CreateSequences(bool adopts)
    {
        HashSet<Step> open = AllSteps(adopts);
        var walks = new List<CallerAction[]>();
        while (open.Count > 0)
        {
            var walk = new List<CallerAction>();
            var spot = new SearchState(Phase.New, null);
            while (walk.Count < MaxMoves && FindPathToUntestedStep(spot, open, adopts) is { } way)
            {
                foreach (CallerAction move in way)
                {
                    open.Remove(new Step(spot, move));
                    walk.Add(move);
                    spot = new SearchState(CallOrderRules.After(spot.Phase, move), move);
                }
            }

            walks.Add([.. walk]);
        }

        return walks;
    }

    private static HashSet<Step> AllSteps(bool adopts)
    {
        var steps = new HashSet<Step>();
        var queue = new Queue<SearchState>([new SearchState(Phase.New, null)]);
        while (queue.TryDequeue(out SearchState spot))
        {
            foreach (CallerAction move in CallOrderRules.Allowed(spot.Phase, adopts))
            {
                if (steps.Add(new Step(spot, move)))
                {
                    queue.Enqueue(new SearchState(CallOrderRules.After(spot.Phase, move), move));
                }
            }
        }

        return steps;
    }

    private static List<CallerAction>? FindPathToUntestedStep(SearchState from, HashSet<Step> open, bool adopts)
    {
        var seen = new HashSet<SearchState> { from };
        var queue = new Queue<(SearchState SearchState, List<CallerAction> Way)>([(from, [])]);
        while (queue.TryDequeue(out (SearchState SearchState, List<CallerAction> Way) next))
        {
            foreach (CallerAction move in CallOrderRules.Allowed(next.SearchState.Phase, adopts))
            {
                List<CallerAction> way = [.. next.Way, move];
                if (open.Contains(new Step(next.SearchState, move)))
                {
                    return way;
                }

                var to = new SearchState(CallOrderRules.After(next.SearchState.Phase, move), move);
                if (seen.Add(to))
                {
                    queue.Enqueue((to, way));
                }
            }
        }

        return null;
    }
}
