// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using Swarm.Core;

namespace Swarm.Managers.Tests;

/// <summary>Injects one fault at a time, so that a quorum of managers is always healthy. Measures how long writes stall.</summary>
internal sealed class ManagerFaults(ManagerProcesses managers, SeededRandom random, Action<string> tell)
{
    // The number of writes that must succeed during a fault, since the other managers keep working.
    private const int WritesMeanwhile = 15;

    private static readonly Kind[] Kinds = Enum.GetValues<Kind>();
    private int _turn;

    private enum Kind
    {
        /// <summary>The leader process is paused, and later resumes believing that it is still the leader.</summary>
        LeaderPaused,

        /// <summary>The leader is cut off from the network.</summary>
        LeaderDisconnected,

        FollowerKilled,

        /// <summary>The leader can send but not receive.</summary>
        LeaderCannotReceive,

        /// <summary>A follower process is paused, and later resumes.</summary>
        FollowerPaused,

        /// <summary>The leader can receive but not send.</summary>
        LeaderCannotSend,

        /// <summary>A follower is cut off from the network. When it reconnects, it starts an election.</summary>
        FollowerDisconnected,

        /// <summary>
        /// A follower is killed and loses its state directory. It rejoins with its usual options and replaces its old member.
        /// </summary>
        FollowerLosesDirectory,

        /// <summary>The leader and one follower cannot reach each other, but all other managers can reach both.</summary>
        PairDisconnected,
    }

    /// <summary>The time from each <c>kill -9</c> of a leader until the next write is acknowledged.</summary>
    public List<TimeSpan> AfterKills { get; } = [];

    /// <summary>Kills one leader after another, with a different fault before each kill.</summary>
    /// <param name="load">The clients.</param>
    /// <param name="kills">The number of leaders to kill.</param>
    public async Task RunAsync(ManagerLoad load, int kills)
    {
        // Cycle through all faults, starting at a random one.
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

    /// <returns>A function that heals the fault.</returns>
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
