// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Raft.Tests.Properties;

/// <summary>Tests the in-flight message window and the log against plain lists.</summary>
public sealed class TrackingProperties
{
    [Fact]
    public void Window_IsAQueueWithTwoBounds() =>
        Gen.Select(Gen.Int[1, 40], Gen.Long[1, 500], Gen.Select(Gen.Bool, Gen.Int[1, 100]).Array[1, 300])
            .Seeded()
            .Sample(
                static (maxCount, maxBytes, steps) =>
                {
                    var window = new Inflights(maxCount, maxBytes);
                    var model = new List<(ulong Last, long Bytes)>();
                    ulong next = 1;
                    foreach ((bool add, int amount) in steps)
                    {
                        if (add && !window.IsFull)
                        {
                            window.Add(++next, amount);
                            model.Add((next, amount));
                        }
                        else if (!add)
                        {
                            ulong to = next - (ulong)Math.Min(amount % 10, (int)next);
                            window.FreeTo(to);
                            model.RemoveAll(m => m.Last <= to);
                        }

                        Assert.Equal(model.Count, window.Count);
                        Assert.Equal(
                            model.Count == maxCount || (model.Count > 0 && model.Sum(static m => m.Bytes) >= maxBytes),
                            window.IsFull
                        );
                    }
                },
                iter: 2_000
            );

    [Fact]
    public void Log_AppendsComparesAndFindsLikeAList() =>
        Gen.Select(
                Gen.Int[0, 6].Array[0, 12],
                Gen.Select(Gen.Int[0, 14], Gen.Int[0, 6], Gen.Int[0, 3].Array[0, 6], Gen.Int[0, 14]).Array[1, 12]
            )
            .Seeded()
            .Sample(
                static (begin, appends) =>
                {
                    List<ulong> model = Growing(begin, 1);
                    var log = new RaftLog(
                        SnapshotMetadata.None,
                        0,
                        0,
                        [.. model.Select(static (t, i) => new LogEntry(t, (ulong)i + 1, default))],
                        0,
                        0
                    );
                    foreach ((int previous, int wrong, int[] steps, int at) in appends)
                    {
                        ulong term =
                            previous < model.Count + 1 ? (previous == 0 ? 0 : model[previous - 1]) + (ulong)(wrong == 0 ? 1 : 0) : 9;
                        bool matches = previous <= model.Count && (previous == 0 ? 0 : model[previous - 1]) == term;
                        List<ulong> terms = Growing(steps, Math.Max(1, term));
                        LogEntry[] entries = [.. terms.Select((t, i) => new LogEntry(t, (ulong)(previous + i + 1), default))];
                        Assert.Equal(matches, log.TryAppend((ulong)previous, term, entries));
                        for (int i = 0; matches && i < terms.Count; i++)
                        {
                            if (previous + i < model.Count && model[previous + i] != terms[i])
                            {
                                model.RemoveRange(previous + i, model.Count - previous - i);
                            }

                            if (previous + i == model.Count)
                            {
                                model.Add(terms[i]);
                            }
                        }

                        Assert.Equal((ulong)model.Count, log.LastIndex);
                        Assert.Equal(model.Count == 0 ? 0 : model[^1], log.LastTerm);
                        Assert.Equal(model, log.Slice(1, log.LastIndex + 1, long.MaxValue).ToArray().Select(static e => e.Term));
                        int found = Math.Min(at, model.Count);
                        while (found > 0 && model[found - 1] > term)
                        {
                            found--;
                        }

                        Assert.Equal(
                            ((ulong)found, found == 0 ? 0 : model[found - 1]),
                            log.LastAtOrBelow((ulong)Math.Min(at, model.Count), term)
                        );
                    }
                },
                iter: 5_000
            );

    private static List<ulong> Growing(int[] steps, ulong from)
    {
        var terms = new List<ulong>();
        foreach (int step in steps)
        {
            from += (ulong)(step / 3);
            terms.Add(from);
        }

        return terms;
    }
}
