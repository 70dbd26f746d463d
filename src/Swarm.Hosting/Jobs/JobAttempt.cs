// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>One attempt of a job. The services in its scope can request this object, and a unit test can create it. Not thread-safe.</summary>
public sealed class JobAttempt
{
    /// <summary>Gets the id of the job. It is the same in all attempts, so other systems can use it as an idempotency key.</summary>
    public string JobId { get; init; } = "";

    /// <summary>Gets the number of failed attempts before this one, plus 1. The stop or loss of a host does not count.</summary>
    public int Number { get; init; } = 1;

    /// <summary>Gets the fencing token. Each later attempt has a higher token, and so has each later job of the same group.</summary>
    public long FencingToken { get; init; } = 1;

    /// <summary>Gets the time for which a schedule has added this job, in UTC. Null for all other jobs.</summary>
    public DateTimeOffset? PlannedTime { get; init; }

    /// <summary>Gets the result for callers that wait. Its text is empty until <see cref="SetResultText"/> is called.</summary>
    public JobResult Result { get; private set; } = JobResult.Empty;

    /// <summary>
    /// Gets whether this attempt still holds its job. It reads the clock, so it is also right just after a pause of the process, before the token is
    /// cancelled. If it is true, no other host gets the work for a third of the lease (default: 2 s), unless an operator ends it.
    /// </summary>
    /// <remarks>Thread-safe. Always true for an object that a unit test has created.</remarks>
    public bool IsHeld => Run?.IsHeld ?? true;

    internal ClaimRun? Run { get; init; }

    /// <summary>Sets the result for callers that wait. It is stored if the handler returns.</summary>
    /// <param name="text">At most 4,096 bytes. With a longer text, the job fails without retries, because they would repeat its work.</param>
    public void SetResultText(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        Result = new JobResult { Text = text };
    }
}
