// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using State = Swarm.Api.Ext.RequestedRun.Types.State;

namespace Swarm.Client;

/// <summary>
/// Starts runs of the jobs that applications have added with <c>AddJob</c>. Each request gets its own run. The runs of one job follow each
/// other, in the order of their requests. Thread-safe.
/// </summary>
/// <remarks>
/// Programs on managers and on workers can use these methods. Client files cannot. If the managers do not respond, for example during an
/// election, the methods try again for 5 minutes. This never starts a second run.
/// </remarks>
public class JobOperations
{
    /// <summary>The <see cref="SwarmException.Reason"/> of the error that reports a failed run.</summary>
    public const string FailedReason = "job-failed";

    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxOutage = TimeSpan.FromMinutes(5);

    private readonly ApiCalls _calls;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected JobOperations()
        : this(null!) { }

    internal JobOperations(ApiCalls calls) => _calls = calls;

    /// <summary>Requests a run of a job, and waits for its end.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="argument">A text for the run, at most 4,096 bytes. Everyone who can read the tasks can see it. Default: empty.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the run.</param>
    /// <returns>Completes when the run has ended without an error.</returns>
    /// <exception cref="SwarmException">The errors of <see cref="StartAsync"/> and <see cref="WaitAsync"/>.</exception>
    public virtual async Task RunAsync(string name, string argument = "", CancellationToken cancellationToken = default) =>
        await WaitAsync(name, await StartAsync(name, argument, cancellationToken), cancellationToken);

    /// <summary>Requests a run of a job, and does not wait for it. The managers store the request, so the caller can end.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="argument">A text for the run, at most 4,096 bytes. Everyone who can read the tasks can see it. Default: empty.</param>
    /// <param name="cancellationToken">Cancels the call. The run can still start.</param>
    /// <returns>The id of the request, for <see cref="WaitAsync"/>.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: no program has added this job. InvalidArgument: the argument is too long. ResourceExhausted: 100 requested runs of the job
    /// have not ended. Other codes: the call failed, and the run can still start.
    /// </exception>
    public virtual async Task<string> StartAsync(string name, string argument = "", CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(argument);
        var request = new StartJobRequest
        {
            Job = name,
            Id = SystemIdGenerator.Instance.NewId(),
            Argument = argument,
        };
        await RepeatAsync(() => _calls.Jobs.StartAsync(request, cancellationToken: cancellationToken), State.Waiting, cancellationToken);
        return request.Id;
    }

    /// <summary>Waits for the end of a requested run. A program on any node can wait, also after the run has ended.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="id">The result of <see cref="StartAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the wait, but not the run.</param>
    /// <returns>Completes when the run has ended without an error.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition with <see cref="FailedReason"/>: the run has failed. The message contains the error of its last attempt. NotFound:
    /// the job was removed, or the request is not among its last 200 requests. Other codes: the call failed, and the result is unknown.
    /// </exception>
    public virtual async Task WaitAsync(string name, string id, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(id);
        var request = new GetJobRunRequest { Job = name, Id = id };
        RequestedRun run = await RepeatAsync(
            () => _calls.Jobs.GetRunAsync(request, cancellationToken: cancellationToken),
            State.Succeeded,
            cancellationToken
        );
        if (run.State != State.Succeeded)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"run {run.Run} of the job '{name}' has failed: {run.Error}")
            {
                Reason = FailedReason,
                Arguments = [name, run.Run, run.Error],
            };
        }
    }

    // Repeats a call until the run has reached or passed a state.
    private async Task<RequestedRun> RepeatAsync(Func<AsyncUnaryCall<RequestedRun>> call, State until, CancellationToken cancellationToken)
    {
        long responded = _calls.Time.GetTimestamp();
        for (TimeSpan delay = FirstDelay; ; delay = ExponentialBackoff.GetNext(delay, MaxDelay))
        {
            try
            {
                RequestedRun run = await ApiCalls.CallAsync(call(), "the leader cannot start jobs on request");
                if (run.State >= until)
                {
                    return run;
                }

                responded = _calls.Time.GetTimestamp();
            }
            catch (SwarmException e)
                when (_calls.Time.GetElapsedTime(responded) < MaxOutage
                    && e.Code
                        is SwarmErrorCode.Unavailable
                            or SwarmErrorCode.NotLeader
                            or SwarmErrorCode.OutcomeUnknown
                            or SwarmErrorCode.DeadlineExceeded
                )
            {
                // The id of the request makes each call idempotent.
            }

            await Task.Delay(delay, _calls.Time, cancellationToken);
        }
    }
}
