// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting;

namespace Swarm.Overload.Host;

internal sealed record QuickRequest(string Group, int Position);

internal sealed record EndlessRequest;

internal sealed record BlockingRequest(BlockMode Mode, int Milliseconds);

/// <summary>Writes one entry to the log, and waits for 20 ms.</summary>
internal sealed class QuickHandler(Recorder recorder, ILogger<QuickHandler> logger) : IJobHandler<QuickRequest>
{
    public Task HandleAsync(QuickRequest request, JobAttempt attempt, CancellationToken cancellationToken) =>
        recorder.HoldAsync(
            new($"quick/{attempt.Id}", attempt.FencingToken, request.Position, request.Group),
            async () =>
            {
                logger.LogInformation("handles {Id}", attempt.Id);
                await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, cancellationToken);
            },
            cancellationToken
        );
}

/// <summary>Runs until its token is cancelled.</summary>
internal sealed class EndlessHandler(Recorder recorder) : IJobHandler<EndlessRequest>
{
    public Task HandleAsync(EndlessRequest request, JobAttempt attempt, CancellationToken cancellationToken) =>
        recorder.HoldAsync(
            new($"endless/{attempt.Id}", attempt.FencingToken),
            () => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken),
            cancellationToken
        );
}

/// <summary>Keeps the thread that calls it.</summary>
internal sealed class BlockingHandler(Recorder recorder) : IJobHandler<BlockingRequest>
{
    public Task HandleAsync(BlockingRequest request, JobAttempt attempt, CancellationToken cancellationToken) =>
        recorder.HoldAsync(
            new($"blocking/{attempt.Id}", attempt.FencingToken),
            () =>
            {
                Blocker.BlockFor(request.Mode, request.Milliseconds, cancellationToken);
                return Task.CompletedTask;
            },
            cancellationToken
        );
}
