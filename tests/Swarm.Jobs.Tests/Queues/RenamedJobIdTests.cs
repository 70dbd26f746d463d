// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Jobs.Tests;

/// <summary>Tests that an ID with a kind's current name finds a job that is stored under a former name.</summary>
public sealed class RenamedJobIdTests : IDisposable
{
    private const string Id = "mail:k";

    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Job_IsFollowedAwaitedAndFoundInTheHistory()
    {
        EnqueueAndRename();
        _world.Enqueue("second", new EnqueueOptions { After = Id });
        _world.RunFor(1);
        Assert.Empty(_world.Mails);

        _world.OnMail = static run => run.WorkAsync(3);
        Assert.Equal(JobChangeOutcome.Changed, Call(static jobs => jobs.RetryAsync(Id)));
        Call(static jobs => jobs.WaitAsync(Id));
        _world.RunFor(5);

        Assert.Equal(["first", "second"], _world.Mails.Select(static mail => mail.To));
        Assert.Equal(JobChangeOutcome.Changed, Call(static jobs => jobs.DeleteAsync(Id)));
        _world.RunFor(5);
        Assert.True(Call(static jobs => jobs.FindAsync(Id)) is { Id: "post:k", IsArchived: true });
    }

    [Fact]
    public void Job_IsCanceled()
    {
        EnqueueAndRename();

        Assert.Equal(JobChangeOutcome.Changed, Call(static jobs => jobs.CancelAsync(Id)));

        Assert.True(Call(static jobs => jobs.FindAsync(Id)) is { Id: "post:k", State: JobState.Canceled });
    }

    private void EnqueueAndRename()
    {
        _world.Application = static node => node.AddJobSender<Mail>("post");
        _world.Start(hosts: 1).Enqueue("first", new EnqueueOptions { UniqueKey = "k", Delay = TimeSpan.FromHours(1) });
        _world.Application = static node => node.AddJob<Mail, MailHandler>(static job => job.FormerNames = ["post"]);
        _world.AddHost();
        _world.RunFor(15);
    }

    private T Call<T>(Func<IJobManager, Task<T>> call) => _world.Call(0, caller => call(caller.Manager));
}
