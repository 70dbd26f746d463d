// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// Generates a small set of sequences covering every allowed pair of consecutive actions in every phase, by greedily taking the shortest
/// path to the next uncovered pair.
/// </summary>
internal static class OrderCover
{
    // Failures in long sequences are hard to understand.
    private const int MaxMoves = 20;

    private readonly record struct Spot(Phase Phase, CallerAction? Last);

    private readonly record struct Step(Spot From, CallerAction Move);

    public static List<CallerAction[]> CreateSequences(bool adopts)
    {
        HashSet<Step> open = AllSteps(adopts);
        var walks = new List<CallerAction[]>();
        while (open.Count > 0)
        {
            var walk = new List<CallerAction>();
            var spot = new Spot(Phase.New, null);
            while (walk.Count < MaxMoves && FindPathToUntestedStep(spot, open, adopts) is { } way)
            {
                foreach (CallerAction move in way)
                {
                    open.Remove(new Step(spot, move));
                    walk.Add(move);
                    spot = new Spot(OrderRules.After(spot.Phase, move), move);
                }
            }

            walks.Add([.. walk]);
        }

        return walks;
    }

    private static HashSet<Step> AllSteps(bool adopts)
    {
        var steps = new HashSet<Step>();
        var queue = new Queue<Spot>([new Spot(Phase.New, null)]);
        while (queue.TryDequeue(out Spot spot))
        {
            foreach (CallerAction move in OrderRules.Allowed(spot.Phase, adopts))
            {
                if (steps.Add(new Step(spot, move)))
                {
                    queue.Enqueue(new Spot(OrderRules.After(spot.Phase, move), move));
                }
            }
        }

        return steps;
    }

    private static List<CallerAction>? FindPathToUntestedStep(Spot from, HashSet<Step> open, bool adopts)
    {
        var seen = new HashSet<Spot> { from };
        var queue = new Queue<(Spot Spot, List<CallerAction> Way)>([(from, [])]);
        while (queue.TryDequeue(out (Spot Spot, List<CallerAction> Way) next))
        {
            foreach (CallerAction move in OrderRules.Allowed(next.Spot.Phase, adopts))
            {
                List<CallerAction> way = [.. next.Way, move];
                if (open.Contains(new Step(next.Spot, move)))
                {
                    return way;
                }

                var to = new Spot(OrderRules.After(next.Spot.Phase, move), move);
                if (seen.Add(to))
                {
                    queue.Enqueue((to, way));
                }
            }
        }

        return null;
    }
}
