// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Jobs.Tests;

public sealed class JobCancellationReasonTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(JobCancellationReason.Canceled)]
    [InlineData(JobCancellationReason.Timeout)]
    [InlineData(JobCancellationReason.Shutdown)]
    [InlineData(JobCancellationReason.LeaseLost)]
    public void Reason_IsSetBeforeTheTokenFires(JobCancellationReason expected)
    {
        TimeSpan? timeout = expected == JobCancellationReason.Timeout ? TimeSpan.FromSeconds(3) : null;
        _world.Application = node => node.AddJob<Mail, MailHandler>(job => job.Timeout = timeout);
        MailRun run = StartJob(hosts: 3);
        JobCancellationReason? seen = null;
        using CancellationTokenRegistration registration = run.Stop.Register(() => seen = run.Attempt.CancellationReason);
        Assert.Equal(JobCancellationReason.None, run.Attempt.CancellationReason);

        switch (expected)
        {
            case JobCancellationReason.Canceled:
                Cancel(run);
                break;
            case JobCancellationReason.Shutdown:
                _world.Stop(run.Host);
                break;
            case JobCancellationReason.LeaseLost:
                _world.Network.Isolate(run.Host.Name);
                break;
        }

        _world.Until(() => seen is not null);
        Assert.Equal(expected, seen);
    }

    [Fact]
    public void OccurrenceReplacedByTheNextOne_IsCanceled()
    {
        _world.OnMail = static run => run.WorkAsync(100);
        var options = new JobScheduleOptions { Overlap = OverlapPolicy.Replace };
        _world.Start(hosts: 1).Call(0, c => c.Schedules.SetAsync("s", "*/5 * * * * *", new Mail("a"), options));

        _world.Until(() => _world.Mails.Count == 2);

        Assert.Equal(JobCancellationReason.Canceled, _world.Mails[0].Attempt.CancellationReason);
    }

    [Fact]
    public void MiddlewareTimeout_CancelsTheHandler_AndCountsAsAFailure()
    {
        _world.Application = static node => node.AddJob<Mail, MailHandler>().AddJobMiddleware<UnlinkedTimeout>();
        MailRun first = StartJob(hosts: 1);

        _world.Until(() => _world.Mails.Count == 2);
        MailRun second = _world.Mails[1];
        Cancel(second);
        _world.RunFor(1);

        Assert.Equal(JobCancellationReason.Middleware, first.Attempt.CancellationReason);
        Assert.Equal(2, second.Attempt.Number);
        Assert.True(second.Stop.IsCancellationRequested);
        Assert.Equal(JobCancellationReason.Canceled, second.Attempt.CancellationReason);
    }

    [Fact]
    public void MiddlewareTimeout_IsNamedInTheError()
    {
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>(static job => job.Retry.MaxRetries = 0).AddJobMiddleware<UnlinkedTimeout>();
        MailRun run = StartJob(hosts: 1);
        _world.RunFor(10);

        Assert.Contains("middleware canceled", Find(run).Error!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AbandonedHandler_IsCanceledAndAwaited_AndCannotStartAgain()
    {
        List<Func<Task>> lateCalls = [];
        _world.Application = node =>
            node.AddJob<Mail, MailHandler>(static job => job.Retry.MaxRetries = 0)
                .AddJobMiddleware<Impatient>()
                .Services.AddSingleton(lateCalls);
        _world.OnMail = static mail => Task.Delay(TimeSpan.FromSeconds(10), mail.Host.Host.Time, CancellationToken.None);
        _world.Start(hosts: 1).Enqueue("a");
        _world.RunFor(5);

        MailRun run = Assert.Single(_world.Mails);
        Assert.True(run.Stop.IsCancellationRequested);
        Assert.Equal(JobCancellationReason.Middleware, run.Attempt.CancellationReason);
        Assert.Equal(JobState.Running, Find(run).State);
        Assert.IsType<InvalidOperationException>(lateCalls[0]().Exception?.InnerException);

        _world.RunFor(10);
        Assert.Equal(JobState.Failed, Find(run).State);
        Assert.Single(_world.Mails);
    }

    private JobInfo Find(MailRun run) => _world.Call(0, c => c.Manager.FindAsync(run.Attempt.JobId))!;

    private MailRun StartJob(int hosts)
    {
        _world.OnMail = static run => run.WorkAsync(1_000);
        _world.Start(hosts).Enqueue("a");
        _world.Until(() => _world.Mails.Count == 1);
        return _world.Mails[0];
    }

    private void Cancel(MailRun run) => _world.Call(0, c => c.Manager.CancelAsync(run.Attempt.JobId));

    private sealed class Impatient(SimulatedMachine machine, List<Func<Task>> lateCalls) : JobMiddleware
    {
        public override Task HandleAsync(
            JobContext context,
            Func<JobContext, CancellationToken, Task> next,
            CancellationToken cancellationToken
        )
        {
            lateCalls.Add(() => next(context, cancellationToken));
            var simulatedTimeout = TimeSpan.FromMilliseconds(200);
            return next(context, cancellationToken).WaitAsync(simulatedTimeout, machine.Host.Time, cancellationToken);
        }
    }

    private sealed class UnlinkedTimeout(SimulatedMachine machine) : JobMiddleware
    {
        public override async Task HandleAsync(
            JobContext context,
            Func<JobContext, CancellationToken, Task> next,
            CancellationToken cancellationToken
        )
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5), machine.Host.Time);
            await next(context, timeout.Token);
        }
    }
}
