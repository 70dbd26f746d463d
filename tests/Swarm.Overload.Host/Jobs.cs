// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Overload.Host;

internal sealed record QuickJob(string Group, int Position, string? Call = null, string Padding = "");

internal sealed record EndlessJob;

internal sealed record BlockingJob(BlockMode Mode, int Milliseconds);

/// <summary>Writes one log entry, and waits 20 ms.</summary>
internal sealed class QuickHandler(Recorder recorder, KnobFile knobs, ILogger<QuickHandler> logger) : IJobHandler<QuickJob>
{
    public Task HandleAsync(QuickJob job, JobAttempt attempt, CancellationToken cancellationToken) =>
        recorder.HoldAsync(
            new($"quick/{job.Call ?? attempt.UniqueKey}", attempt.FencingToken, job.Position, job.Group),
            async () =>
            {
                logger.LogInformation("handles {Id}", attempt.JobId);
                do
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, cancellationToken);
                } while (knobs.Current.AreJobsHeld);
            },
            cancellationToken
        );
}

/// <summary>Runs until its token is canceled.</summary>
internal sealed class EndlessHandler(Recorder recorder) : IJobHandler<EndlessJob>
{
    public Task HandleAsync(EndlessJob job, JobAttempt attempt, CancellationToken cancellationToken) =>
        recorder.HoldAsync(
            new($"endless/{attempt.UniqueKey}", attempt.FencingToken),
            () => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken),
            cancellationToken
        );
}

/// <summary>Blocks the calling thread.</summary>
internal sealed class BlockingHandler(Recorder recorder) : IJobHandler<BlockingJob>
{
    public Task HandleAsync(BlockingJob job, JobAttempt attempt, CancellationToken cancellationToken) =>
        recorder.HoldAsync(
            new($"blocking/{attempt.UniqueKey}", attempt.FencingToken),
            () =>
            {
                Blocker.BlockFor(job.Mode, job.Milliseconds, cancellationToken);
                return Task.CompletedTask;
            },
            cancellationToken
        );
}
