// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Jobs;
using Swarm.Samples.Swarmctl;
using Swarm.Testing;

namespace Swarm.Ctl.Tests;

/// <summary>Reads the history of real jobs with <c>swarmctl work</c>.</summary>
public sealed class JobHistoryCommandTests : IAsyncLifetime
{
    private TestCluster _cluster = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(new() { Workers = 0, ConfigureNode = static node => node.AddJob<Mail, Handler>() });
        await _cluster
            .Leader.Services.GetRequiredService<IJobClient>()
            .EnqueueManyAsync(Enumerable.Range(1, 8).Select(static i => new Mail(i)), static m => new() { UniqueKey = $"m{m.Order}" });
        await _cluster.Leader.Services.GetRequiredService<IJobSchedules>().SetAsync("leap", "0 0 29 2 *", new Mail(0));
        await _cluster.Client.Schedules.TriggerAsync("leap");
        await Eventually.TrueAsync("all jobs have ended", async () =>
            await _cluster.Client.Jobs.GetStatisticsAsync(TimeSpan.FromHours(1)) is [{ SucceededInPeriod: 6, FailedInPeriod: 3 }]
        );
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Jobs_ContinueOnTheNextPage()
    {
        CtlResult first = await CtlAsync("jobs", "mail", "--limit", "4", "-q");
        CtlResult second = await CtlAsync("jobs", "mail", "-q", "--page", first.Error.Split('\'')[1]);

        string[] ids = (first.Output + second.Succeeded().Output).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal((6, 6), (ids.Length, ids.Distinct().Count()));
        Assert.Equal(
            "mail:m7\n",
            (await CtlAsync("jobs", "mail", "--state", "failed", "--error", "ORDER 7", "--since", "1h", "-q")).Output
        );
    }

    [Fact]
    public async Task Failures_AndOneJob_NameTheCause_WithoutControlCharacters()
    {
        string groups = (await CtlAsync("failures")).Succeeded().Output;
        string job = (await CtlAsync("job", "mail:m7")).Succeeded().Output;

        Assert.Matches(@"\nmail +FAILED +3 .*IOException: no order \d", groups);
        Assert.Matches(
            """Arguments\s*: \{"Order":7\}(.|\n)*Host\s*: node-1\n(.|\n)*---> System.IO.IOException: no order 7(.|\n)*Handler.HandleAsync""",
            job
        );
        Assert.DoesNotContain('\e', groups + job);
    }

    [Fact]
    public async Task Stats_AndSchedules_CountTheRuns()
    {
        string stats = (await CtlAsync("stats", "mail", "--hours", "--limit", "2")).Succeeded().Output;

        Assert.Equal(6, stats.Split('\n').Skip(2).Take(2).Sum(static row => int.Parse(Regex.Split(row, "  +")[1], provider: null)));
        Assert.Matches(@"\nleap +mail +0 0 29 2 \* \(UTC\) .* SUCCEEDED", (await CtlAsync("schedules")).Succeeded().Output);
        Assert.Matches(" manual +SUCCEEDED .* node-1", (await CtlAsync("schedules", "leap")).Succeeded().Output);
    }

    [Fact]
    public async Task Queue_IsPausedAndResumed_ShowsInTheList()
    {
        (await CtlAsync("pause", "--queue", "default")).Succeeded();
        Assert.Matches(@"\njob +mail .* queue +default", (await CtlAsync("ls")).Output);

        (await CtlAsync("resume", "--queue", "default")).Succeeded();
        Assert.Matches(@"\njob +mail .* no +default", (await CtlAsync("ls")).Output);
    }

    [Fact]
    public async Task Schedule_WithoutANextOccurrence_ShowsNever()
    {
        await _cluster.Leader.Services.GetRequiredService<IJobSchedules>().SetAsync("off", "0 0 31 2 *", new Mail(0));

        await Eventually.TrueAsync("the schedule is planned", async () =>
            (await CtlAsync("schedules", "--prefix", "off")).Output.Contains("Never", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task UnknownNames_AreErrors()
    {
        (await CtlAsync("jobs", "post")).FailedWith("there is no job kind");
        (await CtlAsync("job", "m7")).FailedWith("is not a job ID");
        (await CtlAsync("job", "mail", "m99")).FailedWith("has no job 'm99'");
        (await CtlAsync("cancel", "post:b")).FailedWith("job 'post:b' does not exist");
        (await CtlAsync("schedules", "lea")).FailedWith("does not exist");
    }

    private async Task<CtlResult> CtlAsync(params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var cli = new Cli(output, error, TimeProvider.System, _ => new SwarmClient(_cluster.Client.Invoker), live: false);
        return new CtlResult(await App.RunAsync(cli, ["work", .. arguments], default), output.ToString(), error.ToString());
    }

    private sealed record Mail(int Order);

    private sealed class Handler : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken) =>
            job.Order > 5
                ? throw new PermanentJobException("see inside", new IOException($"no order {job.Order}\e[2J"))
                : Task.CompletedTask;
    }
}
