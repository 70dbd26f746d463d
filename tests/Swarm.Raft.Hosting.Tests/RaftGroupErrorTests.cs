// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests the messages of a group that cannot work.</summary>
public sealed class RaftGroupErrorTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("raft-errors-").FullName;
    private readonly EventLog _log = new();

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Group_WithoutAMajority_NamesTheUnreachableMembers()
    {
        string[] addresses = [.. Enumerable.Range(0, 3).Select(static _ => $"127.0.0.1:{TestPorts.Take()}")];
        RaftGroup Create(ulong id, ILogger? log) =>
            new(
                "votes",
                new RaftGroupOptions
                {
                    Id = id,
                    Directory = Path.Combine(_home, $"{id}"),
                    Members = Enumerable.Range(0, 3).ToDictionary(static i => (ulong)i + 1, i => addresses[i]),
                    RequestTimeout = TimeSpan.FromMilliseconds(50),
                },
                new Counter(),
                log
            );
        await using (
            RaftGroup first = Create(1, null),
                second = Create(2, null),
                third = Create(3, null)
        )
        {
            // The first start needs all members.
            await first.StartAsync();
            await second.StartAsync();
            await WaitForAsync(first, $"These did not respond yet: 3 ({addresses[2]}).");
            await third.StartAsync();
            await Eventually.TrueAsync(() => third.Members.Count > 0);
        }

        await using RaftGroup group = Create(1, _log);
        await group.StartAsync();
        await WaitForAsync(group, "2 of its 3 members cannot be reached: 2, 3.");

        // This member never knew a leader. So its elections are not reported as a change.
        Assert.DoesNotContain(_log.Events, static e => e.Id == 803);
    }

    [Fact]
    public async Task Member_ThatLostEntries_SaysHowToReplaceIt()
    {
        await using var group = new RaftGroup("votes", new RaftGroupOptions { Directory = _home }, new ContradictingMachine(), _log);
        await group.StartAsync();
        while (group.Failure is null)
        {
            await ProposeAsync(group);
        }

        RaftException error = await ProposeAsync(group);
        await group.DisposeAsync();

        string advice = $"delete the directory '{_home}' and start this program again.";
        Assert.Equal(RaftErrorCode.Stopped, error.Code);
        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
        Assert.Contains(advice, Assert.Single(_log.Events, static e => e.Id == 804).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Apply_Throws_TheCallerAndTheHealthCheckGetTheError()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHealthChecks();
        builder.Services.AddRaftGroup("votes", o => o.Directory = _home).AddStateMachine<Counter>();
        using IHost host = builder.Build();
        await host.StartAsync();
        RaftGroup group = host.Services.GetRequiredService<RaftGroup>();
        HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
        await group.ProposeAsync(new byte[8]).WaitAsync(TestLimits.Hang);
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Status);

        RaftException error = await Assert.ThrowsAsync<RaftException>(() => group.ProposeAsync(new byte[1]).WaitAsync(TestLimits.Hang));

        Assert.IsType<ArgumentOutOfRangeException>(error.InnerException);
        Assert.Contains("Change Apply", error.Message, StringComparison.Ordinal);
        HealthReportEntry entry = (await health.CheckHealthAsync()).Entries["raft-votes"];
        Assert.Equal((HealthStatus.Unhealthy, error.Message), (entry.Status, entry.Description));
    }

    [Fact]
    public async Task Member_WithoutOthers_AfterAnUnfinishedFirstStart_StartsAlone()
    {
        var options = new RaftGroupOptions { Directory = _home };
        options.Members[1] = $"127.0.0.1:{TestPorts.Take()}";
        options.Members[2] = $"127.0.0.1:{TestPorts.Take()}";
        await using (var unfinished = new RaftGroup("votes", options, new Counter()))
        {
            await unfinished.StartAsync();
        }

        await using var alone = new RaftGroup("votes", new RaftGroupOptions { Directory = _home }, new Counter());
        await alone.StartAsync();

        Assert.Equal(BitConverter.GetBytes(3L), await alone.ProposeAsync(BitConverter.GetBytes(3L)).WaitAsync(TestLimits.Hang));
    }

    private static async Task WaitForAsync(RaftGroup group, string text)
    {
        while (!(await ProposeAsync(group)).Message.Contains(text, StringComparison.Ordinal))
        {
            // The members need some time to notice it.
        }
    }

    private static Task<RaftException> ProposeAsync(RaftGroup group) =>
        Assert.ThrowsAsync<RaftException>(() => group.ProposeAsync(new byte[8]).WaitAsync(TestLimits.Hang));

    // A member reports the same error if its log contradicts the log of the leader.
    private sealed class ContradictingMachine : RaftStateMachine
    {
        protected override byte[] Apply(ReadOnlySpan<byte> command) => throw new RaftStateException("this member lost entries");

        protected override void WriteSnapshot(Stream output) { }

        protected override void ReadSnapshot(Stream input) { }
    }

    private sealed class EventLog : ILogger
    {
        public ConcurrentQueue<(int Id, string Text)> Events { get; } = new();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => Events.Enqueue((eventId.Id, formatter(state, exception)));
    }
}
