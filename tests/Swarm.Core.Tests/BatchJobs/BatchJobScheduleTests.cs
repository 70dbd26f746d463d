// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Tests;

public sealed class BatchJobScheduleTests
{
    [Theory]
    [InlineData("30 3 * * *", "UTC", "2026-07-01T00:00:00Z", "2026-07-01T03:30:00Z")]
    [InlineData("30 3 * * *", "Europe/Vienna", "2026-07-01T00:00:00Z", "2026-07-01T01:30:00Z")]
    [InlineData("30 3 * * *", "Europe/Vienna", "2026-12-01T00:00:00Z", "2026-12-01T02:30:00Z")]
    [InlineData("30 2 * * *", "Europe/Vienna", "2026-03-29T00:00:00Z", "2026-03-29T01:00:00Z")] // 2:30 does not exist on this day.
    [InlineData("30 3 * * *", "W. Europe Standard Time", "2026-07-01T00:00:00Z", "2026-07-01T01:30:00Z")] // The Windows time zone ID.
    [InlineData("@hourly", "UTC", "2026-07-01T00:00:00Z", "2026-07-01T01:00:00Z")]
    public void GetNext_TimeZone_IsRespected(string expression, string zone, string after, string next)
    {
        ServiceSpec job = Job();
        BatchJobSchedule.Write(job.Annotations, expression, zone, CronOverlap.Wait, TimeSpan.FromSeconds(90));
        BatchJobSchedule.Validate(job);
        CronSchedule schedule = BatchJobSchedule.Find(job)!;

        Assert.Equal(Time(next), schedule.GetNext(Time(after)));
        Assert.Equal(
            (expression, zone, CronOverlap.Wait, TimeSpan.FromSeconds(90)),
            (schedule.Expression, schedule.TimeZoneName, schedule.Overlap, schedule.Deadline)
        );
    }

    [Fact]
    public void Find_WithoutOtherLabels_EqualsTheRuleOfTheExpressionAndTheZone()
    {
        ServiceSpec job = Job();
        BatchJobSchedule.Write(job.Annotations, "30 3 * * *", "Europe/Vienna");
        CronSchedule stored = BatchJobSchedule.Find(job)!;

        Assert.True(CronSchedule.TryCreate("30 3 * * *", "Europe/Vienna", out CronSchedule? rule, out _));

        Assert.Equal((stored.Overlap, stored.Deadline), (rule.Overlap, rule.Deadline));
        Assert.Equal(stored.GetNext(DateTimeOffset.UnixEpoch), rule.GetNext(DateTimeOffset.UnixEpoch));
    }

    // Windows has no data for this time zone, but only the managers need it.
    [Fact]
    public void Write_TimeZoneThatTheClientLacks_KeepsItsName()
    {
        ServiceSpec job = Job();

        BatchJobSchedule.Write(job.Annotations, "@daily", "Antarctica/Troll");

        Assert.Equal("@daily (Antarctica/Troll)", BatchJobSchedule.Describe(job));
    }

    [Fact]
    public void Write_DeadlineBelowOneSecond_IsRejected()
    {
        SwarmException error = Assert.Throws<SwarmException>(static () =>
            BatchJobSchedule.Write(Job().Annotations, "@daily", deadline: TimeSpan.FromMilliseconds(500))
        );

        Assert.Contains("must be at least 1s", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(BatchJobSchedule.ExpressionLabel, "each day", "is not a valid cron expression")]
    [InlineData(BatchJobSchedule.ExpressionLabel, "", "is not a valid cron expression")]
    [InlineData(BatchJobSchedule.ExpressionLabel, "* * * * * *", "has six fields, but a cron expression has five: use minute, hour")]
    [InlineData(BatchJobSchedule.ExpressionLabel, "@every_second", "is not a valid cron expression")]
    [InlineData(BatchJobSchedule.ExpressionLabel, "0 0 30 2 *", "never matches a date")]
    [InlineData(BatchJobSchedule.TimeZoneLabel, "Vienna", "is unknown on this machine")]
    [InlineData("swarm.ext.v1.cron-overlap", "allow", "use skip, wait or replace")]
    [InlineData("swarm.ext.v1.cron-deadline", "1h", "use a number of seconds from 1 to 604800, without a unit")]
    public void Validate_InvalidLabel_SaysWhatIsValid(string label, string value, string error)
    {
        ServiceSpec job = Job();
        job.Annotations.Labels[BatchJobSchedule.ExpressionLabel] = "@daily";
        job.Annotations.Labels[label] = value;

        AssertRejected(job, error);
        Assert.Null(BatchJobSchedule.Find(job));
    }

    [Fact]
    public void Validate_VeryLongExpression_IsRejected()
    {
        ServiceSpec job = Job();
        job.Annotations.Labels[BatchJobSchedule.ExpressionLabel] = string.Join(',', Enumerable.Repeat("1", 100_000)) + " * * * *";

        AssertRejected(job, "is not a valid cron expression");
    }

    [Fact]
    public void Validate_ScheduleWithoutJobOrExpression_IsRejected()
    {
        var service = new ServiceSpec { Annotations = new Annotations(), Replicated = new ReplicatedService() };
        BatchJobSchedule.Write(service.Annotations, "@daily");
        AssertRejected(service, "applies only to batch jobs");
        Assert.Null(BatchJobSchedule.Find(service));

        ServiceSpec job = Job();
        job.Annotations.Labels[BatchJobSchedule.TimeZoneLabel] = "UTC";
        AssertRejected(job, "requires the label");
    }

    [Theory]
    [InlineData(CronOverlap.Allow)]
    [InlineData((CronOverlap)9)]
    public void Write_UnsupportedOverlap_IsRejected(CronOverlap overlap)
    {
        SwarmException error = Assert.Throws<SwarmException>(() => BatchJobSchedule.Write(Job().Annotations, "@daily", overlap: overlap));

        Assert.Contains("use skip, wait or replace", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Write_AnotherSchedule_ReplacesAllItsLabels()
    {
        ServiceSpec job = Job();
        job.Annotations.Labels["own"] = "1";
        BatchJobSchedule.Write(job.Annotations, "@daily", "Europe/Vienna", CronOverlap.Replace, TimeSpan.FromHours(1));
        BatchJobSchedule.Write(job.Annotations, "@hourly");
        Assert.Equal(("UTC", CronOverlap.Skip), (BatchJobSchedule.Find(job)!.TimeZone.Id, BatchJobSchedule.Find(job)!.Overlap));
        Assert.Equal(CronSchedule.DefaultDeadline, BatchJobSchedule.Find(job)!.Deadline);

        BatchJobSchedule.Remove(job.Annotations);
        Assert.Equal("own", Assert.Single(job.Annotations.Labels).Key);
        BatchJobSchedule.Validate(job);
    }

    private static void AssertRejected(ServiceSpec spec, string error) =>
        Assert.Contains(error, Assert.Throws<SwarmException>(() => BatchJobSchedule.Validate(spec)).Message, StringComparison.Ordinal);

    private static DateTimeOffset Time(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);

    private static ServiceSpec Job() =>
        new()
        {
            Annotations = new Annotations { Name = "report" },
            GlobalJob = new GlobalJob(),
        };
}
