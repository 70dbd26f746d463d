// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Overload.Host;

/// <summary>A request that the recorder does not follow. It fills a queue, or ends its process.</summary>
internal sealed record TrialRequest(int Milliseconds, bool Crashes, string Text);

internal sealed class TrialHandler : IJobHandler<TrialRequest>
{
    private const int Batch = 200;

    public static void MapEndpoints(WebApplication app)
    {
        app.MapPost("/trial", EnqueueAsync);
        app.MapPost("/trial/rewrite", RewriteAsync);
        app.MapGet("/trial", async (JobRequestState state, IJobQueue jobs) =>
            (await jobs.ListAsync<TrialRequest>(state, int.MaxValue)).Count
        );
    }

    public async Task HandleAsync(TrialRequest request, JobAttempt attempt, CancellationToken cancellationToken)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(request.Milliseconds), TimeProvider.System, cancellationToken);
        if (request.Crashes)
        {
            // The first process of a container ignores its own SIGKILL.
            Environment.Exit(1);
        }
    }

    // Responds with the error that has ended the calls.
    private static async Task<string> EnqueueAsync(
        IJobQueue jobs,
        int count,
        int bytes = 0,
        int milliseconds = 0,
        bool crashes = false,
        TimeSpan? delay = null
    )
    {
        var request = new TrialRequest(milliseconds, crashes, new string('x', bytes));
        try
        {
            foreach (int[] batch in Enumerable.Range(0, count).Chunk(Batch))
            {
                await Task.WhenAll(
                    batch.Select(i => jobs.EnqueueAsync(request, new() { Id = $"{crashes}-{i}", Delay = delay ?? default }))
                );
            }

            return "";
        }
        catch (SwarmException e)
        {
            return e.Message;
        }
    }

    // Writes each waiting request again, so the log gets as large as the queue.
    private static async Task RewriteAsync(IJobQueue jobs)
    {
        await jobs.PauseAsync<TrialRequest>();
        foreach (JobRequestStatus[] batch in (await jobs.ListAsync<TrialRequest>(JobRequestState.Waiting, int.MaxValue)).Chunk(Batch))
        {
            await Task.WhenAll(batch.Select(request => jobs.RetryAsync<TrialRequest>(request.Id)));
        }
    }
}
