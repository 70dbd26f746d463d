// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Networking.State;

namespace Swarm.Networking.Tests.State;

/// <summary>
/// Tests random sequences of desired states: a destination is only removed along with its service, or after it has received no new
/// connections for the drain time.
/// </summary>
public sealed class DrainingTests
{
    private static readonly TimeSpan s_time = TimeSpan.FromSeconds(10);

    // Each element has a desired state, the delay before it in seconds, and whether the kernel state is reread.
    private static readonly Gen<(KernelEntry[] Desired, int Seconds, bool IsRead)[]> s_histories = Gen.Select(
        Model.States,
        Gen.Int[0, 12],
        Gen.Bool
    ).Array[1, 12];

    [Fact]
    public void AnyHistory_RemovesNoDestinationEarly_AndReachesTheDesiredState() =>
        s_histories
            .Seeded()
            .Sample(static history =>
            {
                var kernel = new Model();
                var draining = new Draining(s_time);
                var quietSince = new Dictionary<object, DateTimeOffset>();
                KernelEntry[] last = [];
                DateTimeOffset now = DateTimeOffset.UnixEpoch;
                foreach (
                    (KernelEntry[] desired, int seconds, bool readKernel) in history.Append(
                        (history[^1].Desired, (int)s_time.TotalSeconds, true)
                    )
                )
                {
                    now += TimeSpan.FromSeconds(seconds);
                    List<KernelChange> steps = draining.DelayRemovals(
                        KernelDifference.Between(readKernel ? draining.ExcludeDraining(kernel.Entries) : last, desired),
                        now
                    );
                    foreach (
                        DestinationEntry gone in steps
                            .Where(static s => s.After is null)
                            .Select(static s => s.Before)
                            .OfType<DestinationEntry>()
                    )
                    {
                        Assert.True(
                            quietSince.TryGetValue(gone.Key, out DateTimeOffset since) && now - since >= s_time,
                            $"{gone} goes early"
                        );
                    }

                    kernel.Apply(steps);
                    last = desired;
                    HashSet<KernelEntry> going = [.. draining.PendingRemovals];
                    Assert.All(going, static e => Assert.Equal(0, ((DestinationEntry)e).Destination.Weight));
                    Assert.Empty(desired.Concat(going).Except(kernel.Entries));
                    Assert.Empty(kernel.Entries.Except(desired.Concat(going)));
                    Assert.Equal(desired.Length + going.Count, kernel.Entries.Count);
                    DestinationEntry[] quiet = [.. kernel.Entries.OfType<DestinationEntry>().Where(static d => d.Destination.Weight == 0)];
                    quietSince = quiet.ToDictionary(static q => q.Key, q => quietSince.GetValueOrDefault(q.Key, now));
                }

                Assert.Null(draining.NextRemoval);
                Assert.Empty(draining.PendingRemovals);
            });
}
