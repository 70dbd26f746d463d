// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Jobs;
using Swarm.Runtime;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Finds and changes jobs, and checks that the page reports what really happened to them.</summary>
public sealed class JobControlTests : IAsyncLifetime
{
    private const string Confirm = ClusterSite.Confirm;

    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TestCluster _cluster = null!;
    private ClusterSite _site = null!;

    private IJobClient Jobs => _cluster.Leader.Services.GetRequiredService<IJobClient>();

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(new TestClusterOptions { Workers = 0, ConfigureNode = Configure });
        _site = await ClusterSite.StartAsync(_cluster.Client);
    }

    public async ValueTask DisposeAsync()
    {
        _release.TrySetResult();
        await _site.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Cause_IsDeleted_WithoutTheJobsOfOtherErrors()
    {
        string[] errors =
        [
            "Gateway returned 401",
            "Gateway returned 503",
            "SQLite Error 19: 'UNIQUE constraint failed: Users.Email'.",
            "SQLite Error 19: 'NOT NULL constraint failed: Users.Name'.",
            "The server said 'mailbox full'",
            "The server said 'try again later'",
            "The server said 'try again later'",
        ];
        await FailAsync(errors);
        await using Tab tab = await _site.OpenAsync("failures");
        await tab.SeeAsync("td", "Gateway returned");
        await tab.WaitAsync("there are five causes", "document.querySelectorAll('tbody tr').length === 5");

        await tab.ClickAsync("[aria-label='Delete: jobs like order-0']");
        await tab.SeeAsync("dialog .errors", errors[0]);
        await tab.ClickAsync(Confirm, "Delete");
        await tab.SeeNoneAsync("td", errors[0]);

        // These differ only in quoted text, so they share a cause.
        await tab.ClickAsync("tbody tr:first-child button", "Delete");
        await tab.SeeAsync("dialog h2", "Delete 3 failed jobs");
        await tab.SeeAsync("dialog .errors li", $"{errors[5]}2 jobs");
        await tab.SeeAsync("dialog .errors li", $"{errors[4]}1 job");
        Assert.Empty(await tab.FindBarriersAsync());
        await tab.ClickAsync("dialog [aria-label*='mailbox full']");
        await tab.SeeAsync("dialog h2", "Delete 1 failed job");
        await tab.ClickAsync(Confirm, "Delete");
        await tab.SeeNoneAsync("dialog");

        await tab.ShowAsync("work/job%2Fmail/failed");
        await tab.WaitAsync(
            "the other jobs remain",
            "[...document.querySelectorAll('td .job a')].map(a => a.textContent).sort().join() === 'order-1,order-2,order-3,order-5,order-6'"
        );
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task RunNow_WhoseResponseIsLost_RunsOnce_AndShowsTheRun()
    {
        await _cluster.Leader.Services.GetRequiredService<IJobSchedules>().SetAsync("nightly", "0 0 29 2 *", new Slow());
        await using Tab tab = await _site.OpenAsync("schedules/nightly");
        await tab.SeeAsync("main", "No runs yet");
        await tab.RunAsync<object>(
            """
            () => {
              const send = window.fetch;
              window.fetch = async (path, options) => {
                const response = await send(path, options);
                if (path !== 'api/actions') return response;
                window.fetch = send;
                throw new TypeError('the response was lost');
              };
            }
            """
        );

        await tab.ClickAsync("button", "Run now");
        await tab.ClickAsync(Confirm, "Run now");
        await tab.SeeAsync("dialog .error", "not responding");
        await tab.ClickAsync(Confirm, "Run now");

        await tab.SeeAsync("[aria-label='Recent runs'] .state", "running");
        await WaitAsync("slow", static kind => kind is { Running: 1, Waiting: 0 });
        await tab.ShowAsync("schedules");
        await tab.SeeAsync("td .state", "running");
        await tab.ShowAsync("");
        await tab.SeeAsync("[aria-label=Upcoming] .state", "running");

        // A deliberate second run is announced, and shown too.
        await tab.ShowAsync("schedules/nightly");
        await tab.ClickAsync("button", "Run now");
        await tab.SeeAsync("dialog .notices", "already has 1 unfinished run");
        await tab.ClickAsync(Confirm, "Run now");
        await tab.SeeAsync("[aria-label='Recent runs'] .state", "waiting");
        _release.SetResult();
        await tab.WaitAsync(
            "both runs have succeeded",
            "[...document.querySelectorAll('tbody .state')].map(state => state.textContent).join() === 'succeeded,succeeded'"
        );
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Search_FindsJobsByPartOfTheirId_InAnyCase_AndCountsTheRest()
    {
        // A job that succeeds is only in the history.
        await Jobs.EnqueueAsync(new Mail("", null), new() { UniqueKey = "Refund-ACME" });
        await FailAsync([.. Enumerable.Repeat("no server", 140)]);
        await using Tab tab = await _site.OpenAsync();
        await tab.SeeAsync("nav a", "Queues");

        // order-1, order-10 to order-19, and order-100 to order-139.
        await tab.FillAsync("#find", "mail:order-1");
        await tab.SeeAsync("#found li", "39 more matches");
        await tab.SeeAsync("#found li[aria-selected=true]", "order-1mail job");
        Assert.Empty(await tab.FindBarriersAsync());

        await tab.FillAsync("#find", "MAIL:ORDER-12");
        await tab.SeeAsync("#found li", "order-129");
        await tab.SeeNoneAsync("#found li", "more match");

        await tab.FillAsync("#find", "refund-acme\n");
        await tab.SeeAsync("h1", "Refund-ACME");
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task PausedQueue_WithAFailedJob_SaysSo_AndIsResumedFromTheKind()
    {
        await FailAsync("no server");
        await _cluster.Client.Jobs.PauseQueueAsync("default");
        await using Tab tab = await _site.OpenAsync();

        await tab.SeeAsync("[aria-label='Job kinds'] .state", "queue paused; 1 failed job");
        await tab.ClickAsync("[aria-label='Job kinds'] a", "mail");
        await tab.SeeAsync(".heading .state", "queue paused; 1 failed job");
        await tab.ClickAsync(".actions button", "Resume queue");
        await tab.ClickAsync(Confirm, "Resume");

        await tab.SeeNoneAsync(".heading", "paused");
        await WaitAsync("mail", static kind => !kind.IsQueuePaused);
    }

    [Fact]
    public async Task Cancel_OfAJobThatKeepsRunning_SaysThatItWasAskedToStop()
    {
        await Jobs.EnqueueAsync(new Slow(), new() { UniqueKey = "stubborn" });
        await using Tab tab = await _site.OpenAsync("job/job%2Fslow/stubborn");
        await tab.SeeAsync(".heading .state", "running");

        await tab.ClickAsync(".actions button", "Cancel");
        await tab.ClickAsync(Confirm, "Cancel job");

        await tab.SeeAsync(".toasts", "Asked the job 'slow:stubborn' to stop");
        await tab.SeeAsync(".heading", "running asked to stop");
    }

    [Fact]
    public async Task Jobs_ThatFailTwice_AreCountedOnce_AndDeletingTheLastPageShowsThePreviousOne()
    {
        await FailAsync([.. Enumerable.Repeat("no server", 123)]);
        await _cluster.Client.Jobs.RetryManyAsync(Enumerable.Range(0, 123).Select(static i => $"mail:order-{i}"));
        await WaitAsync("mail", static kind => kind.Failed == 123);
        await using Tab tab = await _site.OpenAsync();
        await tab.SeeAsync(".heading", "There are 123 failed jobs");
        await tab.SeeAsync(".legend", "246 failures");

        await tab.ShowAsync("work/job%2Fmail/failed");
        await tab.ClickAsync("a", "Next page");
        await tab.SeeAsync("a", "First page");
        string second = await tab.RunAsync<string>("() => location.hash");
        await tab.ClickAsync("a", "Next page");
        await tab.WaitAsync("the last page is shown", "document.querySelectorAll('tbody tr').length === 23");
        await tab.ClickAsync("label.check", "Select all");
        await tab.ClickAsync("button", "Delete 23 selected");
        await tab.ClickAsync(Confirm, "Delete");

        await tab.WaitAsync(
            "the second page is shown",
            $"location.hash === '{second}' && document.querySelectorAll('tbody tr').length === 50"
        );
        await tab.SeeNoneAsync("a", "Next page");
        Assert.Empty(tab.Errors);
    }

    private void Configure(ISwarmBuilder node)
    {
        node.Services.AddSingleton(_release);
        node.AddJob<Mail, Handlers>(static job => job.Retry.MaxRetries = 0).AddJob<Slow, Handlers>();
    }

    private async Task FailAsync(params string[] errors)
    {
        await Jobs.EnqueueManyAsync(errors.Select(static (error, i) => new Mail($"order-{i}", error)), static mail =>
            new() { UniqueKey = mail.Key }
        );
        await WaitAsync("mail", kind => kind.Failed == errors.Length);
    }

    private Task WaitAsync(string kind, Func<WorkSummary, bool> condition) =>
        Eventually.TrueAsync($"the jobs of {kind} have their states", async () => condition(await _cluster.Client.Work.ResolveAsync(kind)));

    private sealed record Mail(string Key, string? Error);

    private sealed record Slow;

    private sealed class Handlers(TaskCompletionSource release) : IJobHandler<Mail>, IJobHandler<Slow>
    {
        // Ignores cancellation.
        public Task HandleAsync(Slow job, JobAttempt attempt, CancellationToken cancellationToken) => release.Task;

        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken) =>
            job.Error is null ? Task.CompletedTask : throw new IOException(job.Error);
    }
}
