// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler.Tests;

/// <summary>Scores nodes with a delegate and counts the calls.</summary>
internal sealed class TestScore(Func<NodeInfo, int> score, int weight = 1, string name = "test") : IScorePlugin
{
    public int Calls { get; private set; }

    public string Name => name;

    public int Weight => weight;

    public int Score(PlacementContext context, NodeInfo node)
    {
        Calls++;
        return score(node);
    }
}
