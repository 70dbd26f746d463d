// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using Swarm.Core.Internal;

namespace Swarm.Managers.Tests;

/// <summary>Causes one fault at a time, so that a majority of managers always works. Measures how long writes stop.</summary>
internal sealed class ManagerFaults(ManagerProcesses managers, SeededRandom random, Action<string> tell)
{
    // The number of writes that must succeed during a fault, because the other managers continue.
    private const int WritesMeanwhile = 15;

    private static readonly Kind[] Kinds = Enum.GetValues<Kind>();
    private int _turn;

    private enum Kind
    {
        /// <summary>The leader process is stopped, and later continues as if it were still the leader.</summary>
        LeaderPaused,

        /// <summary>The leader has no network.</summary>
        LeaderDisconnected,

        /// <summary>A follower is killed.</summary>
        FollowerKilled,

        /// <summary>The leader cannot receive, but it can send.</summary>
        LeaderCannotReceive,

        /// <summary>A follower process is stopped, and later continues.</summary>
        FollowerPaused,

        /// <summary>The leader cannot send, but it can receive.</summary>
        LeaderCannotSend,

        /// <summary>A follower has no network. When it connects again, it starts an election.</summary>
        FollowerDisconnected,

        /// <summary>
        /// A follower is killed and loses its state directory. It joins again with its usual options, and replaces its former member.
        /// </summary>
        FollowerLosesDirectory,

        /// <summary>The leader and one follower cannot reach each other. All other managers reach both.</summary>
        PairDisconnected,
    }

    /// <summary>The times from each <c>kill -9</c> of a leader to the response of the next write.</summary>
    public List<TimeSpan> AfterKills { get; } = [];

    /// <summary>Kills one leader after another, with a different fault before each kill.</summary>
    /// <param name="load">The clients.</param>
    /// <param name="kills">The number of leaders to kill.</param>
    public async Task RunAsync(ManagerLoad load, int kills)
    {
        // Start with a random fault, then use all faults in order.
        int first = random.Next(Kinds.Length);
        for (int i = 0; i < kills; i++)
        {
            if (i % 2 == 0)
            {
                await OtherAsync(load, Kinds[(first + _turn++) % Kinds.Length]);
            }

            await KillLeaderAsync(load);
        }
    }

    private async Task KillLeaderAsync(ManagerLoad load)
    {
        int leader = await managers.LeaderAsync();

        // With five managers, two can fail at the same time.
        int other = managers.Count >= 5 && random.Next(3) == 0 ? OtherThan(leader) : -1;
        long moment = Stopwatch.GetTimestamp();
        await Task.WhenAll(managers.KillAsync(leader), other >= 0 ? managers.KillAsync(other) : Task.CompletedTask);
        TimeSpan gap = await load.NextWriteAsync(moment);
        AfterKills.Add(gap);
        tell(
            string.Create(
                CultureInfo.InvariantCulture,
                $"leader {leader + 1} killed{(other < 0 ? "" : $" with {other + 1}")}: next write after {gap.TotalSeconds:0.00} s"
            )
        );
        await load.WritesAsync(WritesMeanwhile);
        managers.Start(leader);
        if (other >= 0)
        {
            managers.Start(other);
        }

        moment = Stopwatch.GetTimestamp();
        await managers.WaitUntilReachableAsync();
        tell(
            string.Create(
                CultureInfo.InvariantCulture,
                $"  all managers are reachable {Stopwatch.GetElapsedTime(moment).TotalSeconds:0.00} s after the restart"
            )
        );
    }

    private async Task OtherAsync(ManagerLoad load, Kind kind)
    {
        int leader = await managers.LeaderAsync();
        int follower = OtherThan(leader);
        long moment = Stopwatch.GetTimestamp();
        Func<Task> end = await BeginAsync(kind, leader, follower);
        TimeSpan gap = await load.NextWriteAsync(moment);
        await load.WritesAsync(WritesMeanwhile);
        TimeSpan whole = Stopwatch.GetElapsedTime(moment);
        await end();
        moment = Stopwatch.GetTimestamp();
        await managers.WaitUntilReachableAsync();
        tell(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{kind}, leader {leader + 1}, follower {follower + 1}: next write after {gap.TotalSeconds:0.00} s, "
                    + $"fault of {whole.TotalSeconds:0.00} s, all managers are reachable "
                    + $"{Stopwatch.GetElapsedTime(moment).TotalSeconds:0.00} s after its end"
            )
        );
    }

    /// <returns>A function that ends the fault.</returns>
    private async Task<Func<Task>> BeginAsync(Kind kind, int leader, int follower)
    {
        switch (kind)
        {
            case Kind.FollowerKilled:
                await managers.KillAsync(follower);
                return () => Done(() => managers.Start(follower));
            case Kind.FollowerLosesDirectory:
                await managers.KillAsync(follower);
                return () => Done(() => managers.StartWithoutState(follower));
            case Kind.LeaderPaused or Kind.FollowerPaused:
                int paused = kind == Kind.LeaderPaused ? leader : follower;
                managers.Pause(paused);
                return () => Done(() => managers.Resume(paused));
            default:
                await managers.Network.DisconnectAsync(
                    (from, to) =>
                        kind switch
                        {
                            Kind.LeaderDisconnected => from == leader || to == leader,
                            Kind.LeaderCannotReceive => to == leader,
                            Kind.LeaderCannotSend => from == leader,
                            Kind.FollowerDisconnected => from == follower || to == follower,
                            _ => (from == leader && to == follower) || (from == follower && to == leader),
                        }
                );
                return managers.Network.ReconnectAsync;
        }

        static Task Done(Action action)
        {
            action();
            return Task.CompletedTask;
        }
    }

    private int OtherThan(int manager) => (manager + 1 + random.Next(managers.Count - 1)) % managers.Count;
}
