// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Tests.Support;
using Swarm.Jobs;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests;

/// <summary>Reads real jobs through the dashboard API. The user "ana" is an operator, and "bob" has read-only access.</summary>
public sealed class JobTests : IAsyncLifetime
{
    private static readonly string[] Paths =
    [
        "api/work",
        "api/claims?work=job/pay",
        "api/report",
        "api/causes",
        "api/jobs?work=job/pay&list=failed",
        "api/jobs?work=job/pay&list=succeeded",
        "api/job?work=job/pay&key=bad",
        "api/job?work=job/pay&key=good",
        "api/schedules",
        "api/schedule?id=nightly",
        "api/overview",
    ];

    private TestCluster _cluster = null!;
    private IServiceProvider _host = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, ConfigureNode = static node => node.AddJob<Pay, PayHandler>() }
        );
        _host = _cluster.Leader.Services;
        await AddAsync("good", fails: false);
        await AddAsync("bad", fails: true);
        await _host.GetRequiredService<IJobSchedules>().SetAsync("nightly", "0 0 29 2 *", new Pay("ann", new("visa-card"), Fails: true));
        await _cluster.Client.Schedules.TriggerAsync("nightly");
        await WaitForFailuresAsync(2);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Reader_SeesTypesAndStackTraces_ButNoDataAndNoMessage()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);

        Assert.DoesNotMatch(@"\bann\b|visa-card|receipt", await ReadAllAsync(app, "bob"));
        JobPage job = await ReadJobAsync(app, "bad", "bob");
        Assert.Equal("PermanentJobException ---> IOException", job.Job.Error);
        Assert.Contains(nameof(PayHandler), job.Runs[0].StackTrace, StringComparison.Ordinal);
        Assert.DoesNotContain("at Swarm.Jobs.", job.Runs[0].StackTrace, StringComparison.Ordinal);
        Assert.Equal(403, (await app.GetAsync("api/jobs?work=job/pay&list=failed&error=a", "bob")).Status);
        Assert.Contains("visa-card", (await ReadJobAsync(app, "good", "ana")).Data!.Arguments, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ReadingArguments_AndChanging_AreSeparate()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(
            _cluster.Client,
            static services =>
            {
                DashboardApp.AddUsers(services);
                services.AddAuthorization(static o => o.AddPolicy("Support", static p => p.RequireUserName("bob")));
            },
            static site =>
                site.MapSwarmDashboard(configure: static o => (o.ChangePolicy, o.ArgumentsPolicy) = (HeaderUsers.Operators, "Support"))
                    .RequireAuthorization(static policy => policy.RequireAuthenticatedUser())
        );
        const string Retry = """{"kind":"retry","id":"job/pay","key":"bad"}""";

        Assert.DoesNotMatch(
            @"\bann\b|visa-card|receipt",
            await ReadAllAsync(app, "ana") + (await app.PostAsync("api/actions/preview", Retry)).Body
        );
        Assert.NotNull((await ReadJobAsync(app, "bad", "bob")).Data);
        Assert.Equal(403, (await app.PostAsync("api/actions", Retry, "bob")).Status);
    }

    [Fact]
    public async Task Preview_ForAnOperatorWhoMayNotReadArguments_ListsAndMatchesOnlyExceptionTypes()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(
            _cluster.Client,
            static services =>
            {
                DashboardApp.AddUsers(services);
                services.AddAuthorization(static o => o.AddPolicy("Support", static p => p.RequireUserName("bob")));
            },
            static site =>
                site.MapSwarmDashboard(configure: static o => (o.ChangePolicy, o.ArgumentsPolicy) = (HeaderUsers.Operators, "Support"))
                    .RequireAuthorization(static policy => policy.RequireAuthenticatedUser())
        );
        string message = (await ReadJobAsync(app, "bad", "bob")).Job.Error!;

        ApiResult preview = await PreviewAsync(null);

        ErrorCount listed = Assert.Single(preview.Json.Deserialize(DashboardJson.Default.ActionPreview)!.Errors);
        Assert.Equal(new ErrorCount("PermanentJobException ---> IOException", 2), listed);
        Assert.Equal((200, 409), ((await PreviewAsync(listed.Error)).Status, (await PreviewAsync(message)).Status));

        Task<ApiResult> PreviewAsync(string? error) =>
            app.PostAsync(
                "api/actions/preview",
                JsonSerializer.Serialize(
                    new ActionRequest("deleteFailed", "job/pay") { Error = error },
                    DashboardJson.Default.ActionRequest
                )
            );
    }

    [Fact]
    public async Task HiddenMembers_AreShownToNobody_AtAnyDepth()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client, static o => o.HiddenMembers.Add("number"));

        Assert.DoesNotContain("visa-card", await ReadAllAsync(app, "ana"), StringComparison.Ordinal);
        Assert.Equal(
            """{"Customer":"ann","Card":{"Number":"(hidden)"},"Fails":true}""",
            string.Concat((await ReadJobAsync(app, "bad", "ana")).Data!.Arguments.Split(' ', '\n'))
        );
    }

    [Fact]
    public async Task Cause_IsDeletedAsAGroup_AlsoBeyondOnePage_AndOtherJobsStay()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        await _host
            .GetRequiredService<IJobClient>()
            .EnqueueManyAsync(Enumerable.Range(0, 1_100).Select(static i => new Pay($"c{i}", new(""), true)));
        await WaitForFailuresAsync(1_102);
        CauseRow largest = (await app.GetAsync("api/causes")).Json.Deserialize(DashboardJson.Default.ListPageCauseRow)!.Rows[0];
        string request = $$"""{"kind":"deleteJobs","id":"job/pay","cause":"{{largest.Cause}}" """;

        ApiResult preview = await app.PostAsync("api/actions/preview", request + "}");
        await app.PostAsync("api/actions", $$"""{{request}},"version":"{{preview.GetText("version")}}"}""");

        Assert.Equal("Delete 1,100 failed jobs in pay?", preview.GetText("title"));
        ActionPreview shown = preview.Json.Deserialize(DashboardJson.Default.ActionPreview)!;
        Assert.Equal((100, 1_000), (shown.Errors.Count, shown.UnlistedJobs));
        await WaitForFailuresAsync(2);
    }

    [Theory]
    [InlineData("""{"kind":"deleteFailed","id":"job/pay" """, "Deleted 2 failed jobs.", 1)]
    [InlineData("""{"kind":"deleteJobs","id":"job/pay","keys":["nope","bad","bad","good","later"]""", "Deleted 1 failed job.", 2)]
    public async Task Deletion_OfManyJobs_TakesOnlyThoseOfItsPreview(string request, string result, int left)
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        string version = (await app.PostAsync("api/actions/preview", request + "}")).GetText("version");
        await AddAsync("later", fails: true);
        await WaitForFailuresAsync(3);

        ApiResult done = await app.PostAsync("api/actions", $$"""{{request}},"version":"{{version}}"}""");

        Assert.Contains(result, done.Body, StringComparison.Ordinal);
        await WaitForFailuresAsync(left);
    }

    [Fact]
    public async Task Deletion_OfAnotherWaitingJobWithTheSameId_NeedsANewPreview()
    {
        const string Request = """{"kind":"delete","id":"job/pay","key":"z" """;
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        await _cluster.Client.Jobs.PauseKindAsync("pay");
        await AddAsync("z", fails: false);
        string version = (await app.PostAsync("api/actions/preview", Request + "}")).GetText("version");
        await _cluster.Client.Jobs.DeleteAsync("pay:z");
        await AddAsync("z", fails: false);

        Assert.Equal(409, (await app.PostAsync("api/actions", $$"""{{Request}},"version":"{{version}}"}""")).Status);
    }

    [Fact]
    public async Task Retry_IsConfirmedTwice_SaysThatTheFirstWorked()
    {
        const string Request = """{"kind":"retry","id":"pay:bad" """;
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        string confirmation =
            $$"""{{Request}},"version":"{{(await app.PostAsync("api/actions/preview", Request + "}")).GetText("version")}}"}""";
        await app.PostAsync("api/actions", confirmation);
        await WaitForFailuresAsync(2);

        MessageAssert.Mentions((await app.PostAsync("api/actions", confirmation)).GetText("message"), "already retried", "failed");
        Assert.Equal(2, (await _cluster.Client.Jobs.GetAttemptsAsync("pay:bad"))!.Count);
    }

    [Fact]
    public async Task Cancellation_OfAJobWithContinuations_SaysSoInItsPreview()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        await _cluster.Client.Jobs.PauseKindAsync("pay");
        EnqueueResult first = await AddAsync("first", fails: false);
        await _host
            .GetRequiredService<IJobClient>()
            .EnqueueAsync(new Pay("ann", new(""), false), new() { UniqueKey = "next", After = first.Id });
        async Task<string> PreviewAsync(string id) =>
            (await app.PostAsync("api/actions/preview", $$"""{"kind":"cancel","id":"{{id}}"}""")).Body;

        MessageAssert.Mentions(await PreviewAsync("pay:first"), "continuations");
        Assert.DoesNotContain("continuations", await PreviewAsync("pay:next"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Batch_ListsItsMembers_FailedOnesFirst_WithoutTheirData()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        JobBatch batch = await _host.GetRequiredService<IJobBatches>().StartAsync(new Pay("", new(""), false), new() { UniqueKey = "end" });
        IJobClient jobs = _host.GetRequiredService<IJobClient>();
        await jobs.EnqueueAsync(new Pay("ann", new("visa-card"), false), new() { UniqueKey = "a", Batch = batch });
        await jobs.EnqueueAsync(new Pay("ann", new("visa-card"), true), new() { UniqueKey = "b", Batch = batch });
        await _cluster.Client.Jobs.WaitAsync("pay:a");
        await Assert.ThrowsAsync<JobFailedException>(() => _cluster.Client.Jobs.WaitAsync("pay:b"));

        ApiResult page = await app.GetAsync("api/job?work=job/pay&key=end", "bob");

        Assert.Equal(
            ["job/pay b failed", "job/pay a succeeded"],
            page.Json.GetProperty("members")
                .EnumerateArray()
                .Select(static m => $"{m.GetProperty("work")} {m.GetProperty("key")} {m.GetProperty("state")}")
        );
        Assert.DoesNotContain("visa-card", page.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deletion_OfAJobThatOnlyTheHistoryHas_ErasesItsArguments()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        string id = (await _host.GetRequiredService<IJobClient>().EnqueueAsync(new Pay("ann", new("visa-card"), false))).Id;
        await _cluster.Client.Jobs.WaitAsync(id);
        string request = $$"""{"kind":"delete","id":"{{id}}" """;

        string version = (await app.PostAsync("api/actions/preview", request + "}")).GetText("version");
        Assert.Equal(200, (await app.PostAsync("api/actions", $$"""{{request}},"version":"{{version}}"}""")).Status);

        Assert.Null((await _cluster.Client.Jobs.FindAsync(id))!.ArgumentsJson);
    }

    [Fact]
    public async Task Queue_IsPaused_AndAJobIsRetriedAndFoundByItsId()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);

        await RunAsync("""{"kind":"pauseQueue","id":"default" """);
        Assert.Equal("Retried the job 'pay:bad'.", await RunAsync("""{"kind":"retry","id":"pay:bad" """));
        Assert.StartsWith("Nothing changed", await RunAsync("""{"kind":"retry","id":"pay:bad" """), StringComparison.Ordinal);

        Assert.Contains("\"queue\":\"default\",\"isQueuePaused\":true", (await app.GetAsync("api/work")).Body, StringComparison.Ordinal);
        Assert.Equal("""[{"work":"job/pay","id":"bad"}]""", (await app.GetAsync("api/matches?text=pay:bad")).Body);

        async Task<string> RunAsync(string request)
        {
            string version = (await app.PostAsync("api/actions/preview", request + "}")).GetText("version");
            return (await app.PostAsync("api/actions", $$"""{{request}},"version":"{{version}}"}""")).GetText("message");
        }
    }

    [Fact]
    public async Task Schedule_WithoutANextOccurrence_NeverFires()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);

        await _host.GetRequiredService<IJobSchedules>().SetAsync("off", "0 0 31 2 *", new Pay("ann", new(""), Fails: false));

        await Eventually.TrueAsync("the schedule is planned", async () =>
            (await app.GetAsync("api/schedule?id=off")).Body.Contains("neverFires", StringComparison.Ordinal)
        );
        Assert.DoesNotContain("neverFires", (await app.GetAsync("api/schedule?id=nightly")).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("api/report?range=year", 400)]
    [InlineData("api/jobs?work=job/pay&list=7", 400)]
    [InlineData("api/jobs?work=job/pay&list=failed&cause=xyz", 400)]
    [InlineData("api/jobs?work=job/pay&list=failed&from=-1", 400)]
    [InlineData("api/jobs?work=%00&list=failed", 404)]
    [InlineData("api/job?work=job/pay&key=", 400)]
    [InlineData("api/schedule?id=", 404)]
    [InlineData("api/matches?text=", 400)]
    public async Task BadRequest_GetsAnErrorForPeople(string path, int status)
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);

        ApiResult result = await app.GetAsync(path);

        Assert.True(result.Status == status && result.Error.Length > 10, $"{result.Status} {result.Body}");
    }

    [Theory]
    [InlineData(true, null, 200)]
    [InlineData(false, null, 403)]
    [InlineData(true, "cross-site", 403)]
    public async Task Change_BehindAProxyThatReplacesTheHost_NeedsTheTokenOfThePage(bool hasToken, string? site, int status)
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client);
        string token = hasToken ? (await app.GetAsync("api/token")).GetText("token") : "guess";
        (string, string)[] headers = [("User", "ana"), ("Origin", "http://shop.example"), ("Swarm-Page", token)];

        ApiResult result = await app.SendAsync(
            HttpMethod.Post,
            "api/actions/preview",
            """{"kind":"pauseKind","id":"job/pay"}""",
            site is null ? headers : [.. headers, ("Sec-Fetch-Site", site)]
        );

        Assert.Equal(status, result.Status);
    }

    private static async Task<string> ReadAllAsync(DashboardApp app, string user)
    {
        ApiResult[] results = await Task.WhenAll(Paths.Select(path => app.GetAsync(path, user)));
        Assert.All(results, static result => Assert.Equal(200, result.Status));

        return string.Concat(results.Select(static result => result.Body));
    }

    private static async Task<JobPage> ReadJobAsync(DashboardApp app, string id, string user) =>
        (await app.GetAsync($"api/job?work=job/pay&key={id}", user)).Json.Deserialize(DashboardJson.Default.JobPage)!;

    private Task<EnqueueResult> AddAsync(string id, bool fails) =>
        _host.GetRequiredService<IJobClient>().EnqueueAsync(new Pay("ann", new("visa-card"), fails), new() { UniqueKey = id });

    private Task WaitForFailuresAsync(int count) =>
        Eventually.TrueAsync($"{count} jobs have failed", async () =>
            await _cluster.Client.Work.ResolveAsync("pay") is { Waiting: 0, Running: 0 } queue && queue.Failed == count
        );

    private sealed record Card(string Number);

    private sealed record Pay(string Customer, Card Card, bool Fails);

    private sealed class PayHandler : IJobHandler<Pay>
    {
        public Task HandleAsync(Pay job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            attempt.SetResultText("receipt");
            return job.Fails
                ? throw new PermanentJobException(
                    $"the bank does not know {job.Customer} today",
                    new IOException(job.Customer == "ann" ? "ann" : "other")
                )
                : Task.CompletedTask;
        }
    }
}
