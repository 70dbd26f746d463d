// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests the error messages of a group that cannot operate.</summary>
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
            // Bootstrap needs all members.
            await first.StartAsync();
            await second.StartAsync();
            await WaitForAsync(first, $"These members have not responded yet: 3 ({addresses[2]}).");
            await third.StartAsync();
            await Eventually.TrueAsync(() => third.Members.Count > 0);
        }

        await using RaftGroup group = Create(1, _log);
        await group.StartAsync();
        await WaitForAsync(group, "2 of its 3 members cannot be reached: 2, 3.");

        // This member has never known a leader, so its elections aren't reported as a change.
        Assert.DoesNotContain(_log.Events, static e => e.Id == 803);
    }

    [Fact]
    public async Task Start_WithAnUnflushedSnapshot_Fails()
    {
        await using var group = new RaftGroup("votes", new RaftGroupOptions { Directory = _home }, new UnflushedMachine());

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() => group.StartAsync());

        Assert.Contains("must flush", error.Message, StringComparison.Ordinal);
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

        string advice = $"delete the directory '{_home}' and restart this application.";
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
        Assert.Contains("Fix Apply", error.Message, StringComparison.Ordinal);
        HealthReportEntry entry = (await health.CheckHealthAsync()).Entries["raft-votes"];
        Assert.Equal((HealthStatus.Unhealthy, error.Message), (entry.Status, entry.Description));
    }

    [Fact]
    public async Task Member_WithoutOthers_AfterAnUnfinishedBootstrap_StartsAlone()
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

    [Fact]
    public async Task Member_WithoutAddresses_LogsThatItRunsAlone()
    {
        await using var group = new RaftGroup("votes", new RaftGroupOptions { Directory = _home }, new Counter(), _log);
        await group.StartAsync();
        await group.ReadBarrierAsync();

        Assert.Contains(_log.Events, static e => e.Id == 818);
    }

    [Fact]
    public async Task TypedRetry_IgnoresFormatting_ButNotValues()
    {
        await using var group = new RaftGroup<Dictionary<string, decimal>, int>(
            "bank",
            new RaftGroupOptions { Directory = _home },
            new Payments()
        );
        await group.StartAsync();
        Task<int> PayAsync(Dictionary<string, decimal> amounts) => group.ProposeAsync(amounts, "payment");

        Assert.Equal(1, await PayAsync(new() { ["a"] = 10m, ["b"] = 0.5m }));
        Assert.Equal(1, await PayAsync(new() { ["b"] = 0.50m, ["a"] = 10.00m }));
        ArgumentException error = await Assert.ThrowsAsync<ArgumentException>(() => PayAsync(new() { ["a"] = 100m, ["b"] = 0.5m }));

        Assert.Contains("was already applied", error.Message, StringComparison.Ordinal);
        Assert.Contains("do not retry it under a new ID", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RawBytes_ForATypedMachine_AreNotProposed()
    {
        await using var group = new RaftGroup<Dictionary<string, decimal>, int>(
            "bank",
            new RaftGroupOptions { Directory = _home },
            new Payments()
        );
        await group.StartAsync();

        await Assert.ThrowsAsync<ArgumentException>(() => group.ProposeAsync(new byte[8]));
        await Assert.ThrowsAsync<ArgumentException>(() => group.ProposeAsync(new byte[8], "payment"));

        Assert.Equal(1, await group.ProposeAsync(new Dictionary<string, decimal>(), "payment"));
    }

    [Fact]
    public async Task Snapshot_Throws_CallersGetTheCauseBeforeTheObserverDoes()
    {
        var options = new RaftGroupOptions { Directory = _home };
        options.Node.SnapshotEntries = 5;
        options.Node.KeepEntries = 2;
        using var resume = new ManualResetEventSlim();
        await using var group = new RaftGroup("votes", options, new BrokenSnapshots(), _log);
        await group.StartAsync();
        await group.ReadBarrierAsync();

        // The observer logs the loss of the leader just before it learns of the failure.
        _log.OnLeaderUnknown = () => resume.Wait(TestLimits.Hang);
        Exception? error = null;
        await Eventually.TrueAsync("the member stops", async () =>
        {
            error = await Record.ExceptionAsync(() => group.ProposeAsync(new byte[8]));
            return error is not null;
        });
        Exception? failure = group.Failure;
        resume.Set();

        Assert.NotNull(failure);
        Assert.Same(failure, Assert.IsType<RaftException>(error).InnerException);
    }

    private static async Task WaitForAsync(RaftGroup group, string text)
    {
        while (!(await ProposeAsync(group)).Message.Contains(text, StringComparison.Ordinal))
        {
            // The members take a while to notice.
        }
    }

    private static Task<RaftException> ProposeAsync(RaftGroup group) =>
        Assert.ThrowsAsync<RaftException>(() => group.ProposeAsync(new byte[8]).WaitAsync(TestLimits.Hang));

    private sealed class UnflushedMachine : RaftStateMachine
    {
        protected override byte[] Apply(ReadOnlySpan<byte> command) => [];

        protected override void WriteSnapshot(Stream output) => new StreamWriter(output).Write('0');

        protected override void ReadSnapshot(Stream input) => input.ReadExactly(new byte[1]);
    }

    // A member reports the same error if its log conflicts with the leader's.
    private sealed class ContradictingMachine : RaftStateMachine
    {
        protected override byte[] Apply(ReadOnlySpan<byte> command) => throw new RaftStateException("this member lost entries");

        protected override void WriteSnapshot(Stream output) { }

        protected override void ReadSnapshot(Stream input) { }
    }

    private sealed class Payments : RaftStateMachine<Dictionary<string, decimal>, int>
    {
        private int _count;

        protected override int Apply(Dictionary<string, decimal> command) => ++_count;

        protected override void WriteSnapshot(Stream output) => output.WriteByte((byte)_count);

        protected override void ReadSnapshot(Stream input) => _count = input.ReadByte();
    }

    private sealed class BrokenSnapshots : RaftStateMachine
    {
        private int _count;

        protected override byte[] Apply(ReadOnlySpan<byte> command) => [(byte)++_count];

        // The initial state has to pass the check at startup.
        protected override Action<Stream>? CaptureSnapshot() =>
            _count == 0 ? null : new Action<Stream>(static _ => throw new InvalidOperationException("broken snapshot"));

        protected override void WriteSnapshot(Stream output) { }

        protected override void ReadSnapshot(Stream input) { }
    }

    private sealed class EventLog : ILogger
    {
        public Action? OnLeaderUnknown { get; set; }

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
        )
        {
            Events.Enqueue((eventId.Id, formatter(state, exception)));
            if (eventId.Id == 803)
            {
                OnLeaderUnknown?.Invoke();
            }
        }
    }
}
