// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>
/// Kills the leader after each log entry that a command produces. The next leader has only the state as of that entry, and must finish the
/// work without the command being reissued.
/// </summary>
internal sealed class LeaderKills
{
    private static readonly TimeSpan ElectionTime = TimeSpan.FromSeconds(1);

    /// <summary>Gets the agent setup that is applied to every leader, for example to make some tasks fail.</summary>
    public Action<World> Agents { get; init; } = static _ => { };

    /// <summary>Gets the setup that creates nodes and services before the command. No leader is killed during setup.</summary>
    public required Action<World> Before { get; init; }

    /// <summary>Gets the command. Everything it requests must go into a single log entry.</summary>
    public required Action<World> Command { get; init; }

    /// <summary>Gets how many simulated seconds each leader has to finish the work.</summary>
    public double Seconds { get; init; } = 60;

    /// <summary>Gets whether the cluster eventually goes idle. False if tasks keep failing.</summary>
    public bool BecomesIdle { get; init; } = true;

    /// <summary>Gets the minimum number of entries for the test to be meaningful.</summary>
    public int MinEntries { get; init; } = 5;

    /// <summary>Runs the command once, then again for each entry at which the leader can be killed.</summary>
    /// <param name="assertFinished">Checks the result. Failure messages must include its second argument.</param>
    public async Task RunAsync(Action<World, string> assertFinished)
    {
        // One write per controller per turn, so that each step gets its own entry.
        await using var first = new World(writer: new StoreWriterOptions { MaxWritesPerController = 1, VerifyEntries = true });
        Agents(first);
        Before(first);
        using FeedReader entries = first.Writer.Feed.Subscribe(int.MaxValue);
        Assert.True(entries.TryRead(out FeedItem? before)); // The state before the command.
        DateTimeOffset start = first.Time.GetUtcNow();
        Command(first);
        Finish(first, "no leader was killed", assertFinished);

        int kills = 0;
        DateTimeOffset now = start;
        while (entries.TryRead(out FeedItem? entry))
        {
            now = TimeOf(entry) ?? now;
            await using World next = World.Continue(entry.View, now + ElectionTime);
            Agents(next);
            Finish(next, $"the leader was killed after entry {entry.Index - before.Index}", assertFinished);
            kills++;
        }

        Assert.True(kills >= MinEntries, $"the command led to only {kills} entries");
    }

    private void Finish(World world, string where, Action<World, string> assertFinished)
    {
        using var history = new ClusterHistoryChecker(world.Writer);
        world.Advance(Seconds);
        try
        {
            history.Check();
        }
        catch (InvalidOperationException e)
        {
            Assert.Fail($"{where}: {e.Message}");
        }

        string? left = ClusterLeftovers.Find(world.View);
        Assert.True(left is null, $"{where}: {left}");
        Assert.True(world.Writer.Counters.Errors == 0, $"{where}: the controllers reported {world.Writer.Counters.Errors} errors");
        assertFinished(world, where);

        if (!BecomesIdle)
        {
            return;
        }

        // A leader that was redoing work would keep writing.
        int writes = world.Writes;
        world.Advance(Seconds);
        Assert.True(writes == world.Writes, $"{where}: {world.Writes - writes} writes after the work was finished");
    }

    private static DateTimeOffset? TimeOf(FeedItem entry)
    {
        Meta? meta = entry.Changes.Select(static c => c.New?.Meta).LastOrDefault(static m => m?.UpdatedAt is not null);
        return meta?.UpdatedAt.ToDateTimeOffset();
    }
}
