// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Raft.Tests.Storage;

/// <summary>
/// Tests random histories against <see cref="LogModel"/>. At any point the process can be killed, the power can fail, or a call can fail.
/// Every restart must recover all durable data, and nothing that was never written or is out of order.
/// </summary>
public sealed class CrashTests
{
    private static readonly int Histories = TestSeeds.Size(fast: 250, all: 2500);

    [Fact]
    public void Histories_WithCrashesAndFaults_LoseNothingThatWasDurable()
    {
        long crashes = 0,
            starts = 0,
            cuts = 0,
            faults = 0,
            rolled = 0;
        Gen.ULong.Seeded()
            .Sample(
                seed =>
                {
                    var history = new DiskHistory(seed);
                    history.Run(60);
                    Interlocked.Add(ref crashes, history.Crashes);
                    Interlocked.Add(ref starts, history.Starts);
                    Interlocked.Add(ref cuts, history.Cuts);
                    Interlocked.Add(ref faults, history.Faults);
                    Interlocked.Add(ref rolled, history.Rolled);
                },
                iter: Histories,
                threads: 2
            );

        // Without enough events, the histories prove nothing.
        Assert.True(
            crashes > Histories && starts > 2 * Histories && cuts > Histories / 10 && faults > Histories && rolled > Histories / 2,
            $"{crashes} crashes, {starts} starts, {cuts} incomplete ends, {faults} faults, {rolled} new segments"
        );
    }
}
