// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json;
using Swarm.Api.Objects;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Tests.Support;
using Swarm.Jobs;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests;

/// <summary>Views and manages queues, keyed work, leader-only work and locks through the dashboard API.</summary>
public sealed class WorkTests : IAsyncLifetime
{
    private TestCluster _cluster = null!;
    private DashboardApp _app = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(managers: 1, workers: 0);
        _app = await DashboardApp.StartAsync(await SampleWork.AddAsync(_cluster));
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Work_AllKinds_HaveNumbersAndSchedules()
    {
        IReadOnlyList<WorkRow> all = (await _app.GetAsync("api/work", "bob")).Json.Deserialize(DashboardJson.Default.IReadOnlyListWorkRow)!;

        Assert.Equal(
            ["job mail 1 119 1 2", "job report 0 0 0 0", "keyed tenant 1 0 1 0", "leaderOnly billing 1 0 1 0", "lock locks 1 0 1 0"],
            all.Select(static w => $"{w.Kind} {w.Name} {w.Hosts} {w.Waiting} {w.Running} {w.Failed}")
        );
        Assert.Equal(1, all[1].Schedules);
    }

    [Fact]
    public async Task Work_ManagerWithoutClaims_IsEmpty()
    {
        await using var manager = new FakeTasks();
        await using DashboardApp app = await DashboardApp.StartAsync(manager.Client);

        Assert.Equal("[]", (await app.GetAsync("api/work")).Body);
    }

    [Fact]
    public async Task Claims_OfALongQueue_AreLimitedForEachState()
    {
        IReadOnlyList<ClaimRow> claims = (await ReadAsync("job/mail")).Claims;

        Assert.Equal(
            ["2 failed", "1 running", "100 waiting"],
            claims.CountBy(static c => c.State).Select(static c => $"{c.Value} {c.Key}")
        );
        Assert.Equal(("<b>no server</b>", _cluster.State.All<Node>().Single().Id), (claims[0].Error, claims[0].Node));
    }

    [Fact]
    public async Task Claims_WithAKey_HaveThisClaimWithoutItsData()
    {
        string body = (await _app.GetAsync("api/claims?work=job/mail&key=order-219")).Body;

        Assert.Contains("order-219", body, StringComparison.Ordinal);
        Assert.DoesNotMatch($"{SampleWork.Data}|{Convert.ToBase64String(Encoding.UTF8.GetBytes(SampleWork.Data))}", body);
    }

    [Theory]
    [InlineData("key/tenant", "acme.com/eu")]
    [InlineData("leader/billing", "")]
    [InlineData("lock/", "import")]
    public async Task Claims_WithAHolder_NameItsNode(string work, string key)
    {
        ClaimRow claim = Assert.Single((await ReadAsync(work)).Claims);

        Assert.Equal((key, _cluster.State.All<Node>().Single().Id), (claim.Key, claim.Node));
    }

    [Theory]
    [InlineData("retry", "job/mail", "refund-1", "waiting")]
    [InlineData("retryFailed", "job/mail", "refund-2", "waiting")]
    [InlineData("deleteFailed", "job/mail", "refund-2", null)]
    [InlineData("cancel", "job/mail", "order-219", "canceled")]
    [InlineData("cancel", "key/tenant", "acme.com/eu", "stopping")]
    [InlineData("delete", "job/mail", "refund-1", null)]
    [InlineData("revoke", "job/mail", "order-100", "failed")]
    [InlineData("revoke", "lock/", "import", null)]
    public async Task Action_OnlyOfAnOperator_ChangesTheClaim(string kind, string work, string key, string? expected)
    {
        string confirmed = await PreviewAsync(kind, work, key);
        Assert.Equal(403, (await _app.PostAsync("api/actions", confirmed, "bob")).Status);
        Assert.NotEqual(expected, await ReadStateAsync());

        Assert.Equal(200, (await _app.PostAsync("api/actions", confirmed)).Status);

        Assert.Equal(expected, await ReadStateAsync());

        async Task<string?> ReadStateAsync() =>
            (await ReadAsync(work, key)).Claims.Select(static c => c.IsStopping ? "stopping" : c.State).SingleOrDefault();
    }

    [Fact]
    public async Task Pause_WhileTheNumbersChange_LastsUntilResume()
    {
        string pause = await PreviewAsync("pauseKind", "job/mail");
        await _cluster.Client.Jobs.RetryFailedAsync("mail", TestContext.Current.CancellationToken);

        await _app.PostAsync("api/actions", pause);
        Assert.True((await ReadAsync("job/mail")).Work.IsPaused);

        await _app.PostAsync("api/actions", await PreviewAsync("resumeKind", "job/mail"));
        Assert.False((await ReadAsync("job/mail")).Work.IsPaused);
    }

    [Fact]
    public async Task Schedule_IsPaused_Triggered_AndResumed()
    {
        await _app.PostAsync("api/actions", await PreviewAsync("pauseSchedule", "report"));
        await _app.PostAsync("api/actions", await PreviewAsync("triggerSchedule", "report"));
        Assert.Contains("\"isPaused\":true", (await _app.GetAsync("api/schedule?id=report")).Body, StringComparison.Ordinal);
        Assert.Equal("waiting", Assert.Single((await ReadAsync("job/report")).Claims).State);

        await _app.PostAsync("api/actions", await PreviewAsync("resumeSchedule", "report"));
        Assert.DoesNotContain("isPaused", (await _app.GetAsync("api/schedule?id=report")).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Revoke_AfterAChangeOfTheHolder_NeedsANewPreview()
    {
        string revoke = await PreviewAsync("revoke", "leader/billing");
        Assert.Equal(200, (await _app.PostAsync("api/actions", revoke)).Status);
        await Eventually.TrueAsync("it runs again", async () => (await ReadAsync("leader/billing")).Claims is [{ State: "running" }]);

        Assert.Contains("changed since the preview", (await _app.PostAsync("api/actions", revoke)).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("triggerSchedule", "mail", "", "does not exist")]
    [InlineData("resumeSchedule", "report", "", "is not paused")]
    [InlineData("retryJobs", "job/mail", "", "select one or more jobs, or a cause")]
    [InlineData("pauseKind", "key/tenant", "", "Select a job kind")]
    [InlineData("pauseQueue", "other", "", "does not exist")]
    [InlineData("delete", "job/mail", "order-100", "in state 'running'")]
    [InlineData("retry", "job/mail", "other", "has no job 'other'")]
    public async Task Preview_ImpossibleAction_SaysWhy(string kind, string work, string key, string error)
    {
        ApiResult preview = await _app.PostAsync("api/actions/preview", ToJson(kind, work, key));

        Assert.Contains(error, preview.Error, StringComparison.Ordinal);
    }

    private static string ToJson(string kind, string work, string key, string? version = null) =>
        JsonSerializer.Serialize(new ActionRequest(kind, work) { Key = key, Version = version }, DashboardJson.Default.ActionRequest);

    private async Task<string> PreviewAsync(string kind, string work, string key = "") =>
        ToJson(kind, work, key, (await _app.PostAsync("api/actions/preview", ToJson(kind, work, key))).GetText("version"));

    private async Task<WorkDetails> ReadAsync(string work, string key = "") =>
        (await _app.GetAsync($"api/claims?work={work}&key={key}", "bob")).Json.Deserialize(DashboardJson.Default.WorkDetails)!;
}
