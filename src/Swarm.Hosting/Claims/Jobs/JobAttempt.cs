// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Hosting;

/// <summary>One attempt of a request. A unit test can create this object. Not thread-safe.</summary>
public sealed class JobAttempt
{
    /// <summary>Gets the id of the request. It is the same in all attempts, so other systems can use it as an idempotency key.</summary>
    public string Id { get; init; } = "";

    /// <summary>Gets the number of failed attempts before this one, plus 1. The stop or loss of a host does not count.</summary>
    public int Number { get; init; } = 1;

    /// <summary>Gets the fencing token. Each later attempt has a higher token, and so has each later request of the same group.</summary>
    public long FencingToken { get; init; } = 1;

    /// <summary>Gets the time for which a schedule has started this run, in UTC. Null for all other requests.</summary>
    public DateTimeOffset? PlannedTime { get; init; }

    /// <summary>Gets or sets the result for callers that wait.</summary>
    /// <value>Default: empty. At most 4,096 bytes.</value>
    /// <exception cref="ArgumentException">The text is too long. The request then fails without retries, because they would repeat its work.</exception>
    public string Result
    {
        get => Data.ToStringUtf8();
        set
        {
            try
            {
                Data = ClaimArguments.ToData(value);
            }
            catch (ArgumentException e)
            {
                ResultError = e;
                throw;
            }
        }
    }

    /// <summary>
    /// Gets whether this attempt still holds its request. It reads the clock, so it is also right just after a pause of the process, before the token is
    /// cancelled. If it is true, no other host gets the work for a third of the lease (default: 2 s), unless an operator ends it.
    /// </summary>
    /// <remarks>Thread-safe. Always true for an object that a unit test has created.</remarks>
    public bool IsHeld => Run?.IsHeld ?? true;

    internal ClaimRun? Run { get; init; }

    internal Exception? ResultError { get; private set; }

    internal ByteString Data { get; private set; } = ByteString.Empty;
}
