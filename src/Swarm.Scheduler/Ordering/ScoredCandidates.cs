// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Finds the node with the highest score among the first candidates.</summary>
/// <remarks>
/// The other candidates keep their scores until the next task, because a score depends only on the task and the node. So most tasks need
/// only one new score.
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

/// <summary>
/// The rank of a node that has a score. The highest score is first, but nodes with problems or recent failures are always last. If the
/// scores are equal, the rank decides.
/// </summary>
internal readonly record struct ScoredRank(SpreadRank Rank, int Score) : IComparable<ScoredRank>
{
    public int CompareTo(ScoredRank other)
    {
        int order = Rank.CompareHealth(other.Rank);
        order = order != 0 ? order : other.Score.CompareTo(Score);
        return order != 0 ? order : Rank.CompareTo(other.Rank);
    }
}
