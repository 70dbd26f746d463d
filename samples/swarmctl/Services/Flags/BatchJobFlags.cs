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
        "Maximum number of tasks of a replicated batch job at the same time (default: all, 0 for no limit)"
    );

    private readonly Option<string?> _cron = Flag.Text(
        "--cron",
        "Times at which a batch job runs, such as \"30 3 * * *\" or @hourly; an empty value removes the schedule",
        "expression"
    );

    private readonly Option<string?> _timeZone = Flag.Text(
        "--cron-time-zone",
        "Time zone of --cron, such as Europe/Vienna (default UTC)",
        "zone"
    );

    private readonly Option<string?> _overlap = Flag.OneOf(
        "--cron-overlap",
        "If the previous run has not ended: skip the new run (default), wait, or replace the previous run",
        "skip",
        "wait",
        "replace"
    );

    private readonly Option<TimeSpan?> _deadline = Flag.Duration("--cron-deadline", "How much too late a run can start (default 5m0s)");

    private readonly Option<bool> _pause = new("--cron-pause") { Description = "Start no runs at the planned times" };
    private readonly Option<bool> _resume = new("--cron-resume") { Description = "Continue a paused schedule with its next time" };
    private readonly Option<ulong?> _history = Flag.Number(
        "--batch-job-history",
        "Number of runs whose tasks and logs are kept (default: the task history limit of the cluster)"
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

        Cli.Require(BatchJobRuns.IsBatchJob(spec), $"{first.Name} needs a batch job: --mode replicated-job or --mode global-job");
        if (result.GetValue(_maxConcurrent) is { } max)
        {
            Cli.Require(spec.ReplicatedJob is not null, "--max-concurrent needs --mode replicated-job");
            spec.ReplicatedJob!.MaxConcurrent = max;
        }

        if (result.GetValue(_history) is { } runs)
        {
            Cli.Require(runs is > 0 and <= BatchJobRuns.MaxHistory, $"--batch-job-history must be from 1 to {BatchJobRuns.MaxHistory}");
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

        CronRule? before = BatchJobSchedule.Find(spec);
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
