// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Tests;

public sealed class JobScheduleTests
{
    [Theory]
    [InlineData("30 3 * * *", "UTC", "2026-07-01T00:00:00Z", "2026-07-01T03:30:00Z")]
    [InlineData("30 3 * * *", "Europe/Vienna", "2026-07-01T00:00:00Z", "2026-07-01T01:30:00Z")]
    [InlineData("30 3 * * *", "Europe/Vienna", "2026-12-01T00:00:00Z", "2026-12-01T02:30:00Z")]
    [InlineData("30 2 * * *", "Europe/Vienna", "2026-03-29T00:00:00Z", "2026-03-29T01:00:00Z")] // 2:30 does not exist on this day.
    [InlineData("30 3 * * *", "W. Europe Standard Time", "2026-07-01T00:00:00Z", "2026-07-01T01:30:00Z")] // The name of Windows.
    [InlineData("@hourly", "UTC", "2026-07-01T00:00:00Z", "2026-07-01T01:00:00Z")]
    public void GetNext_TimeZone_IsRespected(string expression, string zone, string after, string next)
    {
        ServiceSpec job = Job();
        JobSchedule.Write(job.Annotations, expression, zone, JobOverlap.Wait, TimeSpan.FromSeconds(90));
        JobSchedule.Validate(job);
        JobSchedule schedule = JobSchedule.Find(job)!;

        Assert.Equal(Time(next), schedule.GetNext(Time(after)));
        Assert.Equal(
            (expression, zone, JobOverlap.Wait, TimeSpan.FromSeconds(90)),
            (schedule.Expression, schedule.TimeZoneName, schedule.Overlap, schedule.Deadline)
        );
    }

    // Windows has no rules for this zone. Only the managers need them.
    [Fact]
    public void Write_TimeZoneThatTheClientLacks_KeepsItsName()
    {
        var annotations = new Annotations();

        JobSchedule.Write(annotations, "@daily", "Antarctica/Troll");

        Assert.Equal("@daily (Antarctica/Troll)", JobSchedule.DescribeLabels(annotations));
    }

    [Fact]
    public void Write_DeadlineBelowOneSecond_IsRejected()
    {
        SwarmException error = Assert.Throws<SwarmException>(static () =>
            JobSchedule.Write(Job().Annotations, "@daily", deadline: TimeSpan.FromMilliseconds(500))
        );

        Assert.Contains("must be at least 1s", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(JobSchedule.ExpressionLabel, "each day", "is not a cron expression")]
    [InlineData(JobSchedule.ExpressionLabel, "", "is not a cron expression")]
    [InlineData(JobSchedule.ExpressionLabel, "* * * * * *", "has six fields, but a cron expression has five: use minute, hour")]
    [InlineData(JobSchedule.ExpressionLabel, "@every_second", "is not a cron expression")]
    [InlineData(JobSchedule.ExpressionLabel, "0 0 30 2 *", "has no matching day")]
    [InlineData(JobSchedule.TimeZoneLabel, "Vienna", "is unknown on this machine")]
    [InlineData(JobSchedule.OverlapLabel, "allow", "use skip, wait or replace")]
    [InlineData(JobSchedule.DeadlineLabel, "1h", "use a number of seconds from 1 to 604800, without a unit")]
    public void Validate_InvalidLabel_SaysWhatIsValid(string label, string value, string error)
    {
        ServiceSpec job = Job();
        job.Annotations.Labels[JobSchedule.ExpressionLabel] = "@daily";
        job.Annotations.Labels[label] = value;

        AssertRejected(job, error);
        Assert.Null(JobSchedule.Find(job));
    }

    [Fact]
    public void Validate_VeryLongExpression_IsRejected()
    {
        ServiceSpec job = Job();
        job.Annotations.Labels[JobSchedule.ExpressionLabel] = string.Join(',', Enumerable.Repeat("1", 100_000)) + " * * * *";

        AssertRejected(job, "is not a cron expression");
    }

    [Fact]
    public void Validate_ScheduleWithoutJobOrExpression_IsRejected()
    {
        var service = new ServiceSpec { Annotations = new Annotations(), Replicated = new ReplicatedService() };
        JobSchedule.Write(service.Annotations, "@daily");
        AssertRejected(service, "is only for jobs");
        Assert.Null(JobSchedule.Find(service));

        ServiceSpec job = Job();
        job.Annotations.Labels[JobSchedule.TimeZoneLabel] = "UTC";
        AssertRejected(job, "needs the label");
    }

    [Fact]
    public void Write_AnotherSchedule_ReplacesAllItsLabels()
    {
        ServiceSpec job = Job();
        job.Annotations.Labels["own"] = "1";
        JobSchedule.Write(job.Annotations, "@daily", "Europe/Vienna", JobOverlap.Replace, TimeSpan.FromHours(1));
        JobSchedule.Write(job.Annotations, "@hourly");
        Assert.Equal(("UTC", JobOverlap.Skip), (JobSchedule.Find(job)!.TimeZone.Id, JobSchedule.Find(job)!.Overlap));
        Assert.Equal(JobSchedule.DefaultDeadline, JobSchedule.Find(job)!.Deadline);

        JobSchedule.Remove(job.Annotations);
        Assert.Equal("own", Assert.Single(job.Annotations.Labels).Key);
        JobSchedule.Validate(job);
    }

    private static void AssertRejected(ServiceSpec spec, string error) =>
        Assert.Contains(error, Assert.Throws<SwarmException>(() => JobSchedule.Validate(spec)).Message, StringComparison.Ordinal);

    private static DateTimeOffset Time(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);

    private static ServiceSpec Job() =>
        new()
        {
            Annotations = new Annotations { Name = "report" },
            GlobalJob = new GlobalJob(),
        };
}
