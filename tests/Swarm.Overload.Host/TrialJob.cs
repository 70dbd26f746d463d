// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Overload.Host;

/// <summary>A job that the recorder does not track. It fills a queue or crashes its process.</summary>
internal sealed record TrialJob(int Milliseconds, bool Crashes, string Text);

internal sealed class TrialHandler : IJobHandler<TrialJob>
{
    private const int Batch = 200;

    public static void MapEndpoints(WebApplication app)
    {
        app.MapPost("/trial", EnqueueAsync);
        app.MapPost("/trial/rewrite", RewriteAsync);
        app.MapGet("/trial", async (JobState state, IJobManager jobs) => (await ListAsync(jobs, state)).Count);
    }

    public async Task HandleAsync(TrialJob job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(job.Milliseconds), TimeProvider.System, cancellationToken);
        if (job.Crashes)
        {
            // PID 1 in a container ignores a SIGKILL that it sends to itself.
            Environment.Exit(1);
        }
    }

    // Responds with the error that stopped the calls, if any.
    private static async Task<string> EnqueueAsync(
        IJobClient jobs,
        int count,
        int bytes = 0,
        int milliseconds = 0,
        bool crashes = false,
        TimeSpan? delay = null
    )
    {
        var job = new TrialJob(milliseconds, crashes, new string('x', bytes));
        try
        {
            foreach (int[] batch in Enumerable.Range(0, count).Chunk(Batch))
            {
                await Task.WhenAll(
                    batch.Select(i => jobs.EnqueueAsync(job, new() { UniqueKey = $"{crashes}-{i}", Delay = delay ?? default }))
                );
            }

            return "";
        }
        catch (SwarmException e)
        {
            return e.Message;
        }
    }

    // Rewrites each waiting job, so that the log grows as large as the queue.
    private static async Task RewriteAsync(IJobManager jobs)
    {
        await jobs.PauseKindAsync(nameof(TrialJob));
        foreach (JobInfo[] batch in (await ListAsync(jobs, JobState.Waiting)).Chunk(Batch))
        {
            await Task.WhenAll(batch.Select(job => jobs.RetryAsync(job.Id)));
        }
    }

    private static Task<IReadOnlyList<JobInfo>> ListAsync(IJobManager jobs, JobState state) =>
        jobs.ListAsync(
            new()
            {
                Kind = nameof(TrialJob),
                State = state,
                Limit = int.MaxValue,
            }
        );
}
