// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>The texts on which clients and managers agree, so that a client can retry a call.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RetryProtocol
{
    /// <summary>The header with the idempotency key: a random text that is the same for all attempts of one write.</summary>
    public const string KeyHeader = "swarm-idempotency-key";

    /// <summary>The header on the retry of a write that may have been applied: the milliseconds since the first attempt.</summary>
    public const string AgeHeader = "swarm-retry-age";

    /// <summary>The <see cref="SwarmException.Reason"/> if a manager has waited for a leader without success. Nothing was changed.</summary>
    public const string NoLeaderReason = "no-leader";

    /// <summary>Like <see cref="NoLeaderReason"/>, but the manager knows that the quorum is lost.</summary>
    public const string NoQuorumReason = "no-quorum";

    /// <summary>The reason of a rejected restore while another one runs. That can be an interrupted attempt of the same caller.</summary>
    public const string RestoreRunsReason = "restore-runs";

    /// <summary>The cluster no longer knows whether it applied an interrupted call, so the call was not executed again.</summary>
    public const string SessionExpiredReason = "session-expired";

    /// <summary>Creates the idempotency key for a write in a session. A session has one write in flight, and its numbers ascend.</summary>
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
