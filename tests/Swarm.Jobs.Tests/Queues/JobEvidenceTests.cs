// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests that the history has every attempt, and that only a recorded success releases a continuation.</summary>
public sealed class JobEvidenceTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Predecessor_SucceededBeforeAnElection_TheContinuationRuns()
    {
        string id = _world.Start().Enqueue("first", new EnqueueOptions()).Id;
        _world.RunFor(5);
        _world.Enqueue("newer", new EnqueueOptions());
        _world.RunFor(5);
        Assert.Empty(_world.Claims("job/mail"));
        _world.Kill(_world.Leader);
        _world.RunFor(30);

        _world.Enqueue("second", new() { After = id });
        _world.RunFor(5);

        Assert.Equal(1, _world.Starts("second"));
    }

    [Fact]
    public void Predecessor_SucceedsInTheSameCall_TheContinuationRuns()
    {
        _world.OnMail = static run => run.WorkAsync(100);
        _world.Start(hosts: 1).Enqueue("first", new EnqueueOptions());
        _world.RunFor(1);
        Claim first = Assert.Single(_world.Claims("job/mail"));
        var target = new ClaimCommand { Work = first.Work, Key = first.Key };
        ClaimCommand success = target.WithFencingToken(first.FencingToken).WithSucceeded(new());
        ClaimCommand enqueue = target
            .WithKey("second")
            .WithEnqueue(
                new()
                {
                    After = ClaimIds.Of(first),
                    Job = new() { Arguments = first.Job.Arguments },
                }
            );

        ClaimResults results = _world.Call(0, c =>
            new Api.Ext.Claims.ClaimsClient(c.Node.Client.Invoker).WriteAsync(new() { Commands = { success, enqueue } }).ResponseAsync
        );
        _world.RunFor(1);

        Assert.Equal(["", ""], results.Results.Select(static result => result.Error));
        Assert.Equal(2, _world.Mails.Count);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, null)]
    [InlineData(true, "reused")]
    public void Predecessor_IsGoneWithoutSucceeding_IsNotFound(bool deletes, string? key)
    {
        _world.Start(hosts: 1).Enqueue("earlier", new() { UniqueKey = key });
        _world.RunFor(5);
        UniqueUntil until = key is null ? UniqueUntil.Expired : UniqueUntil.Completed;
        string id = _world
            .Enqueue(
                "first",
                new()
                {
                    UniqueKey = key,
                    UniqueUntil = until,
                    Delay = TimeSpan.FromDays(1),
                }
            )
            .Id;
        _world.Call(0, c => deletes ? c.Manager.DeleteAsync(id) : c.Manager.CancelAsync(id));
        _world.RunFor(120);

        SwarmException error = _world.Fails(0, c => c.Jobs.EnqueueAsync(new Mail("second"), new() { After = id }));

        Assert.Equal(SwarmErrorCode.NotFound, error.Code);
        Assert.Contains("UniqueKey", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Attempts_DeferredFailedAndSucceeded_EachAppearOnce()
    {
        _world.OnMail = _ =>
            _world.Mails.Count switch
            {
                1 or 3 => throw new JobDeferredException(TimeSpan.FromSeconds(1)),
                2 => throw new IOException(),
                _ => Task.CompletedTask,
            };
        string id = _world.Start(hosts: 1).Enqueue("a", new EnqueueOptions()).Id;
        _world.RunFor(300);

        Assert.Equal(
            [JobAttemptOutcome.Succeeded, JobAttemptOutcome.Interrupted, JobAttemptOutcome.Failed, JobAttemptOutcome.Interrupted],
            GetAttempts(id).Select(static attempt => attempt.Outcome)
        );
    }

    [Theory]
    [InlineData(JobAttemptOutcome.Canceled)]
    [InlineData(JobAttemptOutcome.Interrupted)]
    [InlineData(JobAttemptOutcome.Failed)]
    public void Attempt_CanceledShutDownOrRevoked_IsInTheHistory(JobAttemptOutcome outcome)
    {
        _world.OnMail = static run => run.WorkAsync(1_000);
        string id = _world.Start().Enqueue("a", new EnqueueOptions()).Id;
        _world.RunFor(3);

        switch (outcome)
        {
            case JobAttemptOutcome.Canceled:
                _world.Call(0, c => c.Manager.CancelAsync(id));
                break;
            case JobAttemptOutcome.Interrupted:
                _world.Stop(_world.Mails[0].Host);
                break;
            default:
                _world.Send(0, ClaimCommand.ActionOneofCase.Revoke, _world.Claims("job/mail")[0]);
                break;
        }

        _world.RunFor(120);

        IReadOnlyList<JobAttemptInfo> attempts = GetAttempts(id);
        Assert.Equal(_world.Mails.Count, attempts.Count);
        Assert.Equal(outcome, attempts[^1].Outcome);
        Assert.Equal(_world.Mails[0].Host.Name, attempts[^1].Host);
    }

    [Theory]
    [InlineData(33, 33)]
    [InlineData(503, 500)]
    public void Attempts_Many_AreKeptUpToTheLimit_AndNumbered(int started, int returned)
    {
        _world.OnMail = _ => _world.Mails.Count < started ? throw new JobDeferredException(TimeSpan.FromSeconds(1)) : Task.CompletedTask;
        string id = _world.Start(hosts: 1).Enqueue("a", new EnqueueOptions()).Id;
        _world.RunFor(2 * started);

        Assert.Equal(started, _world.Mails.Count);
        Assert.Equal(Enumerable.Range(1, started).Reverse().Take(returned), GetAttempts(id).Select(static attempt => attempt.Number));
    }

    private IReadOnlyList<JobAttemptInfo> GetAttempts(string id) =>
        _world.Call(_world.Machines.IndexOf(_world.Leader), c => c.Manager.GetAttemptsAsync(id))!;
}
