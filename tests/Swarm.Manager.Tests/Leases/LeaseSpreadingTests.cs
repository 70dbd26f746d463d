// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.Leases;

/// <summary>Tests which leases move to which node. In these tests, each node sends a request each second.</summary>
public sealed class LeaseSpreadingTests
{
    private static readonly LeaseHolder First = new("node1", "program1");
    private static readonly LeaseHolder Second = new("node2", "program2");
    private static readonly LeaseHolder Third = new("node3", "program3");

    private readonly LeaseSpreading _spreading = new();
    private readonly SortedDictionary<string, LeaseHolder?> _holders = new(StringComparer.Ordinal);
    private readonly List<string> _moves = [];
    private DateTimeOffset _now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private Func<LeaseHolder, string, bool> _canMove = static (_, _) => true;

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(4, 2)]
    [InlineData(9, 6)]
    public void NodesJoin_TheFewestLeasesMove_AndOnlyAfterTheFirstDelay(int leases, int moves)
    {
        Start(leases);
        Run(10, First, Second, Third);
        Assert.Empty(_moves);

        Run(3600, First, Second, Third);

        Assert.Equal(moves, _moves.Count);
        Assert.Equal((leases + 2) / 3, _holders.Values.CountBy(static h => h!.Value).Max(static h => h.Value));
    }

    [Fact]
    public void LeaseThatIsNotMovable_OnOneOfTheNodes_Stays()
    {
        _canMove = static (node, name) => name != (node == First ? "1" : "2");
        Start(3);
        Run(60, First, Second, Third);

        Assert.Equal(["3"], _moves);
    }

    [Fact]
    public void TargetFailsDuringTheMove_AnotherNodeTakesTheLease()
    {
        Start(2);
        Run(11, Second, First);
        Assert.Null(_holders["1"]);
        Assert.False(_spreading.MayTake("1", First, _now));

        Run((int)LeaseSpreading.MaxSilence.TotalSeconds + 1, First);

        Assert.Equal(First, _holders["1"]);
    }

    [Fact]
    public void WorkAlwaysFailsOnTheTarget_MovesMoreAndMoreRarely()
    {
        _canMove = static (_, name) => name == "1";
        Start(2);
        for (int second = 0; second < 3600; second++)
        {
            Run(1, First, Second);
            _holders["1"] = _holders["1"] == Second ? First : _holders["1"];
        }

        Assert.InRange(_moves.Count, 2, 8);
    }

    private void Start(int leases)
    {
        for (int i = 1; i <= leases; i++)
        {
            _holders[$"{i}"] = null;
        }

        Run(30, First);
    }

    private void Run(int seconds, params LeaseHolder[] nodes)
    {
        for (int i = 0; i < seconds; i++)
        {
            _now += TimeSpan.FromSeconds(1);
            Array.ForEach(nodes, Request);
        }
    }

    private void Request(LeaseHolder node)
    {
        string[] names = [.. _holders.Keys];
        foreach (string name in names.Where(n => _holders[n] is null && _spreading.MayTake(n, node, _now)))
        {
            _holders[name] = node;
        }

        if (
            _spreading.Report(node, [.. names.Where(n => _holders[n] == node)], names.Where(n => _canMove(node, n)), _now) is
            { Length: > 0 } move
        )
        {
            _holders[move] = null;
            _moves.Add(move);
        }
    }
}
