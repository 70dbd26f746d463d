// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Picks the highest-scoring node from the top-ranked candidates.</summary>
/// <remarks>
/// A score depends only on the task and the node, so the remaining candidates' scores are reused for the next task. Most tasks need only
/// one new score.
/// </remarks>
internal sealed class ScoredCandidates : ICandidates
{
    private readonly GroupContext _group;
    private readonly ICandidates _candidates;
    private readonly int _maxNodes;
    private readonly PriorityQueue<NodeInfo, ScoredRank> _scored;

    public ScoredCandidates(GroupContext group, ICandidates candidates)
    {
        _group = group;
        _candidates = candidates;
        _maxNodes = Math.Min(group.Nodes.Options.MaxScoredNodes, group.Nodes.Ready.Count);
        _scored = new PriorityQueue<NodeInfo, ScoredRank>(_maxNodes);
    }

    public NodeInfo? Take()
    {
        while (true)
        {
            while (_scored.Count < _maxNodes && _candidates.Take() is { } node)
            {
                _scored.Enqueue(node, new ScoredRank(_group.RankOf(node), _group.ScoreOf(node)));
            }

            if (!_scored.TryDequeue(out NodeInfo? best, out _))
            {
                return null;
            }

            if (_group.StillAccepts(best))
            {
                return best;
            }
        }
    }

    public void Return(NodeInfo node, bool hasNewTask) => _candidates.Return(node, hasNewTask);
}

/// <summary>Orders nodes by descending score, breaking ties by rank. Nodes with problems or recent failures always sort last.</summary>
internal readonly record struct ScoredRank(SpreadRank Rank, int Score) : IComparable<ScoredRank>
{
    public int CompareTo(ScoredRank other)
    {
        int order = Rank.CompareHealth(other.Rank);
        order = order != 0 ? order : other.Score.CompareTo(Score);
        return order != 0 ? order : Rank.CompareTo(other.Rank);
    }
}
