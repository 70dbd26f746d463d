// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests a custom outbox built on <see cref="JobPipeline"/>.</summary>
public sealed class JobPipelineTests : IDisposable
{
    private static readonly OutboxJob Valid = new()
    {
        FormatVersion = 1,
        Kind = "mail",
        Key = "a",
        Arguments = """{"To":"a"}""",
        Options = "{}",
    };

    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Outbox_StoresOneJobAtATime_AndRelayingTwiceRunsEachOnce()
    {
        List<OutboxJob> rows = [];
        int calls = 0;
        Mail[] mails = [new("a"), new("b")];
        _world.Start(hosts: 1).Call(0, c => GetPipeline(c).CreateOutboxClient(StoreAsync).EnqueueManyAsync(mails));
        _world.RunFor(5);
        Assert.Empty(_world.Mails);

        foreach (OutboxJob row in rows.Concat(rows))
        {
            _world.Call(0, c => GetPipeline(c).RelayAsync(row));
            _world.RunFor(5);
        }

        Assert.Equal(["a", "b"], _world.Mails.Select(static run => run.To));

        async Task StoreAsync(OutboxJob job, CancellationToken cancellationToken)
        {
            Assert.Equal("mail", job.Kind);
            Assert.Equal(rows.Count, calls++);
            await Task.Delay(TimeSpan.FromMilliseconds(10), _world.Leader.Host.Time, cancellationToken);
            rows.Add(job);
        }
    }

    [Fact]
    public void Relay_JobIsCorruptOrFromAnotherVersion_IsRejected()
    {
        OutboxJob[] jobs =
        [
            Valid with
            {
                FormatVersion = 2,
            },
            Valid with
            {
                Kind = "lock/",
            },
            Valid with
            {
                Arguments = "{",
            },
            Valid with
            {
                Options = "null",
            },
            Valid with
            {
                Options = """{"unknown":1}""",
            },
            Valid with
            {
                Options = """{"after":"no id"}""",
            },
        ];
        _world.Start(hosts: 1).Call(0, static c => GetPipeline(c).RelayAsync(Valid));

        foreach (OutboxJob job in jobs)
        {
            Assert.Equal(SwarmErrorCode.InvalidArgument, _world.Fails(0, c => GetPipeline(c).RelayAsync(job)).Code);
        }
    }

    [Fact]
    public void FormatVersion1_KeepsItsNames_AndEveryOption()
    {
        string options = """
            {"isKeyGenerated":true,"uniqueUntil":"Started","onConflict":"Replace","group":"g","partition":"p","priority":1,
            "delay":"00:00:02","runAt":"2030-01-01T00:00:00+00:00","after":"mail:a/b","headers":{"Tenant":"acme"},"retention":"00:05:00",
            "maxJobs":9,"traceParent":"t","enqueueId":7}
            """.ReplaceLineEndings("");
        OutboxJob job = Valid with { Options = options };

        ClaimCommand command = OutboxFormat.Read(job);

        Assert.True(command.Enqueue is { After: "job/mail/a/b", Job: { DelayMs: 2_000, Priority: 1 } });
        Assert.Equal(job, OutboxFormat.Write(command));
    }

    [Fact]
    public void Relay_PredecessorWasCanceled_CancelsTheChain()
    {
        _world.Start(hosts: 1).Call(0, static c => GetPipeline(c).RelayAsync(Valid with { Options = """{"delay":"01:00:00"}""" }));
        _world.Call(0, static c => c.Manager.CancelAsync("mail:a"));

        _world.Call(0, static c => GetPipeline(c).RelayAsync(Valid with { Key = "b", Options = """{"after":"mail:a"}""" }));
        _world.Call(0, static c => GetPipeline(c).RelayAsync(Valid with { Key = "c", Options = """{"after":"mail:b"}""" }));
        _world.RunFor(5);

        Assert.Empty(_world.Mails);
        Assert.Equal(JobState.Canceled, _world.Call(0, static c => c.Manager.FindAsync("mail:c"))!.State);
    }

    [Fact]
    public void RelayOrFail_PredecessorIsMissing_FailsTheJob_AndARetryStillNeedsThePredecessor()
    {
        OutboxJob orphan = Valid with { Key = "b", Options = """{"after":"mail:first"}""" };
        _world.Start(hosts: 1).Call(0, c => GetPipeline(c).RelayOrFailAsync(orphan));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, _world.Fails(0, static c => c.Mails.RetryAsync("b")).Code);
        _world.RunFor(5);
        Assert.Empty(_world.Mails);
        Assert.Equal(JobState.Failed, _world.Find("b").State);
        Assert.Contains("'mail:first'", _world.Find("b").Error!.Message, StringComparison.Ordinal);

        _world.Enqueue("first");
        _world.Call(0, static c => c.Mails.RetryAsync("b"));
        _world.RunFor(5);
        Assert.Equal(["first", "b"], _world.Mails.Select(static run => run.Attempt.UniqueKey));
    }

    private static JobPipeline GetPipeline(Caller caller) => caller.Services.GetRequiredService<JobPipeline>();
}
