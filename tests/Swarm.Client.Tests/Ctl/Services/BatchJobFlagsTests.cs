// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the flags for batch jobs, schedules, start order and restart backoff.</summary>
public sealed class BatchJobFlagsTests
{
    [Fact]
    public void Create_Job_HasItsLimitsAndSchedule()
    {
        ServiceSpec job = Create(
            "--name import --image nginx --mode replicated-job --replicas 5 --max-concurrent 2 --cron @daily --cron-time-zone Europe/Vienna "
                + "--cron-overlap wait --cron-deadline 1h --batch-job-history 3 --start-after database,cache --restart-max-delay 5m"
        );

        Assert.Equal(new ReplicatedJob { TotalCompletions = 5, MaxConcurrent = 2 }, job.ReplicatedJob);
        CronSchedule schedule = BatchJobSchedule.Find(job)!;
        Assert.Equal(
            ("@daily", "Europe/Vienna", CronOverlap.Wait, TimeSpan.FromHours(1)),
            (schedule.Expression, schedule.TimeZoneName, schedule.Overlap, schedule.Deadline)
        );
        Assert.Equal(3, BatchJobRuns.GetHistory(job.Annotations));
        Assert.Equal(["database", "cache"], job.Annotations.GetStartDependencies());
        Assert.Equal(TimeSpan.FromMinutes(5), RestartBackoff.MaxDelayLabel.Get(job.Annotations));
    }

    [Fact]
    public void Update_Job_KeepsTheOtherSettings()
    {
        ServiceSpec job = Create("--name import --image nginx --mode global-job --cron @daily --cron-overlap replace --start-after api");

        Update(job, "--cron", "@hourly", "--label", "a=b");
        Assert.Equal(("@hourly", CronOverlap.Replace), (BatchJobSchedule.Find(job)!.Expression, BatchJobSchedule.Find(job)!.Overlap));

        Update(job, "--cron", "", "--start-after", "");
        Assert.Equal("a", Assert.Single(job.Annotations.Labels).Key);
    }

    [Theory]
    [InlineData("--mode global --cron @daily", "--cron requires a batch job: --mode replicated-job or --mode global-job")]
    [InlineData("--mode global-job --max-concurrent 2", "--max-concurrent requires --mode replicated-job")]
    [InlineData("--mode global-job --cron-overlap wait", "the batch job has no schedule: add --cron")]
    [InlineData("--mode global-job --batch-job-history 0", "--batch-job-history must be between 1 and 1000")]
    [InlineData("--restart-max-delay 10ms", "--restart-max-delay must be 0s, or between 1s and 24h")]
    public void Create_JobFlagsThatDoNotFit_Fails(string flags, string message) =>
        Assert.Equal(message, Assert.Throws<SwarmException>(() => Create("--name web --image nginx " + flags)).Message);

    private static ServiceSpec Create(string flags)
    {
        var service = new ServiceFlags();
        return new ServiceSpecMapper(service, Parse(service.ForCreate, flags.Split(' '))).Create();
    }

    private static void Update(ServiceSpec spec, params string[] words)
    {
        var service = new ServiceFlags();
        new ServiceSpecMapper(service, Parse(service.ForUpdate, words)).Apply(spec);
    }

    private static ParseResult Parse(IEnumerable<Symbol> flags, string[] words)
    {
        var command = new Command("test");
        foreach (Symbol flag in flags)
        {
            command.Options.Add((Option)flag);
        }

        ParseResult result = command.Parse(words, App.Configuration);
        Assert.Empty(result.Errors);
        return result;
    }
}
