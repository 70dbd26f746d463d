// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests <see cref="IJobManager"/> in process and through a client.</summary>
public sealed class JobManagerTests : IDisposable
{
    private static readonly EnqueueOptions Later = new() { Delay = TimeSpan.FromHours(1) };

    private readonly ClaimWorld _world = new();
    private bool _isRemote;

    public static TheoryData<bool> Transports => new(false, true);

    public void Dispose() => _world.Dispose();

    [Theory]
    [MemberData(nameof(Transports))]
    public void Id_MalformedOrUnknown_IsNotFoundAtOnce(bool isRemote)
    {
        Start(isRemote);
        DateTimeOffset start = _world.Loop.Now;

        foreach (string id in (string[])["", "a", "mail:", "mail:\n", "job/mail:a", "mail:a", "other:a"])
        {
            Assert.Null(Call(jobs => jobs.FindAsync(id)));
            Assert.Null(Call(jobs => jobs.GetAttemptsAsync(id)));
            Assert.Equal(JobChangeOutcome.NotFound, Call(jobs => jobs.CancelAsync(id)));
            Assert.Equal(JobChangeOutcome.NotFound, Call(jobs => jobs.RetryAsync(id)));
            Assert.Equal(JobChangeOutcome.NotFound, Call(jobs => jobs.DeleteAsync(id)));
            Assert.Equal(SwarmErrorCode.NotFound, _world.Fails(0, c => Manager(c).WaitAsync(id)).Code);
        }

        Assert.Equal(SwarmErrorCode.NotFound, _world.Fails(0, c => Manager(c).RetryFailedAsync("other")).Code);
        Assert.True(_world.Loop.Now - start < TimeSpan.FromSeconds(10), "NotFound was retried like an outage.");
    }

    [Theory]
    [MemberData(nameof(Transports))]
    public void Job_WithoutAUniqueKey_IsAwaitedAndFoundInTheHistory(bool isRemote)
    {
        _world.OnMail = static run => run.ReturnAsync("sent");
        Start(isRemote);
        string id = _world.Enqueue("ann", new EnqueueOptions { Delay = TimeSpan.FromSeconds(3) }).Id;

        Assert.Equal("sent", Call(jobs => jobs.WaitAsync(id)).Text);

        JobInfo job = Call(jobs => jobs.FindAsync(id))!;
        Assert.Equal((id, "mail", "default", JobState.Succeeded, true), (job.Id, job.Kind, job.Queue, job.State, job.IsArchived));
        Assert.Equal("""{"To":"ann"}""", job.ArgumentsJson);
        Assert.Equal("sent", job.Result?.Text);
        Assert.Equal(JobAttemptOutcome.Succeeded, Assert.Single(Call(jobs => jobs.GetAttemptsAsync(id))!).Outcome);
        Assert.Equal(id, Assert.Single(Call(static jobs => jobs.ListHistoryAsync(new() { Kind = "mail" }).ToListAsync().AsTask())).Id);
        Assert.Equal(1, Assert.Single(Call(static jobs => jobs.GetStatisticsAsync(TimeSpan.FromDays(2)))).SucceededInPeriod);
        Assert.Equal(JobChangeOutcome.Unchanged, Call(jobs => jobs.CancelAsync(id)));
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("kept", false)]
    [InlineData("kept", true)]
    public void Delete_ErasesTheJobsData_AlsoInTheHistory_AndOnlyThat(string? key, bool isWaiting)
    {
        _world.OnMail = static run => run.ReturnAsync($"sent to {run.To}");
        Start(isRemote: false);
        string other = _world.Enqueue("ann", new EnqueueOptions()).Id;
        string id = _world.Enqueue("erase-me", (isWaiting ? Later : new()) with { UniqueKey = key }).Id;
        _world.Enqueue("next", new EnqueueOptions { After = id });
        _world.RunFor(3);

        Assert.Equal(JobChangeOutcome.Changed, Call(jobs => jobs.DeleteAsync(id)));

        Assert.DoesNotContain(_world.State.All<Api.Objects.Resource>(), static r => r.Payload.Value.Span.IndexOf("erase-me"u8) >= 0);
        Assert.Equal(JobChangeOutcome.NotFound, Call(jobs => jobs.RetryAsync(id)));
        Assert.Equal(isWaiting ? 0 : 1, Call(jobs => jobs.GetAttemptsAsync(id))?.Count ?? 0);
        Assert.Equal("""{"To":"ann"}""", Call(jobs => jobs.FindAsync(other))?.ArgumentsJson);
    }

    [Fact]
    public void History_JobIsGoneOrItsKeyWasReused_IsArchived()
    {
        Start(isRemote: false);
        var keyed = new EnqueueOptions { UniqueKey = "a" };
        foreach (EnqueueOptions options in new[] { new EnqueueOptions(), keyed, keyed })
        {
            Call(static jobs => jobs.DeleteAsync("mail:a"));
            _world.Enqueue("ann", options);
            _world.RunFor(3);
        }

        List<JobInfo> history = Call(static jobs => jobs.ListHistoryAsync(new() { Kind = "mail" }).ToListAsync().AsTask());

        Assert.Equal([false, true, true], history.Select(static job => job.IsArchived));
    }

    [Fact]
    public void Wait_ResultIsTooLargeForTheHistory_FailsInsteadOfReturningNothing()
    {
        _world.OnMail = static run => run.ReturnAsync(new string('x', ClaimLimits.MaxResultBytes));
        Start(isRemote: false);
        string id = _world.Enqueue("ann", new EnqueueOptions()).Id;

        Assert.Contains("result was not retained", _world.Fails(0, c => Manager(c).WaitAsync(id)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Transports))]
    public void List_AcrossKinds_PagesAndFiltersByQueue(bool isRemote)
    {
        _world.Application = static node => node.AddJob<Mail, MailHandler>().AddJobSender<Text>();
        Start(isRemote);
        _world.Enqueue("ann", Later with { UniqueKey = "b" });
        _world.Enqueue("bob", Later with { UniqueKey = "c" });
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Text(), new() { UniqueKey = "a" }));

        Assert.Equal("mail:b", List(new() { Limit = 1 }));
        Assert.Equal("mail:c text:a", List(new() { After = "mail:b" }));
        Assert.Equal("mail:b mail:c", List(new() { Queue = "Default" }));
        Assert.Equal(0, Call(static jobs => jobs.DeleteFailedAsync(["mail:b", "mail:x"])));
        Assert.Equal(1, Call(static jobs => jobs.RetryManyAsync(["mail:b", "mail:x", "text:a"])));

        string List(JobListOptions options) => string.Join(' ', Call(jobs => jobs.ListAsync(options)).Select(static job => job.Id));
    }

    [Fact]
    public void Changes_ResponseIsLost_ReportTheirOriginalOutcomes()
    {
        const int Sender = 3;
        _world.Start(hosts: Sender + 1);
        string id = _world.Enqueue("ann", Later).Id;
        _world.Machines[..Sender].ForEach(manager => _world.Network.CutOneWay(manager.Name, _world.Machines[Sender].Name));

        Task<string> outcomes = _world.Begin(Sender, async c =>
        {
            IJobManager jobs = Manager(c);
            Task<JobChangeOutcome>[] calls = [jobs.CancelAsync(id), jobs.CancelAsync(id), jobs.DeleteAsync(id), jobs.DeleteAsync(id)];
            return $"{await calls[0]} {await calls[1]} {await calls[2]} {await calls[3]}";
        });
        _world.RunFor(0.5);
        Assert.Empty(_world.Claims("job/mail"));
        Assert.False(outcomes.IsCompleted);
        _world.ResetConnections(_world.Machines[Sender]);
        _world.Network.Heal();

        Assert.Equal("Changed Unchanged Changed NotFound", _world.Await(outcomes));
    }

    [Theory]
    [InlineData(false, "ResumeKindAsync")]
    [InlineData(true, "ResumeQueueAsync")]
    public void Pause_SurvivesARestartWithWaitingJobs_IsLoggedOnce(bool isQueue, string advice)
    {
        _world.Start(hosts: 1).Call(0, c => isQueue ? c.Manager.PauseQueueAsync("default") : c.Manager.PauseKindAsync("mail"));
        _world.Enqueue("a");
        _world.Stop(_world.Machines[0]);
        Assert.Equal(0, _world.Logged("is still paused"));

        _world.Start(_world.Machines[0]);
        _world.RunFor(20);
        Assert.Equal(1, _world.Logged(advice));

        _world.Enqueue("b");
        _world.RunFor(20);
        Assert.Equal(1, _world.Logged("is still paused"));
    }

    private void Start(bool isRemote)
    {
        _isRemote = isRemote;
        _world.Start(hosts: 1);
    }

    private IJobManager Manager(Caller caller) =>
        _isRemote
            ? new SwarmClient(caller.Node.Client.Invoker, _world.Leader.Host.Time).Jobs
            : caller.Services.GetRequiredService<IJobManager>();

    private T Call<T>(Func<IJobManager, Task<T>> call) => _world.Call<T>(0, c => call(Manager(c)));

    private sealed record Text;
}
