// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>One queue of the cluster: finds and changes its jobs, on all hosts. <see cref="JobQueues"/> provides it. Thread-safe.</summary>
/// <remarks>
/// The methods throw an <see cref="ArgumentException"/> for an argument out of its range. They throw a <see cref="SwarmException"/>
/// (Unavailable) if no leader responds for 10 s. The change may then be stored or not: repeat the call with the same id. Before the application
/// has started, the first call starts the node, and calls wait for the cluster.
/// </remarks>
public class JobQueue
{
    private readonly string _work;
    private readonly JobSink _sink;

    internal JobQueue(QueueWork queue, JobClient client)
    {
        _work = queue.Offer.Work;
        _sink = client.Sink;
    }

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
#pragma warning disable CS8618 // The test overrides the members that use these fields.
    protected JobQueue() { }
#pragma warning restore CS8618

    /// <summary>Gets the name of the queue, in lower case.</summary>
    public virtual string Name => ClaimIds.GetName(_work);

    /// <summary>Waits for the end of a job. It needs an <see cref="EnqueueOptions.Id"/> or a trigger, because other jobs are deleted at their end.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The result of its handler.</returns>
    /// <exception cref="JobFailedException">The job has failed.</exception>
    /// <exception cref="SwarmException">Aborted: the job was cancelled. NotFound: it does not exist. InvalidArgument: it would not stay after its end.</exception>
    public virtual Task<JobResult> WaitAsync(string id, CancellationToken cancellationToken = default) =>
        WaitAsync(id, JobWaitUntil.End, cancellationToken);

    /// <summary>Waits for a job, but can give up before its end. It needs an <see cref="EnqueueOptions.Id"/> or a trigger.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="until">Says when to give up.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The result of its handler.</returns>
    /// <exception cref="JobFailedException">The job has failed, or an attempt has failed and <paramref name="until"/> gives up then.</exception>
    /// <exception cref="SwarmException">Aborted: the job was cancelled. NotFound: it does not exist. InvalidArgument: it would not stay after its end.</exception>
    public virtual async Task<JobResult> WaitAsync(string id, JobWaitUntil until, CancellationToken cancellationToken = default)
    {
        const string Advice = "To wait for a job, give it an EnqueueOptions.Id, or use EnqueueAndWaitAsync";
        Claim? job = await _sink.Runner.WaitForEndAsync(
            _work,
            ClaimArguments.CheckKey(id),
            job => IsFleeting(job) || GivesUp(job),
            cancellationToken
        );
        return job switch
        {
            null => throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"{ClaimIds.Describe(_work)} has no job '{id}'. It was never added, was deleted, or has ended and had no id or is older than "
                    + $"JobQueueOptions.Retention. {Advice}"
            )
            {
                Reason = ClaimReasons.ClaimNotFound,
            },
            { State: State.Succeeded } => new HostedResult { Text = job.Job.Result.ToStringUtf8() },
            { State: State.Cancelled } => throw new SwarmException(SwarmErrorCode.Aborted, $"{ClaimIds.Describe(job)} was cancelled"),
            { State: State.Failed } => throw new JobFailedException($"{ClaimIds.Describe(job)} has failed: {job.Error}", JobInfo.Of(job)),
            _ when GivesUp(job) => throw new JobFailedException(
                $"an attempt of {ClaimIds.Describe(job)} has failed: {job.Error}",
                JobInfo.Of(job)
            ),
            _ => throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{ClaimIds.Describe(job)} is deleted at its end. {Advice}"),
        };

        bool GivesUp(Claim job) => until == JobWaitUntil.FirstFailure && job.Failures > 0;

        static bool IsFleeting(Claim claim) => claim.Job.KeepMs < TimeSpan.MillisecondsPerSecond;
    }

    /// <summary>Finds a job.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The job. Null if it does not exist.</returns>
    public virtual async Task<JobInfo?> FindAsync(string id, CancellationToken cancellationToken = default) =>
        (await _sink.SendAsync(Target(id).WithGet(new()), cancellationToken)).Claim is { } claim ? JobInfo.Of(claim) : null;

    /// <summary>Lists jobs.</summary>
    /// <param name="options">Selects the jobs. Default: the first 1,000.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The jobs, in the ordinal order of their ids.</returns>
    public virtual async Task<IReadOnlyList<JobInfo>> ListAsync(
        JobListOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        options ??= new JobListOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Limit, 1);
        var request = new ListClaimsRequest
        {
            Work = _work,
            Limit = (uint)options.Limit,
            After = options.After ?? "",
        };
        if (options.State is { } state)
        {
            request.States.Add((State)state);
        }

        List<Claim> claims = await _sink.Runner.ListAsync(request, cancellationToken);
        return claims.ConvertAll(JobInfo.Of);
    }

    /// <summary>Cancels a waiting job, or the token of a running one. Does nothing for other jobs.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    public virtual Task CancelAsync(string id, CancellationToken cancellationToken = default) =>
        _sink.SendAsync(Target(id).WithCancel(new()), cancellationToken);

    /// <summary>Puts a failed or cancelled job at the end of the queue, with all its retries. Ends the delay of a waiting job.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="SwarmException">NotFound: the job does not exist. FailedPrecondition: it has succeeded, still runs after its
    /// cancellation, or follows a job that is cancelled or no longer exists.</exception>
    public virtual Task RetryAsync(string id, CancellationToken cancellationToken = default)
    {
        // Retain the job briefly, so that the caller can wait for its result.
        ClaimCommand command = Target(id).WithRetry(new() { KeepMs = (long)JobClient.ShortRetention.TotalMilliseconds });
        return _sink.SendAsync(command, cancellationToken);
    }

    /// <summary>Deletes a job, if it exists. Its id can then be used again.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the job is running.</exception>
    public virtual Task DeleteAsync(string id, CancellationToken cancellationToken = default) =>
        _sink.SendAsync(Target(id).WithDelete(new()), cancellationToken);

    /// <summary>Deletes all failed jobs.</summary>
    /// <param name="cancellationToken">Ends the wait. Some jobs can already be deleted.</param>
    /// <returns>The number of jobs that were failed at the time of the call. One that is retried meanwhile stays.</returns>
    public virtual async Task<int> DeleteFailedAsync(CancellationToken cancellationToken = default)
    {
        var request = new ListClaimsRequest { Work = _work, States = { State.Failed } };
        List<Claim> failed = await _sink.Runner.ListAsync(request, cancellationToken);
        foreach (Claim[] batch in failed.Chunk(ClaimLimits.MaxBatch))
        {
            foreach (Task call in Array.ConvertAll(batch, DeleteIfFailedAsync))
            {
                await call;
            }
        }

        return failed.Count;

        Task DeleteIfFailedAsync(Claim claim) =>
            _sink.SendAsync(
                new ClaimCommand
                {
                    Work = _work,
                    Key = claim.Key,
                    DeleteIfFailed = new(),
                },
                cancellationToken
            );
    }

    /// <summary>Pauses the queue on all hosts. Running jobs continue, and new jobs wait. The schedule of <c>AddSchedule</c> skips its planned times.</summary>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    public virtual Task PauseAsync(CancellationToken cancellationToken = default) =>
        _sink.SendAsync(new ClaimCommand { Work = _work, Pause = new() }, cancellationToken);

    /// <summary>Ends the pause of the queue.</summary>
    /// <param name="cancellationToken">Ends the wait. The change can still be stored.</param>
    /// <returns>Completes when a quorum has stored the change.</returns>
    public virtual Task ResumeAsync(CancellationToken cancellationToken = default) =>
        _sink.SendAsync(new ClaimCommand { Work = _work, Resume = new() }, cancellationToken);

    private ClaimCommand Target(string id) => new() { Work = _work, Key = ClaimArguments.CheckKey(id) };
}
