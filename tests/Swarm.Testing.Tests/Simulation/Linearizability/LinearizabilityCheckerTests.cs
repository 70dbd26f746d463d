// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Op = Swarm.Tests.HistoryOperation<Swarm.Tests.RegisterInput, long>;

namespace Swarm.Testing.Tests;

public sealed class LinearizabilityCheckerTests
{
    // Each operation is "kind value call return": r = read, w = write, c from>to=done = compare-and-set. A return of ? means an unknown
    // outcome.
    [Theory]
    [InlineData("", true)]
    [InlineData("r0 1 2", true)]
    [InlineData("r1 1 2", false)]
    [InlineData("w1 1 2;r1 3 4", true)]
    [InlineData("w1 1 2;r0 3 4", false)]
    [InlineData("w1 1 4;r0 2 3", true)]
    [InlineData("w1 1 4;r1 2 3", true)]
    [InlineData("w1 1 8;r1 2 3;r0 4 5", false)]
    [InlineData("w1 1 8;r0 2 3;r1 4 5", true)]
    [InlineData("w1 1 2;w2 3 4;r1 5 6", false)]
    [InlineData("w1 1 4;w2 2 3;r1 5 6", true)]
    [InlineData("w1 1 4;w2 2 3;r1 5 6;r2 7 8", false)]
    [InlineData("w1 1 ?;r0 2 3;r1 4 5", true)]
    [InlineData("w1 1 ?;r0 2 3", true)]
    [InlineData("w1 1 ?;r1 2 3;r0 4 5", false)]
    [InlineData("r1 1 2;w1 3 ?", false)]
    [InlineData("w1 1 ?;w2 2 3;r2 4 5;r1 6 7", true)]
    [InlineData("w1 1 ?;w2 2 3;r1 4 5;r2 6 7", false)]
    [InlineData("c0>1=1 1 2;r1 3 4", true)]
    [InlineData("c0>1=0 1 2", false)]
    [InlineData("c0>1=1 1 4;c0>2=1 2 3", false)]
    [InlineData("c0>1=1 1 4;c0>2=0 2 3;r1 5 6", true)]
    [InlineData("c0>1=0 1 4;w2 2 3;r2 5 6", true)]
    [InlineData("c0>1=0 3 4;w2 1 2;r1 5 6", false)]
    [InlineData("c0>1=0 1 ?;r1 2 3", true)]
    [InlineData("c5>1=0 1 ?;r1 2 3", false)]
    [InlineData("w5 1 ?;c5>1=0 2 ?;r1 3 4", true)]
    public void Check_KnownHistory_IsJudged(string text, bool good)
    {
        var result = LinearizabilityChecker.Check(new RegisterModel(), Parse(text));
        Assert.Equal(good ? LinearizabilityVerdict.Linearizable : LinearizabilityVerdict.NotLinearizable, result.Verdict);
        Assert.Equal(good, result.Report.Length == 0);
    }

    [Fact]
    public void Check_SmallHistories_AgreesWithEveryPermutation() =>
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, 2], Gen.Int[0, 2], Gen.Int[0, 12], Gen.Int[1, 6])
            .List[1, 6]
            .Seeded()
            .Sample(
                raw =>
                {
                    var history = raw.Select(
                            (o, i) =>
                                new Op(
                                    i,
                                    o.Item4 * 2,
                                    o.Item5 == 6 ? long.MaxValue : ((o.Item4 + o.Item5) * 2) + 1,
                                    new RegisterInput("k", (RegisterAction)o.Item1, o.Item2, o.Item3),
                                    o.Item3 % 2
                                )
                        )
                        .ToArray();
                    var found = LinearizabilityChecker.Check(new RegisterModel(), history).Verdict == LinearizabilityVerdict.Linearizable;
                    return found == BruteForce(history, 0, 0);
                },
                iter: 5000
            );

    [Fact]
    public void Check_RealObject_PassesAndMutationIsFound()
    {
        var history = Real(clients: 20, operations: 2000, keys: 10, seed: 7);
        var result = LinearizabilityChecker.Check(new RegisterModel(), history);
        Assert.Equal(LinearizabilityVerdict.Linearizable, result.Verdict);
        var read = history.FindIndex(1000, o => o.Input.Action == RegisterAction.Read);
        history[read] = history[read] with { Output = -1 };
        Assert.Equal(LinearizabilityVerdict.NotLinearizable, LinearizabilityChecker.Check(new RegisterModel(), history).Verdict);
    }

    [Fact]
    public void Check_BoundReached_GivesUp()
    {
        var result = LinearizabilityChecker.Check(
            new RegisterModel(),
            Parse("w1 1 2;r1 3 4"),
            new LinearizabilityOptions { MaxStates = 1 }
        );
        Assert.Equal(LinearizabilityVerdict.GaveUp, result.Verdict);
    }

    private static bool BruteForce(Op[] history, int placed, long state)
    {
        var left = Enumerable.Range(0, history.Length).Where(i => (placed & (1 << i)) == 0).ToArray();
        return left.All(i => history[i].IsOutcomeUnknown)
            || left.Any(i =>
                left.All(j => history[j].Return > history[i].Call)
                && new RegisterModel().Step(state, history[i], out var next)
                && BruteForce(history, placed | (1 << i), next)
            );
    }

    // Each client is idle, has invoked an operation, or is awaiting the response to one that has taken effect. The seed picks the next
    // step.
    private static List<Op> Real(int clients, int operations, int keys, int seed)
    {
        var random = new Swarm.Core.SeededRandom((ulong)seed);
        int Next(int n) => (int)(random.NextUInt64() % (ulong)n);
        var values = new long[keys];
        var history = new List<Op>();
        var open = new (int Phase, Op? Operation)[clients];
        for (long stamp = 1; history.Count < operations; stamp++)
        {
            var c = Next(clients);
            var (phase, op) = open[c];
            if (phase == 0)
            {
                open[c] = (1, new Op(c, stamp, stamp + 1, new($"{Next(keys)}", (RegisterAction)Next(3), Next(5), Next(5)), 0));
            }
            else if (phase == 1)
            {
                ref var value = ref values[int.Parse(op!.Input.Key, System.Globalization.CultureInfo.InvariantCulture)];
                var before = value;
                new RegisterModel().Step(before, op with { Return = long.MaxValue }, out value);
                var done = before == op.Input.Expected ? 1 : 0;
                open[c] = (2, op with { Output = op.Input.Action == RegisterAction.Read ? before : done });
            }
            else
            {
                history.Add(op! with { Return = stamp });
                open[c] = default;
            }
        }

        history.AddRange(open.Where(o => o.Phase > 0).Select(o => o.Operation! with { Return = long.MaxValue }));
        return history;
    }

    private static Op[] Parse(string text) =>
        [
            .. text.Split(';', StringSplitOptions.RemoveEmptyEntries)
                .Select(
                    (part, client) =>
                    {
                        var f = part.Split(' ');
                        var n = f[0][1..].Split('>', '=').Select(long.Parse).ToArray();
                        var input = f[0][0] switch
                        {
                            'r' => new RegisterInput("k", RegisterAction.Read),
                            'w' => new RegisterInput("k", RegisterAction.Write, n[0]),
                            _ => new RegisterInput("k", RegisterAction.CompareAndSet, n[1], n[0]),
                        };
                        return new Op(client, long.Parse(f[1]), f[2] == "?" ? long.MaxValue : long.Parse(f[2]), input, n[^1]);
                    }
                ),
        ];
}
