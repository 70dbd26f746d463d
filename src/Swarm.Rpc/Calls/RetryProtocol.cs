// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>The header names and error reasons that clients and managers use to coordinate retries.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RetryProtocol
{
    /// <summary>The header that carries the idempotency key, a random string shared by all attempts of a write.</summary>
    public const string KeyHeader = "swarm-idempotency-key";

    /// <summary>
    /// The header sent when retrying a write that may have been applied. Its value is the number of milliseconds since the first attempt.
    /// </summary>
    public const string AgeHeader = "swarm-retry-age";

    /// <summary>
    /// The <see cref="SwarmException.Reason"/> reported when a manager times out waiting for a leader. Nothing was changed.
    /// </summary>
    public const string NoLeaderReason = "no-leader";

    /// <summary>Like <see cref="NoLeaderReason"/>, but the manager knows that the quorum is lost.</summary>
    public const string NoQuorumReason = "no-quorum";

    /// <summary>The client's own node is still starting, so the call was not sent.</summary>
    public const string NodeStartingReason = "node-starting";

    /// <summary>
    /// The reason reported when a restore is rejected because another is in progress, possibly the same caller's interrupted attempt.
    /// </summary>
    public const string RestoreInProgressReason = "restore-runs";

    /// <summary>The cluster no longer knows whether it applied an interrupted call, so the call was not executed again.</summary>
    public const string SessionExpiredReason = "session-expired";

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);

    /// <summary>Doubles a manager's retry delay for each further rejection, up to a second, and adds up to 100% jitter.</summary>
    public static TimeSpan GetBackoff(TimeSpan retryDelay, int rejections, SeededRandom random)
    {
        ArgumentNullException.ThrowIfNull(random);
        TimeSpan max = retryDelay > MaxBackoff ? retryDelay : MaxBackoff;
        return ExponentialBackoff.GetDelay(retryDelay, max, rejections) * (1 + random.NextDouble());
    }

    /// <summary>
    /// Creates the idempotency key for a write in a session. A session has one write in flight at a time, with increasing sequence numbers.
    /// </summary>
    public static string FormatKey(string session, ulong number) => $"swarm-session/{session}/{number}";

    /// <summary>Parses a key from <see cref="FormatKey"/>. Any other key is a session with a single write, numbered 0.</summary>
    public static (string Session, ulong Number) ParseKey(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return
            key.Split('/') is ["swarm-session", string session, string digits]
            && ulong.TryParse(digits, CultureInfo.InvariantCulture, out ulong number)
            ? (session, number)
            : (key, 0);
    }
}
