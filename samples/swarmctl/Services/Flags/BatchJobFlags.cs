// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags for a batch job's limits, schedule and history.</summary>
internal sealed class BatchJobFlags
{
    private readonly Option<ulong?> _maxConcurrent = Flag.Number(
        "--max-concurrent",
        "Maximum number of concurrent tasks in a replicated batch job (default: all, 0 for no limit)"
    );

    private readonly Option<string?> _cron = Flag.Text(
        "--cron",
        "Cron schedule for a batch job, such as \"30 3 * * *\" or @hourly; an empty value removes the schedule",
        "expression"
    );

    private readonly Option<string?> _timeZone = Flag.Text(
        "--cron-time-zone",
        "Time zone for --cron, such as Europe/Vienna (default UTC)",
        "zone"
    );

    private readonly Option<string?> _overlap = Flag.OneOf(
        "--cron-overlap",
        "If the previous run is still active: skip the new run (default), wait, or replace the previous run",
        "skip",
        "wait",
        "replace"
    );

    private readonly Option<TimeSpan?> _deadline = Flag.Duration("--cron-deadline", "How late a scheduled run may start (default 5m0s)");

    private readonly Option<bool> _pause = new("--cron-pause") { Description = "Pause the schedule" };
    private readonly Option<bool> _resume = new("--cron-resume") { Description = "Resume a paused schedule at its next occurrence" };
    private readonly Option<ulong?> _history = Flag.Number(
        "--batch-job-history",
        "Number of runs to keep tasks and logs for (default: the cluster's task history limit)"
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Symbol> All => [_maxConcurrent, _cron, _timeZone, _overlap, _deadline, _pause, _resume, _history];

    /// <summary>Applies the flags to a batch job.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The service spec, with its mode and annotations already set.</param>
    /// <exception cref="SwarmException">The service is not a batch job, or a value is invalid.</exception>
    public void Apply(ParseResult result, ServiceSpec spec)
    {
        if (All.OfType<Option>().FirstOrDefault(result.IsSet) is not { } first)
        {
            return;
        }

        Cli.Require(BatchJobRuns.IsBatchJob(spec), $"{first.Name} requires a batch job: --mode replicated-job or --mode global-job");
        if (result.GetValue(_maxConcurrent) is { } max)
        {
            Cli.Require(spec.ReplicatedJob is not null, "--max-concurrent requires --mode replicated-job");
            spec.ReplicatedJob!.MaxConcurrent = max;
        }

        if (result.GetValue(_history) is { } runs)
        {
            Cli.Require(runs is > 0 and <= BatchJobRuns.MaxHistory, $"--batch-job-history must be between 1 and {BatchJobRuns.MaxHistory}");
            new ServiceBuilder(spec).KeepRuns((int)runs);
        }

        Schedule(result, spec);
        if (result.GetValue(_pause) || result.GetValue(_resume))
        {
            Cli.Require(result.GetValue(_pause) != result.GetValue(_resume), "use only one of --cron-pause and --cron-resume");
            Cli.Require(BatchJobSchedule.Describe(spec).Length > 0, "the batch job has no schedule: add --cron");
            BatchJobSchedule.SetPaused(spec.Annotations, result.GetValue(_pause));
        }
    }

    private void Schedule(ParseResult result, ServiceSpec spec)
    {
        string? expression = result.GetValue(_cron);
        if (expression is { Length: 0 })
        {
            BatchJobSchedule.Remove(spec.Annotations);
            return;
        }

        if (!Array.Exists<Option>([_cron, _timeZone, _overlap, _deadline], result.IsSet))
        {
            return;
        }

        CronSchedule? before = BatchJobSchedule.Find(spec);
        expression ??= before?.Expression;
        Cli.Require(expression is not null, "the batch job has no schedule: add --cron");
        new ServiceBuilder(spec).Schedule(
            expression!,
            result.GetValue(_timeZone) ?? before?.TimeZoneName,
            result.GetWord<CronOverlap>(_overlap) ?? before?.Overlap ?? CronOverlap.Skip,
            result.GetValue(_deadline) ?? before?.Deadline
        );
    }
}
